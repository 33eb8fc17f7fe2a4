//! The connections of a test to its own listeners, on which it calls an application that runs
//! inside it.
//!
//! Lockstep completes their handshakes. Their segments then take the least time that lets a fault
//! react to a write. No rule applies to them, and no write is split.

use std::net::SocketAddrV4;

use glomers_lockstep::net::ConnectionId;

use super::Stack;
use super::stream::{EndState, Payload, Stream};
use crate::connection::{ConnectionEvent, Side};
use crate::ids::HostIndex;

impl Stack<'_> {
    /// Adds a connection that a host has established between two of its own sockets.
    pub(super) fn adopt(
        &mut self,
        host: HostIndex,
        [initiator, acceptor]: [ConnectionId; 2],
        local: SocketAddrV4,
        port: u16,
    ) {
        let Some(machine) = self.transport.machines.running(host) else { return };
        let mut stream = self.open(machine, local, machine, port);
        self.set_state(&mut stream, Side::Initiator, EndState::Open(host, initiator));
        self.set_state(&mut stream, Side::Acceptor, EndState::Open(host, acceptor));
        self.record(&stream, ConnectionEvent::Established);
        self.transport.streams.insert(stream.connection.number, Box::new(stream));
    }

    pub(crate) fn withhold_own_requests(&mut self, host: HostIndex, spared_ports: &[u16]) {
        if let Some(machine) = self.transport.machines.running(host) {
            self.transport.machines[machine].withholds_all_but = Some(spared_ports.to_vec());
        }
    }

    /// Whether the first segment of a direction must never arrive. Flow control still does.
    pub(super) fn is_withheld(&self, stream: &Stream, from: Side) -> bool {
        let end = stream.end(from);
        let spared_ports = self.transport.machines[end.machine].withholds_all_but.as_ref();
        stream.connection.is_loopback()
            && spared_ports.is_some_and(|ports| !ports.contains(&stream.connection.port))
            && !matches!(end.outgoing.segments[0].payload, Payload::WindowUpdate(_))
    }

    /// Drops the first segment of a direction. Its sender never learns of that, so it does not time
    /// out.
    pub(super) fn withhold_first(&mut self, stream: &mut Stream, from: Side) {
        stream.queue(from).segments.pop_front();
        if !std::mem::replace(&mut stream.queue(from).has_withheld, true) {
            self.record(stream, ConnectionEvent::Held { from });
        }
    }
}
