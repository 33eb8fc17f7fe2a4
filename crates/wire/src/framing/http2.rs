//! HTTP/2 without TLS, by RFC 9113, and gRPC on top of it. A message is a frame, and a request is
//! a stream. The frames that manage the connection are neither requests nor replies.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use glomers_world::Side;

use super::hpack::{Fields, Table};
use super::session::{
    Debt, FrameError, MAX_UNANSWERED, Message, Output, RequestId, Session, Step, decimal,
};
use super::splitter::KEPT_BYTES;
use crate::status::Status;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER_BYTES: usize = 9;

const DATA: u8 = 0x0;
const HEADERS: u8 = 0x1;
const RST_STREAM: u8 = 0x3;
const SETTINGS: u8 = 0x4;
const PUSH_PROMISE: u8 = 0x5;
const GOAWAY: u8 = 0x7;
const CONTINUATION: u8 = 0x9;

const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

#[derive(Clone, Default)]
pub(super) struct Http2 {
    client: Direction,
    server: Direction,
    /// The streams whose replies have not ended.
    streams: BTreeMap<RequestId, Stream>,
    last_stream: RequestId,
}

#[derive(Clone, Default)]
struct Direction {
    has_preface: bool,
    table: Table,
    /// The header block that the next frame continues.
    block: Vec<u8>,
    /// The type and the flags of that block's first frame.
    opening: (u8, u8),
}

#[derive(Clone, Default)]
struct Stream {
    digest: DefaultHasher,
    status: Option<Status>,
    /// Whether the reply has begun. The headers of gRPC don't count, since a server may send them
    /// before it does the work, and their status is 200 even if that fails.
    is_answered: bool,
}

struct Frame<'a> {
    kind: u8,
    flags: u8,
    stream: RequestId,
    /// Without padding and priority.
    payload: &'a [u8],
}

/// Whether a write begins with its side's preface. A server need not wait for that of its client.
pub(super) fn is_preface(from: Side, data: &[u8]) -> bool {
    match from {
        Side::Initiator => data.starts_with(b"PRI * HTTP/2"),
        Side::Acceptor => matches!(data, [0, 0, _, SETTINGS, 0, 0, 0, 0, 0, ..]),
    }
}

impl Session for Http2 {
    fn measure(&self, from: Side, data: &[u8]) -> Result<usize, FrameError> {
        match *data {
            _ if from == Side::Initiator && !self.client.has_preface => Ok(PREFACE.len()),
            [high, middle, low, ..] => {
                Ok(HEADER_BYTES + u32::from_be_bytes([0, high, middle, low]) as usize)
            }
            _ => Err(FrameError::Incomplete),
        }
    }

    fn read(
        &mut self,
        from: Side,
        message: Message<'_>,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        let is_client = from == Side::Initiator;
        let direction = if is_client { &mut self.client } else { &mut self.server };
        let is_first = !std::mem::replace(&mut direction.has_preface, true);
        if is_first && is_client {
            return if message.bytes == PREFACE { Ok(()) } else { Err(FrameError::Unreadable) };
        }

        let frame = Frame::parse(message).ok_or(FrameError::Unreadable)?;
        let id = frame.stream;
        match (frame.kind, from) {
            (HEADERS | PUSH_PROMISE | CONTINUATION, _) => match direction.read_block(&frame)? {
                Some((fields, _)) if is_client => self.begin_request(id, &fields, output)?,
                Some((fields, is_last)) => self.read_status(id, &fields, is_last, output)?,
                None => {}
            },
            (DATA, Side::Initiator) => self.read_body(&frame, output),
            (DATA, Side::Acceptor) => {
                self.reply(id, frame.flags & END_STREAM != 0, frame.payload, output);
            }
            (RST_STREAM, Side::Initiator) => self.cancel(id, output),
            (RST_STREAM, Side::Acceptor) => self.refuse(id, b"RST_STREAM", output),
            (GOAWAY, Side::Acceptor) => {
                let last_accepted = stream_number(frame.payload).ok_or(FrameError::Unreadable)?;
                for id in Vec::from_iter(self.streams.range(last_accepted + 1..).map(|it| *it.0)) {
                    self.refuse(id, b"GOAWAY", output);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn debt(&self) -> Debt {
        // A client of gRPC waits for the server's preface before it sends a request.
        if !self.server.has_preface || self.streams.values().any(|stream| !stream.is_answered) {
            Debt::Reply
        } else if self.streams.is_empty() {
            Debt::Nothing
        } else {
            Debt::Rest
        }
    }
}

impl Http2 {
    fn begin_request(
        &mut self,
        id: RequestId,
        fields: &Fields,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        // A second block of a stream has its trailers.
        if id <= self.last_stream {
            return Ok(());
        }
        if self.streams.len() == MAX_UNANSWERED {
            return Err(FrameError::Unreadable);
        }

        let head = [&fields.method[..], &fields.path, b"HTTP/2\r\n"].join(&b' ');
        let mut stream = Stream::default();
        stream.digest.write(&head);
        output.steps.push(Step::Head { id, head, digest: stream.digest.finish() });
        self.streams.insert(id, stream);
        self.last_stream = id;
        Ok(())
    }

    fn read_body(&mut self, frame: &Frame<'_>, output: &mut Output) {
        if let Some(Stream { digest, .. }) = self.streams.get_mut(&frame.stream) {
            digest.write(frame.payload);
            output.add_body(frame.stream, digest.finish());
        }
    }

    /// Reads the headers or the trailers of a response.
    fn read_status(
        &mut self,
        id: RequestId,
        fields: &Fields,
        is_last: bool,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        let Some(stream) = self.streams.get_mut(&id) else { return Ok(()) };
        let mut text = "";
        if !fields.grpc_status.is_empty() {
            let (status, name) = Status::of_grpc(decimal(&fields.grpc_status)?);
            stream.status = Some(status);
            text = name;
        } else if !fields.status.is_empty() {
            match decimal(&fields.status)? {
                100..200 => return Ok(()),
                code => stream.status = Some(Status::of_http(code)),
            }
        }

        let is_undecided = fields.content_type.starts_with(b"application/grpc")
            && stream.status != Some(Status::Refusal);
        if is_last || !is_undecided {
            self.reply(id, is_last, text.as_bytes(), output);
        }
        Ok(())
    }

    fn cancel(&mut self, id: RequestId, output: &mut Output) {
        if self.streams.remove(&id).is_some_and(|stream| !stream.is_answered) {
            output.steps.push(Step::Cancel(id));
        }
    }

    fn refuse(&mut self, id: RequestId, reason: &[u8], output: &mut Output) {
        if let Some(stream) = self.streams.get_mut(&id) {
            stream.status = Some(Status::Refusal);
            self.reply(id, true, reason, output);
        }
    }

    fn reply(&mut self, id: RequestId, is_last: bool, text: &[u8], output: &mut Output) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.is_answered = true;
        output.add_reply(id, stream.status.unwrap_or(Status::Other), is_last, text);
        if is_last {
            self.streams.remove(&id);
        }
    }
}

impl Direction {
    /// If a frame completes headers or trailers, returns them and whether they end the stream.
    fn read_block(&mut self, frame: &Frame<'_>) -> Result<Option<(Fields, bool)>, FrameError> {
        if frame.kind != CONTINUATION {
            self.opening = (frame.kind, frame.flags);
        }
        self.block.extend(frame.payload);
        if self.block.len() > KEPT_BYTES {
            return Err(FrameError::Unreadable);
        }
        if frame.flags & END_HEADERS == 0 {
            return Ok(None);
        }

        // A promise is decoded only because it changes the table.
        let fields = self.table.decode(&std::mem::take(&mut self.block))?;
        let (kind, flags) = self.opening;
        Ok((kind == HEADERS).then_some((fields, flags & END_STREAM != 0)))
    }
}

impl<'a> Frame<'a> {
    fn parse(Message { bytes, length }: Message<'a>) -> Option<Self> {
        let (header, rest) = bytes.split_first_chunk::<HEADER_BYTES>()?;
        let kind = header[3];
        let flags = header[4];
        let is_padded = matches!(kind, DATA | HEADERS | PUSH_PROMISE) && flags & PADDED != 0;
        let padding = if is_padded { usize::from(*rest.first()?) } else { 0 };
        let prefix = match kind {
            HEADERS if flags & PRIORITY != 0 => 5,
            PUSH_PROMISE => 4,
            _ => 0,
        };

        // Only data may be too long to be kept.
        let end = (length - HEADER_BYTES).checked_sub(padding)?;
        let end = if kind == DATA { end.min(rest.len()) } else { end };
        let payload = rest.get(usize::from(is_padded) + prefix..end)?;
        Some(Self { kind, flags, stream: stream_number(&header[5..])?, payload })
    }
}

/// The first bit is reserved.
fn stream_number(bytes: &[u8]) -> Option<RequestId> {
    Some((u32::from_be_bytes(*bytes.first_chunk()?) & 0x7fff_ffff).into())
}
