//! Challenge 3a: Broadcast on one node.
//!
//! Keep the values that clients send with `broadcast`, and return all of them
//! to each `read`. `glomers challenge 3a --explain` has the whole task, and
//! `--hint` a hint.
//!
//! `self.node.id()` and `self.node.peers()` are the names of this node and of the others.
//! `self.node.rpc(name, message).await` asks another node: add the message below, and a handler for
//! it. `node.spawn(…)` lets something run beside the handlers, and `node.sleep(…).await` waits.

use std::collections::BTreeMap;

use glomers_node::{ErrorCode, Json, Node, Router, RpcError, messages};

messages! {
    "topology" struct Topology { topology: BTreeMap<String, Vec<Json>> } =>
        "topology_ok" struct TopologyOk {};
    "broadcast" struct Broadcast { message: Json } =>
        "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} =>
        "read_ok" struct ReadOk { messages: Vec<Json> };
}

/// What a node knows.
#[derive(Debug)]
pub struct Server {
    node: Node,
}

impl Server {
    /// The server with its handlers.
    pub fn router(node: Node) -> Router<Self> {
        Router::new(Self { node }).on(Self::topology).on(Self::broadcast).on(Self::read)
    }

    // Suggests a topology before the first operation, as a map from every node
    // to its neighbours. A node may ignore it and send to any other node.
    // Request: {"type": "topology", "topology": {any key: [any JSON value, …], …}}
    // Reply:   {"type": "topology_ok"}
    async fn topology(&self, _request: Topology) -> Result<TopologyOk, RpcError> {
        Err(to_write("topology"))
    }

    // Gives a node a message to pass on to all others. Answer only when the
    // message can no longer be lost.
    // Request: {"type": "broadcast", "message": any JSON value}
    // Reply:   {"type": "broadcast_ok"}
    async fn broadcast(&self, _request: Broadcast) -> Result<BroadcastOk, RpcError> {
        Err(to_write("broadcast"))
    }

    // Reads all messages that the node has, each once, in any order.
    // Request: {"type": "read"}
    // Reply:   {"type": "read_ok", "messages": [any JSON value, …]}
    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Err(to_write("read"))
    }
}

/// The answer of a handler that is not written yet.
fn to_write(handler: &str) -> RpcError {
    let text = format!("write the handler for `{handler}` in src/broadcast.rs");
    RpcError::new(ErrorCode::NOT_SUPPORTED, text)
}
