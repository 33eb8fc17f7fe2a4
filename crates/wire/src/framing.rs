//! Decides where the requests and replies of a connection end, and which replies are errors.
//!
//! A server's next write need not be its reply: it may be a notice, an interim status, a push
//! message or the first rows of a result. So a [`Framer`] splits both directions of a connection
//! into messages, and the session of their protocol turns those into [`Step`]s.
//!
//! The protocol is recognized by the first write. If it is not known, or a later message is
//! unreadable, the framer has no steps, and its users take the server's next write as the reply.
//!
//! These messages complete a reply, unless an error precedes them:
//!
//! - HTTP: the final status. 5xx, 408, 429 and a stream that the server resets are errors.
//! - gRPC: the first message, or the trailers. `CANCELLED`, `ABORTED` and each status that stands
//!   for 5xx or 429 are errors.
//! - PostgreSQL: `ReadyForQuery`, or the last message for which the client waits.
//! - MySQL and MariaDB: the end of the last result.
//! - Redis: the value for the last command of a write. An error inside `EXEC` counts too.

mod hpack;
mod http1;
mod http2;
pub(crate) mod mysql;
mod postgres;
mod redis;
mod session;
mod splitter;

use glomers_node::Time;
use glomers_world::Side;

pub use self::session::{Debt, FrameError, ReplyPart, RequestId, Step};
use self::session::{Output, Session};
use self::splitter::Splitter;

/// Follows one connection from its first write.
#[derive(Clone, Default)]
pub struct Framer {
    protocol: Protocol,
    requests: Splitter,
    replies: Splitter,
    /// The last request, in a protocol whose requests are writes.
    request: RequestId,
    /// Whether that request has a command to which the server replies.
    expects_reply: bool,
    /// The time of the last write, if it was the client's.
    requested_at: Option<Time>,
}

#[derive(Clone, Default)]
enum Protocol {
    /// Neither side has written anything.
    #[default]
    Undecided,
    Unknown,
    Http1(http1::Http1),
    Http2(http2::Http2),
    MySql(mysql::MySql),
    Postgres(postgres::Postgres),
    Redis(redis::Redis),
}

impl Framer {
    /// The steps of the next write. `None` from the first write on that it can't read.
    pub fn read(&mut self, now: Time, from: Side, data: &[u8]) -> Option<Vec<Step>> {
        if matches!(self.protocol, Protocol::Undecided) {
            self.protocol = Protocol::detect(from, data);
        }

        // HTTP delimits its requests. Elsewhere a request is a write with any number of commands,
        // together with the other writes of that instant, and earlier ones that expect no reply.
        let mut output = Output::default();
        let is_client = from == Side::Initiator;
        if is_client && !matches!(self.protocol, Protocol::Http1(_) | Protocol::Http2(_)) {
            if self.expects_reply && self.requested_at != Some(now) {
                self.request += 1;
                self.expects_reply = false;
            }
            output.request = self.request;
            output.steps.push(Step::Commands(self.request));
        }
        self.requested_at = is_client.then_some(now);

        let splitter = if is_client { &mut self.requests } else { &mut self.replies };
        if splitter.read(self.protocol.session()?, from, data, &mut output).is_err() {
            self.give_up();
            return None;
        }
        self.expects_reply |= output.expects_reply;
        Some(output.steps)
    }

    /// What the server has yet to send. `None` if the protocol is not known.
    pub fn debt(&self) -> Option<Debt> {
        let debt = match &self.protocol {
            Protocol::Undecided | Protocol::Unknown => return None,
            Protocol::Http1(session) => session.debt(),
            Protocol::Http2(session) => session.debt(),
            Protocol::MySql(session) => session.debt(),
            Protocol::Postgres(session) => session.debt(),
            Protocol::Redis(session) => session.debt(),
        };
        let is_sending = self.requested_at.is_some() && self.requests.held_bytes() > 0;
        Some(if is_sending { Debt::Reply } else { debt })
    }

    /// How much it keeps of incomplete messages.
    pub(crate) fn held_bytes(&self) -> usize {
        self.requests.held_bytes() + self.replies.held_bytes()
    }

    /// Treats the protocol as unknown from now on.
    pub(crate) fn give_up(&mut self) {
        *self = Self { protocol: Protocol::Unknown, ..Self::default() };
    }
}

impl Protocol {
    /// The protocol of a connection with this first write.
    fn detect(from: Side, data: &[u8]) -> Self {
        match from {
            Side::Acceptor if mysql::is_greeting(data) => Self::MySql(mysql::MySql::default()),
            _ if http2::is_preface(from, data) => Self::Http2(http2::Http2::default()),
            Side::Acceptor => Self::Unknown,
            _ if http1::is_request(data) => Self::Http1(http1::Http1::default()),
            _ if postgres::is_opening(data) => Self::Postgres(postgres::Postgres::default()),
            _ if redis::is_command(data) => Self::Redis(redis::Redis::default()),
            _ => Self::Unknown,
        }
    }

    fn session(&mut self) -> Option<&mut dyn Session> {
        match self {
            Self::Undecided | Self::Unknown => None,
            Self::Http1(session) => Some(session),
            Self::Http2(session) => Some(session),
            Self::MySql(session) => Some(session),
            Self::Postgres(session) => Some(session),
            Self::Redis(session) => Some(session),
        }
    }
}

#[cfg(test)]
mod tests;
