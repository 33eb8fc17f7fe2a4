//! The descriptors of one process, and what only that process can set up through them: its locks,
//! the entries of its `epoll` sets, and its working directory.

use std::collections::BTreeMap;
use std::fs;
use std::os::fd::AsFd;

use nix::libc;
use nix::sys::stat::fstat;

use super::open_files::{Collector, Reopened};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::copying::{Refusal, Restorer, require};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::{self, Tid, procfs};
use crate::linux::loader::inbox::Inbox;
use crate::linux::models::handle::FileKey;

#[derive(Default)]
pub(super) struct Descriptors {
    /// By their numbers: the index of the open file, and whether an exec closes it.
    table: BTreeMap<i32, (usize, bool)>,
    locks: Vec<(i32, Lock)>,
    watches: Vec<(i32, Watch)>,
    /// The key and the open file of its working directory, if that is the program's own.
    directory: Option<(FileKey, usize)>,
}

enum Lock {
    /// The operation of `flock`.
    Whole(i32),
    /// The command of `fcntl`, and its `struct flock`.
    Range(i32, [u64; 4]),
}

/// An entry of an `epoll`.
struct Watch {
    descriptor: i32,
    events: u32,
    data: u64,
    inode: u64,
}

impl Descriptors {
    /// Takes all descriptors from the fork of a process.
    pub(super) fn take(
        original: Tid,
        fork: &mut Injector,
        inbox: &Inbox,
        collector: &mut Collector<'_>,
    ) -> Result<Descriptors, Refusal> {
        // Only the original has its record locks.
        let mut texts = BTreeMap::new();
        for entry in fs::read_dir(format!("/proc/{original}/fdinfo"))? {
            let entry = entry?;
            if let Some(number) = entry.file_name().to_str().and_then(|name| name.parse().ok()) {
                texts.insert(number, fs::read_to_string(entry.path())?);
            }
        }
        let files = inbox.take(fork, &Vec::from_iter(texts.keys().copied()))?;
        fork.call(Sysno::close_range, &[0, u32::MAX.into()])?;

        let (mut saved, mut inodes) = (Descriptors::default(), BTreeMap::new());
        for ((&number, text), file) in texts.iter().zip(files) {
            inodes.insert(number, fstat(&file)?.st_ino);
            let flags = procfs::open_flags(text);
            let index = collector.add(file, text)?;
            saved.table.insert(number, (index, flags & libc::O_CLOEXEC != 0));
            for line in text.lines().filter_map(|line| line.strip_prefix("lock:")) {
                let lock = Lock::parse(line).ok_or_else(|| Refusal::new("it holds a lease"))?;
                saved.locks.push((number, lock));
            }
        }
        for (&set, text) in &texts {
            let watches = text.lines().filter(|line| line.starts_with("tfd:")).map(Watch::parse);
            let Some(watches) = watches.collect::<Option<Vec<_>>>() else { continue };
            // An entry has the number that its file had in the process which has added it.
            let is_known = |watch: &Watch| inodes.get(&watch.descriptor) == Some(&watch.inode);
            if watches.iter().all(is_known) && collector.claim_set(saved.table[&set].0) {
                // A new entry would always report errors.
                let is_armed = |watch: &Watch| watch.events & libc::EPOLLERR as u32 != 0;
                require(watches.iter().all(is_armed), "it has a disarmed entry in an epoll set")?;
                saved.watches.extend(watches.into_iter().map(|watch| (set, watch)));
            }
        }
        saved.directory = collector.add_directory(format!("/proc/{original}/cwd").as_ref())?;
        Ok(saved)
    }

    /// Gives a copy its descriptors. For the duration of `map`, it also has the open files `extra`,
    /// from the number on that `map` gets.
    pub(super) fn install(
        &self,
        copy: &mut Injector,
        inbox: &Inbox,
        open: &Reopened<'_>,
        restorer: &mut Restorer,
        extra: &[usize],
        map: impl FnOnce(&mut Injector, &mut Restorer, u64) -> kernel::Result<()>,
    ) -> kernel::Result<()> {
        let count = self.table.last_key_value().map_or(0, |(&last, _)| last + 1);
        // The template keeps its directory, so an equal key means the same one.
        let moved = self.directory.filter(|&(key, _)| restorer.key(key) != key).map(|it| it.1);
        let own = (0..count).map(|number| self.table.get(&number).copied());
        let entries = own.chain(extra.iter().chain(&moved).map(|&index| Some((index, true))));
        let with_file = |(index, closes)| (open.get(index).as_fd(), closes);
        inbox.fill(copy, &Vec::from_iter(entries.map(|entry| entry.map(with_file))))?;

        let first_extra = count as u64;
        map(copy, restorer, first_extra)?;
        if moved.is_some() {
            copy.call(Sysno::fchdir, &[first_extra + extra.len() as u64])?;
        }
        // This would release the record locks on those files.
        copy.call(Sysno::close_range, &[first_extra, u32::MAX.into()])?;
        self.locks.iter().try_for_each(|(descriptor, lock)| lock.acquire(copy, *descriptor))?;
        self.watches.iter().try_for_each(|(set, watch)| watch.add_to(copy, *set))
    }
}

impl Lock {
    /// Parses a line such as `1: POSIX  ADVISORY  WRITE 1234 fe:00:5678 0 EOF`.
    fn parse(line: &str) -> Option<Lock> {
        let [_, class, _, mode, _, _, start, end] =
            Vec::from_iter(line.split_ascii_whitespace())[..]
        else {
            return None;
        };
        let command = match class {
            "FLOCK" if mode == "WRITE" => return Some(Lock::Whole(libc::LOCK_EX)),
            "FLOCK" => return Some(Lock::Whole(libc::LOCK_SH)),
            "POSIX" => libc::F_SETLK,
            "OFDLCK" => libc::F_OFD_SETLK,
            _ => return None,
        };
        let kind = if mode == "WRITE" { libc::F_WRLCK } else { libc::F_RDLCK };
        let start = start.parse().ok()?;
        let length = if end == "EOF" { 0 } else { end.parse::<u64>().ok()? + 1 - start };
        Some(Lock::Range(command, [kind as u64, start, length, 0]))
    }

    fn acquire(&self, copy: &mut Injector, descriptor: i32) -> kernel::Result<()> {
        let descriptor = descriptor as u64;
        match *self {
            Lock::Whole(operation) => {
                copy.call(Sysno::flock, &[descriptor, (operation | libc::LOCK_NB) as u64]).map(drop)
            }
            Lock::Range(command, lock) => {
                let arguments = |address| [descriptor, command as u64, address];
                let lock = lock.map(u64::to_ne_bytes);
                copy.call_with(Sysno::fcntl, lock.as_flattened(), arguments).map(drop)
            }
        }
    }
}

impl Watch {
    /// Parses a line such as `tfd: 5 events: 19 data: 7425  pos:0 ino:61af sdev:7`.
    fn parse(line: &str) -> Option<Watch> {
        let word = |name| line.split_once(name)?.1.split_ascii_whitespace().next();
        let hexadecimal = |name| u64::from_str_radix(word(name)?, 16).ok();
        Some(Watch {
            descriptor: word("tfd:")?.parse().ok()?,
            events: hexadecimal("events:")? as u32,
            data: hexadecimal("data:")?,
            inode: hexadecimal("ino:")?,
        })
    }

    fn add_to(&self, copy: &mut Injector, set: i32) -> kernel::Result<()> {
        // Only x86-64 has no padding between the two fields.
        let mut event = self.events.to_ne_bytes().to_vec();
        event.resize(size_of::<libc::epoll_event>() - size_of::<u64>(), 0);
        event.extend(self.data.to_ne_bytes());
        let [set, add, descriptor] =
            [set, libc::EPOLL_CTL_ADD, self.descriptor].map(|it| it as u64);
        copy.call_with(Sysno::epoll_ctl, &event, |at| [set, add, descriptor, at]).map(drop)
    }
}
