//! Calls that make files durable. A program under virtual time need not wait for a real disk, so
//! the supervisor answers these calls and records what they would have made durable.

use std::fs::{self, File};
use std::io;

use nix::libc;
use nix::sys::stat::{SFlag, fstat};

use crate::linux::kernel::Id;
use crate::linux::kernel::arch::Registers;
use crate::linux::models::disk::Disk;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::supervisor::thread::{Action, After, CallResult};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

impl Tree {
    /// `fsync` and `fdatasync`.
    pub(crate) fn sync_file(&mut self, id: Id, registers: &Registers) -> CallResult {
        let Ok(file) = self.copy_descriptor(id, registers.argument(0) as i32) else {
            return Ok(Action::Execute);
        };
        let kind = fstat(&file).map_or(0, |data| data.st_mode & SFlag::S_IFMT.bits());
        if kind != SFlag::S_IFREG.bits() && kind != SFlag::S_IFDIR.bits() {
            return Ok(Action::Execute);
        }
        // Loggers sync the standard error stream, which may be a file.
        self.has_synced |= registers.argument(0) > libc::STDERR_FILENO as u64;
        self.on_disk(|disk| disk.sync(&File::from(file)));
        Ok(Action::Return(0))
    }

    /// `sync`, and `syncfs`, whose argument is ignored.
    pub(crate) fn sync_all(&mut self) -> CallResult {
        self.on_disk(Disk::sync_all);
        Ok(Action::Return(0))
    }

    /// `msync`.
    pub(crate) fn sync_memory(&mut self, id: Id, registers: &Registers) -> CallResult {
        let (address, flags) = (registers.argument(0), registers.argument(2));
        let end = address.saturating_add(registers.argument(1));
        if flags & libc::MS_SYNC as u64 != 0 && self.disk.is_some() {
            let (process, _) = self.tids(id);
            let maps = fs::read_to_string(format!("/proc/{process}/maps")).unwrap_or_default();
            for path in maps.lines().filter_map(|line| mapped_file(line, address, end)) {
                self.on_disk(|disk| disk.sync_path(path.as_ref()));
            }
        }
        Ok(Action::Execute)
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

/// The file named in a line of `/proc/PID/maps`, if it is mapped in this range.
fn mapped_file(line: &str, from: u64, to: u64) -> Option<&str> {
    let (range, rest) = line.split_once(' ')?;
    let (start, end) = range.split_once('-')?;
    let [start, end] = [start, end].map(|text| u64::from_str_radix(text, 16).unwrap_or_default());
    let path = &rest[rest.find('/')?..];
    (start < to && from < end).then_some(path)
}
