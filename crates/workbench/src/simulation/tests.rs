use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{NodeId, RpcError, messages};
use glomers_world::{ClockKind, World, WorldOptions};

use super::*;

fn run(simulation: &Simulation) -> Outcome {
    simulation.run(|_| Router::new(()))
}

#[test]
#[should_panic(expected = "there is no workload \"meteor\"")]
fn an_unknown_workload_is_rejected() {
    run(&Simulation::new("meteor"));
}

#[test]
#[should_panic(expected = "there is no fault \"meteor\"")]
fn an_unknown_fault_is_rejected() {
    run(&Simulation::new("echo").nemesis(&["partition", "meteor"], Duration::from_secs(1)));
}

#[test]
#[should_panic(expected = "the nemesis interval must be above 0")]
fn faults_without_a_pause_are_rejected() {
    run(&Simulation::new("echo").nemesis(&["partition"], Duration::ZERO));
}

#[test]
#[should_panic(expected = "the number of nodes must be from 1")]
fn a_cluster_without_nodes_is_rejected() {
    run(&Simulation::new("echo").node_count(0));
}

#[test]
#[should_panic(expected = "--key-count has no effect")]
fn a_setting_of_another_workload_is_rejected() {
    run(&Simulation::new("echo").setting("key-count", "3"));
}

#[test]
fn a_setting_may_come_before_the_fault_that_it_belongs_to() {
    let simulation = Simulation::new("echo")
        .setting("nemesis-loss-probability", "0.5")
        .nemesis(&["loss"], Duration::from_secs(1));
    assert!(simulation.plan().is_ok());
}

#[test]
fn a_node_that_knows_no_message_is_not_valid() {
    assert_ne!(run(&Simulation::new("echo").node_count(1)).validity, Validity::Valid);
}

messages! {
    "broadcast" struct Broadcast { message: u64 } => "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { messages: Vec<u64> };
    "topology" struct Topology {} => "topology_ok" struct TopologyOk {};
    "copy" struct Copy { message: u64, #[serde(skip)] forgotten: bool }
        => "copy_ok" struct CopyOk {};
}

/// Sends each value to all others, one request each.
#[derive(Clone)]
struct Copier {
    node: Node,
    messages: Rc<RefCell<Vec<u64>>>,
    /// Whether its peers rely on a field that is not serialized.
    relies_on_forgotten: Rc<Cell<bool>>,
}

impl Copier {
    fn router(node: Node, relies_on_forgotten: bool) -> Router<Self> {
        let relies_on_forgotten = Rc::new(Cell::new(relies_on_forgotten));
        Router::new(Self { node, messages: Rc::default(), relies_on_forgotten })
            .on(Self::broadcast)
            .on(Self::read)
            .on(async |_: &Self, _: Topology| Ok::<_, RpcError>(TopologyOk {}))
            .on(Self::copy)
    }

    async fn broadcast(&self, Broadcast { message }: Broadcast) -> Result<BroadcastOk, RpcError> {
        self.messages.borrow_mut().push(message);
        let peers: Vec<NodeId> = self.node.peers().to_vec();
        for peer in peers {
            self.node.rpc(peer, Copy { message, forgotten: true }).await?;
        }
        Ok(BroadcastOk {})
    }

    async fn copy(&self, Copy { message, forgotten }: Copy) -> Result<CopyOk, RpcError> {
        if forgotten || !self.relies_on_forgotten.get() {
            self.messages.borrow_mut().push(message);
        }
        Ok(CopyOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.messages.borrow().clone() })
    }
}

/// The verdict and the trace of a run with this seed.
fn judge(relies_on_forgotten: bool, passes_payloads: bool) -> (Validity, u64) {
    let plan =
        Simulation::new("broadcast").seed(3).time_limit(Duration::from_secs(5)).plan().unwrap();
    let options = WorldOptions { passes_payloads, ..plan.world_options(ClockKind::Virtual) };
    let nodes = in_process(move |node| Copier::router(node, relies_on_forgotten));
    let mut job = Job::new(&plan);
    *job.world() = World::new(options, Journal::hash_only());
    let conclusion = Executor::new(&nodes, Mode::Strict).run(job).unwrap().conclusion;
    (conclusion.validity, conclusion.trace_hash)
}

#[test]
fn a_run_is_the_same_whether_nodes_read_json_or_not() {
    let (validity, trace_hash) = judge(false, true);
    assert_eq!(validity, Validity::Valid);
    assert_eq!((validity, trace_hash), judge(false, false));
}

#[test]
fn seeds_that_use_json_find_a_field_that_is_not_serialized() {
    assert_eq!(judge(true, true).0, Validity::Valid);
    assert_eq!(judge(true, false).0, Validity::Invalid);
    let simulation = Simulation::new("broadcast").time_limit(Duration::from_secs(5));
    let outcomes = simulation.sweep(0..9, |node| Copier::router(node, true));
    let invalid: Vec<u64> = outcomes
        .filter(|outcome| outcome.validity == Validity::Invalid)
        .map(|outcome| outcome.seed)
        .collect();
    assert_eq!(invalid, [0, 8]);
}

messages! { "echo" struct Echo { echo: String } => "echo_ok" struct EchoOk { echo: String }; }

/// Answers until 18 s have passed.
async fn echo_at_first(node: &Node, Echo { echo }: Echo) -> Result<EchoOk, RpcError> {
    if node.now() >= Time::ZERO + Duration::from_secs(18) {
        std::future::pending::<()>().await;
    }
    Ok(EchoOk { echo })
}

#[test]
fn a_sweep_checks_that_nodes_recover_after_the_faults() {
    let simulation = Simulation::new("echo")
        .nemesis(&["partition"], Duration::from_secs(2))
        .time_limit(Duration::from_secs(15));
    let report = simulation.swarm(0..8, |node| Router::new(node).on(echo_at_first));
    let findings = report.findings();
    let (failure, _) = findings.failures().next().expect("a seed has failed");
    assert_eq!(failure.signs(), ["recovery"], "{report}");
    let report = simulation.swarm(0..8, |_| {
        Router::new(()).on(async |(): &(), Echo { echo }| Ok::<_, RpcError>(EchoOk { echo }))
    });
    report.assert_none_invalid();
}

/// If this fails, seeds give other runs than in the last release. Increase `GENERATION`, unless
/// that was already done since then, and update the snapshot.
#[test]
fn the_runs_of_a_sweep_change_only_with_its_generation() {
    let simulation = Simulation::new("broadcast")
        .nemesis(&["partition", "kill"], Duration::from_secs(1))
        .time_limit(Duration::from_secs(1));
    let report = simulation.swarm(0..4, |node| Copier::router(node, false));
    let hash = report.results().iter().fold(0, |hash, run| hash ^ run.trace_hash);
    insta::assert_snapshot!(format!(
        "generation {}: {hash:016x}",
        glomers_search::sweep::GENERATION
    ));
}
