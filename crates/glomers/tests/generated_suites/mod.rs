//! Sweeps a small service with switchable bugs, whose test suite is generated from a seed. However
//! the suite is written:
//!
//! - a sweep whose tests have seen a bug is never valid,
//! - a correct service is never invalid, and
//! - a regression test agrees with the sweep of its seed.
//!
//! The programs' own logs decide whether a test has seen a bug, so the oracle needs no judge.

#[expect(dead_code, reason = "only the selection of seeds is needed here")]
#[path = "../../../check/tests/support/cases.rs"]
mod cases;
mod project;
mod scenario;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use self::project::{CommandError, Project, Row, Verdict};
use self::scenario::{BUGS, Bug, Scenario};
use crate::support::{Sandbox, compile, has_virtual_time};

const DEFAULT_SEEDS: Range<u64> = 0..BUGS.len() as u64;

/// If this is set, the folders of all seeds stay on disk, and not only those of the failed ones.
const KEEP_FOLDERS: &str = "GLOMERS_KEEP_FOLDERS";

/// A result that violates no property.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pass {
    CorrectServiceIsValid,
    CorrectServiceIsUnknown,
    BugIsInvalid,
    BugIsInvalidAndKept,
    BugIsUnknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Violation {
    SeenBugIsValid,
    CorrectServiceIsInvalid,
    KeptTestMissesBug,
    KeptTestMissesBugAfterChange,
    KeptTestDisagreesAfterFix,
    /// No seed of the sweep has shown the bug to a test case, so the scenario proves nothing.
    BugIsNotReached,
    CommandFailed,
}

impl From<CommandError> for Violation {
    fn from(_: CommandError) -> Self {
        Self::CommandFailed
    }
}

#[test]
fn no_variation_of_a_suite_causes_a_wrong_verdict() {
    let Some(build) = has_virtual_time().then(Sandbox::new) else { return };
    let bank = compile_bank(&build);
    let mut counts = BTreeMap::<_, u64>::new();
    let mut failures = Vec::new();
    let seeds = cases::numbers(DEFAULT_SEEDS.end);
    for seed in seeds.clone() {
        let scenario = Scenario::generate(seed);
        let project = Project::new(&bank);
        let result = match scenario.bug {
            Some(bug) => check_bug(&project, &scenario, bug),
            None => check_correct_service(&project, &scenario),
        };
        *counts.entry(result).or_default() += 1;
        let mut report = format!("seed {seed}: {result:?}\n  {scenario:?}");
        if result.is_err() || std::env::var_os(KEEP_FOLDERS).is_some() {
            report += &format!("\n  {}/transcript.txt", project.persist().display());
        }
        println!("{report}");
        if result.is_err() {
            failures.push(report);
        }
    }
    if !failures.is_empty() {
        println!("\nFailed seeds:\n{}\n", failures.join("\n"));
    }
    for (result, count) in &counts {
        println!("{count:6} {result:?}");
    }
    assert!(
        failures.is_empty(),
        "{} of the seeds failed. GLOMERS_FIRST_CASE=SEED GLOMERS_CASES=1 tries one again.",
        failures.len()
    );
    let has_kept = counts.contains_key(&Ok(Pass::BugIsInvalidAndKept));
    assert!(has_kept || seeds != DEFAULT_SEEDS, "no seed has checked a regression test");
}

fn compile_bank(build: &Sandbox) -> PathBuf {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/generated_suites/bank");
    let bank = build.path().join("bank");
    let line = format!("cc -o {} main.c http.c service.c suite.c formats.c", bank.display());
    compile(&sources, &line);
    bank
}

fn check_correct_service(project: &Project, scenario: &Scenario) -> Result<Pass, Violation> {
    match project.sweep(scenario)?.verdict {
        Verdict::Valid => Ok(Pass::CorrectServiceIsValid),
        Verdict::Unknown => Ok(Pass::CorrectServiceIsUnknown),
        Verdict::Invalid => Err(Violation::CorrectServiceIsInvalid),
    }
}

fn check_bug(project: &Project, scenario: &Scenario, bug: Bug) -> Result<Pass, Violation> {
    let mut sweep = project.sweep(scenario)?;
    // A row about something else must not count as finding the bug.
    sweep.rows.retain(|row| project.has_seen(bug, &row.run));
    if sweep.rows.is_empty() && first_seed_to_see(project, scenario, bug)? == Verdict::Valid {
        return Err(Violation::SeenBugIsValid);
    }
    match (sweep.verdict, sweep.rows.iter().find(|row| row.is_wrong)) {
        (Verdict::Valid, _) => Err(Violation::SeenBugIsValid),
        (Verdict::Unknown, _) => Ok(Pass::BugIsUnknown),
        (Verdict::Invalid, Some(row)) if scenario.is_kept => check_kept(project, scenario, row),
        (Verdict::Invalid, _) => Ok(Pass::BugIsInvalid),
    }
}

/// The verdict of the first seed in which a test case sees the bug. A sweep stores few of its runs,
/// so this sweeps each seed alone.
fn first_seed_to_see(
    project: &Project,
    scenario: &Scenario,
    bug: Bug,
) -> Result<Verdict, Violation> {
    for seed in scenario.sweep_seeds() {
        let verdict = project.sweep_seed(scenario, seed)?;
        if project.has_seen(bug, "store/latest") {
            return Ok(verdict);
        }
    }
    Err(Violation::BugIsNotReached)
}

fn check_kept(project: &Project, scenario: &Scenario, row: &Row) -> Result<Pass, Violation> {
    project.keep(&row.run)?;
    if project.replay_regressions(scenario)? != Verdict::Invalid {
        return Err(Violation::KeptTestMissesBug);
    }
    if project.replay_regressions(&scenario.with_extra_request())? != Verdict::Invalid {
        return Err(Violation::KeptTestMissesBugAfterChange);
    }
    let fixed = scenario.fixed();
    let verdict = project.sweep_seed(&fixed, row.seed)?;
    if verdict == Verdict::Invalid {
        return Err(Violation::CorrectServiceIsInvalid);
    }
    if project.replay_regressions(&fixed)? != verdict {
        return Err(Violation::KeptTestDisagreesAfterFix);
    }
    Ok(Pass::BugIsInvalidAndKept)
}
