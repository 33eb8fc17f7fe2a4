//! Creating, binding, connecting and accepting sockets.

use std::collections::VecDeque;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::fstat;

use super::{refuse, simulated_argument};
use crate::linux::calls::buffers::{
    encode_address, read_address, read_family, read_udp_address, write_sized,
};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::poll::{WRITABLE, is_non_blocking};
use crate::linux::kernel::sockets;
use crate::linux::net::address::Family;
use crate::linux::net::netlink;
use crate::linux::net::socket::{Inode, State};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Awaited, Event, Wait};

const TYPE_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;

/// The state of a new socket with these arguments, or the error if it is not simulated.
fn initial_state(tree: &mut Tree, request: &Request) -> nix::Result<State> {
    let [mut family, kind, protocol] = [0, 1, 2].map(|index| request.int(index));
    if family == libc::AF_INET6 && tree.stack().network.is_container {
        family = libc::AF_INET;
    }
    match (family, kind & !TYPE_FLAGS, protocol) {
        (libc::AF_INET, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Ok(State::Unconnected),
        (libc::AF_INET, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Ok(State::Udp),
        (libc::AF_NETLINK, libc::SOCK_RAW | libc::SOCK_DGRAM, libc::NETLINK_ROUTE) => {
            Ok(State::Netlink { port: netlink::DEFAULT_PORT, replies: VecDeque::new() })
        }
        (libc::AF_INET | libc::AF_NETLINK, ..) => Err(Errno::EPROTONOSUPPORT),
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

/// Makes the kernel create a Unix socket in place of a network socket.
pub(crate) fn create_socket(tree: &mut Tree, request: &mut Request) -> Outcome {
    let [family, kind, protocol] = [0, 1, 2].map(|index| request.int(index));
    let unix_kind = match initial_state(tree, request) {
        Ok(State::Unconnected) => libc::SOCK_STREAM,
        Ok(_) => libc::SOCK_DGRAM,
        Err(_) if family == libc::AF_UNIX => return Ok(Action::Execute),
        // Many programs probe for these, and fall back to IPv4 and TCP.
        Err(error @ Errno::EAFNOSUPPORT) if family == libc::AF_INET6 => return Err(error.into()),
        Err(error) if protocol == libc::IPPROTO_MPTCP => return Err(error.into()),
        // A kernel may be built without these, so `su` and `ss` manage without them.
        Err(error)
            if family == libc::AF_NETLINK
                && matches!(protocol, libc::NETLINK_AUDIT | libc::NETLINK_SOCK_DIAG) =>
        {
            return Err(error.into());
        }
        Err(error) => {
            let kind = kind & !TYPE_FLAGS;
            let name = format!("socket (family {family}, type {kind}, protocol {protocol})");
            return Err(refuse(tree, name, error));
        }
    };
    request.replace(
        Sysno::socket,
        &[libc::AF_UNIX, unix_kind | kind & TYPE_FLAGS, 0].map(|it| it as u64),
    );
    Ok(Action::finish())
}

pub(crate) fn created_socket(tree: &mut Tree, request: &Request, descriptor: i32) -> Outcome {
    let near = tree.tasks.copy(request, descriptor)?;
    let family = if request.int(0) == libc::AF_INET6 { Family::V6 } else { Family::V4 };
    let state = initial_state(tree, request)?;
    let creator = tree.tasks.thread(request.id).process;
    tree.stack().add(&near, family, creator, state)?;
    request.as_executed()
}

pub(crate) fn bind(tree: &mut Tree, request: &Request, socket: Inode) -> Outcome {
    if let State::Netlink { port, .. } = &mut tree.stack().socket_mut(socket).state {
        // `struct sockaddr_nl`. Its groups don't matter, because there are no notifications.
        let requested = request.memory.u32(request.argument(1).wrapping_add(4))?;
        *port = if requested == 0 { *port } else { requested };
    } else {
        let family = tree.stack().socket(socket).family;
        let address =
            read_address(request.memory, request.argument(1), request.argument(2), family)?;
        tree.stack().bind(socket, address)?;
    }
    Ok(Action::Return(0))
}

pub(crate) fn listen(tree: &mut Tree, request: &mut Request) -> Outcome {
    let Some(socket) = simulated_argument(tree, request)? else { return Ok(Action::Execute) };
    let near = tree.tasks.copy(request, request.int(0))?;
    tree.stack().listen(socket, &near, request.argument(1) as u32)?;
    Ok(Action::Return(0))
}

pub(crate) fn connect(tree: &mut Tree, request: &Request, socket: Inode) -> Outcome {
    let (memory, address) = (request.memory, request.argument(1));
    let is_disconnect = read_family(memory, address)? == libc::AF_UNSPEC;
    let (length, family) = (request.argument(2), tree.stack().socket(socket).family);
    match tree.stack().socket(socket).state {
        State::Netlink { .. } => {}
        State::Udp => {
            let remote = || read_udp_address(memory, address, length, family);
            tree.stack().connect_udp(socket, (!is_disconnect).then(remote).transpose()?)?;
        }
        _ if is_disconnect => return Err(refuse(tree, "connect (AF_UNSPEC)", Errno::EINVAL)),
        _ => {
            let near = tree.tasks.copy(request, request.int(0))?;
            let remote = read_address(memory, address, length, family)?;
            let is_blocking = !is_non_blocking(&near);
            let has_timed_out = request.has_timed_out(tree.clock.now_ns);
            let is_awaited = is_blocking && !has_timed_out && !request.is_signaled;
            match tree.stack().connect(socket, &near, remote, is_awaited) {
                Err(Errno::EALREADY) if has_timed_out => return Err(Errno::EINPROGRESS.into()),
                Err(Errno::EINPROGRESS | Errno::EALREADY) if is_blocking => {
                    let files = vec![Awaited::Descriptor(request.int(0), WRITABLE)];
                    let deadline = tree.socket_deadline(&near, libc::SO_SNDTIMEO);
                    let wait = Wait::for_event(Event::Files(files)).retried_at(deadline);
                    return Ok(wait.restartable_without_deadline().into());
                }
                Err(Errno::ECONNABORTED) => {
                    let name = "connect (again, after a non-blocking connect failed)";
                    return Err(refuse(tree, name, Errno::ECONNABORTED));
                }
                result => result?,
            }
        }
    }
    Ok(Action::Return(0))
}

/// Fails unless a socket listens.
pub(crate) fn check_listener(tree: &mut Tree, listener: Inode) -> nix::Result<()> {
    match tree.stack().socket(listener).state {
        State::Listening { .. } => Ok(()),
        State::Udp | State::Netlink { .. } => Err(Errno::EOPNOTSUPP),
        _ => Err(Errno::EINVAL),
    }
}

pub(crate) fn accepted(tree: &mut Tree, request: &mut Request, listener: &Finish) -> Outcome {
    if let Ok(descriptor @ 0..) = i32::try_from(request.result()) {
        let near = tree.tasks.copy(request, descriptor)?;
        let listening = tree.tasks.copy(request, request.int(0))?;
        inherit_timeouts(tree, (listener.number, &listening), &near)?;
        let remote = encode_address(tree.stack().accepted(listener.number, &near)?);
        write_sized(request.memory, request.argument(1), request.argument(2), &remote)?;
    }
    request.as_executed()
}

/// Unlike a TCP socket, an accepted Unix socket does not get the timeouts of its listener.
fn inherit_timeouts(
    tree: &mut Tree,
    listener: (Inode, &OwnedFd),
    near: &OwnedFd,
) -> nix::Result<()> {
    for option in [libc::SO_RCVTIMEO, libc::SO_SNDTIMEO] {
        let Some(ns) = sockets::timeout_ns(listener.1, option) else { continue };
        sockets::set_timeout_ns(near, option, ns)?;
        if let Some(&exact_ns) = tree.socket_timeouts.get(&(listener.0, option)) {
            tree.socket_timeouts.insert((fstat(near)?.st_ino, option), exact_ns);
        }
    }
    Ok(())
}

pub(crate) fn shut_down(tree: &mut Tree, request: &mut Request) -> Outcome {
    let Some(socket) = simulated_argument(tree, request)? else { return Ok(Action::Execute) };
    let near = tree.tasks.copy(request, request.int(0))?;
    tree.stack().shut_down(socket, &near, request.int(1))?;
    Ok(Action::Return(0))
}
