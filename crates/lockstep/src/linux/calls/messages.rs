//! The paths and the process ids in the messages of Unix sockets.

use std::os::fd::OwnedFd;

use nix::libc::{self, SCM_CREDENTIALS, SOL_SOCKET};

use super::unix_names;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::poll::has_event;
use crate::linux::kernel::{Result, sys};
use crate::linux::models::machine::paths::Intent;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tasks::supervisor;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The size of `struct msghdr` in words, and the indexes of its fields.
const HEADER_WORDS: usize = 7;
const NAME: usize = 0;
const NAME_LENGTH: usize = 1;
const CONTROL: usize = 4;
const CONTROL_LENGTH: usize = 5;
/// The size of `struct cmsghdr`, which the id follows.
const CONTROL_HEADER_BYTES: usize = 16;
/// Credentials and the most descriptors that one message can have fit into this.
const MAX_CONTROL_BYTES: u64 = 2048;
/// A writable socket takes this much without blocking, unless its buffer has been made smaller.
const CERTAIN_ROOM_BYTES: usize = 64 << 10;

/// Call it for each `setsockopt`.
pub(super) fn note_option(tree: &mut Tree, request: &Request) {
    tree.passes_credentials |= (request.int(1), request.int(2)) == (SOL_SOCKET, libc::SO_PASSCRED);
}

/// Whether the thread itself should send this many bytes, and can do so without blocking. What the
/// supervisor sends for it has the supervisor's credentials.
pub(super) fn needs_sender(tree: &Tree, request: &Request, socket: &OwnedFd, bytes: usize) -> bool {
    tree.passes_credentials
        && request.transferred == 0
        && bytes <= CERTAIN_ROOM_BYTES
        && has_event(socket, libc::POLLOUT)
}

/// Gives the kernel the real path and its own id in the message that `sendmsg` sends.
pub(super) fn translate_sent(tree: &mut Tree, request: &mut Request) -> Result<()> {
    let original = request.memory.words(request.argument(1))?;
    let mut header = original;
    if let Some(address) = real_address(tree, request, header)? {
        (header[NAME], header[NAME_LENGTH]) = (request.borrow(&address)?, address.len() as u64);
    }
    if header[CONTROL_LENGTH] <= MAX_CONTROL_BYTES
        && let Some(control) = with_id(request.memory, header, |id| tree.tasks.tid_of(id))?
    {
        header[CONTROL] = request.borrow(&control)?;
    }
    if header != original {
        request.replace_data(1, header.map(u64::to_ne_bytes).as_flattened())?;
    }
    Ok(())
}

/// The real address of a message's destination, if a private machine has moved it.
fn real_address(
    tree: &mut Tree,
    request: &Request,
    header: [u64; HEADER_WORDS],
) -> Result<Option<Vec<u8>>> {
    let Some(name) = unix_names::read(request, header[NAME], header[NAME_LENGTH])? else {
        return Ok(None);
    };
    Ok(unix_names::translate(tree, request, &name, Intent::Read)?.1)
}

/// Adds a last step to a `recvmsg` or `recvmmsg` that the kernel executes, if it gets credentials.
pub(super) fn expect_credentials(tree: &Tree, request: &Request, action: Action) -> Outcome {
    if !matches!(action, Action::Execute)
        || request.is(Sysno::recvmsg)
            && request.memory.words::<HEADER_WORDS>(request.argument(1))?[CONTROL_LENGTH] == 0
    {
        return Ok(action);
    }
    let socket = tree.tasks.copy(request, request.int(0))?;
    let has_credentials = sys::socket_option(&socket, SOL_SOCKET, libc::SO_PASSCRED) != [0];
    Ok(if has_credentials { Action::finish() } else { action })
}

pub(super) fn received(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let (memory, result) = (request.memory, request.result());
    let count =
        if request.is(Sysno::recvmsg) { (result >= 0).into() } else { result.max(0) as u64 };
    for index in 0..count {
        let header =
            memory.words(request.argument(1) + index * size_of::<libc::mmsghdr>() as u64)?;
        let translate = |tid: i32| {
            if tid == supervisor() {
                let how = "it received a message on a Unix socket with the credentials of the \
                           supervisor instead of those of the sender";
                tree.notice(Notice::WrongResult { how: how.to_owned() });
            }
            tree.tasks.id_of(tid.into()) as i32
        };
        if let Some(control) = with_id(memory, header, translate)? {
            memory.write(header[CONTROL], &control)?;
        }
    }
    request.as_executed()
}

/// The control data of a message with its process id translated, if it has one.
fn with_id(
    memory: Memory,
    header: [u64; HEADER_WORDS],
    translate: impl FnOnce(i32) -> i32,
) -> Result<Option<Vec<u8>>> {
    let length = header[CONTROL_LENGTH].min(MAX_CONTROL_BYTES) as usize;
    let mut control = memory.vec(header[CONTROL], length)?;
    let mut start = 0;
    while let Some(record) = control.get_mut(start..start + CONTROL_HEADER_BYTES + 4) {
        let [length, _, level, kind, id] = record.as_chunks_mut().0 else { break };
        if [*level, *kind].map(i32::from_ne_bytes) == [SOL_SOCKET, SCM_CREDENTIALS] {
            *id = translate(i32::from_ne_bytes(*id)).to_ne_bytes();
            return Ok(Some(control));
        }
        start +=
            (u32::from_ne_bytes(*length) as usize).max(CONTROL_HEADER_BYTES).next_multiple_of(8);
    }
    Ok(None)
}
