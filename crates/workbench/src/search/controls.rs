//! Executes the control runs that the [judge](super::judge) asks for.

use std::time::Duration;

use glomers_check::Validity;

use super::judge::{Change, Control, Evidence, Next, Ruling, Suspects, disturbed, judge};
use super::trial::{self, Action, DOWNTIME, Trial};
use crate::executor::ExecuteError;
use crate::plan::service::TestRule;
use crate::plan::span::Span;
use crate::plan::{FaultScript, KillStorage, Plan};
use crate::run::nemeses::KILL;
use crate::run::{CheckedPlan, registry};
use crate::verdict::Conclusion;

/// This outlasts the reconnection timeouts and the capped backoffs that libraries commonly have.
pub(crate) const LONG_RECOVERY: Duration = Duration::from_secs(90);
/// After an outage, the nodes get this long, and twice the outage, as an unbounded backoff needs.
const OUTAGE_RECOVERY: Duration = Duration::from_secs(130);
/// The most by which a control extends an outage.
const MAX_EXTENSION: Duration = Duration::from_secs(600);

/// The choices that a search has made itself. What the user has chosen is never an excuse.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Choices<'a> {
    /// Whether it has chosen the recovery time.
    pub(super) wait: bool,
    /// If it has made the test overlap, how long one execution takes without faults.
    pub(super) overlap: Option<Duration>,
    /// Whether it has turned kills into power failures.
    pub(super) power: bool,
    /// The fault that it has planned.
    pub(super) trial: Option<&'a Trial>,
    /// The changes that the judge has ordered before.
    pub(super) changes: &'a [Change],
}

/// The run that has the verdict on a seed.
pub(crate) struct Settled<T> {
    pub(crate) ruling: Ruling,
    pub(crate) plan: CheckedPlan,
    pub(crate) run: T,
    /// Whether the seed passes if its kills keep unsynced data.
    pub(crate) needs_power: bool,
}

/// What the controls have shown.
pub(super) struct Review<T> {
    ruling: Ruling,
    /// The run with a longer wait, if it has the verdict.
    pub(super) longer: Option<(CheckedPlan, T)>,
    needs_power: bool,
}

impl Choices<'_> {
    /// Those that a sweep has recorded in this plan.
    pub(crate) fn of(plan: &Plan) -> Self {
        Self { wait: plan.load.waits_for_recovery, ..Self::default() }
    }

    /// Calls `run` for a plan, and for each control that its result needs.
    pub(crate) fn settle<T>(
        self,
        plan: &CheckedPlan,
        run: impl Fn(&CheckedPlan) -> Result<T, ExecuteError>,
        conclusion: impl Fn(&T) -> &Conclusion,
    ) -> Result<Settled<T>, ExecuteError> {
        let first = run(plan)?;
        let Review { ruling, longer, needs_power } =
            self.review(plan, conclusion(&first), run, &conclusion)?;
        let (plan, run) = longer.unwrap_or_else(|| (plan.clone(), first));
        Ok(Settled { ruling, plan, run, needs_power })
    }

    /// Calls `run` for each control that the `first` run of a plan needs.
    pub(super) fn review<T>(
        self,
        plan: &CheckedPlan,
        first: &Conclusion,
        run: impl Fn(&CheckedPlan) -> Result<T, ExecuteError>,
        conclusion: impl Fn(&T) -> &Conclusion,
    ) -> Result<Review<T>, ExecuteError> {
        let suspects = Suspects {
            wait: self.wait && plan.recovery < self.long_recovery(),
            overlap: self.overlap.is_some(),
            power: self.power,
            aim: self.trial.is_some(),
            outage: self.trial.and_then(Trial::outage).is_some(),
            changes: self.changes,
        };
        let evidence = Evidence::of(plan, first);
        let (mut controls, mut longer) = (Vec::new(), None::<(CheckedPlan, T)>);
        let ruling = loop {
            let control = match judge(evidence, &controls, suspects) {
                Next::Run(control) => control,
                Next::Done(ruling) => break ruling,
            };
            // Once the nodes have needed more time, further controls give it to them too.
            let latest = longer.as_ref().map_or(plan, |(plan, _)| plan);
            let changed = CheckedPlan::new(self.plan_of(control, latest, first))?;
            let result = run(&changed)?;
            controls.push((control, Evidence::of(&changed, conclusion(&result))));
            if control == Control::LongerWait {
                longer = Some((changed, result));
            }
        };
        let needs_power = controls
            .iter()
            .any(|it| (it.0, it.1.validity) == (Control::WithPower, Validity::Valid));
        Ok(Review { ruling, longer: longer.filter(|_| ruling == Ruling::Waited), needs_power })
    }

    fn long_recovery(self) -> Duration {
        let outage = self.trial.and_then(Trial::outage);
        outage.map_or(LONG_RECOVERY, |lasts| OUTAGE_RECOVERY + 2 * lasts)
    }

    fn plan_of(self, control: Control, plan: &Plan, first: &Conclusion) -> Plan {
        match control {
            Control::WithoutFaults => only_overlap(plan, self.overlap.unwrap_or_default()),
            Control::LongerOutage => {
                longer_outage(plan, self.trial.expect("an outage is a trial").clone(), first)
            }
            Control::LongerWait => longer_wait(plan, self.long_recovery()),
            Control::Restart => with_restart(plan),
            Control::WithPower => Plan { nemesis_kill_storage: KillStorage::Kept, ..plan.clone() },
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

fn longer_wait(plan: &Plan, recovery: Duration) -> Plan {
    let mut plan = Plan { recovery, ..plan.clone() };
    if !plan.liveness.is_zero() {
        plan.time_limit += recovery.saturating_sub(plan.liveness);
        plan.liveness = plan.liveness.max(recovery);
    }
    plan
}

/// A suite that has given up on one case still tries the others, so it gets ten times as long.
fn longer_outage(plan: &Plan, mut trial: Trial, first: &Conclusion) -> Plan {
    if let (Action::Outage { lasts, .. }, Some(failed)) = (&mut trial.action, disturbed(first)) {
        let wanted = 10 * failed.end.saturating_sub(failed.start);
        *lasts = wanted.min(plan.test_options().timeout).clamp(*lasts, *lasts + MAX_EXTENSION);
    }
    let mut plan = trial.plan(plan);
    plan.test_rules.insert(TestRule::Probe);
    plan
}

fn with_restart(plan: &Plan) -> Plan {
    let hosts: Vec<_> =
        plan.hosts().into_iter().filter(|it| it.accepts(KILL)).map(|it| it.name).collect();
    let mut script = plan.nemesis_script.as_ref().map_or("", FaultScript::text).to_owned();
    if !hosts.is_empty() {
        script += &format!(
            "at {} for {} kill {}\n",
            Span(plan.time_limit),
            Span(DOWNTIME),
            trial::list(&hosts)
        );
    }
    Plan {
        nemesis_script: Some(FaultScript::new(script)),
        time_limit: plan.time_limit + 2 * DOWNTIME,
        ..plan.clone()
    }
}
