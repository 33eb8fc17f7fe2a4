//! What a reply says about its request.

/// Errors are told apart by this many of their first bytes.
pub const ERROR_BYTES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// An error of Redis, PostgreSQL or MySQL, or one of HTTP or gRPC that blames the server.
    Refusal,
    /// Any other final status of HTTP, or its equivalent in gRPC.
    Http(u16),
    /// A whole reply of Redis, PostgreSQL or MySQL without an error.
    Success,
    /// A write in an unknown protocol. It may be an error, or merely precede the answer.
    Other,
}

impl Status {
    pub(crate) fn of_http(code: u16) -> Self {
        match code {
            408 | 429 | 500..600 => Self::Refusal,
            _ => Self::Http(code),
        }
    }

    /// The status with this `grpc-status`, and its name if it is a refusal. The equivalents are
    /// those of `google.rpc.Code`, except that a canceled or aborted call is a refusal too.
    pub(crate) fn of_grpc(code: u16) -> (Self, &'static str) {
        match code {
            0 => (Self::Http(200), ""),
            3 | 9 | 11 => (Self::Http(400), ""),
            16 => (Self::Http(401), ""),
            7 => (Self::Http(403), ""),
            5 => (Self::Http(404), ""),
            6 => (Self::Http(409), ""),
            1 => (Self::Refusal, "CANCELLED"),
            4 => (Self::Refusal, "DEADLINE_EXCEEDED"),
            8 => (Self::Refusal, "RESOURCE_EXHAUSTED"),
            10 => (Self::Refusal, "ABORTED"),
            12 => (Self::Refusal, "UNIMPLEMENTED"),
            13 => (Self::Refusal, "INTERNAL"),
            14 => (Self::Refusal, "UNAVAILABLE"),
            15 => (Self::Refusal, "DATA_LOSS"),
            _ => (Self::Refusal, "UNKNOWN"),
        }
    }

    /// Guesses from the first bytes of a write, on a connection that is not framed.
    pub fn guess(reply: &[u8]) -> Self {
        let digits = http_status(reply).and_then(|digits| str::from_utf8(digits).ok());
        match digits.and_then(|digits| digits.parse().ok()) {
            _ if is_refusal(without_progress(reply)) => Self::Refusal,
            None | Some(100..200) => Self::Other,
            Some(code) => Self::Http(code),
        }
    }
}

fn http_status(reply: &[u8]) -> Option<&[u8; 3]> {
    reply.strip_prefix(b"HTTP/1.")?.get(2..)?.first_chunk()
}

/// A reply without the messages in which PostgreSQL reports the steps that have succeeded.
pub fn without_progress(mut reply: &[u8]) -> &[u8] {
    while let [b'1' | b'2' | b'n' | b't' | b'C' | b'D' | b'N' | b'R' | b'T', 0, 0, high, low, ..] =
        *reply
    {
        reply = reply.get(1 + usize::from(u16::from_be_bytes([high, low]))..).unwrap_or_default();
    }
    reply
}

/// The message, if a reply begins with an error of PostgreSQL, MySQL or Redis.
pub fn database_error(reply: &[u8]) -> Option<&[u8]> {
    match without_progress(reply) {
        [b'E', 0, 0, _, _, fields @ ..] if fields.starts_with(b"S") => {
            fields.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(b"M"))
        }
        [_, _, 0, _, 0xff, _, _, b'#', _, _, _, _, _, message @ ..] => Some(message),
        [b'-', message @ ..] if message.first().is_some_and(u8::is_ascii_uppercase) => {
            message.split(|byte| *byte == b'\r').next()
        }
        _ => None,
    }
}

/// Whether a reply begins as an error does in HTTP (5xx, 408 or 429), Redis, PostgreSQL or MySQL.
pub fn is_refusal(reply: &[u8]) -> bool {
    match http_status(reply) {
        Some(status) => matches!(status, [b'5', ..] | b"408" | b"429"),
        None => matches!(
            reply,
            [b'-', b'A'..=b'Z', ..]
                | [b'E', 0, 0, _, _, b'S', ..]
                | [_, _, 0, _, 0xff, _, _, b'#', ..]
        ),
    }
}
