//! lin-kv.

use std::collections::BTreeSet;

use glomers_check::{Mode, Process, Validity};
use glomers_node::services::{Cas, CasOk, Read, ReadOk, Write, WriteOk};
use glomers_node::{ErrorCode, Node, Router, RpcError};
use glomers_workbench::{Outcome, Simulation};

use super::{busy, kinds};

/// Hands every request on to a service.
struct Proxy {
    node: Node,
    service: &'static str,
    behavior: Behavior,
}

#[derive(Clone, Copy, PartialEq)]
enum Behavior {
    Correct,
    /// Acknowledges every third write without executing it.
    Forgets,
    /// Replies that no key exists.
    KnowsNothing,
}

impl Proxy {
    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        if self.behavior == Behavior::KnowsNothing {
            return Err(RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "there is no such key"));
        }
        self.node.rpc(self.service, request).await
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        if self.behavior == Behavior::Forgets && self.node.rng().below(3) == 0 {
            return Ok(WriteOk {});
        }
        self.node.rpc(self.service, request).await
    }

    async fn cas(&self, request: Cas) -> Result<CasOk, RpcError> {
        self.node.rpc(self.service, request).await
    }
}

fn run(simulation: &Simulation, service: &'static str, behavior: Behavior) -> Outcome {
    simulation.run(move |node| {
        Router::new(Proxy { node, service, behavior })
            .on(Proxy::read)
            .on(Proxy::write)
            .on(Proxy::cas)
    })
}

#[test]
fn the_linearizable_service_is_linearizable() {
    for (seed, clients) in [1, 2, 3, 6, 7, 12].into_iter().enumerate() {
        let simulation = busy("lin-kv", seed as u64).concurrency(clients);
        run(&simulation, "lin-kv", Behavior::Correct).assert_valid();
    }
}

#[test]
fn the_sequential_service_is_not_and_a_stale_read_shows_it() {
    assert_eq!(kinds(&run(&busy("lin-kv", 8), "seq-kv", Behavior::Correct)), ["not-linearizable"]);
}

#[test]
fn every_node_is_read_from_with_one_client_each() {
    let outcome = run(&busy("lin-kv", 11).concurrency(3), "lin-kv", Behavior::Correct);
    let reads = outcome.history.iter().filter(|operation| operation.f == "read");
    let readers: BTreeSet<Process> = reads.map(|read| read.process).collect();
    assert_eq!(readers.len(), 3);
}

#[test]
fn a_forgotten_write_is_caught() {
    assert_eq!(kinds(&run(&busy("lin-kv", 9), "lin-kv", Behavior::Forgets)), ["not-linearizable"]);
}

#[test]
fn a_store_that_denies_its_keys_passes_upstream_and_is_caught_here() {
    let run = |mode| run(&busy("lin-kv", 10).mode(mode), "lin-kv", Behavior::KnowsNothing);
    let compat = run(Mode::Compat);
    let linearizable = compat.results.get("workload").and_then(|workload| workload.get("valid?"));
    assert_eq!(linearizable.and_then(Validity::from_value), Some(Validity::Valid));
    // Maelstrom's checker of registers passes it, but no read succeeded, so that its run would fail
    // nevertheless.
    assert_eq!(kinds(&run(Mode::Strict)), ["stats", "not-linearizable"]);
}
