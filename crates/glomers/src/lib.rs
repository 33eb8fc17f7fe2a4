//! The `glomers` program.
//!
//! Each module uses only those below it in this list:
//!
//! - [`cli`]: resolves the command line into typed settings, runs the command, prints its results;
//! - [`course`]: starter projects and generated documentation;
//! - `project`: built-in servers and test runners, and a cluster file for an existing project;
//! - [`execution`]: runs a plan with the user's program, and records it in a run directory;
//! - `text`: line wrapping and Markdown for terminals.
//!
//! One line builds this program with your own workloads added:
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

pub mod cli;
pub mod course;
pub mod execution;
mod project;
mod text;

use std::process::ExitCode;

pub use glomers_workbench as workbench;
use glomers_workloads::Definition;

/// Runs the `glomers` program with your own workloads in addition to the built-in ones. `test`,
/// `sweep`, `shrink`, `check`, `serve` and all other commands support them. See
/// [`workbench::workloads`] for how to write one.
///
/// # Panics
/// If two workloads have the same name.
pub fn main_with(own: impl IntoIterator<Item = &'static Definition>) -> ExitCode {
    glomers_platform::system::enter_working_directory();
    own.into_iter().for_each(glomers_workloads::add);
    #[cfg(feature = "nodes")]
    if let Some(status) = cli::run_bundled_node() {
        return status;
    }
    cli::main().into()
}
