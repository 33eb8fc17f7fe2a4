//! Broadcast nodes with typical bugs, each of which the workbench must detect.

use std::cell::RefCell;
use std::time::Duration;

use broadcast::{Broadcast, BroadcastOk, Read, ReadOk, Settings, Topology, TopologyOk, Value};
use glomers_node::protocol::members::{AddMember, AddMemberOk};
use glomers_node::{Node, NodeId, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use serde::{Deserialize, Serialize};

use super::support::{node, small};
use crate::caught::assert_caught;

/// Forwards one value.
#[derive(Clone, Serialize, Deserialize)]
struct Pass {
    message: Value,
}

/// Announces that a node has joined.
#[derive(Clone, Serialize, Deserialize)]
struct Joined {
    node_id: NodeId,
}

#[derive(Clone, Serialize, Deserialize)]
struct JoinedOk {}

messages! { "pass" Pass; "joined" Joined => "joined_ok" JoinedOk; }

/// The bug of a server that sends every value to all nodes once.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    /// It forwards nothing.
    KeepsToItself,
    /// It never retries.
    NeverRepeats,
    /// It stores duplicates.
    AddsTwice,
    /// It accepts a new member, but never sends it any values.
    ForgetsMembers,
    /// It keeps only the known field of an object.
    KeepsIdOnly,
}

struct BadServer {
    node: Node,
    fault: Fault,
    messages: RefCell<Vec<Value>>,
    /// The members that have joined since this node started.
    joined: RefCell<Vec<NodeId>>,
}

impl BadServer {
    fn router(node: Node, fault: Fault) -> Router<Self> {
        Router::new(Self { node, fault, messages: RefCell::default(), joined: RefCell::default() })
            .on(Self::broadcast)
            .on(Self::read)
            .on(Self::topology)
            .on(Self::add_member)
            .on(Self::joined)
            .on_notice(Self::pass)
    }

    async fn add_member(&self, request: AddMember) -> Result<AddMemberOk, RpcError> {
        for peer in self.node.peers() {
            self.node.rpc(peer, Joined { node_id: request.node_id.clone() }).await?;
        }
        self.joined(Joined { node_id: request.node_id }).await?;
        Ok(AddMemberOk {})
    }

    /// First sends the new member the values that it has missed.
    async fn joined(&self, request: Joined) -> Result<JoinedOk, RpcError> {
        if self.fault != Fault::ForgetsMembers {
            for message in &*self.messages.borrow() {
                self.node.send(&request.node_id, &Pass { message: message.clone() });
            }
            self.joined.borrow_mut().push(request.node_id);
        }
        Ok(JoinedOk {})
    }

    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {
        self.add(&request.message);
        if self.fault != Fault::KeepsToItself {
            for peer in self.node.peers().iter().chain(&*self.joined.borrow()) {
                self.node.send(peer, &Pass { message: request.message.clone() });
            }
        }
        Ok(BroadcastOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.messages.borrow().clone().into() })
    }

    async fn topology(&self, _: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn pass(&self, _src: NodeId, pass: Pass) {
        self.add(&pass.message);
    }

    fn add(&self, message: &Value) {
        let id = serde_json::to_value(message).ok().and_then(|message| message.get("id").cloned());
        if let (Fault::KeepsIdOnly, Some(id)) = (self.fault, id) {
            let known = serde_json::value::to_raw_value(&serde_json::json!({ "id": id }))
                .expect("it is JSON");
            return self.messages.borrow_mut().push(known.into());
        }
        let mut messages = self.messages.borrow_mut();
        if self.fault == Fault::AddsTwice || !messages.contains(message) {
            messages.push(message.clone());
        }
    }
}

fn run(simulation: &Simulation, fault: Fault) -> Outcome {
    simulation.run(move |node| BadServer::router(node, fault))
}

#[test]
fn a_node_that_keeps_values_to_itself_is_caught() {
    assert_caught(&run(&small(5), Fault::KeepsToItself), "lost");
}

#[test]
fn a_node_that_never_retries_is_caught_by_a_partition() {
    let partitioned = small(5).nemesis(&["partition"], Duration::from_secs(5));
    run(&small(5), Fault::NeverRepeats).assert_valid();
    assert_caught(&run(&partitioned, Fault::NeverRepeats), "lost");
    partitioned.run(node(Settings::LOW_LATENCY)).assert_valid();
}

#[test]
fn a_node_that_adds_what_came_twice_is_caught_by_duplication() {
    let duplicated = small(5).nemesis(&["duplication"], Duration::from_secs(5));
    run(&small(5), Fault::AddsTwice).assert_valid();
    assert_caught(&run(&duplicated, Fault::AddsTwice), "duplicated");
    duplicated.run(node(Settings::LOW_LATENCY)).assert_valid();
}

#[test]
fn a_node_that_forgets_a_member_that_has_joined_is_caught() {
    let joined = small(3).nemesis_script("at 5s n9 joins");
    run(&joined, Fault::NeverRepeats).assert_valid();
    assert_caught(&run(&joined, Fault::ForgetsMembers), "lost");
    joined.run(node(Settings::LOW_LATENCY)).assert_valid();
}

#[test]
fn a_node_that_drops_fields_is_caught_by_objects() {
    let objects = small(5).setting("message-values", "objects");
    run(&small(5), Fault::KeepsIdOnly).assert_valid();
    assert_caught(&run(&objects, Fault::KeepsIdOnly), "lost");
    objects.run(node(Settings::LOW_LATENCY)).assert_valid();
}
