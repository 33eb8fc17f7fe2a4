//! Pairs replies with their requests.

use std::sync::Arc;

use glomers_protocol::NodeId;

use crate::event::{Event, EventKind};
use crate::fates::MessageMap;
use crate::message::Message;

/// Pairs each reply with the latest request that has its id and went in the opposite direction. A
/// client accepts a reply from any node, so for clients only the id matters.
#[derive(Debug, Default)]
pub struct Replies {
    /// Whether each request was answered.
    requests: MessageMap<RequestId, bool>,
}

/// The requester, the responder unless the requester is a client, and the `msg_id`.
type RequestId = (NodeId, Option<NodeId>, Box<str>);

/// What a reply answers.
#[derive(Debug)]
pub struct Reply {
    /// The request.
    pub request: Arc<Message>,
    /// Whether this is the first reply. A duplicated request may be answered several times.
    pub is_first: bool,
}

impl Replies {
    /// Processes the next event. If it sends a reply, returns the request.
    pub fn observe(&mut self, event: &Event) -> Option<Reply> {
        let EventKind::Sent(message) = &event.kind else { return None };
        let Some(id) = message.in_reply_to() else {
            let id = request_id(&message.src, &message.dest, message.msg_id()?);
            self.requests.insert(id, message, false);
            return None;
        };
        let id = request_id(&message.dest, &message.src, id);
        let (request, is_answered) = self.requests.entries.get_mut(&id)?;
        Some(Reply { request: request.upgrade()?, is_first: !std::mem::replace(is_answered, true) })
    }

    /// The requests without a reply, in any order.
    pub fn unanswered(&self) -> impl Iterator<Item = Arc<Message>> {
        let open = self.requests.entries.values().filter(|(_, is_answered)| !is_answered);
        open.filter_map(|(request, _)| request.upgrade())
    }
}

fn request_id(requester: &NodeId, responder: &NodeId, id: &str) -> RequestId {
    (requester.clone(), (!requester.is_client()).then(|| responder.clone()), id.into())
}
