//! The content of the traffic. A capture is the bytes of all writes and datagrams, one after
//! another in the journal's order. The journal has their sizes, so the capture needs no framing.

use std::io::Read;

use glomers_protocol::text::{count, escape, is_unprintable, shorten};
use glomers_wire::{is_encrypted, without_lengths};
use httparse::{EMPTY_HEADER, Request, Response, Status};

/// How much of a payload is read for its row, and how much text the row shows.
pub(super) const SHOWN_BYTES: usize = 16 << 10;
const SHOWN_CHARS: usize = 1_000;
const MAX_HEADERS: usize = 100;

/// Reads a capture. The default is that of a run without one.
#[derive(Default)]
pub struct Payloads<'a>(Option<Box<dyn Read + 'a>>);

impl<'a> Payloads<'a> {
    /// Reads a capture from its start.
    pub fn new(capture: impl Read + 'a) -> Self {
        Self(Some(Box::new(capture)))
    }

    /// The next payload, whose size is `bytes`. `None` from the point at which the capture was cut.
    pub fn take(&mut self, bytes: u32) -> Option<Vec<u8>> {
        let mut data = Vec::new();
        let read = self.0.as_mut()?.take(bytes.into()).read_to_end(&mut data);
        self.0.take_if(|_| read.ok() != Some(bytes as usize));
        self.is_open().then_some(data)
    }

    /// Whether all payloads so far were captured.
    pub fn is_open(&self) -> bool {
        self.0.is_some()
    }
}

/// A payload of this size as one line, from the `data` that is known of its beginning.
pub(super) fn describe(data: &[u8], bytes: u64) -> String {
    if is_encrypted(data) {
        return format!("{} of TLS", count(bytes, "byte"));
    }
    let text = match (http(data), data) {
        (Some((line, body)), _) => format!("{line} {}", printable(body)),
        // A simple query of PostgreSQL has its text after its length.
        (None, [b'Q', 0, _, _, _, query @ ..]) => printable(query),
        (None, [b'*', b'1'..=b'9', ..]) => printable(&without_redis_lengths(data)),
        (None, _) => printable(data),
    };
    match text.trim_end() {
        "" => count(bytes, "byte"),
        text => escape(&shorten(text, SHOWN_CHARS)).into_owned(),
    }
}

/// The status of the reply of HTTP with which the data begins.
pub(super) fn status(data: &[u8]) -> Option<u16> {
    let mut headers = [EMPTY_HEADER; MAX_HEADERS];
    let mut response = Response::new(&mut headers);
    response.parse(data).ok()?;
    response.code
}

/// Arrays of Redis without their lines `*2` and `$3`. The line after the latter is a value.
fn without_redis_lengths(data: &[u8]) -> Vec<u8> {
    let mut values = Vec::new();
    let mut is_value = false;
    for line in data.split_inclusive(|byte| *byte == b'\n') {
        if is_value || !matches!(line, [b'*' | b'$', b'0'..=b'9', ..]) {
            values.extend(line);
        }
        is_value = !is_value && matches!(line, [b'$', b'0'..=b'9', ..]);
    }
    values
}

/// The method and path, or the status, and the body.
fn http(data: &[u8]) -> Option<(String, &[u8])> {
    let mut headers = [EMPTY_HEADER; MAX_HEADERS];
    let mut request = Request::new(&mut headers);
    if let Ok(Status::Complete(length)) = request.parse(data) {
        return Some((format!("{} {}", request.method?, request.path?), &data[length..]));
    }
    let mut response = Response::new(&mut headers);
    let Status::Complete(length) = response.parse(data).ok()? else { return None };
    Some((format!("{} {}", response.code?, response.reason?), &data[length..]))
}

/// The words of the data. Empty if it looks compressed or encrypted.
fn printable(data: &[u8]) -> String {
    let data = without_lengths(data);
    let text = String::from_utf8_lossy(&data);
    if 3 * text.matches(char::REPLACEMENT_CHARACTER).count() > data.len() {
        return String::new();
    }
    let is_gap =
        |it: char| it.is_whitespace() || is_unprintable(it) || it == char::REPLACEMENT_CHARACTER;
    text.split(is_gap).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_is_shown_as_http_or_as_its_printable_text() {
        for (data, expected) in [
            (&b"POST /a?b HTTP/1.1\r\nCookie: secret\r\n\r\n{}"[..], "POST /a?b {}"),
            (b"HTTP/1.0 404 Not Found\r\n\r\n", "404 Not Found"),
            (b"GET key\r\n", "GET key"),
            (b"*2\r\n$3\r\nGET\r\n$2\r\n\xc3\xa9\r\n", "GET é"),
            (b"*2\r\n$4\r\nECHO\r\n$2\r\n$5\r\n", "ECHO $5"),
            (b"Q\0\0\0Fselect\n  1\0", "select 1"),
            (b"Q\0\0\0\x0bCOMMIT\0", "COMMIT"),
            (b"\x1b[2J\xe2\x80\xaex", "[2J x"),
            (b"\x17\x03\x03\0\x02ab", "7 bytes of TLS"),
            (b"\xff\x91a\xfe", "4 bytes"),
        ] {
            assert_eq!(describe(data, data.len() as u64), expected);
        }
    }

    #[test]
    fn nothing_is_read_after_a_cut() {
        let mut payloads = Payloads::new(&b"abcde"[..]);
        assert_eq!([3, 4, 0].map(|bytes| payloads.take(bytes)), [Some(b"abc".into()), None, None]);
    }
}
