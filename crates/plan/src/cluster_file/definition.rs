//! What a cluster file says about each host. All versions of the format have this model:
//! a file without roles has a single role, whose hosts are the nodes of the plan.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use glomers_check::CompactSort;
use glomers_launcher::CasePlaceholder;
use glomers_protocol::NodeId;
use glomers_world::{MachineModel, PublishedPort};

use super::accepted::Accepted;
use super::template::Template;
use super::varied::VariedSetting;
use crate::document::Mistake;

/// How long a server may take to become ready, unless its file says otherwise.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);
/// The delay of `restart = true`.
pub const RESTART_DELAY: Duration = Duration::from_secs(1);

/// How long a `setup` or operator command or an execution of the test may take, in virtual time.
pub(super) const TASK_TIMEOUT: Duration = Duration::from_secs(300);

/// A parsed cluster file.
#[derive(Debug)]
pub struct Definition {
    /// A text that [`Date::resolve`](crate::Date::resolve) accepts.
    pub(crate) date: Option<String>,
    /// Hosts are containers since version 3.
    pub machine: MachineModel,
    /// Whether all that a host writes is its own, as since version 4.
    pub is_isolated: bool,
    /// The folders that the hosts of a run share all the same, with their positions in the file.
    pub volumes: Vec<(String, Range<usize>)>,
    /// The keys `ports`.
    pub ports: Vec<PublishedPort>,
    /// The nodes, role by role. `None` if the plan chooses them.
    pub nodes: Option<Vec<NodeId>>,
    /// In the order of the file. A test is the last role, and its host follows the nodes.
    pub roles: Vec<Role>,
    pub driver: Driver,
    /// The keys `vary`, in the order of the file.
    pub varied: Vec<VariedSetting>,
}

/// Hosts that run the same programs: a table `[host.NAME]`, or `[test]`.
#[derive(Debug, Default)]
pub struct Role {
    /// Whether a sweep spares it power failures.
    pub(crate) is_volatile: bool,
    /// Whether it is built in or has a `state`, and so runs during the test's [`MIGRATE`].
    pub is_store: bool,
    /// Whether it has the key `builtin`.
    pub is_built_in: bool,
    /// The indices of its hosts. The range may extend beyond the last node.
    pub hosts: Range<usize>,
    pub servers: Vec<Server>,
    /// The programs that run on request, by names such as [`SETUP`] and `run`.
    pub tasks: BTreeMap<&'static str, Task>,
    /// The patterns of the tables or keys that the `state` of a built-in server leaves out.
    pub(crate) excluded_data: Vec<String>,
    /// The files that the `prepare` of a built-in server needs, relative to the cluster file.
    pub init: Vec<String>,
    /// The keys `build`, `prepare` and `files` of a test. A server has its own.
    pub build: Option<Task>,
    pub prepare: Option<Task>,
    pub(crate) files: Templates,
    /// The keys `operator.NAME`, in the order of the file.
    pub(crate) operator: Vec<(String, Command)>,
    /// The indices of the roles that must be ready before it starts.
    pub needs: Vec<usize>,
    /// How long after an exit a host is restarted. `None` if an exit is a failure.
    pub restart: Option<Duration>,
    pub(crate) faults: Faults,
}

/// The task that runs once, when the servers of its role are ready.
pub const SETUP: &str = "setup";
/// The task that runs before the first run, and whose changes of the stores are kept.
pub const MIGRATE: &str = "migrate";

/// A store that reads its clock for each record takes virtual time, like any loop that does so.
pub const STATE_TIMEOUT: Duration = Duration::from_secs(300);

/// The task of an operator command.
pub fn operator_task(command: &str) -> String {
    format!("operator.{command}")
}

/// What sends requests to the servers.
#[derive(Debug)]
pub enum Driver {
    Clients(Clients),
    Test(TestOptions),
}

/// The table `[client]`.
#[derive(Debug)]
pub struct Clients {
    pub task: Task,
    /// The indices of the roles whose hosts get a client.
    pub(crate) roles: Vec<usize>,
    pub(crate) faults: Faults,
}

/// The keys of `[test]` that shape its workload.
#[derive(Debug, Clone, Default)]
pub struct TestOptions {
    pub timeout: Duration,
    pub has_check: bool,
    /// Whether `run` may fail under faults.
    pub allows_failure: bool,
    /// The texts of `allow-failure`, which don't apply to the check.
    pub allowed: Vec<Accepted>,
    pub accepted: Vec<Accepted>,
    /// That of the cluster file.
    pub directory: PathBuf,
    /// The key `results`.
    pub results: Option<String>,
    /// Whether it has the task `case`.
    pub selects_cases: bool,
    /// The placeholders of that task.
    pub case_placeholders: Vec<CasePlaceholder>,
    /// Whether `run` is executed only once in a run.
    pub runs_once: bool,
    /// The hosts that `localhost` prefers, if several listen on a port.
    pub localhost: Vec<NodeId>,
    /// The key `test-code`: files and folders, relative to the cluster file.
    pub test_code: Vec<String>,
    /// Whether the test has the variable [`ROLLBACKS`](crate::test::ROLLBACKS), and it is empty.
    pub commits: bool,
}

/// A program other than a server.
#[derive(Debug, Clone)]
pub struct Task {
    pub run: Command,
    pub environment: Environment,
    pub is_unprivileged: bool,
    /// How long it may run.
    pub timeout: Option<Duration>,
}

/// The keys `env`, `env-file` and `directory`.
#[derive(Debug, Clone, Default)]
pub struct Environment {
    pub variables: Templates,
    /// The paths of files with further variables, with their positions in the cluster file.
    pub files: Vec<(String, Range<usize>)>,
    /// The working directory, with its position in the file. The default is the host's own.
    pub directory: Option<(Template, Range<usize>)>,
}

/// The random faults that may choose a host.
#[derive(Debug, Clone, Default)]
pub enum Faults {
    #[default]
    All,
    /// Their names, with their positions in the file.
    Only(Vec<(String, Range<usize>)>),
}

impl Faults {
    pub fn allow(&self, fault: &str) -> bool {
        matches!(self, Self::All) || self.listed().iter().any(|(name, _)| name == fault)
    }

    pub(super) fn listed(&self) -> &[(String, Range<usize>)] {
        match self {
            Self::All => &[],
            Self::Only(names) => names,
        }
    }
}

/// Files or environment variables, by name.
pub(crate) type Templates = BTreeMap<String, Template>;

/// A program that runs for as long as its host.
#[derive(Debug)]
pub struct Server {
    pub name: String,
    pub prepare: Option<Command>,
    /// Whether it must not run as root.
    pub is_unprivileged: bool,
    /// Whether it has overrides for the first node of its role.
    pub(crate) has_overrides: bool,
    /// Its settings on that node, with the overrides applied.
    pub first: Settings,
    /// Its settings on the other nodes.
    pub others: Settings,
}

/// The settings of a server that may differ on the first node.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// `None` if the server does not run on these nodes.
    pub(crate) run: Option<Command>,
    /// Replaces `run` at the node's first start.
    pub bootstrap: Option<Command>,
    pub(crate) files: Templates,
    pub environment: Environment,
    pub ready: Ready,
}

impl Settings {
    /// The texts that are expanded again for each start of the server.
    pub(super) fn of_start(&self) -> impl Iterator<Item = &Template> {
        let commands = self.run.iter().chain(&self.bootstrap).map(|command| &command.line);
        let directory = self.environment.directory.iter().map(|(path, _)| path);
        commands.chain(self.environment.variables.values()).chain(directory)
    }
}

/// A command line, with its position in the file.
#[derive(Debug, Clone)]
pub struct Command {
    pub line: Template,
    pub span: Range<usize>,
    /// Its first `#` comment, whose words are arguments like any others.
    pub(super) comment: Option<Mistake>,
    /// Its first word that may be meant for a shell.
    pub(super) warning: Option<Mistake>,
}

/// When a server is ready.
#[derive(Debug, Clone)]
pub struct Ready {
    /// A text that a line of its log must contain.
    pub log: Option<Template>,
    /// A port on which its node must listen.
    pub port: Option<u16>,
    /// How long to wait once `log` and `port` are satisfied.
    pub after: Duration,
    /// How long `log` and `port` may take.
    pub timeout: Duration,
}

impl Default for Ready {
    fn default() -> Self {
        Self { log: None, port: None, after: Duration::ZERO, timeout: DEFAULT_TIMEOUT }
    }
}

impl Definition {
    /// Every command once, in the order of the file.
    pub(super) fn commands(&self) -> Vec<&Command> {
        let of_servers = self.servers().flat_map(|Server { prepare, first, others, .. }| {
            [prepare, &first.run, &first.bootstrap, &others.run, &others.bootstrap]
        });
        let tasks = self.roles.iter().flat_map(|Role { tasks, build, prepare, .. }| {
            tasks.values().chain(build).chain(prepare)
        });
        let tasks = tasks.chain(self.clients().map(|clients| &clients.task));
        let mut commands: Vec<&Command> =
            of_servers.flatten().chain(tasks.map(|task| &task.run)).collect();
        commands.extend(self.roles.iter().flat_map(|role| &role.operator).map(|(_, run)| run));
        commands.compact_sort_by_key(|command| command.span.start);
        commands.dedup_by_key(|command| command.span.start);
        commands
    }

    pub fn servers(&self) -> impl Iterator<Item = &Server> {
        self.roles.iter().flat_map(|role| &role.servers)
    }

    pub fn clients(&self) -> Option<&Clients> {
        match &self.driver {
            Driver::Clients(clients) => Some(clients),
            Driver::Test(_) => None,
        }
    }

    /// Whether the node with this index gets a client.
    pub fn has_client(&self, index: usize) -> bool {
        self.clients().is_some_and(|clients| clients.roles.contains(&self.role_index(index)))
    }

    /// The role of the host with this index.
    pub fn role_of(&self, index: usize) -> &Role {
        &self.roles[self.role_index(index)]
    }

    pub fn role_index(&self, host: usize) -> usize {
        self.roles.partition_point(|role| role.hosts.start <= host) - 1
    }

    /// The tasks of the host with this index, with their names.
    pub fn tasks_on(&self, index: usize) -> impl Iterator<Item = (String, Task)> {
        let role = self.role_of(index);
        let of_operator = role.operator.iter().map(move |(name, run)| {
            let Server { first, others, is_unprivileged, .. } = &role.servers[0];
            let settings = if index == role.hosts.start { first } else { others };
            let task = Task {
                run: run.clone(),
                environment: settings.environment.clone(),
                is_unprivileged: *is_unprivileged,
                timeout: Some(TASK_TIMEOUT),
            };
            (operator_task(name), task)
        });
        role.tasks.iter().map(|(name, task)| ((*name).to_owned(), task.clone())).chain(of_operator)
    }

    /// The keys `files` of the host with this index.
    pub fn files_on(&self, index: usize) -> impl Iterator<Item = (&String, &Template)> {
        let of_servers = self.servers_on(index).flat_map(|(.., settings)| &settings.files);
        of_servers.chain(&self.role_of(index).files)
    }

    /// The servers that run on the node with this index.
    pub fn servers_on(&self, index: usize) -> impl Iterator<Item = (&Server, &Command, &Settings)> {
        let role = self.role_of(index);
        role.servers.iter().filter_map(move |server| {
            let settings = if index == role.hosts.start { &server.first } else { &server.others };
            Some((server, settings.run.as_ref()?, settings))
        })
    }
}
