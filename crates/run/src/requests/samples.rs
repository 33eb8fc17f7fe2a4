//! Requests for unit tests.

use std::ops::Range;
use std::time::Duration;

use glomers_node::Time;
use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_text::stable_hash;
use glomers_wire::decoder::{Content, Decoder};
use glomers_wire::mark::{CallEnd, Mark};
use glomers_wire::status::Status;
use glomers_world::{Payload, Side};

use super::log::Reply;
use super::sources::SendingCode;
use super::{Entry, Exchange, FirstWords, Tracker};
use crate::requests::PointKind;

pub(crate) const STORE: &str = "store";

/// A request of the test that the store answers without a sync. Its first word is its name.
pub fn request(text: &str, second: u64) -> Exchange {
    let at = Duration::from_secs(second);
    Exchange {
        port: 7000,
        connected_at: None,
        request: Entry {
            at,
            kind: PointKind::Request,
            is_reply: false,
            src: TEST.into(),
            dest: STORE.into(),
            connection: Some(second),
            name: text.split_once(' ').map_or(text, |(name, _)| name).to_owned(),
            content: Content::default(),
            code: SendingCode::default(),
            id: None,
            first_words: FirstWords::default(),
        },
        digest: stable_hash(text).into(),
        arrived_at: Some(at),
        synced_at: None,
        reply: Some(Reply { sent_at: at, status: Status::Other, is_received: true }),
        call_end: None,
    }
}

/// The mark of a call that returns.
pub fn call(name: &str, seconds: Range<u64>) -> Exchange {
    let mut mark = request(name, seconds.start);
    (mark.request.dest, mark.request.content.mark) = (TEST.into(), Some(Mark::Call));
    let sent_at = Duration::from_secs(seconds.end);
    let reply = Some(Reply { sent_at, status: Status::Http(200), is_received: true });
    Exchange { reply, call_end: Some(CallEnd::Returned), ..mark }
}

/// A [`request`] with a sync.
pub fn commit(text: &str, second: u64) -> Exchange {
    Exchange { synced_at: Some(Duration::from_secs(second)), ..request(text, second) }
}

/// The entries of some queries from `api` to PostgreSQL, one per second. Each `COMMIT` has a sync.
pub fn queries(statements: &[&str]) -> Vec<Entry> {
    const READY: &[u8] = b"Z\0\0\0\x05I";
    let mut tracker = Tracker { decoder: Decoder::framing(), ..Tracker::default() };
    let [src, dest] = &["api", STORE].map(NodeId::from);
    let mut write = |second: u64, from: Side, data: &[u8]| {
        let at = Duration::from_secs(second);
        let connection = Some((0, from));
        tracker
            .read(at, &Payload { time: Time::ZERO + at, src, dest, connection, data, stack: &[] })
            .entries
    };
    write(0, Side::Initiator, b"\0\0\0\x10\0\x03\0\0user\0a\0\0");
    write(0, Side::Acceptor, READY);

    let mut entries = Vec::new();
    for (second, text) in (1..).zip(statements) {
        let length = (text.len() as u32 + 5).to_be_bytes();
        let query = [b"Q", &length[..], text.as_bytes(), b"\0"].concat();
        entries.extend(write(second, Side::Initiator, &query));
        if *text == "COMMIT" {
            entries.push(Entry { kind: PointKind::Sync, ..entries[entries.len() - 1].clone() });
        }
        entries.extend(write(second, Side::Acceptor, READY));
    }
    entries
}
