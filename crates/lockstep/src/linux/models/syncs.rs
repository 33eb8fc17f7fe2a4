//! Models how long syncs take, and the faults that make them stall or fail.

use std::fs::File;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::disk::SyncNumber;
use super::rng::{Rng, Stream};
use crate::linux::kernel::Id;
use crate::machine::SyncMode;

#[derive(Debug)]
pub(crate) struct Syncs {
    pub(crate) mode: SyncMode,
    /// The syncs that have begun and not returned, oldest first.
    pub(crate) pending: Vec<PendingSync>,
    latency: RangeInclusive<Duration>,
    rng: Rng,
}

#[derive(Debug)]
pub(crate) struct PendingSync {
    pub(crate) thread: Id,
    pub(crate) number: SyncNumber,
    /// `None` if the sync fails.
    pub(crate) synced: Option<Synced>,
    end_ns: u64,
}

/// What a sync makes durable.
#[derive(Debug)]
pub(crate) enum Synced {
    Files(Vec<File>),
    All,
}

impl Syncs {
    pub(crate) fn new(seed: u64, latency: RangeInclusive<Duration>) -> Syncs {
        let rng = Rng::new(seed, Stream::Syncs);
        Syncs { mode: SyncMode::Working, pending: Vec::new(), latency, rng }
    }

    /// Decides how long a new sync takes, and whether it fails.
    pub(crate) fn begin(
        &mut self,
        thread: Id,
        number: SyncNumber,
        synced: Synced,
        now_ns: u64,
    ) -> PendingSync {
        let (shortest, longest) = (*self.latency.start(), *self.latency.end());
        // The cube of a uniform fraction: half of all syncs are in the first eighth of the range.
        let fraction = self.rng.below(1 << 20) as f64 / f64::from(1 << 20);
        let extra = longest.saturating_sub(shortest).mul_f64(fraction * fraction * fraction);
        let latency_ns = u64::try_from((shortest + extra).as_nanos()).unwrap_or(u64::MAX);
        let synced = (self.mode != SyncMode::Failing).then_some(synced);
        PendingSync { thread, number, synced, end_ns: now_ns.saturating_add(latency_ns) }
    }

    pub(crate) fn is_due(&self, sync: &PendingSync, now_ns: u64) -> bool {
        self.mode != SyncMode::Stalled && sync.end_ns <= now_ns
    }

    /// When the next sync returns.
    pub(crate) fn deadline_ns(&self, now_ns: u64) -> Option<u64> {
        let end_ns = self.pending.iter().map(|sync| sync.end_ns.max(now_ns)).min();
        end_ns.filter(|_| self.mode != SyncMode::Stalled)
    }

    /// Removes the syncs that are due, oldest first.
    pub(crate) fn take_due(&mut self, now_ns: u64) -> Vec<PendingSync> {
        if self.mode == SyncMode::Stalled {
            return Vec::new();
        }
        self.pending.extract_if(.., |sync| sync.end_ns <= now_ns).collect()
    }
}
