//! broadcast and g-set.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use glomers_node::{ErrorCode, Node, RawValue, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use serde::{Deserialize, Serialize};

use super::{assert_caught, busy, kinds};

#[derive(Clone, Serialize, Deserialize)]
struct Topology {
    topology: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct TopologyOk {}
#[derive(Clone, Serialize, Deserialize)]
struct Broadcast {
    message: u64,
}
#[derive(Clone, Serialize, Deserialize)]
struct BroadcastOk {}
#[derive(Clone, Serialize, Deserialize)]
struct ReadMessages {}
#[derive(Clone, Serialize, Deserialize)]
struct Messages {
    messages: Vec<u64>,
}

messages! {
    "topology" Topology => "topology_ok" TopologyOk;
    "broadcast" Broadcast => "broadcast_ok" BroadcastOk;
    "read" ReadMessages => "read_ok" Messages;
}

/// How a node handles the set that all nodes share.
#[derive(Clone, Copy, PartialEq)]
enum Behavior {
    Correct,
    /// Every tenth message is acknowledged and forgotten.
    Forgets,
    /// A read returns its first value twice.
    Repeats,
    /// A read returns a value that was never sent.
    Invents,
    /// Every broadcast is stored, but then fails, and `n0` shares nothing with the others.
    Crashes,
}

struct Server {
    behavior: Behavior,
    known: Rc<RefCell<Vec<u64>>>,
}

impl Server {
    async fn topology(&self, _: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {
        if self.behavior != Behavior::Forgets || request.message % 10 != 3 {
            self.known.borrow_mut().push(request.message);
        }
        match self.behavior {
            Behavior::Crashes => Err(RpcError::new(ErrorCode::CRASH, "KeyError('gossip')")),
            _ => Ok(BroadcastOk {}),
        }
    }

    async fn read(&self, _: ReadMessages) -> Result<Messages, RpcError> {
        let mut messages = self.known.borrow().clone();
        match self.behavior {
            Behavior::Repeats => messages.extend(messages.first().copied()),
            Behavior::Invents => messages.push(1_000_000),
            Behavior::Correct | Behavior::Forgets | Behavior::Crashes => {}
        }
        Ok(Messages { messages })
    }
}

fn run(simulation: &Simulation, behavior: Behavior) -> Outcome {
    let known = Rc::new(RefCell::new(Vec::new()));
    simulation.run(move |node: Node| {
        let is_alone = behavior == Behavior::Crashes && node.id().as_str() == "n0";
        Router::new(Server {
            behavior,
            known: if is_alone { Rc::default() } else { Rc::clone(&known) },
        })
        .on(Server::topology)
        .on(Server::broadcast)
        .on(Server::read)
    })
}

#[test]
fn a_broadcast_that_reaches_all_is_valid() {
    for topology in ["grid", "line", "tree3", "total"] {
        let outcome = run(&busy("broadcast", 1).setting("topology", topology), Behavior::Correct);
        outcome.assert_valid();
        assert_eq!(outcome.figure("stable-latency.max"), Some(0.0));
    }
}

#[test]
fn a_lost_value_is_named() {
    assert_caught(&run(&busy("broadcast", 2), Behavior::Forgets), &["3"]);
}

#[test]
fn a_failure_is_matched_by_its_kind() {
    let outcome = run(&busy("broadcast", 2), Behavior::Forgets);
    let matches =
        |text| catch_unwind(AssertUnwindSafe(|| _ = outcome.assert_invalid(text))).is_ok();
    assert_eq!(["lost", "duplicated", "stale"].map(matches), [true, false, false]);
}

#[test]
fn a_duplicate_is_reported_with_maelstroms_verdict() {
    assert_caught(
        &run(&busy("broadcast", 3), Behavior::Repeats),
        &["Maelstrom would call this valid"],
    );
}

#[test]
fn a_failing_handler_is_reported_before_the_values_that_it_loses() {
    let outcome = run(&busy("broadcast", 5), Behavior::Crashes);
    assert_eq!(kinds(&outcome), ["stats", "lost"]);
    assert!(outcome.sentence.contains("KeyError('gossip')"), "{}", outcome.sentence);
}

#[test]
fn a_value_that_was_never_sent_is_named() {
    assert_caught(&run(&busy("broadcast", 4), Behavior::Invents), &["1000000"]);
}
