//! Reads what a project's command has asked of Docker: servers to start, and commands to run in a
//! container.

use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::Variables;
use glomers_platform::shell;
use glomers_world::exec_filter::Exec;

use super::call::is_option;
use super::compose;
use super::service::{self, Service};
use super::setup::{Setup, Step, Surroundings};
use super::variables::{reference, resolved};
use super::workflow::runs_tests;

/// The options of Compose, and of its commands `run`, `exec` and `up`, that have a value.
const WITH_VALUE: [&str; 20] = [
    "-e",
    "-f",
    "-l",
    "-p",
    "-t",
    "-u",
    "-v",
    "-w",
    "--entrypoint",
    "--env",
    "--env-file",
    "--exit-code-from",
    "--file",
    "--name",
    "--profile",
    "--project-directory",
    "--project-name",
    "--user",
    "--volume",
    "--workdir",
];

/// The options at the start of some words, each with its value or an empty one.
struct Options<'a> {
    pairs: Vec<(&'a str, &'a str)>,
    rest: &'a [String],
}

/// Adds the services of a call to the surroundings. Returns the commands that it runs in containers
/// of the project, as if they ran in `root`.
///
/// # Errors
/// If a Compose file is malformed.
pub(super) fn apply(
    root: &Path,
    exec: &Exec,
    surroundings: &mut Surroundings,
) -> Result<Vec<Step>, String> {
    let arguments = match &exec.arguments[..] {
        all if exec.program.to_string_lossy().ends_with("compose") => all,
        [command, rest @ ..] if command == "compose" => rest,
        [command, rest @ ..] if command == "run" => {
            add_container(exec, rest, surroundings);
            return Ok(Vec::new());
        }
        _ => return Ok(Vec::new()),
    };

    let global = Options::of(arguments);
    let [command, rest @ ..] = global.rest else { return Ok(Vec::new()) };
    if !["exec", "run", "start", "up"].contains(&command.as_str()) {
        return Ok(Vec::new());
    }
    let files = files(exec, &global);
    if !files.is_empty() && files != surroundings.compose.files {
        surroundings.compose = compose::read(root, &files)?;
    }

    let setup = &surroundings.compose;
    let options = Options::of(rest);
    let own =
        |name: &str| setup.services.iter().find(|it| it.name == name && it.server().is_none());
    Ok(match (command.as_str(), options.rest) {
        ("exec" | "run", [name, words @ ..]) => {
            Vec::from_iter(own(name).and_then(|it| in_container(root, it, words, &options, exec)))
        }
        _ => {
            let services = setup.services.iter().filter(|it| it.server().is_none());
            let steps = services.filter_map(|it| in_container(root, it, &[], &options, exec));
            steps.filter(|step| runs_tests(&step.script)).collect()
        }
    })
}

/// `arguments` follow `docker run`.
fn add_container(
    exec: &Exec,
    arguments: &[String],
    Surroundings { job, compose }: &mut Surroundings,
) {
    let Some(mut service) = service::of_docker_run(&exec.directory, arguments) else { return };
    if service.server().is_none() || job.services.iter().any(|it| it.name == service.name) {
        return;
    }
    // `-e NAME` passes on the caller's own variable.
    for (name, value) in &mut service.variables {
        if *value == reference(name) {
            *value = exec.variables.get(name).cloned().unwrap_or_default();
        }
    }
    if job.source.is_empty() {
        "a call of `docker run`".clone_into(&mut job.source);
    }
    job.services.push(service);
    // The tests evidently don't use the Compose file, unless a later call shows that.
    *compose = Setup::default();
}

/// The files that a call of Compose uses.
fn files(exec: &Exec, options: &Options<'_>) -> Vec<PathBuf> {
    let mut names = Vec::from_iter(options.values(["-f", "--file"]));
    if names.is_empty() {
        names.extend(exec.variables.get("COMPOSE_FILE").iter().flat_map(|it| it.split(':')));
    }
    if names.is_empty() {
        return compose::files(&exec.directory);
    }
    names.iter().filter_map(|name| exec.directory.join(name).canonicalize().ok()).collect()
}

/// `words` replace the service's own command.
fn in_container(
    root: &Path,
    service: &Service,
    words: &[String],
    options: &Options<'_>,
    exec: &Exec,
) -> Option<Step> {
    let words = if words.is_empty() { &service.command } else { words };
    let mut variables: Variables = resolved(&service.env_files, &service.variables);
    for assignment in options.values(["-e", "--env"]) {
        let inherited = || Some((assignment, exec.variables.get(assignment)?.as_str()));
        if let Some((name, value)) = assignment.split_once('=').or_else(inherited) {
            variables.insert(name.to_owned(), value.to_owned());
        }
    }
    (!words.is_empty()).then(|| Step { variables, ..Step::new(root, shell::command_line(words)) })
}

impl<'a> Options<'a> {
    fn of(mut words: &'a [String]) -> Self {
        let mut pairs = Vec::new();
        loop {
            words = match words {
                [name, value, rest @ ..] if WITH_VALUE.contains(&name.as_str()) => {
                    pairs.push((name.as_str(), value.as_str()));
                    rest
                }
                [option, rest @ ..] if is_option(option) => {
                    pairs.push(option.split_once('=').unwrap_or((option, "")));
                    rest
                }
                rest => return Self { pairs, rest },
            };
        }
    }

    fn values(&self, names: [&str; 2]) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |(name, _)| names.contains(name)).map(|(_, value)| *value)
    }
}
