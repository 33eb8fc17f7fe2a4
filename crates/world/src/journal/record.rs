//! The journal's records: one for every step of every message, and one for every other event.

use glomers_node::{NodeId, Time};

use crate::ids::HostRole;
use crate::network::DropReason;

/// One entry of the journal, with its position in the run's total order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The entry's number, counted from 0. This number orders entries; times never do.
    pub sequence: u64,
    /// When it happened.
    pub time: Time,
    /// What happened.
    pub entry: Entry,
}

/// What happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    /// A host was added.
    HostAdded {
        /// Its name.
        host: NodeId,
        /// Its role.
        role: HostRole,
    },
    /// A host was removed from the world, such as a client that has finished.
    HostRemoved {
        /// Its name.
        host: NodeId,
    },
    /// A fault killed a host.
    HostKilled {
        /// Its name.
        host: NodeId,
    },
    /// A fault suspended a host.
    HostPaused {
        /// Its name.
        host: NodeId,
    },
    /// A paused host was resumed.
    HostResumed {
        /// Its name.
        host: NodeId,
    },
    /// A node's process exited on its own.
    ProcessExited {
        /// The node.
        host: NodeId,
        /// How it ended: `exited with status 1`, `was killed by SIGSEGV`.
        status: String,
    },
    /// A host handed a message to the network.
    Sent {
        /// The message's number, by which its other entries refer to it.
        message: u64,
        /// The sender.
        src: NodeId,
        /// The `src` that the message claims, if it differs from the sender's name.
        claimed_src: Option<NodeId>,
        /// The receiver.
        dest: NodeId,
        /// The body's JSON text, byte for byte.
        body: Box<str>,
    },
    /// A message reached its receiver: a core was stepped with it, or the pipe of a process's
    /// standard input took it.
    ///
    /// An [`Entry::Dropped`] of the same message that follows cancels the delivery: the process
    /// ended before it had read the message.
    Delivered {
        /// The message's number.
        message: u64,
    },
    /// A message, or one copy of it, will never arrive.
    Dropped {
        /// The message's number.
        message: u64,
        /// The reason.
        reason: DropReason,
    },
    /// A network fault began.
    RuleInstalled {
        /// The rule's number.
        rule: u64,
        /// What it does, in words.
        description: String,
    },
    /// A network fault ended.
    RuleRemoved {
        /// The rule's number.
        rule: u64,
    },
    /// A node broke the protocol.
    ProtocolViolation {
        /// The node.
        host: NodeId,
        /// What it did, in a sentence, free of control characters.
        text: String,
    },
    /// A node did something legal but unusual.
    Note {
        /// The node.
        host: NodeId,
        /// What it did, in a sentence, free of control characters.
        text: String,
    },
    /// A node's assertion satisfied or violated a property for the first time in the run.
    Assertion {
        /// The node.
        host: NodeId,
        /// A sentence that describes it, free of control characters.
        text: String,
    },
    /// An entry written by the caller in its own encoding, such as a client's operation, or an
    /// [`Extension`](super::Extension).
    UserRecord(Vec<u8>),
}
