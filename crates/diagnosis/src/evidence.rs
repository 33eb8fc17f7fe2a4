//! What a detector returns.

use std::ops::Range;

use glomers_check::Text;
use glomers_protocol::NodeId;
use serde::Serialize;

use crate::recording::Transfer;
use crate::step::Step;
use crate::values::ClientValue;

/// The kind of a piece of evidence. Unlike its sentence, it is meant to be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EvidenceKind {
    /// A handler is missing, or crashes.
    FailingHandler,
    /// A node exited after a reply to a message that had no `msg_id`.
    UnexpectedReply,
    /// A node exited while it waited for the reply to a dropped request.
    UncaughtTimeout,
    /// Nodes waited for each other's replies.
    WaitCycle,
    /// A node sent its reply to the wrong client, or with the wrong `in_reply_to`.
    MisaddressedReply,
    /// A node forwarded a request, but did not relay the reply.
    ReplyNotRelayed,
    /// A request failed after the network dropped one of its node's messages.
    BlockedByDrop,
    /// No node ever replied to a type of request. Only earlier versions report it.
    PeerNeverReplies,
    /// A client received no reply in time, and what the node sent meanwhile.
    NoReply,
    /// What the nodes did after the last fault.
    NoRecovery,
    /// One type of message dominated a flood.
    MessageLoop,
    /// A node acknowledged an update after its `cas` had failed.
    IgnoredCas,
    /// A `write` to a service replaced a value that its node had not read.
    BlindWrite,
    /// A node implemented a client's `cas` as a read and a write.
    SplitCas,
    /// A node retried a write that had already taken effect.
    RetriedWrite,
    /// `seq-kv` or `lww-kv` returned a stale value.
    StaleSeqKv,
    /// A node read a counter from memory while the services had the right sum.
    CachedRead,
    /// A node's changes in the services differ from the adds that it acknowledged.
    UnbalancedWrites,
    /// A node applied each copy of a message.
    DuplicateDelivery,
    /// A counter with subtractions was merged by maximum.
    MergedByMaximum,
    /// The adds that a counter's read should have reflected.
    CounterTotals,
    /// A failed write took effect.
    FailedWriteVisible,
    /// A key that was never written was read as 0, `""` or `false`.
    ZeroValue,
    /// A list began with as many zeros as it had values.
    ZeroPadding,
    /// `poll` and `send` disagree on offsets in a systematic way.
    ShiftedOffsets,
    /// `poll` starts after the requested offset.
    ExclusivePoll,
    /// Where and when an id was generated twice.
    DuplicateId,
    /// A node received an update of a key before it had replied to another one.
    ConcurrentUpdates,
    /// A crash lost data that a node had.
    LostInCrash,
    /// A node lost a value without crashing.
    Forgotten,
    /// No chain of messages led from a write to the node that missed it.
    Unreachable,
    /// Every message that carried a value to a node was dropped.
    Dropped,
    /// A message with the value was still in flight.
    InFlight,
    /// No message carried a value to a node.
    NotForwarded,
    /// A node received a value, but did not return it.
    Ignored,
    /// A node received messages, but returned only its own writes.
    NeverLearned,
    /// Exactly the writes during faults are missing. Only earlier versions report it.
    LostDuringFaults,
    /// A later value arrived before an earlier one.
    Reordered,
    /// What the messages of a run were for.
    Traffic,
    /// The path of a value that took long to reach all nodes.
    SlowPath,
    /// No message contains the value.
    NotFound,
    /// The journal was too large to analyze in full.
    Truncated,
    /// What a fault did, such as a kill after a write, a stall or a late message.
    Disruption,
    /// A node began to lead on a reply that was older than its request.
    LateReply,
    /// Two nodes began to lead on equal replies from one peer.
    SameReplyTwice,
    /// The last changes of the leader.
    Takeovers,
    /// A node stopped replying, although it waited for no other host.
    Deadlock,
    /// A service applied the writes of two transactions in opposite orders for two keys.
    InterleavedWrites,
    /// The keys that a node read from the services during a request, and their last writes.
    LastWrites,
}

/// A statement about the nodes' messages on which a trail relies. Periods are ranges of sequence
/// numbers in the journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Claim {
    /// A message carries a value.
    Carries {
        /// The number of the message.
        message: u64,
        /// The value.
        value: ClientValue,
    },
    /// No other message from a node or a service to `to` carries a value.
    NotCarried {
        /// The value.
        value: ClientValue,
        /// The receiver.
        to: NodeId,
        /// When the messages were sent.
        period: Range<u64>,
        /// The numbers of the messages that do carry the value.
        except: Vec<u64>,
    },
    /// No chain of messages leads from one node to another.
    Unreachable {
        /// The first node.
        from: NodeId,
        /// The last node.
        to: NodeId,
        /// When the messages were sent and delivered.
        period: Range<u64>,
    },
}

/// What a detector found.
pub(crate) struct Evidence {
    pub(crate) kind: EvidenceKind,
    pub(crate) sentence: Text,
    /// Whether it explains the failure. Otherwise it is only a relevant fact.
    pub(crate) is_cause: bool,
    /// Further sentences, for the full report.
    pub(crate) details: Vec<Text>,
    pub(crate) hint: Option<Text>,
    pub(crate) steps: Vec<Step>,
    pub(crate) claims: Vec<Claim>,
    pub(crate) suspect: Option<Suspect>,
}

/// A dropped message whose delivery might prevent the failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Suspect {
    pub(crate) number: u64,
    pub(crate) sequence: u64,
    pub(crate) body: Box<str>,
    /// A value of a set, and the node that lacks it.
    pub(crate) missing: Option<(ClientValue, NodeId)>,
}

impl Suspect {
    /// `None` unless a fault dropped the message.
    pub(crate) fn new(sent: &Transfer, missing: Option<(ClientValue, NodeId)>) -> Option<Self> {
        sent.is_dropped_by_fault().then(|| Self {
            number: sent.number,
            sequence: sent.sequence(),
            body: sent.body.clone(),
            missing,
        })
    }
}

impl Evidence {
    pub(crate) fn cause(kind: EvidenceKind, sentence: Text) -> Self {
        Self {
            kind,
            sentence,
            is_cause: true,
            details: Vec::new(),
            hint: None,
            steps: Vec::new(),
            claims: Vec::new(),
            suspect: None,
        }
    }

    pub(crate) fn fact(kind: EvidenceKind, sentence: Text) -> Self {
        Self::cause(kind, sentence).only_if(false)
    }

    /// Whether it can open a report: it is a cause, or the default in the absence of one.
    pub(crate) fn can_lead(&self) -> bool {
        use EvidenceKind::{LastWrites, NoReply, StaleSeqKv};
        self.is_cause || matches!(self.kind, LastWrites | NoReply | StaleSeqKv)
    }

    /// Demotes a cause to a fact unless the condition holds.
    pub(crate) fn only_if(self, is_cause: bool) -> Self {
        Self { is_cause: self.is_cause && is_cause, ..self }
    }

    pub(crate) fn hint(self, hint: &str) -> Self {
        self.hint_if(true, hint)
    }

    pub(crate) fn hint_if(self, has_sign: bool, hint: &str) -> Self {
        if has_sign { Self { hint: Some(hint.into()), ..self } } else { self }
    }

    pub(crate) fn steps(mut self, steps: Vec<Step>) -> Self {
        self.steps.extend(steps);
        self
    }

    pub(crate) fn claim(mut self, claim: Claim) -> Self {
        self.claims.push(claim);
        self
    }

    pub(crate) fn carried_by(mut self, value: &ClientValue, carriers: &[&Transfer]) -> Self {
        let claim =
            |sent: &&Transfer| Claim::Carries { message: sent.number, value: value.clone() };
        self.claims.extend(carriers.iter().map(claim));
        self
    }

    /// Proposes a message for the experiment, if a fault dropped it.
    pub(crate) fn suspect(self, sent: &Transfer, missing: Option<(ClientValue, NodeId)>) -> Self {
        Self { suspect: Suspect::new(sent, missing), ..self }
    }
}
