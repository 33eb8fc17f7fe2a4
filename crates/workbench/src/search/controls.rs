//! Executes the control runs that the [judge](super::judge) asks for.

use std::time::Duration;

use super::judge::{Control, Evidence, Next, Ruling, judge};
use crate::executor::ExecuteError;
use crate::plan::Plan;
use crate::run::{CheckedPlan, registry};
use crate::verdict::Conclusion;

/// This outlasts the reconnection timeouts and the capped backoffs that libraries commonly have.
pub(crate) const LONG_RECOVERY: Duration = Duration::from_secs(90);

/// The choices that a search has made itself. What the user has chosen is never an excuse.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Choices {
    /// Whether it has chosen the recovery time.
    pub(crate) wait: bool,
    /// If it has made the test overlap, how long one execution takes without faults.
    pub(crate) overlap: Option<Duration>,
}

/// The run that has the verdict on a seed.
pub(crate) struct Settled<T> {
    pub(crate) ruling: Ruling,
    pub(crate) plan: CheckedPlan,
    pub(crate) run: T,
}

impl Choices {
    /// Those of the sweep that has varied this plan.
    pub(crate) fn of(plan: &Plan) -> Self {
        Self { wait: plan.load.waits_for_recovery, overlap: None }
    }

    /// Calls `run` for a plan, and for each control that its result needs.
    pub(crate) fn settle<T>(
        self,
        plan: &CheckedPlan,
        run: impl Fn(&CheckedPlan) -> Result<T, ExecuteError>,
        conclusion: impl Fn(&T) -> &Conclusion,
    ) -> Result<Settled<T>, ExecuteError> {
        let mut allowed = Vec::from_iter(self.overlap.map(|_| Control::WithoutFaults));
        allowed.extend((self.wait && plan.recovery < LONG_RECOVERY).then_some(Control::LongerWait));
        let first = run(plan)?;
        let evidence = Evidence::of(plan, conclusion(&first));
        let (mut controls, mut last) = (Vec::new(), None);
        loop {
            let control = match judge(evidence, &controls, &allowed) {
                Next::Run(control) => control,
                Next::Done(ruling) => {
                    let longer = last.filter(|_| ruling == Ruling::Waited);
                    let (plan, run) = longer.unwrap_or_else(|| (plan.clone(), first));
                    return Ok(Settled { ruling, plan, run });
                }
            };
            let changed = CheckedPlan::new(match control {
                Control::WithoutFaults => only_overlap(plan, self.overlap.unwrap_or_default()),
                Control::LongerWait => longer_wait(plan),
            })?;
            let result = run(&changed)?;
            controls.push((control, Evidence::of(&changed, conclusion(&result))));
            last = Some((changed, result));
        }
    }
}

pub(crate) fn without_faults(plan: &Plan) -> Plan {
    let settings = plan.settings.clone().without(registry::is_of_fault);
    Plan { nemesis: Vec::new(), nemesis_script: None, settings, ..plan.clone() }
}

/// Faults prolong executions. Without them, short ones overlap only if they follow each other more
/// closely.
fn only_overlap(plan: &Plan, execution: Duration) -> Plan {
    let busy = plan.rate_hz * execution.as_secs_f64() / plan.concurrency as f64;
    let factor = busy.clamp(0.001, 1.0);
    let (rate_hz, time_limit) = (plan.rate_hz / factor, plan.time_limit.mul_f64(factor));
    Plan { rate_hz, time_limit, nemesis_delay: Duration::ZERO, ..without_faults(plan) }
}

fn longer_wait(plan: &Plan) -> Plan {
    let mut plan = Plan { recovery: LONG_RECOVERY, ..plan.clone() };
    if !plan.liveness.is_zero() {
        plan.time_limit += LONG_RECOVERY.saturating_sub(plan.liveness);
        plan.liveness = plan.liveness.max(LONG_RECOVERY);
    }
    plan
}
