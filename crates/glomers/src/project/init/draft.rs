//! A cluster file that is still being tried.

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use glomers_workbench::internal::{CONTAINER_ADVICE, Variables};

use super::hosts::{Host, host_name};
use super::migrations::Migration;
use super::suite::Suite;
use crate::project::paths;

/// Its `Display` is the text of the file. Paths start there.
#[derive(Debug, Clone)]
pub(crate) struct Draft {
    /// The files that its hosts are from, in words.
    pub(crate) source: String,
    pub(super) hosts: Vec<Host>,

    pub(crate) runner: String,
    pub(super) directory: String,
    pub(super) arguments: Vec<String>,
    pub(super) variables: Variables,
    pub(super) env_files: Vec<String>,
    /// The values for `tests`, the most promising first.
    pub(crate) candidates: Vec<String>,
    pub(crate) tests: Vec<String>,
    /// Whether the tests pass on their own leftovers.
    pub(crate) repeats: bool,
    /// What to do about containers, if the tests may start any.
    pub(crate) container_advice: Option<String>,

    /// The current migration, with the index of the host that has missed a table.
    pub(super) migration: Option<(Migration, usize)>,
    untried_migrations: VecDeque<Migration>,
    /// The values that repairs have given to variables.
    tried_names: BTreeSet<(String, String)>,
    is_renamed: bool,
    /// What it leaves out, each with the reason.
    pub(crate) omissions: Vec<String>,
}

/// The parts of a draft that don't come from its suite.
pub(super) struct Surroundings {
    pub(super) source: String,
    pub(super) hosts: Vec<Host>,
    pub(super) variables: Variables,
    pub(super) env_files: Vec<PathBuf>,
    pub(super) migrations: Vec<Migration>,
    pub(super) omissions: Vec<String>,
}

impl Draft {
    pub(super) fn new(root: &Path, suite: Suite, surroundings: Surroundings) -> Self {
        let Surroundings { source, hosts, variables, env_files, migrations, omissions } =
            surroundings;
        let advice = |library| format!("This project uses {library}. {CONTAINER_ADVICE}");
        Self {
            container_advice: suite.container_library().map(advice),
            source,
            hosts,
            runner: suite.runner.name.clone(),
            directory: paths::relative(root, &suite.directory),
            arguments: suite.arguments,
            variables,
            env_files: env_files.iter().map(|path| paths::relative(root, path)).collect(),
            tests: suite.candidates[..1].to_vec(),
            candidates: suite.candidates,
            repeats: true,
            migration: None,
            untried_migrations: migrations.into(),
            tried_names: BTreeSet::new(),
            is_renamed: false,
            omissions,
        }
    }

    /// Each host with its server, in words.
    pub(crate) fn servers(&self) -> Vec<String> {
        self.hosts.iter().map(|host| format!("{} ({})", host.name, host.builtin)).collect()
    }

    /// Adds what the report of a failed run misses. Returns the change in words, or `None` if
    /// nothing is left to try.
    pub(crate) fn repair(&mut self, report: &str) -> Option<String> {
        let repairs = [Self::add_data, Self::add_port, Self::rename_host, Self::avoid_socket];
        repairs.iter().find_map(|repair| repair(self, report))
    }

    /// A client without an address may look for a Unix socket, which can't lead to another host.
    fn avoid_socket(&mut self, report: &str) -> Option<String> {
        let is_missed = |it: &&Host| it.server.socket.iter().any(|name| report.contains(name));
        let host = self.hosts.iter().find(is_missed)?;
        let mut missing = host.server.client_variables.clone();
        missing.retain(|name, _| !self.variables.contains_key(name));
        let change = Vec::from_iter(missing.iter().map(|(name, it)| format!("{name} = {it}")));
        self.variables.extend(missing);
        (!change.is_empty()).then(|| change.join(" and "))
    }

    /// A project moves a port slightly, as to 5433, or adds a digit, as in 15432.
    fn add_port(&mut self, report: &str) -> Option<String> {
        let text = report.lines().find_map(|line| capture("that, localhost:* refused", line))?;
        let port: u16 = text.parse().ok()?;
        if self.hosts.iter().flat_map(|host| &host.ports).any(|(taken, _)| *taken == port) {
            return None;
        }
        let is_like = |usual: u16| usual.abs_diff(port) < 10 || text.contains(&usual.to_string());
        let host = self.hosts.iter_mut().find(|host| is_like(host.server.port))?;
        host.ports.push((port, host.server.port));
        Some(format!("{} at localhost:{port}", host.name))
    }

    /// Only a single host is renamed, and only once.
    fn rename_host(&mut self, report: &str) -> Option<String> {
        let name = capture("looked up the name `*`", report).filter(|it| **it == host_name(it))?;
        let [host] = &mut self.hosts[..] else { return None };
        if std::mem::replace(&mut self.is_renamed, true) {
            return None;
        }
        name.clone_into(&mut host.name);
        Some(format!("the host's name {name}"))
    }

    /// Adds a missing user, database or schema.
    fn add_data(&mut self, report: &str) -> Option<String> {
        for index in 0..self.hosts.len() {
            let host = &mut self.hosts[index];
            let opening = format!("{} returned an error", host.name);
            for error in report.lines().filter(|line| line.contains(&opening)) {
                for (pattern, variable) in &host.server.missing_names {
                    if let Some(name) = capture(pattern, error)
                        && self.tried_names.insert((variable.clone(), name.to_owned()))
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
        let (_, host) = self.migration.as_ref()?;
        self.next_migration(*host)
    }

    fn next_migration(&mut self, host: usize) -> Option<String> {
        let migration = self.untried_migrations.pop_front()?;
        let change = match &migration {
            Migration::Command(line) => format!("the migration `{line}`"),
            Migration::Scripts(pattern) => format!("the schema in {pattern}"),
        };
        self.migration = Some((migration, host));
        Some(change)
    }
}

/// What the `*` of a pattern stands for, if a text has the pattern.
fn capture<'a>(pattern: &str, text: &'a str) -> Option<&'a str> {
    let (before, after) = pattern.split_once('*')?;
    Some(text.split_once(before)?.1.split_once(after)?.0)
}
