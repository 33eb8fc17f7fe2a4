//! The messages of a PostgreSQL client: a type, a length of four bytes, and a body.

use std::collections::BTreeMap;

use super::command::{Command, MAX_REMEMBERED, Output, hash};
use crate::framing::FrameError;
use crate::name;

const BIND: u8 = b'B';
const CLOSE: u8 = b'C';
const COPY_DATA: u8 = b'd';
const COPY_DONE: u8 = b'c';
const DESCRIBE: u8 = b'D';
const EXECUTE: u8 = b'E';
const FLUSH: u8 = b'H';
const PARSE: u8 = b'P';
const QUERY: u8 = b'Q';
const SYNC: u8 = b'S';
const LENGTH_BYTES: usize = 4;

#[derive(Clone, Default)]
pub(super) struct Session {
    /// By the hash of their names. The unnamed statement has the empty name.
    statements: BTreeMap<u64, Command>,
    /// The statements that are bound, but whose results the client has not requested yet.
    bound: Vec<Command>,
    /// The last statement, which further messages may continue by fetching or copying rows.
    latest: Option<Command>,
    /// Whether statements were executed, whose implicit transaction only a `Sync` will commit.
    is_uncommitted: bool,
    /// Whether the server was in a transaction block when it was last ready.
    is_in_block: bool,
}

impl Session {
    /// A session, if this write of a client is a startup message.
    pub(super) fn detect(data: &[u8]) -> Option<Self> {
        matches!(data, [0, 0, _, _, 0, 3, 0, _, b'A'..=b'z', .., 0]).then(Self::default)
    }

    /// Reads one message, and returns the bytes after it.
    pub(super) fn read<'a>(
        &mut self,
        data: &'a [u8],
        output: &mut Output<'_>,
    ) -> Result<&'a [u8], FrameError> {
        let (kind, body, rest) = split_message(data)?;
        let (first, after_first) = split_string(body);
        let (second, values) = split_string(after_first);
        match kind {
            PARSE if self.statements.len() < MAX_REMEMBERED => {
                self.statements.insert(hash(first), Command::of_statement(second, output.secrets));
            }
            BIND => self.bind(Command::of_execution(self.statements.get(&hash(second)), values)),
            QUERY => self.bind(Command::of_statement(first, output.secrets)),
            EXECUTE | COPY_DATA | COPY_DONE if self.bound.is_empty() => {
                self.bound.push(Command::of_execution(self.latest.as_ref(), body));
            }
            CLOSE => {
                if let Some(statement) = first.strip_prefix(b"S") {
                    self.statements.remove(&hash(statement));
                }
            }
            PARSE | EXECUTE | COPY_DATA | COPY_DONE | DESCRIBE | FLUSH | SYNC => {}
            _ => {
                let message = &data[..data.len() - rest.len()];
                output.executed.push(Command::new(name::of(message, output.secrets)));
            }
        }
        if kind == SYNC
            && self.is_uncommitted
            && self.bound.is_empty()
            && output.executed.is_empty()
        {
            output.executed.push(Command::new("COMMIT"));
        }
        if matches!(kind, QUERY | FLUSH | SYNC | COPY_DATA | COPY_DONE) {
            let is_flushed = self.is_uncommitted || kind == FLUSH && !self.bound.is_empty();
            self.is_uncommitted = is_flushed && !self.is_in_block && !matches!(kind, QUERY | SYNC);
            output.executed.append(&mut self.bound);
        }
        Ok(rest)
    }

    /// Learns whether a transaction block is open, if a write ends with `ReadyForQuery`.
    pub(super) fn read_reply(&mut self, data: &[u8]) {
        if let [.., b'Z', 0, 0, 0, 5, status] = data {
            self.is_in_block = *status != b'I';
        }
    }

    fn bind(&mut self, command: Command) {
        self.latest = Some(command.clone());
        if self.bound.len() < MAX_REMEMBERED {
            self.bound.push(command);
        }
    }
}

/// The type and the body of the first message, and the bytes after it.
fn split_message(data: &[u8]) -> Result<(u8, &[u8], &[u8]), FrameError> {
    let (kind, rest) = match data {
        [] => return Err(FrameError::Incomplete),
        // The startup message has no type.
        [0, ..] => (0, data),
        [kind, rest @ ..] if kind.is_ascii_alphabetic() => (*kind, rest),
        _ => return Err(FrameError::Unreadable),
    };
    let (length, rest) = rest.split_first_chunk().ok_or(FrameError::Incomplete)?;
    let length = (u32::from_be_bytes(*length) as usize).checked_sub(LENGTH_BYTES);
    let parts = rest.split_at_checked(length.ok_or(FrameError::Unreadable)?);
    parts.map(|(body, rest)| (kind, body, rest)).ok_or(FrameError::Incomplete)
}

/// A string that ends with a zero, and the bytes after it.
fn split_string(data: &[u8]) -> (&[u8], &[u8]) {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
}
