//! A program's disk: how long syncs take, the faults that make them stall or fail, and what they
//! make durable. No sync reaches a real disk.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use nix::errno::Errno;

use super::aio::{Completion, Contexts};
use super::disk::{Disk, Flush, PowerFailure, Scope};
use super::handle::FileKey;
use super::machine::inodes::Inodes;
use super::machine::paths::{Mounts, as_path, shown};
use super::rng::{Rng, Stream};
use crate::linux::kernel::Id;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::copying::{
    Copyable, Refusal, Saved, Saver, constant, copy_rules, wrapped,
};
use crate::losses::Loss;
use crate::machine::SyncMode;
use crate::program::Program;

#[derive(Debug)]
pub(crate) struct Storage {
    pub(crate) mode: SyncMode,
    /// Whether the program has synced a file other than its standard streams.
    pub(crate) has_synced: bool,
    /// Whether it has opened a file with `O_SYNC` or `O_DSYNC`.
    pub(crate) has_synchronous_files: bool,
    /// Whether it has a shared mapping of a file that it could make writable later.
    pub(crate) has_protected_mappings: bool,
    /// The files that it has mapped shared. A store there may leave their real times unchanged.
    pub(crate) mapped_files: BTreeSet<FileKey>,
    pub(crate) aio: Contexts,
    pub(crate) data_files: DataFiles,
    /// The durable state of the files, if the caller asked to track it and that has not failed.
    disk: Option<Disk>,
    /// The files of a machine that has ended, some of which a power failure may bring back.
    pub(crate) last_machine: Option<(Inodes, Mounts)>,
    /// What its power failure has done.
    pub(crate) losses: Vec<Loss>,
    /// The real path of the program's directory, if the disk is tracked.
    directory: Option<PathBuf>,
    /// Why tracking has failed, until that is reported. The files then stay as they are.
    pub(crate) error: Option<String>,
    /// The syncs that have begun and not returned, oldest first.
    pending: Vec<PendingSync>,
    latency: RangeInclusive<Duration>,
    seed: u64,
    rng: Rng,
}

copy_rules!(Storage {
    mode: same,
    has_synced: same,
    has_synchronous_files: same,
    has_protected_mappings: same,
    mapped_files: keys,
    aio: same,
    data_files: nested,
    disk: nested,
    last_machine: empty("it has ended"),
    losses: same,
    directory: same,
    error: same,
    pending: nested,
    latency: same,
    seed: same,
    rng: same,
});

#[derive(Debug, Default)]
pub(crate) struct DataFiles {
    /// The real paths of the files on the disk from which the program has read, with their
    /// ages at its start if they existed then.
    pub(crate) read: BTreeMap<FileKey, (PathBuf, Option<Duration>)>,
    /// The time of the program's first step, since 1970.
    pub(crate) started_ns: Option<u64>,
    /// The files that were opened for reading, and not read yet. While there is one, every read
    /// must reach the supervisor.
    pub(crate) awaiting_read: BTreeSet<FileKey>,
    /// The real paths that had data at the start, and that the program has tried to open read-only.
    pub(crate) read_attempts: BTreeSet<PathBuf>,
    /// The position of the write that will fail, from 1. 0 if none will.
    pub(crate) failing_write: u32,
    /// Whether the next change other than a write will fail.
    pub(crate) fails_change: bool,
    /// How many writes and other changes have failed.
    pub(crate) failed_writes: u64,
}

copy_rules!(DataFiles {
    read: by_key,
    started_ns: same,
    awaiting_read: keys,
    read_attempts: same,
    failing_write: same,
    fails_change: same,
    failed_writes: same,
});

/// Where the result of a sync goes.
#[derive(Debug)]
pub(crate) enum Waiter {
    Thread(Id),
    Aio(Completion),
}

impl Copyable for Waiter {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        Ok(match self {
            &Waiter::Thread(id) => constant(move || Waiter::Thread(id)),
            Waiter::Aio(completion) => wrapped(completion.save(saver)?, Waiter::Aio),
        })
    }
}

#[derive(Debug)]
struct PendingSync {
    waiter: Waiter,
    /// The result of the call.
    result: i64,
    /// `None` if the sync fails, or if the disk is not tracked.
    flush: Option<Flush>,
    end_ns: u64,
}

copy_rules!(PendingSync { waiter: nested, result: same, flush: nested, end_ns: same });

impl Storage {
    /// The directories of the program's machine must exist.
    pub(crate) fn new(program: &Program, directory: &Path) -> io::Result<Storage> {
        let scratch = program.disk_scratch.as_deref();
        // Programs write a file in `/tmp`, and then rename it into their directory.
        let temporary = program.machine.as_ref().and_then(|it| it.temporary_files.as_deref());
        let directories: Vec<_> = [directory].into_iter().chain(temporary).collect();
        Ok(Storage {
            mode: SyncMode::Working,
            has_synced: false,
            has_synchronous_files: false,
            has_protected_mappings: false,
            mapped_files: BTreeSet::new(),
            aio: Contexts::default(),
            data_files: DataFiles::default(),
            disk: scratch.map(|scratch| Disk::new(&directories, scratch)).transpose()?,
            last_machine: None,
            losses: Vec::new(),
            directory: scratch.map(|_| directory.canonicalize()).transpose()?,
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

    /// Updates the durable state, if it is tracked. An error ends the tracking.
    pub(crate) fn track<T>(&mut self, act: impl FnOnce(&mut Disk) -> io::Result<T>) -> Option<T> {
        let result = act(self.disk.as_mut()?);
        result.map_err(|error| (self.disk, self.error) = (None, Some(error.to_string()))).ok()
    }

    /// Begins a sync, whose call returns `result` unless it fails. If the sync takes no time, this
    /// returns its waiter and its result.
    pub(crate) fn begin(
        &mut self,
        waiter: Waiter,
        scope: Scope,
        result: i64,
        now_ns: u64,
    ) -> Option<(Waiter, i64)> {
        let (shortest, longest) = (*self.latency.start(), *self.latency.end());
        // The cube of a uniform fraction: half of all syncs are in the first eighth of the range.
        let fraction = self.rng.below(1 << 20) as f64 / f64::from(1 << 20);
        let extra = longest.saturating_sub(shortest).mul_f64(fraction * fraction * fraction);
        let latency_ns = u64::try_from((shortest + extra).as_nanos()).unwrap_or(u64::MAX);
        let (result, flush) = match self.mode {
            SyncMode::Failing => (failure(Errno::EIO), None),
            _ => (result, self.track(|disk| disk.begin_sync(scope))),
        };
        let sync = PendingSync { waiter, result, flush, end_ns: now_ns.saturating_add(latency_ns) };
        if latency_ns == 0 && self.mode != SyncMode::Stalled {
            return Some(self.finish(sync));
        }
        self.pending.push(sync);
        None
    }

    /// Finishes the syncs that are due, oldest first. Returns their waiters and results.
    pub(crate) fn finish_due(&mut self, now_ns: u64) -> Vec<(Waiter, i64)> {
        if self.mode == SyncMode::Stalled {
            return Vec::new();
        }
        let due: Vec<_> = self.pending.extract_if(.., |sync| sync.end_ns <= now_ns).collect();
        due.into_iter().map(|sync| self.finish(sync)).collect()
    }

    fn finish(&mut self, sync: PendingSync) -> (Waiter, i64) {
        if let Some(flush) = sync.flush {
            self.track(|disk| disk.finish_sync(flush));
        }
        (sync.waiter, sync.result)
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

    /// Changes the files of a program that has ended to their durable state.
    pub(crate) fn lose_power(&mut self, may_tear: bool) -> io::Result<()> {
        let Some(disk) = self.disk.take() else { return Ok(()) };
        let mut rng = Rng::new(self.seed, Stream::Disk);
        let runtime = self.last_machine.as_ref().and_then(|(_, mounts)| mounts.runtime_data());
        let runtime = runtime.as_deref().map(as_path);
        let name = |real: &Path| {
            let relative = self.directory.as_ref().and_then(|it| real.strip_prefix(it).ok());
            let path = relative.unwrap_or(real).as_os_str().as_encoded_bytes();
            let visible = self.last_machine.as_ref().and_then(|(_, mounts)| mounts.visible(path));
            let is_on_disk = runtime.is_none_or(|runtime| !real.starts_with(runtime));
            is_on_disk.then(|| shown(visible.as_deref().unwrap_or(path)))
        };
        let PowerFailure { recreated, losses } =
            disk.lose_power(may_tear.then_some(&mut rng), name)?;
        self.losses = losses;
        runtime.map_or(Ok(()), remove_files)?;
        if let Some((inodes, _)) = &mut self.last_machine {
            recreated.into_iter().for_each(|(removed, copy)| inodes.restore(removed, copy));
            inodes.store();
        }
        Ok(())
    }
}

/// Empties `/run`, which is in memory on a real machine. Its directories and links remain, since
/// that machine creates them again when it boots.
fn remove_files(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(found) if found.is_dir() => {
            fs::read_dir(path)?.try_for_each(|entry| remove_files(&entry?.path()))
        }
        Ok(found) if !found.is_symlink() => fs::remove_file(path),
        _ => Ok(()),
    }
}
