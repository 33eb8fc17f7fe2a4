//! A program's disk: how long syncs take, the faults that make them stall or fail, and what they
//! make durable. No sync reaches a real disk.

use std::fs::File;
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use nix::errno::Errno;

use super::disk::{Disk, SyncNumber};
use super::rng::{Rng, Stream};
use crate::linux::kernel::Id;
use crate::machine::SyncMode;
use crate::program::Program;

#[derive(Debug)]
pub(crate) struct Storage {
    pub(crate) mode: SyncMode,
    /// Whether the program has synced a file other than its standard streams.
    pub(crate) has_synced: bool,
    /// The durable state of the files, if the caller asked to track it and that has not failed.
    disk: Option<Disk>,
    /// Why tracking has failed, until that is reported. The files then stay as they are.
    pub(crate) error: Option<String>,
    /// The syncs that have begun and not returned, oldest first.
    pending: Vec<PendingSync>,
    latency: RangeInclusive<Duration>,
    seed: u64,
    rng: Rng,
}

#[derive(Debug)]
struct PendingSync {
    thread: Id,
    number: SyncNumber,
    /// `None` if the sync fails.
    synced: Option<Synced>,
    end_ns: u64,
}

/// What a sync makes durable.
#[derive(Debug)]
pub(crate) enum Synced {
    Files(Vec<File>),
    All,
}

impl Storage {
    pub(crate) fn new(program: &Program, directory: &Path) -> io::Result<Storage> {
        let copies = program.synced_copies.as_deref();
        Ok(Storage {
            mode: SyncMode::Working,
            has_synced: false,
            disk: copies.map(|copies| Disk::new(directory, copies)).transpose()?,
            error: None,
            pending: Vec::new(),
            latency: program.sync_latency.clone(),
            seed: program.seed,
            rng: Rng::new(program.seed, Stream::Syncs),
        })
    }

    pub(crate) fn is_tracked(&self) -> bool {
        self.disk.is_some()
    }

    /// Begins a sync. Returns its result if it takes no time.
    pub(crate) fn begin(
        &mut self,
        thread: Id,
        number: SyncNumber,
        synced: Synced,
        now_ns: u64,
    ) -> Option<nix::Result<()>> {
        let (shortest, longest) = (*self.latency.start(), *self.latency.end());
        // The cube of a uniform fraction: half of all syncs are in the first eighth of the range.
        let fraction = self.rng.below(1 << 20) as f64 / f64::from(1 << 20);
        let extra = longest.saturating_sub(shortest).mul_f64(fraction * fraction * fraction);
        let latency_ns = u64::try_from((shortest + extra).as_nanos()).unwrap_or(u64::MAX);
        let synced = (self.mode != SyncMode::Failing).then_some(synced);
        if let Some(Synced::Files(files)) = &synced {
            self.track(|disk| files.iter().try_for_each(|file| disk.begin_sync(file, number)));
        }
        let sync =
            PendingSync { thread, number, synced, end_ns: now_ns.saturating_add(latency_ns) };
        if latency_ns == 0 && self.mode != SyncMode::Stalled {
            return Some(self.finish(&sync));
        }
        self.pending.push(sync);
        None
    }

    /// Finishes the syncs that are due, oldest first. Returns their threads and results.
    pub(crate) fn finish_due(&mut self, now_ns: u64) -> Vec<(Id, nix::Result<()>)> {
        if self.mode == SyncMode::Stalled {
            return Vec::new();
        }
        let due: Vec<_> = self.pending.extract_if(.., |sync| sync.end_ns <= now_ns).collect();
        due.iter().map(|sync| (sync.thread, self.finish(sync))).collect()
    }

    fn finish(&mut self, sync: &PendingSync) -> nix::Result<()> {
        match sync.synced.as_ref().ok_or(Errno::EIO)? {
            Synced::All => self.track(Disk::sync_all),
            Synced::Files(files) => {
                self.track(|disk| {
                    files.iter().try_for_each(|it| disk.finish_sync(it, sync.number))
                });
            }
        }
        Ok(())
    }

    /// When the next sync returns.
    pub(crate) fn deadline_ns(&self, now_ns: u64) -> Option<u64> {
        let end_ns = self.pending.iter().map(|sync| sync.end_ns.max(now_ns)).min();
        end_ns.filter(|_| self.mode != SyncMode::Stalled)
    }

    pub(crate) fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// Abandons the pending syncs, because the program has ended.
    pub(crate) fn abandon_syncs(&mut self) {
        self.pending.clear();
    }

    /// From now on each write to this file is durable at once.
    pub(crate) fn write_through(&mut self, file: &File) {
        self.track(|disk| disk.write_through(file));
    }

    /// Replaces the files of a program that has ended with their durable state.
    pub(crate) fn lose_power(&mut self, may_tear: bool) -> io::Result<()> {
        let mut rng = Rng::new(self.seed, Stream::Disk);
        self.disk.take().map_or(Ok(()), |mut disk| disk.lose_power(may_tear.then_some(&mut rng)))
    }

    fn track(&mut self, act: impl FnOnce(&mut Disk) -> io::Result<()>) {
        if let Some(Err(error)) = self.disk.as_mut().map(act) {
            (self.disk, self.error) = (None, Some(error.to_string()));
        }
    }
}
