//! Non-blocking polls.

use std::os::fd::{AsFd, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use crate::fork_lock::await_forks;

/// The events with which a read or a write does not block.
pub(crate) const READABLE: i16 = libc::POLLIN | libc::POLLHUP | libc::POLLERR;
pub(crate) const WRITABLE: i16 = libc::POLLOUT | libc::POLLHUP | libc::POLLERR;

/// Polls files without blocking. Retries if a signal to this process interrupts the call.
pub(crate) fn poll_now(files: &mut [PollFd<'_>]) -> nix::Result<i32> {
    await_forks();
    loop {
        match poll(files, PollTimeout::ZERO) {
            Err(Errno::EINTR) => {}
            result => return result,
        }
    }
}

/// Whether a polled file has one of these events, or can't be polled. A hang-up or an error counts
/// only if it is among the events.
pub(crate) fn has_polled(file: &PollFd<'_>, events: i16) -> bool {
    // `nix` has no flags for some events, and returns `None` if one of those occurred.
    file.revents().is_none_or(|found| found.bits() & (events | libc::POLLNVAL) != 0)
}

pub(crate) fn has_event(file: &OwnedFd, events: i16) -> bool {
    let mut polled = [PollFd::new(file.as_fd(), PollFlags::from_bits_retain(events))];
    poll_now(&mut polled).is_err() || has_polled(&polled[0], events)
}

pub(crate) fn is_non_blocking(file: &OwnedFd) -> bool {
    fcntl(file, FcntlArg::F_GETFL).unwrap_or(0) & OFlag::O_NONBLOCK.bits() != 0
}
