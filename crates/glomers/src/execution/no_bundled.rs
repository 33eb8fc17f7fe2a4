//! Replaces `bundled` in a build without the bundled nodes.

use std::path::Path;

use glomers_run::cluster::StartStepped;
use glomers_store::run_directory::manifest::NodeProgram;

pub(crate) fn start(_: &NodeProgram, _logs: &Path) -> Option<StartStepped> {
    None
}
