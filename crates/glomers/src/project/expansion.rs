//! The keys that the built-in servers and the runner of a cluster file supply.
//!
//! The expansion is TOML with the file's own tables. A plan stores it, so a later change of a
//! built-in does not change a replay.

mod runner;
mod server;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::parse::port_pair;
use glomers_plan::cluster_file::template::escape_placeholders;
use glomers_plan::document::{Item, Mistake, entries};
use glomers_platform::shell;
use glomers_world::plain_path;
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

/// The variable with the folder for a build's results, relative to the test's directory.
pub(super) const BUILD_FOLDER: &str = "GLOMERS_BUILD";

#[derive(Debug, Default)]
pub(crate) struct Expansion {
    /// Empty if the file has no built-ins.
    pub(crate) text: String,
    pub(crate) warnings: Vec<String>,
}

struct Expander<'a> {
    text: &'a str,
    /// The cluster file, and its directory.
    path: &'a Path,
    here: &'a Path,
    /// Whether all that a host writes is its own, as it is since version 4 of the file.
    is_isolated: bool,
    /// The ports of `localhost` that lead to a host so far.
    ports: BTreeSet<u16>,
    /// Where the servers are installed. A migration may need their clients.
    folders: Vec<PathBuf>,
    warnings: Vec<String>,
}

/// Mistakes that have nothing to do with a built-in are left to the file's parser.
pub(crate) fn expand(path: &Path, text: &str) -> Result<Expansion, Mistake> {
    let Ok(document) = DeTable::parse(text) else { return Ok(Expansion::default()) };
    let table = |key| document.get_ref().get(key).and_then(|value| value.get_ref().as_table());
    let hosts = table("host").map(entries).unwrap_or_default().into_iter();
    let hosts = Vec::from_iter(hosts.filter_map(|(key, it)| Some((key, it.get_ref().as_table()?))));

    let ports = hosts.iter().filter_map(|(_, host)| host.get("ports")).flat_map(items);
    let version = document.get_ref().get("version").and_then(|it| it.get_ref().as_integer());
    let mut expander = Expander {
        text,
        path,
        here: path.parent().unwrap_or(path),
        is_isolated: version.is_some_and(|it| it.as_str().parse().is_ok_and(|it: u8| it >= 4)),
        ports: ports.filter_map(port_pair).map(|(port, _)| port).collect(),
        folders: Vec::new(),
        warnings: Vec::new(),
    };

    let mut expansion = Table::new();
    let mut servers = Table::new();
    for (name, host) in &hosts {
        if let Some(builtin) = host.get("builtin") {
            servers.insert(name.to_string(), expander.server(builtin, host)?.into());
        }
    }
    if let Some((test, runner)) = table("test").and_then(|test| Some((test, test.get("runner")?))) {
        // A default migration must not rule out what the file does with its stores.
        let is_plain = |host: &DeTable<'_>| {
            let has = |keys: &[&str]| keys.iter().any(|key| host.contains_key(*key));
            !(has(&["builtin", "state"]) && has(&["count", "setup", "bootstrap"]))
        };
        let can_migrate = !servers.is_empty() && hosts.iter().all(|(_, host)| is_plain(host));
        expansion.insert("test".into(), expander.runner(runner, test, can_migrate)?.into());
        for (name, _) in hosts.iter().filter(|(_, host)| !host.contains_key("builtin")) {
            servers.extend(
                expander.keys_of_servers(runner).map(|keys| (name.to_string(), keys.into())),
            );
        }
    }
    if !servers.is_empty() {
        expansion.insert("host".into(), servers.into());
    }
    Ok(Expansion { text: expansion.to_string(), warnings: expander.warnings })
}

impl Expander<'_> {
    /// A list of words, or one string that is split like a command.
    fn words(&self, value: Option<&Item<'_>>) -> Result<Vec<String>, Mistake> {
        let Some(value) = value else { return Ok(Vec::new()) };
        match value.get_ref() {
            DeValue::String(line) => {
                shell::split(line).map_err(|problem| self.error(value, problem))
            }
            _ => items(value).iter().map(|it| self.string(it).map(str::to_owned)).collect(),
        }
    }

    fn string<'a>(&self, value: &'a Item<'_>) -> Result<&'a str, Mistake> {
        let unexpected = || Mistake::unexpected(self.text, value, "a string in quotes");
        value.get_ref().as_str().ok_or_else(unexpected)
    }

    fn error(&self, value: &Item<'_>, problem: String) -> Mistake {
        Mistake::new(self.text, value.span(), problem)
    }
}

/// The items of a list, or else the value itself.
fn items<'a, 'b>(value: &'b Item<'a>) -> &'b [Item<'a>] {
    value.get_ref().as_array().map_or(std::slice::from_ref(value), |items| items)
}

fn set_search_path(keys: &mut Table, mut folders: Vec<PathBuf>) {
    let mut seen = BTreeSet::new();
    folders.retain(|folder| seen.insert(folder.clone()));
    let folders = folders.iter().map(|folder| plain_path::encode(folder));
    set_variable(keys, "PATH", &Vec::from_iter(folders).join(":"));
}

fn set_variable(keys: &mut Table, name: &str, value: &str) {
    if let Value::Table(variables) = keys.entry("env").or_insert_with(|| Table::new().into()) {
        variables.insert(name.to_owned(), escape_placeholders(value).into());
    }
}
