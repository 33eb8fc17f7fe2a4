//! UDP datagrams. Each copy of one is a row of the message columns, and is drawn like a message.

use glomers_trace::Position;
use glomers_world::{Datagram, DatagramEvent, DropReason};

use super::{Columns, DELIVERED, IN_FLIGHT, MAX_MESSAGES, MAX_NAMES, Message, NEVER, to_u32};

/// The number of a datagram's row, where a write has the index of its connection.
const NO_CONNECTION: u64 = u32::MAX as u64;

impl Columns {
    pub(super) fn datagram_event(
        &mut self,
        at: Position,
        datagram: &Datagram,
        event: &DatagramEvent,
    ) {
        let fate = match event {
            DatagramEvent::Sent => return self.datagram_sent(at, datagram),
            DatagramEvent::Delivered => DELIVERED,
            DatagramEvent::Refused => self.fate(&DropReason::Rule("closed port".to_owned())),
            DatagramEvent::Dropped(reason) => self.fate(reason),
            _ => return,
        };
        let Some(&row) = self.datagram_rows.get(&datagram.number) else { return };
        let (end_ns, end_order) = (at.world_time.as_ns(), to_u32(at.sequence));
        let ended = Message { fate, end_ns, end_order, ..self.messages[row] };
        if self.messages[row].fate == IN_FLIGHT {
            self.messages[row] = ended;
        } else if self.messages.len() < MAX_MESSAGES {
            self.messages.push(ended);
        } else {
            self.omitted.messages += 1;
        }
    }

    fn datagram_sent(&mut self, at: Position, datagram: &Datagram) {
        // A row without a size stands for a message.
        if self.messages.len() >= MAX_MESSAGES || datagram.bytes == 0 {
            self.omitted.messages += 1;
            return;
        }
        let [src, dest] =
            [&datagram.src, &datagram.dest].map(|host| self.hosts.number(host.as_str(), MAX_NAMES));
        self.datagram_rows.insert(datagram.number, self.messages.len());
        self.messages.push(Message {
            number: NO_CONNECTION,
            sent_ns: at.world_time.as_ns(),
            end_ns: 0,
            sent_order: to_u32(at.sequence),
            end_order: NEVER,
            bytes: datagram.bytes,
            kind: self.kinds.number(&format!("UDP port {}", datagram.dest_port), MAX_NAMES),
            src,
            dest,
            fate: IN_FLIGHT,
        });
    }
}

#[cfg(test)]
mod tests {
    use glomers_node::Time;
    use glomers_world::journal::{Entry, Extension, Record};

    use super::super::FIRST_REASON;
    use super::*;

    #[test]
    fn each_copy_of_a_datagram_has_a_row_with_its_fate() {
        let lost = DatagramEvent::Dropped(DropReason::Partition);
        let (sent, delivered) = (DatagramEvent::Sent, DatagramEvent::Delivered);
        let events = [(0, sent.clone()), (1, sent), (0, delivered), (0, lost)];
        let records = (0..).zip(events).map(|(sequence, (number, event))| {
            let datagram = Datagram::new(number, ("n0".into(), 300), ("n1".into(), 53), b"ping");
            let entry = Entry::UserRecord(Extension::Datagram(datagram, event).encode());
            Record { sequence, time: Time::from_ns(sequence), entry }
        });
        let mut columns = Columns::default();
        glomers_trace::read(records).for_each(|event| columns.observe(&event));
        let rows: Vec<_> =
            columns.messages.iter().map(|row| (row.sent_ns, row.end_ns, row.fate)).collect();
        assert_eq!(rows, [(0, 2, DELIVERED), (1, 0, IN_FLIGHT), (0, 3, FIRST_REASON)]);
    }
}
