//! Calls that write. A write to a full pipe or socket would block in the kernel, so the supervisor
//! writes the data itself, without blocking, and the thread waits until the rest fits.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::stat::{FileStat, fstat};
use nix::{libc, unistd};
use seccompiler::BpfProgram;

use super::buffers::{Layout, Transfer, wait_for_room};
use super::{files, messages, net, sockets as socket_calls, timers};
use crate::frames::STACK_DESCRIPTOR;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::poll::{READABLE, WRITABLE, has_event, is_non_blocking};
use crate::linux::kernel::{optional, procfs, sockets};
use crate::linux::loader::filter;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::signals::raise_broken_pipe;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Awaited, Event, Wait};
use crate::outcome::Notice;

/// The most that is written at once. By default no datagram is this large, so none is split.
const CHUNK_BYTES: usize = 256 << 10;

pub(super) fn write(tree: &mut Tree, request: &mut Request, layout: Layout) -> Outcome {
    if request.int(0) == STACK_DESCRIPTOR {
        let transfer = Transfer::of(request, layout)?;
        tree.announce_stack(request, || transfer.read(0, CHUNK_BYTES).unwrap_or_default());
        return Ok(Action::Return(transfer.length as i64));
    }
    let status = procfs::file_status(request.tid(), request.int(0))?;
    if let Some(socket) = net::simulated(tree, &status) {
        return net::send::send(tree, request, socket, layout);
    }
    match (status.st_mode & libc::S_IFMT, layout) {
        (libc::S_IFREG, Layout::Buffer | Layout::Vector) => {
            files::write(tree, request, &status, layout)
        }
        (libc::S_IFIFO, Layout::Buffer | Layout::Vector) => {
            write_in_parts(tree, request, layout, true)
        }
        (libc::S_IFSOCK, _) => write_in_parts(tree, request, layout, false),
        // A terminal restarts a write if a signal is pending.
        (libc::S_IFCHR, _) => Ok(Action::ExecuteUndisturbed),
        // The kernel would add to the expirations of the timer.
        (0, Layout::Buffer | Layout::Vector) if timers::is_timer(tree, request, request.int(0)) => {
            Err(Errno::EINVAL.into())
        }
        _ => Ok(Action::Execute),
    }
}

fn write_in_parts(
    tree: &mut Tree,
    request: &mut Request,
    layout: Layout,
    is_pipe: bool,
) -> Outcome {
    let file = tree.tasks.copy(request, request.int(0))?;
    let mode = OFlag::from_bits_retain(fcntl(&file, FcntlArg::F_GETFL)?);
    let transfer = Transfer::of(request, layout)?;
    let may_block = !mode.contains(OFlag::O_NONBLOCK) && transfer.flags & libc::MSG_DONTWAIT == 0;
    // Only the program can send its own descriptors, or resolve its own paths.
    let needs_kernel =
        transfer.has_control_data || transfer.name != 0 || transfer.flags & libc::MSG_OOB != 0;
    let needs_sender = !is_pipe && messages::needs_sender(tree, request, &file, transfer.length);
    if needs_kernel || needs_sender || !may_block || transfer.length == 0 {
        if needs_kernel && may_block && !has_event(&file, WRITABLE) {
            return wait_for_room(tree, request, &file, 0);
        }
        if is_pipe
            && (transfer.length > libc::PIPE_BUF || !has_event(&file, WRITABLE))
            && tree.pipes.is_small(&file)
        {
            tree.notice(Notice::SmallPipe);
        }
        if layout == Layout::Addressed && transfer.name != 0 {
            socket_calls::address_datagram(tree, request)?;
        }
        if layout == Layout::Message && needs_kernel {
            messages::translate_sent(tree, request)?;
        }
        return Ok(Action::Execute);
    }
    while request.transferred < transfer.length {
        let bytes = transfer.read(request.transferred, CHUNK_BYTES)?;
        let written =
            if is_pipe { write_to_pipe(&file, mode, &bytes) } else { sockets::send(&file, &bytes) };
        match written {
            Ok(count) => request.transferred += count,
            Err(Errno::EAGAIN) if is_pipe && make_room_for_output(tree) => {}
            Err(Errno::EAGAIN) => {
                if is_pipe && tree.pipes.is_small(&file) {
                    tree.notice(Notice::SmallPipe);
                }
                return wait_for_room(tree, request, &file, 0);
            }
            Err(Errno::EPIPE) if is_pipe && request.transferred > 0 => {
                raise_broken_pipe(tree, request.id);
                break;
            }
            // The kernel fails in the same way, and also raises SIGPIPE.
            Err(Errno::EPIPE) => return Ok(Action::Execute),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(Action::Return(request.transferred as i64))
}

/// Empties the pipes of standard output and error, so that their capacity never affects the
/// schedule. Returns false if they were empty, or if the program has printed too much.
fn make_room_for_output(tree: &mut Tree) -> bool {
    let printed = tree.streams.output_length();
    tree.streams.drain().is_ok() && tree.streams.output_length() > printed
}

/// Writes without blocking. No thread of the program runs meanwhile, so none sees the changed mode.
fn write_to_pipe(pipe: &OwnedFd, mode: OFlag, bytes: &[u8]) -> nix::Result<usize> {
    fcntl(pipe, FcntlArg::F_SETFL(mode | OFlag::O_NONBLOCK))?;
    let written = unistd::write(pipe, bytes);
    fcntl(pipe, FcntlArg::F_SETFL(mode))?;
    written
}

/// `dup2` onto standard output or error. Writes there may block from now on, so they are trapped.
pub(super) fn redirect_output(
    tree: &mut Tree,
    request: &Request,
    filter: fn() -> BpfProgram,
) -> Outcome {
    let process = tree.tasks.process_mut(request.id);
    if tree.net.is_none() && !std::mem::replace(&mut process.traps_output, true) {
        // Without the filter, the watchdog detects a write that blocks.
        optional(request.inject(|injector| filter::install(injector, &filter())))?;
    }
    Ok(Action::Execute)
}

pub(super) fn sendfile(tree: &mut Tree, request: &mut Request) -> Outcome {
    let file = tree.tasks.copy(request, request.int(0))?;
    let status = fstat(&file)?;
    if let Some(socket) = net::simulated(tree, &status) {
        return net::send::send_file(tree, request, socket);
    }
    if !has_event(&file, WRITABLE) && !make_room_for_output(tree) {
        return wait_for_room(tree, request, &file, 0);
    }
    limit_to_room(request, &status, 3);
    files::copy(tree, request, &status)
}

/// `splice` and `tee`, from the file in the first argument to the one in `target`.
pub(super) fn splice(
    tree: &mut Tree,
    request: &mut Request,
    target: usize,
    flags: usize,
) -> Outcome {
    let may_wait = !request.has_flag(flags, libc::SPLICE_F_NONBLOCK as i32);
    for (argument, events) in [(0, READABLE), (target, WRITABLE)] {
        let file = tree.tasks.copy(request, request.int(argument))?;
        let status = fstat(&file)?;
        if net::simulated(tree, &status).is_some() {
            // Its users fall back to `read` and `write`, as for a file that doesn't support it.
            return Err(Errno::EINVAL.into());
        }
        let is_needed = may_wait && request.argument(flags - 1) > 0;
        if is_needed && !is_non_blocking(&file) && !has_event(&file, events) {
            let files = vec![Awaited::Descriptor(request.int(argument), events)];
            return Ok(Wait::for_event(Event::Files(files)).restartable().into());
        }
        if argument == target {
            limit_to_room(request, &status, flags - 1);
            // `tee` writes only to pipes.
            if request.is(Sysno::splice) {
                return files::copy(tree, request, &status);
            }
        }
    }
    Ok(Action::Execute)
}

/// Waits until the pipe is ready. The kernel then transfers what it can, without waiting again.
pub(super) fn vmsplice(tree: &mut Tree, request: &mut Request) -> Outcome {
    let file = tree.tasks.copy(request, request.int(0))?;
    let is_reading = fcntl(&file, FcntlArg::F_GETFL)? & (libc::O_WRONLY | libc::O_RDWR) == 0;
    let events = if is_reading { READABLE } else { WRITABLE };
    if request.has_flag(3, libc::SPLICE_F_NONBLOCK as i32)
        || fstat(&file)?.st_mode & libc::S_IFMT != libc::S_IFIFO
        || Transfer::of(request, Layout::Vector)?.length == 0
        || has_event(&file, events)
        || make_room_for_output(tree) && has_event(&file, events)
    {
        return Ok(Action::Execute);
    }
    let files = vec![Awaited::Descriptor(request.int(0), events)];
    Ok(Wait::for_event(Event::Files(files)).restartable().into())
}

/// Shortens a transfer to a writable socket, so that the kernel does not block after its first
/// part.
fn limit_to_room(request: &mut Request, target: &FileStat, length: usize) {
    const CERTAIN_ROOM_BYTES: u64 = 64 << 10;
    if target.st_mode & libc::S_IFMT == libc::S_IFSOCK {
        let bytes = request.argument(length).min(CERTAIN_ROOM_BYTES);
        request.replace_argument(length, bytes);
    }
}
