//! HTTP/1.0 and 1.1, by RFC 9112. A message is a head, a piece of a body, or a line around a chunk.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hasher};

use glomers_world::Side;
use httparse::{EMPTY_HEADER, Header, Request, Response};

use super::session::{
    Debt, FrameError, MAX_UNANSWERED, Message, Output, RequestId, Session, Step, decimal,
    line_length,
};
use crate::status::Status;

const MAX_HEADERS: usize = 256;

#[derive(Clone, Default)]
pub(super) struct Http1 {
    request: Part,
    response: Part,
    /// The last request, and its digest so far.
    id: RequestId,
    digest: DefaultHasher,
    /// The requests whose responses have not ended.
    open: VecDeque<(RequestId, Method)>,
    /// The status of the response in progress.
    status: Option<Status>,
}

/// What comes next in one direction.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Part {
    #[default]
    Head,
    /// This many more bytes of a body.
    Body(u64),
    ChunkSize,
    Chunk(u64),
    ChunkEnd,
    Trailer,
    /// A body that ends with the connection.
    UntilClose,
    /// Another protocol, after an upgrade or `CONNECT`.
    Tunnel,
}

/// The methods that differ in the framing of their responses.
#[derive(Clone, Copy)]
enum Method {
    Head,
    Connect,
    Other,
}

/// Whether a write begins with a request line.
pub(super) fn is_request(data: &[u8]) -> bool {
    let mut headers = [EMPTY_HEADER; MAX_HEADERS];
    let mut request = Request::new(&mut headers);
    request.parse(data).is_ok() && request.version.is_some()
}

impl Session for Http1 {
    fn measure(&self, from: Side, data: &[u8]) -> Result<usize, FrameError> {
        let is_client = from == Side::Initiator;
        match if is_client { self.request } else { self.response } {
            Part::Head if is_line_break(data) => Ok(1),
            Part::Head if is_client => {
                complete(Request::new(&mut [EMPTY_HEADER; MAX_HEADERS]).parse(data))
            }
            Part::Head => complete(Response::new(&mut [EMPTY_HEADER; MAX_HEADERS]).parse(data)),
            Part::Body(missing) | Part::Chunk(missing) => {
                Ok(missing.min(data.len() as u64) as usize)
            }
            Part::ChunkSize | Part::ChunkEnd | Part::Trailer => line_length(data),
            Part::UntilClose => Ok(data.len()),
            Part::Tunnel => Err(FrameError::Unreadable),
        }
    }

    fn read(
        &mut self,
        from: Side,
        Message { bytes, .. }: Message<'_>,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        match from {
            Side::Initiator => self.read_request(bytes, output),
            Side::Acceptor => self.read_response(bytes, output),
        }
    }

    fn debt(&self) -> Debt {
        match self.open.len() {
            0 => Debt::Nothing,
            1 if self.response == Part::UntilClose => Debt::Nothing,
            1 if self.status.is_some() => Debt::Rest,
            _ => Debt::Reply,
        }
    }
}

impl Http1 {
    fn read_request(&mut self, bytes: &[u8], output: &mut Output) -> Result<(), FrameError> {
        match self.request {
            Part::Head if is_line_break(bytes) => return Ok(()),
            Part::Head => return self.begin_request(bytes, output),
            Part::Body(_) | Part::Chunk(_) => self.digest.write(bytes),
            _ => {}
        }
        self.request = self.request.after(bytes)?;
        output.add_body(self.id, self.digest.finish());
        Ok(())
    }

    fn begin_request(&mut self, head: &[u8], output: &mut Output) -> Result<(), FrameError> {
        let mut headers = [EMPTY_HEADER; MAX_HEADERS];
        let mut request = Request::new(&mut headers);
        complete(request.parse(head))?;
        let (method, path) = request.method.zip(request.path).ok_or(FrameError::Unreadable)?;
        if self.open.len() == MAX_UNANSWERED {
            return Err(FrameError::Unreadable);
        }

        self.id += 1;
        self.request = Part::of_body(request.headers)?.unwrap_or(Part::Head);
        self.digest = DefaultHasher::new();
        self.digest.write(format!("{method} {path}\n").as_bytes());
        let method = match method {
            "HEAD" => Method::Head,
            "CONNECT" => Method::Connect,
            _ => Method::Other,
        };
        self.open.push_back((self.id, method));
        let digest = self.digest.finish();
        output.steps.push(Step::Head { id: self.id, head: head.to_vec(), digest });
        Ok(())
    }

    fn read_response(&mut self, bytes: &[u8], output: &mut Output) -> Result<(), FrameError> {
        match self.response {
            Part::Head if is_line_break(bytes) => {}
            Part::Head => self.begin_response(bytes)?,
            part => self.response = part.after(bytes)?,
        }

        // A server may respond without a request, as with 408 on an idle connection.
        let Some((status, &(id, _))) = self.status.zip(self.open.front()) else { return Ok(()) };
        let is_last = matches!(self.response, Part::Head | Part::Tunnel);
        output.add_reply(id, status, is_last, bytes);
        if is_last {
            self.open.pop_front();
            self.status = None;
        }
        Ok(())
    }

    /// Follows section 6.3, "Message Body Length".
    fn begin_response(&mut self, head: &[u8]) -> Result<(), FrameError> {
        let mut headers = [EMPTY_HEADER; MAX_HEADERS];
        let mut response = Response::new(&mut headers);
        complete(response.parse(head))?;
        let code = response.code.ok_or(FrameError::Unreadable)?;
        let method = self.open.front().map(|(_, method)| *method);

        self.response = match (code, method) {
            (101, _) | (200..300, Some(Method::Connect)) => Part::Tunnel,
            (100..200, _) => return Ok(()),
            (204 | 304, _) | (_, Some(Method::Head)) => Part::Head,
            _ => Part::of_body(response.headers)?.unwrap_or(Part::UntilClose),
        };
        if self.response == Part::Tunnel {
            self.request = Part::Tunnel;
        }
        self.status = method.map(|_| Status::of_http(code));
        Ok(())
    }
}

impl Part {
    /// What follows a head with these headers, if they say so.
    fn of_body(headers: &[Header<'_>]) -> Result<Option<Self>, FrameError> {
        let value = |name: &str| {
            let header = headers.iter().rfind(|header| header.name.eq_ignore_ascii_case(name))?;
            header.value.rsplit(|byte| *byte == b',').next().map(<[u8]>::trim_ascii)
        };
        Ok(match (value("transfer-encoding"), value("content-length")) {
            (Some(coding), _) if coding.eq_ignore_ascii_case(b"chunked") => Some(Self::ChunkSize),
            (None, Some(length)) => match decimal(length)? {
                0 => Some(Self::Head),
                length => Some(Self::Body(length)),
            },
            _ => None,
        })
    }

    /// What follows a message in a body.
    fn after(self, message: &[u8]) -> Result<Self, FrameError> {
        let length = message.len() as u64;
        Ok(match self {
            Self::Body(missing) if missing == length => Self::Head,
            Self::Body(missing) => Self::Body(missing - length),
            Self::ChunkSize => match httparse::parse_chunk_size(message) {
                Ok(httparse::Status::Complete((_, 0))) => Self::Trailer,
                Ok(httparse::Status::Complete((_, size))) => Self::Chunk(size),
                _ => return Err(FrameError::Unreadable),
            },
            Self::Chunk(missing) if missing == length => Self::ChunkEnd,
            Self::Chunk(missing) => Self::Chunk(missing - length),
            Self::ChunkEnd => Self::ChunkSize,
            Self::Trailer if is_line_break(message) => Self::Head,
            Self::Head | Self::Trailer | Self::UntilClose | Self::Tunnel => self,
        })
    }
}

fn is_line_break(data: &[u8]) -> bool {
    matches!(data, [b'\r' | b'\n', ..])
}

/// The length of a parsed head.
fn complete(result: httparse::Result<usize>) -> Result<usize, FrameError> {
    match result {
        Ok(httparse::Status::Complete(length)) => Ok(length),
        Ok(httparse::Status::Partial) => Err(FrameError::Incomplete),
        Err(_) => Err(FrameError::Unreadable),
    }
}
