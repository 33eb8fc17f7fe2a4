//! Broadcast: each node sends its own clients' values to every peer, and retries until they are
//! acknowledged.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{Node, NodeId, RawValue, Router, RpcError, json, messages};

messages! {
    "broadcast" struct BroadcastRequest { message: u64 }
        => "broadcast_ok" struct BroadcastOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { messages: BTreeSet<u64> };
    "topology" struct Topology { topology: Box<RawValue> } => "topology_ok" struct TopologyOk {};
    "gossip" struct Gossip { values: Vec<u64> } => "gossip_ok" struct GossipOk {};
}

/// A broadcast node.
#[derive(Debug, Clone)]
pub struct Broadcast {
    node: Node,
    /// The values from this node's own clients, in order.
    own: Rc<RefCell<Vec<u64>>>,
    all: Rc<RefCell<BTreeSet<u64>>>,
}

impl Broadcast {
    /// Creates the node and registers its handlers. Values are sent in batches, once per
    /// `interval`.
    pub fn router(node: Node, interval: Duration) -> Router<Self> {
        let server = Self { node, own: Rc::default(), all: Rc::default() };
        for peer in server.node.peers() {
            server.node.spawn(server.clone().gossip_loop(peer.clone(), interval));
        }
        Router::new(server)
            .on(Self::broadcast)
            .on(Self::read)
            .on(Self::topology)
            .on(Self::on_gossip)
    }

    /// Sends a peer its unacknowledged values. If a request fails, the next round retries them.
    async fn gossip_loop(self, peer: NodeId, interval: Duration) {
        let mut acknowledged = 0;
        loop {
            self.node.sleep(interval).await;
            let values = self.own.borrow()[acknowledged..].to_vec();
            let end = acknowledged + values.len();
            if end > acknowledged && self.node.rpc(&peer, Gossip { values }).await.is_ok() {
                acknowledged = end;
            }
        }
    }

    fn add(&self, values: impl IntoIterator<Item = u64>) {
        self.all.borrow_mut().extend(values);
        self.node.show(&json!({"values": self.all.borrow().len()}));
    }

    async fn broadcast(&self, request: BroadcastRequest) -> Result<BroadcastOk, RpcError> {
        self.own.borrow_mut().push(request.message);
        self.add([request.message]);
        Ok(BroadcastOk {})
    }

    async fn on_gossip(&self, request: Gossip) -> Result<GossipOk, RpcError> {
        self.add(request.values);
        Ok(GossipOk {})
    }

    async fn topology(&self, _request: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { messages: self.all.borrow().clone() })
    }
}
