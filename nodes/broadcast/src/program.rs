//! The node on stdin and stdout.

use std::ffi::OsString;
use std::process::ExitCode;

use crate::{BroadcastServer, Settings};

/// Runs the node with a program's arguments, which are those of [`Settings::from_arguments`].
pub fn run<S: Into<OsString>>(arguments: impl IntoIterator<Item = S>) -> ExitCode {
    match Settings::from_arguments(arguments) {
        Ok(settings) => glomers_node::run(move |node| BroadcastServer::router(node, settings)),
        Err(error) => refuse(&error),
    }
}

#[expect(clippy::print_stderr, reason = "logging has not started yet")]
fn refuse(error: &lexopt::Error) -> ExitCode {
    eprintln!("broadcast: {error}");
    ExitCode::from(254)
}
