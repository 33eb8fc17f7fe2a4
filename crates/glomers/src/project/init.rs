//! Drafts a cluster file from what a project already has. Everything here is read, and nothing is
//! run: `glomers init` then tries the draft, and keeps what works.
//!
//! - `yaml`: a tree with lines; `compose` and `workflow`: the two formats that declare a `service`;
//! - `hosts`: the services that are built-in servers;
//! - `suite`: the runner, and the files that may reach a database; `migrations`: their schema;
//! - `draft`: the result, which repairs itself from a run's errors; `render`: its text.

mod compose;
mod draft;
mod hosts;
mod migrations;
mod render;
mod service;
mod suite;
mod workflow;
mod yaml;

use std::path::{Path, PathBuf};

pub(crate) use self::draft::Draft;
use self::draft::Surroundings;
use self::service::{ENV_EXAMPLES, Setup};
use self::suite::Suite;
use super::{paths, runners, servers};

/// The files with the tests' variables, the most specific first.
const ENV_FILES: [&str; 4] = [".env.test", ".env.testing", ".test.env", ".env"];

/// `root` is the project, and `from` a workflow or a Compose file to read instead of its own.
///
/// # Errors
/// A message, if a file is malformed, or if the project has no tests or no database.
pub(crate) fn draft(root: &Path, from: Option<&Path>) -> Result<Draft, String> {
    let setup = match from {
        Some(path) => read_named(root, path)?,
        None => read_own(root)?,
    };
    let suite = suite::detect(root, &setup.commands).ok_or_else(no_suite)?;

    let mut omissions = setup.omissions.clone();
    let mut hosts = hosts::of_services(root, &setup.services, &mut omissions);
    let mut source = setup.source.clone();
    if hosts.is_empty() {
        hosts = hosts::of_drivers(&suite.manifests);
        source = "the project's dependencies".to_owned();
    }
    if hosts.is_empty() {
        return Err(no_database(&omissions));
    }

    let mut variables = setup.variables.clone();
    let of_build = &suite.runner.detection.build_variables;
    let is_of_build = |name: &str| of_build.iter().any(|pattern| paths::matches(pattern, name));
    for name in variables.keys().filter(|name| is_of_build(name)) {
        omissions.push(format!("the variable {name}: it only configures the workflow's build"));
    }
    variables.retain(|name, _| !is_of_build(name));
    if setup.is_job {
        variables.extend(workflow::implicit_variables(&suite.settings));
    }
    variables.extend(suite.variables.clone());
    let mut env_files = env_files(root, &suite, &setup);
    if let Some(application) = setup.application().filter(|_| variables.is_empty()) {
        // Without files of its own, a suite usually runs in the application's container.
        if env_files.is_empty() || env_files.iter().any(|file| is_example(file)) {
            variables = application.variables.clone();
            env_files.extend(application.env_files.iter().cloned());
        }
    }
    env_files.dedup();

    let migrations = migrations::candidates(root, &suite, &setup);
    let surroundings = Surroundings { source, hosts, variables, env_files, migrations, omissions };
    Ok(Draft::new(root, suite, surroundings))
}

fn read_named(root: &Path, path: &Path) -> Result<Setup, String> {
    let path = root.join(path);
    if yaml::read(root, &path)?.get("jobs").is_some() {
        workflow::read(root, &[path])
    } else {
        compose::read(root, &[path])
    }
}

/// A workflow describes the tests' own setup, whereas Compose often describes production.
fn read_own(root: &Path) -> Result<Setup, String> {
    let job = workflow::read(root, &workflow::files(root))?;
    if job.services.iter().any(|service| service.server().is_some()) {
        return Ok(job);
    }

    // A job may still start the Compose file, and give the tests their variables.
    let mut setup = compose::read(root, &compose::files(root))?;
    setup.services.extend(job.services);
    setup.variables = job.variables;
    setup.omissions.extend(job.omissions);
    setup.commands.splice(..0, job.commands);
    Ok(setup)
}

/// The file with the tests' variables, if they have one.
fn env_files(root: &Path, suite: &Suite, setup: &Setup) -> Vec<PathBuf> {
    let is_mentioned = |name: &str| setup.commands.iter().any(|line| line.contains(name));
    let is_used = |name: &&&str| !setup.is_job || is_mentioned(name);
    let names = ENV_FILES.iter().chain(&ENV_EXAMPLES).filter(is_used);
    let mut files = names.flat_map(|name| [suite.directory.join(name), root.join(name)]);
    Vec::from_iter(files.find(|path| path.is_file()))
}

fn is_example(path: &Path) -> bool {
    ENV_EXAMPLES.iter().any(|name| path.ends_with(name))
}

fn no_suite() -> String {
    format!(
        "this folder is not empty, and has no tests of a known runner: {}.\nFor another runner, \
         write the cluster file by hand; see `glomers doc cluster-file`. To create a new project, \
         run `glomers new NAME`.",
        runners::names().join(", ")
    )
}

fn no_database(omissions: &[String]) -> String {
    let omitted = String::from_iter(omissions.iter().map(|it| format!("\n  omitted {it}")));
    let remark = if omitted.is_empty() {
        " SQLite is not enough, since a fault needs a server."
    } else {
        ""
    };
    format!(
        "this project has no built-in server in its workflows, its Compose files or its \
         dependencies.{remark}{omitted}\nThe built-in servers are {}. If another Compose file has \
         one, pass it with --from. For other servers, see `glomers doc cluster-file`.",
        servers::names().join(", ")
    )
}

#[cfg(test)]
mod tests;
