//! Sending through a simulated socket. The data is copied from the program's memory, and never
//! passes through the kernel.

use std::fs::File;
use std::io::{Seek, SeekFrom};
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::libc;

use super::{datagrams, refuse};
use crate::linux::calls::buffers::{Layout, Transfer, wait_for_room};
use crate::linux::kernel::Result;
use crate::linux::net::netlink;
use crate::linux::net::socket::{Inode, State};
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::signals::raise_broken_pipe;
use crate::linux::state::tree::Tree;

/// The part of a netlink request that determines the answer.
const NETLINK_REQUEST_BYTES: usize = 256;

pub(crate) fn send(
    tree: &mut Tree,
    request: &mut Request,
    socket: Inode,
    layout: Layout,
) -> Outcome {
    let transfer = Transfer::of(request, layout)?;
    if transfer.flags & libc::MSG_OOB != 0 {
        return Err(refuse(tree, "send (MSG_OOB)", Errno::EOPNOTSUPP));
    }
    if transfer.flags & libc::MSG_FASTOPEN != 0 {
        return Err(refuse(tree, "send (MSG_FASTOPEN)", Errno::EOPNOTSUPP));
    }
    match tree.stack().socket(socket).state {
        State::Udp => datagrams::send(tree, request, socket, &transfer).map(drop)?,
        State::Netlink { .. } => send_netlink_request(tree, socket, &transfer)?,
        _ => {
            let read = |start, limit| transfer.read(start, limit);
            return send_stream(tree, request, socket, transfer.length, transfer.flags, read);
        }
    }
    Ok(Action::Return(transfer.length as i64))
}

/// Sends `length` bytes, or until `read` returns none. `read` takes an offset and a limit.
fn send_stream(
    tree: &mut Tree,
    request: &mut Request,
    socket: Inode,
    length: usize,
    flags: i32,
    mut read: impl FnMut(usize, usize) -> Result<Vec<u8>>,
) -> Outcome {
    loop {
        let Some(room) = tree.stack().room(socket) else {
            return fail_send(tree, request, socket, flags);
        };
        if room == 0 && length > 0 {
            let near = tree.tasks.copy(request, request.int(0))?;
            tree.stack().block(socket, &near)?;
            if request.transferred < length {
                return wait_for_room(tree, request, &near, flags);
            }
        }
        let bytes =
            read(request.transferred, room.min(length.saturating_sub(request.transferred)))?;
        if bytes.is_empty() {
            return Ok(Action::Return(request.transferred as i64));
        }
        request.transferred += bytes.len();
        tree.stack().send(socket, bytes);
        tree.record_writer(request, socket);
    }
}

/// Ends a send on a socket that has no connection.
fn fail_send(tree: &mut Tree, request: &Request, socket: Inode, flags: i32) -> Outcome {
    if request.transferred > 0 {
        // The next call reports the error.
        return Ok(Action::Return(request.transferred as i64));
    }
    let near = tree.tasks.copy(request, request.int(0))?;
    let error = tree.stack().take_error(socket, &near).unwrap_or(Errno::EPIPE);
    if error == Errno::EPIPE && flags & libc::MSG_NOSIGNAL == 0 {
        raise_broken_pipe(tree, request.id);
    }
    Err(error.into())
}

/// `sendfile`. The file's position advances as data is sent, so a blocked call can continue
/// from there.
pub(crate) fn send_file(tree: &mut Tree, request: &mut Request, socket: Inode) -> Outcome {
    if !tree.stack().socket(socket).is_tcp() {
        return Err(Errno::EINVAL.into());
    }
    let mut file = File::from(tree.tasks.copy(request, request.int(1))?);
    let (memory, offset_address) = (request.memory, request.argument(2));
    let read = |_, limit| {
        let offset = match offset_address {
            0 => file.stream_position().map_err(|_| Errno::EINVAL)?,
            address => memory.u64(address)?,
        };
        let mut bytes = vec![0; limit];
        let count = file.read_at(&mut bytes, offset).map_err(|_| Errno::EINVAL)?;
        bytes.truncate(count);
        let end = offset + count as u64;
        match offset_address {
            0 => file.seek(SeekFrom::Start(end)).map(drop).map_err(|_| Errno::EINVAL)?,
            address => memory.write_words(address, [end])?,
        }
        Ok(bytes)
    };
    let length = request.argument(3) as usize;
    send_stream(tree, request, socket, length, 0, read)
}

fn send_netlink_request(tree: &mut Tree, socket: Inode, transfer: &Transfer) -> Result<()> {
    let message = transfer.read(0, NETLINK_REQUEST_BYTES)?;
    let State::Netlink { port, .. } = tree.stack().socket(socket).state else { return Ok(()) };
    let Some(answer) = netlink::answer(&tree.stack().network, port, &message) else {
        let name = "send (a netlink request other than a query of links, addresses or routes)";
        return Err(refuse(tree, name, Errno::EOPNOTSUPP));
    };
    tree.stack().socket_mut(socket).state = State::Netlink { port, replies: answer.into() };
    Ok(())
}
