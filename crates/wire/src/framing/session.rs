//! What the sessions of all protocols read and produce.

use std::collections::VecDeque;

use glomers_world::Side;

use crate::status::{ERROR_BYTES, Status};

/// A connection with more unanswered commands or open streams is unreadable.
pub(super) const MAX_UNANSWERED: usize = 100_000;

/// Tells the requests of one connection apart.
pub type RequestId = u64;

/// What a write does for a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// The whole write begins or continues this request.
    Commands(RequestId),
    /// A request of HTTP begins. The head is in the syntax of HTTP/1. The digest covers the method,
    /// the path and the body so far, but not the headers, which may count the attempts.
    Head {
        id: RequestId,
        head: Vec<u8>,
        digest: u64,
    },
    /// It gets more of its body.
    Body {
        id: RequestId,
        digest: u64,
    },
    /// The client gives up on a request, and keeps the connection.
    Cancel(RequestId),
    Reply(ReplyPart),
    /// The server sends a message to which the client has subscribed.
    Push,
}

/// A part of a reply whose status is known. A later part may still turn it into a refusal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplyPart {
    pub id: RequestId,
    pub status: Status,
    pub is_last: bool,
    /// The first bytes of the error, if the write has one.
    pub error: Vec<u8>,
}

/// What a server has yet to send on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Debt {
    Nothing,
    /// The rest of replies whose status it has sent. A stream of events may never end.
    Rest,
    Reply,
}

/// Why some bytes don't begin with a message.
pub enum FrameError {
    Incomplete,
    /// They are malformed, compressed or encrypted.
    Unreadable,
}

/// The state of a connection in one protocol.
pub(super) trait Session {
    /// The length of the message with which `data` begins. It may exceed that of `data`.
    fn measure(&self, from: Side, data: &[u8]) -> Result<usize, FrameError>;

    /// Reads a message whose last byte has been written.
    fn read(
        &mut self,
        from: Side,
        message: Message<'_>,
        output: &mut Output,
    ) -> Result<(), FrameError>;

    fn debt(&self) -> Debt;
}

#[derive(Clone, Copy)]
pub(super) struct Message<'a> {
    /// Only the beginning, if it is long.
    pub(super) bytes: &'a [u8],
    pub(super) length: usize,
}

/// The steps of one write.
#[derive(Default)]
pub(super) struct Output {
    pub(super) steps: Vec<Step>,
    /// The request to which the write's commands belong.
    pub(super) request: RequestId,
    /// Whether the server replies to any of them.
    pub(super) expects_reply: bool,
}

/// The unanswered commands of a protocol that answers in order, each with the kind of its reply.
/// A request's reply ends with that of its last command, and is a refusal if any command fails.
#[derive(Clone)]
pub(super) struct Pipeline<Kind> {
    commands: VecDeque<(RequestId, Kind)>,
    /// Whether a command of the oldest request has failed.
    is_refused: bool,
}

impl Output {
    /// Adds a piece of a request's body, after which the request has this digest.
    pub(super) fn add_body(&mut self, request: RequestId, new: u64) {
        match self.steps.last_mut() {
            Some(Step::Head { id, digest, .. } | Step::Body { id, digest }) if *id == request => {
                *digest = new;
            }
            _ => self.steps.push(Step::Body { id: request, digest: new }),
        }
    }

    /// Adds a message of a reply. Consecutive ones form one part.
    pub(super) fn add_reply(&mut self, id: RequestId, status: Status, is_last: bool, text: &[u8]) {
        let earlier = self.steps.pop_if(|step| matches!(step, Step::Reply(part) if part.id == id));
        let mut error = match earlier {
            Some(Step::Reply(part)) => part.error,
            _ => Vec::new(),
        };
        if status == Status::Refusal {
            error.extend(text.iter().take(ERROR_BYTES - error.len()));
        }
        self.steps.push(Step::Reply(ReplyPart { id, status, is_last, error }));
    }
}

impl<Kind> Default for Pipeline<Kind> {
    fn default() -> Self {
        Self { commands: VecDeque::new(), is_refused: false }
    }
}

impl<Kind: Copy> Pipeline<Kind> {
    /// Adds a command of the current write.
    pub(super) fn expect(&mut self, kind: Kind, output: &mut Output) -> Result<(), FrameError> {
        if self.commands.len() == MAX_UNANSWERED {
            return Err(FrameError::Unreadable);
        }
        self.commands.push_back((output.request, kind));
        output.expects_reply = true;
        Ok(())
    }

    /// The kind of the reply that is due.
    pub(super) fn due(&self) -> Option<Kind> {
        self.commands.front().map(|(_, kind)| *kind)
    }

    /// Records an error in the reply that is due.
    pub(super) fn refuse(&mut self, error: &[u8], output: &mut Output) {
        if let Some(&(id, _)) = self.commands.front() {
            self.is_refused = true;
            output.add_reply(id, Status::Refusal, false, error);
        }
    }

    /// Ends the reply that is due.
    pub(super) fn finish(&mut self, output: &mut Output) {
        let Some((id, _)) = self.commands.pop_front() else { return };
        if self.commands.front().is_none_or(|(next, _)| *next != id) {
            let status = if self.is_refused { Status::Refusal } else { Status::Success };
            self.is_refused = false;
            output.add_reply(id, status, true, &[]);
        }
    }

    pub(super) fn debt(&self) -> Debt {
        match self.commands.front().zip(self.commands.back()) {
            None => Debt::Nothing,
            Some(((first, _), (last, _))) if first == last && self.is_refused => Debt::Rest,
            Some(_) => Debt::Reply,
        }
    }
}

/// The length of the first line, with its line break.
pub(super) fn line_length(data: &[u8]) -> Result<usize, FrameError> {
    let end = data.iter().position(|byte| *byte == b'\n').ok_or(FrameError::Incomplete)?;
    Ok(end + 1)
}

/// The number in some decimal digits, which may have spaces or a line break around them.
pub(super) fn decimal<Number: std::str::FromStr>(text: &[u8]) -> Result<Number, FrameError> {
    let text = str::from_utf8(text.trim_ascii()).map_err(|_| FrameError::Unreadable)?;
    text.parse().map_err(|_| FrameError::Unreadable)
}
