//! Reads the tables `[host.NAME]`.

use std::ops::Range;
use std::slice;
use std::time::Duration;

use glomers_launcher::STATE;
use glomers_protocol::NodeId;
use glomers_world::{MAX_TCP_NODES, PublishedPort, machine_of_client};
use toml::de::DeTable;

use super::servers::{RESERVED_NAME, SERVER_KEYS, is_plain_name};
use super::{Reader, TASK_TIMEOUT, integer};
use crate::cluster_file::TEST;
use crate::cluster_file::definition::{
    Command, Faults, MIGRATE, RESTART_DELAY, Role, SETUP, STATE_TIMEOUT, Server, Task,
};
use crate::cluster_file::template::find_role;
use crate::document::{Item, Key, Mistake, entries};
use crate::name_problem;

/// The keys of a role, besides those of its own server.
const ROLE_KEYS: [&str; 13] = [
    "builtin",
    "init",
    "count",
    "needs",
    "ports",
    "restart",
    "setup",
    "state",
    "state-exclude",
    "operator",
    "faults",
    "volatile",
    "server",
];
/// These have another meaning in logs, to the resolver, or in fault scripts.
const RESERVED_NAMES: [&str; 6] = [TEST, SETUP, "localhost", "all", "others", "nobody"];
/// The test needs an address too.
const MAX_NODES: usize = MAX_TCP_NODES - 1;

/// Whether a plain name has another meaning, so that no table `[host.NAME]` may have it.
pub fn is_reserved_name(name: &str) -> bool {
    let node = NodeId::from(name);
    RESERVED_NAMES.contains(&name)
        || name == RESERVED_NAME
        || machine_of_client(&node).is_some()
        || name_problem(&node).is_some()
}

impl Reader<'_> {
    /// The role of all nodes in a file without roles, from the tables `[server.NAME]`.
    pub(super) fn only_role(&self, tables: &DeTable<'_>) -> Result<Role, Mistake> {
        let mut role = Role { hosts: 0..MAX_TCP_NODES, ..Role::default() };
        self.add_servers(tables, &mut role.servers)?;
        Ok(role)
    }

    pub(super) fn roles(&mut self, tables: &DeTable<'_>) -> Result<Vec<Role>, Mistake> {
        // A role may refer to later ones, so all are declared first.
        for (key, value) in entries(tables) {
            self.declare(key, self.named_table("host", key, value)?)?;
        }
        let mut roles = Vec::new();
        for ((key, value), (_, hosts)) in entries(tables).into_iter().zip(&self.roles) {
            let table = self.table(value)?;
            roles.push(self.role(key, table, hosts.clone())?);
            if let Some((cycle, needs)) = cycle_through_last(&roles).zip(table.get("needs")) {
                let names: Vec<&str> = cycle.iter().map(|role| &*self.roles[*role].0).collect();
                let problem = format!("`needs` has a cycle: {}", names.join(" → "));
                return Err(self.error(needs.span(), problem));
            }
        }
        Ok(roles)
    }

    /// Adds the names of a role and of its hosts.
    fn declare(&mut self, key: &Key<'_>, table: &DeTable<'_>) -> Result<(), Mistake> {
        let (role, start) = (key.get_ref().to_string(), self.nodes.len());
        let names = match table.get("count") {
            None => vec![role.clone()],
            Some(value) => {
                let count = integer(value).filter(|count| (1..=MAX_NODES as i64).contains(count));
                let expected = || self.expected(value, &format!("a number from 1 to {MAX_NODES}"));
                (1..=count.ok_or_else(expected)?).map(|number| format!("{role}-{number}")).collect()
            }
        };
        for node in names.into_iter().map(NodeId::from) {
            let problem = if RESERVED_NAMES.contains(&role.as_str()) {
                format!("the name `{role}` is reserved")
            } else if machine_of_client(&node).is_some() {
                "names that end in `-client` are reserved for the hosts of [client]".to_owned()
            } else if self.nodes.contains(&node) {
                format!("an earlier role also has a host named `{node}`")
            } else if self.nodes.len() == MAX_NODES {
                format!("a cluster has at most {MAX_NODES} hosts")
            } else if let Some(problem) = name_problem(&node) {
                format!("the name `{node}` {problem}")
            } else {
                self.nodes.push(node);
                continue;
            };
            return Err(self.error(key.span(), problem));
        }
        self.roles.push((role, start..self.nodes.len()));
        Ok(())
    }

    fn role(
        &self,
        key: &Key<'_>,
        table: &DeTable<'_>,
        hosts: Range<usize>,
    ) -> Result<Role, Mistake> {
        self.check_keys(table, "a host", &[&SERVER_KEYS[..], &ROLE_KEYS].concat())?;
        let mut role =
            Role { hosts, servers: vec![self.server(key, table, &[])?], ..Role::default() };
        role.is_built_in = table.contains_key("builtin");
        role.is_store = role.is_built_in || table.contains_key("state");
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "needs" => role.needs = self.role_indices(value)?,
                "init" => role.init = self.names(value)?.into_iter().map(|it| it.0).collect(),
                "state-exclude" => {
                    role.excluded_data = self.names(value)?.into_iter().map(|it| it.0).collect();
                }
                "faults" => role.faults = self.faults(value)?,
                "volatile" => role.is_volatile = self.flag(table, "volatile")? == Some(true),
                "restart" => role.restart = self.restart(value)?,
                "operator" => role.operator = self.operator(value)?,
                "server" => {
                    let tables = self.table(value)?;
                    if let Some((key, _)) = tables.get_key_value(SETUP) {
                        return Err(self.error(key.span(), "the name `setup` is reserved"));
                    }
                    self.add_servers(tables, &mut role.servers)?;
                }
                SETUP => {
                    role.tasks
                        .insert(SETUP, self.task_beside(&role.servers[0], value, TASK_TIMEOUT)?);
                }
                "state" => {
                    role.tasks
                        .insert(STATE, self.task_beside(&role.servers[0], value, STATE_TIMEOUT)?);
                }
                _ => {}
            }
        }
        Ok(role)
    }

    /// The keys `ports` of all roles. Each port leads to the first host of its role.
    pub(super) fn ports(&self, tables: &DeTable<'_>) -> Result<Vec<PublishedPort>, Mistake> {
        let mut ports: Vec<PublishedPort> = Vec::new();
        for ((_, table), (_, hosts)) in entries(tables).into_iter().zip(&self.roles) {
            let Some(value) = self.table(table)?.get("ports") else { continue };
            for item in value.get_ref().as_array().map_or(slice::from_ref(value), |all| all) {
                let expected = || self.expected(item, "a port such as 5432 or \"5433:5432\"");
                let (port, target) = port_pair(item).ok_or_else(expected)?;
                if let Some(PublishedPort { node, .. }) = ports.iter().find(|it| it.port == port) {
                    let problem = format!("localhost:{port} already leads to {node}");
                    return Err(self.error(item.span(), problem));
                }
                ports.push(PublishedPort { port, node: self.nodes[hosts.start].clone(), target });
            }
        }
        Ok(ports)
    }

    /// A migration leaves one set of files for each store, with which every run then starts.
    pub(super) fn check_migration(
        &self,
        tables: &DeTable<'_>,
        roles: &[Role],
    ) -> Result<(), Mistake> {
        let Some(migration) = roles.last().and_then(|test| test.tasks.get(MIGRATE)) else {
            return Ok(());
        };
        if !roles.iter().any(|role| role.is_store) {
            let problem = "`migrate` needs a host with the key `builtin` or `state`";
            return Err(self.error(migration.run.span.clone(), problem));
        }
        for ((_, table), _) in entries(tables).into_iter().zip(roles).filter(|it| it.1.is_store) {
            let table = self.table(table)?;
            let keys = ["count", SETUP, "bootstrap"];
            if let Some((key, _)) = keys.iter().find_map(|key| table.get_key_value(*key)) {
                let problem = format!(
                    "a database can't have `{key}` if the test has `migrate`. Use `setup` in \
                     [test] instead, which runs in each boot."
                );
                return Err(self.error(key.span(), problem));
            }
        }
        Ok(())
    }

    /// A command with the environment and the user of a server.
    fn task_beside(
        &self,
        server: &Server,
        value: &Item<'_>,
        timeout: Duration,
    ) -> Result<Task, Mistake> {
        Ok(Task {
            run: self.command(value)?,
            environment: server.first.environment.clone(),
            is_unprivileged: server.is_unprivileged,
            timeout: Some(timeout),
        })
    }

    /// The keys `operator.NAME`. Each name is a word of fault scripts and of logs.
    fn operator(&self, value: &Item<'_>) -> Result<Vec<(String, Command)>, Mistake> {
        let expected = || self.expected(value, "named commands, as in operator.compact = \"…\"");
        let command = |(key, value): (&Key<'_>, &Item<'_>)| {
            if !is_plain_name(key.get_ref()) {
                let problem = "a command's name may contain only letters, digits, `-` and `_`";
                return Err(self.error(key.span(), problem));
            }
            Ok((key.get_ref().to_string(), self.command(value)?))
        };
        entries(value.get_ref().as_table().ok_or_else(expected)?).into_iter().map(command).collect()
    }

    fn restart(&self, value: &Item<'_>) -> Result<Option<Duration>, Mistake> {
        match (value.get_ref().as_bool(), self.duration(value)) {
            (Some(restarts), _) => Ok(restarts.then_some(RESTART_DELAY)),
            (None, Ok(delay)) if !delay.is_zero() => Ok(Some(delay)),
            _ => Err(self.expected(value, "true, false or a delay such as \"5s\"")),
        }
    }

    pub(super) fn role_indices(&self, value: &Item<'_>) -> Result<Vec<usize>, Mistake> {
        let index = |(name, span): (String, _)| {
            find_role(&name, &self.roles).map_err(|problem| self.error(span, problem))
        };
        self.names(value)?.into_iter().map(index).collect()
    }

    pub(super) fn faults(&self, value: &Item<'_>) -> Result<Faults, Mistake> {
        Ok(match value.get_ref().as_bool() {
            Some(true) => Faults::All,
            Some(false) => Faults::Only(Vec::new()),
            None => Faults::Only(self.names(value)?),
        })
    }
}

/// The port of `localhost`, and that of the host.
pub fn port_pair(item: &Item<'_>) -> Option<(u16, u16)> {
    let number = integer(item).map(|port| port.to_string());
    let text = number.as_deref().or(item.get_ref().as_str())?;
    let (port, target) = text.split_once(':').unwrap_or((text, text));
    let parse = |port: &str| port.trim().parse().ok().filter(|port| *port > 0);
    parse(port).zip(parse(target))
}

/// A path of `needs` from the last role back to itself. Roles that were not read yet are skipped.
fn cycle_through_last(roles: &[Role]) -> Option<Vec<usize>> {
    let last = roles.len() - 1;
    let (mut paths, mut is_seen) = (vec![vec![last]], vec![false; last]);
    while let Some(path) = paths.pop() {
        for &next in &roles[*path.last()?].needs {
            let longer = [&path[..], &[next]].concat();
            if next == last {
                return Some(longer);
            } else if next < last && !std::mem::replace(&mut is_seen[next], true) {
                paths.push(longer);
            }
        }
    }
    None
}
