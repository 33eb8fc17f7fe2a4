//! Makes the instructions that read the time-stamp counter fault.
//!
//! The setting belongs to a thread, and the kernel writes a control register whenever it switches
//! between threads whose settings differ. Many hypervisors intercept that write, which nearly
//! doubles the cost of a trapped call. So a supervising thread may adopt its program's setting. If
//! it then reads the counter itself, as `Instant::now` does, a signal handler lifts the trap until
//! the next step.
#![expect(unsafe_code, reason = "installs a signal handler")]

use std::cell::Cell;
use std::io;
use std::sync::OnceLock;

use nix::libc;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};

use crate::linux::kernel::sys;

/// The action for SIGSEGV that [`on_fault`] replaced. Set if supervisors may trap their own reads.
static PREVIOUS_ACTION: OnceLock<Option<SigAction>> = OnceLock::new();

thread_local! {
    /// Whether this thread has trapped its own reads.
    static IS_TRAPPED: Cell<bool> = const { Cell::new(false) };
}

/// Makes reads of the time-stamp counter fault in this thread and its descendants, so that the
/// supervisor can emulate them.
///
/// Called between fork and exec: one system call, nothing else.
pub(crate) fn trap_counter_reads() -> io::Result<()> {
    sys::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV as libc::c_ulong)
}

fn permit_counter_reads() -> io::Result<()> {
    sys::prctl(libc::PR_SET_TSC, libc::PR_TSC_ENABLE as libc::c_ulong)
}

/// Enables [`set_own_counter_trap`] in all threads.
pub(crate) fn share_counter_trap() {
    PREVIOUS_ACTION.get_or_init(|| {
        // The alternate stack lets the previous handler report a stack overflow.
        let action =
            SigAction::new(SigHandler::Handler(on_fault), SaFlags::SA_ONSTACK, SigSet::empty());
        // SAFETY: the handler only makes system calls and accesses statics that need no lock.
        unsafe { sigaction(Signal::SIGSEGV, &action) }.ok()
    });
}

/// Sets whether the calling thread's own reads fault. Does nothing without
/// [`share_counter_trap`]. A failure only makes the supervisor slower.
pub(crate) fn set_own_counter_trap(is_trapped: bool) {
    if IS_TRAPPED.get() != is_trapped && PREVIOUS_ACTION.get().is_some_and(Option::is_some) {
        IS_TRAPPED.set(is_trapped);
        let _result = if is_trapped { trap_counter_reads() } else { permit_counter_reads() };
    }
}

/// Handles SIGSEGV in this process. On return, the thread repeats the instruction. If that was not
/// a read of the counter, it faults again, and eventually reaches the previous handler.
extern "C" fn on_fault(_signal: libc::c_int) {
    let mut setting = libc::PR_TSC_ENABLE;
    // Ask the kernel, since a new thread inherits the setting but not `IS_TRAPPED`.
    // SAFETY: the kernel writes one int to the pointer, which has room for it.
    unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut setting) };
    if setting == libc::PR_TSC_SIGSEGV && permit_counter_reads().is_ok() {
        IS_TRAPPED.set(false);
        return;
    }
    let default = SigAction::new(SigHandler::SigDfl, SaFlags::empty(), SigSet::empty());
    let previous = PREVIOUS_ACTION.get().copied().flatten().unwrap_or(default);
    // SAFETY: this action was installed before, or is the default.
    let _result = unsafe { sigaction(Signal::SIGSEGV, &previous) };
}
