//! Executes the control runs that the [judge](super::judge) asks for.

use std::time::Duration;

use glomers_check::Validity;

use super::inquiry::{self, with_rulings};
use super::judge::{Change, Control, Evidence, Next, Ruling, Suspects, judge};
use super::trial::Trial;
use crate::executor::ExecuteError;
use crate::plan::cases::{CaseResult, Fate};
use crate::plan::episodes::Episodes;
use crate::plan::{KillStorage, Plan};
use crate::run::{CheckedPlan, registry};
use crate::verdict::Conclusion;

/// This outlasts the reconnection timeouts and the capped backoffs that libraries commonly have.
pub(crate) const LONG_RECOVERY: Duration = Duration::from_secs(90);
/// After an outage, the nodes get this long, and twice the outage, as an unbounded backoff needs.
const OUTAGE_RECOVERY: Duration = Duration::from_secs(130);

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
    /// Whether the caller applies [`Settled::rulings`], which saves a run.
    pub(super) applies_rulings: bool,
}

/// The run that has the verdict on a seed.
pub(crate) struct Settled<T> {
    pub(crate) ruling: Ruling,
    pub(crate) plan: CheckedPlan,
    pub(crate) run: T,
    /// Whether the seed passes if its kills keep unsynced data.
    pub(crate) needs_power: bool,
    /// The fates of the cases that are still open in `run`. None of them is wrong.
    pub(crate) rulings: Vec<CaseResult>,
}

/// What the controls have shown.
pub(super) struct Review<T> {
    ruling: Ruling,
    rulings: Vec<CaseResult>,
    /// The control that has the verdict, if one has.
    pub(super) replacement: Option<(CheckedPlan, T)>,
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
        let Review { ruling, rulings, replacement, needs_power } =
            self.review(plan, conclusion(&first), run, &conclusion)?;
        let (plan, run) = replacement.unwrap_or_else(|| (plan.clone(), first));
        Ok(Settled { ruling, plan, run, needs_power, rulings })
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
            changes: self.changes,
        };
        let evidence = Evidence::of(plan, first);
        let (mut controls, mut rulings) = (Vec::new(), Vec::new());
        let mut replacement = None::<(CheckedPlan, T)>;
        let ruling = loop {
            let control = match judge(evidence, &controls, suspects) {
                Next::Run(control) => control,
                Next::Done(ruling) => break ruling,
            };
            // Further controls build on the run that has the verdict so far.
            let (latest, decisive) =
                replacement.as_ref().map_or((plan, first), |(plan, run)| (plan, conclusion(run)));
            let changed = match control {
                Control::WithoutFaults => only_overlap(latest, self.overlap.unwrap_or_default()),
                Control::LongerWait => longer_wait(latest, self.long_recovery()),
                Control::WithPower => {
                    Plan { nemesis_kill_storage: KillStorage::Kept, ..Plan::clone(latest) }
                }
                Control::Ruled => {
                    let recovery = if suspects.wait { self.long_recovery() } else { plan.recovery };
                    let account =
                        |plan: &CheckedPlan| Ok(conclusion(&run(plan)?).facts.account.clone());
                    rulings = inquiry::rulings(latest, decisive, recovery, &account)?;
                    let is_wrong = rulings.iter().any(|it| it.ground.fate() == Fate::Wrong);
                    if rulings.is_empty() || self.applies_rulings && !is_wrong {
                        controls.push((control, evidence.without_kills()));
                        continue;
                    }
                    with_rulings(latest, &std::mem::take(&mut rulings))
                }
            };
            let changed = CheckedPlan::new(changed)?;
            let result = run(&changed)?;
            let found = Evidence::of(&changed, conclusion(&result));
            controls.push((control, found));
            if control == Control::Ruled
                || control == Control::LongerWait && evidence.yields_to(found)
            {
                replacement = Some((changed, result));
            }
        };
        let needs_power = controls
            .iter()
            .any(|it| (it.0, it.1.validity) == (Control::WithPower, Validity::Valid));
        Ok(Review { ruling, rulings, replacement, needs_power })
    }

    fn long_recovery(self) -> Duration {
        let outage = self.trial.and_then(Trial::outage);
        outage.map_or(LONG_RECOVERY, |lasts| OUTAGE_RECOVERY + 2 * lasts)
    }
}

pub(crate) fn without_faults(plan: &Plan) -> Plan {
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
