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

use self::exec_filter::ExecFilter;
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

/// Turns on the [log](call_log) of a program's calls. The run is the same, but slower.
#[must_use]
pub fn with_call_log(program: Program) -> Program {
    Program { logs_calls: true, ..program }
}

/// Sets the filter for the programs that its processes execute.
#[must_use]
pub fn with_exec_filter(program: Program, exec_filter: Option<ExecFilter>) -> Program {
    Program { exec_filter, ..program }
}

/// Makes the supervisor interrupt a program at random moments, to test that this changes nothing.
#[must_use]
pub fn with_random_nudges(program: Program) -> Program {
    Program { has_random_nudges: true, ..program }
}
