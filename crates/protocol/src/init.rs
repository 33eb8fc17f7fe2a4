//! The first message that every node receives.

use serde::{Deserialize, Serialize};

use crate::{Body, NodeId, Request};

/// Gives a node its own id and the ids of all nodes. Sent once, before any client request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Init {
    /// The receiver's id.
    pub node_id: NodeId,
    /// All nodes, including the receiver, in the same order for every node.
    pub node_ids: Vec<NodeId>,
}

/// The reply to [`Init`]: the node is ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitOk {}

impl Body for Init {
    const TYPE: &'static str = "init";
}

impl Body for InitOk {
    const TYPE: &'static str = "init_ok";
}

impl Request for Init {
    type Reply = InitOk;
}
