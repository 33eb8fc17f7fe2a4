//! The short runs before a sweep, which show whether the nodes have threads and keep files.
//!
//! A node keeps its state in a file if it writes that file while it serves operations, and reads it
//! after a restart. A log is never read, and caches and process ids are written at the start.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use glomers_world::HAS_SUPERVISOR;

use super::crashes::{self, KILL};
use super::{aim, races};
use crate::executor::{ExecuteError, Executor, Finished, Job};
use crate::plan::span::Span;
use crate::plan::{FaultScript, HostKind, KillStorage, Load, Plan};
use crate::run::CheckedPlan;
use crate::run::account::FileUse;
use crate::run::nemeses::STALL;
use crate::search::controls::without_faults;
use crate::text::joined;

/// A node has threads if they take turns this often in a trial with a dozen operations. The helper
/// threads of an event loop don't.
const MIN_SWITCHES: u64 = 5;
/// A trial is repeated with the next length if too few operations succeed, as during an election.
const LENGTHS_S: [u64; 3] = [3, 12, 48];
const MIN_SUCCESSES: usize = 4;
const TRIAL_HZ: f64 = 4.0;
/// A server may go on starting for this long after it is ready.
const START: Duration = Duration::from_millis(100);

/// What a sweep may add to its seeds, if that suits the nodes.
#[derive(Debug, Clone, Copy)]
pub struct Additions {
    /// Stalls of threads.
    pub stalls: bool,
    /// Crash tests.
    pub crashes: bool,
}

/// Enables the additions that can reveal something about the plan's nodes, and returns the files in
/// which they keep their state. The result is the same for each shard of a sweep.
///
/// # Errors
/// As [`Executor::run`].
pub fn inspect(
    plan: &mut Plan,
    open: Additions,
    executor: &Executor<'_>,
) -> Result<BTreeSet<PathBuf>, ExecuteError> {
    plan.load.stalls_some_seeds = open.stalls && has_threads(plan, executor)?;
    // A test program has planned kills instead.
    let has_test = plan.host_kind() == HostKind::ServersWithTest;
    if !HAS_SUPERVISOR || !open.crashes || !crashes::are_wanted(plan) || has_test {
        return Ok(BTreeSet::new());
    }
    let Storage { durable_roles, files, has_syncs } = find_storage(plan, executor)?;
    match durable_roles.values().max() {
        _ if !plan.load.adds_faults => {}
        // Without power failures, the adversary can kill these nodes too.
        Some(false) => {
            (plan.nemesis_kill_storage, plan.load.adds_power_failures) = (KillStorage::Kept, false);
        }
        None if has_syncs => aim::forbid_kills(plan),
        _ => {}
    }
    plan.durable_roles = durable_roles;
    Ok(files)
}

/// Whether stalls can reveal anything about the nodes of a plan.
///
/// # Errors
/// As [`Executor::run`].
pub fn has_threads(plan: &Plan, executor: &Executor<'_>) -> Result<bool, ExecuteError> {
    if !HAS_SUPERVISOR {
        return Ok(false);
    }
    if plan.host_kind().has_servers() {
        return Ok(plan.hosts().iter().any(|it| !it.kind.is_driver() && it.faults.allow(STALL)));
    }
    let nodes = plan.nodes[..plan.nodes.len().min(races::MAX_NODES)].to_vec();
    let small = Plan { nodes, stalls_threads: true, ..plan.clone() };
    for length in LENGTHS_S.map(Duration::from_secs) {
        let run = run(trial_of(&small, length), executor)?;
        let facts = &run.conclusion.facts;
        // A program that is written for its number of nodes may exit before it shows its threads.
        let needs_all_nodes = small.nodes != plan.nodes && !facts.exits.is_empty();
        if facts.account.thread_switches >= MIN_SWITCHES || needs_all_nodes {
            return Ok(true);
        }
        if successes(&run).count() >= MIN_SUCCESSES || is_broken(&run) {
            break;
        }
    }
    Ok(false)
}

/// How the hosts that may be killed use their files.
#[derive(Debug, Default)]
struct Storage {
    /// The value of [`Plan::durable_roles`].
    durable_roles: BTreeMap<String, bool>,
    files: BTreeSet<PathBuf>,
    has_syncs: bool,
}

/// Restarts the hosts in the middle of a trial.
fn find_storage(plan: &Plan, executor: &Executor<'_>) -> Result<Storage, ExecuteError> {
    let (hosts, mut storage) = (plan.hosts(), Storage::default());
    let victims = joined(hosts.iter().filter(|it| it.accepts(KILL)).map(|it| &it.name), ", ");
    if victims.is_empty() {
        return Ok(storage);
    }
    for kill_at in LENGTHS_S.map(Duration::from_secs) {
        let script = FaultScript::new(format!("at {} for 1ms kill {victims}", Span(kill_at)));
        let trial = Plan { nemesis_script: Some(script), ..trial_of(plan, 2 * kill_at) };
        let run = run(trial, executor)?;
        let uses = hosts.iter().zip(&run.conclusion.facts.account.file_uses);
        for (host, used) in uses.filter(|(host, _)| host.accepts(KILL)) {
            storage.add(&host.role, used, kill_at);
        }
        // A node may read its files only when it serves again.
        let is_recovering = storage.has_syncs
            && storage.durable_roles.is_empty()
            && successes(&run).all(|at| at <= kill_at);
        let has_served = successes(&run).filter(|at| *at <= kill_at).count() >= MIN_SUCCESSES;
        if has_served && !is_recovering || is_broken(&run) {
            break;
        }
    }
    Ok(storage)
}

impl Storage {
    /// Adds a host that had served operations for `uptime` when it was killed.
    fn add(&mut self, role: &str, used: &FileUse, uptime: Duration) {
        let recovered = used.recovered.iter().flatten();
        let state = recovered.filter(|file| file.age.is_none_or(|age| age + START < uptime));
        let paths: Vec<&Path> = state.map(|file| file.path.as_path()).collect();
        let is_durable = match &used.recovered {
            // Writes through a mapping leave no time, so after a sync, any file counts.
            Some(files) => !paths.is_empty() || used.has_synced && !files.is_empty(),
            // It has died at its restart, perhaps while it read its state.
            None => used.has_synced || used.has_read,
        };
        if is_durable {
            *self.durable_roles.entry(role.to_owned()).or_default() |= used.has_synced;
        }
        self.files.extend(paths.into_iter().map(Path::to_owned));
        self.has_syncs |= used.has_synced;
    }
}

fn trial_of(plan: &Plan, time_limit: Duration) -> Plan {
    Plan {
        concurrency: plan.nodes.len(),
        rate_hz: TRIAL_HZ,
        time_limit,
        recovery: Duration::ZERO,
        nemesis_kill_storage: KillStorage::Kept,
        fail_fast: false,
        load: Load::default(),
        seed: 0,
        ..without_faults(plan)
    }
}

fn run(trial: Plan, executor: &Executor<'_>) -> Result<Finished, ExecuteError> {
    executor.run(Job::new(&CheckedPlan::new(trial)?).with_history())
}

/// The times at which operations succeeded.
fn successes(run: &Finished) -> impl Iterator<Item = Duration> {
    run.history.iter().filter(|it| it.is_ok()).map(|it| Duration::from_nanos(it.time_ns))
}

/// Whether a longer trial would get no further.
fn is_broken(Finished { conclusion, .. }: &Finished) -> bool {
    conclusion.counts.invoked == 0 || conclusion.is_aborted || !conclusion.facts.exits.is_empty()
}

#[cfg(test)]
mod tests {
    use glomers_world::internal::data_files::RecoveredFile;

    use super::*;

    #[test]
    fn state_is_written_while_serving_and_read_after_a_restart() {
        let file = |age_s: Option<u64>| {
            Some(vec![RecoveredFile { path: "file".into(), age: age_s.map(Duration::from_secs) }])
        };
        for (case, has_synced, recovered, expected) in [
            ("a journal", true, file(Some(1)), Some(true)),
            ("a journal without syncs", false, file(Some(1)), Some(false)),
            ("a mapped file", false, file(None), Some(false)),
            ("a synced log", true, Some(Vec::new()), None),
            ("a process id", false, file(Some(3)), None),
            ("a file that is written through a mapping", true, file(Some(3)), Some(true)),
            ("a node that can't restart", true, None, Some(true)),
            ("the same without syncs", false, None, None),
        ] {
            let mut storage = Storage::default();
            storage.add(
                "db",
                &FileUse { has_synced, has_read: false, recovered },
                Duration::from_secs(3),
            );
            assert_eq!(storage.durable_roles.get("db").copied(), expected, "{case}");
        }
        let mut storage = Storage::default();
        storage.add("db", &FileUse { has_read: true, ..FileUse::default() }, Duration::ZERO);
        assert_eq!(storage.durable_roles.get("db"), Some(&false), "a reader that can't restart");
    }
}
