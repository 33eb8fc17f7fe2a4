//! The built-in test runners. To add one, add a file to `runners` and a line to [`DEFINITIONS`].

use std::collections::BTreeMap;
use std::sync::LazyLock;

use glomers_launcher::NODE_PRELOAD;
use serde::Deserialize;

use super::script::Scripts;

/// If several fit a project equally well, the first one is chosen.
const DEFINITIONS: [&str; 11] = [
    include_str!("runners/pytest.toml"),
    include_str!("runners/django.toml"),
    include_str!("runners/go.toml"),
    include_str!("runners/vitest.toml"),
    include_str!("runners/jest.toml"),
    include_str!("runners/mocha.toml"),
    include_str!("runners/node.toml"),
    include_str!("runners/rust.toml"),
    include_str!("runners/maven.toml"),
    include_str!("runners/rspec.toml"),
    include_str!("runners/minitest.toml"),
];

macro_rules! files {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!("runners/", $name)))),*] };
}

/// The plugins and scripts that the definitions name.
const FILES: &[(&str, &str)] = files![
    "GlomersLauncher.java",
    "GlomersMarks.java",
    "glomers_calls.cjs",
    "glomers_calls.py",
    "glomers_circus.cjs",
    "glomers_commits.py",
    "glomers_commits.rb",
    "glomers_django.py",
    "glomers_drivers.cjs",
    "glomers_handlers.go",
    "glomers_jest.cjs",
    "glomers_marks.cjs",
    "glomers_marks.go",
    "glomers_marks.py",
    "glomers_marks.rb",
    "glomers_minitest.rb",
    "glomers_mocha.cjs",
    "glomers_modules.cjs",
    "glomers_node.cjs",
    "glomers_node_setup.mjs",
    "glomers_overlay.go",
    "glomers_preload.cjs",
    "glomers_pytest.py",
    "glomers_rspec.rb",
    "glomers_selection.cjs",
    "glomers_sources.cjs",
    "glomers_tap.rb",
    "glomers_vitest.mjs",
    "glomers_vitest_setup.mjs",
    "maven.sh",
    "suites.sh",
];

/// The files with which any process of Node.js announces the stacks of its requests.
const STACKS_IN_NODE: [&str; 3] = ["glomers_drivers.cjs", "glomers_modules.cjs", NODE_PRELOAD];
/// Those with which it also marks calls.
const MARKS_IN_NODE: [&str; 3] = ["glomers_calls.cjs", "glomers_marks.cjs", "glomers_sources.cjs"];

pub(super) static ALL: LazyLock<Vec<Runner>> = LazyLock::new(|| {
    DEFINITIONS.iter().map(|text| toml::from_str(text).expect("a test reads it")).collect()
});

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Runner {
    /// The value of the key `runner`.
    pub(super) name: String,
    /// It must be installed: in the `PATH`, or in one of these folders of the project.
    pub(super) program: String,
    pub(super) folders: Vec<String>,
    /// The variables that the test gets from the user's shell.
    pub(super) inherits: Vec<String>,
    /// What the test finds in `$GLOMERS_DATA_DIR`.
    files: Vec<String>,
    /// Whether those files mark the calls from test code into the project.
    pub(super) marks_calls: bool,
    is_javascript: bool,
    /// The plain keys of `[test]`.
    pub(super) keys: toml::Table,
    /// Its commands. `@TESTS@` is the key `tests`, or else `default_tests`. `@FILES@` is the same
    /// without the names of cases, and `@TEST_LINES@` is one word with a line for each item. The
    /// script `build` has `@BUILD_TESTS@` and `@BUILD_ARGS@` instead.
    pub(super) scripts: Scripts,
    pub(super) default_tests: Vec<String>,
    /// The placeholders that are the first parameters of the script `case`.
    pub(super) selectors: Vec<String>,
    /// The script `migrate` applies only if the test's directory has this file.
    pub(super) migrates_if: Option<String>,
    pub(super) detection: Detection,
}

/// How `glomers init` recognizes a runner and its tests. Paths, commands and options may have
/// wildcards.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Detection {
    /// A project uses it if it has one of the `signs`, or if a manifest has the `dependency`.
    pub(super) signs: Vec<String>,
    pub(super) manifests: Vec<String>,
    pub(super) dependency: Option<String>,
    /// The command lines that start it. Each has the program, and words among its arguments.
    pub(super) commands: Vec<String>,
    /// Further command lines, each with the option that does the same.
    pub(super) loaders: BTreeMap<String, String>,
    /// The command lines of other runners whose tests it can run, but not with their options.
    pub(super) replaces: Vec<String>,
    /// The options that are known to work in `args`. `=` marks one with a value, here and below.
    pub(super) options: Vec<String>,
    /// The same for those that must follow `--`.
    pub(super) passed_options: Vec<String>,
    /// Those that would interfere with the selection of one case.
    pub(super) selecting_options: Vec<String>,
    /// Those that Glomers sets itself, or that only change reports and speed.
    pub(super) needless_options: Vec<String>,
    /// The variable that passes the options `-D` on to the tests.
    pub(super) properties: Option<String>,
    /// Whether `--name` means the same as `-name`.
    pub(super) has_single_dashes: bool,
    /// The ends of the paths of its files, and texts of which each file contains one.
    pub(super) tests: Vec<String>,
    pub(super) cases: Vec<String>,
    pub(super) unit: Unit,
    pub(super) file_option: Option<FileOption>,
    /// The variables of a workflow that would invalidate the user's own build.
    pub(super) build_variables: Vec<String>,
}

/// How the key `tests` names a file.
#[derive(Debug, Default, Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Unit {
    #[default]
    File,
    /// `shop.tests.test_orders`
    Module,
    /// `./orders`
    Package,
    /// `--test=orders`
    Target,
    /// `com.example.OrdersTest`
    Class,
}

/// An option whose value is the word that follows a text in a file of tests.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FileOption {
    pub(super) after: String,
    pub(super) option: String,
}

pub(super) fn named(name: &str) -> Option<&'static Runner> {
    ALL.iter().find(|runner| runner.name.eq_ignore_ascii_case(name))
}

pub(super) fn names() -> Vec<&'static str> {
    ALL.iter().map(|runner| runner.name.as_str()).collect()
}

/// Splits an item of the key `tests`, such as `./orders::TestPay`, before the name of its case.
pub(super) fn split_case(item: &str) -> (&str, Option<&str>) {
    item.split_once("::").map_or((item, None), |(source, case)| (source, Some(case)))
}

impl Runner {
    /// The name and the text of each file that it adds to the test's host.
    pub(super) fn files(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let of_node = MARKS_IN_NODE.into_iter().filter(|_| self.is_javascript);
        self.files
            .iter()
            .map(String::as_str)
            .chain(of_node)
            .map(file)
            .chain(self.files_of_servers())
    }

    /// The same for the project's own servers, which are likely to have the language of their
    /// tests.
    pub(super) fn files_of_servers(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        STACKS_IN_NODE.into_iter().filter(|_| self.is_javascript).map(file)
    }
}

fn file(name: &str) -> (&'static str, &'static str) {
    *FILES.iter().find(|(known, _)| *known == name).expect("a test reads it")
}
