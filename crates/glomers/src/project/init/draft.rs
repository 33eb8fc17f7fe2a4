//! A cluster file that is still being tried.

use std::collections::{BTreeSet, VecDeque};
use std::path::PathBuf;
use std::rc::Rc;

use super::call::Arguments;
use super::hosts::{Host, host_name};
use super::migrations::Migration;
use super::origin::Origins;
use super::variables::Environment;
use crate::project::runners::Runner;

/// The servers and the test of a project. See [`Draft::files`] for its text.
#[derive(Debug, Clone)]
pub(crate) struct Draft {
    pub(super) servers: Servers,
    pub(super) runner: &'static Runner,
    pub(super) directory: PathBuf,
    pub(super) arguments: Arguments,
    pub(super) environment: Environment,
    /// The command that copies the files which the tests expect.
    pub(super) prepare: Option<String>,
    /// The same with the scripts that the project's command runs before the tests.
    pub(super) further_preparation: Option<String>,
    /// The values for `tests`, the most promising first.
    pub(crate) candidates: Vec<String>,
    pub(crate) tests: Vec<String>,
    /// Whether the tests pass on their own leftovers.
    pub(crate) repeats: bool,
    /// What to do about containers, if the tests may start any.
    pub(crate) container_advice: Option<String>,
    pub(super) repairs: Repairs,

    /// The parts that were not observed, each with its source.
    pub(crate) guesses: Vec<String>,
    /// What it leaves out, each with the reason.
    pub(crate) omissions: Vec<String>,
    /// Whether `init` has tried it to the end.
    pub(crate) is_finished: bool,
}

/// The part of a cluster file that precedes its test.
#[derive(Debug, Clone)]
pub(super) struct Servers {
    /// The directory of the cluster file.
    pub(super) root: PathBuf,
    /// The files that the hosts are from, in words.
    pub(super) source: String,
    pub(super) hosts: Vec<Host>,
    pub(super) origins: Rc<Origins>,
}

/// The repairs that a draft has had, and those that are left.
#[derive(Debug, Clone, Default)]
pub(super) struct Repairs {
    /// The current migration, with the index of the host that has missed a table.
    pub(super) migration: Option<(Migration, usize)>,
    untried_migrations: VecDeque<Migration>,
    /// The values that repairs have given to variables.
    tried_names: BTreeSet<(String, String)>,
    is_renamed: bool,
}

impl Repairs {
    pub(super) fn new(migrations: Vec<Migration>) -> Self {
        Self { untried_migrations: migrations.into(), ..Self::default() }
    }
}

impl Draft {
    pub(crate) fn runner(&self) -> &str {
        &self.runner.name
    }

    pub(crate) fn host_names(&self) -> impl Iterator<Item = &str> {
        self.servers.hosts.iter().map(|host| host.name.as_str())
    }

    /// The same draft with only the options that are known to work, if it has any others.
    pub(crate) fn without_unknown_options(&self) -> Option<Self> {
        let mut draft = self.clone();
        let mut names = std::mem::take(&mut draft.arguments.unknown);
        names.retain(|word| word.starts_with('-'));
        for name in names.iter().filter_map(|word| word.split('=').next()) {
            draft.omissions.push(format!("the option {name}: the tests fail with such options"));
        }
        (!names.is_empty()).then_some(draft)
    }

    /// Adds what the report of a failed run misses. Returns the change in words, or `None` if
    /// nothing is left to try.
    pub(crate) fn repair(&mut self, report: &str) -> Option<String> {
        let repairs = [Self::add_data, Self::add_port, Self::rename_host, Self::configure_client];
        repairs.iter().find_map(|repair| repair(self, report))
    }

    /// A client's defaults, a Unix socket and the name of the user, don't work on a host.
    fn configure_client(&mut self, report: &str) -> Option<String> {
        let is_missed =
            |it: &&Host| it.server.unconfigured_client.iter().any(|name| report.contains(name));
        let host = self.servers.hosts.iter().find(is_missed)?;
        let mut missing = host.server.client_variables.clone();
        missing.retain(|name, _| !self.environment.variables.contains_key(name));
        let change = Vec::from_iter(missing.iter().map(|(name, it)| format!("{name} = {it}")));
        self.environment.variables.extend(missing);
        (!change.is_empty()).then(|| change.join(" and "))
    }

    /// A project moves a port slightly, as to 5433, or adds a digit, as in 15432.
    fn add_port(&mut self, report: &str) -> Option<String> {
        let text = report.lines().find_map(|line| capture("that, localhost:* refused", line))?;
        let port: u16 = text.parse().ok()?;
        if self.servers.hosts.iter().flat_map(|host| &host.ports).any(|(taken, _)| *taken == port) {
            return None;
        }
        let is_like = |usual: u16| usual.abs_diff(port) < 10 || text.contains(&usual.to_string());
        let host = self.servers.hosts.iter_mut().find(|host| is_like(host.server.port))?;
        host.ports.push((port, host.server.port));
        Some(format!("{} at localhost:{port}", host.name))
    }

    /// Only a single host is renamed, and only once.
    fn rename_host(&mut self, report: &str) -> Option<String> {
        let name = capture("looked up the name `*`", report).filter(|it| **it == host_name(it))?;
        let [host] = &mut self.servers.hosts[..] else { return None };
        if std::mem::replace(&mut self.repairs.is_renamed, true) {
            return None;
        }
        name.clone_into(&mut host.name);
        Some(format!("the host's name {name}"))
    }

    /// Adds a missing user, database or schema.
    fn add_data(&mut self, report: &str) -> Option<String> {
        for index in 0..self.servers.hosts.len() {
            let host = &mut self.servers.hosts[index];
            let opening = format!("{} returned an error", host.name);
            for error in report.lines().filter(|line| line.contains(&opening)) {
                for (pattern, variable) in &host.server.missing_names {
                    if let Some(name) = capture(pattern, error)
                        && self.repairs.tried_names.insert((variable.clone(), name.to_owned()))
                    {
                        host.variables.insert(variable.clone(), name.to_owned());
                        return Some(format!("{variable} = {name}"));
                    }
                }
                if host.server.missing_table.iter().any(|it| capture(it, error).is_some()) {
                    return self.next_migration(index);
                }
            }
        }
        None
    }

    /// Like [`repair`](Self::repair), if the current migration could not be run.
    pub(crate) fn replace_migration(&mut self) -> Option<String> {
        let (_, host) = self.repairs.migration.as_ref()?;
        self.next_migration(*host)
    }

    fn next_migration(&mut self, host: usize) -> Option<String> {
        let migration = self.repairs.untried_migrations.pop_front()?;
        let change = match &migration {
            Migration::Command(line) => format!("the migration `{line}`"),
            Migration::Scripts(pattern) => format!("the schema in {pattern}"),
        };
        self.repairs.migration = Some((migration, host));
        Some(change)
    }
}

/// What the `*` of a pattern stands for, if a text has the pattern.
fn capture<'a>(pattern: &str, text: &'a str) -> Option<&'a str> {
    let (before, after) = pattern.split_once('*')?;
    Some(text.split_once(before)?.1.split_once(after)?.0)
}
