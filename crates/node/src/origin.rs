//! Where a message came from, and so where its reply goes.

use glomers_protocol::{MsgId, NodeId};

/// Who sent a message, and under which id.
#[derive(Clone)]
pub(crate) struct RequestOrigin {
    pub(crate) src: NodeId,
    /// The id for the reply's `in_reply_to`; `None` if the sender wants no reply.
    pub(crate) msg_id: Option<MsgId>,
    /// Whether the sender is a core in this process that accepts typed payloads, without JSON.
    pub(crate) takes_payload: bool,
}
