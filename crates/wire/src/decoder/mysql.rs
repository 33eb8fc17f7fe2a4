//! The packets of MySQL and MariaDB: a length of three bytes, a sequence number, and a body.

use std::collections::BTreeMap;

use super::command::{Command, MAX_REMEMBERED, Output};
use crate::framing::FrameError;
use crate::framing::mysql::{
    COM_QUIT, COM_STMT_CLOSE, COM_STMT_PREPARE, COM_STMT_SEND_LONG_DATA, UNREADABLE_CAPABILITIES,
    is_greeting,
};

const COM_QUERY: u8 = 0x03;
const COM_PING: u8 = 0x0e;
const COM_STMT_EXECUTE: u8 = 0x17;
const COM_STMT_RESET: u8 = 0x1a;
const COM_STMT_BULK_EXECUTE: u8 = 0xfa;
/// With this number, a client of MariaDB executes a statement without waiting for its number.
const LAST_PREPARED: u32 = u32::MAX;

#[derive(Clone, Default)]
pub(super) struct Session {
    phase: Phase,
    statements: BTreeMap<u32, Command>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Greeted,
    Authenticating,
    Ready,
    /// The server has yet to number the last prepared statement.
    Preparing,
}

impl Session {
    /// A session, if this write of a server is a greeting.
    pub(super) fn detect(data: &[u8]) -> Option<Self> {
        is_greeting(data).then(Self::default)
    }

    /// Reads one packet, and returns the bytes after it.
    pub(super) fn read<'a>(
        &mut self,
        data: &'a [u8],
        output: &mut Output<'_>,
    ) -> Result<&'a [u8], FrameError> {
        let (header, rest) = split_number(data).ok_or(FrameError::Incomplete)?;
        let (length, sequence) = (header as usize & 0xff_ffff, header >> 24);
        let (body, rest) = rest.split_at_checked(length).ok_or(FrameError::Incomplete)?;
        if self.phase == Phase::Greeted {
            let capabilities = split_number(body).map(|(flags, _)| flags);
            if capabilities.is_none_or(|flags| flags & UNREADABLE_CAPABILITIES != 0) {
                return Err(FrameError::Unreadable);
            }
            self.phase = Phase::Authenticating;
        }
        let command = match (sequence, body) {
            (0, [kind, body @ ..]) => self.read_command(*kind, body, output),
            _ if self.phase == Phase::Authenticating => Some(Command::new("authenticate")),
            _ => Some(Command::new("data").with_values(body)),
        };
        output.executed.extend(command);
        Ok(rest)
    }

    /// Learns the number of a prepared statement.
    pub(super) fn read_reply(&mut self, data: &[u8]) {
        if let (Phase::Preparing, [12 | 13, 0, 0, 1, 0, rest @ ..]) = (self.phase, data)
            && let Some((number, _)) = split_number(rest)
            && let Some(statement) = self.statements.get(&LAST_PREPARED)
            && self.statements.len() < MAX_REMEMBERED
        {
            self.statements.insert(number, statement.clone());
            self.phase = Phase::Ready;
        }
    }

    fn read_command(&mut self, kind: u8, body: &[u8], output: &Output<'_>) -> Option<Command> {
        let (number, values) = split_number(body).unwrap_or_default();
        if number != LAST_PREPARED {
            self.phase = if kind == COM_STMT_PREPARE { Phase::Preparing } else { Phase::Ready };
        }
        match kind {
            COM_QUERY => Some(Command::of_statement(body, output.secrets)),
            COM_STMT_EXECUTE | COM_STMT_BULK_EXECUTE => {
                Some(Command::of_execution(self.statements.get(&number), values))
            }
            COM_STMT_PREPARE => {
                self.statements.insert(LAST_PREPARED, Command::of_statement(body, output.secrets));
                None
            }
            COM_STMT_CLOSE => {
                self.statements.remove(&number);
                None
            }
            COM_STMT_SEND_LONG_DATA | COM_STMT_RESET => None,
            COM_QUIT => Some(Command::new("quit")),
            COM_PING => Some(Command::new("ping")),
            _ => Some(Command::new(format!("command {kind:#04x}"))),
        }
    }
}

fn split_number(data: &[u8]) -> Option<(u32, &[u8])> {
    data.split_first_chunk().map(|(bytes, rest)| (u32::from_le_bytes(*bytes), rest))
}
