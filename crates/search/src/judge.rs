//! The one function that gives a seed its verdict, for every search.
//!
//! `judge` takes a finished run, executes the control runs that its result needs, and returns it
//! as `Judged`. Nothing else makes that type, and nothing can change it.
//!
//! - `policy`: the choices of the search; `controls`: whether one of them is to blame;
//! - `rulings`: decides each failure of a test program, with the help of all that follows;
//! - `effects`: what the fault did to the data; `baselines`: the test without faults;
//! - `calls`: the failures that marks and data decide by themselves;
//! - `reasoning`: the experiments that a failure needs, and what they prove;
//! - `likeness`: whether two failures are the same;
//! - `changes`: the plan of each experiment; `experiments`: checks their validity; `runs`: runs
//!   them.
//!
//! `controls` and `reasoning` are pure functions of what the runs show.

mod baselines;
mod calls;
mod changes;
mod controls;
mod effects;
mod experiments;
mod likeness;
mod policy;
mod reasoning;
mod rulings;
mod runs;

use std::ops::ControlFlow;
use std::time::Duration;

use glomers_check::Validity;
use glomers_data::DataCheck;
use glomers_plan::Plan;
use glomers_run::CheckedPlan;
use glomers_run::test_host::CaseRun;
use glomers_verdict::cases::acceptance::{self, Tracing};
use glomers_verdict::cases::{CaseResult, CaseVerdict, Flaw, Reason, Ruling};
use glomers_verdict::rulings::is_open;
use glomers_verdict::{Conclusion, Sufficiency};
use glomers_world::HAS_SUPERVISOR;

pub(crate) use self::baselines::{Baselines, calm, reseeded, with_readings};
use self::controls::{Choice, Evidence, blame};
pub use self::policy::{LONG_RECOVERY, Policy, without_faults};
use self::runs::Runs;
use crate::executor::{ExecuteError, Executor, Job};

/// The seed of the run in which the probe finds the points.
pub(crate) const PROBE_SEED: u64 = 0;
/// How long a planned fault keeps a host down, unless it is an outage.
pub(crate) const DOWNTIME: Duration = Duration::from_secs(1);
/// A service gets this long to repair its data. Reconcilers and the visibility timeouts of queues
/// commonly take up to a minute and a half.
pub(crate) const REPAIR_TIME: Duration = Duration::from_secs(120);

/// A finished run, with whatever else its search has recorded of it.
#[derive(Clone)]
pub struct Run<T> {
    /// Its plan.
    pub plan: CheckedPlan,
    /// Its verdict and its facts.
    pub conclusion: Conclusion,
    /// The search's own record, such as a history or a journal.
    pub record: T,
}

/// The run that has the verdict on a seed.
pub(crate) struct Judged<T> {
    run: Run<T>,
    replacement: Option<Replacement>,
    /// `None` unless the run has one planned fault, and a host has the key `state`.
    data: Option<DataCheck>,
}

/// Why another run has taken the place of the first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Replacement {
    /// The first run ended too soon.
    LongerWait,
    /// The test may fail concurrently with itself, as it has done with this sentence.
    NoOverlap(String),
}

type Execute<'a, T> = &'a dyn Fn(CheckedPlan) -> Result<Run<T>, ExecuteError>;

/// Judges the first run of a seed. Most runs need no call of `execute`.
pub(crate) fn judge<T>(
    first: Run<T>,
    policy: Policy,
    execute: Execute<'_, T>,
) -> Result<Judged<T>, ExecuteError> {
    judge_with(first, policy, None, execute)
}

/// The same, for a search whose seeds share their runs without faults.
pub(crate) fn judge_with<T>(
    first: Run<T>,
    policy: Policy,
    baselines: Option<&Baselines>,
    execute: Execute<'_, T>,
) -> Result<Judged<T>, ExecuteError> {
    let mut last_control = None;
    let run_control = |control| {
        let plan = CheckedPlan::new(policy.plan_of(control, &first.plan))?;
        Ok::<_, ExecuteError>(last_control.insert(execute(plan)?).evidence())
    };
    let blamed = blame(first.evidence(), &policy.choices(&first.plan), run_control)?;
    let (mut run, replacement) = match (blamed, last_control) {
        (Some(Choice::Overlap), _) => return judge_clash(first, policy, execute),
        (Some(Choice::Wait), Some(longer)) => {
            (first.replace_with(longer), Some(Replacement::LongerWait))
        }
        _ => (first, None),
    };
    let mut data = None;
    if run.needs_experiments() {
        let experiment = |plan| Ok(execute(plan)?.conclusion.facts.account);
        let Run { plan, conclusion, .. } = &mut run;
        let (own, mut runs) = (Baselines::new(Plan::clone(plan)), Runs::new(&experiment));
        let baselines = baselines.unwrap_or(&own);
        data = rulings::add_rulings(plan, conclusion, policy.recovery(plan), baselines, &mut runs)?;
    }
    Ok(Judged { run, replacement, data })
}

/// Runs a plan, and judges it by its own policy.
pub(crate) fn judge_plan(
    plan: Plan,
    baselines: Option<&Baselines>,
    executor: &Executor<'_>,
) -> Result<Judged<()>, ExecuteError> {
    let (policy, execute) = (Policy::of(&plan), |plan| Run::execute(plan, executor));
    judge_with(execute(CheckedPlan::new(plan)?)?, policy, baselines, &execute)
}

/// The verdict on the replay of a seed. Any other run keeps the verdict that it has.
///
/// # Errors
/// As [`Executor::run`].
pub fn judge_replay(
    plan: &CheckedPlan,
    conclusion: Conclusion,
    executor: &Executor<'_>,
) -> Result<Conclusion, ExecuteError> {
    let first = Run { plan: plan.clone(), conclusion, record: () };
    let execute = |plan| Run::execute(plan, executor);
    Ok(judge(first, Policy::of(plan).for_one_run(), &execute)?.run.conclusion)
}

/// The run that has the verdict on a seed, for a search that executes its runs itself.
///
/// # Errors
/// Those of `execute`.
pub fn judge_seed<T>(first: Run<T>, execute: Execute<'_, T>) -> Result<Run<T>, ExecuteError> {
    let policy = Policy::of(&first.plan);
    Ok(judge(first, policy, execute)?.run)
}

/// Judges a run whose test fails concurrently with itself, even without faults.
fn judge_clash<T>(
    mut run: Run<T>,
    policy: Policy,
    execute: Execute<'_, T>,
) -> Result<Judged<T>, ExecuteError> {
    let is_allowed = may_clash(&run.plan, &run.conclusion);
    if policy.may_replace && (is_allowed || run.conclusion.facts.account.hits().next().is_some()) {
        let alone = execute(CheckedPlan::new(policy::without_overlap(&run.plan))?)?;
        let alone = judge(alone, policy, execute)?;
        // The clash must not hide what the faults do.
        if is_allowed || alone.run.conclusion.validity != Validity::Valid {
            let replacement = Some(Replacement::NoOverlap(run.conclusion.sentence));
            return Ok(Judged { replacement, ..alone });
        }
    }
    let reason = if is_allowed { Reason::Accepted } else { Reason::Overlap };
    let failures = run.conclusion.facts.account.test.failures();
    let rulings = failures.map(|it| Ruling::new(it.id, reason)).collect();
    run.conclusion.add_rulings(&run.plan, rulings);
    Ok(Judged { run, replacement: None, data: None })
}

/// Whether the test may fail under overlap. Files before version 4 keep that permission, for tests
/// without cases.
pub(crate) fn may_clash(plan: &Plan, run: &Conclusion) -> bool {
    let is_older = plan.cluster_definition().is_none_or(|it| !it.is_isolated);
    let overlap = &mut CaseResult::of_overlap();
    is_older && !run.facts.account.test.cases.iter().any(CaseRun::is_named)
        || acceptance::apply_all(&plan.test_options(), overlap, CaseVerdict::Review, Tracing::Done)
}

/// Whether a run left too little to check, so that it is neither valid nor invalid. Unless the
/// search has varied the load, a valid run may be as short as the user likes.
pub(crate) fn is_inconclusive(run: &Conclusion, is_varied: bool) -> bool {
    run.sufficiency != Sufficiency::Sufficient && (is_varied || run.validity != Validity::Valid)
}

impl<T> Judged<T> {
    pub(crate) fn run(&self) -> &Run<T> {
        &self.run
    }

    pub(crate) fn into_run(self) -> Run<T> {
        self.run
    }

    pub(crate) fn data(&self) -> Option<&DataCheck> {
        self.data.as_ref()
    }

    pub(crate) fn replacement(&self) -> Option<&Replacement> {
        self.replacement.as_ref()
    }
}

impl Run<()> {
    pub(crate) fn execute(
        plan: CheckedPlan,
        executor: &Executor<'_>,
    ) -> Result<Self, ExecuteError> {
        Ok(Self { conclusion: executor.run(Job::new(&plan))?.conclusion, plan, record: () })
    }

    /// Runs the plans, in parallel if possible.
    pub(crate) fn execute_all(
        plans: impl IntoIterator<Item = Plan>,
        executor: &Executor<'_>,
    ) -> Result<Vec<Self>, ExecuteError> {
        let mut runs = Vec::new();
        let execute =
            |plan, executor: &Executor<'_>| Self::execute(CheckedPlan::new(plan)?, executor);
        executor.for_each(plans, execute, |run| {
            runs.push(run);
            ControlFlow::Continue(())
        })?;
        Ok(runs)
    }
}

impl<T> Run<T> {
    fn evidence(&self) -> Evidence {
        Evidence::of(&self.plan, &self.conclusion)
    }

    fn needs_experiments(&self) -> bool {
        let facts = &self.conclusion.facts;
        // The constant keeps the experiments out of the playground's download.
        HAS_SUPERVISOR
            && self.plan.test_rules.is_lenient
            && !facts.is_examined
            && (facts.account.test.failures().any(|it| is_open(&self.plan, it))
                || rulings::has_visible_effect(&self.plan, &facts.account)
                || calls::has_other_error(&self.plan, &facts.account))
    }

    /// A run with a longer wait excuses this one only if both are equal until that wait.
    fn replace_with(self, mut longer: Self) -> Self {
        let hash = |run: &Self| run.conclusion.facts.account.hash_before_recovery;
        if hash(&self) != hash(&longer) && longer.conclusion.failure.is_none() {
            let (first, flaw) = (&self.conclusion.sentence, Flaw::Diverged.sentence());
            let reason = format!("{first} A longer wait can't show whether that is a bug. {flaw}");
            longer.conclusion.add_doubt(&longer.plan, reason);
        }
        longer
    }
}
