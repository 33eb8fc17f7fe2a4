//! The kinds of findings.

use std::fmt;

use crate::Name;
use crate::anomaly::Anomaly;

macro_rules! kinds {
    ($(#[doc = $doc:literal] $variant:ident = $name:literal,)*) => {
        /// What a [`Finding`](crate::Finding) reports. Results and files store its name.
        ///
        /// ```
        /// use glomers_check::{Finding, FindingKind};
        /// let finding = Finding::of(FindingKind::Lost, "Value 7 is lost.", [3, 9]);
        /// assert!(finding.is(FindingKind::Lost));
        /// assert_eq!(FindingKind::from_name("limit: latency.p99<20"), FindingKind::Limit);
        /// assert_eq!(FindingKind::from_name("overdrawn"), FindingKind::Other);
        /// ```
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum FindingKind {
            $(#[doc = $doc] $variant,)*
            /// An anomaly of transactions, such as `G1c`.
            Anomaly(Anomaly),
            /// A kind from a user's own checker, or from a later version.
            Other,
        }

        impl FindingKind {
            /// The stored name: `lost`, `node-exited`, `G1c`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                    Self::Anomaly(anomaly) => anomaly.name(),
                    Self::Other => "other",
                }
            }

            /// One or two sentences that define it. `None` if it has no name of its own.
            pub fn meaning(self) -> Option<&'static str> {
                match self {
                    $(Self::$variant => Some($doc.trim_start()),)*
                    Self::Anomaly(_) | Self::Other => None,
                }
            }

            /// The kind with this stored name, which may have a [detail](Self::with_detail).
            pub fn from_name(name: &str) -> Self {
                match name.split_once(": ").map_or(name, |(kind, _)| kind) {
                    $($name => Self::$variant,)*
                    other => other.parse().map_or(Self::Other, Self::Anomaly),
                }
            }
        }
    };
}

kinds! {
    /// Too few operations succeeded.
    Availability = "availability",
    /// A type of operation never succeeded.
    Stats = "stats",
    /// A final read failed.
    NoFinalRead = "no-final-read",
    /// No order of the operations respects both real time and the model.
    NotLinearizable = "not-linearizable",
    /// An acknowledged value is missing at the end.
    Lost = "lost",
    /// An acknowledged value is missing from a later read.
    Stale = "stale",
    /// A set's value or a generated id appears twice.
    Duplicated = "duplicated",
    /// A read returned a value that was never added.
    Unexpected = "unexpected",
    /// A result has the wrong shape.
    Malformed = "malformed",
    /// An echo differs from its request.
    WrongEcho = "wrong-echo",
    /// A counter has a value that its adds cannot explain.
    WrongRead = "wrong-read",
    /// Two reads observed two writes in opposite orders.
    LongFork = "long-fork",
    /// A read returned an insert, but not an earlier one.
    MissingInsert = "missing-insert",
    /// A bank's balances have the wrong sum.
    WrongTotal = "wrong-total",
    /// A balance is negative.
    NegativeValue = "negative-value",
    /// A balance is null.
    NilBalance = "nil-balance",
    /// A read of a bank returned no balances.
    NoBalances = "no-balances",
    /// A read of a bank returned an unknown account.
    UnexpectedKey = "unexpected-key",
    /// Polls passed the offset of an acknowledged value without returning it.
    LostWrite = "lost-write",
    /// No poll returned an acknowledged value.
    Unseen = "unseen",
    /// A poll returned a value that was never sent.
    UnsentRead = "unsent-read",
    /// A transaction polled its own send.
    PrecommittedRead = "precommitted-read",
    /// A value has two offsets.
    Duplicate = "duplicate",
    /// An offset has two values.
    InconsistentOffsets = "inconsistent-offsets",
    /// A client skipped a value between two polls.
    PollSkip = "poll-skip",
    /// A client's polls went backward.
    NonmonotonicPoll = "nonmonotonic-poll",
    /// A client's sends received decreasing offsets.
    NonmonotonicSend = "nonmonotonic-send",
    /// One operation skipped a value while polling.
    IntPollSkip = "int-poll-skip",
    /// One operation's sends received offsets that are not consecutive.
    IntSendSkip = "int-send-skip",
    /// One operation polled backward.
    IntNonmonotonicPoll = "int-nonmonotonic-poll",
    /// One operation's sends received decreasing offsets.
    IntNonmonotonicSend = "int-nonmonotonic-send",
    /// One node's final reads lack an acknowledged write.
    MissingWrite = "missing-write",
    /// Two nodes' final reads of a key disagree.
    Diverged = "diverged",
    /// A node lists an offset that is not the committed one.
    WrongCommit = "wrong-commit",
    /// The nodes could not be started.
    NotStarted = "not-started",
    /// The setup of a node failed.
    NotReady = "not-ready",
    /// A node exited.
    NodeExited = "node-exited",
    /// A signal killed a node.
    NodeKilled = "node-killed",
    /// A node exceeded the CPU limit.
    CpuLimit = "cpu-limit",
    /// A node is in an endless loop.
    EndlessLoop = "endless-loop",
    /// A node never lets time pass.
    NeverWaits = "never-waits",
    /// A node printed a line that is not a message.
    NotAMessage = "not-a-message",
    /// A node sent a message to a host that does not exist.
    UnknownDestination = "unknown-destination",
    /// A node printed too long a line.
    LineTooLong = "line-too-long",
    /// A node did not end a line.
    UnfinishedLine = "unfinished-line",
    /// A node stopped reading its input.
    InputNotRead = "input-not-read",
    /// A node closed its output.
    OutputClosed = "output-closed",
    /// A node violated another rule of the protocol.
    ProtocolViolation = "protocol-violation",
    /// The nodes flooded the network.
    TooManyMessages = "too-many-messages",
    /// The nodes answer each other's messages forever.
    EndlessExchange = "endless-exchange",
    /// Nodes stopped serving requests.
    Recovery = "recovery",
    /// After its faults, a cluster needs a node that it could do without before.
    LostRedundancy = "lost-redundancy",
    /// A recovery took far longer than a failover, which needs review.
    SlowRecovery = "slow-recovery",
    /// Too many replies were malformed for a verdict.
    MalformedReplies = "malformed-replies",
    /// Too many requests were rejected for a verdict.
    MostlyRefused = "mostly-refused",
    /// No operation succeeded.
    NothingSucceeded = "nothing-succeeded",
    /// No read returned a value.
    NothingRead = "nothing-read",
    /// The test program of a cluster file failed.
    TestFailed = "test-failed",
    /// The test program failed with the message of a refused, broken or timed-out request.
    TestConnectionError = "test-connection-error",
    /// The test program did not end in time.
    TestTimeout = "test-timeout",
    /// The program that runs after the faults have healed failed.
    CheckFailed = "check-failed",
    /// A node's assertion failed. The detail is its message.
    Assertion = "assertion",
    /// The run missed a limit. The detail is the expectation.
    Limit = "limit",
    /// A sanitizer or a race detector reported an error in a program.
    Sanitizer = "sanitizer",
}

impl FindingKind {
    /// A name that distinguishes failures of one kind: `assertion: one leader per term`.
    pub fn with_detail(self, detail: impl fmt::Display) -> Name {
        format!("{self}: {detail}").into()
    }
}

impl From<FindingKind> for Name {
    fn from(kind: FindingKind) -> Self {
        Self::from_static(kind.name())
    }
}

impl fmt::Display for FindingKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
