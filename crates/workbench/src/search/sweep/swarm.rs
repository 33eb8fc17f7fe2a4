//! The variations of a plan, one for each seed.
//!
//! Many races need concurrent operations, so one seed in eight has bursts. In one of six, the
//! latency has a long tail, of up to a quarter of the recovery time.

use std::mem;
use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_node::Random;
use glomers_world::{Latency, LatencyDistribution, LinkOrder};
use serde::Serialize;

use super::{aim, crashes, operator, races};
use crate::plan::span::Span;
use crate::plan::{FaultScript, HostKind, KillStorage, Plan, numbered_nodes};
use crate::run::nemeses::adversary::pin_tactic;
use crate::run::nemeses::{ADVERSARY, OPERATOR, STALL};
use crate::{text, workloads};

/// The options of a plan that a seed may choose. The others stay as the user set them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Swarm {
    /// The number of nodes, from 1 to the plan's, and at least 2 if there are faults, or 3 for
    /// consensus. The nodes are named `n0`, `n1`, …, as in the official tests.
    pub nodes: bool,
    /// Which of the plan's faults are enabled, always at least one, and their interval. The
    /// interval ranges from a fifth of the plan's to twice the plan's, but is at most a quarter of
    /// the time limit, so that faults begin and end several times.
    pub faults: bool,
    /// The mean latency, from none to twice the plan's (or to 50 ms, where it has none), and its
    /// distribution. A long tail makes requests to services time out, which no fault of the network
    /// does.
    pub latency: bool,
    /// The rate, from a quarter of the plan's to four times the plan's, or to 100 operations per
    /// second if that is more: races need concurrent operations.
    pub rate: bool,
    /// The number of clients, from one to two per node, or up to the plan's if that is more.
    pub clients: bool,
}

/// The time limit of seed 0, if seeds grow. Every second seed adds a second.
const FIRST_LENGTH_S: u64 = 10;
/// The minimum length of the period without faults at the end of a run.
const CALM_PERIOD: Duration = Duration::from_secs(10);
/// The rate that the busiest seeds reach at least.
const BUSY_HZ: f64 = 100.0;
/// The range of rates against the adversary: enough to grow logs, and cheap enough for many seeds.
const AIMED_HZ: (f64, f64) = (10.0, 40.0);
/// The fraction of seeds with bursts of operations.
const BURSTY: f64 = 0.125;
/// Spare clients are added only up to this total.
const MAX_SPARE_CLIENTS: usize = 75;
/// The number of operations that fit into the time limit at the lowest rate.
const MIN_OPERATIONS: f64 = 20.0;
/// The recovery time must hold this many of the slowest messages in a row: a value may cross
/// several links before the final reads.
const STRAGGLERS_IN_RECOVERY: f64 = 4.0;

impl Swarm {
    /// Everything is varied.
    pub const ALL: Self =
        Self { nodes: true, faults: true, latency: true, rate: true, clients: true };
    /// Nothing is varied: the runs differ only in their seed.
    pub const NONE: Self =
        Self { nodes: false, faults: false, latency: false, rate: false, clients: false };
}

/// A seed's variation of a plan, and a description of it. Each choice has its own random stream, so
/// fixing one does not change the others. Whatever `swarm` says, a plan with faults and without
/// final operations is extended by ten fault-free seconds, in which the nodes must recover. Unless
/// nothing is varied, the run ends at its first violation.
pub fn vary(plan: &Plan, swarm: Swarm, seed: u64) -> (Plan, String) {
    let mut varied = Plan { seed, ..plan.clone() };
    varied.fail_fast |= swarm != Swarm::NONE;
    // One operation executes the whole test program, so there is no load to vary.
    let swarm = match plan.host_kind() {
        HostKind::ServersWithTest => Swarm { rate: false, clients: false, ..swarm },
        _ => swarm,
    };
    let stream = |name: &str| Random::derive(seed, &format!("swarm {name}"));
    // Faults that the plan does not name would break its limits.
    varied.load.runs_commands &= !has_limits(plan);
    varied.load.adds_faults &= !has_limits(plan);
    let has_commands = operator::choose(&mut varied, &mut stream("operator"));
    let adds_stalls = races::choose(&mut varied, &mut stream("stalls"));
    let is_length_open = mem::take(&mut varied.load.grows_with_seed) && may_be_shortened(&varied);
    if is_length_open {
        varied.time_limit = plan.time_limit.min(Duration::from_secs(FIRST_LENGTH_S + seed / 2));
    }
    // Stalls have no interval. Beside other faults, they are in half of the seeds.
    varied.nemesis.retain(|name| name != STALL);
    let has_stalls = adds_stalls
        || plan.has_fault(STALL)
            && (!swarm.faults || varied.nemesis.is_empty() || stream("stalls").chance(0.5));
    if has_stalls && is_length_open {
        races::shorten(&mut varied, (!swarm.rate).then_some(plan.rate_hz));
    }
    let may_crash = swarm.faults && !has_stalls && !has_limits(plan);
    let crashes = may_crash.then(|| crashes::choose(&mut varied, &mut stream("crashes"))).flatten();
    // The kills of a crash test must not wait for commands.
    let has_commands = has_commands && (crashes.is_none() || plan.has_fault(OPERATOR));
    let aimed = crashes.or_else(|| {
        let may_aim = swarm.faults && has_commands && !adds_stalls;
        may_aim.then(|| operator::aim_faults(&mut varied, &mut stream("aimed faults")))?
    });
    let is_aimed = aimed.is_some() && aim::is_consensus(plan);
    let faults = aimed.or_else(|| {
        (swarm.faults && !varied.nemesis.is_empty())
            .then(|| vary_faults(&mut varied, &mut stream("adversary"), &mut stream("faults")))
    });
    (varied.load.adds_faults, varied.load.adds_power_failures) = (false, false);
    if swarm.faults && has_commands && varied.nemesis.iter().all(|name| name == ADVERSARY) {
        operator::choose_interval(&mut varied, &mut stream("interval"));
    }
    varied.nemesis.extend(has_commands.then(|| OPERATOR.to_owned()));
    if faults.is_some() || adds_stalls {
        // The options of faults that are off would be rejected.
        let is_unused = |name: &str| crate::run::registry::find_setting(name, &varied).is_err();
        varied.settings = varied.settings.clone().without(is_unused);
    }
    varied.nemesis.extend(has_stalls.then(|| STALL.to_owned()));
    varied.load.is_aimed = swarm.clients && (is_aimed || has_adversary(&varied));
    varied.load.has_bursts =
        swarm.rate && swarm.clients && !has_stalls && stream("bursts").chance(BURSTY);
    let mut choices = Vec::new();
    // A script of faults refers to the nodes of the plan.
    if swarm.nodes && plan.min_node_count() < plan.nodes.len() && plan.nemesis_script.is_none() {
        choices.push(vary_nodes(&mut varied, swarm, &mut stream("nodes")));
    }
    if swarm.clients {
        choices.push(vary_clients(&mut varied, &mut stream("clients")));
    }
    if swarm.rate && plan.rate_hz > 0.0 {
        choices.push(vary_rate(&mut varied, &mut stream("rate")));
    }
    if swarm.latency {
        choices.push(vary_latency(&mut varied, &mut stream("latency"), &mut stream("long tail")));
    }
    choices.extend(faults);
    if swarm != Swarm::NONE {
        choices.extend(has_commands.then(|| "operator commands".to_owned()));
        choices.extend(has_stalls.then(|| "stalls of threads".to_owned()));
        varied.has_stalest_reads = seed.is_multiple_of(2) && !plan.host_kind().has_servers();
        // Maelstrom gives further clients other keys, so that no two writes meet in one node.
        let has_spare_clients = varied.concurrency >= 4 * varied.endpoints().len();
        varied.load.is_contended = has_stalls || has_spare_clients && stream("keys").chance(0.5);
    }
    if needs_calm_period(&varied) {
        add_calm_period(&mut varied);
        varied.load.has_quiet_end = adds_stalls || swarm.rate && !has_limits(plan);
    }
    (varied, choices.join(", "))
}

/// Whether nothing else in the plan depends on its time limit.
fn may_be_shortened(plan: &Plan) -> bool {
    plan.nemesis_script.is_none()
        && plan.operations.is_none()
        && plan.nemesis_delay.is_zero()
        && plan.liveness.is_zero()
        && plan.rate_hz * FIRST_LENGTH_S as f64 >= 2.0 * MIN_OPERATIONS
        && !has_limits(plan)
}

fn has_adversary(plan: &Plan) -> bool {
    plan.has_fault(ADVERSARY)
}

/// Whether the verdict depends on metrics of the whole run.
fn has_limits(plan: &Plan) -> bool {
    plan.availability != AvailabilityGoal::None || !plan.expectations.is_empty()
}

fn vary_nodes(plan: &mut Plan, swarm: Swarm, random: &mut Random) -> String {
    // Two nodes can't replace a leader while it is away.
    let min = if aim::is_consensus(plan) {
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
        count = 1 + (count - 1) % races::MAX_NODES;
    }
    plan.nodes = numbered_nodes(count.max(min).min(max).max(plan.min_node_count()));
    text::count(plan.nodes.len() as u64, "node")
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
        plan.concurrency = max.max((races::CLIENTS_PER_NODE * min).min(MAX_SPARE_CLIENTS));
    }
    text::count(plan.concurrency as u64, "client")
}

fn vary_rate(plan: &mut Plan, random: &mut Random) -> String {
    let mut highest = BUSY_HZ.max(4.0 * plan.rate_hz);
    let enough = MIN_OPERATIONS / plan.time_limit.as_secs_f64().max(0.001);
    let mut lowest = (plan.rate_hz / 4.0).max(enough).min(highest);
    if plan.load.is_aimed {
        lowest = lowest.max(AIMED_HZ.0);
        highest = lowest.max(AIMED_HZ.1).max(plan.rate_hz);
    }
    let rate_hz = match plan.has_fault(STALL) {
        true => races::rate_hz(plan),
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
    // The adversary mostly needs messages that stay in flight while it reacts.
    let instant = if has_adversary(plan) { 0.1 } else { 1.0 / 3.0 };
    let mut share = if random.chance(instant) { 0.0 } else { random.f64() };
    // It prefers short latencies, because a slow cluster completes few writes that could be lost.
    // So do stalls, which need free clients.
    if share > 0.0 && (has_adversary(plan) || plan.has_fault(STALL)) && plan.latency.is_none() {
        share = 0.04 + 0.96 * share * share * share;
    }
    plan.latency.mean_ms = (share * bound_ms * 10.0).round() / 10.0;
    plan.latency.distribution = DISTRIBUTIONS[random.below(3) as usize];
    if long_tail.chance(0.25)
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

fn vary_faults(plan: &mut Plan, adversary: &mut Random, random: &mut Random) -> String {
    let has_adversary = aim::choose_adversary(plan, adversary);
    let mut descriptions = Vec::new();
    if !plan.nemesis.is_empty() {
        let fallback = plan.nemesis[random.below(plan.nemesis.len() as u64) as usize].clone();
        plan.nemesis.retain(|_| random.chance(0.5));
        if plan.nemesis.is_empty() {
            // Without a fault, the seed would not test what the plan asks for.
            plan.nemesis.push(fallback);
        }
        let factor = 0.2 * 10_f64.powf(random.f64());
        let interval = plan.nemesis_interval.mul_f64(factor).min(plan.time_limit / 4);
        plan.nemesis_interval = Duration::from_millis(interval.as_millis().max(1) as u64);
        let seconds = plan.nemesis_interval.as_secs_f64();
        descriptions.push(format!("{} every {seconds} s", plan.nemesis.join(" and ")));
    }
    if has_adversary {
        plan.nemesis.insert(0, ADVERSARY.to_owned());
        descriptions.insert(0, format!("{ADVERSARY} (tactic {})", pin_tactic(plan)));
    }
    descriptions.join(", ")
}

/// Extends a run by a period without faults, in which the nodes must serve requests again.
fn add_calm_period(plan: &mut Plan) {
    if let Some(script) = plan.nemesis_script.as_mut().filter(|_| plan.revision < 5) {
        *script =
            FaultScript::new(format!("{}\nat {} heal\n", script.text(), Span(plan.time_limit)));
    }
    plan.liveness = CALM_PERIOD.max(plan.recovery);
    plan.time_limit = plan.time_limit.saturating_add(plan.liveness);
}

/// The largest mean of a long-tailed latency with which correct nodes still pass. `None` if a
/// single slow message could fail them: by a limit on timeouts or metrics, or by blocking an
/// ordered link.
fn long_tail_limit_ms(plan: &Plan) -> Option<f64> {
    let allows_stragglers = !has_limits(plan) && plan.links == LinkOrder::Unordered;
    let limit_ms =
        (plan.recovery.as_secs_f64() * 1e3 / STRAGGLERS_IN_RECOVERY / Latency::LONG_TAIL).floor();
    (allows_stragglers && limit_ms > 0.0).then_some(limit_ms)
}

/// Whether the run needs a calm period at its end, because it has no final reads to show that the
/// nodes recover. Nodes that have lost their disks need not recover.
fn needs_calm_period(plan: &Plan) -> bool {
    plan.has_faults()
        && plan.liveness.is_zero()
        && plan.nemesis_kill_storage != KillStorage::Lost
        && !has_final_operations(plan)
}

fn has_final_operations(plan: &Plan) -> bool {
    workloads::of(plan).is_ok_and(|workload| (workload.build)(plan).final_generator.is_some())
}

fn name_of(distribution: LatencyDistribution) -> &'static str {
    match distribution {
        LatencyDistribution::Constant => "constant",
        LatencyDistribution::Uniform => "uniform",
        LatencyDistribution::Exponential => "exponential",
        LatencyDistribution::LongTail => "long-tail",
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::run::nemeses::adversary::FAULTS;
    use crate::run::{nemeses, registry};

    fn plan() -> Plan {
        let mut plan = Plan::new("broadcast", 0);
        plan.nemesis = nemeses::names().map(str::to_owned).collect();
        plan.settings
            .set(registry::find_setting("nemesis-kill-nodes", &plan).expect("kill is on"), "one")
            .expect("one is a valid value");
        plan
    }

    #[test]
    fn every_seed_gives_a_valid_plan() {
        let (mut distinct, mut busy) = (BTreeSet::new(), 0);
        for seed in 0..500 {
            let (varied, choices) = vary(&plan(), Swarm::ALL, seed);
            crate::run::CheckedPlan::new(varied.clone())
                .unwrap_or_else(|error| panic!("seed {seed} ({choices}): {error}"));
            assert!(
                !varied.nemesis.is_empty() && varied.nemesis_interval <= plan().time_limit / 4,
                "{choices}"
            );
            assert!(
                varied.nodes.len() >= 2 && varied.concurrency >= varied.nodes.len(),
                "{choices}"
            );
            busy += u32::from(varied.rate_hz >= 50.0);
            assert_eq!(vary(&plan(), Swarm::ALL, seed), (varied, choices.clone()), "seed {seed}");
            distinct.insert(choices);
        }
        assert!(distinct.len() > 490, "{} different plans", distinct.len());
        assert!(distinct.iter().any(|choices| choices.contains("no latency")));
        assert!((25..125).contains(&busy), "{busy} of 500 seeds reach 50 operations a second");
    }

    #[test]
    fn no_option_turns_off_the_calm_period() {
        let random = Plan { nemesis: vec!["partition".to_owned()], ..Plan::new("lin-kv", 0) };
        let script = Some(FaultScript::new("at 1s cut n5 from n1"));
        let scripted = Plan { nemesis_script: script, ..Plan::new("lin-kv", 0) };
        for plan in [random, scripted] {
            for bits in 0..32 {
                let [nodes, faults, latency, rate, clients] =
                    [1, 2, 4, 8, 16].map(|bit| bits & bit > 0);
                let varied = vary(&plan, Swarm { nodes, faults, latency, rate, clients }, bits).0;
                assert_eq!(varied.time_limit.checked_sub(varied.liveness), Some(plan.time_limit));
                assert_eq!(varied.liveness, CALM_PERIOD);
                crate::run::CheckedPlan::new(varied).expect("the plan is valid");
            }
        }
    }

    #[test]
    fn a_long_recovery_time_extends_the_calm_period() {
        for (recovery_s, expected_s) in [(1, 10), (45, 45)] {
            let recovery = Duration::from_secs(recovery_s);
            let plan =
                Plan { nemesis: vec!["kill".to_owned()], recovery, ..Plan::new("lin-kv", 0) };
            assert_eq!(vary(&plan, Swarm::ALL, 1).0.liveness.as_secs(), expected_s);
        }
    }

    #[test]
    fn every_named_fault_occurs_with_the_adversary() {
        for fault in nemeses::definitions().map(|it| it.name).filter(|name| *name != ADVERSARY) {
            let mut plan = Plan::new("lin-kv", 0);
            plan.nemesis = vec![ADVERSARY.to_owned(), fault.to_owned()];
            plan.settings.set(&FAULTS, "pause").expect("a valid value");
            let varied = (0..30).map(|seed| vary(&plan, Swarm::ALL, seed).0);
            let is_used = varied.filter(has_adversary).any(|it| {
                it.nemesis == plan.nemesis || it.settings.words(&FAULTS).contains(&fault)
            });
            assert!(is_used, "{fault}");
        }
    }

    #[test]
    fn a_varied_plan_keeps_its_tactic_with_another_seed() {
        let plan = Plan { nemesis: vec![ADVERSARY.to_owned()], ..Plan::new("lin-kv", 0) };
        let tactic = |seed| pin_tactic(&mut Plan { seed: 9, ..vary(&plan, Swarm::ALL, seed).0 });
        let expected = ["stale", "rollback", "race", "interrupt", "hold", "restart"];
        assert_eq!([0, 1, 2, 3, 4, 5].map(tactic), expected);
    }

    #[test]
    fn consensus_gets_three_nodes_unless_the_plan_has_fewer() {
        for (count, expected) in [(5, 3), (2, 2)] {
            let plan = Plan { nodes: numbered_nodes(count), ..Plan::new("lin-kv", 0) };
            let counts = (0..50).map(|seed| vary(&plan, Swarm::ALL, seed).0.nodes.len());
            assert_eq!(counts.min(), Some(expected));
        }
    }

    #[test]
    fn seeds_grow_unless_the_plan_depends_on_its_length() {
        let lengths = |plan: &Plan| {
            [0, 20, 100, u64::MAX].map(|seed| vary(plan, Swarm::ALL, seed).0.time_limit.as_secs())
        };
        let mut growing = plan();
        growing.load.grows_with_seed = true;
        assert_eq!(lengths(&growing), [10, 20, 60, 60]);
        let nemesis_script = Some(FaultScript::new("at 30s kill n1"));
        for fixed in [plan(), Plan { nemesis_script, ..growing }] {
            assert_eq!(lengths(&fixed), [60; 4]);
        }
    }

    #[test]
    fn nodes_have_the_names_of_the_official_tests() {
        for seed in 0..20 {
            let nodes = vary(&plan(), Swarm::ALL, seed).0.nodes;
            assert_eq!(nodes, numbered_nodes(nodes.len()));
        }
    }

    #[test]
    fn a_long_tail_is_chosen_only_if_correct_nodes_can_pass() {
        let means_ms = |plan: &Plan| -> Vec<f64> {
            let latencies = (0..300).map(|seed| vary(plan, Swarm::ALL, seed).0.latency);
            let long =
                latencies.filter(|latency| latency.distribution == LatencyDistribution::LongTail);
            long.map(|latency| latency.mean_ms).filter(|mean_ms| *mean_ms > 0.0).collect()
        };
        let longest_ms =
            |plan: &Plan| Latency::LONG_TAIL * means_ms(plan).into_iter().fold(0.0, f64::max);
        assert!((30..70).contains(&means_ms(&plan()).len()));
        assert_eq!(longest_ms(&plan()), 2_500.0);
        assert_eq!(longest_ms(&Plan { recovery: Duration::from_secs(2), ..plan() }), 500.0);
        let limit = "latency.max<1s".parse().expect("an expectation");
        for strict in [
            Plan { recovery: Duration::ZERO, ..plan() },
            Plan { availability: AvailabilityGoal::Total, ..plan() },
            Plan { expectations: vec![limit], ..plan() },
            Plan { links: LinkOrder::Ordered, ..plan() },
        ] {
            assert_eq!(longest_ms(&strict), 0.0, "{strict:?}");
        }
    }

    #[test]
    fn fixing_one_choice_does_not_change_the_others() {
        for seed in 0..50 {
            let (all, _) = vary(&plan(), Swarm::ALL, seed);
            let (some, _) = vary(&plan(), Swarm { nodes: false, rate: false, ..Swarm::ALL }, seed);
            assert_eq!((some.nodes.len(), some.rate_hz), (5, 5.0));
            assert_eq!(
                (some.nemesis, some.nemesis_interval, some.latency),
                (all.nemesis, all.nemesis_interval, all.latency)
            );
            assert_eq!(vary(&plan(), Swarm::NONE, seed), (Plan { seed, ..plan() }, String::new()));
        }
    }
}
