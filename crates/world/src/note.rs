//! Notes on legal but unusual behavior of nodes, each reported once.

use std::fmt;
use std::net::SocketAddrV4;

use glomers_node::NodeId;
use glomers_protocol::text::{escape, excerpt, grouped, node_or_host};

/// How much of a claimed name is kept, in characters.
const NAME_CHARS: usize = 80;

/// Behavior that breaks no rule, but that the node's author should know about. Each node gets each
/// kind of note once.
///
/// All text in it is escaped and shortened: it can be printed on a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Note {
    /// The node.
    pub node: NodeId,
    /// What it did.
    pub kind: NoteKind,
}

/// The kind of a [`Note`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoteKind {
    /// The node sent a message whose `src` is not its own name.
    ForeignSource {
        /// The name, shortened.
        claimed: String,
    },
    /// Under virtual time, the node did something that the clock or the seed doesn't control.
    Lockstep {
        /// A description, as a sentence that calls the node "it".
        notice: String,
    },
    /// Under virtual time, the node woke up very often by itself.
    BusyTimer {
        /// Wake-ups per second of virtual time.
        per_s: u64,
    },
    /// The node exited after a fault had made one of its syncs or writes fail, and was restarted.
    ExitAfterFailedSync,
    /// The node never did what a statement of a fault script was waiting for.
    UnmetTrigger {
        /// The statement.
        statement: String,
    },
    /// The node refused a connection, because it listens on that port only at a loopback address.
    LoopbackListener {
        /// The address on which it listens.
        address: SocketAddrV4,
    },
    /// The node showed a state that is not in the journal.
    IgnoredState {
        /// Why, as a clause that calls the state "it".
        reason: String,
    },
}

impl NoteKind {
    pub(crate) fn foreign_source(claimed: &str) -> Self {
        Self::ForeignSource { claimed: excerpt(claimed.as_bytes(), NAME_CHARS) }
    }
}

impl fmt::Display for Note {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = format!("{} {}", node_or_host(self.node.as_str()), escape(self.node.as_str()));
        match &self.kind {
            NoteKind::Lockstep { notice } => {
                write!(formatter, "{node} under virtual time: {}.", escape(notice))
            }
            NoteKind::BusyTimer { per_s } => write!(
                formatter,
                "{node} woke up {} times per virtual second while it was idle, which slows \
                 the run. It is polling, or has a timer shorter than a millisecond.",
                grouped(*per_s)
            ),
            NoteKind::IgnoredState { reason } => {
                write!(formatter, "{node} showed a state that was not recorded: {reason}.")
            }
            NoteKind::LoopbackListener { address } => write!(
                formatter,
                "{node} refused a connection, because it listens on {address}, which other \
                 hosts can't reach. Make it listen on 0.0.0.0, or on `{{ip}}` in a cluster file."
            ),
            NoteKind::ExitAfterFailedSync => write!(
                formatter,
                "{node} exited after an injected failure of its disk, which is allowed, and \
                 was restarted."
            ),
            NoteKind::UnmetTrigger { statement } => write!(
                formatter,
                "{node} never triggered `{}`, so that statement had no effect.",
                escape(statement)
            ),
            NoteKind::ForeignSource { claimed } => write!(
                formatter,
                "{node} sent a message whose `src` is \"{claimed}\", not its own name. This \
                 is allowed, for example to forward a client's request. Otherwise, check that \
                 replies swap `src` and `dest`."
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_made_up_name_is_escaped_and_shortened() {
        let kind = NoteKind::foreign_source(&"\u{9b}\u{202e}c1".repeat(1 << 16));
        let text = Note { node: NodeId::from("n0"), kind }.to_string();
        assert!(text.starts_with(r#"Node n0 sent a message whose `src` is "\u{9b}\u{202e}c1"#));
        assert_eq!(escape(&text), text);
        assert!(text.len() < 1_500, "{} bytes", text.len());
    }
}
