//! Names the requests whose first words don't say what they do. A prepared statement or a script is
//! executed by a number or a hash, and its text was sent earlier, possibly during startup.
//!
//! Only the commands of PostgreSQL, MySQL and Redis are decoded. SQL and Lua are not parsed.

mod command;
mod mysql;
mod postgres;
mod redis;

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use glomers_world::{Payload, Secrets, Side, World};

use self::command::{Command, Output, hash};
pub use self::redis::is_unknown_script;
use crate::framing::{FrameError, Framer, RequestId, Step};
use crate::mark::{self, Mark};
use crate::name;
use crate::statement::StatementDigest;

/// Only this many connections are followed.
const MAX_FOLLOWED: usize = 100_000;
/// The limit for the incomplete messages of all connections together.
const MAX_BUFFERED_BYTES: usize = 16 << 20;
/// A driver sets up a connection with at most this many requests.
const MAX_HANDSHAKE_REQUESTS: usize = 12;
/// The name of a write that executes nothing.
const PREPARATION: &str = "preparation";

/// What the earlier traffic says about a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Content {
    /// A hash of the request with its values, which a retry on another connection has too.
    pub fingerprint: u64,
    /// How many earlier requests on its connection have executed something.
    pub position: usize,
    /// Whether it executes nothing: it prepares or closes a statement, or is only the beginning of
    /// a request. The reply to the hash of an unknown script has this flag too.
    pub is_preparation: bool,
    /// Whether it executes a prepared statement or a script.
    pub is_indirect: bool,
    /// Whether its sender has sent it before: on this connection, as with a poll, or at the same
    /// position of another one, as with a handshake.
    pub is_recurring: bool,
    /// `Some` if a test has sent it to itself, only to show a direct call.
    pub mark: Option<Mark>,
    /// The digest of the SQL that it executes, if its connection is framed.
    pub statement: Option<StatementDigest>,
}

/// What a write or a datagram has in it.
#[derive(Default)]
pub struct Decoded<'a> {
    pub requests: Vec<Request<'a>>,
    /// `None` if its connection is not framed.
    pub steps: Option<Vec<Step>>,
}

pub struct Request<'a> {
    pub id: Option<RequestId>,
    pub name: String,
    pub content: Content,
    /// The write, or in HTTP the head of the request.
    pub data: Cow<'a, [u8]>,
}

/// The state of all connections between hosts. The default one frames none of them.
#[derive(Clone, Default)]
pub struct Decoder {
    is_framing: bool,
    connections: BTreeMap<u64, Stream>,
    buffered_bytes: usize,
    scripts: redis::Scripts,
    /// The hashes by which recurring requests are recognized.
    seen: BTreeSet<u64>,
}

/// One connection.
#[derive(Clone, Default)]
struct Stream {
    requests: usize,
    /// `None` if the protocol is not known.
    session: Option<Session>,
    /// The beginning of the next message.
    buffer: Vec<u8>,
    framer: Framer,
}

#[derive(Clone)]
enum Session {
    MySql(mysql::Session),
    Postgres(postgres::Session),
    Redis(redis::Session),
}

impl Decoder {
    /// A decoder that frames known protocols. It must read each connection from its start.
    pub fn framing() -> Self {
        Self { is_framing: true, ..Self::default() }
    }

    /// A decoder that reads all traffic from now on, until it is dropped.
    pub fn follow(world: &mut World) -> Rc<RefCell<Self>> {
        let decoder = Rc::new(RefCell::new(Self::framing()));
        let (weak, secrets) = (Rc::downgrade(&decoder), world.surroundings().secrets.clone());
        world.watch_payloads(move |payload| {
            if let Some(decoder) = weak.upgrade() {
                decoder.borrow_mut().read(payload, &secrets);
            }
        });
        decoder
    }

    /// Reads the next write or datagram.
    pub fn read<'a>(&mut self, payload: &Payload<'a>, secrets: &Secrets) -> Decoded<'a> {
        // A web page has no sockets, and the protocols would add to its download.
        if cfg!(target_family = "wasm") {
            return Decoded::default();
        }

        let steps = self.frame(payload);
        let mut requests = Vec::new();
        match steps.as_deref() {
            Some(&[Step::Commands(id)]) => {
                requests.extend(self.read_write(Some(id), payload, secrets));
            }
            // HTTP may have any number of requests in a write.
            Some(steps) if matches!(payload.connection, Some((_, Side::Initiator))) => {
                for step in steps {
                    let Step::Head { id, head, digest: fingerprint } = step else { continue };
                    let (position, is_recurring) = self.record(payload, *fingerprint);
                    let content = Content {
                        fingerprint: *fingerprint,
                        position,
                        is_recurring,
                        mark: Mark::of(head),
                        ..Content::default()
                    };
                    let name = match content.mark {
                        Some(Mark::Call) => mark::name_of_call(head),
                        _ => name::of(head, secrets),
                    };
                    requests.push(Request {
                        id: Some(*id),
                        name,
                        content,
                        data: head.clone().into(),
                    });
                }
            }
            _ => requests.extend(self.read_write(None, payload, secrets)),
        }
        Decoded { requests, steps }
    }

    fn frame(&mut self, payload: &Payload<'_>) -> Option<Vec<Step>> {
        let (number, from) = payload.connection.filter(|_| self.is_framing)?;
        self.limit_connections();
        let framer = &mut self.connections.entry(number).or_default().framer;
        self.buffered_bytes -= framer.held_bytes();
        let steps = framer.read(payload.time, from, payload.data);
        if self.buffered_bytes + framer.held_bytes() > MAX_BUFFERED_BYTES {
            framer.give_up();
        }
        self.buffered_bytes += framer.held_bytes();
        steps
    }

    /// Reads a whole write or datagram as one request, unless it is from a server.
    fn read_write<'a>(
        &mut self,
        id: Option<RequestId>,
        payload: &Payload<'a>,
        secrets: &Secrets,
    ) -> Option<Request<'a>> {
        let data = Cow::Borrowed(payload.data);
        let commands = match payload.connection {
            Some((number, Side::Acceptor)) => {
                self.limit_connections();
                self.connections.entry(number).or_default().read_reply(payload.data);
                return None;
            }
            Some((number, _)) => self.commands(number, payload.data, secrets),
            None => None,
        };
        let (name, fingerprint) = match commands.as_deref() {
            Some([]) => {
                let fingerprint = hash(payload.data);
                let content = Content { fingerprint, is_preparation: true, ..Content::default() };
                return Some(Request { id, name: PREPARATION.to_owned(), content, data });
            }
            Some(commands) => (command::list(commands), command::fingerprint(commands)),
            None => (name::of(payload.data, secrets), hash(without_headers(payload.data))),
        };
        let is_indirect = commands.iter().flatten().any(|command| command.is_indirect);
        let (position, is_recurring) = self.record(payload, fingerprint);
        let statements = commands.iter().flatten().filter_map(|command| command.statement);
        let statement = id.and_then(|_| StatementDigest::of_all(statements));
        let content = Content {
            fingerprint,
            position,
            is_preparation: false,
            is_indirect,
            is_recurring,
            mark: None,
            statement,
        };
        Some(Request { id, name, content, data })
    }

    /// The commands that a write executes, if its protocol is known.
    fn commands(&mut self, number: u64, data: &[u8], secrets: &Secrets) -> Option<Vec<Command>> {
        self.limit_connections();
        let stream = self.connections.entry(number).or_default();
        let mut output = Output { secrets, executed: Vec::new() };
        self.buffered_bytes -= stream.buffer.len();
        let is_known = stream.read(data, &mut self.scripts, &mut output).is_some();
        if !is_known || self.buffered_bytes + stream.buffer.len() > MAX_BUFFERED_BYTES {
            (stream.session, stream.buffer) = (None, Vec::new());
            return redis::read_inline(data, &mut self.scripts, secrets);
        }
        self.buffered_bytes += stream.buffer.len();
        Some(output.executed)
    }

    fn limit_connections(&mut self) {
        if self.connections.len() > MAX_FOLLOWED
            && let Some((_, oldest)) = self.connections.pop_first()
        {
            self.buffered_bytes -= oldest.buffer.len() + oldest.framer.held_bytes();
        }
    }

    /// Returns the position of a request, and whether it is recurring.
    fn record(&mut self, payload: &Payload<'_>, fingerprint: u64) -> (usize, bool) {
        let Some((number, _)) = payload.connection else { return (0, false) };
        let stream = self.connections.entry(number).or_default();
        let position = stream.requests;
        stream.requests += 1;
        let as_handshake = (position < MAX_HANDSHAKE_REQUESTS)
            .then(|| hash((payload.src.as_str(), payload.dest.as_str(), position, fingerprint)));
        let keys = as_handshake.into_iter().chain([hash((number, fingerprint))]);
        let has_recurred = keys.clone().any(|key| self.seen.contains(&key));
        if self.seen.len() < MAX_FOLLOWED {
            self.seen.extend(keys);
        }
        (position, has_recurred)
    }
}

impl Stream {
    /// Reads the messages that a write completes. `None` if they are not of a known protocol.
    fn read(
        &mut self,
        data: &[u8],
        scripts: &mut redis::Scripts,
        output: &mut Output<'_>,
    ) -> Option<()> {
        if self.session.is_none() {
            let postgres = postgres::Session::detect(data).map(Session::Postgres);
            self.session = postgres.or_else(|| redis::Session::detect(data).map(Session::Redis));
        }
        let session = self.session.as_mut()?;
        self.buffer.extend(data);
        let mut rest = &self.buffer[..];
        loop {
            let result = match session {
                Session::MySql(session) => session.read(rest, output),
                Session::Postgres(session) => session.read(rest, output),
                Session::Redis(session) => session.read(rest, scripts, output),
            };
            match result {
                Ok(after) => rest = after,
                Err(FrameError::Incomplete) => break,
                Err(FrameError::Unreadable) => return None,
            }
        }
        if rest.len() < self.buffer.len() {
            self.buffer = rest.to_vec();
        }
        Some(())
    }

    fn read_reply(&mut self, data: &[u8]) {
        match &mut self.session {
            Some(Session::MySql(session)) => session.read_reply(data),
            Some(Session::Postgres(session)) => session.read_reply(data),
            None if self.requests == 0 => {
                self.session = mysql::Session::detect(data).map(Session::MySql);
            }
            _ => {}
        }
    }
}

/// The path and the body of an HTTP request, since its headers may count the attempts. Any other
/// request is all body.
fn without_headers(data: &[u8]) -> (Option<(&str, &str)>, &[u8]) {
    const MAX_HEADERS: usize = 100;
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut request = httparse::Request::new(&mut headers);
    match request.parse(data) {
        Ok(httparse::Status::Complete(head)) => (request.method.zip(request.path), &data[head..]),
        _ => (None, data),
    }
}
