//! The short run before a sweep, which shows whether the nodes have threads and keep files.

use std::time::Duration;

use glomers_world::HAS_SUPERVISOR;

use super::{crashes, races};
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::{HostKind, KillStorage, Load, Plan};
use crate::run::nemeses::STALL;
use crate::run::{CheckedPlan, registry};
use crate::verdict::facts::Facts;

/// A node has threads if they take turns this often in a trial with a dozen operations. The helper
/// threads of an event loop don't.
const MIN_SWITCHES: u64 = 5;
const TRIAL: Duration = Duration::from_secs(3);
const TRIAL_HZ: f64 = 4.0;

/// What a sweep may add to its seeds, if that suits the nodes.
#[derive(Debug, Clone, Copy)]
pub struct Additions {
    /// Stalls of threads.
    pub stalls: bool,
    /// Crash tests.
    pub crashes: bool,
}

/// Enables the additions that can reveal something about the plan's nodes. The result is the same
/// for each shard of a sweep.
///
/// # Errors
/// As [`Executor::run`].
pub fn inspect(
    plan: &mut Plan,
    open: Additions,
    executor: &Executor<'_>,
) -> Result<(), ExecuteError> {
    let hosts = plan.host_kind();
    // A test program has planned kills instead.
    let may_crash = open.crashes && crashes::are_wanted(plan) && hosts != HostKind::ServersWithTest;
    if HAS_SUPERVISOR && open.stalls && hosts.has_servers() {
        plan.load.stalls_some_seeds =
            plan.hosts().iter().any(|it| !it.kind.is_driver() && it.faults.allow(STALL));
    }
    let may_stall = open.stalls && !hosts.has_servers();
    if !HAS_SUPERVISOR || !(may_crash || may_stall) {
        return Ok(());
    }
    let trial = CheckedPlan::new(trial_of(plan))?;
    let Facts { account, exits, .. } = executor.run(Job::new(&trial))?.conclusion.facts;
    // A program that is written for its number of nodes may exit before it shows its threads.
    let needs_all_nodes = trial.nodes != plan.nodes && !exits.is_empty();
    plan.load.stalls_some_seeds |=
        may_stall && (account.thread_switches >= MIN_SWITCHES || needs_all_nodes);
    if may_crash {
        plan.durable_roles = crashes::durable_roles(&trial, &account.file_uses, executor)?;
    }
    // Without power failures, the adversary can kill these nodes too.
    if plan.load.adds_faults && plan.durable_roles.values().max() == Some(&false) {
        (plan.nemesis_kill_storage, plan.load.adds_power_failures) = (KillStorage::Kept, false);
    }
    Ok(())
}

/// Whether stalls can reveal anything about the nodes of a plan.
///
/// # Errors
/// As [`Executor::run`].
pub fn has_threads(plan: &Plan, executor: &Executor<'_>) -> Result<bool, ExecuteError> {
    let mut plan = Plan { load: Load::default(), ..plan.clone() };
    inspect(&mut plan, Additions { stalls: true, crashes: false }, executor)?;
    Ok(plan.load.stalls_some_seeds)
}

fn trial_of(plan: &Plan) -> Plan {
    let has_servers = plan.host_kind().has_servers();
    let count = if has_servers { plan.nodes.len() } else { plan.nodes.len().min(races::MAX_NODES) };
    Plan {
        concurrency: count,
        nodes: plan.nodes[..count].to_vec(),
        rate_hz: TRIAL_HZ,
        time_limit: TRIAL,
        recovery: Duration::ZERO,
        nemesis: Vec::new(),
        nemesis_script: None,
        settings: plan.settings.clone().without(registry::is_of_fault),
        load: Load::default(),
        stalls_threads: !has_servers,
        seed: 0,
        ..plan.clone()
    }
}
