//! A sweep tells late values from lost ones.

use std::cell::RefCell;
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_check::Mode;
use glomers_node::{Node, Router, RpcError, Time, messages};
use glomers_plan::{Plan, numbered_nodes};
use glomers_run::CheckedPlan;
use glomers_run::cluster::Hosting;
use glomers_run::replay::Replay;
use glomers_search::executor::{Executor, Job};
use glomers_search::shrink::{Shrinker, TriedRun};
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::limits::Limits;
use glomers_search::sweep::{SeedResult, Swarm, Verdict};
use glomers_workbench::Simulation;

messages! {
    "add" struct Add { element: u64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: Vec<u64> };
}

/// The index of the value that takes twice as long.
const UNLUCKY: usize = 3;

/// A set whose values appear some time after they were acknowledged.
struct SlowSet {
    node: Node,
    delay: Duration,
    values: RefCell<Vec<(Time, u64)>>,
}

impl SlowSet {
    async fn add(&self, Add { element }: Add) -> Result<AddOk, RpcError> {
        let mut values = self.values.borrow_mut();
        let delay = self.delay * if values.len() == UNLUCKY { 2 } else { 1 };
        values.push((self.node.now() + delay, element));
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        let values = self.values.borrow();
        let visible = values.iter().filter(|(due, _)| *due <= self.node.now());
        Ok(ReadOk { value: visible.map(|(_, value)| *value).collect() })
    }
}

fn slow_set(delay_s: u64) -> impl Fn(Node) -> Router<SlowSet> + Clone {
    move |node| {
        let set = SlowSet { node, delay: Duration::from_secs(delay_s), values: RefCell::default() };
        Router::new(set).on(SlowSet::add).on(SlowSet::read)
    }
}

fn result(delay_s: u64, may_wait: bool) -> SeedResult {
    let nodes = || Hosting::in_process(slow_set(delay_s));
    let mut plan = Plan { nodes: numbered_nodes(1), ..Plan::new("g-set", 0) };
    plan.time_limit = Duration::from_secs(5);
    let limits = Limits { fixes_recovery: !may_wait, ..Limits::only(Swarm::ALL) };
    let mut last = None;
    let see = |result| {
        last = Some(result);
        ControlFlow::Continue(())
    };
    let executor = Executor::new(&nodes, Mode::Strict);
    Campaign::unprobed(plan, limits).run(&executor, [0], see).expect("it runs");
    last.expect("the seed has a result")
}

#[test]
fn a_late_value_is_lost_only_if_the_options_limit_the_wait() {
    let verdict = |result: SeedResult| (result.validity, result.recovered_slowly);
    assert_eq!(verdict(result(1, true)), (Verdict::Valid, false));
    assert_eq!(verdict(result(30, true)), (Verdict::Valid, true));
    assert_eq!(verdict(result(30, false)), (Verdict::Invalid, false));
}

#[test]
fn the_first_run_is_the_evidence_of_a_lost_value() {
    let lost = result(1_000, true);
    assert_eq!((lost.validity, &lost), (Verdict::Invalid, &result(1_000, false)));
}

#[test]
fn a_simulation_waits_unless_it_has_a_recovery_time() {
    let simulation = Simulation::new("g-set").node_count(1).time_limit(Duration::from_secs(5));
    assert_eq!(simulation.swarm(0..1, slow_set(30)).verdict(), Verdict::Valid);
    let strict = simulation.recovery_time(Duration::from_secs(10));
    assert_eq!(strict.swarm(0..1, slow_set(30)).verdict(), Verdict::Invalid);
}

#[test]
fn a_lost_value_does_not_shrink_to_a_late_one() {
    let nodes = || Hosting::in_process(slow_set(60));
    let executor = Executor::new(&nodes, Mode::Strict);
    let operations_left = |may_wait| {
        let mut plan = Plan { nodes: numbered_nodes(1), ..Plan::new("g-set", 0) };
        (plan.time_limit, plan.load.waits_for_recovery) = (Duration::from_secs(3), may_wait);
        let plan = CheckedPlan::new(plan).unwrap();
        let run = executor.run(Job::new(&plan).with_history()).unwrap();
        let replay = Replay::of_recorded_run(&plan, &run.history, &run.conclusion.faults).unwrap();
        let failure = run.conclusion.failure.clone().expect("values are missing");
        let first = TriedRun::new(&plan, run.conclusion, &run.history);
        let shrinker = Shrinker::new(first, &replay, &failure, 500).unwrap();
        shrinker.run(&executor, &mut |_| {}).unwrap().0.after.operations
    };
    assert_eq!([false, true].map(operations_left), [1, UNLUCKY + 1]);
}
