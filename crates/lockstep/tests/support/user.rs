//! Changes the user of the test process.

#![expect(unsafe_code, reason = "nix is built without its functions for users")]

use std::{io, ptr};

use nix::errno::Errno;
use nix::libc;
use nix::sys::prctl;

/// The id that most systems reserve for a user and a group without privileges.
const UNPRIVILEGED: u32 = 65534;

pub(crate) fn is_root() -> bool {
    // SAFETY: the call has no arguments.
    unsafe { libc::geteuid() == 0 }
}

/// Gives up root's privileges in all threads of this process, permanently.
pub(crate) fn become_ordinary_user() -> io::Result<()> {
    // SAFETY: the list of groups is empty, and the other calls take numbers.
    unsafe {
        Errno::result(libc::setgroups(0, ptr::null()))?;
        Errno::result(libc::setgid(UNPRIVILEGED))?;
        Errno::result(libc::setuid(UNPRIVILEGED))?;
    }
    // The change cleared this flag, which a process that the user had started would have.
    Ok(prctl::set_dumpable(true)?)
}
