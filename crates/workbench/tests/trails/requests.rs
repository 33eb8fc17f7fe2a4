//! Requests between nodes that fail or never complete, and ids from a service.

use std::cell::Cell;
use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_diagnosis::EvidenceKind;
use glomers_node::{Node, NodeId, Router, RpcError, messages};
use glomers_workbench::Outcome;

use super::{explained, plan, run_plan};

messages! {
    "generate" struct Generate {} => "generate_ok" struct GenerateOk { id: u64 };
    "next" struct Next {};
    "allocate" struct Allocate {} => "allocate_ok" struct AllocateOk { id: u64 };
}

struct Waiting {
    node: Node,
}

impl Waiting {
    async fn generate(&self, _: Generate) -> Result<GenerateOk, RpcError> {
        self.node.send("n0", &Next {});
        std::future::pending().await
    }

    async fn forward(&self, request: Generate) -> Result<GenerateOk, RpcError> {
        self.node.rpc("n0", request).timeout(Duration::from_secs(60)).await
    }

    async fn next(&self, _: NodeId, _: Next) {}
}

#[test]
fn a_dropped_message_is_the_cause_only_if_it_forwards_the_request() {
    let mut plan = plan("unique-ids");
    plan.availability = AvailabilityGoal::Total;
    let script = "at 0.5s for 5s cut n1 from n0\nat 1s client 1 generate nil\n";
    let start = |node| Router::new(Waiting { node }).on(Waiting::generate).on_notice(Waiting::next);
    let outcome = run_plan(&plan, script, start);
    insta::assert_snapshot!(explained(&outcome, None));
    let outcome =
        run_plan(&plan, script, |node| Router::new(Waiting { node }).on(Waiting::forward));
    let trail = explained(&outcome, EvidenceKind::BlockedByDrop);
    assert!(trail.contains("Its `generate` to n0 was dropped by the partition."), "{trail}");
}

/// Generates ids from a counter in `lin-kv`, which it reads and then writes.
struct Counting {
    node: Node,
}

impl Counting {
    async fn generate(&self, _: Generate) -> Result<GenerateOk, RpcError> {
        let next: u64 = self.node.lin_kv().read_or("next", 700).await?;
        self.node.lin_kv().write("next", next + 1).await?;
        Ok(GenerateOk { id: next })
    }
}

#[test]
fn ids_from_a_counter_that_is_read_and_then_written() {
    let mut plan = plan("unique-ids");
    plan.latency.mean_ms = 20.0;
    let script = "at 1s client 0 generate nil\nat 1s client 1 generate nil\n";
    let start = |node| Router::new(Counting { node }).on(Counting::generate);
    let outcome = run_plan(&plan, script, start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::BlindWrite));
}

/// Asks the next node for an id. `is_handled` decides whether nodes have a handler for that
/// request, which needs the lock that its node holds while it waits.
struct Delegating {
    node: Node,
    is_locked: Cell<bool>,
}

impl Delegating {
    fn router(node: Node, is_handled: bool) -> Router<Self> {
        let router = Router::new(Self { node, is_locked: Cell::new(false) }).on(Self::generate);
        if is_handled { router.on(Self::allocate) } else { router }
    }

    async fn generate(&self, _: Generate) -> Result<GenerateOk, RpcError> {
        self.is_locked.set(true);
        let peer = if *self.node.id() == "n0" { "n1" } else { "n0" };
        let reply = self.node.rpc(peer, Allocate {}).timeout(Duration::from_secs(60)).await?;
        self.is_locked.set(false);
        Ok(GenerateOk { id: reply.id })
    }

    async fn allocate(&self, _: Allocate) -> Result<AllocateOk, RpcError> {
        if self.is_locked.get() {
            std::future::pending::<()>().await;
        }
        Ok(AllocateOk { id: 1 })
    }
}

fn delegate(is_handled: bool) -> Outcome {
    let mut plan = plan("unique-ids");
    plan.latency.mean_ms = 20.0;
    let script = "at 1s client 0 generate nil\nat 1s client 1 generate nil\n";
    run_plan(&plan, script, move |node| Delegating::router(node, is_handled))
}

#[test]
fn nodes_that_hold_a_lock_while_they_wait_for_each_other() {
    insta::assert_snapshot!(explained(&delegate(true), EvidenceKind::WaitCycle));
}

#[test]
fn nodes_without_a_handler_for_their_own_request() {
    insta::assert_snapshot!(explained(&delegate(false), EvidenceKind::FailingHandler));
}
