//! Drafts a cluster file from what a project already has. Nothing here runs anything: `glomers
//! init` observes the project's own command, tries the drafts, and keeps what works.
//!
//! - `yaml`: a tree with lines; `compose` and `workflow`: the two formats of a `setup`, which
//!   declares each `service`; `hosts`: the services that are built-in servers;
//! - `command`: the commands that may run the tests; `observer`: the programs that one starts;
//! - `call`: recognizes a runner among them, and sorts its arguments; `variables`: the same for its
//!   environment; `docker`: reads the calls of Docker; `prelude`: repeats the earlier calls;
//! - `migrations`: the ways to create a schema;
//! - `suite`: the runner's files that may reach a database;
//! - `recipe`: joins all that into drafts; `guesses`: further drafts, if those fail;
//! - `draft`: the result, which repairs itself from a run's errors;
//! - `render`: its files; `origin`: which values may be committed with it.

mod call;
mod command;
mod compose;
mod docker;
mod draft;
mod guesses;
mod hosts;
mod migrations;
mod observer;
mod origin;
mod prelude;
mod recipe;
mod render;
mod service;
mod setup;
mod suite;
mod variables;
mod workflow;
mod yaml;

use std::path::Path;

pub(crate) use self::draft::Draft;
pub(crate) use self::recipe::Recipe;
pub(crate) use self::render::Files;
use self::setup::{Setup, Surroundings};
use super::paths;

/// How many entries of matrices and jobs are worth a try.
const MAX_JOBS: usize = 3;

/// The ways in which the project in `root` may run its tests, the most likely first. There is at
/// least one. `from` is a workflow or a Compose file to read instead of its own, and `command` is
/// the user's command for the tests, or empty.
///
/// # Errors
/// A message, if a file is malformed, or if the project has no tests or no database.
pub(crate) fn read(
    root: &Path,
    from: Option<&Path>,
    command: &[String],
) -> Result<Vec<Recipe>, String> {
    let all = match from {
        Some(path) => read_named(root, &root.join(path))?,
        None => read_own(root, command)?,
    };
    let files = paths::own_files(root);
    let mut recipes = all.into_iter().map(|it| Recipe::new(root, &files, it, command));
    let first = recipes
        .next()
        .unwrap_or_else(|| Recipe::new(root, &files, Surroundings::default(), command))?;
    Ok([first].into_iter().chain(recipes.flatten()).collect())
}

fn read_named(root: &Path, path: &Path) -> Result<Vec<Surroundings>, String> {
    let files = [path.to_owned()];
    if yaml::read(root, path)?.get("jobs").is_some() {
        let jobs = workflow::read(root, &files)?.into_iter().take(MAX_JOBS);
        return Ok(jobs.map(|job| Surroundings { job, compose: Setup::default() }).collect());
    }
    Ok(vec![Surroundings { job: Setup::default(), compose: compose::read(root, &files)? }])
}

/// A workflow describes the tests' own setup, whereas Compose often describes production. But a
/// command that the user runs on their own machine is more likely to use Compose.
fn read_own(root: &Path, command: &[String]) -> Result<Vec<Surroundings>, String> {
    let compose = || compose::read(root, &compose::files(root));
    let mut jobs = workflow::read(root, &workflow::files(root))?;
    let has_server = jobs.first().is_some_and(Setup::has_server);
    jobs.retain(|job| job.has_server() == has_server);
    jobs.truncate(if command.is_empty() { MAX_JOBS } else { usize::from(has_server) });

    let mut all = Vec::new();
    for job in jobs {
        // A job without servers may still start those of Compose, and give the tests their
        // variables.
        let compose = if has_server { Setup::default() } else { compose()? };
        all.push(Surroundings { job, compose });
    }
    let compose =
        if all.is_empty() { Some(compose()?) } else { compose().ok().filter(Setup::has_server) };
    if let Some(compose) = compose {
        let index = if command.is_empty() { all.len() } else { 0 };
        all.insert(index, Surroundings { job: Setup::default(), compose });
    }
    Ok(all)
}

#[cfg(test)]
mod tests;
