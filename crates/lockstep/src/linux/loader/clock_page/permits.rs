//! The part of the shared page that shortcuts read and write.

use std::sync::atomic::Ordering::Relaxed;

use super::ClockPage;
use crate::linux::kernel::Id;
use crate::linux::kernel::arch::{
    MAX_WAITERS, MAY_GET_IDS, MAY_READ, MAY_READ_EMPTY, MAY_READ_INPUT, MAY_STAT_DESCRIPTORS,
    MAY_STAT_PATHS, MAY_WAKE, PERMITS, POLLS_LEFT, PRIVATE_PREFIX_COUNT, PRIVATE_PREFIXES, PROCESS,
    TURN, WAITER_COUNT, WAITERS, WAKE_COUNT, WAKES,
};

/// What the running thread may do without stopping.
#[derive(Debug)]
pub(crate) struct Permits<W> {
    pub(crate) thread: Id,
    pub(crate) process: Id,
    /// The futex address of each waiting thread in its address space, in order of arrival.
    pub(crate) waiters: W,
    pub(crate) may_wake: bool,
    pub(crate) may_read: bool,
    /// Whether it may also read a non-blocking file without queued bytes.
    pub(crate) may_read_empty: bool,
    /// Whether it may also read descriptor 0.
    pub(crate) may_read_input: bool,
    /// It may `stat` an absolute path that begins with none of these. With `None`, it may not.
    pub(crate) private_prefixes: Option<[[u8; 4]; PRIVATE_PREFIX_COUNT]>,
    pub(crate) may_stat_descriptors: bool,
    /// How many of its polls may be empty.
    pub(crate) empty_polls: u64,
}

impl ClockPage {
    pub(crate) fn permit(&mut self, permits: Permits<impl ExactSizeIterator<Item = u64>>) {
        let Permits { thread, process, waiters, private_prefixes, empty_polls, .. } = permits;
        let bits = [
            (MAY_GET_IDS, true),
            (MAY_WAKE, permits.may_wake && waiters.len() <= MAX_WAITERS),
            (MAY_READ, permits.may_read),
            (MAY_READ_EMPTY, permits.may_read_empty),
            (MAY_READ_INPUT, permits.may_read_input),
            (MAY_STAT_PATHS, private_prefixes.is_some()),
            (MAY_STAT_DESCRIPTORS, permits.may_stat_descriptors),
        ];
        let bits = bits.into_iter().map(|(bit, is_set)| bit * u64::from(is_set)).sum();
        for (word, prefix) in
            self.page[PRIVATE_PREFIXES..].iter().zip(private_prefixes.into_iter().flatten())
        {
            word.store(u32::from_ne_bytes(prefix).into(), Relaxed);
        }
        self.page[PERMITS].store(bits, Relaxed);
        self.page[TURN].store(thread as u64, Relaxed);
        self.page[PROCESS].store(process as u64, Relaxed);
        self.page[WAITER_COUNT].store(waiters.len().min(MAX_WAITERS) as u64, Relaxed);
        for (word, address) in self.page[WAITERS..][..MAX_WAITERS].iter().zip(waiters) {
            word.store(address, Relaxed);
        }
        self.page[POLLS_LEFT].store(empty_polls, Relaxed);
        self.granted_polls = empty_polls;
    }

    /// The futex addresses on which shortcuts have woken a thread since the last call, in order.
    pub(crate) fn take_wakes(&self) -> Vec<u64> {
        // A program may write to the page, and then only harms itself.
        let count = self.page[WAKE_COUNT].load(Relaxed).min(MAX_WAITERS as u64) as usize;
        self.page[WAKE_COUNT].store(0, Relaxed);
        self.page[WAKES..][..count].iter().map(|word| word.load(Relaxed)).collect()
    }

    /// The number of empty polls through shortcuts since the last call.
    pub(crate) fn take_empty_polls(&mut self) -> u64 {
        let left = self.page[POLLS_LEFT].load(Relaxed).min(self.granted_polls);
        std::mem::replace(&mut self.granted_polls, left) - left
    }
}
