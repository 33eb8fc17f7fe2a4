//! What the command line needs to know about a cluster file before its first run.

use std::collections::BTreeSet;

use glomers_protocol::NodeId;
use glomers_world::internal::Secrets;

use super::Servers;
use super::command::{self, ServerCommand};
use super::logs::Logs;
use crate::plan::ClusterFile;
use crate::plan::cluster_file::variables::split_reference;
use crate::plan::document::Mistake;

/// The credentials that the keys `env` of a file have for these nodes.
pub fn written_secrets(file: &ClusterFile, nodes: &[NodeId]) -> Secrets {
    let mut secrets = Secrets::default();
    let Ok(servers) = Servers::with_logs(file, nodes, Logs::default()) else { return secrets };
    for (environment, scope) in servers.environments() {
        for (name, value) in &environment.variables {
            let value = value.text(scope);
            if environment.files.is_empty() || split_reference(&value).is_none() {
                secrets.add_variable(name, &value);
            }
        }
    }
    secrets
}

/// The names and values in the env files of these nodes.
pub fn file_variables(file: &ClusterFile, nodes: &[NodeId]) -> BTreeSet<(String, String)> {
    let servers = Servers::with_logs(file, nodes, Logs::default());
    servers.iter().flat_map(Servers::file_variables).collect()
}

/// The credentials in the variables of these nodes.
pub fn secrets(file: &ClusterFile, nodes: &[NodeId]) -> Secrets {
    let servers = Servers::with_logs(file, nodes, Logs::default());
    servers.map(|servers| servers.secrets()).unwrap_or_default()
}

/// The key `build` of a test.
#[derive(Debug)]
pub struct Build {
    /// Its command.
    pub command: ServerCommand,
    /// The test's `files`, as paths and texts.
    pub files: Vec<(String, String)>,
}

/// What must run on the real machine before [`check`](super::check), if anything.
///
/// # Errors
/// The first mistake in the file or in that command.
pub fn build(file: &ClusterFile) -> Result<Option<Build>, Mistake> {
    let Some(nodes) = file.parse()?.nodes else { return Ok(None) };
    let servers = Servers::with_logs(file, &nodes, Logs::default())?;
    let definition = &servers.definition;
    let test = servers.hosts.len() - 1;
    let Some(task) = &definition.role_of(test).build else { return Ok(None) };

    let scope = servers.scope(test);
    let command = command::of_task(file, definition, "build", task, scope)?;
    let files = definition.files_on(test).map(|(name, text)| (name.clone(), text.text(scope)));
    Ok(Some(Build { command, files: files.collect() }))
}

/// The names of the variables that a file gives any of its hosts.
pub fn variable_names(file: &ClusterFile, nodes: &[NodeId]) -> BTreeSet<String> {
    let servers = Servers::with_logs(file, nodes, Logs::default());
    servers.iter().flat_map(Servers::variables).map(|(name, _)| name).collect()
}
