//! TCP connections. Each write is a row of the message columns, and is drawn like a message.

use std::collections::VecDeque;
use std::sync::Arc;

use glomers_trace::{Connections, Position};
use glomers_world::{Connection, ConnectionEvent, DropReason, Side};
use rustc_hash::FxHashMap;

use super::{Columns, DELIVERED, IN_FLIGHT, MAX_MESSAGES, MAX_NAMES, Message, NEVER, to_u32};

/// The maximum number of connections in a page. The rest are counted as omitted events.
const MAX_CONNECTIONS: usize = 20_000;

#[derive(Debug, Default)]
pub(super) struct Tcp {
    pub(super) connections: Connections,
    /// For each connection's index and sender, the row of each write that is on its way, and the
    /// number of its bytes that have not arrived.
    pending: FxHashMap<(usize, Side), VecDeque<(usize, u32)>>,
}

impl Columns {
    pub(super) fn connection_event(
        &mut self,
        at: Position,
        connection: &Arc<Connection>,
        event: ConnectionEvent,
    ) {
        let is_full = self.tcp.connections.summaries().len() >= MAX_CONNECTIONS;
        if event == ConnectionEvent::Opened && is_full {
            self.omitted.events += 1;
            return;
        }
        let Some(index) = self.tcp.connections.observe(at, connection, event) else { return };
        match event {
            ConnectionEvent::Opened => {
                for side in Side::BOTH {
                    self.hosts.number(connection.host(side).as_str(), MAX_NAMES);
                }
            }
            ConnectionEvent::Sent { .. } if self.messages.len() >= MAX_MESSAGES => {
                self.omitted.messages += 1;
            }
            ConnectionEvent::Sent { from, bytes: bytes @ 1.., .. } => {
                let [src, dest] = [from, from.peer()]
                    .map(|side| self.hosts.number(connection.host(side).as_str(), MAX_NAMES));
                let pending = self.tcp.pending.entry((index, from)).or_default();
                pending.push_back((self.messages.len(), bytes));
                self.messages.push(Message {
                    number: index as u64,
                    sent_ns: at.world_time.as_ns(),
                    end_ns: 0,
                    sent_order: to_u32(at.sequence),
                    end_order: NEVER,
                    bytes,
                    kind: self.kinds.number(&format!("TCP port {}", connection.port), MAX_NAMES),
                    src,
                    dest,
                    fate: IN_FLIGHT,
                });
            }
            ConnectionEvent::Delivered { from, bytes } => {
                self.end_writes(at, (index, from), bytes.into(), DELIVERED);
            }
            ConnectionEvent::Reset { .. } | ConnectionEvent::Refused => {
                let fate = self.fate(&DropReason::Disconnected);
                for side in Side::BOTH {
                    self.end_writes(at, (index, side), u64::MAX, fate);
                }
            }
            ConnectionEvent::TimedOut { side } => {
                let fate = self.fate(&DropReason::Disconnected);
                self.end_writes(at, (index, side), u64::MAX, fate);
            }
            _ => {}
        }
    }

    /// Drops the writes that never arrived on connections that ended well before the journal did.
    /// Data for a socket that is already closed has no event of its own.
    pub(super) fn drop_stranded_writes(&mut self) {
        const MARGIN_NS: u64 = 1_000_000_000;
        let mut stranded = Vec::new();
        for ((index, _), writes) in std::mem::take(&mut self.tcp.pending) {
            let summary = &self.tcp.connections.summaries()[index];
            let is_held = summary.holds.last().is_some_and(|(_, end)| end.is_none());
            let ended = summary.ended.map(|(at, _)| at);
            let ended =
                ended.filter(|at| !is_held && at.world_time.as_ns() + MARGIN_NS < self.end_ns);
            stranded.extend(writes.into_iter().filter_map(|(row, _)| Some((row, ended?))));
        }
        for (row, at) in stranded {
            let fate = self.fate(&DropReason::Disconnected);
            let write = &mut self.messages[row];
            write.fate = fate;
            write.end_ns = write.sent_ns.max(at.world_time.as_ns());
            write.end_order = write.sent_order.max(to_u32(at.sequence));
        }
    }

    /// Gives the next bytes of one direction a fate. A write ends with its last byte.
    fn end_writes(&mut self, at: Position, direction: (usize, Side), mut bytes: u64, fate: u8) {
        let Some(pending) = self.tcp.pending.get_mut(&direction) else { return };
        while let Some((row, missing)) = pending.front_mut() {
            let Some(rest) = bytes.checked_sub(u64::from(*missing)) else {
                *missing -= to_u32(bytes);
                return;
            };
            let (end_ns, end_order) = (at.world_time.as_ns(), to_u32(at.sequence));
            self.messages[*row] = Message { fate, end_ns, end_order, ..self.messages[*row] };
            bytes = rest;
            pending.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_node::Time;
    use glomers_world::ResetCause;
    use glomers_world::journal::{Entry, Extension, Record};

    use super::super::FIRST_REASON;
    use super::*;

    const FROM: Side = Side::Acceptor;

    fn sent(bytes: u32) -> ConnectionEvent {
        ConnectionEvent::Sent { from: FROM, bytes, hash: 0 }
    }

    /// The size, sender, end time and fate of each row, for events that are a nanosecond apart in a
    /// journal that ends at `end_ns`.
    fn rows(events: &[ConnectionEvent], end_ns: u64) -> Vec<(u32, u16, u64, u8)> {
        let connection = Connection::new(9, ("n0".into(), 300), ("n1".into(), 80));
        let records = (0..).zip(events.iter().copied()).map(|(sequence, event)| {
            let entry =
                Entry::UserRecord(Extension::Connection(connection.clone(), event).encode());
            Record { sequence, time: Time::from_ns(sequence), entry }
        });
        let mut columns = Columns { end_ns, ..Columns::default() };
        glomers_trace::read(records).for_each(|event| columns.observe(&event));
        columns.drop_stranded_writes();
        columns.messages.iter().map(|row| (row.bytes, row.src, row.end_ns, row.fate)).collect()
    }

    #[test]
    fn a_write_arrives_with_its_last_byte_or_is_dropped_with_its_connection() {
        let delivered = |bytes| ConnectionEvent::Delivered { from: FROM, bytes };
        let reset = ConnectionEvent::Reset { cause: ResetCause::Fault };
        let events =
            [ConnectionEvent::Opened, sent(5), sent(3), sent(4), delivered(2), delivered(7), reset];
        let expected = [(5, 1, 5, DELIVERED), (3, 1, 5, DELIVERED), (4, 1, 6, FIRST_REASON)];
        assert_eq!(rows(&events, 0), expected);
    }

    #[test]
    fn a_write_to_a_closed_socket_is_not_in_flight_forever() {
        let [first, second] = Side::BOTH.map(|from| ConnectionEvent::Closed { from });
        let events = [ConnectionEvent::Opened, first, sent(5), second];
        assert_eq!(rows(&events, 10), [(5, 1, 0, IN_FLIGHT)]);
        assert_eq!(rows(&events, 5_000_000_000), [(5, 1, 3, FIRST_REASON)]);
    }
}
