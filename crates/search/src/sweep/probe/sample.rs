//! A short run that is executed again, to find out whether the runs of a system repeat.

use glomers_plan::Plan;
use glomers_run::CheckedPlan;

use crate::executor::{ExecuteError, Executor, Job};
use crate::judge::Run;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Sample {
    plan: Plan,
    /// `None` if the run broke down. A second one might wait for the CPU limit again.
    trace_hash: Option<u64>,
}

/// No number in the plan of a run is NaN.
impl Eq for Sample {}

impl Sample {
    pub(super) fn of<T>(run: &Run<T>) -> Self {
        let trace_hash = (!is_broken(run)).then_some(run.conclusion.trace_hash);
        Self { plan: Plan::clone(&run.plan), trace_hash }
    }

    /// Whether a second run differs from the first.
    pub(super) fn varies(&self, executor: &Executor<'_>) -> Result<bool, ExecuteError> {
        let Some(first) = self.trace_hash else { return Ok(false) };
        // A cache would only play the first run back.
        let second = executor.run_from_boot(Job::new(&CheckedPlan::new(self.plan.clone())?))?;
        Ok(second.conclusion.trace_hash != first)
    }
}

/// Whether a longer trial would get no further.
pub(super) fn is_broken<T>(Run { conclusion, .. }: &Run<T>) -> bool {
    conclusion.counts.invoked == 0 || conclusion.is_aborted || !conclusion.facts.exits.is_empty()
}
