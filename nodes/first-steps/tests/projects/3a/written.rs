//! Challenge 3a: Broadcast on one node.
//!
//! Store the values that clients send with `broadcast`, and return all of them
//! in reply to each `read`.
//! Full task: glomers challenge 3a --explain
//! Hints:     glomers challenge 3a --hint
//!
//! The end of this file summarizes the library.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers_node::{ErrorCode, Node, NodeId, Router, RpcError, messages};

messages! {
    "topology" struct Topology { topology: BTreeMap<NodeId, Vec<NodeId>> } =>
        "topology_ok" struct TopologyOk {};
    "broadcast" struct Broadcast { message: i64 } =>
        "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} =>
        "read_ok" struct ReadOk { messages: Vec<i64> };
}

/// The state of a node.
#[derive(Debug)]
pub struct Server {
    #[allow(dead_code)]
    node: Node,
    messages: RefCell<Vec<i64>>,
}

impl Server {
    /// Creates the state and registers the handlers. Called when `init` arrives.
    pub fn router(node: Node) -> Router<Self> {
        let server = Self { node, messages: RefCell::default() };
        Router::new(server).on(Self::topology).on(Self::broadcast).on(Self::read)
    }

    // Suggests a topology before the first operation, as a map from every node
    // to its neighbors. A node may ignore it and send to any other node.
    // Request: {"type": "topology", "topology": {any key: [any JSON value, …], …}}
    // Reply:   {"type": "topology_ok"}
    async fn topology(&self, _request: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    // Asks a node to deliver a value to all nodes. Reply only when the value
    // can no longer be lost.
    // Request: {"type": "broadcast", "message": any JSON value}
    // Reply:   {"type": "broadcast_ok"}
    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {
        self.messages.borrow_mut().push(request.message);
        Ok(BroadcastOk {})
    }

    // Reads all values that the node has received, each once, in any order.
    // Request: {"type": "read"}
    // Reply:   {"type": "read_ok", "messages": [any JSON value, …]}
    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.messages.borrow().clone() })
    }
}

/// The reply of a stub handler. Delete this function when you have written all handlers.
fn unwritten(handler: &str) -> RpcError {
    let text = format!("write the handler for `{handler}` in src/broadcast.rs");
    RpcError::new(ErrorCode::NOT_SUPPORTED, text)
}

// A node has one thread, so keep mutable state in a `Cell` or `RefCell`. Other handlers run while
// one awaits: never hold a `RefCell` borrow across an `.await`.
//
// self.node.id(), self.node.peers(), self.node.node_ids()
//     The IDs of this node, of the other nodes, and of all nodes.
// self.node.rpc(peer, Greet {}).await
//     Sends a request to another node. Declare it in `messages!` and register its handler in
//     `router`. Fails on an error reply, or after 1 s without a reply.
// self.node.spawn(async move { … }), self.node.sleep(duration).await
//     Run a background task, and wait. Share state with a task through an `Rc`.
// self.node.show(&glomers_node::json!({"count": 3}))
//     Displays the node's state in the report.
