//! What a fault did to the data: an operation takes effect once, in part, twice or not at all.
//!
//! Syncs choose the suspects, by comparing a run's commits with those of the run without the fault.
//! The data then decides, since many commits change nothing, or are undone later.
//!
//! - `calls`: the requests of a run, with their names; `usual`: those without faults;
//! - `data`: what some commits have changed;
//! - `service`: the writes of servers; `library`: those of the test's own process;
//! - `comparison`: which writes of a service are repeated or missing, as a pure function;
//! - `screen`: the suspects of a batch.

mod calls;
mod comparison;
mod data;
mod library;
mod screen;
mod service;
mod usual;

use std::rc::Rc;
use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_world::Limits;

use self::calls::{Call, Calls};
use self::data::{Data, snapshot_times};
pub(crate) use self::screen::EffectScreen;
use super::baselines::{Baseline, Baselines};
use super::runs::{Abort, Change, Runs};
use crate::executor::ExecuteError;
use crate::plan::Plan;
use crate::plan::cases::{Effect, Flaw};
use crate::plan::cluster_file::definition::STATE_TIMEOUT;
use crate::plan::service::TestRule;
use crate::run::account::Account;
use crate::run::nemeses::script::{self, Statement};
use crate::run::requests::MAX_ENTRIES;
use crate::run::test_host::CaseRun;

/// The data is read around at most this many commits of one run.
const MAX_COMMITS: usize = 64;
/// What each snapshot adds to the CPU limit of the hosts.
const CPU_PER_SNAPSHOT: Duration = Duration::from_secs(5);

/// An effect that a correct service would not have.
#[derive(Debug, Clone)]
pub(super) struct Anomaly {
    pub(super) effect: Effect,
    /// Why it can't make a case wrong.
    pub(super) flaw: Option<Flaw>,
    /// Whether it is harmless if the case has only reported an error.
    pub(super) needs_symptom: bool,
    /// The case that has met the fault.
    pub(super) case: CaseRun,
}

/// A run, and the faults whose effect is in question.
pub(super) struct FaultedRun<'a> {
    pub(super) plan: &'a Plan,
    pub(super) account: &'a Account,
    /// The faults that the run "without the fault" has too.
    pub(super) earlier: &'a [Statement],
    /// [`anomaly`] needs at least one.
    pub(super) faults: &'a [Statement],
    /// How long the service may take after them.
    pub(super) recovery: Duration,
}

/// The anomaly that the faults have caused, if a store with the key `state` shows one.
pub(super) fn anomaly(
    run: &FaultedRun<'_>,
    baselines: &Baselines,
    runs: &mut Runs<'_>,
) -> Result<Option<Anomaly>, Abort> {
    let stores = stores(run.plan);
    let start = run.faults[0].period().start;
    // The writes of concurrent executions, or those that another fault disturbs, have no reference.
    let is_isolated =
        run.plan.concurrency == 1 && run.earlier.iter().all(|fault| fault.period().end < start);
    let Some(case) = case_at(run.account, start).filter(|_| is_isolated && !stores.is_empty())
    else {
        return Ok(None);
    };
    let baseline = &*baselines.of(run.plan, runs)?;
    let context = Context { run, case, start, stores, baseline, baselines };
    match library::anomaly(&context, runs)? {
        None => service::anomaly(&context, runs),
        found => Ok(found),
    }
}

/// The hosts with the key `state`.
fn stores(plan: &Plan) -> Vec<NodeId> {
    plan.hosts().into_iter().filter(|host| host.has_state).map(|host| host.name).collect()
}

/// The case that ran at this time, or else the last one before it.
fn case_at(account: &Account, time: Duration) -> Option<&CaseRun> {
    let cases = account.test.cases.iter().filter(|case| case.period.start <= time);
    let cases = cases.filter(|case| !case.execution.is_final);
    cases.max_by_key(|case| (case.period.end.min(time), case.has_failed(), !case.is_shared))
}

/// What both kinds of comparison start from.
struct Context<'a> {
    run: &'a FaultedRun<'a>,
    case: &'a CaseRun,
    /// When the fault began.
    start: Duration,
    stores: Vec<NodeId>,
    baseline: &'a Baseline,
    baselines: &'a Baselines,
}

/// A finished variant of the faulted run.
struct Variant {
    plan: Plan,
    account: Rc<Account>,
}

impl Context<'_> {
    fn calls<'a>(&self, account: &'a Account) -> Calls<'a> {
        Calls::new(&account.exchanges, &self.baseline.parts, &self.stores)
    }

    /// When the service has had its time after the faults and the case.
    fn recovered_at(&self) -> Duration {
        let ends = self.run.faults.iter().map(|fault| fault.period().end);
        ends.fold(self.case.period.end, Duration::max) + self.run.recovery
    }

    /// The plan without what follows the case's execution.
    fn with_fault(&self) -> Plan {
        let mut plan = Plan { fail_fast: false, ..self.run.plan.clone() };
        plan.test_rules.extend([TestRule::Probe, TestRule::EndsEarly]);
        plan.operations.iter_mut().for_each(|all| all.truncate(self.case.execution.index + 1));
        plan
    }

    fn without_fault(&self) -> Plan {
        Plan { nemesis_script: Some(script::write(self.run.earlier)), ..self.with_fault() }
    }

    fn vary(&self, plan: Plan, at: Duration, runs: &mut Runs<'_>) -> Result<Variant, Abort> {
        Ok(Variant {
            account: runs.vary(self.run.account, Change { plan: plan.clone(), at })?,
            plan,
        })
    }

    /// Replays a run, and reads the data around some of its commits, and at its `end`.
    fn read(
        &self,
        (plan, account): (&Plan, &Account),
        commits: &[&Call<'_>],
        end: Option<Duration>,
        runs: &mut Runs<'_>,
    ) -> Result<Result<Data, Flaw>, ExecuteError> {
        if commits.len() > MAX_COMMITS || account.requests.len() >= MAX_ENTRIES {
            return Ok(Err(Flaw::TooManyWrites));
        }
        let mut times = snapshot_times(commits, account);
        times.extend(self.stores.iter().filter_map(|store| Some((end?, store.clone()))));
        let last = times.last().map_or(Duration::ZERO, |(at, _)| *at);
        let mut plan = ending_at(plan.clone(), last);
        let cpu_limit = plan.cpu_limit.unwrap_or(Limits::default().cpu_time);
        plan.cpu_limit = Some(cpu_limit + CPU_PER_SNAPSHOT * times.len() as u32);
        plan.test_rules.extend(times.into_iter().map(|(at, host)| TestRule::ReadsState(at, host)));
        let replay = runs.execute(plan)?;
        let at_end = replay.snapshots.iter().filter(|snapshot| Some(snapshot.at) == end);
        let lacks_end = end.is_some() && at_end.count() < self.stores.len();
        let data = match Data::new(commits, &replay.snapshots) {
            Ok(_) if lacks_end => return Ok(Err(Flaw::StateFailed)),
            Ok(_) if !commits.iter().all(|commit| commit.recurs_in(&replay)) => {
                return Ok(Err(Flaw::StateDisturbs));
            }
            Ok(data) => data,
            flawed => return Ok(flawed),
        };
        for store in commits.iter().map(|commit| &commit.request().dest) {
            if !data.has_changed(store) && !self.baselines.shows_changes(store, runs)? {
                return Ok(Err(Flaw::StateConstant));
            }
        }
        Ok(Ok(data))
    }

    fn anomaly(&self, effect: Effect, flaw: Option<Flaw>) -> Anomaly {
        Anomaly { effect, flaw, needs_symptom: false, case: self.case.clone() }
    }
}

/// The plan with just enough time for a snapshot at `end`.
fn ending_at(mut plan: Plan, end: Duration) -> Plan {
    let end = end + 2 * STATE_TIMEOUT;
    plan.test_rules.retain(|rule| !matches!(rule, TestRule::EndsEarly | TestRule::EndsAt(_)));
    plan.test_rules.insert(TestRule::EndsAt(end));
    Plan { time_limit: plan.time_limit.max(end), ..plan }
}

/// The plan in which the test stands still from `start` on.
fn held(plan: Plan, start: Duration, end: Duration) -> Plan {
    let mut plan = ending_at(plan, end);
    plan.test_rules.insert(TestRule::Held(start, plan.time_limit));
    plan
}
