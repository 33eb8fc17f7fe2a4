//! Turns what a program does with its sockets into segments.

use std::net::SocketAddrV4;
use std::time::Duration;

use glomers_lockstep::frames::Frame;
use glomers_lockstep::net::{ConnectionId, SocketEvent};
use xxhash_rust::xxh3::xxh3_64;

use super::Stack;
use super::localhost::Attempt;
use super::machines::MachineIndex;
use super::stream::{End, EndState, Payload, Stream};
use crate::connection::{Connection, ConnectionEvent, ResetCause, Side};
use crate::ids::HostIndex;
use crate::records;

/// Half of all splits fall within this many bytes of the start, where a message has its header.
const HEADER_BYTES: usize = 16;
/// The probability that the rest of a split write is split again.
const RESPLIT_PROBABILITY: f64 = 0.5;
/// The pieces of a write arrive at least this far apart, so that the receiver runs in between.
const PIECE_GAP: Duration = Duration::from_micros(10);

impl Stack<'_> {
    /// Handles everything that a host has done with its sockets since the last call.
    pub(crate) fn collect(&mut self, host: HostIndex) {
        let Some(process) = self.hosts[host.slot()].lockstep_mut() else { return };
        let (events, datagrams) = (process.take_socket_events(), process.take_datagrams());
        let loopback_pairs = process.take_loopback_pairs();
        let senders = process.take_senders();
        for miss in process.take_misses() {
            self.record_miss(host, miss);
        }
        for (index, datagram) in datagrams.into_iter().enumerate() {
            let sender = senders.datagrams.get(&index).map_or(&[][..], Vec::as_slice);
            self.send_datagram(host, datagram, sender);
        }
        for event in events {
            if let SocketEvent::Connect { connection, local, remote } = event {
                match loopback_pairs.get(&connection) {
                    Some(&peer) => self.adopt(host, [connection, peer], local, remote.port()),
                    None => self.connect(host, connection, local, remote),
                }
            } else if let Some(&(number, side)) =
                self.transport.sockets.get(&(host, event.connection()))
            {
                let sender = senders.writes.get(&event.connection()).map_or(&[][..], Vec::as_slice);
                self.update(number, |stack, it| stack.handle_event(it, side, event, sender));
            }
        }
    }

    fn connect(
        &mut self,
        host: HostIndex,
        id: ConnectionId,
        local: SocketAddrV4,
        remote: SocketAddrV4,
    ) {
        let to = self.acceptor(host, remote);
        let machines = &self.transport.machines;
        let Some((from, (to, port))) = machines.running(host).zip(to) else {
            return self.refuse(host, Attempt::Connection(id));
        };
        let mut stream = self.open(from, local, to, port);
        self.set_state(&mut stream, Side::Initiator, EndState::Connecting(host, id));
        self.send(&mut stream, Side::Initiator, Payload::Syn);
        self.watch_connect(&stream);
        self.transport.streams.insert(stream.connection.number, Box::new(stream));
    }

    /// Numbers and records a new connection, which has no sockets yet.
    pub(super) fn open(
        &mut self,
        from: MachineIndex,
        local: SocketAddrV4,
        to: MachineIndex,
        port: u16,
    ) -> Stream {
        let machines = &self.transport.machines;
        let connection = Connection::new(
            self.transport.next_number,
            (machines[from].name.clone(), local.port()),
            (machines[to].name.clone(), port),
        );
        let remote = SocketAddrV4::new(machines[to].address, port);
        let ends = [End::new(from, local, self.now), End::new(to, remote, self.now)];
        let is_between_nodes = from != to && !machines[from].is_exempt && !machines[to].is_exempt;
        let stream = Stream::new(connection, ends, is_between_nodes);

        self.transport.next_number += 1;
        self.record(&stream, ConnectionEvent::Opened);
        stream
    }

    fn handle_event(
        &mut self,
        stream: &mut Stream,
        side: Side,
        event: SocketEvent,
        sender: &[Frame],
    ) {
        match event {
            SocketEvent::Data { bytes, .. } => self.send_data(stream, side, bytes, sender),
            SocketEvent::Shutdown { .. } => {
                stream.end_mut(side).has_sent_fin = true;
                self.record(stream, ConnectionEvent::Closed { from: side });
                self.send(stream, side, Payload::Fin);
            }
            SocketEvent::Close { .. } => {
                self.set_state(stream, side, EndState::Closed);
                self.check_linger(stream, side);
            }
            SocketEvent::Reset { .. } => self.abort(stream, side, ResetCause::Aborted(side)),
            SocketEvent::Received { bytes, .. } => {
                stream.end_mut(side).unacknowledged_bytes += bytes;
                self.update_window(stream, side);
            }
            SocketEvent::Tuned { tuning, .. } => self.tune(stream, side, tuning),
            SocketEvent::TimedOut { .. } => self.time_out(stream, side),
            SocketEvent::KeepAlive { settings, .. } => {
                stream.end_mut(side).keep_alive = settings;
                self.restart_keep_alive(stream, side);
            }
            _ => {}
        }
    }

    /// Acknowledges what an end has received, once that is as much as its peer needs.
    pub(super) fn update_window(&mut self, stream: &mut Stream, side: Side) {
        if stream.end(side).unacknowledged_bytes >= stream.end(side.peer()).tuning.update_bytes {
            let bytes = std::mem::take(&mut stream.end_mut(side).unacknowledged_bytes);
            self.send(stream, side, Payload::WindowUpdate(bytes));
        }
    }

    /// Sends a write, in one piece or in several.
    fn send_data(&mut self, stream: &mut Stream, from: Side, mut data: Vec<u8>, sender: &[Frame]) {
        let (bytes, hash) = (data.len() as u32, xxh3_64(&data) as u32);
        self.records.stack(sender);
        self.record(stream, ConnectionEvent::Sent { from, bytes, hash });
        self.records.payload(&records::Payload {
            time: self.now,
            src: stream.connection.host(from),
            dest: stream.connection.host(from.peer()),
            connection: Some((stream.connection.number, from)),
            data: &data,
            stack: sender,
        });
        if stream.connection.is_loopback() {
            return self.send(stream, from, Payload::Data(data));
        }
        let Some(mut rest) = self.split(&mut data, self.transport.split_probability) else {
            return self.send(stream, from, Payload::Data(data));
        };
        self.send(stream, from, Payload::Data(data));
        loop {
            let next = self.split(&mut rest, RESPLIT_PROBABILITY);
            self.send_after_gap(stream, from, Payload::Data(rest), PIECE_GAP);
            let Some(next) = next else { return };
            rest = next;
        }
    }

    /// With this probability, cuts `data` at a random position and returns the second part.
    fn split(&mut self, data: &mut Vec<u8>, probability: f64) -> Option<Vec<u8>> {
        let random = &mut self.transport.split_random;
        if data.len() < 2 || !random.chance(probability) {
            return None;
        }
        let limit = if random.chance(0.5) { data.len().min(HEADER_BYTES) } else { data.len() };
        Some(data.split_off(1 + random.below(limit as u64 - 1) as usize))
    }

    /// Discards one end's socket, and sends a reset after the segments that it has in flight.
    pub(super) fn abort(&mut self, stream: &mut Stream, side: Side, cause: ResetCause) {
        stream.reset_cause.get_or_insert(cause);
        self.forget(stream, side);
        self.send_reset(stream, side);
    }

    /// Sends a reset, unless one is in flight.
    pub(super) fn send_reset(&mut self, stream: &mut Stream, from: Side) {
        stream.reset_cause.get_or_insert(ResetCause::Aborted(from));
        if stream.queue(from).segments.back().is_none_or(|last| last.payload != Payload::Reset) {
            self.send(stream, from, Payload::Reset);
        }
    }
}
