//! Buggy stores, each of which the checker must reject.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_node::protocol::members::{RemoveMember, RemoveMemberOk};
use glomers_node::services::{Cas, CasOk, Read, ReadOk, Write, WriteOk};
use glomers_node::{ErrorCode, Json, Node, NodeId, Router, RpcError, messages};
use glomers_workbench::{LatencyDistribution, Simulation};
use lin_kv::{Delete, DeleteOk, LinKvServer};
use serde::{Deserialize, Serialize};

use crate::caught::assert_caught;

/// A change that the primary replicates to the others.
#[derive(Clone, Serialize, Deserialize)]
struct Replicate {
    key: Json,
    value: Json,
}

#[derive(Clone, Serialize, Deserialize)]
struct Replicated {}

/// Announces a new primary.
#[derive(Clone, Serialize, Deserialize)]
struct Succeed {
    first: NodeId,
}

#[derive(Clone, Serialize, Deserialize)]
struct Succeeded {}

messages! {
    "replicate" Replicate => "replicated" Replicated;
    "succeed" Succeed => "succeeded" Succeeded;
}

/// The store's bug.
#[derive(Clone, Copy, PartialEq)]
enum Fault {
    /// Every node answers reads from its own copy, which may be older than what others have seen.
    DirtyReads,
    /// The primary replies before the others have the change, and they serve its reads.
    AsynchronousReplication,
    /// One write in twenty is acknowledged and then lost.
    Forgetfulness,
    /// The primary leaves without handing over its data.
    LeavesWithData,
    /// A compare-and-set still finds the value of a key that was deleted.
    HalfDeleted,
}

/// The first node is the primary: it decides every change, and replicates it.
struct Bad {
    node: Node,
    fault: Fault,
    first: RefCell<NodeId>,
    values: RefCell<BTreeMap<String, Json>>,
    deleted: RefCell<BTreeSet<String>>,
    write_count: RefCell<u64>,
}

impl Bad {
    fn router(node: Node, fault: Fault) -> Router<Self> {
        let first = RefCell::new(node.node_ids()[0].clone());
        let bad = Self {
            node,
            fault,
            first,
            values: RefCell::default(),
            deleted: RefCell::default(),
            write_count: RefCell::default(),
        };
        let router = Router::new(bad).on(Self::read).on(Self::write).on(Self::cas).on(Self::delete);
        router.on(Self::replicate).on(Self::remove_member).on(Self::succeed)
    }

    fn first(&self) -> Option<NodeId> {
        let first = self.first.borrow();
        (*first != *self.node.id()).then(|| first.clone())
    }

    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        let keeps_all_at_first =
            !matches!(self.fault, Fault::DirtyReads | Fault::AsynchronousReplication);
        if let (true, Some(first)) = (keeps_all_at_first, self.first()) {
            return self.node.rpc(first, request).await;
        }
        let values = self.values.borrow();
        let key = Json::new(request.key);
        let value = values
            .get(key.canonical())
            .filter(|_| !self.deleted.borrow().contains(key.canonical()));
        let value = value.ok_or_else(|| RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, ""))?;
        Ok(ReadOk { value: value.to_raw() })
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        if let Some(first) = self.first() {
            return self.node.rpc(first, request).await;
        }
        *self.write_count.borrow_mut() += 1;
        let is_forgotten =
            self.fault == Fault::Forgetfulness && self.write_count.borrow().is_multiple_of(20);
        if !is_forgotten {
            self.change(Json::new(request.key), Json::new(request.value)).await;
        }
        Ok(WriteOk {})
    }

    async fn cas(&self, request: Cas) -> Result<CasOk, RpcError> {
        if let Some(first) = self.first() {
            return self.node.rpc(first, request).await;
        }
        let (key, from, to) =
            (Json::new(request.key), Json::new(request.from), Json::new(request.to));
        match self.values.borrow().get(key.canonical()) {
            Some(value) if *value == from => {}
            Some(_) => return Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, "")),
            None => return Err(RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "")),
        }
        self.change(key, to).await;
        Ok(CasOk {})
    }

    async fn delete(&self, request: Delete) -> Result<DeleteOk, RpcError> {
        if let Some(first) = self.first() {
            return self.node.rpc(first, request).await;
        }
        self.deleted.borrow_mut().insert(Json::new(request.key).canonical().to_owned());
        Ok(DeleteOk {})
    }

    async fn change(&self, key: Json, value: Json) {
        self.deleted.borrow_mut().remove(key.canonical());
        self.values.borrow_mut().insert(key.canonical().to_owned(), value.clone());
        for peer in self.node.peers() {
            let replicate = Replicate { key: key.clone(), value: value.clone() };
            let rpc = self.node.rpc(peer, replicate);
            match self.fault {
                Fault::DirtyReads => drop(rpc.await),
                Fault::AsynchronousReplication => self.node.spawn(async move { drop(rpc.await) }),
                Fault::Forgetfulness | Fault::LeavesWithData | Fault::HalfDeleted => {}
            }
        }
    }

    async fn replicate(&self, request: Replicate) -> Result<Replicated, RpcError> {
        self.values.borrow_mut().insert(request.key.canonical().to_owned(), request.value);
        Ok(Replicated {})
    }

    async fn remove_member(&self, request: RemoveMember) -> Result<RemoveMemberOk, RpcError> {
        if *self.first.borrow() == request.node_id {
            let first = self.node.peers()[0].clone();
            for peer in self.node.peers() {
                self.node.rpc(peer, Succeed { first: first.clone() }).await?;
            }
            *self.first.borrow_mut() = first;
        }
        Ok(RemoveMemberOk {})
    }

    async fn succeed(&self, request: Succeed) -> Result<Succeeded, RpcError> {
        *self.first.borrow_mut() = request.first;
        Ok(Succeeded {})
    }
}

fn simulation() -> Simulation {
    Simulation::new("lin-kv")
        .node_count(3)
        .concurrency(6)
        .rate_hz(50.0)
        .latency(10.0, LatencyDistribution::Exponential)
        .time_limit(Duration::from_secs(20))
        .seed(3)
}

#[track_caller]
fn check_caught(simulation: &Simulation, fault: Fault) {
    assert_caught(&simulation.run(move |node| Bad::router(node, fault)), "not-linearizable");
}

#[test]
fn reads_of_a_copy_are_caught() {
    check_caught(&simulation(), Fault::DirtyReads);
}

#[test]
fn an_answer_before_the_others_know_is_caught() {
    check_caught(&simulation(), Fault::AsynchronousReplication);
}

#[test]
fn a_forgotten_write_is_caught() {
    check_caught(&simulation(), Fault::Forgetfulness);
}

#[test]
fn a_value_that_outlives_its_deletion_is_caught() {
    simulation().run(|node| Bad::router(node, Fault::HalfDeleted)).assert_valid();
    check_caught(&simulation().setting("deletes", "0.5"), Fault::HalfDeleted);
}

#[test]
fn a_node_that_leaves_with_the_only_copy_is_caught() {
    let leaving = simulation().nemesis_script("at 5s n0 leaves");
    assert_caught(
        &leaving.run(|node| Bad::router(node, Fault::LeavesWithData)),
        "not-linearizable",
    );
    leaving.run(LinKvServer::router).assert_valid();
}
