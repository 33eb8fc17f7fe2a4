//! Runs each solution and its first attempt with the challenge's official options, in virtual time.
//! The book quotes the verdicts.

#[path = "../../../tests/shown.rs"]
mod shown;

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use first_steps::{Broadcast, Counter, Echo, Kafka, Raft, Transactions, UniqueIds, naive};
use glomers_node::{Node, Router};
use glomers_workbench::{
    AvailabilityGoal, LatencyDistribution, Outcome, Simulation, Validity, Value, seeds,
};

const SECOND: Duration = Duration::from_secs(1);

fn echo() -> Simulation {
    Simulation::new("echo").node_count(1).time_limit(10 * SECOND)
}

fn unique_ids() -> Simulation {
    let ids = Simulation::new("unique-ids").node_count(3).rate_hz(1000.0).time_limit(30 * SECOND);
    ids.availability(AvailabilityGoal::Total).nemesis(&["partition"], 10 * SECOND)
}

fn broadcast(node_count: usize) -> Simulation {
    Simulation::new("broadcast").node_count(node_count).rate_hz(10.0).time_limit(20 * SECOND)
}

fn partitioned(simulation: Simulation) -> Simulation {
    simulation.nemesis(&["partition"], 10 * SECOND)
}

fn large_broadcast() -> Simulation {
    broadcast(25).rate_hz(100.0).latency(100.0, LatencyDistribution::Constant)
}

fn low_latency() -> Simulation {
    let targets =
        ["net.servers.msgs-per-op<30", "stable-latency.p50<400ms", "stable-latency.max<600ms"];
    targets.into_iter().fold(large_broadcast(), Simulation::expect)
}

fn low_traffic() -> Simulation {
    let targets = ["net.servers.msgs-per-op<20", "stable-latency.p50<1s", "stable-latency.max<2s"];
    targets.into_iter().fold(large_broadcast(), Simulation::expect)
}

fn g_counter() -> Simulation {
    partitioned(Simulation::new("g-counter").node_count(3).rate_hz(100.0).time_limit(20 * SECOND))
}

fn kafka(node_count: usize) -> Simulation {
    let kafka = Simulation::new("kafka").node_count(node_count).concurrency(2 * node_count);
    kafka.rate_hz(1000.0).time_limit(20 * SECOND).setting("checks", "challenge")
}

fn txn(node_count: usize, models: &str) -> Simulation {
    let txn = Simulation::new("txn-rw-register").node_count(node_count).concurrency(2 * node_count);
    let txn = txn.setting("consistency-models", models).setting("checks", "challenge");
    txn.rate_hz(1000.0).time_limit(20 * SECOND)
}

fn available(simulation: Simulation) -> Simulation {
    simulation.availability(AvailabilityGoal::Total)
}

fn fast(node: Node) -> Router<Broadcast> {
    Broadcast::router(node, Duration::from_millis(50))
}

fn batched(node: Node) -> Router<Broadcast> {
    Broadcast::router(node, SECOND)
}

/// The verdict on a failed run, and its cause if the diagnosis found one.
fn report(outcome: &Outcome) -> String {
    outcome.assert_invalid("");
    let verdict = wrapped(&format!("Analysis invalid! {}", outcome.sentence));
    match outcome.trail().and_then(|trail| trail.cause()) {
        Some(cause) => format!("{verdict}\n\n{}", wrapped(&cause.to_string())),
        None => verdict,
    }
}

/// The verdict on a run that misses a limit, with the breakdown of its messages.
fn explained(outcome: &Outcome) -> String {
    outcome.assert_invalid("");
    let verdict = wrapped(&format!("Analysis invalid! {}", outcome.sentence));
    let trail = outcome.trail().expect("the messages are in the journal");
    format!("{verdict}\n\n{}", wrapped(&trail.conclusions.join(" ")))
}

/// Wraps text for a terminal of 80 columns.
fn wrapped(text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + 1 + word.len() <= 80 => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

/// The verdict on a valid run and its metrics, in the words of `glomers challenge`.
fn metrics(outcome: &Outcome) -> String {
    let verdict = format!("Everything looks good! {}", outcome.assert_valid().sentence);
    let mut text = wrapped(&verdict) + "\n\n";
    for (path, digits, unit) in [
        ("net.servers.msgs-per-op", 2, "messages between nodes per operation"),
        ("stable-latency.p50", 0, "ms median time to reach every node"),
        ("stable-latency.max", 0, "ms maximum time to reach every node"),
    ] {
        if let Some(value) = outcome.figure(path) {
            let _ = writeln!(text, "  {value:.digits$} {unit}");
        }
    }
    text
}

/// Compares a block in the book with the actual report.
#[track_caller]
fn shown(name: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/challenges.md");
    shown::assert_shown(&path, &format!("report {name}"), text);
}

#[test]
fn chapter_1() {
    shown("1-failure", &report(&echo().run(naive::Echo::router)));
    echo().run(Echo::router).assert_valid();
}

#[test]
#[ignore = "takes long"]
fn chapter_2() {
    let fewer = unique_ids().rate_hz(50.0).time_limit(5 * SECOND);
    shown("2-failure", &report(&fewer.run(naive::UniqueIds::router)));
    unique_ids().run(UniqueIds::router).assert_valid();
}

#[test]
fn chapters_3a_to_3c() {
    broadcast(1).run(naive::Alone::router).assert_valid();
    shown("3b-failure", &report(&broadcast(5).run(naive::Alone::router)));
    broadcast(5).run(naive::Flood::router).assert_valid();
    shown("3c-failure", &report(&partitioned(broadcast(5)).run(naive::Flood::router)));
    broadcast(1).run(fast).assert_valid();
    broadcast(5).run(fast).assert_valid();
    partitioned(broadcast(5)).run(fast).assert_valid();
}

#[test]
#[ignore = "takes long"]
fn chapter_3d() {
    let shorter = low_latency().time_limit(2 * SECOND);
    shown("3d-failure", &explained(&shorter.run(naive::Flood::router)));
    shown("3d-fixed", &metrics(&low_latency().run(fast)));
    partitioned(large_broadcast()).run(fast).assert_valid();
}

#[test]
#[ignore = "takes long"]
fn chapter_3e() {
    shown("3e-failure", &explained(&low_traffic().run(fast)));
    shown("3e-fixed", &metrics(&low_traffic().run(batched)));
    partitioned(large_broadcast()).run(batched).assert_valid();
}

#[test]
fn chapter_4() {
    shown("4-failure", &report(&g_counter().run(naive::Counter::router)));
    g_counter().run(Counter::router).assert_valid();
}

/// With long-tailed latency, some writes arrive after they have timed out, and after later writes.
#[test]
#[ignore = "takes long"]
fn the_counter_of_chapter_4_loses_nothing_to_late_writes() {
    let late = g_counter()
        .rate_hz(20.0)
        .time_limit(10 * SECOND)
        .latency(50.0, LatencyDistribution::LongTail);
    let mut valid_count = 0;
    for outcome in late.sweep(seeds(100), Counter::router) {
        // A final read may time out too, which leaves the run undecided.
        assert!(outcome.failure.is_none(), "seed {}: {}", outcome.seed, outcome.sentence);
        valid_count += usize::from(outcome.validity == Validity::Valid);
    }
    assert!(valid_count >= seeds(100).count() / 2, "only {valid_count} runs are valid");
}

#[test]
#[ignore = "takes long"]
fn chapter_5a() {
    let shorter = kafka(1).rate_hz(100.0).time_limit(5 * SECOND);
    shown("5a-failure", &report(&shorter.run(naive::OffByOne::router)));
    kafka(1).run(Kafka::router).assert_valid();
}

#[test]
#[ignore = "takes long"]
fn chapters_5b_and_5c() {
    let shorter = kafka(2).rate_hz(100.0).time_limit(5 * SECOND);
    shown("5b-failure", &report(&shorter.run(naive::OwnLogs::router)));
    let cheap = "net.servers.msgs-per-op<3.5";
    shown("5c-failure", &explained(&shorter.expect(cheap).run(naive::Expensive::router)));
    shown("5c-fixed", &metrics(&kafka(2).expect(cheap).run(Kafka::router)));
}

#[test]
#[ignore = "takes long"]
fn chapter_6a() {
    let shorter = txn(1, "read-uncommitted").rate_hz(100.0).time_limit(5 * SECOND);
    shown("6a-failure", &report(&shorter.run(naive::WritesFirst::router)));
    available(txn(1, "read-uncommitted")).run(Transactions::router).assert_valid();
}

#[test]
#[ignore = "full: takes long"]
fn chapters_6b_and_6c() {
    let shorter = |models| txn(2, models).rate_hz(100.0).time_limit(5 * SECOND);
    let cut =
        shorter("read-uncommitted").time_limit(20 * SECOND).nemesis(&["partition"], 2 * SECOND);
    // Many random partitions of two nodes cut no link, so use the first seed that fails.
    let cut = available(cut);
    let mut runs = cut.sweep(0..50, naive::Transactions::router);
    let failed =
        runs.find(|outcome| outcome.validity == Validity::Invalid).expect("a partition shows it");
    shown("6b-failure", &report(&failed));
    let slow = shorter("read-committed").latency(20.0, LatencyDistribution::Constant);
    shown("6c-failure", &report(&slow.run(naive::Transactions::router)));
    txn(2, "read-uncommitted").run(Transactions::router).assert_valid();
    available(partitioned(txn(2, "read-uncommitted"))).run(Transactions::router).assert_valid();
    available(partitioned(txn(2, "read-committed"))).run(Transactions::router).assert_valid();
}

fn lin_kv() -> Simulation {
    let lin_kv = Simulation::new("lin-kv").node_count(5).concurrency(10).rate_hz(100.0);
    lin_kv.time_limit(20 * SECOND).latency(10.0, LatencyDistribution::Exponential)
}

#[test]
fn chapter_lin_kv() {
    let shorter = lin_kv().time_limit(5 * SECOND);
    shown("lin-kv-failure", &report(&shorter.run(naive::Copies::router)));
    let cut_off = lin_kv().nemesis(&["partition"], 3 * SECOND);
    cut_off.run(Raft::router).assert_valid();
}

#[test]
fn raft_is_linearizable_under_all_faults() {
    let faults = ["partition", "kill", "pause", "loss", "reordering"];
    let stress = Simulation::under_stress("lin-kv", &faults);
    let mut ok_count = 0.0;
    for outcome in stress.sweep(seeds(10), Raft::router) {
        let verdict = outcome.results.get("workload").and_then(|workload| workload.get("valid?"));
        assert_eq!(
            verdict,
            Some(&Value::Bool(true)),
            "seed {}: {}",
            outcome.seed,
            outcome.sentence
        );
        ok_count += outcome.figure("stats.ok-count").expect("operations were counted");
    }
    // The cluster is often unavailable under all these faults, but a test in which nothing succeeds
    // would prove nothing.
    assert!(ok_count > 20.0 * seeds(10).count() as f64, "only {ok_count} operations succeeded");
}

#[test]
fn a_raft_follower_that_is_far_behind_catches_up_quickly() {
    // After 10 s, every majority needs n2, and the new leader does not know what n2 lacks.
    let script = "at 0s for 10s cut n2 from n0, n1\nat 10s for 20s kill n0\nat 10s for 1ms kill n1";
    let simulation = Simulation::new("lin-kv").node_count(3).concurrency(30).rate_hz(50.0);
    let simulation = simulation.latency(40.0, LatencyDistribution::Constant).nemesis_script(script);
    let limited = simulation.time_limit(18 * SECOND).expect("availability.longest-outage<5s");
    limited.seed(1).run(Raft::router).assert_valid();
}
