//! The keys that a built-in server adds to its host.
//!
//! | slot of its scripts | shell code |
//! |---|---|
//! | `@SERVER@`, `@CLIENT@` | the programs of the installed flavor |
//! | `@ARGS@` | the words of the key `args` |
//! | `@SHARED_ARGS@` | those that `prepare` can use |
//! | `@EXCLUDED@` | the patterns of the key `state-exclude` |
//! | `@PROBE@` | defines the functions of `servers/probe.sh` |
//! | `@STAGE@` | puts the project's files at their paths in the container |
//! | `@INIT@` | runs the scripts among them, and removes them all |

mod staging;

use glomers_plan::cluster_file::template::escape_placeholders;
use glomers_plan::cluster_file::variables::{Variables, split_reference};
use glomers_plan::document::{Item, Mistake, advice};
use glomers_platform::shell;
use toml::Table;
use toml::de::DeTable;

use super::{Expander, items, set_search_path};
use crate::project::servers::{self, Flavor, Server};
use crate::project::{paths, script};

impl Expander<'_> {
    pub(super) fn server(
        &mut self,
        builtin: &Item<'_>,
        host: &DeTable<'_>,
    ) -> Result<Table, Mistake> {
        let written = self.string(builtin)?;
        let (name, tag) = written.split_once(':').unwrap_or((written, ""));
        let Some((server, flavor)) = servers::named(name) else {
            let advice = advice(name, &servers::names());
            return Err(self.error(builtin, format!("`{name}` is not a built-in server. {advice}")));
        };
        let (installation, warning) = server
            .find(flavor, servers::major_version(tag), self.here)
            .map_err(|problem| self.error(builtin, problem))?;

        // Even a minor version may lack an option, as MySQL 8.4 lacks some of 8.0.
        let mut arguments = self.words(host.get("args"))?;
        if warning.is_some() || !tag.is_empty() {
            arguments = portable(&arguments, server, installation.flavor);
        }
        self.warnings.extend(warning);

        let staging = self.staging(host, server, server.script_order(tag))?;
        let excluded = self.excluded_data(host)?;
        let patterns = Vec::from_iter(excluded.iter().map(|pattern| escape_placeholders(pattern)));
        let slots = [
            ("@SERVER@", installation.flavor.server.clone()),
            ("@CLIENT@", installation.flavor.client.clone()),
            ("@ARGS@", script::words(&arguments)),
            ("@SHARED_ARGS@", script::words(&shared_arguments(&arguments, host))),
            ("@EXCLUDED@", shell::command_line(&patterns)),
            ("@PROBE@", servers::PROBE_SCRIPT.to_owned()),
            ("@STAGE@", staging.stage_code()),
            ("@INIT@", staging.run_code()),
        ];

        let mut keys = server.keys.clone();
        if let Some(toml::Value::String(command)) = keys.get_mut("state") {
            *command = script::fill(command, &slots);
        }
        for (key, mut command) in server.scripts.commands(&flavor.name, &slots) {
            if key == "prepare" && staging.needs_bash() {
                command = command.replacen("sh", "bash", 1);
            }
            keys.insert(key, command.into());
        }
        for (key, values) in [("init", staging.sources()), ("state-exclude", excluded)] {
            if !values.is_empty() {
                keys.insert(key.into(), values.into());
            }
        }
        if !host.contains_key("ports") && self.ports.insert(server.port) {
            keys.insert("ports".into(), vec![i64::from(server.port)].into());
        }
        set_search_path(
            &mut keys,
            [vec![installation.folder.clone()], paths::search_path()].concat(),
        );
        self.folders.push(installation.folder);
        Ok(keys)
    }

    /// The patterns of the key `state-exclude`.
    fn excluded_data(&self, host: &DeTable<'_>) -> Result<Vec<String>, Mistake> {
        let Some(value) = host.get("state-exclude") else { return Ok(Vec::new()) };
        if host.contains_key("state") {
            let problem = "`state-exclude` applies only to the built-in `state`. Remove one key.";
            return Err(self.error(value, problem.to_owned()));
        }
        items(value).iter().map(|item| self.string(item).map(str::to_owned)).collect()
    }
}

/// The arguments for an installation that may not be the one for which they were written.
fn portable(arguments: &[String], server: &Server, installed: &Flavor) -> Vec<String> {
    let Some(prefix) = &server.lenient_prefix else { return arguments.to_vec() };
    let mut words = Vec::new();
    for option in servers::options(arguments) {
        if !option[0].starts_with("--") || option[0].starts_with(prefix) {
            words.extend_from_slice(option);
            continue;
        }
        // The separate value of an unknown option would be a stray argument.
        let mut word = option.join("=").replacen("--", prefix, 1);
        for (foreign, own) in &installed.equivalents {
            word = word.replace(foreign, own);
        }
        words.push(word);
    }
    words
}

/// The options that mean the same on every host, and need none of the key `files`. `prepare` runs
/// once for all hosts, before those files exist.
fn shared_arguments(arguments: &[String], host: &DeTable<'_>) -> Vec<String> {
    let variables = written_variables(host);
    let files = host.get("files").and_then(|files| files.get_ref().as_table());
    let is_shared = |word: &String| {
        let text = with_values(word, &variables).replace("{here}", "");
        let mut names = files.iter().flat_map(|files| files.keys());
        escape_placeholders(&text) == text && !names.any(|name| text.ends_with(&**name.get_ref()))
    };
    let shared = servers::options(arguments).filter(|option| option.iter().all(is_shared));
    shared.flatten().cloned().collect()
}

/// The key `env`, with its references and placeholders.
fn written_variables(host: &DeTable<'_>) -> Variables {
    let table = host.get("env").and_then(|variables| variables.get_ref().as_table());
    let entries = table.into_iter().flatten();
    entries
        .filter_map(|(name, value)| Some((name.to_string(), value.get_ref().as_str()?.to_owned())))
        .collect()
}

/// Replaces each `${NAME}` with its value, or with nothing.
fn with_values(mut rest: &str, variables: &Variables) -> String {
    let mut text = String::new();
    while let Some((before, name, after)) = split_reference(rest) {
        text.extend([before, variables.get(name).map_or("", String::as_str)]);
        rest = after;
    }
    text + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prepare_gets_no_option_that_depends_on_a_host() {
        let host = DeTable::parse("env = { ID = '{number}', A = 'a' }\nfiles.'hba.conf' = ''");
        let line = "-c a=${A} -c name={host} --id=${ID} -c hba_file=hba.conf --key {here}/key";
        let shared = shared_arguments(&shell::split(line).unwrap(), host.unwrap().get_ref());
        assert_eq!(shared.join(" "), "-c a=${A} --key {here}/key");
    }
}
