//! Sweeps a service with one or two bugs that damage its data, and a correct operation that
//! resembles them. Whether or not an assertion sees a bug:
//!
//! - each bug has one row, which names its operation and its effect, and nothing else has a row,
//! - a row is wrong if an assertion sees its bug, and otherwise needs review,
//! - once the rows are accepted, other seeds are valid, even after an edit, and
//! - the accepted rows hide no new bug.
//!
//! The expected rows follow from the design of each operation, so the oracle needs no judge.

mod design;
mod scenario;
mod state_command;

use std::ops::Range;

use self::design::Design;
use self::scenario::{Acceptance, Operation, ROUND, Scenario};
use super::project::{CommandError, POINTS, Program, Project, Row, Sweep, Verdict};
use super::{cases, same_rows, seeds};

/// A result that violates no property.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Pass {
    RowsMatch,
    RowsMatchAndHideNothing,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Violation {
    InFirstSweep(Vec<Mismatch>),
    AfterAccepting(Vec<Mismatch>),
    AfterNewBug(Vec<Mismatch>),
    /// None of the other seeds has met an accepted bug, so they prove nothing.
    AcceptedBugIsNotReached,
    CommandFailed,
}

impl From<CommandError> for Violation {
    fn from(_: CommandError) -> Self {
        Self::CommandFailed
    }
}

/// A difference between a sweep's rows and the service's bugs.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mismatch {
    NoRow(Design),
    SeveralRows(Design),
    OtherEffect(Design),
    SeenBugNeedsReview(Design),
    UnseenBugIsWrong(Design),
    /// With the design of the operation that the row names, if any.
    ExtraRow(Option<Design>),
    VerdictContradictsRows,
}

#[test]
#[ignore = "takes long"]
fn each_bug_has_one_row_that_hides_no_other_bug() {
    let Some(shop) = Program::compile("shop") else { return };
    seeds::check_each(&shop, cases::numbers(ROUND as u64), Scenario::generate, check);
}

#[test]
#[ignore = "takes long"]
fn batches_and_single_faults_give_the_same_rows() {
    let generate = |seed: u64| {
        let scenario = Scenario::generate(seed);
        if seed.is_multiple_of(4) { scenario.fixed() } else { scenario }
    };
    same_rows::check_each("shop", generate, Scenario::cluster_file);
}

fn check(project: &Project, scenario: &Scenario) -> Result<Pass, Violation> {
    let mut bugs = scenario.operations.clone();
    bugs.retain(|operation| operation.design.is_bug());
    let first = sweep(project, scenario)?;
    compare(scenario, &first, &bugs).map_err(Violation::InFirstSweep)?;
    let Some(Acceptance { is_by_name, new_bug }) = scenario.acceptance else {
        return Ok(Pass::RowsMatch);
    };

    accept_all(project, &first.rows, is_by_name)?;
    let other_seeds = sweep_other_seeds(project, &scenario.edited())?;
    compare(scenario, &other_seeds, &[]).map_err(Violation::AfterAccepting)?;
    if !other_seeds.has_accepted_result() {
        return Err(Violation::AcceptedBugIsNotReached);
    }

    let changed = scenario.with(new_bug);
    compare(&changed, &sweep(project, &changed)?, &[new_bug]).map_err(Violation::AfterNewBug)?;
    Ok(Pass::RowsMatchAndHideNothing)
}

fn sweep(project: &Project, scenario: &Scenario) -> Result<Sweep, CommandError> {
    project.configure(&scenario.cluster_file());
    project.sweep(scenario.sweep_seeds(), scenario.sweep_options())
}

/// Sweeps single faults in their second cycle, since the suspects of batches run in the first.
fn sweep_other_seeds(project: &Project, scenario: &Scenario) -> Result<Sweep, CommandError> {
    project.configure(&scenario.cluster_file());
    let options = scenario.sweep_options();
    let Range { start, end } = project.sweep(0..1, options)?.single_seeds()?;
    project.sweep(end..end + scenario.fault_limit().unwrap_or(end - start), options)
}

fn accept_all(project: &Project, rows: &[Row], is_by_name: bool) -> Result<(), CommandError> {
    let words: Vec<_> = if is_by_name {
        rows.iter().filter_map(|row| row.name.clone()).collect()
    } else {
        (1..=rows.len()).map(|number| number.to_string()).collect()
    };
    project.accept(&words)
}

fn compare(scenario: &Scenario, sweep: &Sweep, bugs: &[Operation]) -> Result<(), Vec<Mismatch>> {
    let mut mismatches = Vec::new();
    let mut rest = Vec::from_iter(&sweep.rows);
    for bug in bugs {
        let own: Vec<_>;
        (own, rest) = rest.into_iter().partition(|row| is_about(scenario, row, bug));
        mismatches.extend(compare_bug(scenario, bug, &own));
    }
    for row in rest {
        let named = scenario.operations.iter().find(|operation| is_about(scenario, row, operation));
        mismatches.push(Mismatch::ExtraRow(named.map(|operation| operation.design)));
    }
    if sweep.verdict != verdict_of(&sweep.rows) {
        mismatches.push(Mismatch::VerdictContradictsRows);
    }
    if mismatches.is_empty() { Ok(()) } else { Err(mismatches) }
}

/// A row names the route. For a worker or a library, it may name a write to the route's tables.
fn is_about(scenario: &Scenario, row: &Row, operation: &Operation) -> bool {
    let Some(named) = &row.operation else { return false };
    if scenario.is_library() || operation.design.has_job() {
        named.contains(operation.name)
    } else {
        *named == format!("POST /{}/*", operation.name)
    }
}

fn compare_bug(scenario: &Scenario, bug: &Operation, rows: &[&Row]) -> Option<Mismatch> {
    let design = bug.design;
    // A library that ignores an error has the same traffic as a fixture that does.
    let is_provable = !(scenario.is_library() && design == Design::SwallowedError);
    let is_expected = |effect: &str| design.effects().contains(&effect);
    match rows {
        [] => Some(Mismatch::NoRow(design)),
        [_, _, ..] => Some(Mismatch::SeveralRows(design)),
        [row] if !row.effect.as_deref().is_some_and(is_expected) => {
            Some(Mismatch::OtherEffect(design))
        }
        [row] if bug.is_asserted && is_provable && !row.is_wrong => {
            Some(Mismatch::SeenBugNeedsReview(design))
        }
        [row] if !bug.is_asserted && row.is_wrong => Some(Mismatch::UnseenBugIsWrong(design)),
        [_] => None,
    }
}

fn verdict_of(rows: &[Row]) -> Verdict {
    match rows {
        [] => Verdict::Valid,
        _ if rows.iter().any(|row| row.is_wrong) => Verdict::Invalid,
        _ => Verdict::Unknown,
    }
}

#[test]
fn a_teardown_does_not_make_each_interrupted_case_run_alone() -> Result<(), CommandError> {
    let Some(project) = Program::compile("shop").as_ref().map(Project::new) else { return Ok(()) };
    let options = "Flush Transaction=orders Transaction=refunds";
    let keys = "ready.log = 'listening'\nfaults = ['reset']";
    let host = |role| format!("[host.{role}]\nrun = './shop {role} {options}'\n{keys}\n");
    let test = format!("[test]\nrun = './shop suite {options} Tap'");
    project.configure(&format!("version = 4\n{}{}{test}", host("store"), host("api")));
    let sweep = project.sweep(None, POINTS)?;
    assert_eq!(sweep.verdict, Verdict::Valid, "{}", sweep.report);
    let [cleared, alone] = ["batches/cleared", "batches/alone"].map(|key| sweep.coverage(key));
    assert!(cleared? > alone?, "{}", sweep.report);
    Ok(())
}
