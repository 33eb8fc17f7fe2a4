//! What only Glomers' own crates need. Any version may change it.

pub mod call_log;
pub mod data_files;
pub mod exec_filter;
pub mod folders;
#[cfg(unix)]
pub mod fork_lock;
pub mod frames;
pub mod host;
pub mod losses;
pub mod neighbors;
pub mod plain_path;
pub mod stalls;
pub mod used_files;

use crate::Program;

/// Turns on the refinements that would change the course of an older recording:
///
/// - successive reads of a fine clock differ;
/// - Python finds the bytecode of every module;
/// - a long wait holds its files open, as on Linux, which lets the supervisor stop polling them;
/// - a failed write within a file's length fails with `EIO`;
/// - a container's C library also asks the name server.
#[must_use]
pub fn refined(mut program: Program) -> Program {
    program.network.iter_mut().for_each(|network| network.asks_name_server = network.is_container);
    Program { is_refined: true, ..program }
}
