//! Calls that set up sockets. Those of a simulated network are passed on to `net`.
//!
//! The kernel carries the data of the others. Nagle's algorithm would hold it back until a delayed
//! acknowledgment arrives, in real time, so it is always off.

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_TCP, SOL_SOCKET, TCP_NODELAY};
use nix::sys::stat::fstat;

use super::buffers::{read_size, write_sized};
use super::net::{self, queries, setup, simulated_argument};
use super::{paths, reads, unix_names};
use crate::linux::kernel::{Result, optional, procfs, sockets, sys};
use crate::linux::models::handle::key_of;
use crate::linux::models::machine::paths::{Intent, Resolved, as_path};
use crate::linux::net::socket::Inode;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The option that stores the program's own value of `TCP_NODELAY`. It only changes the backoff of
/// retransmissions, so it has no effect on loopback. The kernel keeps it with the socket, so it
/// follows `dup`, `fork` and `accept` as the real option does.
const NODELAY_AS_SET: i32 = libc::TCP_THIN_LINEAR_TIMEOUTS;
/// A whole number of ticks on every kernel: there are 100, 250, 300 or 1000 per second.
const WHOLE_TICKS_NS: u64 = 20_000_000;
/// The C library would ask this daemon to resolve names, and get the real machine's answers.
const NAME_CACHE_SOCKET: &[u8] = b"/var/run/nscd/socket";

pub(super) fn socket(tree: &mut Tree, request: &mut Request) -> Outcome {
    if tree.net.is_some() {
        return setup::create_socket(tree, request);
    }
    if !matches!(request.int(0), libc::AF_INET | libc::AF_INET6) {
        return Ok(Action::Execute);
    }
    tree.notice(Notice::OpenedNetworkSocket);
    Ok(Action::finish())
}

/// Records a new pair. The kernel doesn't say which socket is the peer of another.
pub(super) fn paired(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    /// Beyond this number, the oldest pairs are forgotten. A program that still has one is no
    /// longer copied.
    const MAX_PAIRS: usize = 4096;
    if request.result() == 0 {
        let inode = |offset| -> Result<u64> {
            let descriptor = request.memory.i32(request.argument(3) + offset)?;
            Ok(procfs::file_status(request.tid(), descriptor)?.st_ino)
        };
        if tree.socket_pairs.len() == MAX_PAIRS {
            tree.socket_pairs.pop_first();
        }
        tree.socket_pairs.insert([inode(0)?, inode(4)?]);
    }
    request.as_executed()
}

pub(super) fn created(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let Ok(descriptor @ 0..) = i32::try_from(request.result()) else {
        return request.as_executed();
    };
    if tree.net.is_some() {
        return setup::created_socket(tree, request, descriptor);
    }
    sys::set_socket_option(&tree.tasks.copy(request, descriptor)?, IPPROTO_TCP, TCP_NODELAY, 1);
    request.as_executed()
}

/// The name in a Unix socket's address, whose length is in the next argument.
fn unix_name(request: &Request, argument: usize) -> Result<Option<Vec<u8>>> {
    unix_names::read(request, request.argument(argument), request.argument(argument + 1))
}

/// Gives the kernel the real name of a Unix socket. Returns its file, unless the name is abstract.
fn locate(
    tree: &mut Tree,
    request: &mut Request,
    argument: usize,
    name: &[u8],
    intent: Intent,
) -> Result<Option<Resolved>> {
    let (found, address) = unix_names::translate(tree, request, name, intent)?;
    if let Some(address) = address {
        request.replace_data(argument, &address)?;
        request.replace_argument(argument + 1, address.len() as u64);
    }
    Ok(found)
}

pub(super) fn bind(tree: &mut Tree, request: &mut Request) -> Outcome {
    if let Some(socket) = simulated_argument(tree, request)? {
        return setup::bind(tree, request, socket);
    }
    let Some(path) = unix_name(request, 1)? else { return Ok(Action::Execute) };
    let bytes =
        locate(tree, request, 1, &path, Intent::Create)?.map(|it| it.real).into_iter().collect();
    Ok(Action::ExecuteAndFinish(Finish { number: 0, bytes }))
}

/// A Unix socket reaches other programs only once it is bound or connected. Creating one is not
/// enough of a sign: the C library probes for `nscd` in many programs.
pub(super) fn bound(tree: &mut Tree, request: &mut Request, path: &Finish) -> Outcome {
    if request.result() == 0 && tree.net.is_none() {
        tree.notice(Notice::OpenedNetworkSocket);
    }
    if let (0, [real]) = (request.result(), &path.bytes[..])
        && let Ok(file) = as_path(real).symlink_metadata()
    {
        let socket = procfs::file_status(request.tid(), request.int(0))?;
        tree.socket_files.insert(key_of(&file), socket.st_ino);
    }
    paths::created(tree, request, path)
}

pub(super) fn connect(tree: &mut Tree, request: &mut Request) -> Outcome {
    if let Some(socket) = simulated_argument(tree, request)? {
        return setup::connect(tree, request, socket);
    }
    let Some(path) = unix_name(request, 1)? else { return Ok(Action::Execute) };
    if tree.net.is_some() && path == NAME_CACHE_SOCKET {
        return Err(Errno::ENOENT.into());
    }
    let found = locate(tree, request, 1, &path, Intent::Read)?;
    Ok(Action::finish_with(
        found.is_some_and(|it| tree.private_machine().paths.is_own(&it.real)).into(),
    ))
}

/// Records a Unix socket that leads out of the machine, which no simulated network controls.
pub(super) fn connected(tree: &mut Tree, request: &mut Request, is_own: &Finish) -> Outcome {
    if request.result() == 0 {
        let peer = sockets::peer_process(&tree.tasks.copy(request, request.int(0))?);
        let is_inside =
            is_own.number == 1 || tree.tasks.processes.values().any(|it| it.tid == peer);
        if tree.net.is_none() || !is_inside {
            tree.notice(Notice::OpenedNetworkSocket);
        }
    }
    request.as_executed()
}

/// Handles the address of `sendto` as that of `connect`.
pub(super) fn address_datagram(tree: &mut Tree, request: &mut Request) -> Result<()> {
    let Some(path) = unix_name(request, 4)? else { return Ok(()) };
    if let Some(found) = locate(tree, request, 4, &path, Intent::Read)?
        && !tree.private_machine().paths.is_own(&found.real)
        && as_path(&found.real).exists()
    {
        tree.notice(Notice::OpenedNetworkSocket);
    }
    Ok(())
}

pub(super) fn accept(tree: &mut Tree, request: &mut Request) -> Outcome {
    let file = tree.tasks.copy(request, request.int(0))?;
    let status = fstat(&file)?;
    let listener = net::simulated(tree, &status);
    match listener {
        Some(listener) => setup::check_listener(tree, listener)?,
        None if sys::socket_option(&file, SOL_SOCKET, libc::SO_ACCEPTCONN) == [0] => {
            return Ok(Action::Execute);
        }
        None => {}
    }
    match (reads::wait_for_data(tree, request, &file, &status, 0)?, listener) {
        (Action::Execute, Some(listener)) => {
            // The kernel must not write the address of the Unix socket.
            request.replace_argument(1, 0);
            Ok(Action::finish_with(listener))
        }
        (action, _) => Ok(action),
    }
}

pub(super) fn set_option(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (key, value) = (queries::option_key(request), request.argument(3));
    if queries::is_kept_by_kernel(key) {
        // The kernel rounds a timeout up to a tick, whose length depends on the machine.
        let socket = (fstat(tree.tasks.copy(request, request.int(0))?)?.st_ino, key.1);
        match optional(request.memory.timeval(value))? {
            Some(ns) if ns % WHOLE_TICKS_NS != 0 => tree.socket_timeouts.insert(socket, ns),
            _ => tree.socket_timeouts.remove(&socket),
        };
    } else if let Some(socket) = simulated_argument(tree, request)? {
        return queries::set_option(tree, request, socket);
    } else if key == (IPPROTO_TCP, TCP_NODELAY) && request.int(4) >= 4 {
        let (value, socket) =
            (request.memory.i32(value)?, tree.tasks.copy(request, request.int(0))?);
        if sys::set_socket_option(&socket, IPPROTO_TCP, NODELAY_AS_SET, (value != 0).into()) {
            return Ok(Action::Return(0));
        }
    }
    Ok(Action::Execute)
}

pub(super) fn get_option(tree: &mut Tree, request: &mut Request) -> Outcome {
    let key = queries::option_key(request);
    match (simulated_argument(tree, request)?, key) {
        _ if queries::is_kept_by_kernel(key) => {}
        (Some(socket), _) => return queries::get_option(tree, request, socket),
        (None, (IPPROTO_TCP, TCP_NODELAY)) => request.replace_argument(2, NODELAY_AS_SET as u64),
        (None, (SOL_SOCKET, libc::SO_PEERCRED)) => return Ok(Action::finish()),
        _ => {}
    }
    Ok(Action::Execute)
}

pub(super) fn got_credentials(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    if request.result() == 0 && read_size(request.memory, request.argument(4))? >= 4 {
        tree.tasks.translate_id_at(request.memory, request.argument(3))?;
    }
    request.as_executed()
}

/// `getsockname` and `getpeername`.
pub(super) fn name(
    tree: &mut Tree,
    request: &Request,
    simulated: fn(&mut Tree, &Request, Inode) -> Outcome,
) -> Outcome {
    match simulated_argument(tree, request)? {
        Some(socket) => simulated(tree, request, socket),
        None if tree.machine.is_none() => Ok(Action::Execute),
        None => Ok(Action::finish_with(read_size(request.memory, request.argument(2))? as u64)),
    }
}

/// Translates the name of a Unix socket.
pub(super) fn named(tree: &mut Tree, request: &mut Request, size: &Finish) -> Outcome {
    let (memory, buffer, length) = (request.memory, request.argument(1), request.argument(2));
    if request.result() == 0 && read_size(memory, length)? as u64 <= size.number {
        let address = memory.vec(buffer, read_size(memory, length)?)?;
        if let Some(visible) = unix_names::visible(tree.private_machine(), &address) {
            memory.write(buffer, &vec![0; address.len()])?;
            memory.write_i32(length, size.number as i32)?;
            write_sized(memory, buffer, length, &visible)?;
        }
    }
    request.as_executed()
}
