//! Creating, binding, connecting and accepting sockets.

use std::collections::VecDeque;

use nix::errno::Errno;
use nix::libc;

use super::arguments::{encode_address, read_address, read_family, write_sized};
use super::{Handled, NetResult, Request, send_timeout_ns};
use crate::linux::calls::reads::is_non_blocking;
use crate::linux::kernel::memory::read_path;
use crate::linux::kernel::net_call::NetCall;
use crate::linux::kernel::{CallError, Id, sys};
use crate::linux::net::socket::{Inode, State};
use crate::linux::supervisor::thread::{Action, AfterNet, Saved, Wait};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

const TYPE_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
/// The C library would ask this daemon to resolve names, and get the real machine's answers.
const NAME_CACHE_SOCKET: &[u8] = b"/var/run/nscd/socket";

/// The state of a new socket with these arguments, or the error if it is not simulated.
fn initial_state(arguments: &Saved) -> nix::Result<State> {
    let [family, kind, protocol] = [0, 1, 2].map(|index| arguments.argument(index) as i32);
    match (family, kind & !TYPE_FLAGS, protocol) {
        (libc::AF_INET, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Ok(State::Unconnected),
        (libc::AF_INET, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Ok(State::Udp { peer: None }),
        (libc::AF_NETLINK, libc::SOCK_RAW | libc::SOCK_DGRAM, libc::NETLINK_ROUTE) => {
            Ok(State::Netlink { replies: VecDeque::new() })
        }
        (libc::AF_INET | libc::AF_NETLINK, ..) => Err(Errno::EPROTONOSUPPORT),
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

impl Tree {
    /// Makes the kernel create a Unix socket in place of a network socket.
    pub(super) fn create_socket(&mut self, request: &mut Request<'_>) -> NetResult {
        let original = Saved::of(request.registers);
        let [family, kind, protocol] = [0, 1, 2].map(|index| original.argument(index) as i32);
        let unix_kind = match initial_state(&original) {
            Ok(State::Unconnected) => libc::SOCK_STREAM,
            Ok(_) => libc::SOCK_DGRAM,
            Err(_) if family == libc::AF_UNIX => return Ok(Handled::No),
            // Many programs probe for these, and fall back to IPv4 and TCP.
            Err(error) if family == libc::AF_INET6 || protocol == libc::IPPROTO_MPTCP => {
                return Err(error.into());
            }
            Err(error) => {
                let kind = kind & !TYPE_FLAGS;
                let name = format!("socket (family {family}, type {kind}, protocol {protocol})");
                return Err(self.refuse(name, error));
            }
        };
        let arguments = [libc::AF_UNIX, unix_kind | kind & TYPE_FLAGS, 0];
        for (index, value) in arguments.into_iter().enumerate() {
            request.registers.set_argument(index, value as u64);
        }
        request.registers.store(request.tid)?;
        Ok(Handled::then(AfterNet::Created { original }))
    }

    pub(super) fn created_socket(
        &mut self,
        id: Id,
        arguments: &Saved,
        result: i64,
    ) -> Result<(), CallError> {
        if result >= 0 {
            let near = self.copy_or_fail(id, result as i32)?;
            self.stack().add(&near, initial_state(arguments)?)?;
        }
        Ok(())
    }

    pub(super) fn bind(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        if !self.is_netlink(socket) {
            let address = read_address(request.tid, request.argument(1), request.argument(2))?;
            self.stack().bind(socket, address)?;
        }
        Ok(Handled::returning(0))
    }

    pub(super) fn listen(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let near = self.copy_argument(request)?;
        self.stack().listen(socket, &near, request.argument(1) as u32)?;
        Ok(Handled::returning(0))
    }

    pub(super) fn connect(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let (tid, address) = (request.tid, request.argument(1));
        let is_disconnect = read_family(tid, address)? == libc::AF_UNSPEC;
        let remote = || read_address(tid, address, request.argument(2));
        match self.stack().socket(socket).state {
            State::Netlink { .. } => {}
            State::Udp { .. } => {
                self.stack().connect_udp(socket, (!is_disconnect).then(remote).transpose()?)?;
            }
            _ if is_disconnect => return Err(self.refuse("connect (AF_UNSPEC)", Errno::EINVAL)),
            _ => {
                let (near, remote) = (self.copy_argument(request)?, remote()?);
                let is_blocking = !is_non_blocking(&near);
                match self.stack().connect(socket, &near, remote, is_blocking && request.may_wait) {
                    Err(Errno::EINPROGRESS | Errno::EALREADY) if is_blocking => {
                        let timeout_ns = send_timeout_ns(&near);
                        return Ok(Handled::Blocked { event: libc::POLLOUT, timeout_ns });
                    }
                    Err(Errno::ECONNABORTED) => {
                        let name = "connect (again, after a non-blocking connect failed)";
                        return Err(self.refuse(name, Errno::ECONNABORTED));
                    }
                    result => result?,
                }
            }
        }
        Ok(Handled::returning(0))
    }

    pub(super) fn accept(&mut self, request: &mut Request<'_>, listener: Inode) -> NetResult {
        match self.stack().socket(listener).state {
            State::Listening { .. } => {}
            State::Udp { .. } | State::Netlink { .. } => return Err(Errno::EOPNOTSUPP.into()),
            _ => return Err(Errno::EINVAL.into()),
        }
        match self.receive(request.id, request.registers, None)? {
            Action::Execute => {
                let original = Saved::of(request.registers);
                // The kernel must not write the address of the Unix socket.
                request.registers.set_argument(1, 0);
                request.registers.store(request.tid)?;
                Ok(Handled::then(AfterNet::Accepted { original, listener }))
            }
            Action::Park { wait: Wait::Files(_), deadline_ns, .. } => {
                let timeout_ns = deadline_ns.map(|deadline_ns| deadline_ns - self.now_ns);
                Ok(Handled::Blocked { event: libc::POLLIN, timeout_ns })
            }
            action => Ok(Handled::Done(action)),
        }
    }

    pub(super) fn accepted(
        &mut self,
        id: Id,
        arguments: &Saved,
        listener: Inode,
        result: i64,
    ) -> Result<(), CallError> {
        if result < 0 {
            return Ok(());
        }
        let near = self.copy_or_fail(id, result as i32)?;
        let remote = encode_address(self.stack().accepted(listener, &near)?);
        write_sized(self.thread(id).tid, arguments.argument(1), arguments.argument(2), &remote)
    }

    pub(super) fn shut_down(&mut self, request: &Request<'_>, socket: Inode) -> NetResult {
        let near = self.copy_argument(request)?;
        self.stack().shut_down(socket, &near, request.argument(1) as i32)?;
        Ok(Handled::returning(0))
    }

    /// `bind` and `connect` of a socket that is not simulated, and so is a Unix socket.
    pub(super) fn address_unix_socket(&self, request: &Request<'_>, call: NetCall) -> NetResult {
        if call == NetCall::Bind {
            return Ok(Handled::Done(Action::Execute));
        }
        let path = read_path(request.tid, request.argument(1).wrapping_add(2));
        if path.is_ok_and(|path| path == NAME_CACHE_SOCKET) {
            return Err(Errno::ENOENT.into());
        }
        Ok(Handled::then(AfterNet::ConnectedUnix))
    }

    /// Records a Unix socket that leads out of the machine, which the network doesn't control.
    pub(super) fn connected_unix_socket(&mut self, id: Id, socket: i32) -> Result<(), CallError> {
        let peer = sys::sockets::peer_process(&self.copy_or_fail(id, socket)?);
        if self.processes.values().all(|process| process.tid != peer) {
            self.notice(Notice::OpenedNetworkSocket);
        }
        Ok(())
    }
}
