//! Supervision on Linux. Each folder imports only from those listed after it:
//!
//! - `calls`: the handlers of trapped system calls;
//! - `supervisor`: the state of the process tree, and the loop that runs its threads;
//! - `net`: the sockets of a simulated network;
//! - `loader`: starts a program and prepares it for virtual time;
//! - `models`: randomness, disks and CPUs, as a program sees them;
//! - `kernel`: `ptrace`, registers and memory.
//!
//! Only `kernel::sys`, `kernel::arch` and `loader::launch` contain `unsafe` code. All
//! processor-specific code is in `kernel::arch`.

mod calls;
mod kernel;
mod loader;
mod models;
mod net;
mod supervisor;

pub use std::process::ExitStatus;

pub(crate) use kernel::affinity::{bind_this_thread, bind_worker_thread};
pub(crate) use kernel::arch::share_counter_trap;
pub(crate) use supervisor::tree::Tree;
