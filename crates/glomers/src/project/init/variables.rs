//! Turns the environment in which a runner has started into the keys `env` and `env-file`.
//!
//! The project's own tools have read its env files, each in its own dialect. So a file is named
//! only for the values on which Glomers' reader agrees with them, and `env` has all others.

use std::path::PathBuf;
use std::sync::LazyLock;

use globset::GlobMatcher;
use glomers_plan::cluster_file::variables::{Variables, read_env_file, split_reference};

use super::call::{Arguments, Call};
use crate::project::paths;
use crate::project::runners::Runner;

/// What shells, package managers and GitHub set for their own use, and what every host has.
const OF_TOOLS: [&str; 8] = [
    "{_,HOSTNAME,OLDPWD,PWD,SHELL,SHLVL,TERM,USER}",
    "{GLOMERS_*,HOME,JAVA_HOME,LANG,LD_LIBRARY_PATH,PATH}",
    "{MAKE*,MFLAGS,TASK_*,GITHUB_{ENV,OUTPUT,PATH,WORKSPACE}}",
    "{npm_*,BERRY_*,COLOR,COREPACK_*,EDITOR,INIT_CWD,NODE,NODE_PATH,PNPM_*,PROJECT_CWD,YARN_*}",
    "{COVERAGE_*,HATCH_*,LC_CTYPE,PDM_*,PIP_*,PIPENV_*,POETRY_*,UV,UV_*,VIRTUAL_ENV*}",
    "{BUNDLE_*,BUNDLER_*,GEM_*,MANPATH,RUBYLIB,RUBYOPT}",
    "{ASDF_*,MISE_*,PYENV_*,_PYENV_*,RBENV_*}",
    "{RUSTUP_*,RUST_RECURSION_COUNT}",
];

/// The keys `env-file` and `env`. A value may refer to a variable of the files as `${NAME}`.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Environment {
    pub(super) files: Vec<PathBuf>,
    pub(super) variables: Variables,
}

impl Environment {
    /// The variables that a command has given its runner. `inherited` are those that it got from
    /// the user's shell, and `read` are the project's files that it has read.
    pub(super) fn observed(all: &Variables, inherited: &Variables, read: &[PathBuf]) -> Self {
        let mut files = Vec::new();
        let mut of_files = Variables::new();
        for path in read {
            let mut own = Variables::new();
            let is_loaded = read_env_file(path, &mut own).is_ok()
                && own.keys().all(|name| all.contains_key(name))
                && own.iter().any(|(name, value)| all[name] == *value);
            if is_loaded && read_env_file(path, &mut of_files).is_ok() {
                files.push(path.clone());
            }
        }

        let mut variables = all.clone();
        variables.retain(|name, value| match of_files.get(name) {
            Some(own) => own != value,
            None => inherited.get(name) != Some(value) && !is_of_tool(name),
        });
        Self { files, variables }
    }

    /// Adds the options of a call that a runner takes only from its environment.
    pub(super) fn add_options(&mut self, call: &Call, arguments: &Arguments) {
        // Node.js refuses `--env-file` in its variable.
        let is_allowed = |option: &&String| !option.starts_with("--env-file");
        self.append("NODE_OPTIONS", call.node_options.iter().filter(is_allowed));
        if let Some(name) = &call.runner.detection.properties {
            self.append(name, arguments.known.iter().filter(|option| option.starts_with("-D")));
        }
    }

    fn append<'a>(&mut self, name: &str, words: impl Iterator<Item = &'a String>) {
        for word in words {
            let value = self.variables.entry(name.to_owned()).or_default();
            *value = format!("{value} {word}").trim_start().to_owned();
        }
    }

    /// Adds the references that keep the defaults of a runner from overriding the files.
    pub(super) fn override_defaults(&mut self, runner: &Runner) {
        for name in resolved(&self.files, &Variables::new()).into_keys() {
            if has_default(runner, &name) {
                self.variables.entry(name).or_insert_with_key(|name| reference(name));
            }
        }
    }
}

pub(super) fn is_of_tool(name: &str) -> bool {
    static PATTERNS: LazyLock<[GlobMatcher; OF_TOOLS.len()]> =
        LazyLock::new(|| OF_TOOLS.map(|it| paths::matcher(it).expect("a test reads it")));
    PATTERNS.iter().any(|pattern| pattern.is_match(name))
}

pub(super) fn has_default(runner: &Runner, name: &str) -> bool {
    runner.keys.get("env").is_some_and(|variables| variables.get(name).is_some())
}

pub(super) fn reference(name: &str) -> String {
    format!("${{{name}}}")
}

/// The values that a program gets from these files and variables.
pub(super) fn resolved(files: &[PathBuf], variables: &Variables) -> Variables {
    let mut of_files = Variables::new();
    for path in files {
        // A run reports a malformed file.
        let _ = read_env_file(path, &mut of_files);
    }

    let mut all = of_files.clone();
    for (name, value) in variables {
        let (mut text, mut rest) = (String::new(), value.as_str());
        while let Some((before, name, after)) = split_reference(rest) {
            text += before;
            text += &of_files.get(name).cloned().unwrap_or_else(|| reference(name));
            rest = after;
        }
        all.insert(name.clone(), text + rest);
    }
    all
}
