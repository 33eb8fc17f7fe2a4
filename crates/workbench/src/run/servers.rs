//! Runs the real servers of a [`ClusterFile`], and their clients.
//!
//! Each node is one process tree. Its first process is a *launcher*, which the run's
//! [`Specification`](super::cluster::Specification) names, and which gets one more argument per
//! server: a [`ServerCommand`] as JSON. The launcher starts the servers, and copies each line that
//! they print to its own output, after `[NAME] `. Its own lines are [`Announcement`]s. When a
//! server ends, the launcher ends with the same status.
//!
//! Before the first run, [`check`] validates the file, and [`prepare`] runs its `prepare` commands.
//!
//! - `command`: a command of the file, resolved for one node;
//! - `logs`: the recent lines of each server;
//! - `readiness`: waits until the servers are ready;
//! - `exit`: describes a server or client that has exited;
//! - `preparation`: runs the `prepare` commands.

mod command;
pub(crate) mod exit;
mod logs;
mod preparation;
mod readiness;

use std::path::Path;
use std::{fs, io};

use glomers_node::{CrashLoss, Time};
use glomers_protocol::NodeId;
use glomers_world::{ExitReport, HostIndex, HostSpec, ProcessSpec, SpawnError, World};

pub use self::command::ServerCommand;
pub use self::logs::Announcement;
use self::logs::Logs;
pub use self::preparation::{PrepareError, prepare, prepare_at};
pub(crate) use self::readiness::{Progress, Readiness};
use crate::plan::ClusterFile;
use crate::plan::cluster_file::definition::Definition;
use crate::plan::cluster_file::template::Scope;
use crate::plan::document::Mistake;

/// Checks a cluster file, and that the programs that it runs on these nodes exist.
///
/// # Errors
/// The first mistake in the file.
///
/// # Panics
/// If there are more nodes than a [`CheckedPlan`](super::CheckedPlan) with a cluster may have.
pub fn check(file: &ClusterFile, nodes: &[NodeId]) -> Result<(), Mistake> {
    let definition = file.parse()?;
    command::preparations(file, &definition)?;
    for index in 0..nodes.len() {
        let scope = Scope { nodes, index, here: file.directory() };
        command::servers(file, &definition, scope)?;
        command::client(file, &definition, scope)?;
    }
    Ok(())
}

/// The servers of one run.
pub(crate) struct Servers {
    file: ClusterFile,
    definition: Definition,
    nodes: Vec<NodeId>,
    logs: Logs,
}

impl Servers {
    /// Starts to follow the logs of `world`.
    pub(crate) fn new(
        file: &ClusterFile,
        nodes: &[NodeId],
        world: &mut World,
    ) -> Result<Self, SpawnError> {
        let definition = file.parse().map_err(|mistake| spawn_error(&nodes[0], file, &mistake))?;
        Ok(Self { file: file.clone(), definition, nodes: nodes.to_vec(), logs: Logs::of(world) })
    }

    /// Starts the servers of a node. If its directory doesn't exist yet, it is created with the
    /// node's initial files.
    pub(crate) fn start_node(
        &self,
        world: &mut World,
        index: usize,
        launcher: ProcessSpec,
        kill_loss: CrashLoss,
    ) -> Result<HostIndex, SpawnError> {
        let node = &self.nodes[index];
        let mut commands = command::servers(&self.file, &self.definition, self.scope(index))
            .map_err(|mistake| spawn_error(node, &self.file, &mistake))?;
        if self.logs.has(node) {
            // Only the first start is awaited.
            commands.iter_mut().for_each(|command| command.probe = None);
        }
        if !launcher.directory.exists() {
            self.write_files(index, &launcher.directory)
                .map_err(|source| SpawnError::System { node: node.clone(), source })?;
        }
        self.logs.clear(node);
        world.add_machine(node.clone(), &command::launch(launcher, &commands), kill_loss)
    }

    /// Starts the client of a node, in the directory and with the log of `spec`.
    pub(crate) fn start_client(
        &self,
        world: &mut World,
        index: usize,
        spec: ProcessSpec,
    ) -> Result<HostIndex, SpawnError> {
        let node = &self.nodes[index];
        let ServerCommand { program, arguments, variables, .. } =
            command::client(&self.file, &self.definition, self.scope(index))
                .map_err(|mistake| spawn_error(node, &self.file, &mistake))?;
        let mut spec = HostSpec::new(ProcessSpec { program, arguments, ..spec });
        spec.variables = variables;
        world.add_machine_client(node, &spec)
    }

    /// The conditions under which the servers are ready. Call it before they first run.
    pub(crate) fn readiness(&self, now: Time) -> Readiness {
        let scopes = (0..self.nodes.len()).map(|index| self.scope(index));
        Readiness::new(&self.definition, scopes, &self.logs, now)
    }

    /// Limits the log in the report of a node's exit to the server that has ended.
    pub(crate) fn attribute(&self, exit: &mut ExitReport) {
        exit::attribute(exit, &self.logs);
    }

    fn scope(&self, index: usize) -> Scope<'_> {
        Scope { nodes: &self.nodes, index, here: self.file.directory() }
    }

    fn write_files(&self, index: usize, directory: &Path) -> io::Result<()> {
        fs::create_dir_all(directory)?;
        if let Some(image) = &self.file.image {
            image.write(directory)?;
        } else if self.definition.servers.iter().any(|server| server.prepare.is_some()) {
            return Err(io::Error::other("the cluster file's `prepare` commands have not run"));
        }
        let servers = self.definition.servers_on(index);
        for (name, text) in servers.flat_map(|(_, _, settings)| &settings.files) {
            let path = directory.join(name);
            fs::create_dir_all(path.parent().unwrap_or(directory))
                .and_then(|()| fs::write(&path, text.text(self.scope(index))))
                .map_err(|error| io::Error::other(format!("can't write {name:?}: {error}")))?;
        }
        Ok(())
    }
}

fn spawn_error(node: &NodeId, file: &ClusterFile, mistake: &Mistake) -> SpawnError {
    let source = io::Error::other(format!("{}, {mistake}", file.path.display()));
    SpawnError::System { node: node.clone(), source }
}
