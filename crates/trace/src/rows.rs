//! The timeline of a run: logs, traffic, faults and exits as one kind of row, on one clock.
//! Reports, pages and `glomers logs` all select from it.
//!
//! Log lines are not in the journal, so they are merged with it by time. Within one microsecond, a
//! host's lines follow what it received, and precede what it sent.
//!
//! - `events`: the rows of the journal; `payloads`: the content of its traffic.
//! - `requests`: the names and the retries of requests.
//! - `logs`: the rows of log files; `log_text`: the message within a line.
//! - `comparison`: what differs from the same run without faults.

mod comparison;
mod events;
pub mod log_text;
mod logs;
mod payloads;
mod requests;

use std::iter;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_protocol::text::{count, escape};
use glomers_wire::commit_name;
use glomers_world::journal::Record;
use glomers_world::{Frame, Secrets, Stacks};

pub use self::comparison::Differences;
use self::events::Events;
use self::logs::Logs;
pub use self::logs::{Log, restamp};
pub use self::payloads::Payloads;
use crate::Reader;

/// A host's rows in this time before a fault show what the fault has interrupted.
pub const RECENT_US: i64 = 2_000_000;

/// One line of a timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The time on the history's clock, which is negative during startup. Logs have none in real
    /// time.
    pub time_us: Option<i64>,
    /// The number of its record in the journal, or else that of the next row that has one.
    pub sequence: u64,
    /// What the row is.
    pub kind: RowKind,
    /// The host that it is about, or the sender.
    pub host: Option<NodeId>,
    /// The receiver.
    pub peer: Option<NodeId>,
    /// One line, escaped for a terminal.
    pub text: String,
    /// The size of the data that `text` shows, if it is from a socket. It may hold passwords.
    pub payload_bytes: Option<u64>,
    /// What its payload is called, in a run with a test program.
    pub name: Option<Name>,
    /// How it differs from the run without faults.
    pub mark: Option<Mark>,
    /// The stack of a request's sender, or that of a logged error. Empty if it is unknown.
    pub frames: Vec<Frame>,
}

/// What a request or a reply is called.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Name {
    /// A request in a known protocol. Its name has no data.
    Decoded(String),
    /// The first words of any other request. All but the first may be data.
    FirstWords(String),
    /// The status of a reply of HTTP.
    Status(u16),
}

/// What a [`Row`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RowKind {
    /// A line that a program printed.
    Log,
    /// A datagram, a write by the side that opened a connection, or a message that is not a reply.
    Request,
    /// A write by the other side, or a reply to a message.
    Reply,
    /// Traffic that was refused, held, lost or reset.
    Connection,
    /// The start of a fault.
    Fault,
    /// The end of a fault, or a restart.
    Recovery,
    /// A program that ended by itself.
    Exit,
    /// The start or the end of an execution of a test program.
    Operation,
    /// A sentence about a limit that the timeline reaches here.
    Notice,
}

/// How a [`Row`] differs from the same run without faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// The other run does not have the row at this point.
    Added,
    /// The row is added, and equals one from just before a fault.
    Repeated,
    /// Only the other run has the row.
    Missing,
    /// The row is missing, and no later row of its host is like it. The other run has this many.
    Stopped(usize),
}

/// What a run has recorded besides its journal.
#[derive(Default)]
pub struct RowSources<'a> {
    /// The [`origin`] of the history's clock.
    pub origin: Time,
    /// The logs of the hosts.
    pub logs: Vec<Log<'a>>,
    /// The content of the traffic.
    pub payloads: Payloads<'a>,
    /// The stacks of the threads that have sent requests.
    pub stacks: Stacks,
    /// The credentials that the name of a request must not have.
    pub secrets: Secrets,
    /// Whether the operations are executions of a test program.
    pub has_test: bool,
    /// Whether JSON messages get rows.
    pub has_messages: bool,
}

/// When the first operation could start, on the world's clock. Zero if there is no operation.
pub fn origin(records: &mut dyn Iterator<Item = Record>) -> Time {
    let mut reader = Reader::without_fates();
    records.map(|record| reader.read(record)).find_map(|event| event?.origin).unwrap_or_default()
}

/// The rows of a run, in order. Holds one line per log, however long the run is.
pub fn read<'a>(
    records: &'a mut dyn Iterator<Item = Record>,
    mut sources: RowSources<'a>,
) -> impl Iterator<Item = Row> + 'a {
    let mut logs = Logs::new(std::mem::take(&mut sources.logs), sources.origin);
    let mut events = Events::new(records, sources).peekable();
    iter::from_fn(move || match events.peek() {
        Some((row, author)) => {
            logs.next_before(row, author.as_ref()).or_else(|| Some(events.next()?.0))
        }
        None => logs.next(),
    })
}

/// A time, rounded as in log files.
pub fn microseconds(time: Time) -> i64 {
    (time.as_ns().saturating_add(500) / 1_000).cast_signed()
}

impl Row {
    pub fn new(kind: RowKind, host: Option<NodeId>, text: String) -> Self {
        Self {
            time_us: None,
            sequence: u64::MAX,
            kind,
            host,
            peer: None,
            text,
            payload_bytes: None,
            name: None,
            mark: None,
            frames: Vec::new(),
        }
    }

    /// The row for sharing, with the name or the size of its payload instead of the content.
    #[must_use]
    pub fn without_payload(self) -> Self {
        Self { text: self.public_text(), ..self }
    }

    /// Its text without the content of a payload.
    pub fn public_text(&self) -> String {
        match (&self.name, self.payload_bytes) {
            (Some(Name::Decoded(name)), _) => escape(&commit_name::label(name)).into_owned(),
            (Some(Name::FirstWords(words)), _) => {
                escape(words.split(' ').next().unwrap_or_default()).into_owned()
            }
            (Some(Name::Status(status)), _) => format!("status {status}"),
            (None, Some(bytes)) => count(bytes, "byte"),
            (None, None) => self.text.clone(),
        }
    }
}

impl RowKind {
    /// Whether rows of this kind are about the network.
    pub fn is_traffic(self) -> bool {
        matches!(self, Self::Request | Self::Reply | Self::Connection)
    }

    /// The kind in one word.
    pub fn name(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Request => "request",
            Self::Reply => "reply",
            Self::Connection => "connection",
            Self::Fault => "fault",
            Self::Recovery => "recovery",
            Self::Exit => "exit",
            Self::Operation => "operation",
            Self::Notice => "notice",
        }
    }
}

impl Mark {
    /// The mark in one word.
    pub fn name(self) -> &'static str {
        match self {
            Self::Added => "added",
            Self::Repeated => "repeated",
            Self::Missing => "missing",
            Self::Stopped(_) => "stopped",
        }
    }

    /// Whether the row is from the other run, and did not happen in this one.
    pub fn is_absent(self) -> bool {
        matches!(self, Self::Missing | Self::Stopped(_))
    }
}
