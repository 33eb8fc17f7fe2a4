//! The `glomers` program: its command line, the store of runs, reports, and the web server.
//!
//! Each module uses only those below it in this list:
//!
//! - [`cli`]: resolves the command line into typed settings, runs the command, prints its results;
//! - [`course`]: the challenges, starter projects and generated documentation;
//! - `project`: built-in servers and test runners, and a cluster file for an existing project;
//! - [`execution`]: runs a plan with the user's program, and records it in a run directory;
//! - [`report`]: pictures, pages and the web server, all read back from a run directory;
//! - [`check`]: the checkers on an existing history;
//! - [`export`]: a run in the formats of other tools;
//! - [`store`]: run directories and sweep files: writing, listing and deleting them;
//! - `text`: line wrapping and shell quoting;
//! - `platform`: clocks, signals, terminals and threads, on Unix and on WebAssembly.
//!
//! Runs and verdicts are implemented in [`workbench`]. One line builds this program with your own
//! workloads added:
//!
//! ```no_run
//! use std::process::ExitCode;
//!
//! # use glomers::workbench::workloads::prelude::*;
//! # static LOCK: Definition = Definition {
//! #     name: "lock", doc: "", rpcs: &[], build: |_| todo!(), settings: &[],
//! #     checker: registry::named("mutex"), keys: Keys::None,
//! # };
//! fn main() -> ExitCode {
//!     glomers::main_with([&LOCK])
//! }
//! ```

#[cfg(windows)]
compile_error!(
    "Glomers does not run on native Windows, so install it inside WSL 2 \
     (https://learn.microsoft.com/windows/wsl/install)."
);

pub mod check;
pub mod cli;
pub mod course;
pub mod execution;
pub mod export;
mod platform;
mod project;
pub mod report;
pub mod store;
mod text;

use std::process::ExitCode;

pub use glomers_workbench as workbench;
use glomers_workbench::workloads::{self, Definition};

/// Runs the `glomers` program with your own workloads in addition to the built-in ones. `test`,
/// `sweep`, `shrink`, `check`, `serve` and all other commands support them. See
/// [`workbench::workloads`] for how to write one.
///
/// # Panics
/// If two workloads have the same name.
pub fn main_with(own: impl IntoIterator<Item = &'static Definition>) -> ExitCode {
    platform::system::enter_working_directory();
    own.into_iter().for_each(workloads::add);
    #[cfg(feature = "nodes")]
    if let Some(status) = cli::run_bundled_node() {
        return status;
    }
    cli::main().into()
}
