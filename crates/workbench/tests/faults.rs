//! Every fault has its documented effect, is healed, and is recorded in the history. The same seed
//! gives the same faults, and no fault affects another's random choices.

mod machines;
#[cfg(target_os = "linux")]
mod programs;
mod storage;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_check::{Operation, Process, Validity, Value};
use glomers_node::{Node, NodeId, RawValue, Router, RpcError, Time, messages};
use glomers_plan::{FaultScript, Plan, numbered_nodes};
use glomers_run::{CheckedPlan, nemeses};
use glomers_workbench::{Outcome, Simulation};
use glomers_world::DropReason;
use glomers_world::journal::{Entry, JournalReader};
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
struct Echo {
    echo: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct EchoOk {
    echo: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct Rumor {}
messages! { "echo" Echo => "echo_ok" EchoOk; "rumor" Rumor; }

/// Echoes, and notifies all its peers.
struct Gossip {
    node: Node,
}

impl Gossip {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node }).on(Self::echo).on_notice(Self::rumor)
    }

    async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
        for peer in self.node.peers() {
            self.node.send(peer, &Rumor {});
        }
        Ok(EchoOk { echo: request.echo })
    }

    async fn rumor(&self, _: NodeId, _: Rumor) {}
}

/// How long operations are invoked, in virtual time.
const TIME_LIMIT: Duration = Duration::from_secs(10);

fn simulation(faults: &[&str], seed: u64) -> Simulation {
    Simulation::new("echo")
        .node_count(5)
        .concurrency(10)
        .rate_hz(50.0)
        .time_limit(TIME_LIMIT)
        .nemesis(faults, Duration::from_millis(500))
        .seed(seed)
}

fn run(faults: &[&str], seed: u64) -> Outcome {
    simulation(faults, seed).run(Gossip::router)
}

/// The traces of a run's faults in its journal.
#[derive(Debug, Default)]
struct Traces {
    cut: usize,
    lost: usize,
    doubled: usize,
    /// Messages between nodes that were in flight for longer than the scheduling delay.
    late: usize,
    overtaken: usize,
    killed: Vec<NodeId>,
    added: BTreeMap<NodeId, usize>,
    paused: Vec<NodeId>,
    resumed: Vec<NodeId>,
    rules_installed: usize,
    rules_removed: usize,
}

fn traces(outcome: &Outcome) -> Traces {
    let mut traces = Traces::default();
    let mut sent: BTreeMap<u64, (Time, (NodeId, NodeId))> = BTreeMap::new();
    let mut delivered = BTreeSet::new();
    let mut last_sent: BTreeMap<(NodeId, NodeId), u64> = BTreeMap::new();
    for record in JournalReader::new(outcome.journal.as_slice()) {
        let record = record.expect("the journal is whole");
        match record.entry {
            Entry::Sent { message, src, dest, .. } if !src.is_client() && !dest.is_client() => {
                sent.insert(message, (record.time, (src, dest)));
            }
            Entry::Delivered { message } => {
                let Some((sent_at, link)) = sent.get(&message) else { continue };
                traces.doubled += usize::from(!delivered.insert(message));
                traces.late += usize::from(record.time.since(*sent_at) > Duration::from_millis(1));
                let newest = last_sent.entry(link.clone()).or_default();
                traces.overtaken += usize::from(message < *newest);
                *newest = message.max(*newest);
            }
            Entry::Dropped { reason: DropReason::Partition, .. } => traces.cut += 1,
            Entry::Dropped { reason: DropReason::Loss, .. } => traces.lost += 1,
            Entry::HostKilled { host } => traces.killed.push(host),
            Entry::HostAdded { host, .. } if !host.is_client() => {
                *traces.added.entry(host).or_default() += 1;
            }
            Entry::HostPaused { host } => traces.paused.push(host),
            Entry::HostResumed { host } => traces.resumed.push(host),
            Entry::RuleInstalled { .. } => traces.rules_installed += 1,
            Entry::RuleRemoved { .. } => traces.rules_removed += 1,
            _ => {}
        }
    }
    traces
}

fn steps(outcome: &Outcome) -> Vec<&Operation> {
    outcome.history.iter().filter(|operation| operation.process == Process::Nemesis).collect()
}

#[test]
fn without_faults_nothing_is_cut_lost_doubled_or_late() {
    let outcome = run(&[], 1);
    outcome.assert_valid();
    let traces = traces(&outcome);
    assert_eq!((traces.cut, traces.lost, traces.doubled, traces.late), (0, 0, 0, 0), "{traces:?}");
    assert_eq!(steps(&outcome).len(), 0);
}

#[test]
fn every_fault_of_the_network_does_what_it_says_and_nothing_else() {
    type Effect = fn(&Traces) -> usize;
    let effects: [(&str, Effect); 8] = [
        ("asymmetric", |traces| traces.cut),
        ("one-way", |traces| traces.cut),
        ("partition", |traces| traces.cut),
        ("flaky", |traces| traces.lost),
        ("loss", |traces| traces.lost),
        ("duplication", |traces| traces.doubled),
        ("reordering", |traces| traces.overtaken.min(traces.late)),
        ("slow", |traces| traces.late),
    ];
    for (fault, effect) in effects {
        let outcome = run(&[fault], 3);
        outcome.assert_valid();
        let traces = traces(&outcome);
        assert!(effect(&traces) > 50, "{fault}: {traces:?}");
        assert!(traces.rules_installed > 3, "{fault}: {traces:?}");
        assert_eq!(traces.rules_installed, traces.rules_removed, "{fault} is not healed");
        let affected = [traces.cut, traces.lost, traces.doubled]
            .into_iter()
            .filter(|count| *count > 0)
            .count();
        assert!(affected <= 1, "{fault}: {traces:?}");
        assert_eq!((traces.killed.len(), traces.paused.len()), (0, 0));
        let (start, stop) = (format!("start-{fault}"), format!("stop-{fault}"));
        for (number, step) in steps(&outcome).into_iter().enumerate() {
            assert_eq!(step.f.as_str(), if number % 4 < 2 { &start } else { &stop });
        }
    }
}

#[test]
fn slow_links_keep_their_order() {
    // When links stop being slow, new messages overtake those in flight. Here the fault never ends.
    let traces =
        traces(&simulation(&["slow"], 3).nemesis(&["slow"], 100 * TIME_LIMIT).run(Gossip::router));
    assert_eq!(traces.rules_installed, 1);
    assert!(traces.late > 200 && traces.overtaken * 100 < traces.late, "{traces:?}");
}

#[test]
fn killed_nodes_are_started_again() {
    let outcome = run(&["kill"], 2);
    outcome.assert_valid();
    let traces = traces(&outcome);
    assert!(traces.killed.len() > 5, "{traces:?}");
    for node in (0..5).map(|number| NodeId::from(format!("n{number}"))) {
        let kills = traces.killed.iter().filter(|killed| **killed == node).count();
        assert_eq!(traces.added[&node], 1 + kills, "{node} was not started as often as it died");
    }
    let fs: Vec<&str> = steps(&outcome).iter().map(|step| step.f.as_str()).collect();
    assert_eq!(fs[..8], ["kill", "kill", "start", "start", "kill", "kill", "start", "start"]);
    assert_eq!(steps(&outcome)[2].value, Value::keyword("all"));
}

#[test]
fn a_restarted_node_gets_one_init_and_gets_it_before_any_request() {
    let script = "at 10ms for 1ms kill n0; at 11001us for 1us kill n0";
    for seed in 0..20 {
        let outcome = simulation(&[], seed)
            .rate_hz(50_000.0)
            .time_limit(Duration::from_millis(12))
            .concurrency(500)
            .nemesis_script(script)
            .run(Gossip::router);
        let mut is_init = BTreeMap::new();
        // For each start of n0, whether each message that it received was init.
        let mut starts: Vec<Vec<bool>> = Vec::new();
        for record in JournalReader::new(outcome.journal.as_slice()) {
            match record.expect("the journal is complete").entry {
                Entry::HostAdded { host, .. } if host.as_str() == "n0" => starts.push(Vec::new()),
                Entry::Sent { message, dest, body, .. } if dest.as_str() == "n0" => {
                    is_init.insert(message, body.contains(r#""type":"init""#));
                }
                Entry::Delivered { message } => {
                    starts.last_mut().expect("n0 starts first").extend(is_init.get(&message));
                }
                _ => {}
            }
        }
        assert_eq!(starts.len(), 3);
        assert!(starts[2].len() > 1, "seed {seed}");
        for received in starts {
            let is_init_first = |(index, is_init): (usize, &bool)| *is_init == (index == 0);
            assert!(received.iter().enumerate().all(is_init_first), "seed {seed}: {received:?}");
        }
    }
}

#[test]
fn paused_nodes_resume() {
    let outcome = run(&["pause"], 2);
    outcome.assert_valid();
    let traces = traces(&outcome);
    assert!(traces.paused.len() > 5, "{traces:?}");
    let sorted = |nodes: &[NodeId]| {
        let mut nodes = nodes.to_vec();
        nodes.sort();
        nodes
    };
    assert_eq!(sorted(&traces.paused), sorted(&traces.resumed));
    let fs: Vec<&str> = steps(&outcome).iter().map(|step| step.f.as_str()).collect();
    assert_eq!(fs[..4], ["pause", "pause", "resume", "resume"]);
}

#[test]
fn all_faults_together_stay_clean_and_are_healed() {
    // With seed 7, too few operations succeed for a verdict.
    for seed in 0..7 {
        let outcome = run(&nemeses::all(), seed);
        assert_eq!(
            outcome.validity,
            Validity::Valid,
            "seed {seed}: {}\n{:#?}",
            outcome.sentence,
            outcome.findings
        );
        assert_eq!(outcome.findings, [] as [&str; 0], "seed {seed}");
        let traces = traces(&outcome);
        assert_eq!(traces.rules_installed, traces.rules_removed, "seed {seed}");
        let lives: usize = traces
            .added
            .iter()
            .filter(|(node, _)| node.as_str().starts_with('n'))
            .map(|(_, lives)| lives)
            .sum();
        assert_eq!(lives, 5 + traces.killed.len(), "seed {seed}: a node was left dead");
        // A node that was killed while paused need not be resumed.
        assert!(traces.resumed.len() <= traces.paused.len());
        for node in &traces.paused {
            let is_over = traces.resumed.contains(node) || traces.killed.contains(node);
            assert!(is_over, "seed {seed}: {node} was left paused");
        }
    }
}

#[test]
fn the_same_seed_generates_the_same_faults() {
    let (first, second) = (run(&nemeses::all(), 7), run(&nemeses::all(), 7));
    assert_eq!(first.trace_hash, second.trace_hash);
    assert_eq!(first.history_edn(), second.history_edn());
    assert_ne!(first.trace_hash, run(&nemeses::all(), 8).trace_hash);
}

/// The times and requests of a fault's actions, before the end of the run heals it.
fn choices(outcome: &Outcome, fault: &str) -> Vec<(u64, String, String)> {
    let is_own = |f: &str| match fault {
        "kill" => f == "kill" || f == "start",
        "pause" => f == "pause" || f == "resume",
        _ => f.strip_prefix("start-").or(f.strip_prefix("stop-")) == Some(fault),
    };
    let limit_ns = (TIME_LIMIT - Duration::from_millis(200)).as_nanos() as u64;
    steps(outcome)
        .chunks(2)
        .map(|pair| pair[0])
        .filter(|step| is_own(step.f.as_str()) && step.time_ns < limit_ns)
        .map(|step| (step.time_ns, step.f.to_string(), step.value.to_string()))
        .collect()
}

#[test]
fn a_fault_makes_the_same_choices_with_and_without_the_others() {
    let together = run(&nemeses::all(), 5);
    for fault in nemeses::all() {
        let alone = run(&[fault], 5);
        assert!(choices(&alone, fault).len() > 5, "{fault} acted too seldom to tell");
        assert_eq!(choices(&alone, fault), choices(&together, fault), "{fault}");
    }
    let but_one: Vec<&str> = nemeses::all().into_iter().filter(|fault| *fault != "kill").collect();
    let without = run(&but_one, 5);
    for fault in but_one {
        assert_eq!(choices(&without, fault), choices(&together, fault), "{fault} without kill");
    }
}

#[test]
fn options_set_the_strength_of_a_fault() {
    let traces_of = |fault, setting, value| {
        traces(&simulation(&[fault], 3).setting(setting, value).run(Gossip::router))
    };
    assert_eq!(traces_of("loss", "nemesis-loss-probability", "0").lost, 0);
    assert_eq!(traces_of("slow", "nemesis-slow-delay", "0").late, 0);
    let one = traces_of("kill", "nemesis-kill-nodes", "one").killed.len();
    let all = traces_of("kill", "nemesis-kill-nodes", "all").killed.len();
    assert_eq!(all, 5 * one, "the times are the same, with five nodes instead of one");
}

/// The operations of the clients, and when each was invoked and completed.
fn client_operations(outcome: &Outcome) -> Vec<String> {
    let of_client = outcome.history.iter().filter(|operation| operation.is_client());
    of_client.map(|operation| Operation { index: 0, ..operation.clone() }.to_string()).collect()
}

#[test]
fn the_script_of_a_random_run_replays_its_faults() {
    for seed in 0..5 {
        let random = run(&nemeses::all(), seed);
        assert!(random.faults.lines().count() >= 10, "{}", random.faults);
        let scripted = simulation(&[], seed).nemesis_script(&random.faults).run(Gossip::router);
        assert_eq!(
            client_operations(&random),
            client_operations(&scripted),
            "seed {seed}:\n{}",
            random.faults
        );
        assert_eq!(random.faults, scripted.faults, "seed {seed}");
    }
}

#[test]
fn the_adversary_kills_nodes_without_storage_only_if_kills_are_allowed() {
    let kills = |allowed: &str| {
        let run = |seed| {
            let simulation = simulation(&[nemeses::ADVERSARY], seed);
            simulation.setting("nemesis-adversary-faults", allowed).run(Gossip::router).faults
        };
        (0..3).map(run).collect::<String>().matches("kill").count()
    };
    assert_eq!(kills("kill-durable"), 0);
    assert!(kills("kill") > 3);
}

#[test]
fn the_faults_of_a_run_are_recovered_from_any_prefix_of_its_history() {
    let script = "at 100ms for 2s cut n0 from n1\nat 200ms for 300ms cut n2 to n3\nat 400ms kill \
        n4\nat 500ms for 1s lose 30%\nwhen n1 sends rumor 9 times for 1s delay n0 to n1 by 5ms";
    for seed in 0..4 {
        let simulation = simulation(&nemeses::names().collect::<Vec<_>>(), seed)
            .time_limit(Duration::from_secs(4))
            .setting("nemesis-slow-delay", "70")
            .nemesis_script(script);
        let plan = CheckedPlan::new(Plan {
            nodes: numbered_nodes(5),
            nemesis: vec!["slow".to_owned()],
            nemesis_script: Some(FaultScript::from_text(script)),
            settings: serde_json::from_str(r#"{"nemesis-slow-delay":"70"}"#).expect("it is a map"),
            ..Plan::new("echo", seed)
        });
        let plan = plan.expect("the plan is valid");
        let outcome = simulation.run(Gossip::router);
        let recovered = |history| nemeses::script::of_history(&plan, history);
        assert_eq!(recovered(&outcome.history).to_string(), outcome.faults, "seed {seed}");

        let half = &outcome.history[..outcome.history.len() / 2];
        let starts = |script: &str| -> Vec<String> {
            script.lines().filter_map(|line| Some(line.split(' ').nth(1)?.to_owned())).collect()
        };
        let early = starts(&recovered(half).to_string());
        assert!(early.len() > 10 && starts(&outcome.faults).starts_with(&early), "seed {seed}");
    }
}

#[test]
fn the_start_of_a_partition_and_the_end_of_every_network_fault_are_described() {
    let described = |outcome: &Outcome| -> Vec<String> {
        outcome.history.iter().filter_map(nemeses::describe).collect()
    };
    let scripted = simulation(&[], 1).nemesis_script("at 1s for 1s cut n1 from others");
    assert_eq!(
        described(&scripted.run(Gossip::router)),
        ["n1 is cut off from n0, n2, n3 and n4", "the partition heals"]
    );
    let outcome = run(&nemeses::all(), 1);
    for pair in steps(&outcome).chunks(2).filter(|pair| pair[0].f.as_str().starts_with("stop-")) {
        assert_eq!(nemeses::describe(pair[0]), None);
        assert!(nemeses::describe(pair[1]).is_some(), "{}", pair[1]);
    }
}

/// The function and the result of each action of the nemesis.
fn actions(script: &str) -> Vec<String> {
    let outcome = simulation(&[], 1).nemesis_script(script).run(Gossip::router);
    let nemesis = outcome.history.iter().filter(|operation| operation.process == Process::Nemesis);
    let second = nemesis.skip(1).step_by(2);
    second
        .map(|step| format!("{} ms {} {}", step.time_ns / 1_000_000, step.f.as_str(), step.value))
        .collect()
}

#[test]
fn a_script_acts_at_its_times_and_heals_what_it_says() {
    let all_run = r#"{"n0" :already-running, "n1" :already-running, "n2" :started, "n3" :already-running, "n4" :already-running}"#;
    assert_eq!(
        actions(
            "at 1s for 2s cut n0 to n1\nat 2s kill n2\nat 4s slow n3 by 100ms\nat 6s heal\nat 8s \
             lose 50%"
        ),
        [
            r#"1000 ms start-partition [:isolated {"n1" #{"n0"}}]"#.to_owned(),
            r#"2000 ms kill {"n2" :killed}"#.to_owned(),
            "3000 ms stop-partition :network-healed".to_owned(),
            r#"4000 ms start-slow [:slowed #{"n3"}]"#.to_owned(),
            format!("6000 ms start {all_run}"),
            "6000 ms stop-slow :network-healed".to_owned(),
            r#"8000 ms start-loss "50% of messages between nodes are lost""#.to_owned(),
            // The time limit heals the faults that the script left active.
            "10000 ms stop-loss :network-healed".to_owned(),
        ]
    );
}

#[test]
fn a_statement_can_wait_for_a_message() {
    let actions = actions(
        "when n1 sends rumor 9 times, after 100ms for 1s kill n1\nwhen n1 receives init, after \
         1ms pause n1",
    );
    assert_eq!(actions.len(), 4, "{actions:?}");
    assert!(actions[0].ends_with(r#"kill {"n1" :killed}"#), "{actions:?}");
    assert!(
        actions[1].contains("start {") && actions[1].contains(r#""n1" :started"#),
        "{actions:?}"
    );
    // The init of the restart: the first one came before the first operation, and does not count.
    assert!(actions[2].contains("pause"), "{actions:?}");
}

#[test]
#[should_panic(
    expected = "line 1, column 12: expected a node of this run (n0, n1, n2, n3, n4), found \"n7\""
)]
fn a_script_with_an_unknown_node_is_refused() {
    simulation(&[], 1).nemesis_script("at 1s kill n7").run(Gossip::router);
}
