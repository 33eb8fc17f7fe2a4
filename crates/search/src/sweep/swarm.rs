//! Varies the load of a seed: the nodes, the clients, the rate and the latency. A test that omits
//! features finds bugs that a test with all of them hides (Groce et al., "Swarm Testing", 2012).
//!
//! Many races need concurrent operations, so one seed in eight has bursts. In one of six, the
//! latency has a long tail, of up to a quarter of the recovery time.

use std::time::Duration;

use glomers_node::Random;
use glomers_plan::{HostKind, KillStorage, Plan, numbered_nodes};
use glomers_run::nemeses::{ADVERSARY, LATE, STALL};
use glomers_world::{Latency, LatencyDistribution, LinkOrder};

use super::limits::{Limits, Swarm};
use super::promise::{has_targets, is_consensus};

/// The minimum length of the period without faults at the end of a run.
const CALM_PERIOD: Duration = Duration::from_secs(10);
/// One seed in this many keeps all of that period, because a failure may take seconds to appear.
const SEEDS_PER_FULL_CALM: u64 = 4;
/// The rate that the busiest seeds reach at least.
const BUSY_HZ: f64 = 100.0;
/// The range of rates against the adversary: enough to grow logs, and cheap enough for many seeds.
const AIMED_HZ: (f64, f64) = (10.0, 40.0);
/// Episodes wait for a few writes, so a higher rate only adds failed ones.
const EPISODES_HZ: f64 = 20.0;
/// The fraction of seeds with bursts of operations.
const BURSTY: f64 = 0.125;
/// Spare clients are added only up to this total.
const MAX_SPARE_CLIENTS: usize = 75;
/// The number of operations that fit into the time limit at the lowest rate.
pub(super) const MIN_OPERATIONS: f64 = 20.0;
/// The recovery time must hold this many of the slowest messages in a row: a value may cross
/// several links before the final reads.
const STRAGGLERS_IN_RECOVERY: f64 = 4.0;

/// A stall reveals a race only if another request overtakes it, so those runs are small and busy.
const STALLED_NODES: usize = 3;
const STALLED_CLIENTS_PER_NODE: usize = 5;
pub(super) const STALLED_OPERATIONS: f64 = 600.0;
pub(super) const STALLED_HZ: (f64, f64) = (20.0, 100.0);

pub(super) fn stream(seed: u64, name: &str) -> Random {
    Random::derive(seed, &format!("swarm {name}"))
}

/// Chooses a load that suits the plan's faults, and describes each choice.
pub(super) fn vary_load(plan: &mut Plan, limits: &Limits) -> Vec<String> {
    // One operation executes the whole test program, so there is no load to vary.
    let swarm = match plan.host_kind() {
        HostKind::ServersWithTest => Swarm { rate: false, clients: false, ..limits.swarm },
        _ => limits.swarm,
    };
    let (seed, has_stalls, mut choices) = (plan.seed, plan.has_fault(STALL), Vec::new());
    let stream = |name: &str| stream(seed, name);
    plan.load.is_aimed = swarm.clients && (plan.load.is_aimed || has_adversary(plan));
    let is_even = has_stalls || !plan.episodes.is_empty();
    plan.load.has_bursts =
        swarm.rate && swarm.clients && !is_even && stream("bursts").chance(BURSTY);
    // A script of faults refers to the nodes of the plan.
    if swarm.nodes && plan.min_node_count() < plan.nodes.len() && plan.nemesis_script.is_none() {
        choices.push(vary_nodes(plan, swarm, &mut stream("nodes")));
    }
    if swarm.clients {
        choices.push(vary_clients(plan, &mut stream("clients")));
    }
    if swarm.rate && plan.rate_hz > 0.0 {
        choices.push(vary_rate(plan, &mut stream("rate")));
    }
    if swarm.latency {
        choices.push(vary_latency(plan, &mut stream("latency"), &mut stream("long tail")));
    }
    if swarm != Swarm::NONE {
        // Maelstrom gives further clients other keys, so that no two writes meet in one node.
        let has_spare_clients = plan.concurrency >= 4 * plan.endpoints().len();
        plan.load.is_contended = has_stalls || has_spare_clients && stream("keys").chance(0.5);
    }
    if needs_calm_period(plan) {
        add_calm_period(plan);
        let is_rate_open = swarm.rate || (has_stalls || plan.has_fault(LATE)) && limits.is_official;
        plan.load.has_quiet_end = is_rate_open && !has_targets(plan);
        plan.load.rereads = swarm != Swarm::NONE && !has_targets(plan);
        plan.load.has_full_calm = seed % SEEDS_PER_FULL_CALM == SEEDS_PER_FULL_CALM - 1;
    }
    choices
}

fn has_adversary(plan: &Plan) -> bool {
    plan.has_fault(ADVERSARY)
}

fn vary_nodes(plan: &mut Plan, swarm: Swarm, random: &mut Random) -> String {
    // Two nodes can't replace a leader while it is away.
    let min = if is_consensus(plan) {
        3
    } else {
        1 + usize::from(plan.nemesis.iter().any(|name| name != STALL))
    };
    // If the number of clients is fixed, each node still gets one.
    let max =
        if swarm.clients { plan.nodes.len() } else { plan.concurrency.clamp(1, plan.nodes.len()) };
    let mut count = 1 + random.below(plan.nodes.len() as u64) as usize;
    // With three nodes, a single victim decides every majority.
    if has_adversary(plan) {
        count = if random.chance(0.75) { 3 } else { count.max(4) };
    }
    if plan.has_fault(STALL) {
        count = 1 + (count - 1) % STALLED_NODES;
    }
    // A peer that has the data too would hide its loss.
    let count = if plan.episodes.need_one_node() { 1 } else { count.max(min).min(max) };
    plan.nodes = numbered_nodes(count.max(plan.min_node_count()));
    glomers_text::count(plan.nodes.len() as u64, "node")
}

fn vary_clients(plan: &mut Plan, random: &mut Random) -> String {
    // A node without a client would get no request, not even a final read.
    let min = plan.endpoints().len();
    let max = plan.concurrency.max(2 * min);
    plan.concurrency = min + random.below((max - min + 1) as u64) as usize;
    // The clients of a node that is cut off wait for their timeouts, so it needs spare ones. Final
    // operations run once per client, which makes many clients expensive.
    if plan.load.is_aimed || plan.load.has_bursts {
        let per_node = if has_final_operations(plan) { 4 } else { 15 };
        plan.concurrency = max.max(per_node * min).min(max.max(MAX_SPARE_CLIENTS));
    } else if plan.has_fault(STALL) {
        plan.concurrency = max.max((STALLED_CLIENTS_PER_NODE * min).min(MAX_SPARE_CLIENTS));
    }
    glomers_text::count(plan.concurrency as u64, "client")
}

fn vary_rate(plan: &mut Plan, random: &mut Random) -> String {
    let mut highest = BUSY_HZ.max(4.0 * plan.rate_hz);
    let enough = MIN_OPERATIONS / plan.time_limit.as_secs_f64().max(0.001);
    let mut lowest = (plan.rate_hz / 4.0).max(enough).min(highest);
    if plan.load.is_aimed {
        lowest = lowest.max(AIMED_HZ.0);
        let busiest = if plan.episodes.is_empty() { AIMED_HZ.1 } else { EPISODES_HZ };
        highest = lowest.max(busiest).max(plan.rate_hz);
    }
    let rate_hz = match plan.has_fault(STALL) {
        true => {
            (STALLED_OPERATIONS / plan.time_limit.as_secs_f64()).clamp(STALLED_HZ.0, STALLED_HZ.1)
        }
        false => lowest * (highest / lowest).powf(random.f64()),
    };
    plan.rate_hz = (rate_hz * 10.0).round().max(1.0) / 10.0;
    let bursts = if plan.load.has_bursts { " with bursts" } else { "" };
    format!("{} operations/s{bursts}", plan.rate_hz)
}

fn vary_latency(plan: &mut Plan, random: &mut Random, long_tail: &mut Random) -> String {
    const DISTRIBUTIONS: [LatencyDistribution; 3] = [
        LatencyDistribution::Constant,
        LatencyDistribution::Uniform,
        LatencyDistribution::Exponential,
    ];
    let bound_ms = if plan.latency.is_none() { 50.0 } else { 2.0 * plan.latency.mean_ms };
    // A third of the runs have no latency, so that scheduling alone decides the order of messages.
    // The adversary mostly needs messages that stay in flight while it reacts, and episodes always.
    let instant = if has_adversary(plan) { 0.1 } else { 1.0 / 3.0 };
    let is_instant = random.chance(instant) && plan.episodes.is_empty();
    let mut share = if is_instant { 0.0 } else { random.f64() };
    // It prefers short latencies, because a slow cluster completes few writes that could be lost.
    // So do stalls, which need free clients.
    if share > 0.0 && (has_adversary(plan) || plan.has_fault(STALL)) && plan.latency.is_none() {
        share = 0.04 + 0.96 * share * share * share;
    }
    plan.latency.mean_ms = (share * bound_ms * 10.0).round() / 10.0;
    plan.latency.distribution = DISTRIBUTIONS[random.below(3) as usize];
    if long_tail.chance(0.25)
        && plan.episodes.is_empty()
        && let Some(max_ms) = long_tail_limit_ms(plan)
    {
        let mean_ms = plan.latency.mean_ms.min(max_ms);
        plan.latency = Latency { mean_ms, distribution: LatencyDistribution::LongTail };
    }
    let Latency { mean_ms, distribution } = plan.latency;
    match plan.latency.is_none() {
        true => "no latency".to_owned(),
        false => format!("latency {mean_ms} ms {}", name_of(distribution)),
    }
}

/// Extends a run by a period without faults, in which the nodes must serve requests again.
pub(super) fn add_calm_period(plan: &mut Plan) {
    plan.liveness = CALM_PERIOD.max(plan.recovery);
    plan.time_limit = plan.time_limit.saturating_add(plan.liveness);
}

/// The largest mean of a long-tailed latency with which correct nodes still pass. `None` if a
/// single slow message could fail them: by a limit on timeouts or metrics, or by blocking an
/// ordered link.
fn long_tail_limit_ms(plan: &Plan) -> Option<f64> {
    let allows_stragglers = !has_targets(plan) && plan.links == LinkOrder::Unordered;
    let limit_ms =
        (plan.recovery.as_secs_f64() * 1e3 / STRAGGLERS_IN_RECOVERY / Latency::LONG_TAIL).floor();
    (allows_stragglers && limit_ms > 0.0).then_some(limit_ms)
}

/// Whether the run needs a calm period at its end, to show that the nodes recover. Nodes that have
/// lost their disks need not recover.
pub(super) fn needs_calm_period(plan: &Plan) -> bool {
    plan.has_faults()
        && plan.liveness.is_zero()
        && plan.nemesis_kill_storage != KillStorage::Lost
        && (!has_final_operations(plan) || checks_writes_before_final_reads(plan))
}

/// Final reads don't show that servers accept writes again. But a later write may also repair a
/// replica and hide a lost value, so half of the random seeds have none.
fn checks_writes_before_final_reads(plan: &Plan) -> bool {
    plan.host_kind() == HostKind::ServersWithClients
        && (!plan.episodes.is_empty() || stream(plan.seed, "writes after faults").chance(0.5))
}

pub(super) fn has_final_operations(plan: &Plan) -> bool {
    glomers_workloads::of(plan)
        .is_ok_and(|workload| (workload.build)(plan).final_generator.is_some())
}

fn name_of(distribution: LatencyDistribution) -> &'static str {
    match distribution {
        LatencyDistribution::Constant => "constant",
        LatencyDistribution::Uniform => "uniform",
        LatencyDistribution::Exponential => "exponential",
        LatencyDistribution::LongTail => "long-tail",
    }
}
