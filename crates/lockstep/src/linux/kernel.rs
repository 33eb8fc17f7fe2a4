//! The interface to the kernel and the processor. It knows nothing about virtual time.
//!
//! - `call`: a stopped thread's system call; `injection`: makes other calls in its name;
//! - `memory`: a traced program's memory; `procfs`: what `/proc` reports about it;
//! - `ptrace`, `sys`, `sockets`, `poll`: wrappers for the supervisor's own system calls;
//! - `arch`: the registers, call numbers, addresses and machine code of one processor;
//! - `elf`: the sections of an executable; `code`: its functions, and the stacks of threads;
//! - `error`: whose error a failed request is;
//! - `copying`: the rules by which the supervisor's state follows a copy of a program;
//! - `affinity`: the CPUs of the supervising threads;
//! - `watchdog`: the only code that measures real time and CPU time.

pub(super) mod affinity;
pub(super) mod arch;
pub(super) mod call;
pub(super) mod code;
pub(super) mod copying;
pub(super) mod elf;
mod error;
pub(super) mod injection;
pub(super) mod memory;
pub(super) mod poll;
pub(super) mod procfs;
pub(super) mod ptrace;
pub(super) mod sockets;
pub(super) mod sys;
pub(super) mod watchdog;

pub(crate) use self::error::{Error, Result, errno_of, optional};

/// The id of a thread or process as the program sees it: the same in every run. A process has the
/// id of its first thread.
pub(crate) type Id = i32;

/// The id of a thread or process in the kernel.
pub(crate) type Tid = i32;
