//! A test program must pass without faults, before its failures can say anything about them.

use std::time::Duration;

use glomers_check::Validity;
use glomers_plan::Plan;
use glomers_run::CheckedPlan;

use super::rollbacks::run_without_faults;
use crate::executor::{ExecuteError, Executor};
use crate::judge::Run;

/// The length of the test is rounded up to a multiple of this.
const STEP_MS: u64 = 100;

/// Why a system can't be tested with faults.
#[derive(Debug, thiserror::Error)]
pub enum ProbeError {
    /// This run of its test program is not valid.
    #[error("the test does not pass without faults")]
    FailsWithoutFaults(Box<CheckedPlan>),
    /// The key `state` of a store does not work, as this sentence says.
    #[error("{0}")]
    State(String),
    /// A run could not be executed.
    #[error(transparent)]
    Execute(#[from] ExecuteError),
}

/// The length and the run of the plan's test program without faults, if it has one.
///
/// # Errors
/// [`ProbeError`].
pub fn baseline(
    plan: &Plan,
    executor: &Executor<'_>,
) -> Result<Option<(Duration, Run<()>)>, ProbeError> {
    // The constant keeps this code out of the playground's download.
    let Some(mut plan) =
        glomers_workloads::baseline(plan).filter(|_| glomers_world::HAS_SUPERVISOR)
    else {
        return Ok(None);
    };

    loop {
        let run = run_without_faults(plan, executor)?;
        if run.conclusion.validity != Validity::Valid {
            return Err(ProbeError::FailsWithoutFaults(Box::new(run.plan)));
        }

        plan = Plan::clone(&run.plan);
        let first = run.conclusion.facts.account.test.history.iter().find(|it| it.is_ok());
        let steps = first.map_or(0, |operation| operation.time_ns) / (STEP_MS * 1_000_000) + 1;
        let length = Duration::from_millis(steps * STEP_MS);
        let runs_twice = plan.operations.as_ref().is_some_and(|planned| planned.len() > 1);
        if length <= plan.time_limit || !runs_twice {
            return Ok(Some((length, run)));
        }
        // The second execution had no time to start.
        plan.time_limit = length;
    }
}
