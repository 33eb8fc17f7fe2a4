//! The runs of the probe that were not valid. Each becomes a seed of the sweep, so it is judged,
//! stored and merged like any other.

use std::time::Duration;

use glomers_check::{AvailabilityGoal, Validity};
use glomers_plan::Plan;
use serde::{Deserialize, Serialize};

use crate::judge::Run;
use crate::sweep::swarm::{add_calm_period, needs_calm_period};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct FailedProbe {
    /// What the run did.
    pub(crate) description: String,
    /// Whether it precedes all other seeds. Failed cases can wait, because most are excused, and
    /// so can a violation without faults, because most seeds have it too.
    pub(crate) is_urgent: bool,
    /// Without the files that it shares with the sweep.
    plan: Plan,
}

/// No number in the plan of a run is NaN.
impl Eq for FailedProbe {}

impl FailedProbe {
    /// `None` if the run is valid.
    pub(super) fn of<T>(Run { plan, conclusion, .. }: &Run<T>, faults: &str) -> Option<Self> {
        (conclusion.validity != Validity::Valid).then(|| Self {
            description: format!("the probe's run with {faults}"),
            is_urgent: conclusion.validity == Validity::Invalid,
            plan: Plan { cluster: None, workload_file: None, ..Plan::clone(plan) },
        })
    }

    /// `None` unless the run of a workload has a violation. Its load is too light for any metric.
    pub(super) fn of_violation<T>(run: &Run<T>, faults: &str) -> Option<Self> {
        run.conclusion.failure.as_ref().filter(|failure| !failure.needs_whole_run())?;
        Self::of(run, faults)
    }

    /// The part of the run before its first fault, which began at this time.
    pub(super) fn until(self, time_limit: Duration) -> Self {
        Self {
            plan: Plan { time_limit, nemesis_script: None, ..self.plan },
            is_urgent: false,
            ..self
        }
    }

    /// The same run, with the recovery time and the rules of the sweep's other seeds.
    pub(crate) fn plan(&self, base: &Plan) -> Plan {
        let mut plan = Plan {
            cluster: base.cluster.clone(),
            workload_file: base.workload_file.clone(),
            recovery: base.recovery,
            fail_fast: true,
            expectations: Vec::new(),
            availability: AvailabilityGoal::None,
            ..self.plan.clone()
        };
        plan.test_rules.habits.add(&base.test_rules.habits);
        plan.test_rules.overlap = base.test_rules.overlap;
        plan.load.waits_for_recovery = base.load.waits_for_recovery;
        if !plan.has_test() && needs_calm_period(&plan) {
            add_calm_period(&mut plan);
        }
        plan
    }
}
