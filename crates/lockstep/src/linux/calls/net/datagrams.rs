//! Sending and receiving through a simulated UDP socket.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;

use super::control;
use crate::linux::calls::buffers::{Transfer, encode_address};
use crate::linux::kernel::Result;
use crate::linux::kernel::poll::is_non_blocking;
use crate::linux::net::socket::Inode;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The largest payload of a datagram.
const MAX_PAYLOAD_BYTES: usize = 65507;
/// The size of `struct mmsghdr`, and the offset of its length.
const ENTRY_BYTES: u64 = 64;
const LENGTH_AT: u64 = 56;

/// Sends one datagram, and returns its length. This never blocks.
pub(super) fn send(
    tree: &mut Tree,
    request: &Request,
    socket: Inode,
    transfer: &Transfer,
) -> Result<usize> {
    if transfer.flags & libc::MSG_MORE != 0 {
        return Err(super::refuse(tree, "send (MSG_MORE on a UDP socket)", Errno::EOPNOTSUPP));
    }
    if transfer.length > MAX_PAYLOAD_BYTES {
        return Err(Errno::EMSGSIZE.into());
    }
    let family = tree.stack().socket(socket).family;
    let (destination, bytes) = (transfer.destination(family)?, transfer.read(0, transfer.length)?);
    let source = control::selected_source(tree, transfer)?;
    let near = tree.tasks.copy(request, request.int(0))?;
    let index = tree.stack().outgoing_datagrams();
    if !tree.stack().send_datagram(socket, &near, source, destination, bytes)? {
        tree.notice(Notice::LostDatagram);
    }
    tree.record_datagram_sender(request, index);
    Ok(transfer.length)
}

/// Receives one datagram, and returns the call's result. `None` if there is none yet.
pub(in crate::linux::calls) fn receive(
    tree: &mut Tree,
    socket: Inode,
    near: &OwnedFd,
    transfer: &Transfer,
) -> Result<Option<usize>> {
    if transfer.flags & libc::MSG_ERRQUEUE != 0 {
        if tree.stack().has_queued_error(socket) {
            return Err(super::refuse(tree, "recvmsg (MSG_ERRQUEUE)", Errno::EAGAIN));
        }
        return Err(Errno::EAGAIN.into());
    }
    if let Some(error) = tree.stack().take_error(socket, near) {
        return Err(error.into());
    }
    let is_peek = transfer.flags & libc::MSG_PEEK != 0;
    let Some((envelope, bytes)) = tree.stack().receive_datagram(socket, near, is_peek) else {
        return Ok(None);
    };
    let source = tree.stack().socket(socket).family.present(envelope.source);
    let length = transfer.write_datagram(&bytes, &encode_address(source))?;
    control::write_destination(tree, socket, transfer, envelope.destination)?;
    control::note_missing(tree, socket, transfer);
    Ok(Some(length))
}

/// `sendmmsg`. It counts datagrams as `transferred`, so an error after the first ends it normally.
pub(super) fn send_many(tree: &mut Tree, request: &mut Request, socket: Inode) -> Outcome {
    while let Some(entry) = next_entry(request) {
        let transfer = Transfer::of_message(request.memory, entry, request.int(3))?;
        let length = send(tree, request, socket, &transfer)?;
        finish_entry(request, entry, length)?;
    }
    Ok(Action::Return(request.transferred as i64))
}

/// `recvmmsg`. `None` if it needs a datagram that has not arrived yet.
pub(in crate::linux::calls) fn receive_many(
    tree: &mut Tree,
    request: &mut Request,
    socket: Inode,
    near: &OwnedFd,
) -> Result<Option<Action>> {
    let waits_for_all =
        !request.has_flag(3, libc::MSG_WAITFORONE | libc::MSG_DONTWAIT) && !is_non_blocking(near);
    // Linux checks the timeout only after each datagram. Here it has always expired by then.
    let timeout_ns = request.memory.optional_timespec(request.argument(4))?;
    while let Some(entry) = next_entry(request) {
        let transfer = Transfer::of_message(request.memory, entry, request.int(3))?;
        if request.transferred > 0 && tree.stack().is_refused(socket) {
            // The next call reports the error.
            break;
        }
        match receive(tree, socket, near, &transfer)? {
            Some(length) => finish_entry(request, entry, length)?,
            None if request.transferred == 0 || waits_for_all && timeout_ns.is_none() => {
                return Ok(None);
            }
            None if waits_for_all && timeout_ns > Some(0) => {
                let how = "it called recvmmsg with a timeout; Linux would have waited for more \
                           datagrams, but the call returned those that had arrived";
                tree.notice(Notice::Differs { how: how.to_owned() });
                break;
            }
            None => break,
        }
    }
    Ok(Some(Action::Return(request.transferred as i64)))
}

/// The location of the call's first `struct mmsghdr` that has not been used.
fn next_entry(request: &Request) -> Option<u64> {
    let (index, count) = (request.transferred as u64, request.argument(2) as u32);
    (index < count.min(libc::UIO_MAXIOV as u32).into())
        .then(|| request.argument(1).wrapping_add(index * ENTRY_BYTES))
}

fn finish_entry(request: &mut Request, entry: u64, length: usize) -> Result<()> {
    request.memory.write_i32(entry + LENGTH_AT, length as i32)?;
    request.transferred += 1;
    Ok(())
}
