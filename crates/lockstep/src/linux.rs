//! Supervision on Linux. Each folder imports only from those listed after it:
//!
//! - `copies`: freezes a program as a template, and makes copies of that;
//! - `engine`: the loop that runs one thread at a time;
//! - `calls`: the table of trapped system calls, and their handlers;
//! - `state`: the process tree, its threads, and what they wait for;
//! - `net`: the sockets of a simulated network;
//! - `loader`: starts a program and prepares it for virtual time;
//! - `models`: clocks, timers, futexes, disks and files, as a program sees them;
//! - `kernel`: `ptrace`, system calls and memory.
//!
//! Only `kernel` and `loader::launch` contain `unsafe` code. Registers, call numbers, addresses and
//! machine code are known only to `kernel::arch`.

mod calls;
pub(crate) mod copies;
mod engine;
mod kernel;
mod loader;
mod models;
mod net;
mod state;

pub use std::process::ExitStatus;

pub(crate) use kernel::affinity::{bind_this_thread, bind_worker_thread};
pub(crate) use kernel::arch::share_counter_trap;
pub(crate) use kernel::copying::Refusal;
pub(crate) use kernel::watchdog::Stopwatch;
pub(crate) use state::tree::Tree;
