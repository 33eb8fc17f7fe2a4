//! Reads the servers of a role.

use std::path::{Component, Path};

use toml::de::DeTable;

use super::{Reader, integer};
use crate::cluster_file::definition::{Command, Ready, Server, Settings};
use crate::document::{Item, Key, Mistake, entries};

pub(super) const SERVER_KEYS: [&str; 12] = [
    "run",
    "bootstrap",
    "files",
    "env",
    "directory",
    "ready",
    "first",
    "prepare",
    "unprivileged",
    "env-file",
    "vary",
    "rolling",
];
/// The keys that `first` may override.
const FIRST_KEYS: &[&str] = SERVER_KEYS.split_at(6).0;
/// The name under which Glomers itself writes to a node's log.
pub(super) const RESERVED_NAME: &str = "glomers";

impl Reader<'_> {
    /// Adds the tables `[server.NAME]` to `servers`.
    pub(super) fn add_servers(
        &self,
        tables: &DeTable<'_>,
        servers: &mut Vec<Server>,
    ) -> Result<(), Mistake> {
        for (key, value) in entries(tables) {
            let table = self.named_table("server", key, value)?;
            self.check_keys(table, "this table", &SERVER_KEYS)?;
            servers.push(self.server(key, table, servers)?);
        }
        Ok(())
    }

    /// The table `[KIND.NAME]`, if its name can appear in a log.
    pub(super) fn named_table<'a>(
        &self,
        kind: &str,
        key: &Key<'_>,
        value: &'a Item<'a>,
    ) -> Result<&'a DeTable<'a>, Mistake> {
        let name = key.get_ref();
        if !is_plain_name(name) || name == RESERVED_NAME {
            let problem = format!(
                "a {kind}'s name may contain only letters, digits, `-` and `_`, and can't be \
                 `{RESERVED_NAME}`"
            );
            return Err(self.error(key.span(), problem));
        }
        value.get_ref().as_table().ok_or_else(|| {
            let problem = format!("a {kind} needs a name: move `{name}` under [{kind}.NAME]");
            self.error(key.span(), problem)
        })
    }

    pub(super) fn server(
        &self,
        key: &Key<'_>,
        table: &DeTable<'_>,
        earlier: &[Server],
    ) -> Result<Server, Mistake> {
        let name = key.get_ref().to_string();
        if earlier.iter().any(|server| server.name == name) {
            return Err(self.error(key.span(), format!("the host already has a server `{name}`")));
        }
        let prepare = table.get("prepare").map(|value| self.prepare(value)).transpose()?;
        let is_unprivileged = self.flag(table, "unprivileged")?.unwrap_or(false);
        let others = self.settings(table, Settings::default(), earlier)?;
        let overrides = table.get("first").map(|value| self.table(value)).transpose()?;
        let mut first = others.clone();
        if let Some(overrides) = overrides {
            self.check_keys(overrides, "this table", FIRST_KEYS)?;
            first = self.settings(overrides, first, earlier)?;
        }
        if first.run.is_none() && others.run.is_none() {
            return Err(self.error(key.span(), format!("server `{name}` needs a command in `run`")));
        }
        let has_overrides = overrides.is_some();
        Ok(Server { name, prepare, is_unprivileged, has_overrides, first, others })
    }

    /// Applies the keys that may differ on the first node.
    fn settings(
        &self,
        table: &DeTable<'_>,
        mut settings: Settings,
        earlier: &[Server],
    ) -> Result<Settings, Mistake> {
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "run" if value.get_ref().as_bool() == Some(false) => settings.run = None,
                "run" => settings.run = Some(self.command(value)?),
                "bootstrap" => settings.bootstrap = Some(self.command(value)?),
                "files" => {
                    self.merge(value, &mut settings.files, |path| path_problem(path, earlier))?;
                }
                "ready" => settings.ready = self.ready(value)?,
                _ => {}
            }
        }
        self.environment(table, &mut settings.environment)?;
        Ok(settings)
    }

    fn ready(&self, value: &Item<'_>) -> Result<Ready, Mistake> {
        let table = value.get_ref().as_table();
        let expected = "a table such as { log = \"ready\" }, { port = 2379 } or { after = \"5s\" }";
        let mut ready = Ready::default();
        let table = table.ok_or_else(|| self.expected(value, expected))?;
        self.check_keys(table, "`ready`", &["log", "port", "after", "timeout"])?;
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "log" if self.string(value)?.contains('\n') => {
                    return Err(self.expected(value, "a part of a single line"));
                }
                "log" => ready.log = Some(self.template(value)?),
                "port" => {
                    let port = integer(value).and_then(|port| u16::try_from(port).ok());
                    let port = port.filter(|port| *port > 0);
                    let expected = || self.expected(value, "a port from 1 to 65535");
                    ready.port = Some(port.ok_or_else(expected)?);
                }
                "after" => ready.after = self.duration(value)?,
                _ => ready.timeout = self.duration(value)?,
            }
        }
        match table.get("timeout") {
            Some(timeout) if ready.log.is_none() && ready.port.is_none() => {
                Err(self.error(timeout.span(), "`timeout` has no effect without `log` or `port`"))
            }
            _ => Ok(ready),
        }
    }

    pub(super) fn prepare(&self, value: &Item<'_>) -> Result<Command, Mistake> {
        let command = self.command(value)?;
        if !command.line.is_constant() {
            let problem = "`prepare` runs once for all nodes, so its only placeholder is {here}";
            return Err(self.error(value.span(), problem));
        }
        Ok(command)
    }
}

pub(super) fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|next| next.is_ascii_alphanumeric() || "-_".contains(next))
}

/// Why a server can't have a file at this path. The servers of a node share its directory.
pub(super) fn path_problem(path: &str, earlier: &[Server]) -> Option<String> {
    let is_inside = Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    if path.is_empty() || path.ends_with('/') || !is_inside {
        return Some(format!(
            "expected the path of a file in the node's directory, such as \"conf/a.conf\", found \
             {path:?}"
        ));
    }
    let has_file = |server: &&Server| {
        server.first.files.contains_key(path) || server.others.files.contains_key(path)
    };
    let owner = earlier.iter().find(has_file)?;
    Some(format!("server `{}` also has the file {path:?}, in the same directory", owner.name))
}
