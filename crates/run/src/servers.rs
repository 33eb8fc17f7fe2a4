//! Runs the real servers of a [`ClusterFile`], and their clients or test.
//!
//! Each node is one process tree. Its first process is a [launcher](glomers_launcher), which the
//! run's [`Specification`](crate::cluster::Specification) names.
//!
//! Before the first run, [`check`] validates the file, and `preparation` runs its `prepare`
//! commands.
//!
//! - `command`: a command of the file, resolved for one node;
//! - `folders`: what a host shares with the real machine;
//! - `logs`: the recent lines of each server;
//! - `readiness`: the order in which the roles start;
//! - `exit`: describes a server or client that has exited;
//! - `inspection`: its credentials, its variables and its build;
//! - `preparation`: runs the commands `prepare` and `migrate`.

pub(crate) mod command;
pub mod exit;
pub mod folders;
pub mod inspection;
mod logs;
pub mod preparation;
mod readiness;

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use glomers_launcher::{RUN, ServerCommand};
use glomers_plan::ClusterFile;
use glomers_plan::cluster_file::TEST;
use glomers_plan::cluster_file::definition::{Definition, Driver, Environment};
use glomers_plan::cluster_file::image::Image;
use glomers_plan::cluster_file::template::Scope;
use glomers_plan::cluster_file::varied::{Assignment, Values, VariedSetting};
use glomers_plan::document::Mistake;
use glomers_plan::test::ROLLBACKS;
use glomers_protocol::NodeId;
use glomers_world::cache::InitialFiles;
use glomers_world::folders::Folders;
use glomers_world::{
    ExitReport, HostIndex, HostSpec, ProcessSpec, Secrets, SpawnError, TcpOptions, World,
};
use serde_json::json;

use self::logs::Logs;
pub use self::preparation::PrepareError;
pub(crate) use self::readiness::{Progress, Readiness};

/// Checks a cluster file, and that the programs that it runs on these nodes exist.
///
/// # Errors
/// The first mistake in the file.
///
/// # Panics
/// If there are more nodes than a [`CheckedPlan`](crate::CheckedPlan) with a cluster may have.
pub fn check(file: &ClusterFile, nodes: &[NodeId]) -> Result<(), Mistake> {
    let mut servers = Servers::with_logs(file, nodes, Logs::default())?;
    let definition = &servers.definition;
    folders::volumes(file, definition)?;
    for role in &definition.roles {
        command::preparations(file, definition, role)?;
    }
    servers.check_commands()?;

    // A varied value may be a part of a program's path.
    for VariedSetting { name, values, .. } in servers.definition.varied.clone() {
        for value in values {
            servers.start_with(&Values::from([(name.clone(), value)]));
            servers.check_commands()?;
        }
    }
    Ok(())
}

/// The servers of one run.
pub(crate) struct Servers {
    file: ClusterFile,
    definition: Arc<Definition>,
    /// The nodes, followed by the test's host if there is one.
    pub(crate) hosts: Vec<NodeId>,
    /// The varied values of each host, for its next start.
    values: Vec<Values>,
    logs: Logs,
    /// The credentials that the logs have as asterisks.
    masked: Secrets,
    /// Whether all roles have become ready. Later starts are not awaited.
    pub(crate) are_ready: bool,
    /// The cases of the test that keep rolling back their transactions.
    pub(crate) rollbacks: Vec<String>,
}

impl Servers {
    /// Starts to follow the logs of `world`.
    pub(crate) fn new(
        file: &ClusterFile,
        nodes: &[NodeId],
        world: &mut World,
    ) -> Result<Self, SpawnError> {
        let mut servers = Self::with_logs(file, nodes, Logs::of(world))
            .map_err(|mistake| spawn_error(&nodes[0], file, &mistake))?;
        let surroundings = world.surroundings();
        (surroundings.secrets, surroundings.aliases) = (servers.secrets(), servers.role_names());
        servers.masked.clone_from(&surroundings.secrets);
        Ok(servers)
    }

    /// Gives all hosts these values.
    pub(crate) fn start_with(&mut self, values: &Values) {
        self.values.fill(values.clone());
    }

    /// Gives a host another value, from its next start on.
    pub(crate) fn change(&mut self, index: usize, Assignment { name, value }: &Assignment) {
        self.values[index].insert(name.clone(), value.clone());
    }

    fn check_commands(&self) -> Result<(), Mistake> {
        for index in 0..self.hosts.len() {
            for is_first_start in [true, false] {
                command::of_host(&self.file, &self.definition, self.scope(index), is_first_start)?;
            }
            self.client_command(index)?;
        }
        Ok(())
    }

    /// Connects its hosts. The test reaches every port at `localhost`.
    pub(crate) fn enable_tcp(&self, mut options: TcpOptions, world: &mut World) {
        if let Driver::Test(test) = &self.definition.driver {
            (options.test, options.localhost) = (Some(TEST.into()), test.localhost.clone());
        }
        world.enable_tcp(options);
        world.publish_ports(self.definition.ports.clone());
    }

    fn secrets(&self) -> Secrets {
        let mut secrets = Secrets::default();
        for (name, value) in self.variables() {
            secrets.add_variable(&name, &value);
        }
        for (name, value) in self.file_variables() {
            if self.file.private_variables.contains(&name) {
                secrets.add_value(&value);
            }
        }
        secrets
    }

    /// The variables in the env files of all commands.
    fn file_variables(&self) -> impl Iterator<Item = (String, String)> {
        let read = |(environment, _)| command::file_variables(&self.file, &environment);
        self.environments().flat_map(read).flatten()
    }

    /// The variables of all commands. [`check`] reports a file that can't be read.
    fn variables(&self) -> impl Iterator<Item = (String, String)> {
        let read = |(environment, scope)| command::variables(&self.file, &environment, scope);
        self.environments().flat_map(read).flatten()
    }

    /// The environment of each command on each host.
    fn environments(&self) -> impl Iterator<Item = (Environment, Scope<'_>)> {
        let definition = &self.definition;
        (0..self.hosts.len()).flat_map(move |index| {
            let servers = definition.servers_on(index).map(|it| it.2.environment.clone());
            let tasks = definition.tasks_on(index).map(|(_, task)| task.environment);
            let clients = definition.clients().map(|clients| clients.task.environment.clone());
            servers.chain(tasks).chain(clients).map(move |it| (it, self.scope(index)))
        })
    }

    /// Since version 4, the name of a role with a `count` stands for all its hosts.
    fn role_names(&self) -> Vec<(String, Ipv4Addr)> {
        let Definition { is_isolated, nodes, machine, .. } = &*self.definition;
        let nodes = nodes.iter().flatten().filter(|_| *is_isolated).enumerate();
        let name = |(index, node): (usize, &NodeId)| {
            let role = &self.definition.role_of(index).servers.first()?.name;
            (node.as_str() != role).then_some((role.clone(), machine.address(index)?))
        };
        nodes.filter_map(name).collect()
    }

    fn with_logs(file: &ClusterFile, nodes: &[NodeId], logs: Logs) -> Result<Self, Mistake> {
        let definition = Arc::clone(file.require_definition()?);
        if definition.nodes.as_ref().is_some_and(|named| named != nodes) {
            return Err(Mistake::new("", 0..0, "the file's hosts are not the nodes of the plan"));
        }
        let test = definition.clients().is_none().then(|| NodeId::from(TEST));
        let hosts = Vec::from_iter(nodes.iter().cloned().chain(test));
        Ok(Self {
            file: file.clone(),
            definition,
            values: vec![Values::new(); hosts.len()],
            hosts,
            logs,
            masked: Secrets::default(),
            are_ready: false,
            rollbacks: Vec::new(),
        })
    }

    /// How to start the launcher of a host now. If its directory doesn't exist yet, it gets the
    /// host's initial files.
    pub(crate) fn prepare_host(
        &self,
        index: usize,
        launcher: ProcessSpec,
    ) -> Result<HostSpec, SpawnError> {
        let (node, scope) = (&self.hosts[index], self.scope(index));
        let mut commands =
            command::of_host(&self.file, &self.definition, scope, !self.logs.has(node))
                .map_err(|mistake| spawn_error(node, &self.file, &mistake))?;
        for command in &mut commands {
            command.probe.take_if(|_| self.are_ready);
            command.is_deployed = true;
            if command.timeout.is_some() {
                command.secrets.clone_from(&self.masked);
            }
            let variable = command.variables.iter_mut().find(|(name, _)| name == ROLLBACKS);
            variable.into_iter().for_each(|(_, list)| *list += &self.rollbacks.join("\n"));
        }
        let is_unprivileged = commands.iter().any(|command| command.is_unprivileged);
        let files = (!launcher.directory.exists()).then(|| self.files(index, is_unprivileged));
        self.logs.clear(node);
        for (server, _, settings) in self.definition.servers_on(index) {
            if let Some(text) = &settings.ready.log {
                let mut text = text.text(scope).into_bytes();
                self.masked.mask(&mut text);
                self.logs.await_text(node, &server.name, String::from_utf8_lossy(&text).into());
            }
        }
        let image = self.file.images.as_ref().map(|all| &all[self.definition.role_index(index)]);
        let mut spec = command::launch(launcher, &commands);
        spec.files = files;
        spec.folders = self.folders(index, &spec, &commands, image)?;
        spec.folders.role = format!("role {}", self.definition.role_index(index));
        Ok(spec)
    }

    /// How to start the client of a server that has one, with the directory and the log of `spec`.
    pub(crate) fn client(&self, server: usize, spec: ProcessSpec) -> Result<HostSpec, SpawnError> {
        let ServerCommand { program, arguments, variables, .. } = self
            .client_command(server)
            .map_err(|mistake| spawn_error(&self.hosts[server], &self.file, &mistake))?
            .expect("the table of hosts comes from the same file");
        let mut spec = HostSpec::new(ProcessSpec { program, arguments, ..spec });
        (spec.variables, spec.folders) = (variables, self.folders(server, &spec, &[], None)?);
        spec.folders.role = format!("client {server}");
        Ok(spec)
    }

    /// The folders of a host or its client. Their volumes exist afterward.
    fn folders(
        &self,
        index: usize,
        spec: &HostSpec,
        commands: &[ServerCommand],
        image: Option<&Image>,
    ) -> Result<Folders, SpawnError> {
        let (Self { file, definition, .. }, node) = (self, &self.hosts[index]);
        let folders = folders::of(file, definition, &spec.process.directory, commands, image)
            .map_err(|mistake| spawn_error(node, file, &mistake))?;
        let prepared = file.images.as_ref().map(|all| &all[definition.roles.len()..]);
        folders::create_volumes(&folders, prepared.unwrap_or_default())
            .map_err(|source| SpawnError::System { node: node.clone(), source })?;
        Ok(folders)
    }

    /// Asks the launcher of a running host for a task, and forgets that task's earlier execution.
    pub(crate) fn start_task(&self, world: &mut World, host: HostIndex, task: &str) {
        self.logs.forget(world.id(host), task);
        world.write_to_console(host, &json!({ "body": { "type": task } }).to_string());
    }

    /// How a task has ended since its host's last start. An error has the task's output.
    pub(crate) fn task_result(&self, node: &NodeId, task: &str) -> Option<Result<(), Vec<String>>> {
        let has_succeeded = self.logs.has_succeeded(node, task)?;
        Some(if has_succeeded { Ok(()) } else { Err(self.logs.lines(node, task)) })
    }

    /// Whether a key `files` gives a host the file at this relative path.
    pub(crate) fn has_initial_file(&self, index: usize, path: &Path) -> bool {
        self.definition.files_on(index).any(|(name, _)| Path::new(name) == path)
    }

    /// Limits the log in the report of a node's exit to the server that has ended.
    pub(crate) fn attribute(&self, exit: &mut ExitReport) {
        exit::attribute(exit, &self.logs);
    }

    fn scope(&self, index: usize) -> Scope<'_> {
        let role = &self.definition.role_of(index).hosts;
        Scope {
            nodes: &self.hosts,
            index,
            role,
            here: self.file.directory(),
            machine: self.definition.machine,
            values: &self.values[index],
        }
    }

    fn client_command(&self, index: usize) -> Result<Option<ServerCommand>, Mistake> {
        let clients = self.definition.clients().filter(|_| self.definition.has_client(index));
        clients
            .map(|it| {
                command::of_task(&self.file, &self.definition, RUN, &it.task, self.scope(index))
            })
            .transpose()
    }

    fn files(&self, index: usize, is_unprivileged: bool) -> InitialFiles {
        let (images, role) = (self.file.images.clone(), self.definition.role_index(index));
        let needs_image = self.definition.servers().any(|server| server.prepare.is_some());
        let texts = self.definition.files_on(index);
        let texts = Vec::from_iter(texts.map(|it| (it.0.clone(), it.1.text(self.scope(index)))));
        // No other images get this address while the closure holds them.
        let name =
            format!("{:?}", (images.as_ref().map(Arc::as_ptr), role, &texts, is_unprivileged));
        InitialFiles::new(name, move |directory| {
            if let Some(images) = &images {
                images[role].write(directory)?;
            } else if needs_image {
                return Err(io::Error::other("the cluster file's `prepare` commands have not run"));
            }
            for (name, text) in &texts {
                write_inside(directory, name.as_ref(), text)
                    .map_err(|error| io::Error::other(format!("can't write {name:?}: {error}")))?;
            }
            if is_unprivileged { folders::give_away(directory) } else { Ok(()) }
        })
    }
}

/// Writes a file below `root`, where `prepare` may have left links. One at the file's own path is
/// replaced, and one that would lead out of `root` is an error.
fn write_inside(root: &Path, name: &Path, text: &str) -> io::Result<()> {
    let root = root.canonicalize()?;
    let mut directory = root.clone();
    for part in name.parent().into_iter().flatten() {
        directory.push(part);
        if directory.symlink_metadata().is_err() {
            fs::create_dir(&directory)?;
        } else if !directory.canonicalize().is_ok_and(|real| real.starts_with(&root)) {
            return Err(io::Error::other(format!(
                "{part:?} is a link that leads out of the host's directory. Make `prepare` copy it \
                 instead"
            )));
        }
    }
    let path = root.join(name);
    if path.is_symlink() {
        fs::remove_file(&path)?;
    }
    fs::write(path, text)
}

/// Refuses to start a host whose directory an earlier program has replaced with a link. Glomers
/// changes the files there, and their owners.
pub(crate) fn require_own_directory(node: &NodeId, spec: &ProcessSpec) -> Result<(), SpawnError> {
    if !spec.directory.is_symlink() {
        return Ok(());
    }
    let source = io::Error::other("it has replaced its own directory with a symbolic link");
    Err(SpawnError::System { node: node.clone(), source })
}

fn spawn_error(node: &NodeId, file: &ClusterFile, mistake: &Mistake) -> SpawnError {
    let source = io::Error::other(format!("{}, {mistake}", file.path.display()));
    SpawnError::System { node: node.clone(), source }
}
