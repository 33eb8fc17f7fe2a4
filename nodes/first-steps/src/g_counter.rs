//! Grow-only counter: each node stores its own subtotal under its ID, so nodes never write the same
//! key.

use glomers_node::{ErrorCode, Node, Router, RpcError, messages};

messages! {
    "add" struct Add { delta: u64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: u64 };
}

/// A node of the counter. Its state is in `seq-kv`.
#[derive(Debug)]
pub struct Counter {
    node: Node,
}

impl Counter {
    /// Creates the node and registers its handlers.
    pub fn router(node: Node) -> Router<Self> {
        Router::new(Self { node }).on(Self::add).on(Self::read)
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let (store, name) = (self.node.seq_kv(), self.node.id());
        // Use compare-and-set, because a plain write that timed out could arrive late and overwrite
        // a newer subtotal.
        loop {
            let subtotal: u64 = store.read_or(name, 0).await?;
            match store.cas_or_create(name, subtotal, subtotal + request.delta).await {
                Err(error) if error.code == ErrorCode::PRECONDITION_FAILED => {}
                // After a timeout the add may have taken effect, so a retry could count it twice.
                outcome => return outcome.map(|()| AddOk {}),
            }
        }
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        let store = self.node.seq_kv();
        // Reads from `seq-kv` may be stale, but are never older than this node's last change.
        // Writing a new value first makes the following reads current.
        let fence = self.node.rng().next_u64();
        store.write(format!("fence of {}", self.node.id()), fence).await?;
        let mut value = 0;
        for name in self.node.node_ids() {
            value += store.read_or(name, 0).await?;
        }
        Ok(ReadOk { value })
    }
}
