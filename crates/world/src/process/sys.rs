//! The calls to the operating system that neither the standard library nor nix makes safe.
#![expect(
    unsafe_code,
    reason = "a hook between fork and exec, fork itself, and system calls without a safe wrapper"
)]

use std::io;
use std::os::fd::{BorrowedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::libc;
use nix::unistd::{ForkResult, Pid, fork};

/// Runs `hook` in the new process, between fork and exec.
///
/// The process is a copy of one that may have had several threads, so the hook must not allocate,
/// take a lock or panic: it calls what `signal-safety(7)` lists, and nothing else.
pub(super) fn before_exec(
    command: &mut Command,
    hook: impl FnMut() -> io::Result<()> + Send + Sync + 'static,
) {
    // SAFETY: the only caller is `guard`, whose hook keeps to the contract above.
    unsafe {
        command.pre_exec(hook);
    }
}

/// Forks once more. `None` in the new process.
pub(super) fn fork_again() -> nix::Result<Option<Pid>> {
    // SAFETY: called only from the hook, which runs in a single-threaded process, so both sides may
    // continue under the hook's restrictions.
    match unsafe { fork() }? {
        ForkResult::Parent { child } => Ok(Some(child)),
        ForkResult::Child => Ok(None),
    }
}

/// Makes ended children wait to be reaped and interrupt a wait for signals, whatever SIGCHLD
/// disposition this process inherited.
pub(super) fn wake_for_children() {
    use nix::sys::signal::{SigHandler, Signal, signal};
    extern "C" fn nothing(_signal: i32) {}
    // SAFETY: the handler does nothing, so that it may be called at any time.
    let _ = unsafe { signal(Signal::SIGCHLD, SigHandler::Handler(nothing)) };
}

/// The result of trying to reap a child.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Waited {
    /// One ended with this wait status, and its PID is free again.
    Ended(Pid, i32),
    /// There are children, and all of them run.
    NoneReady,
    /// There are no children.
    NoChild,
}

/// Reaps a child that has ended, without waiting.
///
/// nix's `waitpid` loses a child that was killed by a real-time signal: it reaps the child, and
/// then rejects the status.
pub(super) fn collect_child() -> Waited {
    let mut status = 0;
    // SAFETY: waitpid writes one integer, to a variable that outlives the call.
    let found = unsafe { libc::waitpid(-1, &raw mut status, libc::WNOHANG) };
    match found {
        // A child that asked to be traced stays stopped, as it would under a shell.
        1.. if !libc::WIFSTOPPED(status) => Waited::Ended(Pid::from_raw(found), status),
        0.. => Waited::NoneReady,
        _ => Waited::NoChild,
    }
}

/// Closes every descriptor from this one on.
pub(super) fn close_from(first: RawFd) {
    #[cfg(target_os = "linux")]
    // SAFETY: close_range reads no memory. Nothing that this process still uses has such a number.
    if unsafe { libc::syscall(libc::SYS_close_range, first, libc::c_uint::MAX, 0) } == 0 {
        return;
    }
    const MOST_DESCRIPTORS: RawFd = 1 << 16;
    for descriptor in first..MOST_DESCRIPTORS {
        // SAFETY: as above.
        unsafe {
            libc::close(descriptor);
        }
    }
}

/// One of the three standard descriptors, whatever it now refers to.
pub(super) fn standard_stream(number: RawFd) -> BorrowedFd<'static> {
    // SAFETY: the guard moves its own descriptors to these numbers and never closes them.
    unsafe { BorrowedFd::borrow_raw(number) }
}

/// Ends this process at once: no destructor runs.
pub(super) fn exit_now() -> ! {
    // SAFETY: _exit does not return, and touches no state of this program.
    unsafe { libc::_exit(0) }
}
