//! The state of one connection: its two ends, and the segments that each has in flight.

use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::time::Duration;

use glomers_lockstep::net::{ConnectionId, KeepAlive, Tuning};
use glomers_node::Time;

use super::machines::MachineIndex;
use crate::connection::{Connection, ResetCause, Side};
use crate::ids::HostIndex;
use crate::network::{Route, RuleId};

/// The effect of `tcp_retries2 = 15`.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(924_600);

#[derive(Debug)]
pub(super) struct Stream {
    pub(super) connection: Connection,
    is_between_nodes: bool,
    /// The initiator's end, then the acceptor's.
    ends: [End; 2],
    /// The first reason to reset the connection.
    pub(super) reset_cause: Option<ResetCause>,
    /// Whether the journal has an event that ends the connection abnormally.
    pub(super) has_recorded_failure: bool,
}

#[derive(Debug)]
pub(super) struct End {
    pub(super) machine: MachineIndex,
    pub(super) address: SocketAddrV4,
    pub(super) state: EndState,
    pub(super) outgoing: Queue,
    pub(super) has_sent_fin: bool,
    /// The bytes that it has received since its last window update.
    pub(super) unacknowledged_bytes: usize,
    pub(super) keep_alive: Option<KeepAlive>,
    pub(super) tuning: Tuning,
    /// When the initiator called `connect`.
    pub(super) opened_at: Time,
    /// The time of its current timer for the user timeout.
    pub(super) expires_at: Option<Time>,
    /// When it last received data or an acknowledgment.
    pub(super) last_heard: Time,
    /// The unanswered keep-alive probes since then.
    pub(super) probe_count: u32,
    /// The time of its current keep-alive timer.
    pub(super) probe_at: Option<Time>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EndState {
    /// The acceptor, before the SYN has arrived.
    Unopened,
    /// The initiator, before the SYN-ACK has arrived.
    Connecting(HostIndex, ConnectionId),
    Open(HostIndex, ConnectionId),
    /// The program no longer has the socket, but its machine still retransmits the last data.
    Closed,
    /// The machine has no record of the connection, and retransmits nothing.
    Forgotten,
}

/// The segments that one end has sent and the other has not received.
#[derive(Debug, Default)]
pub(super) struct Queue {
    pub(super) segments: VecDeque<Segment>,
    /// The time of its earliest timer.
    pub(super) wake_at: Option<Time>,
    /// Whether the journal says that it is held.
    pub(super) is_held: bool,
    /// Whether the journal says that it is held for the rest of the run.
    pub(super) has_withheld: bool,
    /// The rule that holds the first segment until the rule is removed.
    pub(super) holder: Option<RuleId>,
    /// How often the first segment was retransmitted.
    pub(super) retransmissions: u32,
    /// Since when data passes while the reverse direction, and so its acknowledgment, is cut.
    pub(super) unanswered_since: Option<Time>,
}

#[derive(Debug)]
pub(super) struct Segment {
    pub(super) payload: Payload,
    /// When it was first sent.
    pub(super) sent_at: Time,
    /// When it arrives or, if it is lost, when it is retransmitted.
    pub(super) due: Time,
    pub(super) is_lost: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Payload {
    Syn,
    SynAck,
    /// The reset that answers a SYN.
    Refusal,
    Data(Vec<u8>),
    /// Lets the other end send this many more bytes.
    WindowUpdate(usize),
    Fin,
    Reset,
}

impl Stream {
    pub(super) fn new(connection: Connection, ends: [End; 2], is_between_nodes: bool) -> Self {
        Self { connection, is_between_nodes, ends, reset_cause: None, has_recorded_failure: false }
    }

    pub(super) fn end(&self, side: Side) -> &End {
        &self.ends[side as usize]
    }

    pub(super) fn end_mut(&mut self, side: Side) -> &mut End {
        &mut self.ends[side as usize]
    }

    pub(super) fn queue(&mut self, from: Side) -> &mut Queue {
        &mut self.end_mut(from).outgoing
    }

    pub(super) fn route(&self, from: Side) -> Route<'_> {
        let (src, dest) = (self.connection.host(from), self.connection.host(from.peer()));
        Route { src, dest, is_between_nodes: self.is_between_nodes }
    }

    /// For a connection without sockets: the cause of a reset that no end was left to receive.
    pub(super) fn unrecorded_reset(&self) -> Option<ResetCause> {
        let is_closed = self.ends.iter().all(|end| end.has_sent_fin);
        self.reset_cause.filter(|_| !self.has_recorded_failure && !is_closed)
    }
}

impl End {
    pub(super) fn new(machine: MachineIndex, address: SocketAddrV4, now: Time) -> Self {
        Self {
            machine,
            address,
            state: EndState::Unopened,
            outgoing: Queue::default(),
            has_sent_fin: false,
            unacknowledged_bytes: 0,
            keep_alive: None,
            tuning: Tuning::default(),
            opened_at: now,
            expires_at: None,
            last_heard: now,
            probe_count: 0,
            probe_at: None,
        }
    }

    pub(super) fn socket(&self) -> Option<(HostIndex, ConnectionId)> {
        match self.state {
            EndState::Connecting(host, id) | EndState::Open(host, id) => Some((host, id)),
            EndState::Unopened | EndState::Closed | EndState::Forgotten => None,
        }
    }

    /// How long it retransmits data.
    pub(super) fn retransmission_timeout(&self) -> Duration {
        self.tuning.user_timeout.map_or(RETRANSMISSION_TIMEOUT, |it| Tuning::MIN_RTO + it)
    }

    pub(super) fn hear(&mut self, now: Time) {
        (self.last_heard, self.probe_count) = (now, 0);
    }
}

impl Queue {
    /// Whether it has data or a FIN, which the other end must acknowledge.
    pub(super) fn awaits_acknowledgment(&self) -> bool {
        self.segments.iter().any(|segment| segment.payload.is_in_sequence())
    }
}

impl Payload {
    /// Whether it is part of the byte stream, as opposed to the handshake and flow control.
    pub(super) fn is_in_sequence(&self) -> bool {
        matches!(self, Self::Data(_) | Self::Fin)
    }
}
