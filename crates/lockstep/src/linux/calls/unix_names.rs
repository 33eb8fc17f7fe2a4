//! Translates the names of Unix sockets on a private machine.
//!
//! A name is a path, or else abstract: it then begins with a zero byte.

use nix::errno::Errno;
use nix::libc;

use super::lookup;
use crate::linux::kernel::{Result, optional};
use crate::linux::models::machine::PrivateMachine;
use crate::linux::models::machine::paths::{Intent, Resolved, as_path, shown};
use crate::linux::state::request::Request;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

const FAMILY: [u8; 2] = (libc::AF_UNIX as u16).to_ne_bytes();
const MAX_ADDRESS_BYTES: usize = size_of::<libc::sockaddr_un>();

/// The name in a socket address of the program, if that is a Unix socket's.
pub(super) fn read(request: &Request, address: u64, length: u64) -> Result<Option<Vec<u8>>> {
    let length = (length as u32 as usize).min(MAX_ADDRESS_BYTES);
    let address = optional(request.memory.vec(address, length))?.unwrap_or_default();
    Ok(address.strip_prefix(&FAMILY).map(|name| match name.iter().position(|&byte| byte == 0) {
        Some(end @ 1..) => name[..end].to_vec(),
        _ => name.to_vec(),
    }))
}

/// The socket's file unless its name is abstract, and its real address if the kernel needs that.
pub(super) fn translate(
    tree: &mut Tree,
    request: &Request,
    name: &[u8],
    intent: Intent,
) -> Result<(Option<Resolved>, Option<Vec<u8>>)> {
    let (found, address) = if let Some(name) = name.strip_prefix(&[0]) {
        let prefix = tree.machine.as_ref().and_then(|machine| machine.socket_prefix);
        (None, prefix.map(|prefix| [&FAMILY[..], &[0], &prefix, name].concat()))
    } else {
        let found = lookup::resolve(tree, request, libc::AT_FDCWD, name, intent.into())?;
        let moved = found.as_ref().filter(|it| it.is_moved);
        let address = moved.map(|it| [&FAMILY[..], &it.real, &[0]].concat());
        (found, address)
    };
    if address.as_ref().is_none_or(|address| address.len() <= MAX_ADDRESS_BYTES) {
        return Ok((found, address));
    }
    let how = format!(
        "it could not use the Unix socket {}, whose real name would exceed 108 bytes; use a \
         shorter name, or a shorter TMPDIR",
        shown(name)
    );
    // The C library probes for sockets that don't exist.
    if found.is_some_and(|it| intent == Intent::Read && !as_path(&it.real).exists()) {
        return Err(Errno::ENOENT.into());
    }
    tree.notice(Notice::Differs { how });
    Err(Errno::ENAMETOOLONG.into())
}

/// The address that the program sees for a real one, if they differ.
pub(super) fn visible(machine: &PrivateMachine, address: &[u8]) -> Option<Vec<u8>> {
    Some(match address.strip_prefix(&FAMILY)? {
        [0, name @ ..] => [&FAMILY[..], &[0], name.strip_prefix(&machine.socket_prefix?)?].concat(),
        [path @ .., 0] => [&FAMILY[..], &machine.paths.visible(path)?, &[0]].concat(),
        _ => return None,
    })
}
