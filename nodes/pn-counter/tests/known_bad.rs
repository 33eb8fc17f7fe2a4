//! Buggy servers, each of which the workbench must detect.

use std::cell::Cell;
use std::time::Duration;

use glomers_node::{Node, Retry, Router, RpcError, messages};
use glomers_workbench::Simulation;
use pn_counter::{Add, AddOk, Read, ReadOk};
use serde::{Deserialize, Serialize};

use crate::caught::assert_caught;

/// Resends each addition to the other nodes until they answer. A node whose answer is lost adds it
/// again.
struct Repeating {
    node: Node,
    total: Cell<i64>,
}

#[derive(Clone, Serialize, Deserialize)]
struct AddToo {
    delta: i64,
}

messages! {
    "add_too" AddToo => AddOk;
}

impl Repeating {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, total: Cell::new(0) })
            .on(Self::add)
            .on(Self::add_too)
            .on(Self::read)
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        self.total.set(self.total.get() + request.delta);
        for peer in self.node.peers() {
            let call = self.node.rpc(peer, AddToo { delta: request.delta }).retry(Retry::forever());
            self.node.spawn(async move {
                let _ = call.await;
            });
        }
        Ok(AddOk {})
    }

    async fn add_too(&self, request: AddToo) -> Result<AddOk, RpcError> {
        self.total.set(self.total.get() + request.delta);
        Ok(AddOk {})
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.total.get().into() })
    }
}

#[test]
fn adding_twice_because_an_answer_was_lost_is_caught() {
    let simulation = Simulation::new("pn-counter")
        .node_count(2)
        .rate_hz(20.0)
        .time_limit(Duration::from_secs(10))
        .nemesis(&["one-way"], Duration::from_secs(2));
    let outcome = simulation.run(Repeating::router);
    assert_caught(&outcome, "wrong-read");
}
