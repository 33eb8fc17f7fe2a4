//! Protocol violations, described so that the node's author can fix them.

mod text;

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use glomers_node::NodeId;
use glomers_protocol::EnvelopeError;
use glomers_protocol::text::excerpt;

use crate::stuck_thread::StuckThread;

/// How much of an offending line is kept, in characters.
pub(crate) const EXCERPT_CHARS: usize = 240;
/// How many violations of one node are kept. After that only the first of each new kind is kept;
/// the rest are counted.
const KEPT_PER_NODE: usize = 32;

/// A node broke the protocol. It stays connected, and its later valid messages are delivered.
///
/// All text in it is escaped and shortened: it can be printed on a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProtocolViolation {
    /// The node.
    pub node: NodeId,
    /// Which line of its standard output it was, from 1; `None` if no line is at fault.
    pub line_number: Option<u64>,
    /// The line, shortened and escaped.
    pub line: Option<String>,
    /// The rule that was broken.
    pub kind: ViolationKind,
}

/// A rule of the protocol that a node broke.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ViolationKind {
    /// A line is not UTF-8.
    NotUtf8,
    /// A line is not a message; the text says what was expected.
    NotAMessage(String),
    /// A line is a JSON object but not a message: a key is missing or has the wrong type. The text
    /// says which.
    MalformedMessage(String),
    /// A line's `dest` names no host.
    UnknownDestination {
        /// The unknown name.
        dest: String,
    },
    /// A service cannot answer a message of the node.
    UnanswerableRequest {
        /// The service.
        service: String,
        /// The reason.
        reason: String,
    },
    /// A line was too long, and was discarded.
    LineTooLong {
        /// The longest line that is read, in bytes.
        limit_bytes: usize,
    },
    /// The node's input buffer is full, so messages to it are dropped.
    InputOverflow {
        /// The size of the buffer, in bytes.
        limit_bytes: usize,
    },
    /// Too many messages are in flight to one host, so further ones are dropped.
    NetworkOverflow {
        /// The host to which they go.
        dest: String,
        /// The limit, in bytes.
        limit_bytes: usize,
    },
    /// The node closed its standard output but is still running.
    OutputClosed,
    /// The node closed its standard input but is still running.
    InputClosed,
    /// The node printed a complete message without a newline, and then nothing for a second.
    MissingNewline,
    /// The node ended in the middle of a line.
    UnfinishedLine,
    /// The node's log has reached its limit; further output is discarded.
    LogFull {
        /// The longest log that is kept, in bytes.
        limit_bytes: u64,
    },
    /// The node's log can't be written.
    LogUnwritable {
        /// The system's error.
        reason: String,
    },
    /// Under virtual time, the node computed or printed without ever waiting, and was killed.
    Restless {
        /// What it did, as a sentence without a final period.
        reason: String,
    },
    /// Under virtual time, the node exceeded [`Limits::cpu_time`](crate::Limits::cpu_time), and was
    /// killed.
    CpuLimit {
        /// The limit that applied.
        limit: Duration,
    },
    /// Under virtual time, the node was in a loop that is proven never to end, and was killed.
    EndlessLoop,
    /// Under virtual time, a thread of the node spun for the whole wait of a request that timed
    /// out, and the node printed nothing. The node was killed.
    #[non_exhaustive]
    Spinning {
        /// For how much virtual time it had spun.
        duration: Duration,
    },
    /// The node was the busiest sender in a [`MessageStorm`](crate::MessageStorm).
    EndlessExchange {
        /// How many messages they had sent in the current second.
        message_count: u64,
    },
}

impl ProtocolViolation {
    pub(crate) fn new(node: NodeId, kind: ViolationKind) -> Self {
        Self { node, line_number: None, line: None, kind }
    }

    pub(crate) fn of_line(
        node: NodeId,
        line_number: u64,
        line: &[u8],
        kind: ViolationKind,
    ) -> Self {
        Self {
            node,
            line_number: Some(line_number),
            line: Some(excerpt(line, EXCERPT_CHARS)),
            kind,
        }
    }
}

impl From<EnvelopeError> for ViolationKind {
    fn from(error: EnvelopeError) -> Self {
        let reason = excerpt(error.to_string().as_bytes(), EXCERPT_CHARS);
        match error {
            EnvelopeError::NotJson { .. } | EnvelopeError::NotAnObject { .. } => {
                Self::NotAMessage(reason)
            }
            EnvelopeError::MissingKey { .. }
            | EnvelopeError::WrongType { .. }
            | EnvelopeError::Malformed { .. } => Self::MalformedMessage(reason),
        }
    }
}

impl ViolationKind {
    /// Whether this is only a warning: the node may be correct, and Maelstrom accepts it.
    pub fn is_warning(&self) -> bool {
        matches!(
            self,
            Self::LogFull { .. } | Self::LogUnwritable { .. } | Self::UnanswerableRequest { .. }
        )
    }

    /// Whether the node was killed because it kept the CPU busy.
    pub fn is_loop(&self) -> bool {
        matches!(self, Self::CpuLimit { .. } | Self::EndlessLoop | Self::Spinning { .. })
    }

    /// Whether messages are dropped because too many wait for a host. This is reported once per
    /// node; the number of dropped messages is in [`ProtocolViolations::dropped_count`].
    pub fn is_overflow(&self) -> bool {
        matches!(self, Self::InputOverflow { .. } | Self::NetworkOverflow { .. })
    }

    pub(crate) fn name_too_long(name_bytes: usize, limit_bytes: usize) -> Self {
        Self::NotAMessage(format!("`src` has {name_bytes} bytes; a name has at most {limit_bytes}"))
    }

    pub(crate) fn unanswerable_request(service: &str, reason: &str) -> Self {
        Self::UnanswerableRequest {
            service: excerpt(service.as_bytes(), EXCERPT_CHARS),
            reason: excerpt(reason.as_bytes(), EXCERPT_CHARS),
        }
    }

    pub(crate) fn unknown_destination(dest: &str) -> Self {
        Self::UnknownDestination { dest: excerpt(dest.as_bytes(), EXCERPT_CHARS) }
    }
}

/// The protocol violations of a run: the first few of each node, and how many there were.
///
/// For each node, the first 32 and the first of each kind are kept, each with at most 240
/// characters of the offending line.
#[derive(Debug, Clone, Default)]
pub struct ProtocolViolations {
    kept: Vec<ProtocolViolation>,
    count_by_node: BTreeMap<NodeId, u64>,
    busy_threads: BTreeMap<NodeId, StuckThread>,
    dropped_count: u64,
}

impl ProtocolViolations {
    /// The violations that were kept, in the order in which they happened.
    pub fn kept(&self) -> &[ProtocolViolation] {
        &self.kept
    }

    /// How many violations each node committed, kept or not, without
    /// [warnings](ViolationKind::is_warning). Nodes without any are absent.
    pub fn count_by_node(&self) -> &BTreeMap<NodeId, u64> {
        &self.count_by_node
    }

    /// How many messages were dropped because too many waited for their receiver, even if it was
    /// paused.
    pub fn dropped_count(&self) -> u64 {
        self.dropped_count
    }

    /// The thread that was busy when a node was killed [in a loop](ViolationKind::is_loop).
    pub fn busy_thread(&self, node: &NodeId) -> Option<&StuckThread> {
        self.busy_threads.get(node)
    }

    /// Whether there were no violations and no warnings.
    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// Counts a node's violation. Returns whether to keep it.
    pub(crate) fn count(&mut self, node: &NodeId, kind: &ViolationKind) -> bool {
        let is_like = |known: &ProtocolViolation| {
            known.node == *node && mem::discriminant(&known.kind) == mem::discriminant(kind)
        };
        if kind.is_overflow() && self.kept.iter().any(is_like) {
            return false;
        }
        if kind.is_warning() {
            return self.kept.iter().filter(|known| is_like(known)).count() < KEPT_PER_NODE;
        }
        if !self.count_by_node.contains_key(node) {
            self.count_by_node.insert(node.clone(), 0);
        }
        let count = self.count_by_node.get_mut(node).expect("it was inserted just now");
        *count += 1;
        *count <= KEPT_PER_NODE as u64 || !self.kept.iter().any(is_like)
    }

    pub(crate) fn keep_busy_thread(&mut self, node: &NodeId, thread: StuckThread) {
        self.busy_threads.entry(node.clone()).or_insert(thread);
    }

    pub(crate) fn count_dropped(&mut self) {
        self.dropped_count += 1;
    }

    pub(crate) fn keep(&mut self, violation: ProtocolViolation) -> &ProtocolViolation {
        self.kept.push(violation);
        &self.kept[self.kept.len() - 1]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_violations_of_a_node_and_of_each_kind_are_kept() {
        let mut violations = ProtocolViolations::default();
        let node = NodeId::from("n1");
        let mut break_rule = |kind: ViolationKind| {
            if violations.count(&node, &kind) {
                violations.keep(ProtocolViolation::new(node.clone(), kind));
            }
        };
        (0..1000).for_each(|_| break_rule(ViolationKind::NotUtf8));
        (0..1000).for_each(|_| break_rule(ViolationKind::OutputClosed));
        assert_eq!(
            (violations.kept().len(), violations.count_by_node()[&node]),
            (KEPT_PER_NODE + 1, 2000)
        );
        assert!(violations.count(&NodeId::from("n2"), &ViolationKind::NotUtf8));
    }

    #[test]
    fn warnings_are_kept_but_not_counted() {
        let mut violations = ProtocolViolations::default();
        assert!(violations.count(&NodeId::from("n1"), &ViolationKind::LogFull { limit_bytes: 1 }));
        assert!(violations.count_by_node().is_empty());
    }
}
