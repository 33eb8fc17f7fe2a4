//! Sweeps a service with one or two bugs that damage its data, and a correct operation that
//! resembles them. In every variation, and whether or not an assertion sees a bug:
//!
//! - each bug has a row, and nothing else has one,
//! - a row names its bug's operation and effect, and shows differences only in that bug's tables,
//! - a bug has a wrong row if an assertion sees it, and otherwise needs review,
//! - once the rows are accepted, other seeds are valid, even after an edit, and
//! - the accepted rows hide no new bug.
//!
//! The expected rows follow from the design of each operation, so the oracle needs no judge.

mod accepted_data;
mod cluster_file;
mod design;
mod oracle;
mod scenario;
mod state_command;
mod store;
mod variation;

use std::collections::BTreeSet;

use self::cluster_file::cluster_file;
use self::oracle::{Mismatch, compare};
use self::scenario::{Acceptance, ROUND, Scenario};
use self::store::Store;
use self::variation::{ACCESS_LOG, USERS};
use super::project::{CommandError, Program, Project, Row, Sweep};
use super::{cases, seeds};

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

#[test]
#[ignore = "full: takes long"]
fn each_bug_has_a_row_that_hides_no_other_bug() {
    check_seeds(Store::Builtin, ROUND as u64);
}

/// The first seed has TLS.
#[test]
#[ignore = "full: needs PostgreSQL, OpenSSL and Python"]
fn each_bug_has_a_row_on_postgresql() {
    check_seeds(Store::PostgreSql, 1);
}

#[test]
#[ignore = "needs Redis and Python"]
fn each_bug_has_a_row_on_redis() {
    check_seeds(Store::Redis, 1);
}

fn check_seeds(store: Store, default_count: u64) {
    let Some(shop) = Program::compile("shop").filter(|_| store.is_installed()) else { return };
    let generate = |seed| Scenario::generate(store, seed);
    seeds::check_each(&shop, cases::numbers(default_count), generate, check);
}

fn check(project: &Project, scenario: &Scenario) -> Result<Pass, Violation> {
    if scenario.store != Store::Builtin {
        project.copy_sources("shop/python", "python");
    }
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

/// Sweeps the whole plan. As its user would, it accepts an access log that a row shows, and the
/// time of a user that is all that a request writes. It then sweeps again.
fn sweep(project: &Project, scenario: &Scenario) -> Result<Sweep, CommandError> {
    project.configure(&cluster_file(scenario));
    let sweep = project.sweep(None, scenario.sweep_options())?;
    let mut harmless = BTreeSet::new();
    for row in &sweep.rows {
        let is_unseen = row.effect.as_deref() == Some("unseen");
        let is_harmless =
            |it: &&String| it.contains(ACCESS_LOG) || is_unseen && it.starts_with(USERS);
        harmless.extend(row.tables.iter().filter(is_harmless));
    }
    if harmless.is_empty() {
        return Ok(sweep);
    }
    harmless.into_iter().try_for_each(|name| project.accept_data(name))?;
    project.sweep(None, scenario.sweep_options())
}

/// Sweeps the seeds after the plan, which repeat its faults.
fn sweep_other_seeds(project: &Project, scenario: &Scenario) -> Result<Sweep, CommandError> {
    project.configure(&cluster_file(scenario));
    let options = scenario.sweep_options();
    project.sweep(project.sweep(0..1, options)?.repeating_seeds()?, options)
}

fn accept_all(project: &Project, rows: &[Row], is_by_name: bool) -> Result<(), CommandError> {
    let words: Vec<_> = if is_by_name {
        rows.iter().filter_map(|row| row.name.clone()).collect()
    } else {
        (1..=rows.len()).map(|number| number.to_string()).collect()
    };
    project.accept(&words)
}
