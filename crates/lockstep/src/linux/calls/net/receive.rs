//! The receives on a simulated socket that the kernel would get wrong: those that ask for the
//! sender's address or for a full buffer, and those of netlink.

use nix::errno::Errno;
use nix::libc;

use super::arguments::{Transfer, encode_netlink_address};
use super::{Handled, NetResult, Request};
use crate::linux::calls::reads::is_non_blocking;
use crate::linux::kernel::net_call::Layout;
use crate::linux::kernel::sys;
use crate::linux::net::socket::{Inode, State};
use crate::linux::supervisor::tree::Tree;
use crate::net::WINDOW_BYTES;

impl Tree {
    pub(super) fn receive_from(
        &mut self,
        request: &mut Request<'_>,
        socket: Inode,
        layout: Layout,
    ) -> NetResult {
        let transfer = Transfer::of(request, layout)?;
        let is_peek = transfer.flags & libc::MSG_PEEK != 0;
        match &mut self.stack().socket_mut(socket).state {
            State::Netlink { replies } => {
                let reply = if is_peek { replies.front().cloned() } else { replies.pop_front() };
                // The interfaces never change, so there are no notifications to wait for.
                reply.map_or(Ok(Handled::No), |reply| return_netlink_reply(&transfer, &reply))
            }
            State::Udp { .. } => Ok(Handled::No),
            State::Listening { .. } => Err(Errno::ENOTCONN.into()),
            _ if transfer.name == 0 && transfer.flags & libc::MSG_WAITALL == 0 => Ok(Handled::No),
            _ => self.receive_stream(request, socket, &transfer),
        }
    }

    fn receive_stream(
        &mut self,
        request: &mut Request<'_>,
        socket: Inode,
        transfer: &Transfer,
    ) -> NetResult {
        let near = self.copy_argument(request)?;
        let peek = transfer.flags & libc::MSG_PEEK;
        let waits_for_all = transfer.flags & libc::MSG_WAITALL != 0 && peek == 0;
        // TCP reports no sender.
        transfer.write_sender(&[], 0)?;
        while request.count < transfer.length && (request.count == 0 || waits_for_all) {
            let has_failed = matches!(self.stack().socket(socket).state, State::Failed { .. });
            if request.count > 0 && has_failed && sys::unread_bytes(&near) == 0 {
                // The next call reports the error.
                break;
            }
            let mut bytes = vec![0; (transfer.length - request.count).min(WINDOW_BYTES)];
            let result = self.stack().read_result(socket, &near);
            match result.unwrap_or_else(|| sys::sockets::receive(&near, &mut bytes, peek)) {
                Ok(0) => break,
                Ok(count) => {
                    transfer.write(request.count, &bytes[..count])?;
                    request.count += count;
                }
                Err(Errno::EAGAIN)
                    if transfer.flags & libc::MSG_DONTWAIT == 0 && !is_non_blocking(&near) =>
                {
                    let timeout_ns = self.receive_timeout_ns(&near, socket);
                    return Ok(Handled::Blocked { event: libc::POLLIN, timeout_ns });
                }
                // The ordinary handler detects a thread that keeps trying.
                Err(Errno::EAGAIN) => return Ok(Handled::No),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Handled::returning(request.count))
    }
}

fn return_netlink_reply(transfer: &Transfer, reply: &[u8]) -> NetResult {
    transfer.write(0, reply)?;
    let is_truncated = reply.len() > transfer.length;
    // Port 0 is the kernel.
    let sender = encode_netlink_address(0);
    transfer.write_sender(&sender, if is_truncated { libc::MSG_TRUNC } else { 0 })?;
    let wants_full_length = transfer.flags & libc::MSG_TRUNC != 0;
    Ok(Handled::returning(if is_truncated && !wants_full_length {
        transfer.length
    } else {
        reply.len()
    }))
}
