//! Calls that query or configure a simulated socket, the interfaces, or the host.

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET};

use super::arguments::{encode_address, encode_netlink_address, read_size, write_sized};
use super::{Handled, NetResult, Request};
use crate::linux::kernel::memory::{read_bytes, read_u32, read_u64, write_i32};
use crate::linux::kernel::{CallError, Id, sys};
use crate::linux::net::options::Key;
use crate::linux::net::socket::Inode;
use crate::linux::net::{host_files, interfaces};
use crate::linux::supervisor::tree::Tree;

/// The size of each field of `struct utsname`. The host name is the second.
const NAME_FIELD_BYTES: usize = 65;
/// The size of `struct tcp_info` in 32-bit words, and the values of its first field.
const TCP_INFO_WORDS: usize = 58;
const ESTABLISHED: i32 = 1;
const CLOSED: i32 = 7;
const LISTENING: i32 = 10;
/// The `ioctl` requests for the number of unacknowledged and of unsent bytes.
const SIOCOUTQ: u64 = 0x5411;
const SIOCOUTQNSD: u64 = 0x894b;
/// Lower requests apply to the socket itself, such as setting its owner.
const FIRST_INTERFACE_REQUEST: u64 = libc::SIOCADDRT;

/// The options that the Unix socket stores, because waits read them there.
fn is_kept_by_kernel(key: Key) -> bool {
    matches!(key, (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO))
}

fn option_key(request: &Request<'_>) -> Key {
    (request.argument(1) as i32, request.argument(2) as i32)
}

impl Tree {
    pub(super) fn local_address(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let address = if self.is_netlink(socket) {
            encode_netlink_address(interfaces::NETLINK_PORT)
        } else {
            encode_address(self.stack().local_address(socket))
        };
        write_sized(request.tid, request.argument(1), request.argument(2), &address)?;
        Ok(Handled::returning(0))
    }

    pub(super) fn peer_address(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let address = encode_address(self.stack().peer_address(socket).ok_or(Errno::ENOTCONN)?);
        write_sized(request.tid, request.argument(1), request.argument(2), &address)?;
        Ok(Handled::returning(0))
    }

    pub(super) fn set_option(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let key @ (level, name) = option_key(request);
        if is_kept_by_kernel(key) {
            return Ok(Handled::No);
        }
        let words = (request.argument(4) as i32 / 4).clamp(0, 2) as u64;
        let value = (0..words).map(|index| {
            read_u32(request.tid, request.argument(3).wrapping_add(4 * index)).map(u32::cast_signed)
        });
        let value = value.collect::<Result<Vec<_>, _>>()?;
        match self.stack().socket_mut(socket).options.set(key, &value) {
            // Options of other protocols fail on a real socket, too.
            Err(error @ Errno::ENOPROTOOPT)
                if matches!(level, SOL_SOCKET | IPPROTO_IP | IPPROTO_TCP) =>
            {
                return Err(
                    self.refuse(format!("setsockopt (level {level}, option {name})"), error)
                );
            }
            result => result?,
        }
        self.stack().update_keep_alive(socket);
        Ok(Handled::returning(0))
    }

    pub(super) fn get_option(&mut self, request: &Request<'_>, inode: Inode) -> NetResult {
        let key = option_key(request);
        if is_kept_by_kernel(key) {
            return Ok(Handled::No);
        }
        let size = read_size(request.tid, request.argument(4))?;
        let is_connected = self.stack().peer_address(inode).is_some();
        let socket = self.stack().socket(inode);
        let (family, kind, protocol) = match (socket.is_tcp(), socket.is_netlink()) {
            (true, _) => (libc::AF_INET, libc::SOCK_STREAM, IPPROTO_TCP),
            (_, true) => (libc::AF_NETLINK, libc::SOCK_RAW, libc::NETLINK_ROUTE),
            _ => (libc::AF_INET, libc::SOCK_DGRAM, libc::IPPROTO_UDP),
        };
        let words = match key {
            (SOL_SOCKET, libc::SO_DOMAIN) => vec![family],
            (SOL_SOCKET, libc::SO_TYPE) => vec![kind],
            (SOL_SOCKET, libc::SO_PROTOCOL) => vec![protocol],
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => vec![socket.is_listening().into()],
            (SOL_SOCKET, libc::SO_ERROR) => {
                let near = self.copy_argument(request)?;
                vec![self.stack().take_error(inode, &near).map_or(0, |error| error as i32)]
            }
            (IPPROTO_IP, libc::IP_OPTIONS) => Vec::new(),
            // There are no packets, so all statistics are zero.
            (IPPROTO_TCP, libc::TCP_INFO) => {
                let mut info = vec![0; TCP_INFO_WORDS];
                info[0] = match (is_connected, socket.is_listening()) {
                    (true, _) => ESTABLISHED,
                    (_, true) => LISTENING,
                    _ => CLOSED,
                };
                info
            }
            // Runtimes probe for options in this way, so the error deserves no notice.
            _ => socket.options.get(key).ok_or(Errno::ENOPROTOOPT)?,
        };
        let bytes = words.into_iter().flat_map(i32::to_ne_bytes).take(size).collect::<Vec<_>>();
        sys::write_memory(request.tid, request.argument(3), &bytes)?;
        write_i32(request.tid, request.argument(4), bytes.len() as i32)?;
        Ok(Handled::returning(0))
    }

    /// An `ioctl` on a simulated socket.
    pub(super) fn control_socket(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let bytes = match u64::from(request.argument(1) as u32) {
            SIOCOUTQ => self.stack().unacknowledged_bytes(socket),
            SIOCOUTQNSD => 0,
            _ => return self.query_interfaces(request),
        };
        write_i32(request.tid, request.argument(2), bytes as i32)?;
        Ok(Handled::returning(0))
    }

    /// An `ioctl` on any socket, which may be about the interfaces.
    pub(super) fn query_interfaces(&mut self, request: &Request<'_>) -> NetResult {
        let (tid, argument) = (request.tid, request.argument(2));
        let network = &self.stack().network;
        match u64::from(request.argument(1) as u32) {
            ..FIRST_INTERFACE_REQUEST => return Ok(Handled::No),
            // `struct ifconf`: a size and a buffer. Without a buffer, it asks for the size.
            libc::SIOCGIFCONF => {
                let mut list = interfaces::list(network);
                let buffer = read_u64(tid, argument.wrapping_add(8))?;
                if buffer != 0 {
                    let size = read_size(tid, argument)?;
                    list.truncate(size - size % interfaces::REQUEST_BYTES);
                    sys::write_memory(tid, buffer, &list)?;
                }
                write_i32(tid, argument, list.len() as i32)?;
            }
            number => match interfaces::query(network, number, &read_bytes(tid, argument)?) {
                Err(error @ Errno::ENOTTY) => {
                    return Err(self.refuse(format!("ioctl (request {number:#x})"), error));
                }
                answer => sys::write_memory(tid, argument, &answer?)?,
            },
        }
        Ok(Handled::returning(0))
    }

    /// Replaces the host name in the result of `uname`.
    pub(super) fn replace_host_name(&mut self, id: Id, address: u64) -> Result<(), CallError> {
        let mut name = host_files::host_name(&self.stack().network).to_vec();
        name.resize(NAME_FIELD_BYTES, 0);
        Ok(sys::write_memory(self.thread(id).tid, address + NAME_FIELD_BYTES as u64, &name)?)
    }
}
