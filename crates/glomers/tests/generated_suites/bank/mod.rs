//! Sweeps a small service with switchable bugs, whose test suite is generated from a seed. However
//! the suite is written:
//!
//! - a sweep whose tests have seen a bug is never valid,
//! - a correct service is never invalid, and
//! - a regression test agrees with the sweep of its seed.
//!
//! The programs' own logs decide whether a test has seen a bug, so the oracle needs no judge.

mod scenario;
mod special_cases;

use std::fs;
use std::ops::Range;

use self::scenario::{BUGS, Bug, Scenario};
use super::project::{CommandError, Program, Project, Row, Sweep, Verdict};
use super::{cases, seeds};

const DEFAULT_SEEDS: Range<u64> = 0..BUGS.len() as u64;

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
#[ignore = "full: takes long"]
fn no_variation_of_a_suite_causes_a_wrong_verdict() {
    let Some(bank) = Program::compile("bank") else { return };
    let seeds = cases::numbers(DEFAULT_SEEDS.end);
    let passes = seeds::check_each(&bank, seeds.clone(), Scenario::generate, check);
    let has_kept = passes.contains(&Pass::BugIsInvalidAndKept);
    assert!(has_kept || seeds != DEFAULT_SEEDS, "no seed has checked a regression test");
}

#[test]
#[ignore = "takes long"]
fn the_first_variation_causes_no_wrong_verdict() {
    let Some(bank) = Program::compile("bank") else { return };
    seeds::check_each(&bank, 0..1, Scenario::generate, check);
}

fn check(project: &Project, scenario: &Scenario) -> Result<Pass, Violation> {
    project.configure(&scenario.cluster_file());
    let sweep = project.sweep(None, &format!("-x {}", scenario.sweep_options()))?;
    match (scenario.bug, sweep.verdict) {
        (Some(bug), _) => check_bug(project, scenario, bug, sweep),
        (None, Verdict::Valid) => Ok(Pass::CorrectServiceIsValid),
        (None, Verdict::Unknown) => Ok(Pass::CorrectServiceIsUnknown),
        (None, Verdict::Invalid) => Err(Violation::CorrectServiceIsInvalid),
    }
}

fn check_bug(
    project: &Project,
    scenario: &Scenario,
    bug: Bug,
    mut sweep: Sweep,
) -> Result<Pass, Violation> {
    let plan = 0..sweep.coverage("seeds-needed")?;
    let seeds = Vec::from_iter(sweep.rows.iter().map(|row| row.seed).chain(plan));
    // A row about something else must not count as finding the bug.
    sweep.rows.retain(|row| row.run.as_ref().is_some_and(|run| has_seen(project, bug, run)));
    if sweep.rows.is_empty() && first_seed_to_see(project, scenario, bug, &seeds)? == Verdict::Valid
    {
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
    seeds: &[u64],
) -> Result<Verdict, Violation> {
    for &seed in seeds {
        let verdict = project.sweep_seed(seed, scenario.sweep_options())?;
        if has_seen(project, bug, "store/latest") {
            return Ok(verdict);
        }
    }
    Err(Violation::BugIsNotReached)
}

/// Whether a test case has seen the bug in a stored run, according to the programs' own logs.
fn has_seen(project: &Project, bug: Bug, run: &str) -> bool {
    let logs = project.path().join(run).join("node-logs");
    ["test.log", "api.log"].iter().any(|name| {
        fs::read_to_string(logs.join(name)).is_ok_and(|log| log.contains(bug.symptom()))
    })
}

fn check_kept(project: &Project, scenario: &Scenario, row: &Row) -> Result<Pass, Violation> {
    project.keep(row)?;
    if project.replay("regressions")? != Verdict::Invalid {
        return Err(Violation::KeptTestMissesBug);
    }
    project.configure(&scenario.with_extra_request().cluster_file());
    if project.replay("regressions")? != Verdict::Invalid {
        return Err(Violation::KeptTestMissesBugAfterChange);
    }
    project.configure(&scenario.fixed().cluster_file());
    let verdict = project.sweep_seed(row.seed, scenario.sweep_options())?;
    if verdict == Verdict::Invalid {
        return Err(Violation::CorrectServiceIsInvalid);
    }
    if project.replay("regressions")? != verdict {
        return Err(Violation::KeptTestDisagreesAfterFix);
    }
    Ok(Pass::BugIsInvalidAndKept)
}
