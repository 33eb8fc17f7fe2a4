//! Calls that query or configure a simulated socket, the interfaces, or the host.

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET};

use super::{refuse, simulated};
use crate::linux::calls::buffers::{
    encode_address, encode_netlink_address, read_size, write_sized,
};
use crate::linux::kernel::{Error, procfs};
use crate::linux::loader::filter::Condition;
use crate::linux::net::address::Family;
use crate::linux::net::options::{self, Failure, IPV6_ONLY, Key, RECEIVE_BUFFER, SEND_BUFFER};
use crate::linux::net::socket::{Inode, Socket, State};
use crate::linux::net::{host_files, interfaces, udp};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;

/// The trapped requests of `ioctl`: all `SIOC` requests, and `SIOCOUTQ`.
pub(crate) const REQUESTS: [Condition; 2] =
    [Condition::masked(1, 0xffff_ff00, 0x8900), Condition::equal(1, SIOCOUTQ as i32)];
/// The size of each field of `struct utsname`. The host name is the second.
const NAME_FIELD_BYTES: usize = 65;
/// The `ioctl` requests for the number of unacknowledged and of unsent bytes.
const SIOCOUTQ: u64 = 0x5411;
const SIOCOUTQNSD: u64 = 0x894b;
/// Lower requests apply to the socket itself, such as setting its owner.
const FIRST_INTERFACE_REQUEST: u64 = libc::SIOCADDRT;

/// The options that the Unix socket stores, because waits read them there.
pub(crate) fn is_kept_by_kernel(key: Key) -> bool {
    matches!(key, (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO))
}

pub(crate) fn option_key(request: &Request) -> Key {
    (request.argument(1) as i32, request.argument(2) as i32)
}

pub(crate) fn local_address(tree: &mut Tree, request: &Request, socket: Inode) -> Outcome {
    let address = if let State::Netlink { port, .. } = tree.stack().socket(socket).state {
        encode_netlink_address(port)
    } else {
        let stack = tree.stack();
        encode_address(stack.socket(socket).family.present(stack.local_address(socket)))
    };
    write_sized(request.memory, request.argument(1), request.argument(2), &address)?;
    Ok(Action::Return(0))
}

pub(crate) fn peer_address(tree: &mut Tree, request: &Request, socket: Inode) -> Outcome {
    let address = tree.stack().peer_address(socket).ok_or(Errno::ENOTCONN)?;
    let address = encode_address(tree.stack().socket(socket).family.present(address));
    write_sized(request.memory, request.argument(1), request.argument(2), &address)?;
    Ok(Action::Return(0))
}

/// Whether a socket has the options of a level.
fn has_level(socket: &Socket, level: i32) -> bool {
    match level {
        SOL_SOCKET => true,
        IPPROTO_IP => !socket.is_netlink(),
        IPPROTO_IPV6 => socket.family == Family::V6,
        IPPROTO_TCP => socket.is_tcp(),
        IPPROTO_UDP => socket.is_udp(),
        libc::SOL_NETLINK => socket.is_netlink(),
        _ => false,
    }
}

/// The error of a call on an option. A limit is also recorded.
fn option_error(tree: &mut Tree, call: &str, key: Key, failure: Failure) -> Error {
    match failure {
        Failure::Error(error) => error.into(),
        Failure::Limit => {
            refuse(tree, format!("{call} ({})", options::name(key)), Errno::ENOPROTOOPT)
        }
    }
}

pub(crate) fn set_option(tree: &mut Tree, request: &Request, inode: Inode) -> Outcome {
    let key = option_key(request);
    let size = usize::try_from(request.int(4)).map_err(|_| Errno::EINVAL)?;
    let socket = tree.stack().socket_mut(inode);
    if !has_level(socket, key.0) {
        return Err(Errno::ENOPROTOOPT.into());
    }
    if key == IPV6_ONLY && socket.local.port() != 0 {
        return Err(Errno::EINVAL.into());
    }
    let value = request.memory.vec(request.argument(3), size.min(options::MAX_VALUE_BYTES))?;
    let result = socket.options.set(key, &value);
    result.map_err(|failure| option_error(tree, "setsockopt", key, failure))?;
    tree.stack().apply_options(inode);
    Ok(Action::Return(0))
}

pub(crate) fn get_option(tree: &mut Tree, request: &Request, inode: Inode) -> Outcome {
    let key = option_key(request);
    let size = read_size(request.memory, request.argument(4))?;
    let socket = tree.stack().socket(inode);
    if !has_level(socket, key.0) {
        let is_ipv4 = socket.family == Family::V4 && !socket.is_netlink();
        return Err(if is_ipv4 { Errno::EOPNOTSUPP } else { Errno::ENOPROTOOPT }.into());
    }
    let family = if socket.family == Family::V6 { libc::AF_INET6 } else { libc::AF_INET };
    let (family, kind, protocol) = match (socket.is_tcp(), socket.is_netlink()) {
        (true, _) => (family, libc::SOCK_STREAM, IPPROTO_TCP),
        (_, true) => (libc::AF_NETLINK, libc::SOCK_RAW, libc::NETLINK_ROUTE),
        _ => (family, libc::SOCK_DGRAM, IPPROTO_UDP),
    };
    let integer = |value: i32| value.to_ne_bytes().to_vec();
    let mut bytes = match key {
        (SOL_SOCKET, libc::SO_DOMAIN) => integer(family),
        (SOL_SOCKET, libc::SO_TYPE) => integer(kind),
        (SOL_SOCKET, libc::SO_PROTOCOL) => integer(protocol),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => integer(socket.is_listening().into()),
        (SOL_SOCKET, libc::SO_SNDLOWAT) => integer(1),
        // No process, user or group.
        (SOL_SOCKET, libc::SO_PEERCRED) => [0, -1, -1].map(integer).concat(),
        (SOL_SOCKET, libc::SO_ERROR) => {
            let near = tree.tasks.copy(request, request.int(0))?;
            integer(tree.stack().take_error(inode, &near).map_or(0, |error| error as i32))
        }
        SEND_BUFFER | RECEIVE_BUFFER if socket.is_udp() => {
            integer(socket.options.positive(key).unwrap_or(udp::BUFFER_BYTES) as i32)
        }
        // Neither can be set.
        (IPPROTO_IP, libc::IP_OPTIONS) | (SOL_SOCKET, libc::SO_BINDTODEVICE) => Vec::new(),
        (IPPROTO_IP, libc::IP_MTU) => {
            integer(tree.stack().path_mtu(inode).ok_or(Errno::ENOTCONN)?.into())
        }
        (IPPROTO_TCP, libc::TCP_INFO) => tree.stack().tcp_info(inode, size),
        _ => {
            let result = socket.options.get(key);
            result.map_err(|failure| option_error(tree, "getsockopt", key, failure))?
        }
    };
    bytes.truncate(size);
    request.memory.write(request.argument(3), &bytes)?;
    request.memory.write_i32(request.argument(4), bytes.len() as i32)?;
    Ok(Action::Return(0))
}

pub(crate) fn ioctl(tree: &mut Tree, request: &mut Request) -> Outcome {
    let status = procfs::file_status(request.tid(), request.int(0))?;
    match simulated(tree, &status) {
        Some(socket) => control_socket(tree, request, socket),
        None if tree.net.is_some() && status.st_mode & libc::S_IFMT == libc::S_IFSOCK => {
            query_interfaces(tree, request)
        }
        None => Ok(Action::Execute),
    }
}

/// An `ioctl` on a simulated socket.
fn control_socket(tree: &mut Tree, request: &Request, socket: Inode) -> Outcome {
    let bytes = match u64::from(request.argument(1) as u32) {
        SIOCOUTQ => tree.stack().inspect_queue(socket).0,
        SIOCOUTQNSD => tree.stack().inspect_queue(socket).1,
        _ => return query_interfaces(tree, request),
    };
    request.memory.write_i32(request.argument(2), bytes as i32)?;
    Ok(Action::Return(0))
}

/// An `ioctl` on any socket, which may be about the interfaces.
fn query_interfaces(tree: &mut Tree, request: &Request) -> Outcome {
    let (memory, argument) = (request.memory, request.argument(2));
    let network = &tree.stack().network;
    match u64::from(request.argument(1) as u32) {
        ..FIRST_INTERFACE_REQUEST => return Ok(Action::Execute),
        // `struct ifconf`: a size and a buffer. Without a buffer, it asks for the size.
        libc::SIOCGIFCONF => {
            let mut list = interfaces::list(network);
            let buffer = memory.u64(argument.wrapping_add(8))?;
            if buffer != 0 {
                let size = read_size(memory, argument)?;
                list.truncate(size - size % interfaces::REQUEST_BYTES);
                memory.write(buffer, &list)?;
            }
            memory.write_i32(argument, list.len() as i32)?;
        }
        number => match interfaces::query(network, number, &memory.bytes(argument)?) {
            Err(error @ Errno::ENOTTY) => {
                return Err(refuse(tree, format!("ioctl (request {number:#x})"), error));
            }
            answer => memory.write(argument, &answer?)?,
        },
    }
    Ok(Action::Return(0))
}

/// Replaces the host name in the result of `uname`.
pub(crate) fn uname(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    if request.result() == 0 {
        let mut name = host_files::host_name(&tree.stack().network).to_vec();
        name.resize(NAME_FIELD_BYTES, 0);
        request.memory.write(request.argument(0) + NAME_FIELD_BYTES as u64, &name)?;
    }
    request.as_executed()
}
