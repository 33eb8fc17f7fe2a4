//! The records of a run: the journal, protocol violations, notes, assertions and states, and the
//! watchers of messages, logs, connections and datagrams.

use std::borrow::Cow;
use std::time::Duration;

use glomers_lockstep::frames::Frame;
use glomers_node::Time;
use glomers_node::sans_io::{Agreements, KeyedValue, Report};
use glomers_protocol::NodeId;

use crate::Side;
use crate::connection::{Connection, ConnectionEvent};
use crate::datagram::{Datagram, DatagramEvent, DatagramStatistics};
use crate::journal::{Extension, Journal, JournalWriter, Name, WireEntry};
use crate::log_line::LogLine;
use crate::message_event::{MessageEnd, MessageEvent, Watcher};
use crate::model_limit::ModelLimit;
use crate::network::{Addressee, ConnectionStatistics, DropReason, Endpoint, Message, Trace};
use crate::note::{Note, NoteKind};
use crate::options::Limits;
use crate::program::{Line, LineSplitter};
use crate::properties::Properties;
use crate::stacks::StackRecorder;
use crate::states::States;
use crate::traffic::TrafficMeter;
use crate::violation::{ProtocolViolation, ProtocolViolations, ViolationKind};

/// The data of a write or a datagram from one host to another.
#[derive(Debug, Clone, Copy)]
pub struct Payload<'a> {
    /// When it was sent.
    pub time: Time,
    /// The sender.
    pub src: &'a NodeId,
    /// The receiver.
    pub dest: &'a NodeId,
    /// The number of its connection, and the sender's side. `None` for a datagram.
    pub connection: Option<(u64, Side)>,
    /// The bytes, which may be anything.
    pub data: &'a [u8],
    /// The stack of the thread that has sent it. Empty unless stacks are recorded.
    pub stack: &'a [Frame],
}

type PayloadWatcher = Box<dyn FnMut(&Payload<'_>)>;
type LogWatcher = Box<dyn FnMut(&LogLine<'_>)>;
type ConnectionWatcher = Box<dyn FnMut(Time, &Connection, &ConnectionEvent)>;
type DatagramWatcher = Box<dyn FnMut(Time, &Datagram, &DatagramEvent)>;

pub(crate) struct Records {
    pub(crate) journal: JournalWriter,
    pub(crate) violations: ProtocolViolations,
    pub(crate) notes: Vec<Note>,
    pub(crate) model_limits: Vec<ModelLimit>,
    pub(crate) properties: Properties,
    pub(crate) comparisons: Comparisons,
    pub(crate) states: States,
    pub(crate) traffic: TrafficMeter,
    pub(crate) watchers: Vec<Watcher>,
    pub(crate) log_watchers: Vec<LogWatcher>,
    pub(crate) payload_watchers: Vec<PayloadWatcher>,
    pub(crate) connection_watchers: Vec<ConnectionWatcher>,
    pub(crate) connection_statistics: ConnectionStatistics,
    pub(crate) datagram_watchers: Vec<DatagramWatcher>,
    pub(crate) datagram_statistics: DatagramStatistics,
    /// `None` unless the caller has asked for stacks.
    pub(crate) stacks: Option<StackRecorder>,
    /// How long after the first operation the programs begin to read theirs.
    pub(crate) stack_delay: Duration,
    /// The limit on bytes in flight to one host, which the overflow violation quotes.
    pub(crate) in_flight_limit_bytes: usize,
}

/// The state of the assertions across nodes.
#[derive(Default)]
pub(crate) struct Comparisons {
    agreements: Agreements,
    /// The moment from which their times count, once it has come.
    pub(crate) origin: Option<Time>,
}

impl Records {
    pub(crate) fn new(journal: Journal, limits: Limits) -> Self {
        Self {
            journal: JournalWriter::new(journal),
            violations: ProtocolViolations::default(),
            notes: Vec::new(),
            model_limits: Vec::new(),
            properties: Properties::default(),
            comparisons: Comparisons::default(),
            states: States::default(),
            traffic: TrafficMeter::new(limits.messages_per_s),
            watchers: Vec::new(),
            log_watchers: Vec::new(),
            payload_watchers: Vec::new(),
            connection_watchers: Vec::new(),
            connection_statistics: ConnectionStatistics::default(),
            datagram_watchers: Vec::new(),
            datagram_statistics: DatagramStatistics::default(),
            stacks: None,
            stack_delay: Duration::ZERO,
            in_flight_limit_bytes: limits.input_bytes,
        }
    }

    /// Journals something that happened to a host, and returns the entry's number.
    pub(crate) fn host_entry<'a>(
        &mut self,
        now: Time,
        host: &'a Endpoint,
        entry: impl FnOnce(Name<'a>) -> WireEntry<'a>,
    ) -> u64 {
        let name = self.journal.host_name(host.host.0, host.id.as_str());
        self.journal.append(now, entry(name))
    }

    /// Counts a violation, with the number and text of the offending line, if any. Keeps and
    /// journals it if it is among the first of its node, or the first of its kind.
    pub(crate) fn violation(
        &mut self,
        now: Time,
        host: &Endpoint,
        kind: ViolationKind,
        line: Option<(u64, &[u8])>,
    ) {
        if !self.violations.count(&host.id, &kind) {
            return;
        }
        let violation = match line {
            None => ProtocolViolation::new(host.id.clone(), kind),
            Some((number, line)) => ProtocolViolation::of_line(host.id.clone(), number, line, kind),
        };
        let violation = self.violations.keep(violation);
        let text = format!("{violation:#}");
        self.host_entry(now, host, |host| WireEntry::ProtocolViolation { host, text: &text });
    }

    /// Keeps and journals a note, unless its node has one of that kind. Each lock-step notice
    /// and each trigger counts as its own kind.
    pub(crate) fn note(&mut self, now: Time, host: &Endpoint, kind: NoteKind) {
        let is_like = |note: &Note| match (&note.kind, &kind) {
            (NoteKind::Lockstep { notice: known }, NoteKind::Lockstep { notice }) => {
                known == notice
            }
            (NoteKind::UnmetTrigger { .. }, NoteKind::UnmetTrigger { .. }) => note.kind == kind,
            (known, kind) => std::mem::discriminant(known) == std::mem::discriminant(kind),
        };
        if self.notes.iter().any(|note| note.node == host.id && is_like(note)) {
            return;
        }
        let note = Note { node: host.id.clone(), kind };
        tracing::info!("{note}");
        let text = note.to_string();
        self.notes.push(note);
        self.host_entry(now, host, |host| WireEntry::Note { host, text: &text });
    }

    /// Keeps a limit and journals its note, unless the node has reached that limit before.
    pub(crate) fn model_limit(&mut self, host: &Endpoint, limit: ModelLimit) {
        let note = limit.note();
        if !self.notes.contains(&note) {
            self.note(limit.time, host, note.kind);
            self.model_limits.push(limit);
        }
    }

    /// Records a node's reports, and journals those that add anything new. Of several states, only
    /// the last counts.
    pub(crate) fn reports(&mut self, now: Time, host: &Endpoint, reports: Vec<Report>) {
        let mut state = None;
        for report in reports {
            let news = match report {
                Report::Assertion(assertion) => self.properties.observe(&host.id, &assertion),
                Report::Same(report) => self.compare(now, host, report),
                Report::Unreadable(reason) => self.properties.leave_unchecked(&host.id, &reason),
                Report::State(json) => {
                    state = Some(json);
                    None
                }
                _ => None,
            };
            if let Some(text) = news {
                self.host_entry(now, host, |host| WireEntry::Assertion { host, text: &text });
            }
        }
        let Some(state) = state else { return };
        let (changed, note) = self.states.update(host.host, state.get());
        if let Some(state) = changed {
            self.extension(now, &Extension::State(host.id.clone(), state.to_owned()));
        }
        if let Some(note) = note {
            self.note(now, host, note);
        }
    }

    fn extension(&mut self, now: Time, extension: &Extension) {
        self.journal.append(now, WireEntry::UserRecord(&extension.encode()));
    }

    pub(crate) fn connection(
        &mut self,
        now: Time,
        connection: &Connection,
        event: ConnectionEvent,
    ) {
        self.extension(now, &Extension::Connection(connection.clone(), event));
        self.connection_statistics.count(event);
        for watcher in &mut self.connection_watchers {
            watcher(now, connection, &event);
        }
    }

    /// Whether the programs must read their stacks. No report names a request of their startup.
    pub(crate) fn wants_stacks(&self, now: Time) -> bool {
        self.stacks.is_some()
            && self.comparisons.origin.is_some_and(|at| at + self.stack_delay <= now)
    }

    /// Keeps the stack of the thread that has caused the next record.
    pub(crate) fn stack(&mut self, frames: &[Frame]) {
        if let Some(stacks) = &self.stacks {
            stacks.add(self.journal.record_count(), frames);
        }
    }

    pub(crate) fn payload(&mut self, payload: &Payload<'_>) {
        self.payload_watchers.iter_mut().for_each(|watcher| watcher(payload));
    }

    pub(crate) fn datagram(&mut self, now: Time, datagram: &Datagram, event: DatagramEvent) {
        self.datagram_statistics.count(&event);
        for watcher in &mut self.datagram_watchers {
            watcher(now, datagram, &event);
        }
        self.extension(now, &Extension::Datagram(datagram.clone(), event));
    }

    /// Passes the lines that `chunk` completes to the watchers of logs.
    pub(crate) fn log(
        &mut self,
        time: Time,
        host: &Endpoint,
        lines: &mut LineSplitter,
        chunk: &[u8],
    ) {
        lines.split(
            chunk,
            |_, (Line::Whole(line) | Line::Unfinished(line) | Line::TooLong(line))| {
                if self.log_watchers.is_empty() {
                    return;
                }
                // Validation alone is several times as fast as the lossy conversion.
                let valid = str::from_utf8(line).map(Cow::Borrowed);
                let text = &valid.unwrap_or_else(|_| String::from_utf8_lossy(line));
                for watcher in &mut self.log_watchers {
                    watcher(&LogLine { time, host: host.host, node: &host.id, text });
                }
            },
        );
    }

    /// The name under which a host's messages are journaled.
    fn message_name<'a>(&mut self, host: &'a Endpoint) -> Name<'a> {
        match &host.alias {
            Some(alias) => self.journal.foreign_name(alias.as_str()),
            None => self.journal.host_name(host.host.0, host.id.as_str()),
        }
    }

    /// Compares a value of `assert_same` with the first one of its key. Returns a description if
    /// that adds anything new.
    fn compare(&mut self, now: Time, host: &Endpoint, report: KeyedValue) -> Option<String> {
        let Comparisons { agreements, origin } = &mut self.comparisons;
        let time = Time::ZERO + now.since(origin.unwrap_or(now));
        let sequence = self.journal.record_count().saturating_sub(1);
        let (sentence, disagreement) =
            self.properties.observe_same(agreements, &host.id, (time, sequence), report)?;
        if let Some(disagreement) = disagreement {
            let (first_node, first_time, first_sequence) = disagreement.first();
            let conflict = Extension::Conflict {
                first_node: first_node.clone(),
                first_sequence,
                interval_ns: time.as_ns().saturating_sub(first_time.as_ns()),
                reports: disagreement.reports(),
            };
            self.journal.append(now, WireEntry::UserRecord(&conflict.encode()));
        }
        Some(sentence)
    }

    fn notify_watchers(&mut self, end: MessageEnd, time: Time, message: &Message<'_>) {
        if self.watchers.is_empty() {
            return;
        }
        let Message { number, src, claimed_src, dest, body } = *message;
        // Watchers do not see messages to unknown hosts, which are reported as violations.
        let Addressee::Host(dest) = dest else { return };
        let (src, dest) = (src.name(), dest.name());
        for Watcher(watcher) in &mut self.watchers {
            watcher(&MessageEvent { end, time, message: number, src, claimed_src, dest, body });
        }
    }
}

impl Trace for Records {
    fn sent(&mut self, now: Time, message: &Message<'_>) {
        let Message { number, src, claimed_src, dest, body } = *message;
        let src_name = self.message_name(src);
        let dest_name = match dest {
            Addressee::Host(dest) => self.message_name(dest),
            Addressee::Unknown(name) => self.journal.foreign_name(name),
        };
        let entry = match claimed_src {
            None => WireEntry::Sent { message: number, src: src_name, dest: dest_name, body },
            Some(claimed_src) => WireEntry::SentAs {
                message: number,
                src: src_name,
                claimed_src,
                dest: dest_name,
                body,
            },
        };
        self.journal.append(now, entry);
        if let Addressee::Host(dest) = dest {
            self.traffic.count_sent(now, src, dest, body);
        }
        if let Some(claimed_src) = claimed_src {
            self.note(now, src, NoteKind::foreign_source(claimed_src));
        }
        self.notify_watchers(MessageEnd::Sent, now, message);
    }

    fn delivered(&mut self, now: Time, message: &Message<'_>) {
        self.journal.append(now, WireEntry::Delivered { message: message.number });
        if let Addressee::Host(dest) = message.dest {
            self.traffic.count_delivered(message.src, dest, message.body);
        }
        self.notify_watchers(MessageEnd::Delivered, now, message);
    }

    fn dropped(&mut self, now: Time, number: u64, reason: &DropReason) {
        self.traffic.count_dropped(reason);
        if *reason == DropReason::Overflow {
            self.violations.count_dropped();
        }
        self.journal
            .append(now, WireEntry::Dropped { message: number, reason: Cow::Borrowed(reason) });
    }

    fn overflowed(&mut self, now: Time, src: &Endpoint, dest: &Endpoint) {
        let (dest, limit_bytes) = (dest.id.to_string(), self.in_flight_limit_bytes);
        self.violation(now, src, ViolationKind::NetworkOverflow { dest, limit_bytes }, None);
    }
}
