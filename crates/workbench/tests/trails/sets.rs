//! Nodes that gossip a set of messages.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Mode;
use glomers_diagnosis::EvidenceKind;
use glomers_diagnosis::trail::Trail;
use glomers_node::{Node, NodeId, Router, RpcError, messages};
use glomers_run::cluster::Hosting;
use glomers_run::replay::Replay;
use glomers_search::executor::{Executor, Job};
use glomers_search::run_experiment;
use glomers_workbench::Simulation;
use glomers_workbench::simulation::records;
use glomers_world::Journal;

use super::{explained, plan, run, run_plan};

messages! {
    "topology" struct Topology {} => "topology_ok" struct TopologyOk {};
    "broadcast" struct Broadcast { message: u64 } => "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { messages: Vec<u64> };
    "gossip" struct Gossip { messages: Vec<u64> };
}

/// What a node does wrong.
#[derive(Clone, Copy, PartialEq)]
enum Mistake {
    ForgetsToGossip,
    GossipsOnce,
    RetriesOnlyWhenRead,
    KeepsDuplicates,
    KeepsOnlyMemory,
    AcknowledgesBeforeItStores,
    WaitsForASlowHub,
    DoesNotForward,
}

struct Gossiper {
    node: Node,
    mistake: Mistake,
    known: Rc<RefCell<Vec<u64>>>,
}

impl Gossiper {
    fn router(node: Node, mistake: Mistake) -> Router<Self> {
        let stored =
            node.storage().read("messages").expect("memory can be read").unwrap_or_default();
        let known = String::from_utf8(stored)
            .expect("numbers")
            .lines()
            .map(|line| line.parse().expect("a number"))
            .collect();
        Router::new(Self { node, mistake, known: Rc::new(RefCell::new(known)) })
            .on(Self::topology)
            .on(Self::broadcast)
            .on(Self::read)
            .on_notice(Self::gossip)
    }

    async fn topology(&self, _: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {
        let message = request.message;
        match self.mistake {
            Mistake::ForgetsToGossip => self.known.borrow_mut().push(message),
            Mistake::GossipsOnce | Mistake::RetriesOnlyWhenRead | Mistake::KeepsOnlyMemory => {
                self.known.borrow_mut().push(message);
                self.gossip_to_all(message);
            }
            Mistake::KeepsDuplicates => {
                self.known.borrow_mut().push(message);
                self.gossip_to_all(message);
                self.node.sleep(Duration::from_millis(500)).await;
                self.gossip_to_all(message);
            }
            Mistake::AcknowledgesBeforeItStores => {
                let (node, known) = (self.node.clone(), Rc::clone(&self.known));
                self.node.spawn(async move {
                    node.sleep(Duration::from_millis(200)).await;
                    known.borrow_mut().push(message);
                    node.storage()
                        .append("messages", format!("{message}\n").as_bytes())
                        .expect("memory has room");
                    for peer in node.peers() {
                        node.send(peer, &Gossip { messages: vec![message] });
                    }
                });
            }
            Mistake::WaitsForASlowHub => {
                self.known.borrow_mut().push(message);
                self.node.send("n0", &Gossip { messages: vec![message] });
            }
            Mistake::DoesNotForward => {
                self.known.borrow_mut().push(message);
                // The nodes are in a line, with n1 in the middle.
                let is_middle = *self.node.id() == "n1";
                for peer in self.node.peers().iter().filter(|peer| is_middle || **peer == "n1") {
                    self.node.send(peer, &Gossip { messages: vec![message] });
                }
            }
        }
        Ok(BroadcastOk {})
    }

    fn gossip_to_all(&self, message: u64) {
        for peer in self.node.peers() {
            self.node.send(peer, &Gossip { messages: vec![message] });
        }
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        let messages = self.known.borrow().clone();
        if self.mistake == Mistake::RetriesOnlyWhenRead {
            messages.iter().for_each(|message| self.gossip_to_all(*message));
            self.node.sleep(Duration::from_millis(5)).await;
        }
        Ok(ReadOk { messages })
    }

    async fn gossip(&self, src: NodeId, gossip: Gossip) {
        let is_hub = self.mistake == Mistake::WaitsForASlowHub && *self.node.id() == "n0";
        let known = self.known.borrow().clone();
        let is_new =
            |message: &u64| self.mistake == Mistake::KeepsDuplicates || !known.contains(message);
        self.known.borrow_mut().extend(gossip.messages.iter().copied().filter(is_new));
        if is_hub {
            self.node.sleep(Duration::from_secs(2)).await;
            for peer in self.node.peers().iter().filter(|peer| **peer != src) {
                self.node.send(peer, &gossip);
            }
        }
        for message in
            gossip.messages.iter().filter(|_| self.mistake == Mistake::AcknowledgesBeforeItStores)
        {
            self.node
                .storage()
                .append("messages", format!("{message}\n").as_bytes())
                .expect("memory has room");
        }
    }
}

#[test]
fn a_node_that_forgets_to_gossip() {
    let outcome =
        run("broadcast", "at 1s client 0 broadcast 77\nat 2s client 0 read nil\n", |node| {
            Gossiper::router(node, Mistake::ForgetsToGossip)
        });
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Unreachable));
}

#[test]
fn a_node_that_gossips_once() {
    let script =
        "at 500ms for 2s cut n0 from n2\nat 1s client 0 broadcast 77\nat 2s client 1 read nil\n";
    let outcome = run("broadcast", script, |node| Gossiper::router(node, Mistake::GossipsOnce));
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Dropped));
}

#[test]
fn a_node_that_keeps_duplicates() {
    let outcome = run("broadcast", "at 1s client 0 broadcast 77\n", |node| {
        Gossiper::router(node, Mistake::KeepsDuplicates)
    });
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::DuplicateDelivery));
}

#[test]
fn nodes_that_lose_everything_when_they_are_killed() {
    let script = "at 1s client 0 broadcast 77\nat 2s client 1 broadcast 78\nat 3s client 2 read \
        nil\nat 4s for 1s kill n0, n1, n2\n";
    let outcome = run("broadcast", script, |node| Gossiper::router(node, Mistake::KeepsOnlyMemory));
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::LostInCrash));
}

#[test]
fn a_node_that_acknowledges_before_it_stores() {
    let script = "at 1s client 0 broadcast 77\nat 2s client 0 read nil\nat 3s client 0 broadcast \
        78\nat 3.1s for 1s kill n0\n";
    let outcome = run("broadcast", script, |node| {
        Gossiper::router(node, Mistake::AcknowledgesBeforeItStores)
    });
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::LostInCrash));
}

#[test]
fn nodes_that_wait_for_a_slow_hub() {
    let mut plan = plan("broadcast");
    plan.expectations.push("stable-latency.max<500ms".parse().expect("an expectation"));
    let script = "at 1s client 1 broadcast 77\nat 2s client 2 read nil\nat 4s client 2 read nil\n";
    let outcome = run_plan(&plan, script, |node| Gossiper::router(node, Mistake::WaitsForASlowHub));
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::SlowPath));
}

#[test]
fn a_node_that_does_not_forward() {
    let script = "at 1s client 0 broadcast 77\nat 2s client 1 broadcast 78\n";
    let outcome = run("broadcast", script, |node| Gossiper::router(node, Mistake::DoesNotForward));
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::NotForwarded));
}

#[test]
fn a_message_that_is_still_in_flight_at_the_end() {
    let mut plan = plan("broadcast");
    plan.latency.mean_ms = 2_000.0;
    let script = "at 9.5s client 0 broadcast 77\n";
    let outcome = run_plan(&plan, script, |node| Gossiper::router(node, Mistake::GossipsOnce));
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Unreachable));
}

/// Sends its whole list, and adopts a received list only if it is longer than its own.
struct Replacing {
    node: Node,
    known: RefCell<Vec<u64>>,
}

impl Replacing {
    async fn topology(&self, _: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {
        self.known.borrow_mut().push(request.message);
        for peer in self.node.peers() {
            self.node.send(peer, &Gossip { messages: self.known.borrow().clone() });
        }
        Ok(BroadcastOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.known.borrow().clone() })
    }

    async fn gossip(&self, _: NodeId, gossip: Gossip) {
        if gossip.messages.len() > self.known.borrow().len() {
            *self.known.borrow_mut() = gossip.messages;
        }
    }
}

#[test]
fn a_node_that_ignores_a_value() {
    let start = |node| {
        Router::new(Replacing { node, known: RefCell::default() })
            .on(Replacing::topology)
            .on(Replacing::broadcast)
            .on(Replacing::read)
            .on_notice(Replacing::gossip)
    };
    let mut plan = plan("broadcast");
    plan.latency.mean_ms = 20.0;
    let script = "at 1s client 0 broadcast 77\nat 1s client 1 broadcast 78\n";
    let outcome = run_plan(&plan, script, start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Ignored));
}

#[test]
fn nodes_that_gossip_once_in_a_long_run_with_small_values() {
    for seed in 0..3 {
        let simulation = Simulation::new("broadcast").node_count(3).rate_hz(10.0).seed(seed);
        let simulation = simulation
            .time_limit(Duration::from_secs(5))
            .nemesis_script("at 0s for 2s cut n0 from others");
        explained(
            &simulation.run(|node| Gossiper::router(node, Mistake::GossipsOnce)),
            EvidenceKind::Dropped,
        );
    }
}

#[test]
fn a_retry_that_the_final_read_caused_does_not_hide_the_drop() {
    let script = "at 500ms for 2s cut n0 from n2\nat 1s client 0 broadcast 77\n";
    let outcome =
        run("broadcast", script, |node| Gossiper::router(node, Mistake::RetriesOnlyWhenRead));
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Dropped));
}

/// The result of the experiment on a run with one broadcast during a partition.
fn experiment(mistake: Mistake) -> String {
    let json = serde_json::to_string(&plan("broadcast")).expect("a plan is JSON");
    let script =
        format!("plan {json}\nat 500ms for 2s cut n0 from n2\nat 1s client 0 broadcast 77\n");
    let replay: Replay = script.parse().expect("the replay is valid");
    let nodes = || Hosting::in_process(move |node| Gossiper::router(node, mistake));
    let executor = Executor::new(&nodes, Mode::Strict);
    let run = executor.run(Job::with_journal(replay.checked(), Journal::in_memory()));
    let mut conclusion = run.expect("the nodes start").conclusion;
    let journal = conclusion.journal.take().expect("it is in memory");
    conclusion.explain(|| records(&journal), Mode::Strict);
    run_experiment(&mut conclusion, replay.checked(), &executor);
    let stored =
        conclusion.results.get("trail").and_then(Trail::from_value).expect("a stored trail");
    stored.experiment().expect("the run was replayed").to_string()
}

#[test]
fn an_experiment_confirms_a_dropped_message_and_clears_an_irrelevant_fault() {
    let results = [Mistake::GossipsOnce, Mistake::ForgetsToGossip].map(experiment);
    insta::assert_snapshot!(results.join("\n"));
}
