//! What the first bytes of a reply say about its request.

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    Refusal,
    /// A final status of HTTP/1.
    Http([u8; 3]),
    /// It may be an error, or a mere frame that precedes the answer, as in gRPC.
    Other,
}

impl Status {
    pub(super) fn of(reply: &[u8]) -> Self {
        match http_status(reply) {
            _ if is_refusal(without_progress(reply)) => Self::Refusal,
            None | Some([b'1', ..]) => Self::Other,
            Some(status) => Self::Http(*status),
        }
    }
}

fn http_status(reply: &[u8]) -> Option<&[u8; 3]> {
    reply.strip_prefix(b"HTTP/1.")?.get(2..)?.first_chunk()
}

/// A reply without the messages in which PostgreSQL reports the steps that have succeeded.
pub(in crate::run) fn without_progress(mut reply: &[u8]) -> &[u8] {
    while let [b'1' | b'2' | b'n' | b't' | b'C' | b'D' | b'N' | b'R' | b'T', 0, 0, high, low, ..] =
        *reply
    {
        reply = reply.get(1 + usize::from(u16::from_be_bytes([high, low]))..).unwrap_or_default();
    }
    reply
}

/// Whether a reply begins as an error does in HTTP (5xx, 408 or 429), Redis, PostgreSQL or MySQL.
pub(in crate::run) fn is_refusal(reply: &[u8]) -> bool {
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
