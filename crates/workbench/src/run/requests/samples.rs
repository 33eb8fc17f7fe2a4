//! Requests for unit tests.

use std::time::Duration;

use super::log::Reply;
use super::{Content, Entry, Exchange, FirstWords, Status};
use crate::plan::cluster_file::TEST;
use crate::plan::service::{PointKind, stable_hash};

pub(crate) const STORE: &str = "store";

/// A request of the test that the store answers without a sync. Its first word is its name.
pub(crate) fn request(text: &str, second: u64) -> Exchange {
    let at = Duration::from_secs(second);
    Exchange {
        request: Entry {
            at,
            kind: PointKind::Request,
            is_reply: false,
            src: TEST.into(),
            dest: STORE.into(),
            connection: Some(second),
            name: text.split_once(' ').map_or(text, |(name, _)| name).to_owned(),
            content: Content::default(),
            id: None,
            first_words: FirstWords::default(),
        },
        digest: stable_hash(text).into(),
        arrived_at: Some(at),
        synced_at: None,
        reply: Some(Reply { sent_at: at, status: Status::Other, is_received: true }),
    }
}

/// The same with a sync.
pub(crate) fn commit(text: &str, second: u64) -> Exchange {
    Exchange { synced_at: Some(Duration::from_secs(second)), ..request(text, second) }
}
