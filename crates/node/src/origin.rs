//! The sender of a request, to which the reply is addressed.

use glomers_protocol::{MsgId, NodeId};

/// The sender and `msg_id` of a message.
#[derive(Clone)]
pub(crate) struct RequestOrigin {
    pub(crate) src: NodeId,
    /// The id for the reply's `in_reply_to`; `None` if the sender wants no reply.
    pub(crate) msg_id: Option<MsgId>,
    /// Whether the sender is a core in this process that accepts typed payloads, without JSON.
    pub(crate) accepts_payload: bool,
}
