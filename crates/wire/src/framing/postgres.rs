//! PostgreSQL, by "Message Flow" in its manual. A message is a type, a length and a body.
//!
//! A query or a `Sync` is answered by `ReadyForQuery`, which follows the commit. Each step of an
//! extended query has a reply of its own, for which a client may wait after a `Flush`. Notices,
//! parameters and rows end nothing.

use glomers_world::Side;

use super::session::{Debt, FrameError, Message, Output, Pipeline, Session, Step};

/// The first messages of a client have no type, and begin with their length.
const UNTYPED: u8 = 0;
const LENGTH_BYTES: usize = 4;

#[derive(Clone, Default)]
pub(super) struct Postgres {
    pipeline: Pipeline<Command>,
    /// Whether the server has sent an error since it was last ready.
    has_failed: bool,
    /// The command that has begun a `COPY` from the client since then.
    copy: Option<Command>,
}

/// The messages of a client that have a reply.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Command {
    Encryption,
    /// The startup message, or the response to a challenge.
    Login,
    /// A simple query or a function call.
    Query,
    Parse,
    Bind,
    Describe,
    Execute,
    Close,
    Sync,
    /// `CopyDone` or `CopyFail`. It gets the rest of the reply to the command that began the copy.
    CopyEnd,
}

/// Whether a write begins with a startup message, or asks for encryption.
pub(super) fn is_opening(data: &[u8]) -> bool {
    matches!(data, [0, 0, _, _, 0, 3, 0, _, b'A'..=b'z', ..]) || asks_for_encryption(data)
}

fn asks_for_encryption(data: &[u8]) -> bool {
    matches!(data, [0, 0, 0, 8, 4, 210, 22, 47 | 48, ..])
}

impl Session for Postgres {
    fn measure(&self, from: Side, data: &[u8]) -> Result<usize, FrameError> {
        // One byte says whether the server agrees to encrypt.
        if from == Side::Acceptor && self.pipeline.due() == Some(Command::Encryption) {
            return if data.starts_with(b"N") { Ok(1) } else { Err(FrameError::Unreadable) };
        }

        let start = match data {
            [UNTYPED, ..] if from == Side::Initiator => 0,
            [kind, ..] if kind.is_ascii_alphanumeric() => 1,
            _ => return Err(FrameError::Unreadable),
        };
        let length = data[start..].first_chunk().ok_or(FrameError::Incomplete)?;
        match usize::try_from(i32::from_be_bytes(*length)) {
            Ok(length @ LENGTH_BYTES..) => Ok(start + length),
            _ => Err(FrameError::Unreadable),
        }
    }

    fn read(
        &mut self,
        from: Side,
        Message { bytes, .. }: Message<'_>,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        match (from, Command::of(bytes)) {
            (Side::Initiator, Some(command)) => self.pipeline.expect(command, output),
            (Side::Initiator, None) => Ok(()),
            (Side::Acceptor, _) => self.read_reply(bytes, output),
        }
    }

    fn debt(&self) -> Debt {
        self.pipeline.debt()
    }
}

impl Postgres {
    fn read_reply(&mut self, message: &[u8], output: &mut Output) -> Result<(), FrameError> {
        // The server ignores the end of a copy that has already failed.
        while self.pipeline.due() == Some(Command::CopyEnd) && self.copy.is_none() {
            self.pipeline.refuse(&[], output);
            self.pipeline.finish(output);
        }

        match (message[0], self.due()) {
            // ErrorResponse. If it is fatal, nothing follows.
            (b'E', _) => {
                self.has_failed = true;
                self.pipeline.refuse(message, output);
            }
            // ReadyForQuery.
            (b'Z', _) => self.end_cycle(output),
            // NotificationResponse.
            (b'A', _) => output.steps.push(Step::Push),
            // CopyInResponse. The server ignores a `Sync` while it waits for the rows.
            (b'G', Some(command)) => {
                self.copy = Some(command);
                self.pipeline.finish(output);
                while self.pipeline.due() == Some(Command::Sync) {
                    self.pipeline.finish(output);
                }
            }
            // CopyBothResponse, after which replication has no requests.
            (b'W', _) => return Err(FrameError::Unreadable),
            (_, Some(command)) if command.is_ended_by(message) => self.pipeline.finish(output),
            _ => {}
        }
        Ok(())
    }

    /// Ends the replies up to a query or a `Sync`. After an error, the server has skipped the steps
    /// before that.
    fn end_cycle(&mut self, output: &mut Output) {
        while let Some(command) = self.due() {
            if self.has_failed {
                self.pipeline.refuse(&[], output);
            }
            self.pipeline.finish(output);
            if matches!(command, Command::Login | Command::Query | Command::Sync) {
                break;
            }
        }
        self.has_failed = false;
        self.copy = None;
    }

    /// The command that the server is answering.
    fn due(&self) -> Option<Command> {
        match self.pipeline.due()? {
            Command::CopyEnd => self.copy.or(Some(Command::CopyEnd)),
            command => Some(command),
        }
    }
}

impl Command {
    fn of(message: &[u8]) -> Option<Self> {
        Some(match message[0] {
            UNTYPED if asks_for_encryption(message) => Self::Encryption,
            UNTYPED | b'p' => Self::Login,
            b'Q' | b'F' => Self::Query,
            b'P' => Self::Parse,
            b'B' => Self::Bind,
            b'D' => Self::Describe,
            b'E' => Self::Execute,
            b'C' => Self::Close,
            b'S' => Self::Sync,
            b'c' | b'f' => Self::CopyEnd,
            _ => return None,
        })
    }

    /// Whether its reply ends with this message, before the server is ready.
    fn is_ended_by(self, message: &[u8]) -> bool {
        match (self, message) {
            // AuthenticationOk and AuthenticationSASLFinal need no response.
            (Self::Login, [b'R', _, _, _, _, 0, 0, 0, code, ..]) => !matches!(code, 0 | 12),
            (Self::Encryption, _)
            // ParseComplete, BindComplete and CloseComplete.
            | (Self::Parse, [b'1', ..])
            | (Self::Bind, [b'2', ..])
            | (Self::Close, [b'3', ..])
            // RowDescription or NoData.
            | (Self::Describe, [b'T' | b'n', ..])
            // CommandComplete, EmptyQueryResponse or PortalSuspended.
            | (Self::Execute, [b'C' | b'I' | b's', ..]) => true,
            _ => false,
        }
    }
}
