//! The keys that the built-in servers and the runner of a cluster file supply.
//!
//! The expansion is TOML with the file's own tables. A plan stores it, so a later change of a
//! built-in does not change a replay.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use glomers_workbench::internal::{CASE, MIGRATE, escape_placeholders, port_pair, split_words};
use glomers_workbench::plan::document::{Item, Mistake, advice, entries};
use glomers_world::internal::{behind_shim, plain_path};
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

use super::runners::{self, Runner};
use super::{paths, script, servers};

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
    let mut expander = Expander {
        text,
        path,
        here: path.parent().unwrap_or(path),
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
    }
    if !servers.is_empty() {
        expansion.insert("host".into(), servers.into());
    }
    Ok(Expansion { text: expansion.to_string(), warnings: expander.warnings })
}

impl Expander<'_> {
    fn server(&mut self, builtin: &Item<'_>, host: &DeTable<'_>) -> Result<Table, Mistake> {
        let written = self.string(builtin)?;
        let (name, version) = written.split_once(':').unwrap_or((written, ""));
        let Some((server, flavor)) = servers::named(name) else {
            let advice = advice(name, &servers::names());
            return Err(self.error(builtin, format!("`{name}` is not a built-in server. {advice}")));
        };
        let (installation, warning) = server
            .find(flavor, servers::major_version(version), self.here)
            .map_err(|problem| self.error(builtin, problem))?;
        self.warnings.extend(warning);

        let slots = [
            ("@ARGS@", script::words(&self.words(host.get("args"))?)),
            ("@INIT@", servers::INIT_SCRIPT.to_owned()),
            ("@SERVER@", installation.flavor.server.clone()),
            ("@CLIENT@", installation.flavor.client.clone()),
        ];
        let mut keys = server.keys.clone();
        keys.extend(
            server.scripts.commands(&flavor.name, &slots).map(|(key, it)| (key, it.into())),
        );
        if let Some(init) = host.get("init") {
            keys.insert("init".into(), self.init(init, server)?.into());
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

    /// The files of the key `init` in their order, without wildcards and folders.
    fn init(&self, value: &Item<'_>, server: &servers::Server) -> Result<Vec<String>, Mistake> {
        if !server.scripts.mention("@INIT@") {
            return Err(self.error(value, "this server has no scripts for `init`".to_owned()));
        }
        let mut files = Vec::new();
        for item in items(value) {
            let pattern = self.string(item)?.trim_start_matches("{here}/");
            let root = if pattern.starts_with('/') { Path::new("/") } else { self.here };
            let matches = paths::glob(root, pattern);
            if matches.is_empty() {
                return Err(self.error(item, format!("{pattern} does not exist")));
            }
            for path in matches {
                files.extend(if path.is_dir() { paths::children(&path) } else { vec![path] });
            }
        }
        files.retain(|path| path.is_file());
        Ok(files.iter().map(|path| paths::relative(self.here, path)).collect())
    }

    fn runner(
        &self,
        value: &Item<'_>,
        test: &DeTable<'_>,
        can_migrate: bool,
    ) -> Result<Table, Mistake> {
        let name = self.string(value)?;
        let Some(runner) = runners::named(name) else {
            let advice = advice(name, &runners::names());
            return Err(self.error(value, format!("`{name}` is not a built-in runner. {advice}")));
        };
        let directory = test.get("directory").map_or(Ok("."), |it| self.string(it))?;
        let directory = self.here.join(directory.replace("{here}", "."));
        let mut folders =
            program_folders(runner, self.here, &directory).map_err(|it| self.error(value, it))?;
        folders.extend(paths::search_path());
        folders.extend(self.folders.iter().cloned());

        let mut keys = runner.keys.clone();
        keys.insert("directory".into(), ".".into());
        keys.extend(self.commands(runner, test)?);
        let has_sign = runner.migrates_if.iter().all(|file| directory.join(file).exists());
        if !(can_migrate && has_sign) {
            keys.remove(MIGRATE);
        }

        let files =
            runner.files().map(|(name, text)| (name.into(), escape_placeholders(text).into()));
        keys.insert("files".into(), Table::from_iter(files).into());
        set_search_path(&mut keys, folders);
        for name in &runner.inherits {
            if let Ok(value) = env::var(name) {
                set_variable(&mut keys, name, &value);
            }
        }
        if keys.contains_key("build") {
            let stem = self.path.file_stem().unwrap_or_default().to_string_lossy();
            set_variable(&mut keys, BUILD_FOLDER, &format!(".glomers/{stem}"));
        }
        Ok(keys)
    }

    fn commands(&self, runner: &Runner, test: &DeTable<'_>) -> Result<Table, Mistake> {
        let mut tests = self.words(test.get("tests"))?;
        if tests.is_empty() {
            tests.clone_from(&runner.default_tests);
        }
        let arguments = self.words(test.get("args"))?;
        let slots = [("@ARGS@", script::words(&arguments)), ("@TESTS@", script::words(&tests))];

        let mut commands = Table::new();
        for (key, mut command) in runner.scripts.commands(&runner.name, &slots) {
            if key == CASE {
                command += &format!(" {}", runner.selectors.join(" "));
            }
            commands.insert(key, command.into());
        }
        Ok(commands)
    }

    /// A list of words, or one string that is split like a command.
    fn words(&self, value: Option<&Item<'_>>) -> Result<Vec<String>, Mistake> {
        let Some(value) = value else { return Ok(Vec::new()) };
        match value.get_ref() {
            DeValue::String(line) => {
                split_words(line).map_err(|problem| self.error(value, problem))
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

/// The folders in which a runner's programs are to be found first.
fn program_folders(runner: &Runner, here: &Path, directory: &Path) -> Result<Vec<PathBuf>, String> {
    let directory = directory.canonicalize().unwrap_or_else(|_| directory.to_owned());
    let own =
        runner.folders.iter().flat_map(|folder| paths::in_ancestors(here, &directory, folder));
    let mut folders = Vec::from_iter(own);

    let program = &runner.program;
    let mut all = folders.iter().cloned().chain(paths::search_path());
    let Some(folder) = all.find(|folder| paths::has_program(folder, program)) else {
        return Err(match runner.folders.first() {
            Some(own) => format!(
                "`{program}` is neither in {own} nor in the PATH. Install the project's \
                 dependencies first."
            ),
            None => format!("`{program}` is not in the PATH. Install it first."),
        });
    };

    // A shim would look for the project's version again at each start.
    let interpreter = behind_shim(&folder.join(program), &directory);
    folders.extend(interpreter.and_then(|path| Some(path.parent()?.to_owned())));
    Ok(folders)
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
