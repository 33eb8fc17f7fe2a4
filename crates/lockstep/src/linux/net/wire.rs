//! The Unix sockets that stand in for TCP sockets.
//!
//! The program holds the *near* end of a pair, and the supervisor holds the *far* end. Received
//! data flows from far to near. Sent data is taken directly from the program's memory, so the
//! opposite direction is free to control what `poll` reports:
//!
//! - A *plug* of unread bytes makes the near end unwritable, while it connects or its window is
//!   full. Reading the plug makes it writable, which also triggers an edge-triggered `epoll`.
//! - One last byte always stays unread. Closing the far end therefore raises `POLLERR` and
//!   `ECONNRESET` at the near end.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::libc;
use nix::sys::resource::{Resource, getrlimit};
use nix::sys::stat::fstat;

pub(super) use crate::fork_lock::await_forks;
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::{Tid, sockets};
use crate::linux::loader::forks::close_everywhere;
use crate::net::ConnectionId;

/// The inode of a socket, which `dup` and `fork` preserve. It differs from run to run, so nothing
/// may depend on the order of inodes.
pub(crate) type Inode = u64;

/// A Unix socket is writable while at most a quarter of its send buffer is in use.
const NEAR_BUFFER_BYTES: i32 = 16 << 10;
const PLUG: [u8; 4096] = [0; 4096];
/// The kernel's part of the program's receive buffer. This is Linux's default limit, so it is the
/// same on any machine.
pub(super) const FAR_BUFFER_BYTES: usize = 208 << 10;

/// The far end of a connected socket.
#[derive(Debug)]
pub(crate) struct Wire {
    far: OwnedFd,
    is_plugged: bool,
}

copy_rules!(Wire { far: nested, is_plugged: same });

impl Wire {
    fn new(far: OwnedFd) -> Wire {
        sockets::set_send_buffer(&far, FAR_BUFFER_BYTES as i32);
        Wire { far, is_plugged: false }
    }

    /// A wire that has yet to [`reach`](Self::reach) a listener.
    pub(super) fn unattached() -> nix::Result<Wire> {
        Ok(Wire::new(spare(sockets::stream()?)?))
    }

    /// The inode of the far end.
    pub(super) fn inode(&self) -> nix::Result<Inode> {
        Ok(fstat(&self.far)?.st_ino)
    }

    /// Connects to a listener of the program. The near end exists once the program accepts it.
    pub(super) fn reach(&self, listener: Inode) -> nix::Result<()> {
        sockets::connect(&self.far, &name(listener))
    }

    /// Sets the size of the program's receive buffer, as far as the kernel holds it.
    pub(super) fn resize(&self, bytes: usize) {
        sockets::set_send_buffer(&self.far, bytes.min(FAR_BUFFER_BYTES) as i32);
    }

    /// Prepares the near end, before the program uses it.
    pub(super) fn prepare(near: &OwnedFd) -> nix::Result<()> {
        sockets::set_send_buffer(near, NEAR_BUFFER_BYTES);
        sockets::send(near, &[0]).map(drop)
    }

    /// Makes the near end unwritable.
    pub(super) fn plug(&mut self, near: &OwnedFd) -> nix::Result<()> {
        if !self.is_plugged {
            sockets::send(near, &PLUG)?;
            // The kernel frees a write only when all of it has been read, so the byte that stays
            // unread needs a write of its own.
            sockets::send(near, &[0])?;
            self.is_plugged = true;
        }
        Ok(())
    }

    /// Makes the near end writable. Returns whether that is a change.
    pub(super) fn unplug(&mut self) -> bool {
        std::mem::take(&mut self.is_plugged)
            && sockets::receive(&self.far, &mut [0; PLUG.len() + 1], 0).is_ok()
    }

    /// Adds to the program's receive buffer. Returns how many bytes fit.
    pub(super) fn send(&self, bytes: &[u8]) -> usize {
        sockets::send(&self.far, bytes).unwrap_or(0)
    }

    pub(super) fn send_end_of_file(&self) {
        sockets::shut_down(&self.far, libc::SHUT_WR);
    }

    /// Raises an error at the near end.
    pub(super) fn reset(self) {
        close_everywhere(self.far);
    }
}

/// Creates the wires of a machine, and tracks which of its sockets are still open.
#[derive(Debug)]
pub(super) struct Wiring {
    /// The listener to which near ends are connected, and its inode.
    listener: (OwnedFd, Inode),
    /// An `epoll` with all of the program's sockets. It doesn't hold them open, and the kernel
    /// removes each one when its last descriptor is closed.
    open: OwnedFd,
    /// An `epoll` with the far end of each connection, so that idle ones are never polled.
    hangups: OwnedFd,
}

impl Wiring {
    pub(super) fn new() -> nix::Result<Wiring> {
        let listener = sockets::stream()?;
        let inode = fstat(&listener)?.st_ino;
        listen(&listener, inode)?;
        Ok(Wiring {
            listener: (listener, inode),
            open: sockets::epoll()?,
            hangups: sockets::epoll()?,
        })
    }

    /// Begins to track a socket of the program.
    pub(super) fn track(&self, near: &OwnedFd) -> nix::Result<Inode> {
        sockets::add_to_epoll(&self.open, near)?;
        Ok(fstat(near)?.st_ino)
    }

    /// The tracked sockets that are still open.
    pub(super) fn open_sockets(&self) -> nix::Result<BTreeSet<Inode>> {
        await_forks();
        sockets::inodes_in_epoll(&self.open)
    }

    /// Begins to watch the wire of a new connection.
    pub(super) fn watch(&self, wire: &Wire, id: ConnectionId) -> nix::Result<()> {
        sockets::watch_hangups(&self.hangups, &wire.far, id.0)
    }

    /// The connections whose near end has been closed, or shut down in both directions, since the
    /// last call, and whether each was closed with unread data. Some may have ended already.
    pub(super) fn take_hangups(&self) -> BTreeMap<ConnectionId, bool> {
        let hangups = sockets::take_hangups(&self.hangups).into_iter();
        hangups.map(|(key, has_error)| (ConnectionId(key), has_error)).collect()
    }

    /// Gives an unconnected socket of the program a far end.
    pub(super) fn attach(&self, near: &OwnedFd) -> nix::Result<Wire> {
        let (listener, inode) = &self.listener;
        drop(spare(sockets::stream()?)?);
        sockets::connect(near, &name(*inode))?;
        loop {
            let far = sockets::accept(listener)?;
            // Any process may connect to an abstract name.
            if sockets::peer_process(&far) == std::process::id() as Tid {
                Wire::prepare(near)?;
                return Ok(Wire::new(far));
            }
        }
    }
}

/// Returns a new socket, unless the supervisor is short of descriptors. It keeps a quarter of them
/// for other uses, such as the copies that it makes to handle a call.
pub(crate) fn spare(socket: OwnedFd) -> nix::Result<OwnedFd> {
    let (limit, _) = getrlimit(Resource::RLIMIT_NOFILE)?;
    // The kernel assigns the lowest free number.
    if (socket.as_raw_fd() as u64) < limit / 4 * 3 { Ok(socket) } else { Err(Errno::ENOBUFS) }
}

/// Makes a socket listen under its [`name`].
pub(super) fn listen(socket: &OwnedFd, inode: Inode) -> nix::Result<()> {
    sockets::listen(socket, &name(inode))
}

/// An abstract name that no other socket of the real machine has.
pub(super) fn name(socket: Inode) -> String {
    format!("glomers-{}-{socket}", std::process::id())
}
