//! Ranks a runner's files by how likely they are to reach a database, and guesses the runner of a
//! project. The rank only decides the order in which they are tried.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::{Component, Path, PathBuf};

use globset::GlobMatcher;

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

/// A runner's tests in one directory.
#[derive(Debug, Clone)]
pub(super) struct Suite {
    pub(super) runner: &'static Runner,
    pub(super) directory: PathBuf,
    /// The most promising comes first.
    files: Vec<TestFile>,
    /// The text of its manifests.
    pub(super) manifests: String,
}

#[derive(Debug, Clone)]
struct TestFile {
    /// It is relative to the suite's directory.
    path: PathBuf,
    score: i32,
    /// The option that it needs, such as a build tag of Go.
    option: Option<String>,
}

impl Suite {
    /// The suite that is most likely to reach a database, in the project or in a folder of it.
    /// `files` are all of the project's.
    pub(super) fn guess(root: &Path, files: &[PathBuf]) -> Option<Self> {
        let folders =
            paths::children(root).into_iter().filter(|it| it.is_dir() && !paths::is_foreign(it));
        let mut suites = Vec::new();
        for directory in [root.to_owned()].into_iter().chain(folders) {
            let used = runners::ALL.iter().filter(|runner| is_used(runner, &directory));
            suites.extend(used.map(|runner| Self::new(runner, &directory, files)));
        }

        // A folder with its own manifest knows better than the root how to run the same files.
        suites.retain(|suite| !suite.is_empty());
        suites.into_iter().min_by_key(|suite| Reverse((suite.score(), suite.directory != root)))
    }

    /// The runner's tests among the project's `files`.
    pub(super) fn new(runner: &'static Runner, directory: &Path, files: &[PathBuf]) -> Self {
        let anywhere =
            |pattern: &String| paths::matcher(&format!("**/{}", pattern.replace('/', "/**/")));
        let patterns: Vec<GlobMatcher> =
            runner.detection.tests.iter().filter_map(anywhere).collect();
        let relative = files.iter().filter_map(|path| path.strip_prefix(directory).ok());
        let tests = relative.filter(|path| patterns.iter().any(|it| it.is_match(path)));

        let manifests = manifests(runner, directory);
        let mut suite =
            Self { runner, directory: directory.to_owned(), files: Vec::new(), manifests };
        suite.add(tests.filter(|path| !path.iter().any(|part| part == "testdata")));
        suite
    }

    fn add<'a>(&mut self, paths: impl Iterator<Item = &'a Path>) {
        let Detection { cases, file_option, .. } = &self.runner.detection;
        for path in paths {
            let text = read(&self.directory.join(path));
            if cases.is_empty() || cases.iter().any(|case| text.contains(case)) {
                let option = file_option.as_ref().and_then(|it| it.of(&text));
                let score = score(path, &text.to_lowercase());
                self.files.push(TestFile { path: path.to_owned(), score, option });
            }
        }
        self.files.sort_by_key(|file| Reverse(file.score));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    pub(super) fn score(&self) -> i32 {
        self.files.iter().take(SCORED_FILES).map(|file| file.score.max(0)).sum()
    }

    /// The values for the key `tests`, the most promising first.
    pub(super) fn candidates(&self) -> Vec<String> {
        let names =
            self.files.iter().map(|it| self.runner.detection.unit.name(&self.directory, &it.path));
        let mut seen = BTreeSet::new();
        names.filter(|name| seen.insert(name.clone())).collect()
    }

    /// The option that its most promising files need.
    pub(super) fn option(&self) -> Option<&String> {
        self.files.iter().find_map(|file| file.option.as_ref())
    }

    /// Whether an operand of the runner names any of its files.
    pub(super) fn is_selected_by(&self, operand: &str) -> bool {
        !self.selected_by(operand).is_empty()
    }

    /// Keeps the files that the operands of the runner name, unless they name none.
    pub(super) fn narrow(&mut self, operands: &[String]) {
        // A file that the project names is a test, whatever it is called.
        let named = operands.iter().map(|operand| Path::new(operand.trim_start_matches("./")));
        let is_new = |path: &&Path| {
            self.directory.join(path).is_file() && !self.is_selected_by(&path.to_string_lossy())
        };
        let new = Vec::from_iter(named.filter(is_new));
        self.add(new.into_iter());

        let selected = BTreeSet::from_iter(operands.iter().flat_map(|it| self.selected_by(it)));
        if !selected.is_empty() {
            self.files.retain(|file| selected.contains(&file.path));
        }
    }

    /// An operand is a path, a wildcard, a module or a package. Otherwise it may be part of a path.
    fn selected_by(&self, operand: &str) -> Vec<PathBuf> {
        let unit = self.runner.detection.unit;
        if matches!(unit, Unit::Target | Unit::Class) {
            return Vec::new();
        }
        let operand = operand.split("::").next().unwrap_or(operand).trim_end_matches("...");
        let operand =
            Path::new(operand).strip_prefix(&self.directory).unwrap_or(Path::new(operand));
        let start = PathBuf::from_iter(operand.components().filter(|it| *it != Component::CurDir));
        let text = start.to_string_lossy();
        let (wildcard, module) = (paths::matcher(&text), PathBuf::from(text.replace('.', "/")));

        let is_named = |path: &Path| match unit {
            _ if path.starts_with(&start) => true,
            Unit::Module => {
                path.starts_with(&module) || module.starts_with(path.with_extension(""))
            }
            Unit::Package => {
                path.parent().is_some_and(|it| it != Path::new("") && start.ends_with(it))
            }
            _ => wildcard.as_ref().is_some_and(|it| it.is_match(path)),
        };
        let is_part =
            |path: &Path| matches!(unit, Unit::File) && path.to_string_lossy().contains(&*text);
        let all = || self.files.iter().map(|file| file.path.clone());
        let named = Vec::from_iter(all().filter(|path| is_named(path)));
        if named.is_empty() { all().filter(|path| is_part(path)).collect() } else { named }
    }

    /// The text of those of the project's `files` whose paths suggest that they configure it.
    pub(super) fn settings(&self, files: &[PathBuf]) -> String {
        let own = files.iter().filter_map(|path| path.strip_prefix(&self.directory).ok());
        let is_setting =
            |path: &&Path| SETTINGS.iter().any(|it| path.to_string_lossy().contains(it));
        // A tool's own file, such as vitest.config.ts, only changes its reports on GitHub.
        let is_of_tool = |path: &Path| path.to_string_lossy().contains(".config.");
        let settings = own.filter(is_setting).filter(|path| !is_of_tool(path)).take(MAX_SETTINGS);
        settings.map(|path| read(&self.directory.join(path))).collect()
    }

    /// The dependency with which it may start containers. Only a run shows whether a test does,
    /// since a helper usually starts them, and may prefer an address from a variable.
    pub(super) fn container_library(&self) -> Option<&'static str> {
        let mut direct = self.manifests.lines().filter(|line| !line.ends_with("// indirect"));
        direct.find_map(|line| CONTAINER_LIBRARIES.into_iter().find(|it| line.contains(it)))
    }
}

/// Whether the files of a directory suggest a runner.
fn is_used(runner: &Runner, directory: &Path) -> bool {
    let Detection { signs, dependency, .. } = &runner.detection;
    signs.iter().any(|sign| directory.join(sign).exists())
        || dependency.as_ref().is_some_and(|it| manifests(runner, directory).contains(it))
}

fn manifests(runner: &Runner, directory: &Path) -> String {
    let found = runner.detection.manifests.iter().flat_map(|it| paths::glob(directory, it));
    found.map(|path| read(&path)).collect()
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

/// The scripts of a package.json, by their names.
pub(super) fn scripts(directory: &Path) -> BTreeMap<String, String> {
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
