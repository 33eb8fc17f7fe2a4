//! The choices that a search has made itself, and the plans that question them. What the user has
//! chosen is never an excuse.

use std::time::Duration;

use glomers_plan::Plan;
use glomers_plan::episodes::Episodes;
use glomers_plan::script::Statement;
use glomers_run::registry;
use glomers_run::replay::Replay;

use super::controls::{Choice, Control};

/// This outlasts the reconnection timeouts and the capped backoffs that libraries commonly have.
pub const LONG_RECOVERY: Duration = Duration::from_secs(90);
/// After an outage, the nodes get this long, and twice the outage, as an unbounded backoff needs.
const OUTAGE_RECOVERY: Duration = Duration::from_secs(130);

/// What may excuse a failure. It follows from a seed's plan alone, so a sweep, a shrink and a
/// regression test have the same one. By default, nothing may.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Policy {
    /// How long the nodes may take to recover. Zero if the user has chosen that time.
    long_recovery: Duration,
    /// If the search has made the test overlap, how long one execution takes without faults.
    overlap: Option<Duration>,
    /// Whether a control run may take the place of the first run.
    pub(super) may_replace: bool,
}

impl Policy {
    pub(crate) fn of(plan: &Plan) -> Self {
        let long_recovery = match plan.load.waits_for_recovery {
            true => outage(plan).map_or(LONG_RECOVERY, |lasts| OUTAGE_RECOVERY + 2 * lasts),
            false => Duration::ZERO,
        };
        Self { long_recovery, overlap: plan.test_rules.overlap, may_replace: true }
    }

    /// That of the seed which has found the run.
    pub(crate) fn of_replay(replay: &Replay) -> Self {
        Self::of(replay.origin().as_ref().unwrap_or(replay.plan()))
    }

    /// For a caller that needs the verdict on the run that it has, as a replay does.
    pub(crate) fn for_one_run(self) -> Self {
        Self { may_replace: false, ..self }
    }

    /// Whether the search has chosen that the executions of this plan overlap.
    pub(crate) fn has_chosen_overlap(self, plan: &Plan) -> bool {
        self.overlap.is_some() && plan.concurrency > 1
    }

    pub(super) fn choices(self, plan: &Plan) -> Vec<Choice> {
        let wait = (self.may_replace && plan.recovery < self.long_recovery).then_some(Choice::Wait);
        self.has_chosen_overlap(plan).then_some(Choice::Overlap).into_iter().chain(wait).collect()
    }

    /// The longest time that the nodes get after the faults.
    pub(super) fn recovery(self, plan: &Plan) -> Duration {
        self.long_recovery.max(plan.recovery)
    }

    pub(super) fn plan_of(self, control: Control, first: &Plan) -> Plan {
        match control {
            Control::WithoutFaults => only_overlap(first, self.overlap.unwrap_or_default()),
            Control::LongerWait => longer_wait(first, self.long_recovery),
        }
    }
}

/// The length of the planned outage, if the plan has one.
fn outage(plan: &Plan) -> Option<Duration> {
    let script = plan.nemesis_script.as_ref().filter(|_| plan.test_rules.has_outage)?;
    let periods = script.statements()?.iter().map(Statement::period);
    Some(periods.clone().map(|it| it.end).max()? - periods.map(|it| it.start).min()?)
}

/// The same executions, one after another.
pub(super) fn without_overlap(plan: &Plan) -> Plan {
    let mut plan = Plan { concurrency: 1, ..plan.clone() };
    plan.operations.iter_mut().flatten().for_each(|operation| operation.thread = 0);
    plan
}

/// The same plan without its random and scripted faults.
pub fn without_faults(plan: &Plan) -> Plan {
    let settings = plan.settings.clone().without(registry::is_of_fault);
    Plan {
        nemesis: Vec::new(),
        nemesis_script: None,
        episodes: Episodes::default(),
        settings,
        ..plan.clone()
    }
}

/// Faults prolong executions. Without them, short ones overlap only if they follow each other more
/// closely.
fn only_overlap(plan: &Plan, execution: Duration) -> Plan {
    let busy = plan.rate_hz * execution.as_secs_f64() / plan.concurrency as f64;
    let factor = busy.clamp(0.001, 1.0);
    let (rate_hz, time_limit) = (plan.rate_hz / factor, plan.time_limit.mul_f64(factor));
    Plan { rate_hz, time_limit, nemesis_delay: Duration::ZERO, ..without_faults(plan) }
}

fn longer_wait(plan: &Plan, recovery: Duration) -> Plan {
    let mut plan = Plan { recovery, ..plan.clone() };
    if !plan.liveness.is_zero() {
        plan.time_limit += recovery.saturating_sub(plan.liveness);
        plan.liveness = plan.liveness.max(recovery);
    }
    plan
}
