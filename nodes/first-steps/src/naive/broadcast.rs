//! A node that sends its values to no other node, and one that sends each value once.

use std::cell::RefCell;
use std::collections::BTreeSet;

use glomers_node::{Node, NodeId, RawValue, Router, RpcError, messages};

messages! {
    "broadcast" struct BroadcastRequest { message: u64 }
        => "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { messages: BTreeSet<u64> };
    "topology" struct Topology { topology: Box<RawValue> } => "topology_ok" struct TopologyOk {};
    "gossip" struct Gossip { value: u64 };
}

/// Stores only the values from its own clients.
#[derive(Debug, Default)]
pub struct Alone {
    all: RefCell<BTreeSet<u64>>,
}

impl Alone {
    /// Creates the node and registers its handlers.
    pub fn router(_node: Node) -> Router<Self> {
        Router::new(Self::default()).on(Self::broadcast).on(Self::read).on(Self::topology)
    }

    async fn broadcast(&self, request: BroadcastRequest) -> Result<BroadcastOk, RpcError> {
        self.all.borrow_mut().insert(request.message);
        Ok(BroadcastOk {})
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.all.borrow().clone() })
    }

    async fn topology(&self, _request: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }
}

/// Sends each new value to all other nodes, once.
#[derive(Debug)]
pub struct Flood {
    node: Node,
    all: RefCell<BTreeSet<u64>>,
}

impl Flood {
    /// Creates the node and registers its handlers.
    pub fn router(node: Node) -> Router<Self> {
        let server = Self { node, all: RefCell::default() };
        Router::new(server)
            .on(Self::broadcast)
            .on(Self::read)
            .on(Self::topology)
            .on_notice(Self::on_gossip)
    }

    fn learn(&self, value: u64) {
        if self.all.borrow_mut().insert(value) {
            for peer in self.node.peers() {
                self.node.send(peer, &Gossip { value });
            }
        }
    }

    async fn broadcast(&self, request: BroadcastRequest) -> Result<BroadcastOk, RpcError> {
        self.learn(request.message);
        Ok(BroadcastOk {})
    }

    async fn on_gossip(&self, _src: NodeId, notice: Gossip) {
        self.learn(notice.value);
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.all.borrow().clone() })
    }

    async fn topology(&self, _request: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }
}
