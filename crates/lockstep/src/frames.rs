//! Positions in the source code of a program.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::net::ConnectionId;

/// A runtime whose stacks can't be read announces them with a write to this descriptor, which no
/// process has. The first line is the descriptor of the socket to which the thread writes next.
/// Each further one is a frame: its line, its function and its file, with a tab between them.
pub const STACK_DESCRIPTOR: i32 = i32::MAX;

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

/// The socket and the frames in a write to [`STACK_DESCRIPTOR`].
#[cfg(supervisor)]
pub(crate) fn parse_announcement(text: &str) -> Option<(i32, Vec<Frame>)> {
    let frame = |line: &str| {
        let (line, rest) = line.split_once('\t')?;
        let (function, file) = rest.split_once('\t')?;
        let function = (!function.is_empty()).then(|| function.to_owned());
        Some(Frame { file: file.to_owned(), line: line.parse().ok()?, function })
    };
    let mut lines = text.lines();
    Some((lines.next()?.parse().ok()?, lines.map_while(frame).collect()))
}
