//! Everything that depends on the operating system.
//!
//! `signals`, `system`, `threads` and `tty` each exist twice, with the same functions: in `unix`,
//! and in `wasi` for the program in a web page, which has no processes, signals or threads.
//! [`shell`] writes commands that can be pasted into a shell.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

#[cfg(windows)]
compile_error!(
    "Glomers does not run on native Windows, so install it inside WSL 2 \
     (https://learn.microsoft.com/windows/wsl/install)."
);

pub mod atomic_file;
pub mod clock;
pub mod scratch;
pub mod shell;
#[cfg(unix)]
mod unix;
#[cfg(not(unix))]
mod wasi;

#[cfg(unix)]
pub use unix::{signals, system, threads, tty};
#[cfg(not(unix))]
pub use wasi::{signals, system, threads, tty};
