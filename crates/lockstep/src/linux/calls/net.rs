//! The calls on the sockets of a simulated network.
//!
//! - `setup`: creating, binding, connecting and accepting;
//! - `queries`: addresses, options, interfaces and the host name;
//! - `send`, `receive`: transferring data;
//! - `datagrams`: the same for UDP;
//! - `control`: control messages.

mod control;
pub(super) mod datagrams;
pub(super) mod queries;
pub(super) mod receive;
pub(super) mod send;
pub(super) mod setup;

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::FileStat;

use crate::linux::kernel::{Error, Result, procfs};
use crate::linux::net::socket::Inode;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// The simulated socket that a file is, if any.
pub(super) fn simulated(tree: &Tree, file: &FileStat) -> Option<Inode> {
    let is_socket = file.st_mode & libc::S_IFMT == libc::S_IFSOCK;
    (is_socket && tree.net.as_ref()?.contains(file.st_ino)).then_some(file.st_ino)
}

/// The simulated UDP socket that a file is, if any.
pub(super) fn simulated_udp(tree: &Tree, file: &FileStat) -> Option<Inode> {
    let stack = tree.net.as_ref()?;
    simulated(tree, file).filter(|&socket| stack.socket(socket).is_udp())
}

/// The simulated socket in a call's first argument, if any.
pub(super) fn simulated_argument(tree: &Tree, request: &Request) -> Result<Option<Inode>> {
    if tree.net.is_none() {
        return Ok(None);
    }
    Ok(simulated(tree, &procfs::file_status(request.tid(), request.int(0))?))
}

pub(super) fn send_many(tree: &mut Tree, request: &mut Request) -> Outcome {
    match simulated_argument(tree, request)? {
        Some(socket) if tree.stack().socket(socket).is_udp() => {
            datagrams::send_many(tree, request, socket)
        }
        Some(_) => Err(refuse(tree, "sendmmsg", Errno::ENOSYS)),
        None => Ok(Action::Execute),
    }
}

/// Records an unsupported call, and returns its error.
fn refuse(tree: &mut Tree, name: impl Into<String>, error: Errno) -> Error {
    tree.notice(Notice::UnsupportedCall { name: name.into() });
    error.into()
}
