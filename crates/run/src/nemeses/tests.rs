//! Overlapping faults on the same nodes: no fault acts on a node that is in the wrong state for it.

use glomers_node::Router;
use glomers_plan::{Plan, numbered_nodes};
use glomers_world::{ClockKind, Journal, TurnOutcome, WorldOptions};

use super::*;
use crate::cluster::Hosting;

/// Three nodes, which have been sent init and have not answered yet.
struct Bench {
    world: World,
    cluster: Cluster,
}

impl Bench {
    fn new() -> Self {
        let mut world = World::new(WorldOptions::new(ClockKind::Virtual, 0), Journal::hash_only());
        let hosting = Hosting::in_process(|_| Router::new(()));
        let mut cluster =
            Cluster::new(&Plan { nodes: numbered_nodes(3), ..Plan::new("echo", 0) }, hosting, None);
        for node in 0..3 {
            cluster.launch(&mut world, node).expect("cores always start");
            cluster.send_init(&mut world, node);
        }
        Self { world, cluster }
    }

    /// Lets the nodes answer.
    fn settle(&mut self) {
        let end = self.world.now() + Duration::from_secs(1);
        while self.world.turn(end).expect("nothing is written").outcome != TurnOutcome::Reached {}
        while self.cluster.preparation(&mut self.world).is_some() {}
    }

    fn context(&mut self) -> FaultContext<'_> {
        FaultContext { world: &mut self.world, cluster: &mut self.cluster }
    }
}

/// A fault that always affects all nodes.
struct FaultOnAll {
    fault: fn(Vec<NodeId>) -> Fault,
    active: Vec<Injection>,
}

fn affecting_all(fault: fn(Vec<NodeId>) -> Fault) -> FaultOnAll {
    FaultOnAll { fault, active: Vec::new() }
}

impl FaultOnAll {
    fn begin(&mut self, nodes: Vec<NodeId>, context: &mut FaultContext<'_>) -> Step {
        let fault = (self.fault)(nodes);
        let (injection, step) = fault::begin(fault.clone(), fault.name(), Value::Nil, context);
        self.active.push(injection);
        step
    }

    fn start(&mut self, context: &mut FaultContext<'_>) -> Step {
        self.begin(numbered_nodes(3), context)
    }

    /// Ends the fault. If it has not begun, it is treated as a fault with no targets.
    fn stop(&mut self, context: &mut FaultContext<'_>) -> Step {
        if self.active.is_empty() {
            self.begin(Vec::new(), context);
        }
        let injection = self.active.pop().expect("it has begun");
        injection.end(&[], context)
    }
}

#[track_caller]
fn check(step: &Step, f: &str, word: &str) {
    let nodes = ["n0", "n1", "n2"].map(|node| format!("\"{node}\" :{word}"));
    assert_eq!(
        (step.f.as_str(), step.result.to_string()),
        (f, format!("{{{}}}", nodes.join(", ")))
    );
}

#[test]
fn a_node_that_is_just_being_started_is_not_paused() {
    let mut bench = Bench::new();
    let mut pause = affecting_all(Fault::Pause);
    check(&pause.start(&mut bench.context()), "pause", "starting");
    check(&pause.stop(&mut bench.context()), "resume", "not-paused");
    bench.settle();
    check(&pause.start(&mut bench.context()), "pause", "paused");
    check(&pause.stop(&mut bench.context()), "resume", "resumed");
}

#[test]
fn a_paused_node_can_be_killed_and_needs_no_resuming() {
    let mut bench = Bench::new();
    let (mut kill, mut pause) = (affecting_all(Fault::Kill), affecting_all(Fault::Pause));
    bench.settle();
    check(&pause.start(&mut bench.context()), "pause", "paused");
    check(&kill.start(&mut bench.context()), "kill", "killed");
    check(&pause.stop(&mut bench.context()), "resume", "not-paused");
    check(&pause.start(&mut bench.context()), "pause", "not-running");
    check(&kill.stop(&mut bench.context()), "start", "started");
    check(&pause.start(&mut bench.context()), "pause", "starting");
    bench.settle();
    assert!(
        (0..3).all(|node| bench.cluster.is_ready(&bench.world, node)),
        "every node has answered its second init"
    );
}

#[test]
fn repeating_an_action_has_no_effect() {
    let mut bench = Bench::new();
    let (mut kill, mut pause) = (affecting_all(Fault::Kill), affecting_all(Fault::Pause));
    bench.settle();
    check(&kill.stop(&mut bench.context()), "start", "already-running");
    check(&kill.start(&mut bench.context()), "kill", "killed");
    check(&kill.start(&mut bench.context()), "kill", "not-running");
    check(&kill.stop(&mut bench.context()), "start", "started");
    check(&kill.stop(&mut bench.context()), "start", "already-running");
    check(&pause.stop(&mut bench.context()), "resume", "not-paused");
}

#[test]
fn a_node_that_ended_by_itself_is_dead_and_is_started_again() {
    let mut bench = Bench::new();
    bench.settle();
    // The hosts exit behind the cluster's back, like crashing processes.
    for id in numbered_nodes(3) {
        let host = bench.world.find(&id).expect("the node was started");
        bench.world.kill(host);
    }
    let (mut kill, mut pause) = (affecting_all(Fault::Kill), affecting_all(Fault::Pause));
    check(&pause.start(&mut bench.context()), "pause", "not-running");
    check(&pause.stop(&mut bench.context()), "resume", "not-paused");
    check(&kill.start(&mut bench.context()), "kill", "not-running");
    check(&kill.stop(&mut bench.context()), "start", "started");
    bench.settle();
    assert!(
        (0..3).all(|node| bench.cluster.is_ready(&bench.world, node)),
        "every node answered init again"
    );
}

#[test]
fn a_node_under_two_faults_recovers_when_the_second_ends() {
    let mut bench = Bench::new();
    bench.settle();
    let nodes = numbered_nodes(3);
    let kill = |nodes: &[NodeId], bench: &mut Bench| {
        fault::begin(Fault::Kill(nodes.to_vec()), "kill", Value::Nil, &mut bench.context()).0
    };
    let (first, second) = (kill(&nodes[..2], &mut bench), kill(&nodes[1..2], &mut bench));
    let step = first.end(&[&second], &mut bench.context());
    assert_eq!(step.result.to_string(), r#"{"n0" :started, "n2" :already-running}"#);
    let step = second.end(&[], &mut bench.context());
    assert_eq!(
        step.result.to_string(),
        r#"{"n0" :already-running, "n1" :started, "n2" :already-running}"#
    );
}
