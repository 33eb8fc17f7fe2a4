//! Advances a stopped thread through a system call that the supervisor makes in its name.

use nix::libc;

use crate::linux::kernel::sys;
use crate::linux::kernel::sys::{Gone, Status, Tid, Until};

/// Runs a thread that handles no signals until it enters or leaves a system call.
pub(crate) fn run_to_call_boundary(tid: Tid) -> Result<(), Gone> {
    let mut signal = 0;
    loop {
        sys::resume(tid, Until::CallBoundary, signal)?;
        signal = match sys::wait(tid) {
            Status::CallBoundary => return Ok(()),
            // The call matched the seccomp filter.
            Status::Trap => 0,
            // A late nudge from the watchdog, or a stop signal that would be ignored anyway (see
            // `turn`).
            Status::Signal(libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU) => 0,
            Status::Signal(signal) => signal,
            // The caller's next wait reports how it ended.
            _ => return Err(Gone),
        };
    }
}
