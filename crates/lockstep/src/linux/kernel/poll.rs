//! Non-blocking polls.

use nix::errno::Errno;
use nix::poll::{PollFd, PollTimeout, poll};

/// Polls files without blocking. Retries if a signal to this process interrupts the call.
pub(crate) fn poll_now(files: &mut [PollFd<'_>]) -> nix::Result<i32> {
    loop {
        match poll(files, PollTimeout::ZERO) {
            Err(Errno::EINTR) => {}
            result => return result,
        }
    }
}
