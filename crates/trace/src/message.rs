//! A message of the journal.

use std::sync::OnceLock;

use glomers_node::Time;
use glomers_protocol::{NodeId, RESERVED_KEYS, RawValue};
use glomers_world::HostRole;
use serde::Deserialize;
use serde_json::{Map, Value};

/// The position of a record in the journal. Positions are ordered like their records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// The number of the record.
    pub sequence: u64,
    /// The time on the history's clock, which starts when the first operation could start. Earlier
    /// records have time zero.
    pub time: Time,
    /// The time on the world's clock, which starts before the nodes do.
    pub world_time: Time,
}

/// A message as it was sent.
#[derive(Debug)]
pub struct Message {
    /// Its number in the journal.
    pub number: u64,
    /// When it was sent.
    pub sent: Position,
    /// The sender.
    pub src: NodeId,
    /// The `src` that the message claims, if that is not the sender.
    pub claimed_src: Option<NodeId>,
    /// The receiver.
    pub dest: NodeId,
    /// The roles of the sender and the receiver. `None` for a host that does not exist.
    pub roles: [Option<HostRole>; 2],
    /// The body as JSON text. It is untrusted.
    pub body: Box<str>,
    /// If the message is the first request of an operation, the index of the invocation.
    pub invocation: Option<u64>,
    pub(crate) header: OnceLock<Header>,
}

/// The reserved keys of a body. Unlike a node, the reader accepts ids of any type.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Header {
    #[serde(rename = "type")]
    kind: Option<Box<str>>,
    msg_id: Option<Box<RawValue>>,
    in_reply_to: Option<Box<RawValue>>,
}

/// The entries of a body, without the protocol's own keys.
pub fn payload(body: &Map<String, Value>) -> impl Iterator<Item = (&String, &Value)> + Clone {
    body.iter().filter(|(name, _)| !RESERVED_KEYS.contains(&name.as_str()))
}

impl Message {
    /// The body's `type`, unless the sender violated the protocol.
    pub fn kind(&self) -> Option<&str> {
        self.header().kind.as_deref()
    }

    /// The body's `msg_id` as JSON text, unless it is missing or null.
    pub fn msg_id(&self) -> Option<&str> {
        self.header().msg_id.as_deref().map(RawValue::get)
    }

    /// The body's `in_reply_to` as JSON text, unless it is missing or null.
    pub fn in_reply_to(&self) -> Option<&str> {
        self.header().in_reply_to.as_deref().map(RawValue::get)
    }

    /// Whether the message expects a reply and is not a reply itself.
    pub fn is_request(&self) -> bool {
        self.msg_id().is_some() && self.in_reply_to().is_none()
    }

    /// Whether both the sender and the receiver are nodes.
    pub fn is_between_nodes(&self) -> bool {
        self.roles == [Some(HostRole::Node); 2]
    }

    /// Parses the whole body, on every call. `None` if the body is not an object.
    pub fn parse_body(&self) -> Option<Map<String, Value>> {
        serde_json::from_str(&self.body).ok()
    }

    fn header(&self) -> &Header {
        self.header.get_or_init(|| serde_json::from_str(&self.body).unwrap_or_default())
    }
}
