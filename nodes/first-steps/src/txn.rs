//! Transactions: a node executes each transaction atomically, and replicates its writes in one
//! message.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{Node, NodeId, Router, RpcError, messages};

/// The batching interval for writes.
const INTERVAL: Duration = Duration::from_millis(50);

type MicroOp = (String, u64, Option<u64>);
/// A Lamport timestamp: a counter above all that the node has seen, and its ID to break ties.
type Timestamp = (u64, NodeId);
/// One transaction's writes.
type Writes = (Timestamp, BTreeMap<u64, u64>);

messages! {
    "txn" struct Txn { txn: Vec<MicroOp> } => "txn_ok" struct TxnOk { txn: Vec<MicroOp> };
    "replicate" struct Replicate { writes: Vec<Writes> } => "replicate_ok" struct ReplicateOk {};
}

/// A replica of the key-value store.
#[derive(Debug, Clone)]
pub struct Transactions {
    node: Node,
    registers: Rc<RefCell<BTreeMap<u64, (Timestamp, u64)>>>,
    latest: Rc<Cell<u64>>,
    /// The writes of this node's own transactions, in order.
    own: Rc<RefCell<Vec<Writes>>>,
}

impl Transactions {
    /// Creates the node and registers its handlers.
    pub fn router(node: Node) -> Router<Self> {
        let server =
            Self { node, registers: Rc::default(), latest: Rc::default(), own: Rc::default() };
        for peer in server.node.peers() {
            server.node.spawn(server.clone().replicate_loop(peer.clone()));
        }
        Router::new(server).on(Self::txn).on(Self::on_replicate)
    }

    /// Sends a peer its unacknowledged writes. If a request fails, the next round retries them.
    async fn replicate_loop(self, peer: NodeId) {
        let mut acknowledged = 0;
        loop {
            self.node.sleep(INTERVAL).await;
            let writes = self.own.borrow()[acknowledged..].to_vec();
            let end = acknowledged + writes.len();
            if end > acknowledged && self.node.rpc(&peer, Replicate { writes }).await.is_ok() {
                acknowledged = end;
            }
        }
    }

    /// This handler never awaits, so transactions cannot interleave.
    async fn txn(&self, mut request: Txn) -> Result<TxnOk, RpcError> {
        let mut written = BTreeMap::new();
        for (function, key, value) in &mut request.txn {
            match (function.as_str(), *value) {
                ("w", Some(value)) => {
                    written.insert(*key, value);
                }
                _ => {
                    let stored = || self.registers.borrow().get(key).map(|(_, value)| *value);
                    *value = written.get(key).copied().or_else(stored);
                }
            }
        }
        if !written.is_empty() {
            let writes = ((self.latest.get() + 1, self.node.id().clone()), written);
            self.apply(&writes);
            self.own.borrow_mut().push(writes);
        }
        Ok(TxnOk { txn: request.txn })
    }

    async fn on_replicate(&self, request: Replicate) -> Result<ReplicateOk, RpcError> {
        request.writes.iter().for_each(|writes| self.apply(writes));
        Ok(ReplicateOk {})
    }

    /// Merges a transaction's writes. For each key, the higher timestamp wins.
    fn apply(&self, (timestamp, written): &Writes) {
        self.latest.set(timestamp.0.max(self.latest.get()));
        let mut registers = self.registers.borrow_mut();
        for (key, value) in written {
            if registers.get(key).is_none_or(|(known, _)| known < timestamp) {
                registers.insert(*key, (timestamp.clone(), *value));
            }
        }
    }
}
