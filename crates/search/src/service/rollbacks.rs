//! A runner may let the cases commit that would roll back their transactions. Not every case can
//! pass that way, so those that fail keep rolling back, and get no planned faults.

use std::collections::BTreeMap;

use glomers_check::Validity;
use glomers_plan::Plan;
use glomers_plan::test::{ALL_CASES, TestPlan};
use glomers_protocol::text::count;
use glomers_run::CheckedPlan;
use glomers_workloads::test_program::case_name;

use super::survey::Point;
use crate::executor::{ExecuteError, Executor};
use crate::judge::{PROBE_SEED, Run};

const MAX_LISTED: usize = 5;

/// Runs a plan without faults, and reads its stacks. If it fails, it runs again with rollbacks in
/// the cases that have failed, and then in all.
pub(super) fn run_without_faults(
    mut plan: Plan,
    executor: &Executor<'_>,
) -> Result<Run<()>, ExecuteError> {
    let run = execute(&plan, executor)?;
    let failures = run
        .conclusion
        .facts
        .account
        .test
        .failures()
        .rev()
        .filter(|it| case_name::is_named(&it.case));
    let failures = BTreeMap::from_iter(failures.map(|it| (it.case.clone(), it.summary.clone())));
    let Some(first) = failures.values().next().filter(|_| plan.test_options().commits) else {
        return Ok(run);
    };

    let all = BTreeMap::from([(ALL_CASES.to_owned(), first.clone())]);
    plan.test_rules.rollbacks.extend(failures.clone());
    let run = execute(&plan, executor)?;
    if run.conclusion.validity == Validity::Valid {
        return Ok(run);
    }
    plan.test_rules.rollbacks = all;
    execute(&plan, executor)
}

fn execute(plan: &Plan, executor: &Executor<'_>) -> Result<Run<()>, ExecuteError> {
    let plan = CheckedPlan::new(plan.clone())?.with_seed(PROBE_SEED);
    let mut reading = Plan::clone(&plan);
    reading.test_rules.intervention.reads_stacks = true;
    Ok(Run { plan, ..Run::execute(CheckedPlan::new(reading)?, executor)? })
}

/// Removes the points of the cases that roll back, and returns sentences on those cases.
pub(crate) fn leave_out(
    TestPlan { rollbacks, .. }: &TestPlan,
    points: &mut Vec<Point>,
) -> Vec<String> {
    points.retain(|point| point.context.case.as_ref().is_none_or(|it| !rollbacks.contains_key(it)));
    let describe = |(case, failure): (&String, &String)| match case.as_str() {
        ALL_CASES => {
            format!("the cases that roll back, since the suite fails if they commit: {failure}")
        }
        _ => format!("the case {case}, which fails if it commits: {failure}"),
    };
    let others = Some(rollbacks.len().saturating_sub(MAX_LISTED) as u64).filter(|it| *it > 0);
    let others = others.map(|it| format!("{} that can't commit", count(it, "further case")));
    rollbacks.iter().take(MAX_LISTED).map(describe).chain(others).collect()
}
