//! Whether the files that a thread waits for are ready. The supervisor polls copies of their
//! descriptors, without blocking.

use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use nix::libc;
use nix::poll::{PollFd, PollFlags};
use nix::sys::stat::fstat;

use super::request::Request;
use super::tree::{Scheduler, Tree};
use super::wait::{Awaited, Event};
use crate::fork_lock::await_forks;
use crate::linux::kernel::poll::{self, has_polled, poll_now};
use crate::linux::kernel::ptrace::{self, Signals};
use crate::linux::kernel::{Id, procfs};
use crate::linux::net::socket::Snapshot;
use crate::linux::net::stack::Stack;
use crate::linux::net::wire::spare;

/// A registration costs about as much as this many polls, and saves nothing for so few threads.
const POLLS_BEFORE_REGISTRATION: u64 = 4;
const MAX_POLLED_THREADS: usize = 4;

/// The result of polling an awaited file.
enum Polled {
    Ready,
    Pending,
    /// It is not ready, and can be awaited more cheaply in this form.
    PendingAs(Awaited),
}

pub(crate) fn is_any_ready(tree: &Tree, request: &Request, files: &[Awaited]) -> bool {
    if files.len() > 1
        && tree.signals.read_from_files == 0
        && let Some(copies) = copies_in(files)
    {
        let mut polled: Vec<_> = copies.clone().map(to_poll).collect();
        return poll_now(&mut polled).is_err()
            || copies.zip(&polled).any(|((_, events), found)| has_polled(found, events));
    }
    files.iter().any(|file| matches!(poll_file(tree, request, file), Polled::Ready))
}

/// The files and their events, if all of them are copies.
fn copies_in(files: &[Awaited]) -> Option<impl Iterator<Item = (BorrowedFd<'_>, i16)> + Clone> {
    files.iter().all(|file| matches!(file, Awaited::Copy(..))).then(|| {
        files.iter().filter_map(|file| match file {
            Awaited::Copy(file, events) => Some((file.as_fd(), *events)),
            _ => None,
        })
    })
}

fn to_poll((file, events): (BorrowedFd<'_>, i16)) -> PollFd<'_> {
    PollFd::new(file, PollFlags::from_bits_retain(events))
}

fn poll_file(tree: &Tree, request: &Request, file: &Awaited) -> Polled {
    let stack = tree.net.as_ref();
    let is_ready = match *file {
        Awaited::Connection(_, _, snapshot) if stack.is_some_and(|it| it.is_current(snapshot)) => {
            false
        }
        Awaited::Descriptor(descriptor, events) | Awaited::Connection(descriptor, events, _) => {
            // A descriptor that can't be copied counts as ready, so that the call fails.
            let Ok(file) = tree.tasks.copy(request, descriptor) else { return Polled::Ready };
            let is_ready = has_event(tree, request, &file, events);
            if !is_ready && let Some(snapshot) = stack.and_then(|it| snapshot_of(it, &file)) {
                return Polled::PendingAs(Awaited::Connection(descriptor, events, snapshot));
            }
            is_ready
        }
        Awaited::Copy(ref file, events) => has_event(tree, request, file, events),
        Awaited::Input => tree.streams.has_input(),
    };
    if is_ready { Polled::Ready } else { Polled::Pending }
}

fn snapshot_of(stack: &Stack, file: &OwnedFd) -> Option<Snapshot> {
    let status = fstat(file).ok().filter(|it| it.st_mode & libc::S_IFMT == libc::S_IFSOCK)?;
    stack.snapshot(status.st_ino)
}

/// Whether a file has one of these events for the calling thread.
///
/// While a signal is pending, a signalfd or an `epoll` that watches one must not be polled here:
/// the kernel would answer for the supervisor's own signals, and an `epoll` would forget the event.
pub(crate) fn has_event(tree: &Tree, request: &Request, file: &OwnedFd, events: i16) -> bool {
    let signals = Some(signals_to_read(tree, request.id)).filter(|&signals| signals != 0);
    match signals.and_then(|signals| reads_any_of(tree, request, file, signals)) {
        Some(has_signal) => has_signal && events & libc::POLLIN != 0,
        None => poll::has_event(file, events),
    }
}

/// Whether a parked thread waits for a file that is ready.
pub(crate) fn is_ready(tree: &Tree, id: Id) -> bool {
    let thread = tree.tasks.thread(id);
    match (thread.event(), &thread.request) {
        (Some(Event::Files(files)), Some(request)) => is_any_ready(tree, request, files),
        _ => false,
    }
}

/// Those of these parked threads that wait for a file that is ready. One call polls all copies.
pub(crate) fn ready_threads(tree: &mut Tree, waiting: &[Id]) -> Vec<Id> {
    if waiting.is_empty() {
        return Vec::new();
    }
    for &id in waiting {
        let is_known = tree.tasks.thread(id).park().is_some_and(|park| park.is_without_signals);
        let is_without_signals = is_known || signals_to_read(tree, id) == 0;
        if let Some(park) = tree.tasks.thread_mut(id).park_mut() {
            park.is_without_signals = is_without_signals;
        }
    }
    let copies = |id: Id| {
        let park = tree.tasks.thread(id).park().filter(|park| park.is_without_signals)?;
        let Event::Files(files) = &park.wait.event else { return None };
        copies_in(files)
    };
    let all = waiting.iter().filter_map(|&id| copies(id)).flatten();
    let mut polled: Vec<_> = all.map(to_poll).collect();
    let is_polled = polled.is_empty() || poll_now(&mut polled).is_ok();
    let mut results = polled.iter();
    let result_of = |&id: &Id| {
        let files = copies(id).filter(|_| is_polled)?;
        // Counting consumes all results of this thread.
        Some(files.zip(&mut results).filter(|(it, found)| has_polled(found, it.1)).count() > 0)
    };
    let known: Vec<Option<bool>> = waiting.iter().map(result_of).collect();
    let mut is_ready = |id, known: Option<bool>| known.unwrap_or_else(|| poll_thread(tree, id));
    waiting.iter().zip(known).filter(|&(&id, known)| is_ready(id, known)).map(|it| *it.0).collect()
}

/// Of these threads, which have just been polled, leaves those that keep waiting to the kernel. It
/// can't watch a signalfd for another process.
pub(crate) fn register_long_waits(tree: &mut Tree, polled: &[Id]) {
    let is_worthwhile = polled.len() > MAX_POLLED_THREADS || tree.tasks.agenda.has_registrations();
    if tree.signals.read_from_files != 0 || !is_worthwhile {
        return;
    }
    for &id in polled {
        let Some(park) = tree.tasks.thread_mut(id).park_mut() else { continue };
        park.empty_polls += 1;
        // Attempts become rare for a wait that can't stay registered.
        let is_due =
            park.empty_polls >= POLLS_BEFORE_REGISTRATION && park.empty_polls.is_power_of_two();
        if is_due && let Some(files) = awaited_files(tree, id) {
            tree.tasks.agenda.register(id, files);
        }
    }
}

/// Copies of the descriptors that a thread waits for, with their events.
fn awaited_files(tree: &Tree, id: Id) -> Option<Vec<(OwnedFd, i16)>> {
    let thread = tree.tasks.thread(id);
    let (Event::Files(files), request) = (thread.event()?, thread.request.as_ref()?) else {
        return None;
    };
    let copy = |file: &Awaited| match *file {
        Awaited::Descriptor(descriptor, events) | Awaited::Connection(descriptor, events, _) => {
            Some((spare(tree.tasks.copy(request, descriptor).ok()?).ok()?, events))
        }
        Awaited::Copy(ref file, events) => Some((spare(file.try_clone().ok()?).ok()?, events)),
        Awaited::Input => None,
    };
    files.iter().map(copy).collect()
}

/// Makes the registered threads whose files may be ready polled ones again.
pub(crate) fn check_registrations(tree: &mut Tree) {
    let Scheduler { epoch, registrations_checked_in, .. } = &mut tree.scheduler;
    let is_unchecked = std::mem::replace(registrations_checked_in, *epoch) < *epoch;
    if tree.signals.read_from_files != 0 {
        tree.tasks.agenda.unregister_all();
    } else if is_unchecked && tree.tasks.agenda.has_registrations() {
        await_forks();
        tree.tasks.agenda.unregister_ready();
    }
}

/// Like [`is_ready`], but also makes the thread's next poll cheaper.
fn poll_thread(tree: &mut Tree, id: Id) -> bool {
    let thread = tree.tasks.thread(id);
    let (Some(Event::Files(files)), Some(request)) = (thread.event(), &thread.request) else {
        return false;
    };
    let mut replacements = Vec::new();
    for (index, file) in files.iter().enumerate() {
        match poll_file(tree, request, file) {
            Polled::Ready => return true,
            Polled::Pending => {}
            Polled::PendingAs(file) => replacements.push((index, file)),
        }
    }
    if !replacements.is_empty()
        && let Some(park) = tree.tasks.thread_mut(id).park_mut()
        && let Event::Files(files) = &mut park.wait.event
    {
        replacements.into_iter().for_each(|(index, file)| files[index] = file);
    }
    false
}

/// A stopped thread's pending signals for which the program has created a signalfd.
fn signals_to_read(tree: &Tree, id: Id) -> Signals {
    if tree.signals.read_from_files == 0 {
        return 0;
    }
    let [own, of_process] = ptrace::pending_signals(tree.tasks.thread(id).tid).unwrap_or_default();
    (own | of_process) & tree.signals.read_from_files
}

/// Whether a file is a signalfd for one of these signals, or an `epoll` that watches one. `None`
/// for any other file that is not a signalfd.
fn reads_any_of(tree: &Tree, request: &Request, file: &OwnedFd, signals: Signals) -> Option<bool> {
    let about = procfs::describe(file);
    if let Some(mask) = procfs::signal_field(&about, "sigmask") {
        return Some(mask & signals != 0);
    }
    let watched = about.lines().filter_map(|line| {
        let descriptor = line.strip_prefix("tfd:")?.split_ascii_whitespace().next()?;
        tree.tasks.copy(request, descriptor.parse().ok()?).ok()
    });
    watched.filter_map(|file| reads_any_of(tree, request, &file, signals)).find(|&is_read| is_read)
}
