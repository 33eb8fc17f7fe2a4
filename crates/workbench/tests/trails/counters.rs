//! Counters that miss or repeat adds.

use std::cell::Cell;
use std::time::Duration;

use glomers_check::Validity;
use glomers_diagnosis::EvidenceKind;
use glomers_node::{Node, Router, RpcError, messages};
use glomers_workbench::Simulation;

use super::{explained, plan, run, run_plan};

messages! {
    "add" struct Add { delta: i64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: i64 };
}

/// Counts locally, and informs no other node.
struct Counter {
    sum: Cell<i64>,
}

impl Counter {
    fn router(_: Node) -> Router<Self> {
        Router::new(Self { sum: Cell::new(0) }).on(Self::add).on(Self::read)
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        self.sum.set(self.sum.get() + request.delta);
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.sum.get() })
    }
}

#[test]
fn nodes_that_count_for_themselves() {
    let script = "at 1s client 0 add 5\nat 1.5s client 1 add 7\nat 2s client 1 add 2\n";
    let outcome = run("pn-counter", script, Counter::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Unreachable));
}

#[test]
fn nodes_without_a_service_are_not_compared_with_one() {
    let outcome = run("pn-counter", "at 1s client 0 add 5\n", Counter::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::Unreachable));
}

/// Keeps the sum under one key of `lin-kv`: reads it, and writes it back with what was added.
struct Overwritten {
    node: Node,
}

impl Overwritten {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let sum: i64 = self.node.lin_kv().read_or("sum", 0).await?;
        self.node.lin_kv().write("sum", sum + request.delta).await?;
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.node.lin_kv().read_or("sum", 0).await? })
    }
}

#[test]
fn nodes_that_overwrite_the_sum_of_others() {
    let script = "at 1s client 0 add 5\nat 1s client 1 add 7\nat 2s client 2 add 1\n";
    let start = |node| Router::new(Overwritten { node }).on(Overwritten::add).on(Overwritten::read);
    let mut plan = plan("pn-counter");
    plan.latency.mean_ms = 20.0;
    let outcome = run_plan(&plan, script, start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::BlindWrite));
}

messages! {
    "increment" struct Increment { delta: i64 } => "increment_ok" struct IncrementOk {};
}

/// Resends its adds to the other nodes until they acknowledge them, and adds whatever they send.
struct Resent {
    node: Node,
    sum: Cell<i64>,
}

impl Resent {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        self.sum.set(self.sum.get() + request.delta);
        for peer in self.node.peers().to_vec() {
            let node = self.node.clone();
            self.node.spawn(async move {
                let increment = || node.rpc(peer.clone(), Increment { delta: request.delta });
                while increment().timeout(Duration::from_millis(500)).await.is_err() {}
            });
        }
        Ok(AddOk {})
    }

    async fn increment(&self, increment: Increment) -> Result<IncrementOk, RpcError> {
        self.sum.set(self.sum.get() + increment.delta);
        Ok(IncrementOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.sum.get() })
    }
}

#[test]
fn nodes_that_count_a_retry() {
    let start = |node| {
        let resent = Resent { node, sum: Cell::new(0) };
        Router::new(resent).on(Resent::add).on(Resent::increment).on(Resent::read)
    };
    let mut plan = plan("pn-counter");
    plan.latency.mean_ms = 20.0;
    // The request arrives, but its reply is dropped.
    let script = "at 1s client 0 add 5\nat 900ms for 300ms cut n1 to n0\nat 3s client 2 add -2\n";
    let outcome = run_plan(&plan, script, start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::DuplicateDelivery));
}

#[test]
fn nodes_that_count_a_retry_among_equal_adds() {
    let start = |node| {
        let resent = Resent { node, sum: Cell::new(0) };
        Router::new(resent).on(Resent::add).on(Resent::increment).on(Resent::read)
    };
    let mut plan = plan("pn-counter");
    plan.latency.mean_ms = 20.0;
    let script = "at 1s client 0 add 5\nat 900ms for 300ms cut n1 to n0\nat 3s client 0 add 5\n";
    let outcome = run_plan(&plan, script, start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::DuplicateDelivery));
}

#[test]
fn nodes_that_are_killed_with_the_sum_in_memory() {
    let script = "at 1s client 0 add 5\nat 2s for 1s kill n0\n";
    let outcome = run("pn-counter", script, Counter::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::LostInCrash));
}

/// Keeps the sum under one key of `lin-kv`, and assumes that an unanswered change was not applied.
struct Repeated {
    node: Node,
}

impl Repeated {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        for timeout_ms in [30, 1_000] {
            let sum: i64 = self.node.lin_kv().read_or("sum", 0).await?;
            let service = self.node.lin_kv().timeout(Duration::from_millis(timeout_ms));
            if service.cas_or_create("sum", sum, sum + request.delta).await.is_ok() {
                break;
            }
        }
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.node.lin_kv().read_or("sum", 0).await? })
    }
}

#[test]
fn nodes_that_retry_a_cas_that_succeeded() {
    let start = |node| Router::new(Repeated { node }).on(Repeated::add).on(Repeated::read);
    let mut plan = plan("pn-counter");
    plan.latency.mean_ms = 20.0;
    let outcome = run_plan(&plan, "at 1s client 1 add 5\n", start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::UnbalancedWrites));
}

/// Keeps the sum under one key of `lin-kv`, and returns what it last wrote there.
struct Remembered {
    node: Node,
    sum: Cell<i64>,
}

impl Remembered {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let sum: i64 = self.node.lin_kv().read_or("sum", 0).await?;
        self.node.lin_kv().write("sum", sum + request.delta).await?;
        self.sum.set(sum + request.delta);
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.sum.get() })
    }
}

#[test]
fn nodes_that_answer_from_memory() {
    let start = |node| {
        let remembered = Remembered { node, sum: Cell::new(0) };
        Router::new(remembered).on(Remembered::add).on(Remembered::read)
    };
    let outcome = run("pn-counter", "at 1s client 0 add 5\nat 2s client 1 add 7\n", start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::CachedRead));
}

#[test]
fn adds_that_overlap_at_one_node() {
    let start = |node| Router::new(Overwritten { node }).on(Overwritten::add).on(Overwritten::read);
    let mut plan = plan("pn-counter");
    plan.latency.mean_ms = 20.0;
    plan.concurrency = 6;
    let outcome = run_plan(&plan, "at 1s client 0 add 5\nat 1s client 3 add 7\n", start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::BlindWrite));
}

/// Keeps each node's subtotal under a separate key. Before it reads them, it writes another key,
/// so that `seq-kv` returns its latest state.
struct Parts {
    node: Node,
}

impl Parts {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let part: i64 = self.node.seq_kv().read_or(self.node.id(), 0).await?;
        self.node.seq_kv().write(self.node.id(), part + request.delta).await?;
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        self.node.seq_kv().write("newest", self.node.id()).await?;
        let mut value = 0;
        for node in self.node.node_ids() {
            let part: i64 = self.node.seq_kv().read_or(node, 0).await?;
            value += part;
        }
        Ok(ReadOk { value })
    }
}

#[test]
fn a_key_that_is_never_read_is_not_blamed() {
    let start = |node| Router::new(Parts { node }).on(Parts::add).on(Parts::read);
    let mut plan = plan("pn-counter");
    plan.latency.mean_ms = 20.0;
    plan.concurrency = 6;
    let reads = "at 1s client 1 read nil\nat 2s client 2 read nil\n";
    let outcome =
        run_plan(&plan, &format!("{reads}at 3s client 0 add 5\nat 3s client 3 add 7\n"), start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::BlindWrite));
}

/// Keeps the sum under one key of `seq-kv`. To read it, it sets it to itself, "to get the newest".
struct Stored {
    node: Node,
}

impl Stored {
    async fn update(&self, delta: i64) -> i64 {
        loop {
            let sum: i64 = self.node.seq_kv().read_or("sum", 0).await.expect("the service answers");
            if self.node.seq_kv().cas_or_create("sum", sum, sum + delta).await.is_ok() {
                return sum + delta;
            }
        }
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        self.update(request.delta).await;
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.update(0).await })
    }
}

#[test]
fn a_stale_read_from_seq_kv() {
    let simulation =
        Simulation::new("g-counter").node_count(3).rate_hz(50.0).time_limit(Duration::from_secs(5));
    let run = |seed| {
        let start = |node| Router::new(Stored { node }).on(Stored::add).on(Stored::read);
        simulation.clone().seed(seed).run(start)
    };
    let outcome = (0..100).map(run).find(|outcome| outcome.validity == Validity::Invalid);
    let outcome = outcome.expect("some read from the service is stale");
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::StaleSeqKv));
}
