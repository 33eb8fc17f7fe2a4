//! Runs a seed with only its own case, if the command `case` can do that.

use glomers_plan::Plan;
use glomers_plan::test::CaseScope;
use glomers_run::CheckedPlan;
use glomers_run::account::Account;
use glomers_run::test_host::CaseRun;

use super::Seed;
use crate::executor::ExecuteError;
use crate::service::profile::expectations;
use crate::service::survey::Survey;

/// Where the results don't show which case reaches a point, this many are tried.
const MAX_CANDIDATES: usize = 64;

impl Seed {
    /// Selects a case that passes alone, and then reaches the point of the fault. The seeds of a
    /// sweep share the runs that show this. Each repetition of a point gets another case.
    pub(super) fn isolate(
        &mut self,
        execute: &dyn Fn(CheckedPlan) -> Result<Account, ExecuteError>,
    ) -> Result<(), ExecuteError> {
        let (suite, trial) = (Plan::clone(&self.plan), self.trial.clone());
        let point = trial.as_ref().and_then(|trial| trial.point.as_ref());
        let mut earlier_repetitions = 0..point.map_or(0, |point| point.context.repetition);
        let needs_stacks = self.setup.survey().is_ok_and(Survey::has_workers_in_test);
        for name in std::mem::take(&mut self.cases).into_iter().take(MAX_CANDIDATES) {
            let alone = &*self.setup.baselines.of_case(&name, needs_stacks, execute)?;
            if !self.passes_alone(&name, &alone.test.cases) {
                continue;
            }
            let mut plan = suite.clone();
            if let Some(trial) = &trial {
                let Some(isolated) = trial.isolated(&name, &suite.hosts(), alone) else { continue };
                plan = self.setup.plan_of(self.trial.insert(isolated), suite.seed);
            }
            plan.test_rules.habits.add(&expectations(alone));
            plan.test_rules.scope = CaseScope::Only(name);
            self.plan = CheckedPlan::new(plan)?;
            if earlier_repetitions.next().is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Also records what is wrong with the command `case`, which has run these `cases`.
    fn passes_alone(&mut self, name: &str, cases: &[CaseRun]) -> bool {
        let service = self.service.get_or_insert_default();
        let passes =
            cases.iter().any(|it| it.name == name) && !cases.iter().any(CaseRun::has_failed);
        if !passes {
            service.dependent_case = Some(name.to_owned());
        } else if cases.iter().any(|case| case.name != name) {
            service.inexact_case = Some(name.to_owned());
        }
        passes
    }
}
