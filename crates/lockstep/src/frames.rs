//! Positions in the source code of a program.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::net::ConnectionId;

/// One call on a stack, as a program or its debug information names it. Lists of frames begin with
/// the innermost one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Frame {
    /// An absolute path, or as much of its end as is known.
    pub file: String,
    /// The first line is 1.
    pub line: u32,
    /// The name of the function, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
}

/// The stacks of the threads that have sent something. An unknown stack is empty or absent.
#[derive(Debug, Default)]
pub struct Senders {
    /// For each connection that the program has opened, the frames that all its writes share.
    pub writes: BTreeMap<ConnectionId, Vec<Frame>>,
    /// The stack for each datagram, by its index among those that the caller takes next.
    pub datagrams: BTreeMap<usize, Vec<Frame>>,
}

/// Removes the inner frames in which `stack` differs from `other`. The rest have called both.
pub fn keep_shared_callers(stack: &mut Vec<Frame>, other: &[Frame]) {
    let pairs = stack.iter().rev().zip(other.iter().rev());
    let shared = pairs.take_while(|(one, other)| one == other).count();
    stack.drain(..stack.len() - shared);
}
