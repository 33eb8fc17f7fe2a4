//! The challenges under virtual time, with their targets, and with everything that can go wrong.
//!
//! `GLOMERS_SEEDS` sets how many seeds the tests with faults run; a few by default.

use std::time::Duration;

use broadcast::Settings;
use glomers_node::Random;
use glomers_workbench::plan::KillStorage;
use glomers_workbench::{
    LatencyDistribution, Operation, OperationKind, Outcome, Simulation, Value, seeds,
};

use super::support::{large, node, settings, small};

/// Survives the death of any one node.
const COPIED: &str = "--profile low-traffic --acknowledge copied";

#[test]
fn challenge_3a_one_node() {
    small(1).run(node(Settings::LOW_LATENCY)).assert_valid();
}

#[test]
fn challenge_3b_five_nodes() {
    small(5).run(node(Settings::LOW_LATENCY)).assert_valid();
}

#[test]
fn challenge_3c_five_nodes_and_partitions() {
    let simulation = small(5).nemesis(&["partition"], Duration::from_secs(5));
    for seed in 0..10 {
        simulation.clone().seed(seed).run(node(Settings::LOW_LATENCY)).assert_valid();
    }
}

#[test]
fn challenge_3d_fast() {
    let simulation = large()
        .expect("net.servers.msgs-per-op<=5")
        .expect("stable-latency.p50<=105ms")
        .expect("stable-latency.max<=210ms");
    simulation.run(node(Settings::LOW_LATENCY)).assert_valid();
}

#[test]
fn challenge_3e_low_traffic() {
    let simulation = large()
        .expect("net.servers.msgs-per-op<=0.55")
        .expect("stable-latency.p50<900ms")
        .expect("stable-latency.max<1500ms");
    simulation.run(node(Settings::LOW_TRAFFIC)).assert_valid();
}

#[test]
fn challenge_3e_low_traffic_at_half_the_latency() {
    let simulation = large()
        .expect("net.servers.msgs-per-op<=1.0")
        .expect("stable-latency.p50<=480ms")
        .expect("stable-latency.max<=720ms");
    simulation
        .run(node(settings("--profile low-traffic --interval-ms 450 --round-trip-ms 250")))
        .assert_valid();
}

#[test]
fn the_large_challenges_are_valid_with_partitions() {
    for settings in [Settings::LOW_LATENCY, Settings::LOW_TRAFFIC] {
        large()
            .nemesis(&["partition"], Duration::from_secs(5))
            .seed(2)
            .run(node(settings))
            .assert_valid();
    }
}

#[test]
fn a_durable_node_loses_nothing_under_any_fault() {
    for seed in seeds(20) {
        let faults = [&ALL_BUT_KILL[..], &["kill"]].concat();
        let simulation = faulty(seed, &faults).kill_storage(KillStorage::Torn);
        assert_nothing_lost(&simulation.run(node(Settings::LOW_LATENCY)));
    }
}

#[test]
fn a_low_traffic_node_loses_nothing_without_kills() {
    for seed in seeds(20) {
        assert_nothing_lost(&faulty(seed, &ALL_BUT_KILL).run(node(Settings::LOW_TRAFFIC)));
    }
}

#[test]
fn a_copied_value_survives_any_single_kill() {
    for seed in seeds(20) {
        let simulation = faulty(seed, &[]).nemesis(&["kill"], Duration::from_secs(3));
        let outcome = simulation.setting("nemesis-kill-nodes", "one").run(node(settings(COPIED)));
        // A read may show a value that is lost with its only two holders before it was
        // acknowledged.
        assert_eq!(acknowledged_and_lost(&outcome), [], "seed {seed}: {}", outcome.sentence);
    }
}

#[test]
fn nodes_may_join_and_leave() {
    for faults in [&["membership"][..], &["membership", "partition", "loss", "pause"]] {
        for seed in seeds(5) {
            let simulation = small(5).nemesis(faults, Duration::from_secs(2)).seed(seed);
            simulation.run(node(Settings::LOW_LATENCY)).assert_valid();
        }
    }
}

#[test]
fn all_nodes_may_die_at_once() {
    let simulation = small(5)
        .rate_hz(50.0)
        .time_limit(Duration::from_secs(60))
        .nemesis(&["kill"], Duration::from_secs(5))
        .setting("nemesis-kill-nodes", "all");
    let kept = simulation.run(node(Settings::LOW_LATENCY));
    kept.assert_valid();
    let forgotten = simulation.run(node(settings("--acknowledge copied")));
    assert!(
        is_lost(&forgotten),
        "what is in memory alone can't survive this: {}",
        forgotten.sentence
    );
}

#[test]
fn the_same_seed_gives_the_same_run_to_the_byte() {
    faulty(7, &ALL_BUT_KILL).assert_deterministic(node(Settings::LOW_LATENCY));
}

const ALL_BUT_KILL: [&str; 9] = [
    "partition",
    "one-way",
    "asymmetric",
    "loss",
    "duplication",
    "reordering",
    "slow",
    "flaky",
    "pause",
];

/// A small, busy cluster on an uneven network. Each seed picks a subset of the faults, so that each
/// fault also occurs alone.
fn faulty(seed: u64, faults: &[&str]) -> Simulation {
    let mut random = Random::derive(seed, "which faults");
    let drawn: Vec<&str> = faults.iter().copied().filter(|_| random.chance(0.4)).collect();
    Simulation::new("broadcast")
        .node_count(5)
        .rate_hz(30.0)
        .latency(30.0, LatencyDistribution::Exponential)
        .time_limit(Duration::from_secs(15))
        .nemesis(&drawn, Duration::from_secs(3))
        .seed(seed)
}

/// A run may be inconclusive, if the nodes were down for every request, but never invalid.
fn assert_nothing_lost(outcome: &Outcome) {
    let is_acknowledged =
        |operation: &Operation| operation.kind == OperationKind::Ok && operation.f == "broadcast";
    if outcome.history.iter().any(is_acknowledged) || is_lost(outcome) {
        outcome.assert_valid();
    }
}

fn acknowledged_and_lost(outcome: &Outcome) -> Vec<Value> {
    let lost = outcome.results.get("workload").and_then(|workload| workload.get("lost"));
    let Some(Value::Vector(lost) | Value::List(lost)) = lost else { return Vec::new() };
    let is_acknowledged = |value: &Value| {
        let is_acknowledgement = |operation: &Operation| {
            operation.kind == OperationKind::Ok
                && operation.f == "broadcast"
                && operation.value == *value
        };
        outcome.history.iter().any(is_acknowledgement)
    };
    lost.iter().filter(|value| is_acknowledged(value)).cloned().collect()
}

fn is_lost(outcome: &Outcome) -> bool {
    outcome.figure("workload.lost-count").is_some_and(|count| count > 0.0)
}
