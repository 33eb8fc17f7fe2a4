//! Nodes that lose nothing and miss a limit: for messages, or for the time until a value is on all
//! nodes.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use glomers_diagnosis::EvidenceKind;
use glomers_node::{ErrorCode, Node, NodeId, Router, RpcError, messages};
use glomers_workbench::{LatencyDistribution, Outcome, Simulation};

use super::explained;

messages! {
    "topology" struct Topology {} => "topology_ok" struct TopologyOk {};
    "broadcast" struct Broadcast { message: u64 } => "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { messages: BTreeSet<u64> };
    "gossip" struct Gossip { values: Vec<u64>, hops: u64, from: String };
    "push" struct Push { value: u64 } => "push_ok" struct PushOk {};
}

/// How a node wastes messages or time.
#[derive(Clone, Copy, PartialEq)]
enum Mistake {
    /// It sends each new value to every other node, including the sender.
    FloodsAll,
    /// It sends each value to each node in a separate request.
    SendsOneRequestPerValue,
    /// It forwards values along a line of nodes.
    IsInALine,
    /// It sends one batch per second.
    BatchesForASecond,
    /// It keeps all values under one key of lin-kv.
    KeepsAllInOneKey,
}

#[derive(Clone)]
struct Server {
    node: Node,
    mistake: Mistake,
    known: Rc<RefCell<BTreeSet<u64>>>,
    waiting: Rc<RefCell<Vec<u64>>>,
}

impl Server {
    fn router(node: Node, mistake: Mistake) -> Router<Self> {
        let server = Self { node, mistake, known: Rc::default(), waiting: Rc::default() };
        if mistake == Mistake::BatchesForASecond {
            server.node.spawn(server.clone().send_each_second());
        }
        Router::new(server)
            .on(Self::topology)
            .on(Self::broadcast)
            .on(Self::read)
            .on(Self::push)
            .on_notice(Self::gossip)
    }

    async fn topology(&self, _: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn broadcast(&self, Broadcast { message }: Broadcast) -> Result<BroadcastOk, RpcError> {
        match self.mistake {
            Mistake::KeepsAllInOneKey => self.store(message).await?,
            Mistake::SendsOneRequestPerValue => {
                self.known.borrow_mut().insert(message);
                for peer in self.node.peers().to_vec() {
                    let node = self.node.clone();
                    self.node.spawn(async move {
                        node.rpc(&peer, Push { value: message }).await.expect("no message is lost");
                    });
                }
            }
            Mistake::BatchesForASecond => {
                self.known.borrow_mut().insert(message);
                self.waiting.borrow_mut().push(message);
            }
            Mistake::FloodsAll | Mistake::IsInALine => self.learn(&[message], 0),
        }
        Ok(BroadcastOk {})
    }

    async fn send_each_second(self) {
        loop {
            self.node.sleep(Duration::from_secs(1)).await;
            let values = std::mem::take(&mut *self.waiting.borrow_mut());
            self.forward(&values, 0);
        }
    }

    async fn store(&self, message: u64) -> Result<(), RpcError> {
        let store = self.node.lin_kv();
        loop {
            let before: BTreeSet<u64> = store.read_or("all", BTreeSet::new()).await?;
            let after: BTreeSet<u64> = before.iter().copied().chain([message]).collect();
            match store.cas_or_create("all", &before, &after).await {
                Err(error) if error.code == ErrorCode::PRECONDITION_FAILED => {}
                result => return result,
            }
        }
    }

    fn learn(&self, values: &[u64], hops: u64) {
        let mut known = self.known.borrow_mut();
        let new: Vec<u64> = values.iter().copied().filter(|value| known.insert(*value)).collect();
        drop(known);
        self.forward(&new, hops);
    }

    fn forward(&self, values: &[u64], hops: u64) {
        let index = |node: &NodeId| node.as_str()[1..].parse::<i32>().expect("n0, n1 and so on");
        let own = index(self.node.id());
        let is_near =
            |peer: &&NodeId| self.mistake != Mistake::IsInALine || (index(peer) - own).abs() == 1;
        if !values.is_empty() {
            let gossip = Gossip {
                values: values.to_vec(),
                hops: hops + 1,
                from: self.node.id().to_string(),
            };
            self.node.peers().iter().filter(is_near).for_each(|peer| self.node.send(peer, &gossip));
        }
    }

    async fn push(&self, Push { value }: Push) -> Result<PushOk, RpcError> {
        self.known.borrow_mut().insert(value);
        Ok(PushOk {})
    }

    async fn gossip(&self, _src: NodeId, Gossip { values, hops, .. }: Gossip) {
        match self.mistake {
            Mistake::BatchesForASecond => self.known.borrow_mut().extend(values),
            _ => self.learn(&values, hops),
        }
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        let messages = match self.mistake {
            Mistake::KeepsAllInOneKey => self.node.lin_kv().read_or("all", BTreeSet::new()).await?,
            _ => self.known.borrow().clone(),
        };
        Ok(ReadOk { messages })
    }
}

fn run(mistake: Mistake, limit: &str) -> Outcome {
    let slow_links =
        Simulation::new("broadcast").node_count(8).latency(100.0, LatencyDistribution::Constant);
    let short = slow_links.rate_hz(20.0).time_limit(Duration::from_secs(5)).seed(1);
    short.expect(limit).run(move |node| Server::router(node, mistake))
}

#[test]
fn nodes_that_flood_each_other() {
    let outcome = run(Mistake::FloodsAll, "net.servers.msgs-per-op<8");
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Traffic));
}

#[test]
fn nodes_that_send_one_request_per_value() {
    let outcome = run(Mistake::SendsOneRequestPerValue, "net.servers.msgs-per-op<6");
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Traffic));
}

#[test]
fn nodes_in_a_line() {
    let outcome = run(Mistake::IsInALine, "stable-latency.max<400ms");
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::SlowPath));
}

#[test]
fn nodes_that_batch_for_a_second() {
    let outcome = run(Mistake::BatchesForASecond, "stable-latency.p50<400ms");
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::SlowPath));
}

#[test]
fn nodes_that_keep_everything_in_one_key() {
    let outcome = run(Mistake::KeepsAllInOneKey, "net.servers.msgs-per-op<2");
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Traffic));
}

#[test]
fn nodes_that_answer_late() {
    let outcome = run(Mistake::KeepsAllInOneKey, "latency.max<500ms");
    insta::assert_snapshot!(explained(&outcome, None));
}

#[test]
fn nodes_within_their_limits_are_not_explained() {
    let outcome = run(Mistake::SendsOneRequestPerValue, "net.servers.msgs-per-op<60");
    assert_eq!((outcome.assert_valid().trail(), &outcome.findings[..]), (None, &[][..]));
}
