//! The receives on a simulated socket that is not a connection.

use nix::errno::Errno;
use nix::libc;

use crate::linux::calls::buffers::{Transfer, encode_netlink_address};
use crate::linux::kernel::Result;
use crate::linux::net::socket::{Inode, State};
use crate::linux::state::request::{Action, Outcome};
use crate::linux::state::tree::Tree;

/// `None` if the call is an ordinary receive.
pub(crate) fn receive(
    tree: &mut Tree,
    socket: Inode,
    transfer: &Transfer,
) -> Result<Option<Action>> {
    match &mut tree.stack().socket_mut(socket).state {
        State::Netlink { replies } => {
            let is_peek = transfer.flags & libc::MSG_PEEK != 0;
            let reply = if is_peek { replies.front().cloned() } else { replies.pop_front() };
            // The interfaces never change, so there are no notifications to wait for.
            reply.map(|reply| return_netlink_reply(transfer, &reply)).transpose()
        }
        State::Listening { .. } => Err(Errno::ENOTCONN.into()),
        _ => Ok(None),
    }
}

fn return_netlink_reply(transfer: &Transfer, reply: &[u8]) -> Outcome {
    transfer.write(0, reply)?;
    let is_truncated = reply.len() > transfer.length;
    // Port 0 is the kernel.
    let sender = encode_netlink_address(0);
    transfer.write_sender(&sender, if is_truncated { libc::MSG_TRUNC } else { 0 })?;
    let wants_full_length = transfer.flags & libc::MSG_TRUNC != 0;
    let length = if is_truncated && !wants_full_length { transfer.length } else { reply.len() };
    Ok(Action::Return(length as i64))
}
