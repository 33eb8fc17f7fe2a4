//! Each node has a copy of the store.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers_node::{ErrorCode, Json, Node, NodeId, Router, RpcError, messages};

messages! {
    "read" struct Read { key: Json } => "read_ok" struct ReadOk { value: Json };
    "write" struct Write { key: Json, value: Json } => "write_ok" struct WriteOk {};
    "cas" struct Cas { key: Json, from: Json, to: Json } => "cas_ok" struct CasOk {};
    "copy" struct Copy { key: Json, value: Json };
}

/// Replies from its own copy, and sends each change to the other nodes.
#[derive(Debug)]
pub struct Copies {
    node: Node,
    registers: RefCell<BTreeMap<Json, Json>>,
}

impl Copies {
    /// Creates the node and registers its handlers.
    pub fn router(node: Node) -> Router<Self> {
        let server = Self { node, registers: RefCell::default() };
        Router::new(server).on(Self::read).on(Self::write).on(Self::cas).on_notice(Self::copy)
    }

    fn set(&self, key: Json, value: Json) {
        for peer in self.node.peers() {
            self.node.send(peer, &Copy { key: key.clone(), value: value.clone() });
        }
        self.registers.borrow_mut().insert(key, value);
    }

    fn get(&self, key: &Json) -> Result<Json, RpcError> {
        let value = self.registers.borrow().get(key).cloned();
        value.ok_or_else(|| RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "there is no such key"))
    }

    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.get(&request.key)? })
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        self.set(request.key, request.value);
        Ok(WriteOk {})
    }

    async fn cas(&self, request: Cas) -> Result<CasOk, RpcError> {
        if self.get(&request.key)? != request.from {
            return Err(RpcError::new(
                ErrorCode::PRECONDITION_FAILED,
                "the key has a different value",
            ));
        }
        self.set(request.key, request.to);
        Ok(CasOk {})
    }

    async fn copy(&self, _src: NodeId, notice: Copy) {
        self.registers.borrow_mut().insert(notice.key, notice.value);
    }
}
