//! Challenge 7c: Consensus against an adversary.
//!
//! As in 7b, but nodes are also killed and restarted, and an adversary attacks
//! the leader.
//! Full task: glomers challenge 7c --explain
//! Hints:     glomers challenge 7c --hint
//!
//! The end of this file summarizes the library.

use glomers_node::{ErrorCode, Json, Node, Router, RpcError, messages};

messages! {
    "read" struct Read { key: Json } =>
        "read_ok" struct ReadOk { value: Json };
    "write" struct Write { key: Json, value: Json } =>
        "write_ok" struct WriteOk {};
    "cas" struct Cas { key: Json, from: Json, to: Json } =>
        "cas_ok" struct CasOk {};
}

/// The state of a node.
#[derive(Debug)]
pub struct Server {
    #[allow(dead_code)]
    node: Node,
}

impl Server {
    /// Creates the state and registers the handlers. Called when `init` arrives.
    pub fn router(node: Node) -> Router<Self> {
        Router::new(Self { node }).on(Self::read).on(Self::write).on(Self::cas)
    }

    // Reads the value of a key. Reply with error 20 if the key does not exist.
    // Request: {"type": "read", "key": any JSON value}
    // Reply:   {"type": "read_ok", "value": any JSON value}
    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Err(unwritten("read"))
    }

    // Sets the value of a key, whether or not it exists.
    // Request: {"type": "write", "key": any JSON value, "value": any JSON value}
    // Reply:   {"type": "write_ok"}
    async fn write(&self, _request: Write) -> Result<WriteOk, RpcError> {
        Err(unwritten("write"))
    }

    // Atomically replaces the value of a key with `to` if it is `from`. Reply
    // with error 20 if the key does not exist, and with error 22 if it has
    // another value.
    // Request: {"type": "cas", "key": any JSON value, "from": any JSON value, "to": any JSON value}
    // Reply:   {"type": "cas_ok"}
    async fn cas(&self, _request: Cas) -> Result<CasOk, RpcError> {
        Err(unwritten("cas"))
    }
}

/// The reply of a stub handler. Delete this function when you have written all handlers.
fn unwritten(handler: &str) -> RpcError {
    let text = format!("write the handler for `{handler}` in src/lin_kv.rs");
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
// glomers_node::assert_same!(term, leader, "a term has one leader")
//     Fails the run if any two nodes report different values for one key.
// Err(RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "no such key"))
//     Replies with an error. An error from `rpc` keeps its code.
// self.node.storage().append_lines("log", &[record])?;
// self.node.storage().sync()?;
// let records: Vec<Record> = self.node.storage().read_lines("log")?;
//     Append records to the node's disk, and read all of them after a restart. Your own types need
//     `#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]`, here and in messages.
