//! The seeds of a sweep that look for races between the threads of a node.
//!
//! They are short and busy: a stall reveals a race only if another request overtakes it.

use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_node::Random;
use glomers_world::HAS_SUPERVISOR;

use super::aim;
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::{HostKind, Load, Plan};
use crate::run::nemeses::{ADVERSARY, STALL};
use crate::run::{CheckedPlan, registry};

/// One seed in this many has stalls. It is coprime to the periods of the adversary's seeds.
const PERIOD: u64 = 4;
/// The fraction of those seeds that keep the plan's random faults.
const MIXED: f64 = 0.5;
pub(super) const MAX_NODES: usize = 3;
pub(super) const CLIENTS_PER_NODE: usize = 5;
/// The number of operations, and their rate, as far as the options leave them open.
const OPERATIONS: f64 = 600.0;
const RATE_HZ: (f64, f64) = (20.0, 100.0);
/// Nodes that elect a leader need this much more time.
const ELECTION: Duration = Duration::from_secs(4);
/// A node has threads if they take turns this often in a trial with a dozen operations. The helper
/// threads of an event loop don't.
const MIN_SWITCHES: u64 = 5;
const TRIAL: Duration = Duration::from_secs(3);
const TRIAL_HZ: f64 = 4.0;

/// Whether stalls can reveal anything about the nodes of a plan. The answer is the same for each
/// shard of a sweep. For a program that speaks the protocol, it takes one short run.
///
/// # Errors
/// As [`Executor::run`].
pub fn has_threads(plan: &Plan, executor: &Executor<'_>) -> Result<bool, ExecuteError> {
    if !HAS_SUPERVISOR || plan.host_kind().has_servers() {
        let is_allowed =
            plan.hosts().iter().any(|it| !it.kind.is_driver() && it.faults.allow(STALL));
        return Ok(HAS_SUPERVISOR && is_allowed);
    }
    let nodes = plan.nodes[..plan.nodes.len().min(MAX_NODES)].to_vec();
    let trial = CheckedPlan::new(Plan {
        concurrency: nodes.len(),
        nodes,
        rate_hz: TRIAL_HZ,
        time_limit: TRIAL,
        recovery: Duration::ZERO,
        nemesis: Vec::new(),
        nemesis_script: None,
        settings: plan.settings.clone().without(registry::is_of_fault),
        load: Load::default(),
        stalls_threads: true,
        seed: 0,
        ..plan.clone()
    })?;
    let facts = executor.run(Job::new(&trial))?.conclusion.facts;
    // A program that is written for its number of nodes may exit before it shows its threads.
    let needs_all_nodes = trial.nodes != plan.nodes && !facts.exits.is_empty();
    Ok(facts.account.thread_switches >= MIN_SWITCHES || needs_all_nodes)
}

/// Decides whether the plan's seed adds stalls. If so, removes what does not go with them.
pub(super) fn choose(plan: &mut Plan, random: &mut Random) -> bool {
    if !std::mem::take(&mut plan.load.stalls_some_seeds) || plan.seed % PERIOD != 1 {
        return false;
    }
    let is_mixed = random.chance(MIXED);
    plan.nemesis.retain(|name| is_mixed && name != ADVERSARY);
    // The other seeds check these.
    (plan.availability, plan.expectations) = (AvailabilityGoal::None, Vec::new());
    true
}

/// Shortens a run with stalls, whose rate is `rate_hz` if the options fix that.
pub(super) fn shorten(plan: &mut Plan, rate_hz: Option<f64>) {
    if plan.host_kind() != HostKind::ServersWithTest {
        let busy_s = (OPERATIONS / rate_hz.unwrap_or(RATE_HZ.1).max(1.0)).ceil();
        let wait =
            if aim::is_consensus(plan) && plan.nodes.len() > 1 { ELECTION } else { Duration::ZERO };
        plan.time_limit = plan.time_limit.min(Duration::from_secs_f64(busy_s) + wait);
    }
}

pub(super) fn rate_hz(plan: &Plan) -> f64 {
    (OPERATIONS / plan.time_limit.as_secs_f64()).clamp(RATE_HZ.0, RATE_HZ.1)
}
