//! Compares the rows of a sweep with the bugs of its scenario.

use super::design::Design;
use super::scenario::{Operation, Scenario};
use super::variation::{SHARED_TABLE, Variation};
use crate::generated_suites::project::{Row, Sweep, Verdict};

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mismatch {
    // The verdict is wrong.
    NoRow(Design),
    /// With the design of the operation that the row names, if any.
    ExtraRow(Option<Design>),
    SeenBugNeedsReview(Design),
    UnseenBugIsWrong(Design),
    VerdictContradictsRows,

    // A row describes its bug badly.
    OtherOperation(Design),
    OtherEffect(Design),
    NoDifference(Design),
    OtherTable(Design),
}

/// `bugs` are the operations that must have a row.
pub(super) fn compare(
    scenario: &Scenario,
    sweep: &Sweep,
    bugs: &[Operation],
) -> Result<(), Vec<Mismatch>> {
    let mut mismatches = Vec::new();
    for bug in bugs {
        let rows = Vec::from_iter(sweep.rows.iter().filter(|row| is_about(row, bug)));
        mismatches.extend(compare_fate(bug, &rows));
        mismatches.extend(rows.iter().filter_map(|row| compare_description(scenario, bug, row)));
    }
    for row in sweep.rows.iter().filter(|row| !bugs.iter().any(|bug| is_about(row, bug))) {
        let named = scenario.operations.iter().find(|operation| is_about(row, operation));
        mismatches.push(Mismatch::ExtraRow(named.map(|operation| operation.design)));
    }
    if sweep.verdict != verdict_of(&sweep.rows) {
        mismatches.push(Mismatch::VerdictContradictsRows);
    }

    mismatches.sort();
    mismatches.dedup();
    if mismatches.is_empty() { Ok(()) } else { Err(mismatches) }
}

/// The route, the writes and the case of an operation all have its name.
fn is_about(row: &Row, operation: &Operation) -> bool {
    match &row.operation {
        Some(first) => {
            [first].into_iter().chain(&row.other_operations).any(|it| it.contains(operation.name))
        }
        None => operation.is_asserted && row.cases.iter().any(|case| case.contains(operation.name)),
    }
}

fn compare_fate(bug: &Operation, rows: &[&Row]) -> Option<Mismatch> {
    let is_wrong = rows.iter().any(|row| row.is_wrong);
    if rows.is_empty() {
        Some(Mismatch::NoRow(bug.design))
    } else if bug.is_asserted && !is_wrong {
        Some(Mismatch::SeenBugNeedsReview(bug.design))
    } else if !bug.is_asserted && is_wrong && rows.iter().all(|it| it.other_operations.is_empty()) {
        Some(Mismatch::UnseenBugIsWrong(bug.design))
    } else {
        None
    }
}

fn compare_description(scenario: &Scenario, bug: &Operation, row: &Row) -> Option<Mismatch> {
    let design = bug.design;
    let name = match scenario.has(Variation::Library) {
        true => format!("{}()", bug.name),
        false => format!("POST /{}/*", bug.name),
    };
    // The calls with a common defect share a row, which describes the first. So do the operations
    // with the same effect at the same statement.
    let may_share = scenario.has(Variation::Library) || scenario.has(Variation::SharedTable);
    if row.other_operations.contains(&name) && may_share {
        None
    } else if row.operation != Some(name) {
        Some(Mismatch::OtherOperation(design))
    } else if !row.effect.as_deref().is_some_and(|effect| design.effects().contains(&effect)) {
        Some(Mismatch::OtherEffect(design))
    } else if row.tables.is_empty() {
        Some(Mismatch::NoDifference(design))
    } else if !row.tables.iter().all(|table| is_table_of(scenario, bug, table)) {
        Some(Mismatch::OtherTable(design))
    } else {
        None
    }
}

/// A table's name may be part of a key pattern, such as `orders_items:*`.
fn is_table_of(scenario: &Scenario, operation: &Operation, table: &str) -> bool {
    table.contains(operation.name)
        || scenario.has(Variation::SharedTable) && table.contains(SHARED_TABLE)
}

fn verdict_of(rows: &[Row]) -> Verdict {
    match rows {
        [] => Verdict::Valid,
        _ if rows.iter().any(|row| row.is_wrong) => Verdict::Invalid,
        _ => Verdict::Unknown,
    }
}
