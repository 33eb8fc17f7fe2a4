//! How a test program behaves: which errors it expects, what it logs, and how it takes a lost
//! request. A sweep and a regression test learn this alike, from the present version of the test.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_plan::test::{Habits, TestPlan};
use glomers_plan::{FaultScript, KillStorage, Plan};
use glomers_run::CheckedPlan;
use glomers_run::account::Account;
use glomers_run::requests::PointKind;
use glomers_run::test_host::CaseRun;
use glomers_verdict::Conclusion;
use glomers_workloads::test_program::case_name;

use super::baseline::{ProbeError, baseline};
use super::points::points;
use super::trial::{Action, Trial};
use crate::executor::{ExecuteError, Executor};
use crate::judge::{DOWNTIME, PROBE_SEED, Run, calm};
use crate::service::survey::Point;

#[derive(Default)]
pub(crate) struct TestProfile {
    /// How long one execution takes without faults.
    pub(crate) duration: Duration,
    /// In the order of the suite.
    pub(crate) cases: Vec<String>,
    pub(crate) habits: Habits,
    rollbacks: BTreeMap<String, String>,
}

impl TestProfile {
    /// Runs the whole test of a seed's plan without faults, and then with lost requests.
    pub(crate) fn learn(seed: &Plan, executor: &Executor<'_>) -> Result<Self, ProbeError> {
        let plan = Plan { test_rules: TestPlan::default(), time_limit: DOWNTIME, ..calm(seed) };
        let Some((_, run)) = baseline(&plan, executor)? else { return Ok(Self::default()) };
        let Run { plan, conclusion: baseline, .. } = run;
        let mut profile =
            Self { rollbacks: plan.test_rules.rollbacks.clone(), ..Self::of(&baseline) };
        let losses = CheckedPlan::new(lost_requests(&profile.probe(&plan), &baseline));
        profile
            .add_losses(&Run::execute(losses.map_err(ExecuteError::from)?, executor)?.conclusion);
        Ok(profile)
    }

    /// What the valid run without faults shows.
    pub(crate) fn of(baseline: &Conclusion) -> Self {
        let names = cases(baseline).iter().map(|case| &case.name);
        Self {
            duration: duration(baseline),
            cases: distinct(names.filter(|name| *name != case_name::CHECK)),
            habits: expectations(&baseline.facts.account),
            rollbacks: BTreeMap::new(),
        }
    }

    /// Adds the run of [`lost_requests`].
    pub(crate) fn add_losses(&mut self, run: &Conclusion) {
        self.habits.is_fragile |= has_failed(run);
        self.add_faults(run);
    }

    /// Adds what passing cases have logged under faults.
    pub(crate) fn add_faults(&mut self, run: &Conclusion) {
        let entries = cases(run).iter().flat_map(|case| &case.log_entries);
        self.habits.expected.extend(entries);
    }

    /// A run that only observes one execution.
    pub(crate) fn probe(&self, plan: &Plan) -> Plan {
        Plan {
            seed: PROBE_SEED,
            time_limit: 2 * self.duration + DOWNTIME,
            nemesis_kill_storage: KillStorage::Kept,
            test_rules: plan.test_rules.observing(self.habits.clone()),
            ..calm(plan)
        }
    }

    /// The plan with these habits in place of what was learned earlier.
    pub(crate) fn applied_to(&self, mut plan: Plan) -> Plan {
        plan.test_rules.habits = self.habits.clone();
        plan.test_rules.rollbacks = self.rollbacks.clone();
        plan
    }
}

/// A run that loses the last request of each kind that the test sends, which can't harm a test that
/// retries.
pub(crate) fn lost_requests(probe: &Plan, baseline: &Conclusion) -> Plan {
    let entries = &baseline.facts.account.requests;
    let mut own = points(&probe.hosts(), entries, cases(baseline), |entry| entry.name.clone());
    own.retain(|point| point.kind != PointKind::Sync && !probe.nodes.contains(&point.src));
    let lose = |point: &Point| {
        let trial = Trial::new(Action::LoseRequest, Some(point), Duration::ZERO);
        Trial { occurrence: point.occurrences.len() - 1, ..trial }.statements(probe)
    };
    let statements = Vec::from_iter(own.iter().flat_map(lose));
    Plan { nemesis_script: Some(FaultScript::new(statements)), ..probe.clone() }
}

/// What might look like a failure, but also happens in this run without faults.
pub(crate) fn expectations(Account { test, exchanges, .. }: &Account) -> Habits {
    let hashes = test.cases.iter().flat_map(|case| case.traffic.errors.union(&case.log_entries));
    Habits {
        is_fragile: false,
        is_unplanned: test.is_unplanned,
        expected: hashes.copied().collect(),
        crashes: test.crashes,
        requests: exchanges.len() as u64,
    }
}

/// How long the first execution has taken.
fn duration(Conclusion { facts, .. }: &Conclusion) -> Duration {
    facts.executions.first().map_or(Duration::ZERO, |it| it.end.saturating_sub(facts.account.ready))
}

pub(crate) fn has_failed(run: &Conclusion) -> bool {
    run.facts.executions.iter().any(|execution| !execution.is_ok)
        || cases(run).iter().any(CaseRun::has_failed)
}

pub(crate) fn cases(run: &Conclusion) -> &[CaseRun] {
    &run.facts.account.test.cases
}

/// The cases that may have sent requests, at unknown times.
pub(crate) fn shared_cases(run: &Conclusion) -> Vec<String> {
    let test = &run.facts.account.test;
    let shared = test.cases.iter().filter(|case| case.likely_period.is_none());
    distinct(shared.filter(|case| !test.writes_in(&case.period).is_empty()).map(|case| &case.name))
}

fn distinct<'a>(names: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    names.filter(|name| seen.insert(*name)).cloned().collect()
}
