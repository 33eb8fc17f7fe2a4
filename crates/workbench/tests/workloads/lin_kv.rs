//! lin-kv.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use glomers_check::{Mode, Process, Validity};
use glomers_node::services::{Cas, CasOk, Read, ReadOk, Write, WriteOk};
use glomers_node::{ErrorCode, Node, Router, RpcError, Time};
use glomers_run::nemeses::ADVERSARY;
use glomers_search::sweep::Verdict;
use glomers_workbench::{Outcome, Simulation};

use super::{busy, kinds};

/// Hands every request on to a service.
struct Proxy {
    node: Node,
    service: &'static str,
    behavior: Behavior,
    /// The keys that it was asked to change.
    changed: RefCell<BTreeSet<String>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Behavior {
    Correct,
    /// Acknowledges every third write without executing it.
    Forgets,
    /// Replies that no key exists.
    KnowsNothing,
    /// After this time, n1 knows only the keys that its own clients have changed.
    LosesReplicas {
        after_s: u64,
    },
}

impl Proxy {
    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        let now_s = self.node.now().since(Time::ZERO).as_secs();
        let is_due =
            matches!(self.behavior, Behavior::LosesReplicas { after_s } if now_s >= after_s);
        let is_lost = is_due
            && self.node.id().as_str() == "n1"
            && !self.changed.borrow().contains(&request.key.to_string());
        if self.behavior == Behavior::KnowsNothing || is_lost {
            return Err(RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "there is no such key"));
        }
        self.node.rpc(self.service, request).await
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        self.changed.borrow_mut().insert(request.key.to_string());
        if self.behavior == Behavior::Forgets && self.node.rng().below(3) == 0 {
            return Ok(WriteOk {});
        }
        self.node.rpc(self.service, request).await
    }

    async fn cas(&self, request: Cas) -> Result<CasOk, RpcError> {
        self.changed.borrow_mut().insert(request.key.to_string());
        self.node.rpc(self.service, request).await
    }
}

fn proxy(node: Node, service: &'static str, behavior: Behavior) -> Router<Proxy> {
    Router::new(Proxy { node, service, behavior, changed: RefCell::default() })
        .on(Proxy::read)
        .on(Proxy::write)
        .on(Proxy::cas)
}

fn run(simulation: &Simulation, service: &'static str, behavior: Behavior) -> Outcome {
    simulation.run(move |node| proxy(node, service, behavior))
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

#[test]
fn every_seed_of_a_sweep_notices_that_a_node_has_lost_keys_that_are_no_longer_in_use() {
    let simulation = Simulation::new("lin-kv")
        .node_count(3)
        .time_limit(Duration::from_secs(10))
        .nemesis(&[ADVERSARY], Duration::from_secs(1));
    for (behavior, expected) in [
        (Behavior::Correct, Verdict::Valid),
        (Behavior::LosesReplicas { after_s: 10 }, Verdict::Invalid),
    ] {
        for result in simulation.swarm(0..4, move |node| proxy(node, "lin-kv", behavior)).results()
        {
            assert_eq!(result.validity, expected, "{}: {}", result.variation, result.sentence);
        }
    }
}

#[test]
fn any_four_seeds_of_a_sweep_notice_a_loss_five_seconds_after_the_last_fault() {
    let simulation = Simulation::new("lin-kv")
        .node_count(3)
        .time_limit(Duration::from_secs(10))
        .nemesis(&[ADVERSARY], Duration::from_secs(1));
    let start = |node| proxy(node, "lin-kv", Behavior::LosesReplicas { after_s: 15 });
    for seeds in [0..4, 7..11] {
        assert_eq!(simulation.swarm(seeds, start).verdict(), Verdict::Invalid);
    }
}
