//! Checks the scenario of each seed in a project of its own, and counts the results.

use std::collections::BTreeMap;
use std::env;
use std::fmt::Debug;
use std::ops::Range;

use super::project::{Program, Project};

/// If this is set, the folders of all seeds stay on disk, and not only those of the failed ones.
const KEEP_FOLDERS: &str = "GLOMERS_KEEP_FOLDERS";

/// Returns the distinct results.
///
/// # Panics
/// After the last seed, if any has violated a property.
#[expect(clippy::print_stdout, reason = "the test harness captures it")]
pub(super) fn check_each<Scenario: Debug, Pass: Debug + Ord, Violation: Debug + Ord>(
    program: &Program,
    seeds: Range<u64>,
    generate: impl Fn(u64) -> Scenario,
    check: impl Fn(&Project, &Scenario) -> Result<Pass, Violation>,
) -> Vec<Pass> {
    let mut counts = BTreeMap::<_, u64>::new();
    let mut failures = Vec::new();
    for seed in seeds {
        let (project, scenario) = (Project::new(program), generate(seed));
        let result = check(&project, &scenario);
        let mut report = format!("seed {seed}: {result:?}\n  {scenario:?}");
        if result.is_err() || env::var_os(KEEP_FOLDERS).is_some() {
            report += &format!("\n  {}/transcript.txt", project.persist().display());
        }
        println!("{report}");
        if result.is_err() {
            failures.push(report);
        }
        *counts.entry(result).or_default() += 1;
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
    counts.into_keys().flatten().collect()
}
