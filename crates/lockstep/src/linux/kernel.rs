//! The interface to the kernel and the processor. It knows nothing about virtual time.
//!
//! - `sys`: safe wrappers for `ptrace` and related requests; `poll`: nonblocking polls;
//! - `arch`: registers, call numbers and machine code of one processor; `call`: the trapped system
//!   calls by meaning, on any processor; `net_call`: those that a simulated network adds;
//! - `memory`: reads and writes a traced program's memory; `elf`: reads its executable;
//! - `affinity`: the CPUs of the supervising threads;
//! - `watchdog`: the only code that measures real time and CPU time.

pub(super) mod affinity;
pub(super) mod arch;
pub(super) mod call;
pub(super) mod elf;
pub(super) mod memory;
pub(super) mod net_call;
pub(super) mod poll;
pub(super) mod sys;
pub(super) mod watchdog;

use self::sys::{Fault, Gone};

/// The id of a thread or process as the program sees it: the same in every run. A process has the
/// id of its first thread.
pub(crate) type Id = i32;

/// Why a call cannot be handled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CallError {
    /// The thread died.
    Gone,
    /// The call fails with this error number.
    Errno(i32),
}

impl From<Gone> for CallError {
    fn from(_: Gone) -> CallError {
        CallError::Gone
    }
}

impl From<nix::errno::Errno> for CallError {
    fn from(error: nix::errno::Errno) -> CallError {
        CallError::Errno(error as i32)
    }
}

impl From<Fault> for CallError {
    fn from(_: Fault) -> CallError {
        CallError::Errno(nix::libc::EFAULT)
    }
}
