//! The bundled nodes. An installed program has them built in, so they are always available:
//! `glomers node echo` is the echo node. A build without the feature `nodes` looks for their
//! executables next to its own, where cargo puts them.

use std::path::{Path, PathBuf};

use glomers_platform::system;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_workloads::challenges;

use crate::cli::error::CliError;

/// The directory of the bundled nodes if they are not built in: `nodes` next to this program, or
/// else the program's own directory.
pub(crate) fn directory() -> Option<PathBuf> {
    let program = system::this_program().ok()?;
    let beside = program.parent()?;
    let released = beside.join("nodes");
    Some(if released.is_dir() { released } else { beside.to_owned() })
}

/// Whether a program, by its absolute path, is one of the bundled nodes in a directory.
pub(crate) fn is_one(program: &Path, directory: &Path) -> bool {
    let directory = system::canonical(directory).unwrap_or_else(|_| directory.to_owned());
    challenges::course().any(|challenge| program == directory.join(challenge.node))
}

/// A program with other arguments. A built-in node keeps the two that select it.
pub(crate) fn with_arguments(mut program: NodeProgram, arguments: &[String]) -> NodeProgram {
    program.arguments.truncate(if program.is_built_in() { 2 } else { 0 });
    program.arguments.extend_from_slice(arguments);
    program
}

/// The program for a bundled node: the executable `name` in `directory`, or this program itself if
/// `directory` is `None`.
///
/// # Errors
/// If there is no such program; the error says how to build it.
pub(crate) fn program(name: &str, directory: Option<&Path>) -> Result<NodeProgram, CliError> {
    #[cfg(feature = "nodes")]
    if let (None, Ok(program)) = (directory, system::this_program()) {
        let arguments = vec![NodeProgram::BUILT_IN.to_owned(), name.to_owned()];
        return Ok(NodeProgram { program, arguments, is_bundled: true });
    }
    let directory = directory.map(Path::to_owned).or_else(self::directory).unwrap_or_default();
    let program = directory.join(name);
    if let (true, Ok(program)) = (program.is_file(), system::canonical(&program)) {
        return Ok(NodeProgram { program, arguments: Vec::new(), is_bundled: true });
    }
    Err(CliError::Program {
        problem: "this bundled node has not been built".to_owned(),
        path: program,
        advice: format!(
            "Pass your own node with --bin, or build this one with `make build MODULE={name}`."
        ),
    })
}
