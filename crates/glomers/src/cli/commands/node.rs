//! The command that runs a bundled node, which is built into this program.

use std::env;
use std::ffi::OsString;
use std::process::ExitCode;

use clap::Args;
use clap::builder::PossibleValuesParser;
use glomers_store::run_directory::manifest::NodeProgram;

use crate::cli::ExitStatus;
use crate::execution::bundled::{self, NODES};

/// Runs a bundled node, if this process was started as one. Called before anything else, because a
/// node reads no `glomers.toml` and sets up its own logging.
pub(crate) fn run() -> Option<ExitCode> {
    let mut arguments = env::args_os().skip(1);
    let (command, name) = (arguments.next()?, arguments.next()?);
    if command == NodeProgram::BUILT_IN {
        bundled::run(name.to_str()?, arguments.collect())
    } else {
        None
    }
}

/// The options of `glomers node`.
#[derive(Debug, Args)]
pub(crate) struct NodeArguments {
    /// Name of the bundled node.
    #[arg(value_parser = PossibleValuesParser::new(NODES.map(|(name, _)| name)))]
    name: String,

    /// Arguments for the node.
    #[arg(value_name = "ARGUMENTS", trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

impl NodeArguments {
    /// Runs the node if [`run`] was not called, as in a program that calls
    /// [`cli::main`](crate::cli::main) itself.
    pub(crate) fn run(self) -> ExitStatus {
        match bundled::run(&self.name, self.arguments) {
            Some(code) if code == ExitCode::SUCCESS => ExitStatus::Valid,
            Some(code) if code != ExitStatus::BadArguments.into() => ExitStatus::Invalid,
            _ => ExitStatus::BadArguments,
        }
    }
}
