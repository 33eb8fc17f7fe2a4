//! The seeds of a sweep that look for races between the threads of a node.
//!
//! They are short and busy: a stall reveals a race only if another request overtakes it.

use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_node::Random;

use super::aim;
use crate::plan::{HostKind, Plan};
use crate::run::nemeses::ADVERSARY;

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
