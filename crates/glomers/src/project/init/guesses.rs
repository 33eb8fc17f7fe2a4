//! What tests may need beyond the arguments and variables of their runner. Each guess is tried only
//! if the tests don't work without it.

use std::path::{Path, PathBuf};

use glomers_protocol::text::list;

use super::draft::Draft;
use super::observer::shell_variables;
use super::service::ENV_EXAMPLES;
use super::setup::Surroundings;
use super::variables::{Environment, is_of_tool};
use crate::project::{git, paths, servers};

/// The files with the tests' variables, the most specific first.
const ENV_FILES: [&str; 4] = [".env.test", ".env.testing", ".test.env", ".env"];
const MAX_LISTED: usize = 4;

/// A copy of a draft that first runs the project's own scripts, if its command has any.
pub(super) fn scripts(draft: &Draft) -> Option<Draft> {
    let mut draft = Draft { prepare: Some(draft.further_preparation.clone()?), ..draft.clone() };
    draft.guesses.push("that the tests need the files which earlier scripts generate".to_owned());
    Some(draft)
}

/// Copies of a draft, each with further variables.
pub(super) fn environments(draft: &Draft, surroundings: &Surroundings) -> Vec<Draft> {
    let root = &draft.servers.root;
    let mut guesses = Vec::new();

    if let Some(file) = env_files(root, &draft.directory).into_iter().next() {
        let guess = format!("the variables of {}", paths::relative(root, &file));
        guesses.push((guess, Environment { files: vec![file], ..Environment::default() }));
    }
    // Without files of its own, a suite usually runs in the application's container.
    if let Some(service) = surroundings.application() {
        let (files, variables) = (service.env_files.clone(), service.variables.clone());
        let guess = format!("the variables of the service {}", service.name);
        guesses.push((guess, Environment { files, variables }));
    }
    let of_shell = of_shell(root);
    let names = list(of_shell.variables.keys().cloned(), MAX_LISTED);
    guesses.push((format!("{names} of your shell"), of_shell));

    let with = |(guess, mut environment): (String, Environment)| {
        environment.files.retain(|file| !draft.environment.files.contains(file));
        environment.files.extend_from_slice(&draft.environment.files);
        environment.variables.extend(draft.environment.variables.clone());
        if environment == draft.environment {
            return None;
        }
        environment.override_defaults(draft.runner);
        let mut draft = Draft { environment, ..draft.clone() };
        draft.guesses.push(format!("that the tests need {guess}"));
        Some(draft)
    };
    guesses.into_iter().filter_map(with).collect()
}

/// The usual env files that exist, the most specific first.
pub(super) fn env_files(root: &Path, directory: &Path) -> Vec<PathBuf> {
    let names = ENV_FILES.iter().chain(&ENV_EXAMPLES);
    let paths = names.flat_map(|name| [directory.join(name), root.join(name)]);
    paths.filter(|path| path.is_file()).collect()
}

/// Whether a value is the URL of a built-in server.
pub(super) fn is_address(value: &str) -> bool {
    let scheme = value.split_once("://").map_or("", |(scheme, _)| scheme);
    scheme.split([':', '+']).any(|word| servers::named(word).is_some())
}

/// The shell's addresses, and those of its variables that the project mentions.
fn of_shell(root: &Path) -> Environment {
    let mut variables = shell_variables();
    variables.retain(|name, _| !is_of_tool(name));
    let names = Vec::from_iter(variables.keys().cloned());
    // Any text may have a short word such as `CI`.
    let distinctive = names.iter().filter(|name| name.contains('_') || name.starts_with("PG"));
    let mentioned = git::committed(root, distinctive.map(String::as_str));
    variables.retain(|name, value| is_address(value) || mentioned.contains(name.as_str()));
    Environment { files: Vec::new(), variables }
}
