//! Ordered links. A node that relies on the order is correct with them and wrong without. A node
//! that ignores broken connections is wrong as soon as one breaks.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use glomers_node::protocol::Disconnected;
use glomers_node::{Node, NodeId, Router, RpcError, messages};
use glomers_workbench::{LatencyDistribution, LinkOrder, Simulation, Validity, seeds};

messages! {
    "add" struct Add { delta: i64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: i64 };
    /// The sender's own total. It can decrease, so only the order of these messages shows which is
    /// the newest.
    "total" struct Total { total: i64 };
}

/// A counter that sums the totals of all nodes. The nodes send each other their totals, without
/// sequence numbers or acknowledgments.
struct Counter {
    node: Node,
    totals: RefCell<BTreeMap<NodeId, i64>>,
}

impl Counter {
    fn ignores_breaks(node: Node) -> Router<Self> {
        let counter = Self { node, totals: RefCell::default() };
        Router::new(counter).on(Self::add).on(Self::read).on_notice(Self::total)
    }

    fn handles_breaks(node: Node) -> Router<Self> {
        Self::ignores_breaks(node).on_notice(Self::disconnected)
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        *self.totals.borrow_mut().entry(self.node.id().clone()).or_default() += request.delta;
        self.node.peers().iter().for_each(|peer| self.tell(peer));
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.totals.borrow().values().sum() })
    }

    async fn total(&self, src: NodeId, message: Total) {
        self.totals.borrow_mut().insert(src, message.total);
    }

    /// The peer may have missed the last totals: the next connection begins with the newest.
    async fn disconnected(&self, _: NodeId, message: Disconnected) {
        self.tell(&message.peer);
    }

    fn tell(&self, peer: &NodeId) {
        let total = self.totals.borrow().get(self.node.id()).copied().unwrap_or_default();
        self.node.send(peer, &Total { total });
    }
}

fn counter(links: LinkOrder) -> Simulation {
    Simulation::new("pn-counter")
        .node_count(3)
        .concurrency(6)
        .rate_hz(50.0)
        .time_limit(Duration::from_secs(10))
        .latency(50.0, LatencyDistribution::Exponential)
        .links(links)
}

/// The same test with every fault that can occur between live nodes.
fn under_faults(links: LinkOrder) -> Simulation {
    let faults =
        ["partition", "one-way", "loss", "flaky", "duplication", "reordering", "slow", "pause"];
    counter(links).nemesis(&faults, Duration::from_secs(2))
}

/// Whether one of twenty runs is invalid.
fn is_caught(simulation: &Simulation) -> bool {
    simulation
        .sweep(0..20, Counter::ignores_breaks)
        .any(|outcome| outcome.validity == Validity::Invalid)
}

#[test]
fn a_node_that_relies_on_order_is_right_with_connections_and_wrong_without() {
    for outcome in counter(LinkOrder::Ordered).sweep(seeds(5), Counter::ignores_breaks) {
        outcome.assert_valid();
    }
    for outcome in under_faults(LinkOrder::OrderedNotify).sweep(seeds(20), Counter::handles_breaks)
    {
        outcome.assert_valid();
    }
    assert!(is_caught(&counter(LinkOrder::Unordered)), "totals never overtook each other");
}

#[test]
fn a_node_that_ignores_a_broken_connection_is_caught() {
    assert!(is_caught(&under_faults(LinkOrder::OrderedNotify)), "no total was ever missed");
}

#[test]
fn a_run_with_connections_is_replayed_and_shrunk_with_them() {
    let outcome = under_faults(LinkOrder::OrderedNotify)
        .seed(3)
        .assert_deterministic(Counter::handles_breaks);
    let replay = outcome.replay.to_string();
    assert!(replay.contains(r#""links":"ordered,notify""#), "{replay}");
    Simulation::replay(&replay).run(Counter::handles_breaks).assert_valid();
}
