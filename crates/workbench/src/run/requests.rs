//! The requests in the traffic between hosts, in a protocol that is not known.
//!
//! A request is a datagram, or a write by the side that opened a connection. Its reply is the next
//! write by the other side. Sweeps tell requests apart by their [`name`]. Scripts may also use the
//! *shape*: the first words without punctuation and digits, or else the size.

mod log;
pub(crate) mod name;

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_world::internal::surroundings;
use glomers_world::{Side, World};

pub(super) use self::log::RequestLog;
use crate::plan::service::PointKind;

const SHAPE_BYTES: usize = 512;
const SHAPE_WORDS: usize = 4;
const MAX_WORD_BYTES: usize = 32;
/// Sizes that differ only by the length of an identifier mostly fall into one range.
const SIZE_RANGE: usize = 16;
/// A log ends after this many entries, and only this many connections are followed.
pub(crate) const MAX_ENTRIES: usize = 100_000;
/// A host that is silent for less than this has not waited for anything. A client expects no reply
/// then, as after its farewell to a database.
pub(crate) const MIN_WAIT: Duration = Duration::from_millis(20);

/// A request, its reply, or a sync of its receiver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    /// Counted from the start of the watch.
    pub(crate) at: Duration,
    pub(crate) kind: PointKind,
    pub(crate) is_reply: bool,
    /// The sender and the receiver of the request.
    pub(crate) src: NodeId,
    pub(crate) dest: NodeId,
    pub(crate) connection: Option<u64>,
    /// It ends before any credential, so reports may have it.
    pub(crate) name: String,
    shape: String,
}

impl Entry {
    /// The host that has sent this request or reply.
    pub(crate) fn sender(&self) -> &NodeId {
        if self.is_reply { &self.dest } else { &self.src }
    }

    /// Whether its name or its shape begins with these words.
    pub(crate) fn has_words(&self, words: &str) -> bool {
        name::begins_with(&self.name, words) || name::begins_with(&self.shape, words)
    }
}

/// Reports each request and reply from now on, when it is sent.
pub(super) fn watch(world: &mut World, mut see: impl FnMut(&Entry) + 'static) {
    let (start, mut latest) = (world.now(), BTreeMap::<u64, Entry>::new());
    let secrets = surroundings(world).secrets.clone();
    world.watch_payloads(move |payload| {
        let at = payload.time.since(start);
        let request = |kind| {
            let (src, dest) = (payload.src.clone(), payload.dest.clone());
            let (head, bytes) =
                (&payload.data[..payload.data.len().min(SHAPE_BYTES)], payload.data.len());
            let (name, shape) = (name::of(payload.data, &secrets), shape(head, bytes));
            let connection = payload.connection.map(|(number, _)| number);
            Entry { at, kind, is_reply: false, src, dest, connection, name, shape }
        };
        match payload.connection {
            None => see(&request(PointKind::Datagram)),
            Some((number, Side::Acceptor)) => {
                if let Some(last) = latest.get_mut(&number).filter(|last| !last.is_reply) {
                    (last.at, last.is_reply) = (at, true);
                    see(last);
                }
            }
            // The body of a request may have a write of its own. In TLS, the first write may be the
            // end of the handshake, which is the same for all requests.
            Some((number, _))
                if latest.get(&number).is_some_and(|head| head.at == at && !head.is_reply)
                    && !is_encrypted(payload.data) => {}
            Some((number, _)) => {
                let mut request = request(PointKind::Request);
                if let Some(last) = latest.get(&number).filter(|_| request.name == name::EXECUTE) {
                    let statement = last.name.trim_start_matches(name::EXECUTE).trim_start();
                    request.name = format!("{} {statement}", name::EXECUTE).trim_end().to_owned();
                }
                see(&request);
                latest.insert(number, request);
                if latest.len() > MAX_ENTRIES {
                    latest.pop_first();
                }
            }
        }
    });
}

/// Whether a write begins with a record of TLS.
pub(crate) fn is_encrypted(data: &[u8]) -> bool {
    matches!(data, [20..=23, 3, 0..=4, ..])
}

/// The data without the last byte of each small 32-bit length, which may look like a letter.
pub(crate) fn without_lengths(data: &[u8]) -> Vec<u8> {
    let mut text = data.to_vec();
    for (index, bytes) in data.windows(4).enumerate() {
        // A length below 16 and the letter after it look like a larger length.
        let is_text = bytes[2] > 0 && data[..index].ends_with(&[0]);
        if matches!(bytes, [0, 0, 0..16, _]) && !is_text {
            text[index + 3] = 0;
        }
    }
    text
}

/// The shape of a request of this size, which begins with `data`.
fn shape(data: &[u8], bytes: usize) -> String {
    let head = without_lengths(data);
    let is_word = |word: &&[u8]| {
        (2..=MAX_WORD_BYTES).contains(&word.len())
            && !word.iter().any(u8::is_ascii_digit)
            && (word.len() < 4 || !word.iter().all(u8::is_ascii_hexdigit))
    };
    let words = head.split(|byte| !byte.is_ascii_alphanumeric()).filter(is_word).take(SHAPE_WORDS);
    let words: Vec<_> = words.map(String::from_utf8_lossy).collect();
    let is_binary = 4 * head.iter().filter(|byte| !byte.is_ascii()).count() > head.len();
    if words.is_empty() || is_binary || is_encrypted(data) {
        let least = bytes / SIZE_RANGE * SIZE_RANGE;
        return format!("{least}-{}B {bytes}B", least + SIZE_RANGE - 1);
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shape_has_neither_identifiers_nor_lengths() {
        for (data, expected) in [
            (&b"PUT /users/17/cafe-12ab HTTP/1.1\r\nHost: api\r\n"[..], "PUT users HTTP Host"),
            (b"*2\r\n$7\r\nHGETALL\r\n$9\r\nrq:job:4f\r\n", "HGETALL rq job"),
            (b"Q\0\0\0xinsert into wallets values ('a')", "insert into wallets values"),
            (b"\x17\x03\x03\0\x0cby pure luck", "16-31B 17B"),
            (b"1234\n", "0-15B 5B"),
        ] {
            assert_eq!(shape(data, data.len()), expected);
        }
    }
}
