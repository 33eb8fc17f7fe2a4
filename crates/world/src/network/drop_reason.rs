//! Why a message never arrived.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Why a message never arrived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DropReason {
    /// A partition separated sender and receiver.
    Partition,
    /// The network lost it.
    Loss,
    /// The receiver was dead.
    DeadHost,
    /// The receiver had been removed: a reply to a client that no longer waits.
    RemovedHost,
    /// No host has that name.
    UnknownDestination,
    /// The receiver has left so much input unread that its buffer is full.
    Overflow,
    /// The receiver has closed its standard input.
    InputClosed,
    /// A custom rule dropped it, for the given reason.
    Rule(String),
    /// It had reached the receiver's host, which ended before its program had read it.
    Unread,
    /// Its connection broke before it arrived.
    Disconnected,
}

impl fmt::Display for DropReason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Partition => "partition",
            Self::Loss => "loss",
            Self::DeadHost => "dead host",
            Self::RemovedHost => "removed host",
            Self::UnknownDestination => "unknown destination",
            Self::Overflow => "overflow",
            Self::InputClosed => "input closed",
            Self::Rule(words) => words,
            Self::Unread => "unread",
            Self::Disconnected => "disconnected",
        })
    }
}
