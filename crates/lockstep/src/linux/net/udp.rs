//! The state of a UDP socket, and the Unix socket that replaces it.
//!
//! The program holds the *near* end of a pair of datagram sockets, and the supervisor holds the
//! *far* end. Received datagrams wait at the near end, so `poll` and `FIONREAD` see them. Their
//! senders wait here, so every read must be trapped while there is one. With a large `SO_RCVBUF`,
//! the newest payloads wait here too.
//!
//! One unread byte waits at the far end. Disconnecting that end discards the byte, for which the
//! kernel raises `POLLERR` at the near end.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::fstat;

use super::socket::Inode;
use super::wire::{name, spare};
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::sockets;
use crate::net::DatagramError;

/// Linux's default size of a receive buffer.
pub(crate) const BUFFER_BYTES: usize = 208 << 10;
/// What Linux charges for a datagram besides its payload, roughly. The real amount depends on the
/// kernel and the driver.
const OVERHEAD_BYTES: usize = 768;

/// The addresses of a received datagram.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Envelope {
    pub(crate) source: SocketAddr,
    pub(crate) destination: IpAddr,
}

#[derive(Debug)]
pub(super) struct UdpSocket {
    far: OwnedFd,
    near_name: String,
    /// The address that was passed to `bind`. A socket returns to it when it disconnects.
    pub(super) requested: SocketAddr,
    /// The default destination, and the only source that it receives from.
    pub(super) peer: Option<SocketAddr>,
    pub(super) may_send: bool,
    /// The addresses and the size of each unread datagram, oldest first.
    unread: VecDeque<(Envelope, usize)>,
    used_bytes: usize,
    /// The payloads of the newest of those, for which the near end has no room.
    overflow: VecDeque<Vec<u8>>,
    /// The part of the used bytes that is at the near end.
    near_bytes: usize,
    /// Whether Linux would have a refusal in its error queue (`IP_RECVERR`).
    pub(super) has_queued_error: bool,
    /// Whether `ECONNREFUSED` is pending.
    is_refused: bool,
}

copy_rules!(UdpSocket {
    // The stack connects it again, unless the program has closed it.
    far: new(|_| Ok(sockets::datagram()?)),
    near_name: default,
    requested: same,
    peer: same,
    may_send: same,
    unread: empty("it has not read a datagram"),
    used_bytes: same,
    overflow: same,
    near_bytes: same,
    has_queued_error: same,
    is_refused: same,
});

impl UdpSocket {
    pub(super) fn new(near: &OwnedFd, inode: Inode, unbound: SocketAddr) -> nix::Result<UdpSocket> {
        let mut socket = UdpSocket {
            far: spare(sockets::datagram()?)?,
            near_name: String::new(),
            requested: unbound,
            peer: None,
            may_send: true,
            unread: VecDeque::new(),
            used_bytes: 0,
            overflow: VecDeque::new(),
            near_bytes: 0,
            has_queued_error: false,
            is_refused: false,
        };
        socket.attach(near, inode).map(|()| socket)
    }

    /// Connects the far end to a new near end.
    pub(super) fn attach(&mut self, near: &OwnedFd, inode: Inode) -> nix::Result<()> {
        self.near_name = name(inode);
        let far_name = name(fstat(&self.far)?.st_ino);
        sockets::bind(near, &self.near_name)?;
        sockets::bind(&self.far, &far_name)?;
        sockets::connect(near, &far_name)?;
        sockets::connect(&self.far, &self.near_name)?;
        // The kernel charges a datagram to its sender, at less than twice our amount. So only our
        // own count decides what is dropped, which is the same on any machine.
        sockets::set_send_buffer(&self.far, 2 * BUFFER_BYTES as i32);
        sockets::send(near, &[0]).map(drop)
    }

    /// Whether the program still has a descriptor for it.
    pub(super) fn is_open(&self) -> bool {
        sockets::connect(&self.far, &self.near_name).is_ok()
    }

    pub(super) fn is_refused(&self) -> bool {
        self.is_refused
    }

    /// Whether a read would return a datagram or an error.
    pub(super) fn is_readable(&self) -> bool {
        self.is_refused || !self.unread.is_empty()
    }

    /// Adds a datagram to a receive buffer of this size. An empty buffer accepts any datagram.
    pub(super) fn push(
        &mut self,
        envelope: Envelope,
        bytes: &[u8],
        buffer_bytes: usize,
    ) -> Result<(), DatagramError> {
        let used_bytes = self.used_bytes + charge(bytes.len());
        if used_bytes > buffer_bytes && !self.unread.is_empty() {
            return Err(DatagramError::BufferFull);
        }
        if self.overflow.is_empty() && self.fits_near(bytes) {
            sockets::send(&self.far, bytes).map_err(|_| DatagramError::BufferFull)?;
            self.near_bytes += charge(bytes.len());
        } else {
            self.overflow.push_back(bytes.to_vec());
        }
        self.unread.push_back((envelope, bytes.len()));
        self.used_bytes = used_bytes;
        Ok(())
    }

    fn fits_near(&self, bytes: &[u8]) -> bool {
        self.near_bytes + charge(bytes.len()) <= BUFFER_BYTES
    }

    /// Returns the oldest datagram. A peek leaves it in the buffer.
    pub(super) fn pop(&mut self, near: &OwnedFd, is_peek: bool) -> Option<(Envelope, Vec<u8>)> {
        let &(envelope, length) = self.unread.front()?;
        let mut bytes = vec![0; length];
        let result = sockets::receive(near, &mut bytes, if is_peek { libc::MSG_PEEK } else { 0 });
        if !is_peek {
            self.unread.pop_front();
            self.used_bytes -= charge(length);
            self.near_bytes -= charge(length);
            while self.overflow.front().is_some_and(|next| self.fits_near(next)) {
                let next = self.overflow.pop_front()?;
                let _fails_after_shutdown = sockets::send(&self.far, &next);
                self.near_bytes += charge(next.len());
            }
        }
        result.ok().map(|_| (envelope, bytes))
    }

    /// Makes the next call on the socket fail with `ECONNREFUSED`.
    pub(super) fn refuse(&mut self) {
        sockets::disconnect(&self.far);
        self.is_refused = sockets::connect(&self.far, &self.near_name).is_ok();
    }

    /// Returns the pending error, and clears it.
    pub(super) fn take_error(&mut self, near: &OwnedFd) -> Option<Errno> {
        std::mem::take(&mut self.is_refused).then(|| {
            sockets::take_error(near);
            let _fails_after_shutdown = sockets::send(near, &[0]);
            Errno::ECONNREFUSED
        })
    }
}

/// How much of a buffer a datagram with a payload of this length takes, in bytes.
pub(super) fn charge(length: usize) -> usize {
    length + OVERHEAD_BYTES
}
