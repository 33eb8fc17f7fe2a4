//! The position of an entry in its history, and how findings refer to it.

use crate::wording::{client, node_of};
use crate::{Operation, Piece, Process, Text, text};

/// The position of an entry in its history. Small enough to keep for every operation that a finding
/// may mention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    pub(crate) index: u64,
    pub(crate) time_ns: u64,
    pub(crate) process: Process,
}

impl Moment {
    pub(crate) fn of(operation: &Operation) -> Self {
        Self { index: operation.index, time_ns: operation.time_ns, process: operation.process }
    }

    /// `n1`, or `client 4's node` if the node is not known.
    pub(crate) fn node(self) -> Text {
        node_of(self.process)
    }

    /// `n1's final read`, or `client 4's final read` if the node is not known.
    pub(crate) fn named(self, noun: &str) -> Text {
        let noun = Piece::Operation { operation: self.index, text: noun.to_owned() };
        text!("{}'s {}", client(self.process), noun)
    }

    /// `n1's poll at 1.204 s`. In a history without times, `client 4's poll (operation 12)`.
    pub(crate) fn dated(self, noun: &str) -> Text {
        let Self { index, time_ns, .. } = self;
        let milliseconds = time_ns / 1_000_000;
        if milliseconds == 0 {
            return text!("{} (operation {index})", self.named(noun));
        }
        let time = format!("{}.{:03} s", milliseconds / 1000, milliseconds % 1000);
        text!("{} at {}", self.named(noun), Piece::At { time_ns, text: time })
    }
}
