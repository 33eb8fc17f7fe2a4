//! What the command line needs to know about a cluster file before its first run.

use std::collections::BTreeSet;

use glomers_launcher::ServerCommand;
use glomers_plan::ClusterFile;
use glomers_plan::cluster_file::variables::split_reference;
use glomers_plan::document::Mistake;
use glomers_protocol::NodeId;
use glomers_world::Secrets;

use super::logs::Logs;
use super::{Servers, command};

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

/// The files and folders that Glomers itself reads for these nodes: those of `env-file`, `init` and
/// `volumes`. Their paths are as written, so a relative one starts at the cluster file.
pub fn input_files(file: &ClusterFile, nodes: &[NodeId]) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    let Ok(servers) = Servers::with_logs(file, nodes, Logs::default()) else { return paths };
    for (environment, _) in servers.environments() {
        paths.extend(environment.files.into_iter().map(|(path, _)| path));
    }
    for role in &servers.definition.roles {
        paths.extend(role.init.iter().cloned());
    }
    for (path, _) in &servers.definition.volumes {
        paths.insert(path.trim_start_matches("{here}/").to_owned());
    }
    paths
}

/// The credentials in the variables of these nodes.
pub fn secrets(file: &ClusterFile, nodes: &[NodeId]) -> Secrets {
    let servers = Servers::with_logs(file, nodes, Logs::default());
    servers.map(|servers| servers.secrets()).unwrap_or_default()
}

/// The key `build` of a test.
#[derive(Debug)]
pub struct Build {
    /// Its command, which has none of the `withheld` variables.
    pub command: ServerCommand,
    /// The variables that come from an env file, or refer to one. They may lead to a real server.
    pub withheld: Vec<(String, String)>,
    /// The test's `files`, as paths and texts.
    pub files: Vec<(String, String)>,
}

/// What must run on the real machine before [`check`](super::check), if anything.
///
/// # Errors
/// The first mistake in the file or in that command.
pub fn build(file: &ClusterFile) -> Result<Option<Build>, Mistake> {
    let Some(nodes) = &file.require_definition()?.nodes else { return Ok(None) };
    let servers = Servers::with_logs(file, nodes, Logs::default())?;
    let definition = &servers.definition;
    let test = servers.hosts.len() - 1;
    let Some(task) = &definition.role_of(test).build else { return Ok(None) };

    let scope = servers.scope(test);
    let mut command = command::of_task(file, definition, "build", task, scope)?;
    // A value of `env` that still reads as it was written has nothing from an env file.
    let written = &task.environment.variables;
    let is_withheld = |(name, value): &mut (String, String)| {
        written.get(name).is_none_or(|written| written.text(scope) != *value)
    };
    let withheld = command.variables.extract_if(.., is_withheld).collect();

    let files = definition.files_on(test).map(|(name, text)| (name.clone(), text.text(scope)));
    Ok(Some(Build { command, withheld, files: files.collect() }))
}

/// The names of the variables that a file gives any of its hosts.
pub fn variable_names(file: &ClusterFile, nodes: &[NodeId]) -> BTreeSet<String> {
    let servers = Servers::with_logs(file, nodes, Logs::default());
    servers.iter().flat_map(Servers::variables).map(|(name, _)| name).collect()
}
