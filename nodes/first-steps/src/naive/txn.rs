//! A node whose transactions read their own later writes, and one that sends each write separately
//! and waits for the other nodes.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers_node::{Node, Router, RpcError, messages};

type MicroOp = (String, u64, Option<u64>);

messages! {
    "txn" struct Txn { txn: Vec<MicroOp> } => "txn_ok" struct TxnOk { txn: Vec<MicroOp> };
    "set" struct Set { key: u64, value: u64 } => "set_ok" struct SetOk {};
}

/// Executes the writes of a transaction first, then its reads.
#[derive(Debug, Default)]
pub struct WritesFirst {
    registers: RefCell<BTreeMap<u64, u64>>,
}

impl WritesFirst {
    /// Creates the node and registers its handler.
    pub fn router(_node: Node) -> Router<Self> {
        Router::new(Self::default()).on(Self::txn)
    }

    async fn txn(&self, mut request: Txn) -> Result<TxnOk, RpcError> {
        let mut registers = self.registers.borrow_mut();
        registers.extend(request.txn.iter().filter_map(|(_, key, value)| Some((*key, (*value)?))));
        for (function, key, value) in &mut request.txn {
            if function == "r" {
                *value = registers.get(key).copied();
            }
        }
        Ok(TxnOk { txn: request.txn })
    }
}

/// Sends each write to every other node, and waits for the reply.
#[derive(Debug)]
pub struct Transactions {
    node: Node,
    registers: RefCell<BTreeMap<u64, u64>>,
}

impl Transactions {
    /// Creates the node and registers its handlers.
    pub fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, registers: RefCell::default() }).on(Self::txn).on(Self::set)
    }

    async fn txn(&self, mut request: Txn) -> Result<TxnOk, RpcError> {
        for (_, key, value) in &mut request.txn {
            let key = *key;
            if let Some(value) = *value {
                self.registers.borrow_mut().insert(key, value);
                for peer in self.node.peers() {
                    self.node.rpc(peer, Set { key, value }).await?;
                }
            } else {
                *value = self.registers.borrow().get(&key).copied();
            }
        }
        Ok(TxnOk { txn: request.txn })
    }

    async fn set(&self, request: Set) -> Result<SetOk, RpcError> {
        self.registers.borrow_mut().insert(request.key, request.value);
        Ok(SetOk {})
    }
}
