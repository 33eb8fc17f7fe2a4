//! Calls that read from a file or socket, and calls that return random bytes.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use nix::sys::stat::{FileStat, fstat, major, minor};

use super::buffers::{Layout, Transfer};
use super::net;
use crate::linux::kernel::call::failure;
use crate::linux::kernel::poll::{self, READABLE, is_non_blocking};
use crate::linux::kernel::ptrace::SignalInfo;
use crate::linux::kernel::{procfs, sockets, sys};
use crate::linux::models::timers::Key;
use crate::linux::net::socket::State;
use crate::linux::state::data_files::observe_read;
use crate::linux::state::go_event_loop;
use crate::linux::state::readiness::has_event;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::signals::as_seen;
use crate::linux::state::spinning::count_clock_read;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Awaited, Event, Wait};
use crate::net::WINDOW_BYTES;

/// The maximum number of bytes returned by one read of a random device or by `getrandom`. A caller
/// that needs more calls again.
const MAX_RANDOM_BYTES: usize = 1 << 20;
/// The device numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [(u64, u64); 2] = [(1, 8), (1, 9)];
/// The size of `struct signalfd_siginfo`.
const SIGNAL_RECORD_BYTES: usize = 128;

pub(super) fn read(tree: &mut Tree, request: &Request, layout: Layout) -> Outcome {
    if request.int(0) == libc::STDIN_FILENO {
        tree.streams.has_been_read |= layout == Layout::Buffer;
        go_event_loop::check_reader(tree, request);
    }
    let (has_signal_files, has_timers) =
        (tree.signals.read_from_files != 0, tree.timers.has_unread_intervals());
    if request.is_ready && tree.net.is_none() && !has_signal_files && !has_timers {
        return Ok(Action::Execute);
    }
    let file = tree.tasks.copy(request, request.int(0))?;
    let status = fstat(&file)?;
    if is_random_device(&status) {
        return return_random(tree, &Transfer::of(request, layout)?);
    }
    observe_read(tree, request, &status);
    // Event, timer and signal descriptors have no type, and need room for a count or a record.
    let is_anonymous = status.st_mode & libc::S_IFMT == 0;
    let is_signal_file = is_anonymous
        && has_signal_files
        && procfs::field(&procfs::describe(&file), "sigmask").is_some();
    let least_bytes = match layout {
        Layout::Buffer if is_signal_file => SIGNAL_RECORD_BYTES as u64,
        Layout::Buffer if is_anonymous => 8,
        _ => 1,
    };
    let is_stored =
        matches!(status.st_mode & libc::S_IFMT, libc::S_IFREG | libc::S_IFDIR | libc::S_IFBLK);
    if is_stored || request.argument(2) < least_bytes {
        return Ok(Action::Execute);
    }
    if let Some(socket) = net::simulated_udp(tree, &status)
        && let Some(length) =
            net::datagrams::receive(tree, socket, &file, &Transfer::of(request, layout)?)?
    {
        return Ok(Action::Return(length as i64));
    }
    let action = wait_for_data(tree, request, &file, &status, 0)?;
    if !is_anonymous || !matches!(action, Action::Execute) {
        return Ok(action);
    }
    if is_signal_file {
        return Ok(if layout == Layout::Buffer { Action::finish() } else { action });
    }
    if has_timers && let Some(timer) = Key::of_file(&file).and_then(|key| tree.timers.get(key)) {
        timer.before_read(file, tree.clock.now_ns);
    }
    Ok(action)
}

/// Translates the records that a signalfd has returned.
pub(super) fn read_signals(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    for offset in (0..request.result().max(0) as u64).step_by(SIGNAL_RECORD_BYTES) {
        let (memory, record) = (request.memory, request.argument(1) + offset);
        let (signal, code) = (memory.i32(record)?, memory.i32(record + 8)?);
        // The offset of the timer's number, or of the sender.
        let source = record + if code == libc::SI_TIMER { 24 } else { 12 };
        let seen = as_seen(tree, request.id, SignalInfo::new(signal, code, memory.i32(source)?, 0));
        memory.write_i32(record + 8, seen.code)?;
        memory.write_i32(source, seen.source)?;
        memory.write_i32(record + 32, seen.user_or_overrun)?;
        if seen.is_about_end() {
            memory.write_i32(record + 40, seen.value as i32)?;
        }
        // The CPU times of a child.
        memory.write_words(record + 56, [0, 0])?;
    }
    request.as_executed()
}

/// A positioned read never blocks, but it may read a random device.
pub(super) fn pread(tree: &mut Tree, request: &Request, layout: Layout) -> Outcome {
    let status = procfs::file_status(request.tid(), request.int(0))?;
    if is_random_device(&status) {
        return return_random(tree, &Transfer::of(request, layout)?);
    }
    observe_read(tree, request, &status);
    Ok(execute_read(&status))
}

/// A device such as `/dev/zero` returns fewer bytes if a signal is pending.
fn execute_read(status: &FileStat) -> Action {
    let is_device = status.st_mode & libc::S_IFMT == libc::S_IFCHR;
    if is_device { Action::ExecuteUndisturbed } else { Action::Execute }
}

/// Without an offset, this is `readv`.
pub(super) fn preadv2(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.argument(3) != u64::MAX {
        return pread(tree, request, Layout::Vector);
    }
    match read(tree, request, Layout::Vector)? {
        Action::Wait(wait) if request.has_flag(5, libc::RWF_NOWAIT) && !wait.is_forced() => {
            Ok(count_clock_read(tree, request).unwrap_or(Action::Execute))
        }
        action => Ok(action),
    }
}

pub(super) fn getrandom(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.has_flag(2, !7) {
        return Err(Errno::EINVAL.into());
    }
    return_random(tree, &Transfer::of_buffer(request, 0))
}

fn is_random_device(status: &FileStat) -> bool {
    status.st_mode & libc::S_IFMT == libc::S_IFCHR
        && RANDOM_DEVICES.contains(&(major(status.st_rdev), minor(status.st_rdev)))
}

fn return_random(tree: &mut Tree, buffers: &Transfer) -> Outcome {
    let mut bytes = vec![0; buffers.length.min(MAX_RANDOM_BYTES)];
    tree.rng.fill(&mut bytes);
    buffers.write(0, &bytes).map(|()| Action::Return(bytes.len() as i64))
}

pub(super) fn receive(tree: &mut Tree, request: &mut Request, layout: Layout) -> Outcome {
    let file = tree.tasks.copy(request, request.int(0))?;
    let (status, transfer) = (fstat(&file)?, Transfer::of(request, layout)?);
    if status.st_mode & libc::S_IFMT != libc::S_IFSOCK {
        return Err(Errno::ENOTSOCK.into());
    }
    let is_simulated = net::simulated(tree, &status).is_some();
    if is_simulated
        && let Some(length) = net::receive::receive(tree, status.st_ino, &file, &transfer)?
    {
        return Ok(Action::Return(length as i64));
    }
    // The kernel would wait for the rest, or report the address of a simulated socket's far end.
    let is_emulated = transfer.flags & libc::MSG_WAITALL != 0 && !transfer.has_control_data
        || is_simulated && transfer.name != 0;
    if is_emulated && transfer.length > 0 && sockets::is_stream(&file) {
        return receive_stream(tree, request, &file, &status, &transfer);
    }
    wait_for_data(tree, request, &file, &status, transfer.flags)
}

pub(super) fn receive_many(tree: &mut Tree, request: &mut Request) -> Outcome {
    let file = tree.tasks.copy(request, request.int(0))?;
    let status = fstat(&file)?;
    if let Some(socket) = net::simulated_udp(tree, &status)
        && let Some(action) = net::datagrams::receive_many(tree, request, socket, &file)?
    {
        return Ok(action);
    }
    wait_for_data(tree, request, &file, &status, request.int(3))
}

fn receive_stream(
    tree: &mut Tree,
    request: &mut Request,
    socket: &OwnedFd,
    status: &FileStat,
    transfer: &Transfer,
) -> Outcome {
    let peek = transfer.flags & libc::MSG_PEEK;
    let may_wait = transfer.flags & libc::MSG_DONTWAIT == 0 && !is_non_blocking(socket);
    let waits_for_all = transfer.flags & libc::MSG_WAITALL != 0 && may_wait;
    // Unlike a Unix socket, TCP also waits for all bytes of a peek. It is readable meanwhile.
    if peek != 0
        && waits_for_all
        && net::simulated(tree, status).is_some()
        && (1..transfer.length).contains(&sys::unread_bytes(socket))
        && !poll::has_event(socket, libc::POLLRDHUP | libc::POLLHUP | libc::POLLERR)
        && !request.is_signaled
        && !request.has_timed_out(tree.clock.now_ns)
    {
        let deadline = tree.socket_deadline(socket, libc::SO_RCVTIMEO);
        return Ok(Wait::for_event(Event::Change).retried_at(deadline).into());
    }
    transfer.write_sender(&[], 0)?;
    while request.transferred < transfer.length
        && (request.transferred == 0 || waits_for_all && peek == 0)
    {
        let stack = tree.net.as_ref().filter(|stack| stack.contains(status.st_ino));
        let has_failed =
            stack.is_some_and(|it| matches!(it.socket(status.st_ino).state, State::Failed { .. }));
        if request.transferred > 0 && has_failed && sys::unread_bytes(socket) == 0 {
            // The next call reports the error.
            break;
        }
        let mut bytes = vec![0; (transfer.length - request.transferred).min(WINDOW_BYTES)];
        let simulated = stack.and_then(|stack| stack.read_result(status.st_ino, socket));
        match simulated.unwrap_or_else(|| sockets::receive(socket, &mut bytes, peek)) {
            Ok(0) => break,
            Err(Errno::EAGAIN) => {
                return wait_for_data(tree, request, socket, status, transfer.flags);
            }
            count => {
                transfer.write(request.transferred, &bytes[..count?])?;
                request.transferred += count?;
            }
        }
    }
    Ok(Action::Return(request.transferred as i64))
}

/// Lets the kernel execute a read or an `accept` if it would return immediately, and waits
/// otherwise. `flags` are those of `recv`.
pub(super) fn wait_for_data(
    tree: &mut Tree,
    request: &Request,
    file: &OwnedFd,
    status: &FileStat,
    flags: i32,
) -> Outcome {
    let is_socket = status.st_mode & libc::S_IFMT == libc::S_IFSOCK;
    let stack = tree.net.as_ref().filter(|_| is_socket);
    if let Some(result) = stack.and_then(|stack| stack.read_result(status.st_ino, file)) {
        return Ok(Action::Return(result? as i64));
    }
    if has_event(tree, request, file, READABLE) || flags & (libc::MSG_OOB | libc::MSG_ERRQUEUE) != 0
    {
        return Ok(execute_read(status));
    }
    let mode = fcntl(file, FcntlArg::F_GETFL)?;
    if flags & libc::MSG_DONTWAIT != 0 || mode & (libc::O_NONBLOCK | libc::O_WRONLY) != 0 {
        // A thread that keeps polling needs time to pass.
        return Ok(count_clock_read(tree, request).unwrap_or(Action::Execute));
    }
    let deadline = is_socket.then(|| tree.socket_deadline(file, libc::SO_RCVTIMEO)).flatten();
    let is_input = tree.streams.is_stdin(status);
    let file =
        if is_input { Awaited::Input } else { Awaited::Descriptor(request.int(0), READABLE) };
    let wait = Wait::for_event(Event::Files(vec![file])).until(deadline, failure(Errno::EAGAIN));
    Ok(wait.restartable_without_deadline().into())
}
