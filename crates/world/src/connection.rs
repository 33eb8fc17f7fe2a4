//! TCP connections between hosts, as the journal and its readers see them.

use glomers_node::NodeId;
use serde::{Deserialize, Serialize};

/// A TCP connection between two hosts, or an attempt to open one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Connection {
    /// Its number in the run, counted from 0 in the order of the calls to `connect`.
    pub number: u64,
    /// The host that called `connect`.
    pub initiator: NodeId,
    /// The initiator's port.
    pub initiator_port: u16,
    /// The host that the initiator connected to.
    pub acceptor: NodeId,
    /// The acceptor's port.
    pub port: u16,
}

/// One of the two ends of a [`Connection`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Side {
    /// The end that called `connect`.
    Initiator,
    /// The end that listens.
    Acceptor,
}

/// What happened to a [`Connection`].
// The journal stores the index of a variant. Add new ones only at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ConnectionEvent {
    /// The initiator called `connect`. This is the first event of every connection.
    Opened,
    /// The initiator's `connect` succeeded.
    Established,
    /// The initiator's `connect` failed, because nothing listens on the port.
    Refused,
    /// A side wrote data.
    Sent {
        /// The sender.
        from: Side,
        /// The size of the data.
        bytes: u32,
        /// The low half of the data's XXH3-64. The journal does not store the data itself.
        hash: u32,
    },
    /// Data reached the other side's machine, in order. One write may arrive in several pieces.
    Delivered {
        /// The sender.
        from: Side,
        /// The size of the piece.
        bytes: u32,
    },
    /// A fault began to hold one direction: a link is cut or held, or a machine has no power.
    Held {
        /// The sender in that direction.
        from: Side,
    },
    /// The direction is no longer held. The end of the connection also ends a hold.
    Released {
        /// The sender in that direction.
        from: Side,
    },
    /// A side closed the connection or shut down its direction. Its earlier data still arrives.
    Closed {
        /// The side that sends no more.
        from: Side,
    },
    /// The connection was reset. No event follows.
    Reset {
        /// Why it was reset.
        cause: ResetCause,
    },
    /// A side gave up on `connect`, on a retransmission or on its keep-alive probes. The other side
    /// is not notified, and gets a reset when it next sends.
    TimedOut {
        /// The side that gave up.
        side: Side,
    },
}

/// Why a connection was reset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ResetCause {
    /// This side aborted the connection, or received data after it had closed it or timed out.
    Aborted(Side),
    /// This side's host was killed, lost power or exited.
    HostEnded(Side),
    /// [`World::reset_connections`](crate::World::reset_connections) reset it.
    Fault,
}

impl Connection {
    /// A connection between two hosts, each given with its port.
    pub fn new(number: u64, initiator: (NodeId, u16), acceptor: (NodeId, u16)) -> Self {
        let ((initiator, initiator_port), (acceptor, port)) = (initiator, acceptor);
        Self { number, initiator, initiator_port, acceptor, port }
    }

    /// The host at one end.
    pub fn host(&self, side: Side) -> &NodeId {
        match side {
            Side::Initiator => &self.initiator,
            Side::Acceptor => &self.acceptor,
        }
    }

    /// Whether both ends are on one host.
    pub(crate) fn is_loopback(&self) -> bool {
        self.initiator == self.acceptor
    }

    /// An event in words: `n0 sent 5 bytes (hash 0000beef) on connection 7 (n0 to n1:80)`.
    pub fn describe(&self, event: ConnectionEvent) -> String {
        let Self { number, initiator, acceptor, port, .. } = self;
        let name = format!("connection {number} ({initiator} to {acceptor}:{port})");
        match event {
            ConnectionEvent::Opened => format!("{initiator} opened {name}"),
            ConnectionEvent::Established => format!("{name} was established"),
            ConnectionEvent::Refused => format!("{name} was refused"),
            ConnectionEvent::Sent { from, bytes, hash } => {
                format!("{} sent {bytes} bytes (hash {hash:08x}) on {name}", self.host(from))
            }
            ConnectionEvent::Delivered { from, bytes } => {
                format!("{} received {bytes} bytes on {name}", self.host(from.peer()))
            }
            ConnectionEvent::Held { from } => {
                format!("a fault held the data from {} on {name}", self.host(from))
            }
            ConnectionEvent::Released { from } => {
                format!("the data from {} on {name} was released", self.host(from))
            }
            ConnectionEvent::Closed { from } => format!("{} closed {name}", self.host(from)),
            ConnectionEvent::Reset { .. } => format!("{name} was reset"),
            ConnectionEvent::TimedOut { side } => {
                format!("{name} timed out at {}", self.host(side))
            }
        }
    }
}

impl Side {
    /// Both sides, the initiator first.
    pub const BOTH: [Self; 2] = [Self::Initiator, Self::Acceptor];

    /// The other side.
    #[must_use]
    pub fn peer(self) -> Self {
        match self {
            Self::Initiator => Self::Acceptor,
            Self::Acceptor => Self::Initiator,
        }
    }
}
