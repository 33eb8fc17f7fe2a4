//! The workload under virtual time, with many seeds and with network and disk faults.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::time::Duration;

use glomers_node::{Node, Router};
use glomers_workbench::plan::KillStorage;
use glomers_workbench::run::nemeses;
use glomers_workbench::{LatencyDistribution, Outcome, Simulation, Value, seeds};
use lin_kv::LinKvServer;
use lin_kv::log::Promise;
use lin_kv::raft::Tuning;

/// Nodes that take snapshots all the time, so that a node that was away needs one.
const FREQUENT_SNAPSHOTS: Tuning = Tuning { snapshot_at: 8, kept_entries: 2, ..Tuning::DEFAULT };

fn frequent_snapshots(node: Node) -> Router<LinKvServer> {
    LinKvServer::tuned_router(node, FREQUENT_SNAPSHOTS)
}

fn cluster(nodes: usize) -> Simulation {
    Simulation::new("lin-kv")
        .node_count(nodes)
        .concurrency(2 * nodes)
        .rate_hz(50.0)
        .time_limit(Duration::from_secs(10))
}

fn under(faults: &[&str]) -> Simulation {
    cluster(5)
        .latency(10.0, LatencyDistribution::Exponential)
        .nemesis(faults, Duration::from_secs(2))
}

/// A test with kills: `nodes` selects the victims, and `left` is what remains of their storage.
fn killed(faults: &[&str], nodes: &str, left: KillStorage) -> Simulation {
    under(faults).setting("nemesis-kill-nodes", nodes).kill_storage(left)
}

/// Whether no violation was found. If the faults let no read succeed, the checker has nothing to
/// judge.
fn is_linearizable(outcome: &Outcome) -> bool {
    let workload = outcome.results.get("workload").and_then(|workload| workload.get("valid?"));
    workload.is_some_and(|validity| *validity != Value::Bool(false))
}

/// Runs many seeds. Every run must be linearizable. Progress is required only of all runs together,
/// since in some the faults leave no majority for long.
#[track_caller]
fn check(simulation: &Simulation) {
    let seeds = seeds(20);
    let (count, mut total_ok) = (seeds.end - seeds.start, 0.0);
    for outcome in simulation.sweep(seeds, frequent_snapshots) {
        let (seed, sentence, findings) = (outcome.seed, &outcome.sentence, &outcome.findings);
        assert!(is_linearizable(&outcome), "seed {seed}: {sentence} {findings:?}");
        total_ok += outcome.figure("stats.ok-count").expect("operations were counted");
    }
    let mean_ok = total_ok / count as f64;
    assert!(mean_ok > 30.0, "a run of 500 operations has {mean_ok} that succeed");
}

#[test]
#[ignore = "takes long"]
fn registers_are_linearizable_under_partitions() {
    check(&under(&["partition"]));
}

#[test]
#[ignore = "full: takes long"]
fn registers_are_linearizable_under_pauses() {
    check(&under(&["pause"]));
}

#[test]
#[ignore = "full: takes long"]
fn registers_are_linearizable_on_a_bad_network() {
    check(&under(&["loss", "duplication", "reordering", "slow", "flaky", "one-way"]));
}

/// With these seeds, the votes were split just after the last of many faults, and the candidates
/// waited for up to twenty seconds.
#[test]
fn a_leader_is_soon_found_when_the_faults_are_over() {
    let simulation =
        Simulation::under_stress("lin-kv", &nemeses::all()).kill_storage(KillStorage::Torn);
    for seed in [11_804, 36_103, 60_191, 80_811] {
        simulation.swarm(seed..seed + 1, frequent_snapshots).assert_none_invalid();
    }
}

#[test]
#[ignore = "full: takes long"]
fn all_nodes_may_be_killed_at_once() {
    check(&killed(&["kill"], "all", KillStorage::Kept));
}

#[test]
#[ignore = "full: takes long"]
fn all_machines_may_lose_power_at_once() {
    check(&killed(&["kill", "partition"], "all,one", KillStorage::UnsyncedLost));
}

#[test]
fn writes_may_be_torn() {
    check(&killed(&["kill", "partition"], "all,one", KillStorage::Torn));
}

#[test]
#[ignore = "full: takes long"]
fn a_node_may_lose_its_disk() {
    check(&killed(&["kill"], "one", KillStorage::Lost));
}

#[test]
#[ignore = "full: takes long"]
fn nodes_may_join_and_leave() {
    check(&under(&["membership"]));
    check(&killed(&["membership", "kill", "partition", "pause"], "one", KillStorage::UnsyncedLost));
}

#[test]
fn registers_are_linearizable_under_everything() {
    let faults = ["kill", "pause", "partition", "loss", "duplication", "reordering"];
    check(&killed(&faults, "some", KillStorage::Torn).setting("deletes", "0.3"));
}

/// The disk matters: without the syncs, the checker finds the entries that a power loss destroys.
#[test]
fn a_missing_sync_before_entries_are_acknowledged_is_found() {
    let tuning = Tuning { unsafe_no_fsync: &[Promise::Entries], ..FREQUENT_SNAPSHOTS };
    let careless = move |node| LinKvServer::tuned_router(node, tuning);
    let simulation = killed(&["kill"], "all", KillStorage::UnsyncedLost);
    let found = simulation.sweep(0..100, careless).position(|outcome| !is_linearizable(&outcome));
    assert!(found.is_some(), "100 runs in which entries are not synced are linearizable");
}

/// A node whose disk fails stops taking part, and says why. The others continue, unless it was
/// needed to found the cluster.
#[test]
fn a_disk_may_fail() {
    for (calls, kind, least_ok) in
        [(0, ErrorKind::PermissionDenied, 0.0), (300, ErrorKind::StorageFull, 200.0)]
    {
        let outcome = cluster(3).run(move |node: Node| {
            if *node.id() == "n1" {
                node.storage().fail_after(calls, kind);
            }
            frequent_snapshots(node)
        });
        assert!(is_linearizable(&outcome), "{}", outcome.sentence);
        let ok = outcome.figure("stats.ok-count").expect("operations were counted");
        assert!(ok >= least_ok, "{ok} of 500 operations succeed on the two other nodes");
        let refused = outcome.history.iter().filter_map(|operation| operation.error.as_ref());
        let reasons: BTreeSet<String> = refused.map(ToString::to_string).collect();
        assert!(reasons.iter().any(|reason| reason.contains("n1 can't write")), "{reasons:?}");
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    killed(&["partition", "kill"], "some", KillStorage::Torn)
        .seed(7)
        .assert_deterministic(frequent_snapshots);
}

#[test]
fn a_quiet_cluster_answers_everything_with_few_messages() {
    let outcome = cluster(5).run(LinKvServer::router);
    outcome.assert_valid();
    assert_eq!(outcome.figure("stats.info-count"), Some(0.0));
    // A follower forwards the operation and relays the reply; the leader exchanges messages with
    // four followers.
    let messages = outcome.figure("net.servers.msgs-per-op").expect("messages were counted");
    assert!(messages < 11.5, "{messages} messages per operation");
}
