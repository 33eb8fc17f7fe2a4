//! Sweeps the whole plan of a scenario in batches, and again with one fault per seed. Both sweeps
//! must have the same rows, with the same results.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::ops::Range;

use super::project::{CommandError, POINTS, Program, Project, Sweep};
use super::{cases, seeds};

/// A correct service and a broken one.
const DEFAULT_SEEDS: Range<u64> = 0..2;

/// The name of each row, and whether it is wrong.
type Rows = BTreeSet<(Option<String>, bool)>;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Pass {
    NoRows,
    SameRows,
    /// Every fault has run alone in both sweeps, so the scenario proves nothing.
    NoFaultIsCleared,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Violation {
    RowsDiffer { only_in_batches: Rows, only_alone: Rows },
    BatchesTryFewerFaults,
    CommandFailed,
}

impl From<CommandError> for Violation {
    fn from(_: CommandError) -> Self {
        Self::CommandFailed
    }
}

pub(super) fn check_each<Scenario: Debug>(
    program: &'static str,
    generate: fn(u64) -> Scenario,
    cluster_file: fn(&Scenario) -> String,
) {
    let Some(program) = Program::compile(program) else { return };
    let seeds = cases::numbers(DEFAULT_SEEDS.end);
    let passes = seeds::check_each(&program, seeds.clone(), generate, |project, scenario| {
        project.configure(&cluster_file(scenario));
        check(project)
    });
    if seeds == DEFAULT_SEEDS {
        assert_eq!(passes, [Pass::NoRows, Pass::SameRows]);
    }
}

fn check(project: &Project) -> Result<Pass, Violation> {
    let batches = project.sweep(None, POINTS)?;
    let Range { start, end } = batches.single_seeds()?;
    let singles = project.sweep(start..end, POINTS)?;
    let only_alone = &rows(&singles) - &rows(&batches);
    let mut only_in_batches = &rows(&batches) - &rows(&singles);
    if !only_in_batches.is_empty() {
        // With the key `case`, a single fault meets the whole suite only in the next cycle.
        let with_suite = project.sweep(end..end + (end - start), POINTS)?;
        only_in_batches = &only_in_batches - &rows(&with_suite);
    }
    if !(only_in_batches.is_empty() && only_alone.is_empty()) {
        return Err(Violation::RowsDiffer { only_in_batches, only_alone });
    }
    if batches.coverage("planned-runs/tried")? < singles.coverage("planned-runs/tried")? {
        return Err(Violation::BatchesTryFewerFaults);
    }
    Ok(match batches.coverage("batches/cleared")? {
        0 => Pass::NoFaultIsCleared,
        _ if batches.rows.is_empty() => Pass::NoRows,
        _ => Pass::SameRows,
    })
}

fn rows(sweep: &Sweep) -> Rows {
    sweep.rows.iter().map(|row| (row.name.clone(), row.is_wrong)).collect()
}
