//! Recognizes the retries of a request. Many drivers retry by themselves, so an application sees an
//! error only if all of their attempts fail.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Entry;

/// These bounds outlast the default retries of common drivers. A sender that never gives up
/// succeeds after either of them.
const MAX_RETRIES: usize = 10;
pub const RETRY_WINDOW: Duration = Duration::from_secs(20);

/// The attempts of one request.
pub struct Retries {
    first: Entry,
    count: usize,
    /// The connections that the sender has used since the first attempt.
    used: BTreeSet<Option<u64>>,
    /// Whether another of its requests was in flight then, so that it does several things at once.
    is_concurrent: bool,
}

impl Retries {
    pub fn of(request: &Entry) -> Self {
        let used = BTreeSet::from([request.connection]);
        Self { first: request.clone(), count: 0, used, is_concurrent: false }
    }

    /// Whether the retries have ended before this entry. Their sender has given up if it answers
    /// its caller, or sends a request that is not part of a reconnection, a poll or other work.
    pub fn end_at(&self, entry: &Entry) -> bool {
        // Other work may send the same request too, if that has recurred before.
        let may_be_other_work = self.is_concurrent && !self.first.content.is_recurring;
        let is_routine =
            entry.content.is_preparation || entry.content.is_recurring || may_be_other_work;
        let has_given_up = *entry.sender() == self.first.src
            && (entry.is_reply || !is_routine && !self.includes(entry));
        has_given_up || self.count == MAX_RETRIES || entry.at > self.first.at + RETRY_WINDOW
    }

    /// Counts the entry if it is a retry, and returns whether it is.
    pub fn observe(&mut self, entry: &Entry) -> bool {
        if entry.src == self.first.src {
            self.is_concurrent |= self.used.insert(entry.connection) && entry.is_reply;
        }
        let is_retry = self.includes(entry);
        self.count += usize::from(is_retry);
        is_retry
    }

    fn includes(&self, entry: &Entry) -> bool {
        !entry.is_reply
            && (&entry.src, &entry.dest) == (&self.first.src, &self.first.dest)
            && entry.content.fingerprint == self.first.content.fingerprint
    }
}
