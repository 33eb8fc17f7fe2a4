//! The rows of the journal's events.

use std::collections::BTreeSet;

use glomers_check::Operation;
use glomers_launcher::CHECK;
use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_protocol::text::{escape, excerpt};
use glomers_run::nemeses;
use glomers_workloads::test_program::completion::outcome;
use glomers_world::journal::Record;
use glomers_world::{
    Connection, ConnectionEvent, Datagram, DatagramEvent, HostRole, Payload, Side,
    keep_shared_callers,
};

use super::payloads::{self, SHOWN_BYTES};
use super::requests::Requests;
use super::{Name, Row, RowKind, RowSources, microseconds};
use crate::{ConnectionEnding, Event, EventKind, HostEvent, Message, Reader};

/// How much of a message's body is shown.
const BODY_CHARS: usize = 1_000;
/// How much of consecutive writes is kept.
const MAX_DECODED_BYTES: usize = 16 << 20;

/// Yields each row with its author: the host whose log lines of the same time precede the row.
pub(super) struct Events<'a> {
    records: &'a mut dyn Iterator<Item = Record>,
    reader: Reader,
    sources: RowSources<'a>,
    /// The event after the last write.
    peeked: Option<Event>,
    /// The nodes that have started.
    nodes: BTreeSet<NodeId>,
    /// The notice that follows the row at which the capture ends.
    notice: Option<Row>,
    /// `None` without a test program.
    requests: Option<Requests>,
}

impl Iterator for Events<'_> {
    type Item = (Row, Option<NodeId>);

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(notice) = self.notice.take() {
            return Some((notice, None));
        }
        loop {
            let (event, was_open) = (self.next_event()?, self.sources.payloads.is_open());
            let row = self.row(&event);
            if let Some(requests) = &mut self.requests {
                requests.observe(&event, row.as_ref());
            }
            let Some(row) = row else { continue };
            let time_us =
                microseconds(event.position.world_time) - microseconds(self.sources.origin);
            let timed =
                |row| Row { time_us: Some(time_us), sequence: event.position.sequence, ..row };
            if was_open && !self.sources.payloads.is_open() {
                let seconds = time_us as f64 / 1e6;
                let text =
                    format!("The capture was cut at {seconds:.3} s. Later traffic has only sizes.");
                self.notice = Some(timed(Row::new(RowKind::Notice, None, text)));
            }
            // A test that calls itself may log at once what has become of the reply.
            let is_own_reply =
                row.kind == RowKind::Reply && row.payload_bytes.is_some() && row.host == row.peer;
            let is_input = matches!(row.kind, RowKind::Connection | RowKind::Recovery)
                || is_own_reply
                || event.operation().is_some_and(Operation::is_invoke);
            let author = row.host.clone().filter(|_| !is_input);
            return Some((timed(row), author));
        }
    }
}

impl<'a> Events<'a> {
    pub(super) fn new(
        records: &'a mut dyn Iterator<Item = Record>,
        sources: RowSources<'a>,
    ) -> Self {
        let reader = if sources.has_messages { Reader::default() } else { Reader::without_fates() };
        let has_requests = glomers_world::HAS_SUPERVISOR && sources.has_test;
        let requests = has_requests.then(|| Requests::new(sources.secrets.clone()));
        Self {
            records,
            reader,
            sources,
            requests,
            peeked: None,
            nodes: BTreeSet::new(),
            notice: None,
        }
    }

    fn next_event(&mut self) -> Option<Event> {
        self.peeked.take().or_else(|| (&mut self.records).find_map(|it| self.reader.read(it)))
    }

    fn row(&mut self, event: &Event) -> Option<Row> {
        match &event.kind {
            EventKind::Host(host, change) => self.of_host(host, change),
            EventKind::RuleInstalled(_, text) => {
                Some(Row::new(RowKind::Fault, None, escape(text).into()))
            }
            EventKind::Operation(operation) if !operation.is_client() => end_of_fault(operation),
            EventKind::Operation(operation) => self.sources.has_test.then(|| execution(operation)),
            EventKind::Sent(message) => self.sources.has_messages.then(|| sent(message)),
            // A web page has no sockets, and this code would add to its download.
            _ if cfg!(target_family = "wasm") => None,
            &EventKind::Connection(ref connection, ConnectionEvent::Sent { from, bytes, .. }) => {
                Some(self.write(event, connection, from, bytes))
            }
            EventKind::Connection(connection, change) => of_connection(connection, *change),
            EventKind::Datagram(datagram, change) => self.of_datagram(event, datagram, change),
            _ => event.loss().map(|(message, reason)| {
                let row = sent(message);
                let text = format!("dropped ({}): {}", escape(&reason.to_string()), row.text);
                Row { kind: RowKind::Connection, text, ..row }
            }),
        }
    }

    fn of_host(&mut self, host: &NodeId, change: &HostEvent) -> Option<Row> {
        let (kind, text) = match change {
            HostEvent::Added(HostRole::Node) if !self.nodes.insert(host.clone()) => {
                (RowKind::Recovery, "restarts")
            }
            HostEvent::Killed => (RowKind::Fault, "is killed"),
            HostEvent::Paused => (RowKind::Fault, "is paused"),
            HostEvent::Resumed => (RowKind::Recovery, "resumes"),
            HostEvent::Exited(status) => (RowKind::Exit, status.as_str()),
            _ => return None,
        };
        Some(Row::new(kind, Some(host.clone()), escape(text).into()))
    }

    /// One row for a write and those that follow it at once, as a body follows its header.
    fn write(&mut self, first: &Event, connection: &Connection, from: Side, bytes: u32) -> Row {
        let (mut data, mut total, mut next) = (Vec::new(), 0, Some(bytes));
        let mut frames = self.sources.stacks.at(first.position.sequence);
        while let Some(bytes) = next {
            total += u64::from(bytes);
            data.extend(self.sources.payloads.take(bytes).unwrap_or_default());
            data.truncate(MAX_DECODED_BYTES);
            let event = self.next_event();
            next = event.as_ref().and_then(|event| match &event.kind {
                EventKind::Connection(other, ConnectionEvent::Sent { from: side, bytes, .. })
                    if (other.number, *side) == (connection.number, from)
                        && event.position.world_time == first.position.world_time =>
                {
                    let other = self.sources.stacks.at(event.position.sequence);
                    keep_shared_callers(&mut frames, &other);
                    Some(*bytes)
                }
                _ => None,
            });
            self.peeked = event.filter(|_| next.is_none());
        }
        let kind = if from == Side::Initiator { RowKind::Request } else { RowKind::Reply };
        let [src, dest] = [connection.host(from), connection.host(from.peer())];
        let text = payloads::describe(&data[..data.len().min(SHOWN_BYTES)], total);
        let mut row =
            Row { payload_bytes: Some(total), frames, ..between([src, dest], kind, text) };
        row.name = payloads::status(&data).filter(|_| kind == RowKind::Reply).map(Name::Status);
        // No stream can be decoded after a gap.
        self.requests.take_if(|_| data.len() as u64 != total);
        if let Some(requests) = &mut self.requests {
            let (time, connection) = (first.position.world_time, Some((connection.number, from)));
            requests.annotate(
                &mut row,
                &Payload { time, src, dest, connection, data: &data, stack: &[] },
            );
        }
        row
    }

    fn of_datagram(
        &mut self,
        event: &Event,
        datagram: &Datagram,
        change: &DatagramEvent,
    ) -> Option<Row> {
        let (hosts, bytes) = ([&datagram.src, &datagram.dest], u64::from(datagram.bytes));
        let text = match change {
            DatagramEvent::Sent => {
                let data = self.sources.payloads.take(datagram.bytes).unwrap_or_default();
                let row = between(hosts, RowKind::Request, payloads::describe(&data, bytes));
                let frames = self.sources.stacks.at(event.position.sequence);
                return Some(Row { payload_bytes: Some(bytes), frames, ..row });
            }
            DatagramEvent::Refused => format!("datagram to port {} refused", datagram.dest_port),
            DatagramEvent::Dropped(reason) => format!("datagram dropped: {reason}"),
            _ => return None,
        };
        Some(between(hosts, RowKind::Connection, escape(&text).into()))
    }
}

fn between([host, peer]: [&NodeId; 2], kind: RowKind, text: String) -> Row {
    Row { peer: Some(peer.clone()), ..Row::new(kind, Some(host.clone()), text) }
}

fn sent(message: &Message) -> Row {
    let kind = if message.in_reply_to().is_some() { RowKind::Reply } else { RowKind::Request };
    between([&message.src, &message.dest], kind, excerpt(message.body.as_bytes(), BODY_CHARS))
}

fn of_connection(connection: &Connection, change: ConnectionEvent) -> Option<Row> {
    let ended =
        |ending: ConnectionEnding| format!("connection to port {} {ending}", connection.port);
    let (from, text) = match change {
        ConnectionEvent::Refused => (Side::Initiator, ended(ConnectionEnding::Refused)),
        ConnectionEvent::Reset { cause } => {
            (Side::Initiator, ended(ConnectionEnding::Reset(cause)))
        }
        ConnectionEvent::TimedOut { side } => (side, ended(ConnectionEnding::TimedOut)),
        ConnectionEvent::Held { from } => (from, "data held by a fault".to_owned()),
        ConnectionEvent::Released { from } => (from, "data released".to_owned()),
        _ => return None,
    };
    Some(between([connection.host(from), connection.host(from.peer())], RowKind::Connection, text))
}

/// A reset has no duration, so its end gets no row.
fn end_of_fault(operation: &Operation) -> Option<Row> {
    let name = operation.f.strip_prefix("stop-")?;
    let text = nemeses::describe(operation).filter(|_| name != "reset")?;
    Some(Row::new(RowKind::Recovery, None, text))
}

fn execution(operation: &Operation) -> Row {
    let program = if operation.f == CHECK { "check" } else { "test" };
    let event = match (operation.is_invoke(), operation.is_ok()) {
        (true, _) => "starts",
        (_, true) => "passes",
        _ => outcome(operation).lines().next().unwrap_or_default(),
    };
    Row::new(RowKind::Operation, Some(TEST.into()), format!("the {program} {}", escape(event)))
}
