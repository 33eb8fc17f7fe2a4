//! The open files of a program and of its supervisor. Several descriptors may share one, and with
//! it its position and its flags.
//!
//! - `named`: files, directories and devices;
//! - `pipes`, `sockets`: the two ends of each, and their unread data.

mod named;
mod pipes;
mod sockets;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::path::Path;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::{FileStat, fstat};
use rustix::event::{EventfdFlags, Timespec, epoll, eventfd};

use self::named::{Origin, Unnamed};
use self::pipes::Pipe;
use self::sockets::Socket;
use super::content::Chunks;
use super::folder::Files;
use crate::linux::kernel::copying::{Numbered, Refusal, Restorer, require};
use crate::linux::kernel::poll::has_event;
use crate::linux::kernel::ptrace::Signals;
use crate::linux::kernel::{self, procfs, sys};
use crate::linux::models::handle::{FileKey, link_to};
use crate::linux::state::tree::Tree;

/// A buffer fills at a point that depends on the sizes of the writes, which a copy doesn't know.
const MAX_UNREAD_BYTES: usize = 16 << 10;
const MUCH_UNREAD: &str = "it has not read much of its input";

#[derive(Default)]
pub(super) struct OpenFiles {
    all: Vec<OpenFile>,
    unnamed: BTreeMap<FileKey, Unnamed>,
    /// By their inodes.
    pipes: BTreeMap<u64, Pipe>,
    sockets: BTreeMap<u64, Socket>,
}

struct OpenFile {
    flags: OFlag,
    kind: Kind,
}

enum Kind {
    Named {
        origin: Origin,
        position: u64,
    },
    Pipe(u64),
    Socket(u64),
    Event {
        id: u64,
        count: u64,
        is_semaphore: bool,
    },
    Signals(Signals),
    /// A process adds its entries.
    Epoll {
        /// Whether reading an event consumes it: an entry is edge-triggered or one-shot.
        has_edges: bool,
        is_ready: bool,
    },
}

/// Describes the open files of an original.
pub(super) struct Collector<'a> {
    tree: &'a Tree,
    files: &'a Files,
    /// The program's own files.
    paths: BTreeMap<FileKey, &'a Path>,
    pub(super) chunks: &'a mut Chunks,
    saved: OpenFiles,
    /// A descriptor for each open file, with its index.
    samples: BTreeMap<FileKey, Vec<(OwnedFd, usize)>>,
    /// The `epoll` sets whose entries no process will add.
    unclaimed_sets: BTreeSet<usize>,
}

/// The open files of a copy.
pub(super) struct Reopened<'a> {
    saved: &'a OpenFiles,
    all: Vec<OwnedFd>,
}

impl<'a> Collector<'a> {
    pub(super) fn new(
        tree: &'a Tree,
        files: &'a Files,
        keys: &[FileKey],
        chunks: &'a mut Chunks,
    ) -> Collector<'a> {
        let paths = keys.iter().copied().zip(files.paths()).collect();
        let (saved, samples, unclaimed_sets) = Default::default();
        Collector { tree, files, paths, chunks, saved, samples, unclaimed_sets }
    }

    /// Returns the index of a descriptor's open file. `text` is its description in `fdinfo`.
    pub(super) fn add(&mut self, file: OwnedFd, text: &str) -> Result<usize, Refusal> {
        let status = fstat(&file)?;
        let key = (status.st_dev, status.st_ino);
        let flags = OFlag::from_bits_retain(procfs::open_flags(text)) - OFlag::O_CLOEXEC;
        for (sample, index) in self.samples.get(&key).into_iter().flatten() {
            if self.saved.all[*index].flags == flags && is_same(sample, &file, flags)? {
                return Ok(*index);
            }
        }
        let kind = self.describe(&file, &status, flags, text)?;
        let index = self.push(flags, kind);
        self.samples.entry(key).or_default().push((file, index));
        Ok(index)
    }

    /// Like [`add`](Self::add), for one of the supervisor's descriptors.
    pub(super) fn add_own(&mut self, file: OwnedFd) -> Result<usize, Refusal> {
        let text = procfs::describe(&file);
        self.add(file, &text)
    }

    /// Returns whether the caller is the first to add the entries of this `epoll` set.
    pub(super) fn claim_set(&mut self, index: usize) -> bool {
        self.unclaimed_sets.remove(&index)
    }

    /// `pairs` has the inodes of the sockets that are known to be connected to each other.
    pub(super) fn finish(mut self, pairs: &[[u64; 2]]) -> Result<OpenFiles, Refusal> {
        require(self.unclaimed_sets.is_empty(), "an epoll set watches a closed descriptor")?;
        sockets::pair_up(&mut self.saved.sockets, pairs)?;
        // Last, since a poll would drop the event of a signal that is pending for a signalfd.
        for (file, index) in self.samples.values().flatten() {
            if let Kind::Epoll { has_edges, is_ready } = &mut self.saved.all[*index].kind {
                *is_ready = has_event(file, libc::POLLIN);
                // A copy reports the same level-triggered events, but maybe in another order.
                let is_repeatable = !*is_ready || !*has_edges && take_events(file) == Ok(1);
                require(is_repeatable, "it has not taken the events of an epoll set")?;
            }
        }
        Ok(self.saved)
    }

    fn push(&mut self, flags: OFlag, kind: Kind) -> usize {
        self.saved.all.push(OpenFile { flags, kind });
        self.saved.all.len() - 1
    }

    fn describe(
        &mut self,
        file: &OwnedFd,
        status: &FileStat,
        flags: OFlag,
        text: &str,
    ) -> Result<Kind, Refusal> {
        let (name, inode) = (fs::read_link(link_to(file))?, status.st_ino);
        let number = |name, radix| u64::from_str_radix(procfs::field(text, name)?, radix).ok();
        let unknown =
            || Refusal::new(format!("it has {} open", name.display().to_string().escape_debug()));
        match (name.to_str().unwrap_or_default(), status.st_mode & libc::S_IFMT) {
            _ if name.is_absolute() => {
                let origin = self.origin(file, status, flags, &name)?.ok_or_else(unknown)?;
                Ok(Kind::Named { origin, position: number("pos", 10).ok_or_else(unknown)? })
            }
            (_, libc::S_IFIFO) => {
                self.saved.pipes.entry(inode).or_default().add_end(file, status, flags)?;
                Ok(Kind::Pipe(inode))
            }
            (_, libc::S_IFSOCK) => {
                require(number("scm_fds", 10).unwrap_or(0) == 0, "it is passing a descriptor")?;
                let is_simulated = self.tree.net.as_ref().is_some_and(|it| it.contains(inode));
                let mut keys =
                    self.tree.socket_files.iter().filter(|(_, socket)| **socket == inode);
                let path = keys.find_map(|(key, _)| self.paths.get(key).copied());
                self.saved.sockets.insert(inode, Socket::of(file, is_simulated, path)?);
                Ok(Kind::Socket(inode))
            }
            ("anon_inode:[eventfd]", _) => Ok(Kind::Event {
                id: number("eventfd-id", 10).ok_or_else(unknown)?,
                count: number("eventfd-count", 16).ok_or_else(unknown)?,
                is_semaphore: number("eventfd-semaphore", 10) == Some(1),
            }),
            ("anon_inode:[signalfd]", _) => {
                number("sigmask", 16).map(Kind::Signals).ok_or_else(unknown)
            }
            ("anon_inode:[eventpoll]", _) => {
                self.unclaimed_sets.extend(text.contains("tfd:").then_some(self.saved.all.len()));
                Ok(Kind::Epoll { has_edges: has_edges(text), is_ready: false })
            }
            _ => Err(unknown()),
        }
    }
}

impl OpenFiles {
    /// Call it when the program's own files have been restored.
    pub(super) fn reopen(&self, restorer: &mut Restorer) -> Result<Reopened<'_>, Refusal> {
        let unnamed = named::create_unnamed(&self.unnamed, restorer)?;
        let mut pipes = pipes::create(&self.pipes, restorer)?;
        let mut sockets = sockets::create(&self.sockets, restorer)?;
        let mut all = Vec::new();
        for &OpenFile { flags, ref kind } in &self.all {
            let file = match *kind {
                Kind::Named { ref origin, position } => {
                    all.push(origin.open(flags, position, &unnamed)?);
                    continue;
                }
                Kind::Pipe(inode) => pipes.get_mut(&inode).expect("it was saved").open(flags)?,
                Kind::Socket(inode) => sockets.remove(&inode).expect("a socket is opened once"),
                Kind::Event { id, count, is_semaphore } => {
                    event(id, count, is_semaphore, restorer)?
                }
                Kind::Signals(signals) => sys::signal_file(signals)?,
                Kind::Epoll { .. } => kernel::sockets::epoll()?,
            };
            fcntl(&file, FcntlArg::F_SETFL(flags))?;
            all.push(file);
        }
        named::protect_unnamed(&self.unnamed, &unnamed)?;
        Ok(Reopened { saved: self, all })
    }
}

impl Reopened<'_> {
    pub(super) fn get(&self, index: usize) -> &OwnedFd {
        &self.all[index]
    }

    /// The sockets, by their new inodes.
    pub(super) fn sockets(&self) -> BTreeMap<u64, &OwnedFd> {
        let sockets = self.files().filter(|(kind, _)| matches!(kind, Kind::Socket(_)));
        sockets.filter_map(|(_, file)| Some((fstat(file).ok()?.st_ino, file))).collect()
    }

    /// A new entry of an `epoll` reports its file's state as an edge, which the original has taken.
    pub(super) fn discard_events(&self) -> Result<(), Refusal> {
        const MAX_BATCHES: usize = 64;
        let was_quiet = |kind: &Kind| matches!(kind, Kind::Epoll { is_ready: false, .. });
        let sets = Vec::from_iter(self.files().filter(|(kind, _)| was_quiet(kind)));
        let has_event = |(_, set): &&(&Kind, &OwnedFd)| take_events(set) != Ok(0);
        // One set may watch another, so each round visits all.
        let is_quiet = (0..MAX_BATCHES).any(|_| sets.iter().filter(has_event).count() == 0);
        require(is_quiet, "its copy has a new event")
    }

    fn files(&self) -> impl Iterator<Item = (&Kind, &OwnedFd)> {
        self.saved.all.iter().map(|file| &file.kind).zip(&self.all)
    }
}

/// Whether the description of an `epoll` set has an edge-triggered or a one-shot entry.
fn has_edges(text: &str) -> bool {
    const EDGES: u32 = (libc::EPOLLET | libc::EPOLLONESHOT) as u32;
    let events = |rest: &str| u32::from_str_radix(rest.split_ascii_whitespace().next()?, 16).ok();
    text.split("events:").skip(1).any(|rest| events(rest).is_none_or(|it| it & EDGES != 0))
}

/// Returns how many entries of an `epoll` set are ready. Level-triggered ones stay so, in order.
fn take_events(set: &OwnedFd) -> rustix::io::Result<usize> {
    let mut space = [MaybeUninit::uninit(); 1024];
    epoll::wait(set, &mut space, Some(&Timespec::default())).map(|(events, _)| events.len())
}

fn event(
    old_id: u64,
    count: u64,
    is_semaphore: bool,
    restorer: &mut Restorer,
) -> Result<OwnedFd, Refusal> {
    let mode = if is_semaphore { EventfdFlags::SEMAPHORE } else { EventfdFlags::empty() };
    let file = eventfd(0, EventfdFlags::CLOEXEC | mode)?;
    nix::unistd::write(&file, &count.to_ne_bytes())?;
    let id = procfs::field(&procfs::describe(&file), "eventfd-id").and_then(|id| id.parse().ok());
    restorer.numbers.extend(id.map(|id| ((Numbered::EventFile, old_id), id)));
    Ok(file)
}

/// Whether two descriptors with these flags share an open file: a change of one then shows in the
/// other. Containers forbid `kcmp`, which would say so.
fn is_same(one: &OwnedFd, other: &OwnedFd, flags: OFlag) -> nix::Result<bool> {
    // Such a file has no state.
    if flags.contains(OFlag::O_PATH) {
        return Ok(true);
    }
    fcntl(one, FcntlArg::F_SETFL(flags ^ OFlag::O_NONBLOCK))?;
    let seen = fcntl(other, FcntlArg::F_GETFL);
    fcntl(one, FcntlArg::F_SETFL(flags))?;
    Ok((seen? ^ flags.bits()) & libc::O_NONBLOCK != 0)
}
