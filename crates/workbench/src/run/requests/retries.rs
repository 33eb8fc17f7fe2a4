//! Recognizes the retries of a request. Many drivers retry by themselves, so an application sees an
//! error only if all of their attempts fail.

use std::time::Duration;

use super::Entry;

/// These bounds outlast the default retries of common drivers. A sender that never gives up
/// succeeds after either of them.
const MAX_RETRIES: usize = 10;
pub(crate) const RETRY_WINDOW: Duration = Duration::from_secs(20);

/// The attempts of one request.
pub(crate) struct Retries {
    first: Entry,
    count: usize,
}

impl Retries {
    pub(crate) fn of(request: &Entry) -> Self {
        Self { first: request.clone(), count: 0 }
    }

    /// Whether the retries have ended before this entry. Their sender has given up if it answers
    /// its caller, or sends a request that is neither part of a reconnection nor a poll.
    pub(crate) fn end_at(&self, entry: &Entry) -> bool {
        let is_routine = entry.content.is_preparation || entry.content.is_recurring;
        let has_given_up = *entry.sender() == self.first.src
            && (entry.is_reply || !is_routine && !self.includes(entry));
        has_given_up || self.count == MAX_RETRIES || entry.at > self.first.at + RETRY_WINDOW
    }

    /// Counts the entry if it is a retry, and returns whether it is.
    pub(crate) fn observe(&mut self, entry: &Entry) -> bool {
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
