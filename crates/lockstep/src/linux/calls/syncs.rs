//! Calls that make files durable. They never reach a real disk: the thread waits in virtual time,
//! and the supervisor records what the call would have made durable.

use std::fs::{self, File};
use std::io;

use nix::libc;

use crate::linux::kernel::Id;
use crate::linux::kernel::arch::Registers;
use crate::linux::models::disk::Disk;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::models::syncs::{PendingSync, Synced};
use crate::linux::supervisor::thread::{Action, After, CallResult, Park, Resume, State, Wait};
use crate::linux::supervisor::tree::Tree;
use crate::machine::SyncMode;
use crate::outcome::Notice;

const PAGE_BYTES: u64 = 4096;

impl Tree {
    /// `fsync` and `fdatasync`.
    pub(crate) fn sync_file(&mut self, id: Id, registers: &Registers) -> CallResult {
        let Some(file) = self.syncable_file(id, registers) else { return Ok(Action::Execute) };
        // Loggers sync the standard error stream, which may be a file.
        self.has_synced |= registers.argument(0) > libc::STDERR_FILENO as u64;
        Ok(self.begin_sync(id, Synced::Files(vec![file])))
    }

    /// `sync`, and `syncfs`, whose argument is ignored.
    pub(crate) fn sync_all(&mut self, id: Id) -> CallResult {
        Ok(self.begin_sync(id, Synced::All))
    }

    /// `sync_file_range`, which only starts the write-back of a range. As on Linux, it makes
    /// nothing durable.
    pub(crate) fn sync_range(&self, id: Id, registers: &Registers) -> Action {
        self.syncable_file(id, registers).map_or(Action::Execute, |_| Action::Return(0))
    }

    /// `msync`. It syncs the whole of each mapped file.
    pub(crate) fn sync_memory(&mut self, id: Id, registers: &Registers) -> CallResult {
        let (address, flags) = (registers.argument(0), registers.argument(2) as i32);
        if flags & !libc::MS_INVALIDATE != libc::MS_SYNC || address % PAGE_BYTES != 0 {
            return Ok(Action::Execute);
        }
        let end = address.saturating_add(registers.argument(1));
        let (process, _) = self.tids(id);
        let maps = fs::read_to_string(format!("/proc/{process}/maps")).unwrap_or_default();
        let paths = maps.lines().filter_map(|line| shared_file(line, address, end));
        let files: Vec<File> = paths.filter_map(|path| File::open(path).ok()).collect();
        Ok(if files.is_empty() {
            Action::Execute
        } else {
            self.begin_sync(id, Synced::Files(files))
        })
    }

    /// The file or directory of the call's first argument. For anything else, the kernel reports
    /// the error.
    fn syncable_file(&self, id: Id, registers: &Registers) -> Option<File> {
        let file = File::from(self.copy_descriptor(id, registers.argument(0) as i32).ok()?);
        let kind = file.metadata().ok()?.file_type();
        (kind.is_file() || kind.is_dir()).then_some(file)
    }

    fn begin_sync(&mut self, id: Id, synced: Synced) -> Action {
        self.counters.syncs += 1;
        let sync = self.syncs.begin(id, self.counters.syncs, synced, self.now_ns);
        if let Some(Synced::Files(files)) = &sync.synced {
            self.on_disk(|disk| files.iter().try_for_each(|it| disk.begin_sync(it, sync.number)));
        }
        if self.syncs.is_due(&sync, self.now_ns) {
            return Action::Return(self.finish_sync(&sync));
        }
        self.syncs.pending.push(sync);
        Action::park(Wait::Sync, None)
    }

    /// Returns the result of the call.
    fn finish_sync(&mut self, sync: &PendingSync) -> i64 {
        match &sync.synced {
            None => return -i64::from(libc::EIO),
            Some(Synced::All) => self.on_disk(Disk::sync_all),
            Some(Synced::Files(files)) => self
                .on_disk(|disk| files.iter().try_for_each(|it| disk.finish_sync(it, sync.number))),
        }
        0
    }

    /// Returns from the syncs that are due. Returns whether there was one.
    pub(crate) fn finish_syncs(&mut self) -> bool {
        let due = self.syncs.take_due(self.now_ns);
        for sync in &due {
            let result = self.finish_sync(sync);
            // The thread may have been killed.
            let state = self.threads.get(&sync.thread).map(|thread| &thread.state);
            if let Some(State::Parked(Park { wait: Wait::Sync, .. })) = state {
                self.make_ready(sync.thread, Resume::Return(result));
            }
        }
        !due.is_empty()
    }

    pub(crate) fn pending_syncs(&self) -> usize {
        self.syncs.pending.len()
    }

    pub(crate) fn set_sync_mode(&mut self, mode: SyncMode) {
        self.syncs.mode = mode;
    }

    /// `open` with `O_SYNC` or `O_DSYNC`.
    pub(crate) fn open_written_through(&self) -> Action {
        if self.disk.is_some() {
            Action::ExecuteThen(After::OpenedWrittenThrough)
        } else {
            Action::Execute
        }
    }

    pub(crate) fn opened_written_through(&mut self, id: Id, result: i64) {
        if let Ok(descriptor) = i32::try_from(result)
            && let Ok(file) = self.copy_descriptor(id, descriptor)
        {
            self.on_disk(|disk| disk.write_through(&File::from(file)));
        }
    }

    /// Kills the program, and keeps only the durable state of its files.
    pub(crate) fn lose_power(&mut self, may_tear: bool) -> io::Result<()> {
        self.kill();
        let mut rng = Rng::new(self.program.seed, Stream::Disk);
        match self.disk.take() {
            Some(mut disk) => disk.lose_power(may_tear.then_some(&mut rng)),
            None => Ok(()),
        }
    }

    /// Updates the disk model. After an error the model is dropped, and the program's files stay as
    /// they are.
    fn on_disk(&mut self, act: impl FnOnce(&mut Disk) -> io::Result<()>) {
        if let Some(disk) = &mut self.disk
            && let Err(error) = act(disk)
        {
            self.disk = None;
            self.notice(Notice::UnknownDisk { reason: error.to_string() });
        }
    }
}

/// The file named in a line of `/proc/PID/maps`, if it has a shared mapping in this range.
fn shared_file(line: &str, from: u64, to: u64) -> Option<&str> {
    let (range, rest) = line.split_once(' ')?;
    let (start, end) = range.split_once('-')?;
    let [start, end] = [start, end].map(|text| u64::from_str_radix(text, 16).unwrap_or_default());
    let path = &rest[rest.find('/')?..];
    let is_shared = rest.as_bytes().get(3) == Some(&b's');
    (is_shared && start < to && from < end).then_some(path)
}
