//! A message that multiplies ends its run early. Correct nodes that send thousands of copies pass.

use std::cell::Cell;
use std::time::Duration;

use glomers_node::{Node, NodeId, RawValue, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use glomers_world::LatencyDistribution;
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
struct Echo {
    echo: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct Gossip {
    value: Option<u64>,
}
#[derive(Clone, Serialize, Deserialize)]
struct EchoOk {
    echo: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct Push {}
#[derive(Clone, Serialize, Deserialize)]
struct PushOk {}
messages! {
    "echo" Echo => "echo_ok" EchoOk;
    "push" Push => "push_ok" PushOk;
    "gossip" Gossip;
}

/// Only the first three nodes talk. The others raise the limit on all messages out of reach.
const NODE_COUNT: usize = 25;
const ACTIVE: [&str; 3] = ["n0", "n1", "n2"];
const UNCHANGED: Gossip = Gossip { value: Some(7) };
const RETRY: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, Copy, PartialEq)]
enum Design {
    /// Forwards every message to all peers.
    Rebroadcast,
    /// The same with requests, which are acknowledged.
    AcknowledgedRebroadcast,
    /// Each request that times out is retried twice.
    DoublingRetries,
    /// Each client request starts a loop that sends the same request until one is acknowledged.
    RetryLoops,
    /// Sends an unchanged state every millisecond, and makes up for the ticks that it has missed.
    PeriodicGossip,
    /// Sends each value 20 times. An acknowledgment has the same type, and no value.
    EmptyAcknowledgments,
    OneMessagePerRequest,
    /// Repeats a request to each peer as soon as it has the reply.
    PollingPeers,
    PollingService,
    SpinLock,
}

struct Server {
    node: Node,
    design: Design,
    requests: Cell<u64>,
}

impl Server {
    fn start(node: Node, design: Design) -> Router<Self> {
        for peer in peers(&node) {
            node.spawn(run_in_background(node.clone(), peer, design));
        }
        let server = Self { node, design, requests: Cell::new(0) };
        Router::new(server).on(Self::echo).on(Self::push).on_notice(Self::gossip)
    }

    async fn echo(&self, Echo { echo }: Echo) -> Result<EchoOk, RpcError> {
        let number = self.requests.replace(self.requests.get() + 1);
        match self.design {
            Design::Rebroadcast | Design::OneMessagePerRequest => self.send_to_peers(&UNCHANGED),
            Design::AcknowledgedRebroadcast | Design::DoublingRetries | Design::RetryLoops => {
                self.push_to_peers();
            }
            Design::EmptyAcknowledgments => {
                (0..20).for_each(|_| self.send_to_peers(&Gossip { value: Some(number) }));
            }
            Design::SpinLock => {
                let store = self.node.lin_kv();
                while store.cas_or_create("lock", false, true).await.is_err() {}
                self.node.sleep(Duration::from_millis(100)).await;
                store.write("lock", false).await?;
            }
            Design::PeriodicGossip | Design::PollingPeers | Design::PollingService => {}
        }
        Ok(EchoOk { echo })
    }

    async fn push(&self, _: Push) -> Result<PushOk, RpcError> {
        if self.design == Design::AcknowledgedRebroadcast {
            self.push_to_peers();
        }
        Ok(PushOk {})
    }

    async fn gossip(&self, src: NodeId, gossip: Gossip) {
        if self.design == Design::Rebroadcast {
            self.send_to_peers(&gossip);
        }
        if self.design == Design::EmptyAcknowledgments && gossip.value.is_some() {
            self.node.send(src, &Gossip { value: None });
        }
    }

    fn send_to_peers(&self, gossip: &Gossip) {
        peers(&self.node).for_each(|peer| self.node.send(peer, gossip));
    }

    fn push_to_peers(&self) {
        peers(&self.node).for_each(|peer| push(&self.node, peer, self.design));
    }
}

fn peers(node: &Node) -> impl Iterator<Item = &'static str> + use<> {
    let id = node.id().clone();
    let is_active = ACTIVE.contains(&id.as_str());
    ACTIVE.into_iter().filter(move |peer| is_active && *peer != id.as_str())
}

fn push(node: &Node, peer: &'static str, design: Design) {
    let sender = node.clone();
    node.spawn(async move {
        let has_failed = sender.rpc(peer, Push {}).timeout(RETRY).await.is_err();
        let retries = match design {
            Design::RetryLoops if has_failed => 1,
            Design::DoublingRetries if has_failed => 2,
            _ => 0,
        };
        (0..retries).for_each(|_| push(&sender, peer, design));
    });
}

async fn run_in_background(node: Node, peer: &'static str, design: Design) {
    let mut due = node.now();
    loop {
        match design {
            Design::PeriodicGossip => {
                node.send(peer, &UNCHANGED);
                due += Duration::from_millis(1);
                if due > node.now() {
                    node.sleep(due.since(node.now())).await;
                }
            }
            Design::PollingPeers => drop(node.rpc(peer, Push {}).await),
            Design::PollingService => drop(node.lin_kv().read_or("key", 0).await),
            _ => return,
        }
    }
}

fn simulation(time_limit_s: u64, rate_hz: f64) -> Simulation {
    let time_limit = Duration::from_secs(time_limit_s);
    let simulation = Simulation::new("echo").node_count(NODE_COUNT).concurrency(ACTIVE.len());
    simulation.time_limit(time_limit).rate_hz(rate_hz)
}

fn run(simulation: &Simulation, design: Design) -> Outcome {
    simulation.run(move |node| Server::start(node, design))
}

fn is_stopped_for_copies(outcome: &Outcome) -> bool {
    let is_storm = outcome.failure.as_ref().is_some_and(|it| it.signs() == ["endless-exchange"]);
    is_storm && outcome.sentence.contains("repeated messages")
}

#[test]
fn a_message_that_is_forwarded_again_and_again_ends_the_run() {
    for design in [Design::Rebroadcast, Design::AcknowledgedRebroadcast] {
        for latency_ms in [0.0, 20.0] {
            let simulation = simulation(5, 10.0).latency(latency_ms, LatencyDistribution::Constant);
            let outcome = run(&simulation, design);
            assert!(is_stopped_for_copies(&outcome), "{design:?}: {}", outcome.sentence);
        }
    }
}

#[test]
fn retries_that_multiply_during_a_partition_end_the_run() {
    let simulation = simulation(5, 10.0).nemesis_script("at 0s for 4s cut n0 from n1");
    let outcome = run(&simulation, Design::DoublingRetries);
    assert!(is_stopped_for_copies(&outcome), "{}", outcome.sentence);
}

#[test]
fn an_explicit_limit_replaces_the_limit_on_copies() {
    let outcome = run(&simulation(5, 10.0).message_limit(50_000), Design::Rebroadcast);
    assert!(outcome.failure.is_some() && !is_stopped_for_copies(&outcome), "{}", outcome.sentence);
}

#[test]
fn retry_loops_may_pile_up_during_a_partition() {
    let simulation = simulation(3, 300.0).nemesis_script("at 0s for 2s cut n0 from n1");
    run(&simulation, Design::RetryLoops).assert_valid();
}

#[test]
fn a_timer_may_catch_up_after_a_pause() {
    let simulation = simulation(7, 1.0).nemesis_script("at 1s for 4s pause n0");
    run(&simulation, Design::PeriodicGossip).assert_valid();
}

#[test]
fn requests_and_other_messages_may_each_cause_a_copy() {
    let busy = |rate_hz| simulation(1, rate_hz).latency(100.0, LatencyDistribution::Constant);
    run(&busy(1_000.0), Design::EmptyAcknowledgments).assert_valid();
    run(&busy(10_000.0), Design::OneMessagePerRequest).assert_valid();
}

#[test]
#[ignore = "takes long"]
fn a_node_may_repeat_a_request_as_soon_as_it_has_the_reply() {
    for design in [Design::PollingPeers, Design::PollingService, Design::SpinLock] {
        run(&simulation(1, 20.0), design).assert_valid();
    }
}
