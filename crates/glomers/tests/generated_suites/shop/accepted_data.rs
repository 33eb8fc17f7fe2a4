//! One fault repeats both a real write and a harmless count.

use std::collections::BTreeSet;

use super::cluster_file::cluster_file;
use super::design::Design;
use super::scenario::Scenario;
use super::variation::{ACCESS_LOG, Variation};
use crate::generated_suites::project::{
    CommandError, POINTS, Program, Project, Row, Sweep, Verdict,
};

const ORDERS: &str = "orders";

/// The test retries its request, and the API counts each attempt.
fn sweep(project: &Project, design: Design) -> Result<Sweep, CommandError> {
    configure(project, design);
    project.sweep(None, POINTS)
}

fn configure(project: &Project, design: Design) {
    let variations = BTreeSet::from([Variation::AccessLog]);
    project.configure(&cluster_file(&Scenario { variations, ..Scenario::smallest(design) }));
}

fn has(row: &Row, table: &str) -> bool {
    row.tables.iter().any(|name| name.starts_with(table))
}

#[test]
#[ignore = "full: takes long"]
fn a_harmless_count_neither_hides_a_defect_nor_outlasts_its_fix() -> Result<(), CommandError> {
    let Some(project) = Program::compile("shop").as_ref().map(Project::new) else { return Ok(()) };
    let first = sweep(&project, Design::ClientRetry)?;
    let both = first.rows.iter().find(|row| has(row, ORDERS) && has(row, ACCESS_LOG));
    project.keep(both.expect(&first.report))?;
    assert_eq!(project.replay("regressions")?, Verdict::Invalid);
    configure(&project, Design::IdempotencyKey);
    assert_eq!(project.replay("regressions")?, Verdict::Valid);

    assert!(project.accept_data("acesses:*").is_err(), "no row has that table");
    project.accept_data(&format!("{ACCESS_LOG}:*"))?;
    let fixed = sweep(&project, Design::IdempotencyKey)?;
    assert_eq!(fixed.verdict, Verdict::Valid, "{}", fixed.report);
    assert!(fixed.has_accepted_result(), "{}", fixed.report);

    let broken = sweep(&project, Design::ClientRetry)?;
    let is_only_defect = |row: &Row| has(row, ORDERS) && !has(row, ACCESS_LOG);
    assert!(!broken.rows.is_empty() && broken.rows.iter().all(is_only_defect), "{}", broken.report);
    assert_eq!(project.replay("regressions")?, Verdict::Invalid);
    Ok(())
}

#[test]
#[ignore = "full: takes long"]
fn a_harmless_count_hides_no_defect_in_short_lived_data() -> Result<(), CommandError> {
    let Some(project) = Program::compile("shop").as_ref().map(Project::new) else { return Ok(()) };
    let variations = BTreeSet::from([Variation::AccessLog, Variation::ShortLives]);
    let scenario = Scenario { variations, ..Scenario::smallest(Design::ClientRetry) };
    project.configure(&cluster_file(&scenario));
    project.sweep(None, POINTS)?;
    project.accept_data(&format!("{ACCESS_LOG}:*"))?;
    let sweep = project.sweep(None, POINTS)?;
    assert!(sweep.rows.iter().any(|row| has(row, ORDERS)), "{}", sweep.report);
    Ok(())
}
