//! A sweep tells late values from lost ones.

use std::cell::RefCell;
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_check::Mode;
use glomers_node::{Node, Router, RpcError, Time, messages};
use glomers_workbench::executor::Executor;
use glomers_workbench::plan::{Plan, numbered_nodes};
use glomers_workbench::run::cluster::Hosting;
use glomers_workbench::search::sweep::{SeedResult, Swarm, Verdict, sweep};

messages! {
    "add" struct Add { element: u64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: Vec<u64> };
}

/// A set whose values appear some time after they were acknowledged.
struct SlowSet {
    node: Node,
    delay: Duration,
    values: RefCell<Vec<(Time, u64)>>,
}

impl SlowSet {
    async fn add(&self, Add { element }: Add) -> Result<AddOk, RpcError> {
        self.values.borrow_mut().push((self.node.now() + self.delay, element));
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        let values = self.values.borrow();
        let visible = values.iter().filter(|(due, _)| *due <= self.node.now());
        Ok(ReadOk { value: visible.map(|(_, value)| *value).collect() })
    }
}

fn result(delay_s: u64, may_wait: bool) -> SeedResult {
    let delay = Duration::from_secs(delay_s);
    let nodes = || {
        Hosting::in_process(move |node| {
            let set = SlowSet { node, delay, values: RefCell::default() };
            Router::new(set).on(SlowSet::add).on(SlowSet::read)
        })
    };
    let mut plan = Plan { nodes: numbered_nodes(1), ..Plan::new("g-set", 0) };
    (plan.time_limit, plan.load.waits_for_recovery) = (Duration::from_secs(5), may_wait);
    let mut last = None;
    let see = |result| {
        last = Some(result);
        ControlFlow::Continue(())
    };
    sweep(&Executor::new(&nodes, Mode::Strict), &plan, Swarm::ALL, [0], see).expect("it runs");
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
