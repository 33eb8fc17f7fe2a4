//! Turns records into events. This is the only place that matches on the journal's entries.

use std::sync::{Arc, OnceLock};

use glomers_check::Operation;
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_run::operation_record;
use glomers_world::HostRole;
use glomers_world::journal::{Entry, Extension, Record};
use rustc_hash::FxHashMap;

use crate::event::{Conflict, Event, EventKind, HostEvent};
use crate::fates::Fates;
use crate::message::{Message, Position};

/// How much of a journal is buffered while searching for the first operation, in bytes.
const MAX_LOOKAHEAD_BYTES: usize = 16 << 20;

/// The events of a journal.
pub fn read(records: impl IntoIterator<Item = Record>) -> impl Iterator<Item = Event> {
    Reader::default().events(records)
}

/// Reads the records of one journal, in order.
#[derive(Debug, Default)]
pub struct Reader {
    origin: Option<Time>,
    /// The roles of all hosts, except for clients that are recognizable by name.
    roles: FxHashMap<NodeId, HostRole>,
    /// The index of the invocation in the previous record, if there was one.
    invocation: Option<u64>,
    fates: Fates,
    ignores_fates: bool,
}

impl Reader {
    /// A reader that skips all deliveries and drops, and therefore holds no messages.
    pub fn without_fates() -> Self {
        Self { ignores_fates: true, ..Self::default() }
    }

    /// Whether a record is the sending of a message. This is cheaper than reading it.
    pub fn is_sending(record: &Record) -> bool {
        matches!(record.entry, Entry::Sent { .. })
    }

    /// The events of a journal. Looks ahead for the first operation, so that the events before it
    /// also have their times on the history's clock.
    pub fn events(
        mut self,
        records: impl IntoIterator<Item = Record>,
    ) -> impl Iterator<Item = Event> {
        let mut records = records.into_iter().fuse();
        let (mut early, mut bytes) = (Vec::new(), 0);
        while self.origin.is_none()
            && bytes < MAX_LOOKAHEAD_BYTES
            && let Some(record) = records.next()
        {
            bytes += size_of::<Record>();
            if let Entry::Sent { body, .. } = &record.entry {
                bytes += body.len();
            } else if let Some(Ok(operation)) = operation_record::read(&record) {
                self.find_origin(record.time, &operation);
            }
            early.push(record);
        }
        early.into_iter().chain(records).filter_map(move |record| self.read(record))
    }

    /// Reads the next record. `None` if it is about a message that the reader does not hold.
    pub fn read(&mut self, Record { sequence, time, entry }: Record) -> Option<Event> {
        let invocation = self.invocation.take();
        let kind = match entry {
            Entry::Sent { message: number, src, claimed_src, dest, body } => {
                let message = Arc::new(Message {
                    number,
                    sent: self.position(sequence, time),
                    roles: [&src, &dest].map(|host| self.role(host)),
                    invocation: invocation.filter(|_| src.is_client()),
                    src,
                    claimed_src,
                    dest,
                    body,
                    header: OnceLock::new(),
                });
                if !self.ignores_fates {
                    self.fates.sent(&message);
                }
                EventKind::Sent(message)
            }
            Entry::Delivered { message } => self.fates.ended(message, None)?,
            Entry::Dropped { message, reason } => self.fates.ended(message, Some(reason))?,
            Entry::UserRecord(bytes) if Extension::is_tagged(&bytes) => {
                match Extension::decode(&bytes)? {
                    Extension::Connection(connection, event) => {
                        EventKind::Connection(Arc::new(connection), event)
                    }
                    Extension::Datagram(datagram, event) => {
                        EventKind::Datagram(Box::new(datagram), event)
                    }
                    Extension::State(node, state) => EventKind::State(node, state),
                    Extension::Conflict { first_node, first_sequence, interval_ns, reports } => {
                        let first_time = Time::from_ns(time.as_ns().saturating_sub(interval_ns));
                        let first_at = self.position(first_sequence, first_time);
                        EventKind::Conflict(Box::new(Conflict { first_node, first_at, reports }))
                    }
                    _ => return None,
                }
            }
            Entry::UserRecord(bytes) => match operation_record::decode(sequence, &bytes) {
                Ok(operation) => {
                    self.find_origin(time, &operation);
                    self.invocation = operation.is_invoke().then_some(operation.index);
                    EventKind::Operation(operation)
                }
                Err(error) => EventKind::Undecodable(error),
            },
            Entry::RuleInstalled { rule, description } => {
                EventKind::RuleInstalled(rule, description)
            }
            Entry::RuleRemoved { rule } => EventKind::RuleRemoved(rule),
            Entry::HostAdded { host, role } => {
                if self.role(&host) != Some(role) {
                    self.roles.insert(host.clone(), role);
                }
                EventKind::Host(host, HostEvent::Added(role))
            }
            Entry::HostRemoved { host } => EventKind::Host(host, HostEvent::Removed),
            Entry::HostKilled { host } => EventKind::Host(host, HostEvent::Killed),
            Entry::HostPaused { host } => EventKind::Host(host, HostEvent::Paused),
            Entry::HostResumed { host } => EventKind::Host(host, HostEvent::Resumed),
            Entry::ProcessExited { host, status } => {
                EventKind::Host(host, HostEvent::Exited(status))
            }
            Entry::ProtocolViolation { host, text } => {
                EventKind::Host(host, HostEvent::Violation(text))
            }
            Entry::Note { host, text } => EventKind::Host(host, HostEvent::Note(text)),
            Entry::Assertion { host, text } => EventKind::Host(host, HostEvent::Assertion(text)),
        };
        Some(Event { position: self.position(sequence, time), origin: self.origin, kind })
    }

    /// The first operation has a time on both clocks, so their difference is the origin.
    fn find_origin(&mut self, time: Time, operation: &Operation) {
        self.origin.get_or_insert(Time::from_ns(time.as_ns().saturating_sub(operation.time_ns)));
    }

    fn position(&self, sequence: u64, world_time: Time) -> Position {
        let time = Time::ZERO + world_time.since(self.origin.unwrap_or(Time::ZERO));
        Position { sequence, time, world_time }
    }

    fn role(&self, host: &NodeId) -> Option<HostRole> {
        self.roles.get(host).copied().or_else(|| host.is_client().then_some(HostRole::Client))
    }
}
