//! Cluster membership changes: the messages of `--nemesis membership`.
//!
//! A joining node is started first. Its [`Init`](crate::init::Init) lists the current members,
//! which don't include it. A leaving node is asked to remove itself, and is stopped once it has
//! confirmed.

use serde::{Deserialize, Serialize};

use crate::{Body, NodeId, Request};

/// Asks a member to add another node to the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddMember {
    /// The node to add. It is running, and has replied to `init`.
    pub node_id: NodeId,
}

/// The reply to [`AddMember`]: the node is durably a member, and clients may send it requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddMemberOk {}

/// Asks a member to remove a node from the cluster. The request goes to the leaving node itself, if
/// possible.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveMember {
    /// The leaving node. Its id is never reused.
    pub node_id: NodeId,
}

/// The reply to [`RemoveMember`]: the others no longer need the node, so it may be stopped
/// permanently.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveMemberOk {}

impl Body for AddMember {
    const TYPE: &'static str = "add_member";
}

impl Body for AddMemberOk {
    const TYPE: &'static str = "add_member_ok";
}

impl Body for RemoveMember {
    const TYPE: &'static str = "remove_member";
}

impl Body for RemoveMemberOk {
    const TYPE: &'static str = "remove_member_ok";
}

impl Request for AddMember {
    type Reply = AddMemberOk;
}

impl Request for RemoveMember {
    type Reply = RemoveMemberOk;
}
