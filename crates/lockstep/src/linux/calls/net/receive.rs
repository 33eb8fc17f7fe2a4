//! The receives on a simulated socket that is not a connection.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;

use super::{control, datagrams};
use crate::linux::calls::buffers::{Transfer, encode_netlink_address};
use crate::linux::kernel::Result;
use crate::linux::net::socket::{Inode, State};
use crate::linux::state::tree::Tree;

/// The netlink address of the kernel.
const KERNEL_PORT: u32 = 0;

/// Returns the call's result, or `None` if it is an ordinary receive or has to wait.
pub(crate) fn receive(
    tree: &mut Tree,
    socket: Inode,
    near: &OwnedFd,
    transfer: &Transfer,
) -> Result<Option<usize>> {
    if !tree.stack().socket(socket).is_udp() {
        control::note_missing(tree, socket, transfer);
    }
    match &mut tree.stack().socket_mut(socket).state {
        State::Netlink { replies, .. } => {
            let is_peek = transfer.flags & libc::MSG_PEEK != 0;
            let reply = if is_peek { replies.front().cloned() } else { replies.pop_front() };
            // The interfaces never change, so there are no notifications to wait for.
            reply
                .map(|it| transfer.write_datagram(&it, &encode_netlink_address(KERNEL_PORT)))
                .transpose()
        }
        State::Udp => datagrams::receive(tree, socket, near, transfer),
        State::Listening { .. } => Err(Errno::ENOTCONN.into()),
        _ => Ok(None),
    }
}
