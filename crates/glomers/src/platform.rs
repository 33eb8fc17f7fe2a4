//! Everything that depends on the operating system.
//!
//! `signals`, `system`, `threads` and `tty` each exist twice, with the same functions: in `unix`,
//! and in `wasi` for the program in a web page, which has no processes, signals or threads.

pub(crate) mod atomic_file;
pub(crate) mod clock;
pub(crate) mod scratch;
#[cfg(unix)]
mod unix;
#[cfg(not(unix))]
mod wasi;

#[cfg(unix)]
pub(crate) use unix::{signals, system, threads, tty};
#[cfg(not(unix))]
pub(crate) use wasi::{signals, system, threads, tty};
