//! Finds a project's runner, and ranks its files by how likely they are to reach a database. The
//! rank only decides the order in which they are tried.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use glomers_workbench::internal::Variables;

use crate::project::paths;
use crate::project::runners::{self, Detection, FileOption, Runner, Unit};

const MAX_FILE_BYTES: u64 = 1 << 20;
/// A runner's score is that of its best few files.
const SCORED_FILES: usize = 3;

/// Each group of texts, in lower case, adds its weight to a file that has one of them.
const HINTS: [(i32, &[&str]); 7] = [
    // The test commits, although its framework usually rolls back.
    (
        6,
        &[
            "transactiontestcase",
            "liveservertestcase",
            "transaction=true",
            "transactional_tests = false",
        ],
    ),
    (4, &[".post(", "methodpost", "\"post\"", "post \"", "post '", "postfor", ".post_"]),
    (
        2,
        &[
            "postgres",
            "redis",
            "mysql",
            "database",
            "sql",
            "django_db",
            "prisma",
            "knex",
            "db.",
            "db:",
        ],
    ),
    (2, &["httptest", "supertest", "testclient", "springboottest", "reqwest", "client."]),
    (1, &["create", "insert"]),
    (-3, &["mock(", "mock.", "@mock", "sqlmock", "miniredis", "fakeredis", "webmvctest"]),
    (-9, &["playwright", "selenium", "puppeteer", "capybara"]),
];
/// The same for a file's path.
const PATH_HINTS: (i32, &[&str]) =
    (3, &["integration", "e2e", "api", "route", "request", "repositor"]);
const SETTINGS: [&str; 3] = ["config", "conftest", "settings"];
const MAX_SETTINGS: usize = 100;
const CONTAINER_LIBRARIES: [&str; 6] = [
    "testcontainers",
    "dockertest",
    "pytest-docker",
    "spring-boot-docker-compose",
    "github.com/docker/docker",
    "github.com/moby/moby",
];

#[derive(Debug, Clone)]
pub(super) struct Suite {
    pub(super) runner: &'static Runner,
    pub(super) directory: PathBuf,
    /// The values for the key `tests`, the most promising first.
    pub(super) candidates: Vec<String>,
    /// What the project's own command for its tests passes to the runner.
    pub(super) arguments: Vec<String>,
    pub(super) variables: Variables,
    /// The scripts of its package.json, by their names.
    pub(super) scripts: BTreeMap<String, String>,
    /// The text of its manifests.
    pub(super) manifests: String,
    /// The text of the files whose paths suggest that they configure it.
    pub(super) settings: String,
    score: i32,
}

/// The suite that is most likely to reach a database, in the project or in a folder of it.
/// `commands` are the lines of its workflow.
pub(super) fn detect(root: &Path, commands: &[String]) -> Option<Suite> {
    let files = paths::own_files(root);

    let folders =
        paths::children(root).into_iter().filter(|it| it.is_dir() && !paths::is_foreign(it));
    let mut suites = Vec::new();
    for directory in [root.to_owned()].into_iter().chain(folders) {
        suites.extend(runners::ALL.iter().filter_map(|it| Suite::of(it, &directory, &files)));
    }

    // A folder with its own manifest knows better than the root how to run the same files.
    let rank = |suite: &Suite| Reverse((suite.score, suite.directory != root));
    let mut suite = suites.into_iter().min_by_key(rank)?;
    suite.copy_options(commands);

    let own = files.iter().filter_map(|path| path.strip_prefix(&suite.directory).ok());
    let is_setting = |path: &&Path| SETTINGS.iter().any(|it| path.to_string_lossy().contains(it));
    // A tool's own file, such as vitest.config.ts, only changes its reports on GitHub.
    let is_of_tool = |path: &Path| path.to_string_lossy().contains(".config.");
    let settings = own.filter(is_setting).filter(|path| !is_of_tool(path)).take(MAX_SETTINGS);
    suite.settings = settings.map(|path| read(&suite.directory.join(path))).collect();
    Some(suite)
}

impl Suite {
    fn of(runner: &'static Runner, directory: &Path, files: &[PathBuf]) -> Option<Self> {
        let Detection { signs, manifests, dependency, tests, cases, .. } = &runner.detection;
        let found = manifests.iter().flat_map(|pattern| paths::glob(directory, pattern));
        let manifests = String::from_iter(found.map(|path| read(&path)));
        let has_sign = signs.iter().any(|sign| directory.join(sign).exists());
        if !has_sign && !dependency.iter().any(|it| manifests.contains(it)) {
            return None;
        }

        let mut suite = Self {
            runner,
            directory: directory.to_owned(),
            candidates: Vec::new(),
            arguments: Vec::new(),
            variables: Variables::new(),
            scripts: scripts(directory),
            manifests,
            settings: String::new(),
            score: 0,
        };
        let mut ranked = Vec::new();
        for path in files.iter().filter_map(|path| path.strip_prefix(directory).ok()) {
            if !tests.iter().any(|pattern| has_ending(path, pattern)) {
                continue;
            }
            let text = read(&directory.join(path));
            if cases.is_empty() || cases.iter().any(|case| text.contains(case)) {
                let option = runner.detection.file_option.as_ref().and_then(|it| it.of(&text));
                ranked.push((Reverse(score(path, &text.to_lowercase())), path, option));
            }
        }
        if ranked.is_empty() {
            return None;
        }

        ranked.sort();
        suite.score = ranked.iter().take(SCORED_FILES).map(|(score, ..)| score.0.max(0)).sum();
        suite.arguments.extend(ranked.iter().find_map(|(.., option)| option.clone()));
        for (_, path, _) in ranked {
            let name = runner.detection.unit.name(directory, path);
            if !suite.candidates.contains(&name) {
                suite.candidates.push(name);
            }
        }
        Some(suite)
    }

    /// The dependency with which it may start containers. Only a run shows whether a test does,
    /// since a helper usually starts them, and may prefer an address from a variable.
    pub(super) fn container_library(&self) -> Option<&'static str> {
        let mut direct = self.manifests.lines().filter(|line| !line.ends_with("// indirect"));
        direct.find_map(|line| CONTAINER_LIBRARIES.into_iter().find(|it| line.contains(it)))
    }

    /// Takes the variables and the known options from the project's own command.
    fn copy_options(&mut self, commands: &[String]) {
        let Detection { commands: known, options, loaders, .. } = &self.runner.detection;
        let command = known[0].split(' ').next().unwrap_or_default();
        let is_used = |(call, _): &(&String, _)| self.manifests.contains(call.as_str());
        self.arguments.extend(loaders.iter().filter(is_used).map(|(_, option)| option.clone()));

        let mut scripts = Vec::from_iter(self.scripts.iter().filter(|it| it.0.contains("test")));
        scripts.sort_by_key(|(name, _)| !name.contains("integration") && !name.contains("e2e"));
        let lines = scripts.into_iter().map(|(_, line)| line).chain(commands);
        let lines =
            lines.flat_map(|line| line.split(['&', '|', ';'])).flat_map(crate::text::shell::split);
        let is_runner = |word: &String| {
            let program = word.rsplit('/').next().unwrap_or(word);
            program.trim_end_matches(".js").trim_start_matches('_') == command
        };
        let mut calls = lines.filter(|words| !words.iter().any(|word| word.contains("install")));
        let Some(words) = calls.find(|words| words.iter().any(is_runner)) else { return };

        let (before, after) = words.split_at(words.iter().position(is_runner).unwrap_or_default());
        for (name, value) in before.iter().filter_map(|word| word.split_once('=')) {
            if !name.starts_with('-') && !value.contains('$') {
                self.variables.insert(name.to_owned(), value.to_owned());
            }
        }
        if before.iter().any(|word| word == "--experimental-vm-modules") {
            self.variables.insert("NODE_OPTIONS".into(), "--experimental-vm-modules".into());
        }

        for (index, word) in after.iter().enumerate() {
            let has_value = |option: &String| option.ends_with('=') && word.starts_with(option);
            if options.contains(word) || options.iter().any(has_value) {
                self.arguments.push(word.clone());
            } else if options.contains(&format!("{word}=")) {
                self.arguments.extend(after[index..].iter().take(2).cloned());
            }
        }
        self.arguments.dedup();
    }
}

impl FileOption {
    fn of(&self, text: &str) -> Option<String> {
        let word = text.lines().find_map(|line| line.strip_prefix(&self.after))?.trim();
        let is_plain = word.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
        let is_platform = ["linux", "unix", "windows", "darwin", "ignore"].contains(&word);
        (is_plain && !is_platform).then(|| format!("{}{word}", self.option))
    }
}

impl Unit {
    /// `path` is relative to the test's directory.
    fn name(self, directory: &Path, path: &Path) -> String {
        let stem = path.with_extension("").to_string_lossy().into_owned();
        match self {
            Self::File => path.to_string_lossy().into_owned(),
            Self::Module => stem.replace('/', "."),
            Self::Class => stem.rsplit("/java/").next().unwrap_or(&stem).replace('/', "."),
            Self::Package => format!("./{}", path.parent().unwrap_or(path).display()),
            Self::Target => cargo_target(directory, path),
        }
    }
}

/// The option of `cargo test` that selects the target with this file.
fn cargo_target(directory: &Path, path: &Path) -> String {
    // Cargo tests the outermost package, or all members of a workspace that is not a package.
    let folders = Vec::from_iter(path.ancestors().skip(1));
    let package = folders.into_iter().rev().find_map(|folder| {
        let manifest: toml::Table =
            read(&directory.join(folder).join("Cargo.toml")).parse().ok()?;
        manifest.contains_key("package").then_some((folder, manifest))
    });
    let (folder, manifest) = package.unwrap_or((Path::new(""), toml::Table::new()));
    let path = path.strip_prefix(folder).unwrap_or(path);

    let mut declared = manifest.get("test").and_then(toml::Value::as_array).into_iter().flatten();
    let declared = declared.find_map(|target| {
        let root = Path::new(target.get("path")?.as_str()?);
        let has_modules = root.ends_with("mod.rs") || root.ends_with("main.rs");
        let scope = if has_modules { root.parent()? } else { root };
        target.get("name")?.as_str().filter(|_| path.starts_with(scope))
    });
    let discovered = || Path::new(path.strip_prefix("tests").ok()?.iter().next()?).file_stem();
    match declared.or_else(|| discovered()?.to_str()) {
        Some(name) => format!("--test={name}"),
        None if directory.join(folder).join("src/lib.rs").exists() => "--lib".to_owned(),
        None => "--bins".to_owned(),
    }
}

fn score(path: &Path, text: &str) -> i32 {
    let weight = |(weight, hints): &(i32, &[&str]), text: &str| {
        if hints.iter().any(|hint| text.contains(hint)) { *weight } else { 0 }
    };
    let of_text: i32 = HINTS.iter().map(|hints| weight(hints, text)).sum();
    of_text + weight(&PATH_HINTS, &path.to_string_lossy().to_lowercase())
}

/// Whether a file's name matches a pattern. A folder in the pattern may be anywhere in its path.
fn has_ending(path: &Path, pattern: &str) -> bool {
    let (folder, name) = pattern.split_once('/').unwrap_or(("", pattern));
    paths::matches(name, &path.file_name().unwrap_or_default().to_string_lossy())
        && (folder.is_empty() || path.iter().any(|part| part == folder))
}

fn scripts(directory: &Path) -> BTreeMap<String, String> {
    let manifest: serde_json::Value =
        serde_json::from_str(&read(&directory.join("package.json"))).unwrap_or_default();
    serde_json::from_value(manifest["scripts"].clone()).unwrap_or_default()
}

/// The beginning of a file. It is empty if the file can't be read.
pub(super) fn read(path: &Path) -> String {
    let mut bytes = Vec::new();
    if path.is_file() {
        let _ = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
