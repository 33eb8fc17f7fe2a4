//! The runs without faults of servers that the seeds of a search share. They have a seed of their
//! own, so the parts that their requests have in common with another run's are no identifiers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use glomers_protocol::NodeId;

use super::policy::LONG_RECOVERY;
use super::runs::{Execute, Runs};
use crate::executor::ExecuteError;
use crate::plan::Plan;
use crate::plan::service::TestRule;
use crate::run::account::Account;
use crate::run::requests::{Exchange, name};
use crate::run::test_host::TestRecord;
use crate::search::bypass::bypassed_stores;
use crate::search::points::is_commit;
use crate::search::trial::calm;

const SEED: u64 = u32::MAX as u64;
/// Up to twice this many snapshots test the command `state`.
const SAMPLES: usize = 8;

/// Executes each baseline when it is first needed. No result depends on which seed that is.
#[derive(Debug)]
pub(crate) struct Baselines {
    plan: Plan,
    /// By the case that runs alone.
    known: Memo<Option<TestRule>, Arc<Baseline>>,
    shows_changes: Memo<NodeId, bool>,
    interrupted: Memo<BTreeSet<TestRule>, Arc<TestRecord>>,
}

/// One execution of the test. If a host has the key `state`, the service then idles for a while.
#[derive(Debug)]
pub(crate) struct Baseline {
    pub(crate) account: Account,
    /// The stores to which the test only sends fixtures.
    pub(super) bypassed: BTreeSet<NodeId>,
    /// From this time on, no work is left from the test.
    pub(super) idle_from: Duration,
    pub(super) parts: FixedParts,
}

/// The parts of the names of a run's requests.
#[derive(Debug, Clone)]
pub(super) struct FixedParts(Arc<BTreeSet<String>>);

#[derive(Debug)]
struct Memo<K, V>(Mutex<BTreeMap<K, V>>);

impl Baselines {
    pub(crate) fn new(plan: Plan) -> Self {
        Self { plan, known: Memo::new(), shows_changes: Memo::new(), interrupted: Memo::new() }
    }

    /// The one that executes the same cases as a plan.
    pub(super) fn of(
        &self,
        plan: &Plan,
        runs: &mut Runs<'_>,
    ) -> Result<Arc<Baseline>, ExecuteError> {
        let only = plan.test_rules.iter().find(|rule| matches!(rule, TestRule::Only(_)));
        self.with_selection(only, runs)
    }

    /// The run of one case with the command `case`. It may have failed.
    pub(crate) fn of_case(
        &self,
        name: &str,
        execute: Execute<'_>,
    ) -> Result<Arc<Baseline>, ExecuteError> {
        self.with_selection(Some(&TestRule::Only(name.to_owned())), &mut Runs::new(execute))
    }

    /// The executions of a plan in which only the test loses requests, with the shared seed.
    pub(super) fn interrupted(
        &self,
        plan: &Plan,
        runs: &mut Runs<'_>,
    ) -> Result<Arc<TestRecord>, ExecuteError> {
        use TestRule::{EndsEarly, LosesWrite, Only, StaysCutOff, Timeout};
        let rules = plan.test_rules.iter().filter_map(|rule| match rule {
            Timeout(limit) => {
                Some(Timeout(Duration::from_secs(limit.as_secs().next_power_of_two())))
            }
            Only(_) | LosesWrite(_) | StaysCutOff | EndsEarly => Some(rule.clone()),
            _ => rule.is_learned().then(|| rule.clone()),
        });
        let Plan { operations, time_limit, .. } = plan.clone();
        let shared = Plan { operations, time_limit, ..self.plan_with(rules) };
        let key = shared.test_rules.clone();
        self.interrupted.get_or_try(key, || Ok(Arc::new(runs.execute(shared)?.test.clone())))
    }

    pub(super) fn of_suite(&self, runs: &mut Runs<'_>) -> Result<Arc<Baseline>, ExecuteError> {
        self.with_selection(None, runs)
    }

    /// Whether the key `state` of a store prints anything that the suite changes. A command that
    /// reads the wrong database would excuse every suspect.
    pub(super) fn shows_changes(
        &self,
        store: &NodeId,
        runs: &mut Runs<'_>,
    ) -> Result<bool, ExecuteError> {
        self.shows_changes.get_or_try(store.clone(), || {
            let baseline = self.of_suite(runs)?;
            let samples = sample_commits(&baseline.account.exchanges, store);
            let times = samples.into_iter().chain([baseline.idle_from]);
            let rules = times.map(|at| TestRule::ReadsState(at, store.clone()));
            let account = runs.execute(self.plan_with(rules))?;
            Ok(account.snapshots.windows(2).any(|pair| pair[0].records != pair[1].records))
        })
    }

    fn with_selection(
        &self,
        only: Option<&TestRule>,
        runs: &mut Runs<'_>,
    ) -> Result<Arc<Baseline>, ExecuteError> {
        self.known.get_or_try(only.cloned(), || {
            let account = runs.execute(self.plan_with(only.cloned()))?;
            let end = account.test.cases.iter().map(|case| case.period.end).max();
            Ok(Arc::new(Baseline {
                account: Account::clone(&account),
                bypassed: bypassed_stores(&self.plan.hosts(), &account.exchanges),
                idle_from: end.unwrap_or_default() + self.plan.recovery.min(LONG_RECOVERY / 3),
                parts: FixedParts::of(&account.exchanges),
            }))
        })
    }

    fn plan_with(&self, rules: impl IntoIterator<Item = TestRule>) -> Plan {
        let mut plan = Plan { seed: SEED, fail_fast: false, ..calm(&self.plan) };
        plan.test_rules = rules.into_iter().chain([TestRule::Lenient, TestRule::Probe]).collect();
        if plan.hosts().iter().any(|host| host.has_state) {
            plan.time_limit += LONG_RECOVERY;
        } else {
            plan.test_rules.insert(TestRule::EndsEarly);
        }
        plan
    }
}

/// The times of some commits of a store. They are spread over the names and over the run, since
/// heartbeats may outnumber the other commits, or one script may make all of them.
fn sample_commits(exchanges: &[Exchange], store: &NodeId) -> BTreeSet<Duration> {
    let commits = exchanges.iter().filter(|it| it.request.dest == *store && it.synced_at.is_some());
    let (all, mut names) = (Vec::from_iter(commits.map(|it| &it.request)), BTreeSet::new());
    let firsts = Vec::from_iter(all.iter().copied().filter(|it| names.insert(&it.name)));
    let samples = [&firsts, &all].map(|it| it.iter().step_by(1 + it.len() / SAMPLES));
    samples.into_iter().flatten().map(|request| request.at).collect()
}

impl FixedParts {
    pub(super) fn of(exchanges: &[Exchange]) -> Self {
        let parts = exchanges.iter().flat_map(|exchange| name::pieces(&exchange.request.name));
        Self(Arc::new(BTreeSet::from_iter(parts).into_iter().map(str::to_owned).collect()))
    }

    /// The names of the requests of a run with another seed, without their identifiers. The end of
    /// a transaction also gets the name of the request before it.
    pub(super) fn names(&self, exchanges: &[Exchange]) -> Vec<String> {
        let mut statements = BTreeMap::new();
        let name = |Exchange { request, .. }: &Exchange| {
            let command = name::pieces(&request.name).next();
            let is_kept = |part: &str| Some(part) == command || self.0.contains(part);
            let name = name::keep_parts(&request.name, is_kept);
            let previous = statements.insert(request.connection, name.clone());
            match previous.filter(|_| is_commit(&name)) {
                Some(statement) => format!("{name} after {statement}"),
                None => name,
            }
        };
        exchanges.iter().map(name).collect()
    }
}

impl<K: Ord, V: Clone> Memo<K, V> {
    fn new() -> Self {
        Self(Mutex::default())
    }

    /// Two threads may compute the same value, but neither waits for the other's run.
    fn get_or_try<E>(&self, key: K, compute: impl FnOnce() -> Result<V, E>) -> Result<V, E> {
        let values = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(value) = values().get(&key) {
            return Ok(value.clone());
        }
        let value = compute()?;
        Ok(values().entry(key).or_insert(value).clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::requests::samples::{STORE, commit};

    #[test]
    fn samples_span_the_commits_of_one_name_and_include_a_rare_one() {
        let mut commits = Vec::from_iter((0..100).map(|second| commit("EVAL", second)));
        commits[1] = commit("SET", 1);
        let times = sample_commits(&commits, &STORE.into());
        assert!(times.contains(&commits[1].request.at) && times.len() <= 2 * SAMPLES, "{times:?}");
        for quarter in commits.chunks(25) {
            assert!(quarter.iter().any(|commit| times.contains(&commit.request.at)), "{times:?}");
        }
    }
}
