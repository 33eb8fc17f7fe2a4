//! Unique IDs: the node's ID and a counter. They need no coordination, so partitions don't matter.

use std::cell::Cell;

use glomers_node::{Node, Router, RpcError, messages};

messages! {
    "generate" struct Generate {} => "generate_ok" struct GenerateOk { id: String };
}

/// A node that generates unique IDs.
#[derive(Debug)]
pub struct UniqueIds {
    node: Node,
    count: Cell<u64>,
}

impl UniqueIds {
    /// Creates the node and registers its handler.
    pub fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, count: Cell::new(0) }).on(Self::generate)
    }

    async fn generate(&self, _request: Generate) -> Result<GenerateOk, RpcError> {
        self.count.set(self.count.get() + 1);
        Ok(GenerateOk { id: format!("{}-{}", self.node.id(), self.count.get()) })
    }
}
