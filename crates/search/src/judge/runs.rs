//! Executes the control runs of one judged run, each only once.

use std::sync::Arc;
use std::time::Duration;

use glomers_plan::Plan;
use glomers_run::CheckedPlan;
use glomers_run::account::Account;

use crate::executor::ExecuteError;

pub(super) type Execute<'a> = &'a dyn Fn(CheckedPlan) -> Result<Account, ExecuteError>;

/// The plan of an experiment.
pub(super) struct Change {
    pub(super) plan: Plan,
    /// Until this time, its run must equal the original.
    pub(super) at: Duration,
}

/// Why a series of experiments ends early.
pub(super) enum Abort {
    /// The run does not repeat, so no experiment on it is evidence.
    Diverged,
    Failed(ExecuteError),
}

pub(super) struct Runs<'a> {
    execute: Execute<'a>,
    known: Vec<(Plan, Arc<Account>)>,
}

impl<'a> Runs<'a> {
    pub(super) fn new(execute: Execute<'a>) -> Self {
        Self { execute, known: Vec::new() }
    }

    /// A run that is no variant of another.
    pub(super) fn execute(&mut self, plan: Plan) -> Result<Arc<Account>, ExecuteError> {
        if let Some((_, account)) = self.known.iter().find(|(known, _)| *known == plan) {
            return Ok(Arc::clone(account));
        }
        let account = Arc::new((self.execute)(CheckedPlan::new(plan.clone())?)?);
        self.known.push((plan, Arc::clone(&account)));
        Ok(account)
    }

    /// Every experiment runs here, so none that differs before its change is evidence.
    pub(super) fn vary(
        &mut self,
        original: &Account,
        change: Change,
    ) -> Result<Arc<Account>, Abort> {
        let account = self.execute(change.plan)?;
        // Without its later faults, a run may end sooner, or begin its recovery sooner.
        let cases = account.test.cases.iter().filter(|case| !case.execution.is_final);
        let at =
            cases.map(|case| case.period.end).max().map_or(change.at, |end| end.min(change.at));
        let is_repeated = account.test.digest.before(at) == original.test.digest.before(at);
        if is_repeated { Ok(account) } else { Err(Abort::Diverged) }
    }
}

impl From<ExecuteError> for Abort {
    fn from(error: ExecuteError) -> Self {
        Self::Failed(error)
    }
}
