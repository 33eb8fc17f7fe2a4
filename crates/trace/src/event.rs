//! The events that the reader makes of a journal's records.

use std::sync::Arc;

use glomers_check::Operation;
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_run::operation_record::RecordError;
use glomers_world::{Connection, ConnectionEvent, Datagram, DatagramEvent, DropReason, HostRole};

use crate::message::{Message, Position};

/// One record of the journal, decoded.
#[derive(Debug)]
pub struct Event {
    /// When it happened.
    pub position: Position,
    /// When the first operation could start, on the world's clock. `None` while that is unknown.
    pub origin: Option<Time>,
    /// What happened.
    pub kind: EventKind,
}

/// What happened. A message that was sent but neither delivered nor dropped is still in flight.
#[derive(Debug)]
pub enum EventKind {
    /// A host sent a message.
    Sent(Arc<Message>),
    /// A copy of a message reached its receiver.
    Delivered {
        /// The message.
        message: Arc<Message>,
        /// Whether another copy was delivered or dropped before.
        is_duplicate: bool,
    },
    /// A copy of a message will never arrive.
    Dropped {
        /// The message.
        message: Arc<Message>,
        /// Why it was dropped.
        reason: DropReason,
        /// Whether another copy was delivered or dropped before.
        is_duplicate: bool,
    },
    /// The latest delivery of a message is void, because the receiver never read it.
    Revoked {
        /// The message.
        message: Arc<Message>,
        /// Why the receiver stopped reading.
        reason: DropReason,
    },
    /// An entry of the history.
    Operation(Operation),
    /// An entry of the history that this version can't decode.
    Undecodable(RecordError),
    /// Something happened to a host.
    Host(NodeId, HostEvent),
    /// A node [showed](glomers_node::Node::show) a new state: a JSON object of at most 1,024 bytes,
    /// as the node wrote it. A node that starts has the state `{}`.
    State(NodeId, String),
    /// The reports that violate an assertion across nodes. The next event is the violation.
    Conflict(Box<Conflict>),
    /// A network fault began: the number of its rule, and a description.
    RuleInstalled(u64, String),
    /// The network fault with this rule ended.
    RuleRemoved(u64),
    /// Something happened to a TCP connection between two hosts.
    Connection(Arc<Connection>, ConnectionEvent),
    /// Something happened to a UDP datagram between two hosts.
    Datagram(Box<Datagram>, DatagramEvent),
}

/// Two reports with different values for one key. The second is from the node of the violation.
#[derive(Debug)]
pub struct Conflict {
    /// The node of the first report.
    pub first_node: NodeId,
    /// When it reported, with the sequence number of the preceding event.
    pub first_at: Position,
    /// Each report as a predicate for its node, escaped: `reports "n1" for key 3`.
    pub reports: [String; 2],
}

/// What happened to a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HostEvent {
    /// It started or restarted.
    Added(HostRole),
    /// It left the world, as a client does when it has finished.
    Removed,
    /// A fault killed it.
    Killed,
    /// A fault paused it.
    Paused,
    /// It resumed after a pause.
    Resumed,
    /// Its process exited with this status.
    Exited(String),
    /// It violated the protocol.
    Violation(String),
    /// It did something legal but unusual.
    Note(String),
    /// One of its assertions held or failed for the first time.
    Assertion(String),
}

impl Event {
    /// The host at which the event happened. Drops, connections, datagrams, states and network
    /// faults have none.
    pub fn host(&self) -> Option<&NodeId> {
        match &self.kind {
            EventKind::Sent(message) => Some(&message.src),
            EventKind::Delivered { message, .. } => Some(&message.dest),
            EventKind::Host(host, _) => Some(host),
            _ => None,
        }
    }

    /// The message that was lost, and why. Dropping a duplicate loses nothing.
    pub fn loss(&self) -> Option<(&Message, &DropReason)> {
        match &self.kind {
            EventKind::Dropped { message, reason, is_duplicate: false }
            | EventKind::Revoked { message, reason } => Some((message, reason)),
            _ => None,
        }
    }

    /// The entry of the history, if the event is one.
    pub fn operation(&self) -> Option<&Operation> {
        match &self.kind {
            EventKind::Operation(operation) => Some(operation),
            _ => None,
        }
    }
}

impl HostEvent {
    /// The kind of event in one word, as pages and exports store it.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Added(_) => "added",
            Self::Removed => "removed",
            Self::Killed => "killed",
            Self::Paused => "paused",
            Self::Resumed => "resumed",
            Self::Exited(_) => "exited",
            Self::Violation(_) => "violation",
            Self::Note(_) => "note",
            Self::Assertion(_) => "assertion",
        }
    }

    /// The description of the event, if it has one. It may quote a node's output.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Exited(text)
            | Self::Violation(text)
            | Self::Note(text)
            | Self::Assertion(text) => Some(text),
            _ => None,
        }
    }
}
