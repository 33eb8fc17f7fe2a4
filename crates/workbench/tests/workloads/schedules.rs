//! Message orders that hardly ever occur by chance.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use glomers_node::{Node, NodeId, RawValue, Router, RpcError, assert_always, messages};
use glomers_plan::Schedule;
use glomers_search::exhaustive::Bounds;
use glomers_workbench::{LatencyDistribution, Simulation};

messages! {
    "echo" struct Echo { echo: Box<RawValue> } => "echo_ok" struct EchoOk { echo: Box<RawValue> };
    "direct" struct Direct { number: u64 };
    "around" struct Around { number: u64, last: NodeId };
}

/// For each request, a node notifies its predecessor in the ring, and sends the same news around
/// the other way. It assumes that the direct way is faster.
struct Ring {
    node: Node,
    heard: RefCell<BTreeSet<u64>>,
}

impl Ring {
    fn router(node: Node) -> Router<Self> {
        let ring = Self { node, heard: RefCell::default() };
        Router::new(ring).on(Self::echo).on_notice(Self::direct).on_notice(Self::around)
    }

    fn neighbor(&self, steps: usize) -> NodeId {
        let nodes = self.node.node_ids();
        let own = nodes.iter().position(|id| id == self.node.id()).expect("a node knows itself");
        nodes[(own + steps) % nodes.len()].clone()
    }

    async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
        let (number, last) =
            (self.node.rng().next_u64(), self.neighbor(self.node.node_ids().len() - 1));
        self.node.send(last.clone(), &Direct { number });
        self.node.send(self.neighbor(1), &Around { number, last });
        Ok(EchoOk { echo: request.echo })
    }

    async fn direct(&self, _: NodeId, Direct { number }: Direct) {
        self.heard.borrow_mut().insert(number);
    }

    async fn around(&self, _: NodeId, message: Around) {
        if message.last == *self.node.id() {
            let is_known = self.heard.borrow().contains(&message.number);
            assert_always!(is_known, "the direct way is faster");
        } else {
            self.node.send(self.neighbor(1), &message);
        }
    }
}

fn ring(nodes: usize, schedule: Schedule) -> Simulation {
    Simulation::new("echo")
        .node_count(nodes)
        .rate_hz(10.0)
        .time_limit(Duration::from_secs(1))
        .latency(10.0, LatencyDistribution::Uniform)
        .schedule(schedule)
}

/// The first seed with which the ring breaks.
fn first_found(schedule: Schedule) -> Option<u64> {
    let simulation = ring(7, schedule);
    let mut outcomes = simulation.sweep(0..300, Ring::router);
    outcomes.find(|outcome| outcome.failure.is_some()).map(|outcome| {
        outcome.assert_invalid("\"the direct way is faster\" was false");
        outcome.seed
    })
}

#[test]
fn priorities_find_an_order_that_random_delays_rarely_produce() {
    let [random, pct, pos] = [Schedule::Random, Schedule::Pct, Schedule::Pos].map(first_found);
    println!("first found with seed: random {random:?}, pct {pct:?}, pos {pos:?}");
    let (pct, pos) = (pct.expect("pct finds it"), pos.expect("pos finds it"));
    assert!(random.is_none_or(|random| pct < random), "{random:?} {pct} {pos}");
}

#[test]
fn a_run_with_priorities_is_deterministic_and_shrinks_to_the_late_message() {
    let seed = first_found(Schedule::Pct).expect("pct finds it");
    let simulation = ring(7, Schedule::Pct).seed(seed);
    simulation.assert_deterministic(Ring::router);
    let shrunk = simulation.shrink(Ring::router).expect("it is invalid");
    let text = shrunk.replay.to_string();
    let lines: Vec<&str> = text.lines().skip(1).collect();
    assert!(lines.len() == 2 && lines.iter().any(|line| line.contains(" takes ")), "{text}");
    Simulation::replay(&text).run(Ring::router).assert_invalid("the direct way is faster");
}

#[test]
fn all_orders_of_a_small_world_are_tried() {
    let small = |nodes, clients| {
        let simulation = ring(nodes, Schedule::Random).concurrency(clients).rate_hz(50.0);
        simulation.time_limit(Duration::from_millis(40)).recovery_time(Duration::ZERO)
    };
    let orders = small(3, 1).all_orders(Bounds::default(), Ring::router);
    let found = &orders.failures[0];
    assert!(orders.are_all && orders.failures.len() == 1 && found.1 < orders.tried, "{orders}");
    Simulation::replay(&found.3.to_string())
        .run(Ring::router)
        .assert_invalid("the direct way is faster");
    let cut = small(3, 1).all_orders(Bounds { deliveries: 2, ..Bounds::default() }, Ring::router);
    assert!(cut.cut_after == Some(2) && cut.tried < orders.tried, "{cut}");
}
