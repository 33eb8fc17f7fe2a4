//! Copies a program's descriptors when the supervisor isn't permitted to take them directly.
//!
//! In a container, `pidfd_getfd` needs a capability. Without it, the stopped thread makes three
//! calls for the supervisor: it opens a socket, sends the descriptor through it, and closes it.
//! That costs ten times as much. The program can't tell.

use std::io;
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use nix::libc;

use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::{Result, Tid, sockets};

/// The sizes of `struct msghdr`, of `struct iovec`, and of a control message with one descriptor,
/// with and without padding.
const HEADER_BYTES: u64 = 56;
const PART_BYTES: u64 = 16;
const CONTROL_BYTES: u64 = 24;
const CONTROL_LENGTH: u64 = 20;

/// A socket to which programs send descriptors.
#[derive(Debug)]
pub(crate) struct Inbox {
    socket: UnixDatagram,
    /// Its address, in the kernel's format.
    address: Vec<u8>,
}

impl Inbox {
    /// `owner` is the first thread of the program.
    pub(crate) fn new(owner: Tid) -> io::Result<Inbox> {
        let name = format!("glomers-{}-{owner}", std::process::id());
        let socket = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name)?)?;
        socket.set_nonblocking(true)?;
        let family = (libc::AF_UNIX as u16).to_ne_bytes();
        Ok(Inbox { socket, address: [&family, &b"\0"[..], name.as_bytes()].concat() })
    }

    /// A copy of a descriptor of the thread that is stopped at a call.
    pub(crate) fn ask(&self, call: &Call, descriptor: i32) -> Result<OwnedFd> {
        // Discard anything left by an earlier program with this name.
        while sockets::receive_descriptor(&self.socket).is_ok() {}
        let length = (HEADER_BYTES + PART_BYTES + CONTROL_BYTES) as usize + self.address.len();
        call.inject(|injector| {
            let kind = [libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64];
            let socket = injector.call(Sysno::socket, &kind)?;
            // The new socket has the lowest number that was free.
            let descriptor = if socket == descriptor as u64 { -1 } else { descriptor };
            let message = |base| self.message(base, descriptor);
            let sent = injector.with_data(length, message, |injector, base| {
                injector.call(Sysno::sendmsg, &[socket, base, libc::MSG_DONTWAIT as u64])
            });
            injector.call(Sysno::close, &[socket]).and(sent)
        })?;
        Ok(sockets::receive_descriptor(&self.socket)?)
    }

    /// The arguments of `sendmsg` as laid out in memory from `base`: the header, one part with one
    /// byte, the descriptor, and the address.
    fn message(&self, base: u64, descriptor: i32) -> Vec<u8> {
        let part = base + HEADER_BYTES;
        let control = part + PART_BYTES;
        let address = control + CONTROL_BYTES;
        let level_and_type = libc::SOL_SOCKET as u64 | (libc::SCM_RIGHTS as u64) << 32;
        let header = [address, self.address.len() as u64, part, 1, control, CONTROL_LENGTH, 0];
        let rest = [base, 1, CONTROL_LENGTH, level_and_type, u64::from(descriptor as u32)];
        let mut message =
            header.into_iter().chain(rest).flat_map(u64::to_ne_bytes).collect::<Vec<_>>();
        message.extend_from_slice(&self.address);
        message
    }
}
