//! The timers that tasks wait for.

use std::collections::BTreeMap;
use std::task::Waker;

use crate::Time;

/// Wakers by due time. Timers with the same time fire in the order they were armed.
#[derive(Default)]
pub(crate) struct Timers {
    waiting: BTreeMap<TimerKey, Waker>,
    armed_count: u64,
}

/// A timer's due time, and a sequence number that breaks ties.
pub(crate) type TimerKey = (Time, u64);

impl Timers {
    pub(crate) fn arm(&mut self, due: Time, waker: &Waker) -> TimerKey {
        let key = (due, self.armed_count);
        self.armed_count += 1;
        self.waiting.insert(key, waker.clone());
        key
    }

    pub(crate) fn disarm(&mut self, key: TimerKey) {
        self.waiting.remove(&key);
    }

    pub(crate) fn next_due(&self) -> Option<Time> {
        self.waiting.keys().next().map(|(due, _)| *due)
    }

    /// Takes the earliest timer that is due.
    pub(crate) fn pop_due(&mut self, now: Time) -> Option<Waker> {
        let entry = self.waiting.first_entry()?;
        if entry.key().0 <= now { Some(entry.remove()) } else { None }
    }

    /// Forgets all timers.
    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
    }

    pub(crate) fn renew(&mut self, key: TimerKey, waker: &Waker) {
        if let Some(waiting) = self.waiting.get_mut(&key) {
            waiting.clone_from(waker);
        }
    }
}
