//! The files of a draft. The cluster file is meant to be committed, so it gets only the values that
//! already are. All others go into env files that Git ignores.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::{fs, io};

use glomers_plan::cluster_file::TEST;
use glomers_plan::cluster_file::template::escape_placeholders;
use glomers_plan::cluster_file::variables::{Variables, split_reference};
use glomers_platform::{shell, system};
use glomers_protocol::text::escape;

use super::call::is_option;
use super::draft::{Draft, Servers};
use super::hosts::Host;
use super::migrations::Migration;
use super::observer::Observer;
use super::suite;
use super::variables::{has_default, reference};
use crate::project::paths;
use crate::text::wrap;

const PRIVATE_FOLDER: &str = ".glomers/env";
const MAX_COLUMNS: usize = 100;

/// A cluster file, and the env files that it needs.
#[derive(Debug, Default)]
pub(crate) struct Files {
    pub(crate) cluster: String,
    /// The names of the values in the env files.
    pub(crate) private_names: BTreeSet<String>,
    /// The folder of those files, from the cluster file.
    pub(crate) private_folder: String,
    /// Their texts, by their paths from the cluster file.
    pub(super) private: BTreeMap<String, String>,
}

struct Writer<'a> {
    servers: &'a Servers,
    files: Files,
    /// The values of the current table that are not committed, by the names of their variables.
    private: Variables,
}

impl Files {
    /// Replaces the env files of earlier drafts in the project `root`.
    pub(crate) fn write_private(&self, root: &Path) -> io::Result<()> {
        let folder = root.join(&self.private_folder);
        paths::glob(&folder, "*.env").iter().try_for_each(fs::remove_file)?;
        if self.private.is_empty() {
            return Ok(());
        }

        fs::create_dir_all(&folder)?;
        fs::write(folder.join(".gitignore"), "*\n")?;
        for (path, text) in &self.private {
            system::create_private(&root.join(path))?.write_all(text.as_bytes())?;
        }
        Ok(())
    }
}

impl Draft {
    /// `name` is that of the cluster file.
    pub(crate) fn files(&self, name: &str) -> Files {
        let mut writer = Writer::with_hosts(&self.servers, name, self.repairs.migration.as_ref());
        writer.test(self);

        let guesses = self.guesses.iter().map(|guess| format!("Guessed {guess}."));
        let omissions = self.omissions.iter().map(|omission| format!("Omitted {omission}."));
        let mut remarks = Vec::from_iter(guesses.chain(omissions));
        if !self.is_finished {
            remarks.push("This is a draft: `glomers init` has not finished trying it.".to_owned());
        }
        if !remarks.is_empty() {
            writer.line("");
        }
        remarks.iter().for_each(|remark| writer.comment(remark));
        writer.files
    }
}

impl Servers {
    /// The files for an observation. Its cluster file has the shell's variables, so it must not be
    /// written.
    pub(super) fn files(&self, name: &str, observer: &Observer) -> Files {
        let mut writer = Writer::with_hosts(self, name, None);
        let command = format!("sh -c {}", shell::quoted(&observer.script));
        writer.line("\n[test]\nrun = \"true\"");
        writer.line(&format!("migrate = {}", quoted(&escape_placeholders(&command))));
        for (name, value) in &observer.variables {
            writer.line(&format!("env.{name} = {}", quoted(&escape_placeholders(value))));
        }
        writer.files
    }
}

impl<'a> Writer<'a> {
    fn with_hosts(
        servers: &'a Servers,
        name: &str,
        migration: Option<&(Migration, usize)>,
    ) -> Self {
        let files =
            Files { private_folder: private_folder(&servers.root, name), ..Files::default() };
        let mut writer = Self { servers, files, private: Variables::new() };
        writer.comment(&format!("From {}.", servers.source));
        writer.comment("For the keys, run `glomers doc cluster-file`.");
        writer.line("version = 4");

        for (index, host) in servers.hosts.iter().enumerate() {
            let schema = match migration {
                Some((Migration::Scripts(pattern), owner)) if *owner == index => Some(pattern),
                _ => None,
            };
            writer.host(host, schema);
        }
        writer
    }

    fn host(&mut self, host: &Host, schema: Option<&String>) {
        self.line(&format!("\n[host.{}]", host.name));
        self.key("builtin", &host.builtin);
        self.arguments(&host.arguments, &self.servers.root);
        self.list("init", &Vec::from_iter(host.init.iter().chain(schema).cloned()));
        if host.ports != [(host.server.port, host.server.port)] {
            let ports = host.ports.iter().map(|(port, target)| format!("{port}:{target}"));
            self.list("ports", &Vec::from_iter(ports));
        }
        self.environment(&host.name, host.env_files.clone(), &host.variables, &|_| false);
    }

    fn test(&mut self, draft: &Draft) {
        let relative = |path: &PathBuf| paths::relative(&self.servers.root, path);
        let (directory, files) =
            (relative(&draft.directory), draft.environment.files.iter().map(relative).collect());

        self.line("\n[test]");
        self.key("runner", &draft.runner.name);
        if directory != "." {
            self.key("directory", &directory);
        }
        self.list("tests", &draft.tests);
        self.arguments(&draft.arguments.to_words(), &draft.directory);
        if let Some(command) = &draft.prepare {
            self.command("prepare", command);
        }
        if let Some((Migration::Command(command), _)) = &draft.repairs.migration {
            self.command("migrate", command);
        }
        if !draft.repeats {
            self.line("repeat = false # A second execution fails on the first one's data.");
        }
        self.environment(TEST, files, &draft.environment.variables, &|it| {
            has_default(draft.runner, it)
        });
    }

    /// The names of options and of existing files are not values.
    fn arguments(&mut self, arguments: &[String], directory: &Path) {
        let mut words = Vec::new();
        for word in arguments {
            let (option, value) = match word.split_once('=') {
                Some((name, value)) if is_option(name) => (format!("{name}="), value),
                None if is_option(word)
                    && word.chars().all(|it| it == '-' || it.is_ascii_lowercase()) =>
                {
                    (word.clone(), "")
                }
                _ => (String::new(), word.as_str()),
            };
            if self.is_committed(value) || directory.join(value).exists() {
                words.push(word.clone());
            } else {
                let name = format!("ARGUMENT_{}", self.private.len() + 1);
                words.push(option + &reference(&name));
                self.private.insert(name, value.to_owned());
            }
        }
        self.list("args", &words);
    }

    fn command(&mut self, key: &str, command: &str) {
        if self.is_committed(command) {
            return self.key(key, command);
        }
        let name = format!("{}_COMMAND", key.to_uppercase());
        self.key(key, &format!(r#"sh -c 'eval "${name}"'"#));
        self.private.insert(name, command.to_owned());
    }

    /// Ends the table of the host `owner`. An env file does not override a default of a built-in,
    /// so such a variable needs a reference.
    fn environment(
        &mut self,
        owner: &str,
        mut files: Vec<String>,
        variables: &Variables,
        has_default: &dyn Fn(&str) -> bool,
    ) {
        let mut public = Variables::new();
        for (name, value) in variables {
            let is_committed = self.is_committed(value);
            if !is_committed {
                self.private.insert(name.clone(), value.clone());
            }
            if is_committed && *value != reference(name) {
                public.insert(name.clone(), value.clone());
            } else if has_default(name) {
                public.insert(name.clone(), reference(name));
            }
        }

        let private = std::mem::take(&mut self.private);
        if !private.is_empty() {
            let path = format!("{}/{owner}.env", self.files.private_folder);
            let line = |(name, value): (&String, &String)| env_line(name, value, !files.is_empty());
            self.files.private.insert(path.clone(), private.iter().map(line).collect());
            self.files.private_names.extend(private.into_keys());
            files.push(path);
        }

        match &files[..] {
            [file] => self.key("env-file", file),
            _ => self.list("env-file", &files),
        }
        for (name, value) in public {
            let is_bare = name.chars().all(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
            self.key(&format!("env.{}", if is_bare { name } else { quoted(&name) }), &value);
        }
    }

    /// References and the project's own path don't count.
    fn is_committed(&self, value: &str) -> bool {
        let (mut literal, mut rest) = (String::new(), value);
        while let Some((before, _, after)) = split_reference(rest) {
            literal.extend([before, " "]);
            rest = after;
        }
        let literal = (literal + rest).replace(&*self.servers.root.to_string_lossy(), " ");
        literal.trim().is_empty() || self.servers.origins.is_committed(literal.trim())
    }

    fn key(&mut self, key: &str, value: &str) {
        self.line(&format!("{key} = {}", self.value(value)));
    }

    /// Writes nothing if it is empty.
    fn list(&mut self, key: &str, values: &[String]) {
        let values = Vec::from_iter(values.iter().map(|value| self.value(value)));
        let line = format!("{key} = [{}]", values.join(", "));
        match line.len() {
            _ if values.is_empty() => {}
            ..=MAX_COLUMNS => self.line(&line),
            _ => self.line(&format!("{key} = [\n    {},\n]", values.join(",\n    "))),
        }
    }

    fn comment(&mut self, text: &str) {
        let text = escape(&text.replace(['\n', '\r'], " ")).into_owned();
        self.line(wrap::reflow(&text, "# ", "# ", MAX_COLUMNS).trim_end());
    }

    fn line(&mut self, text: &str) {
        self.files.cluster.extend([text, "\n"]);
    }

    /// The file must work in every checkout of the project.
    fn value(&self, text: &str) -> String {
        let root = self.servers.root.to_string_lossy();
        if text == root {
            return quoted("{here}");
        }
        let parts = text.split(&format!("{root}/")).map(escape_placeholders).collect::<Vec<_>>();
        quoted(&parts.join("{here}/"))
    }
}

/// The first folder that no other cluster file of the project uses.
fn private_folder(root: &Path, own_name: &str) -> String {
    let others = paths::glob(root, "*.toml").into_iter().filter(|path| !path.ends_with(own_name));
    let others = String::from_iter(others.map(|path| suite::read(&path)));
    let numbered = (2..).map(|number| format!("{PRIVATE_FOLDER}-{number}"));
    let mut folders = [PRIVATE_FOLDER.to_owned()].into_iter().chain(numbered);
    folders.find(|folder| !others.contains(&format!("{folder}/"))).expect("the numbers don't end")
}

/// `${NAME}` stays a reference if the host `has_files` before this one.
fn env_line(name: &str, mut value: &str, has_files: bool) -> String {
    let escaped = |text: &str| {
        let pairs = [("\\", "\\\\"), ("\"", "\\\""), ("$", "\\$"), ("\n", "\\n"), ("\r", "\\r")];
        pairs.iter().fold(text.to_owned(), |text, (plain, escaped)| text.replace(plain, escaped))
    };
    let mut text = String::new();
    while let Some((before, name, after)) = split_reference(value).filter(|_| has_files) {
        text += &(escaped(before) + &reference(name));
        value = after;
    }
    format!("{name}=\"{text}{}\"\n", escaped(value))
}

fn quoted(text: &str) -> String {
    toml::Value::from(text).to_string()
}
