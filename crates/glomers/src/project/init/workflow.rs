//! Finds the jobs that run the tests in a project's GitHub workflows.
//!
//! - `matrix`: the entries of a job;
//! - `job`: its services and its steps for one entry;
//! - `expression`: the values of `${{ … }}`.

mod expression;
mod job;
mod matrix;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::Variables;

use self::job::Scope;
pub(super) use self::job::{STAND_IN, runs_tests};
use self::matrix::Entry;
use super::setup::Setup;
use super::yaml::{self, Node};
use crate::project::{paths, servers};

/// What GitHub gives every job, by the texts with which a project may read it.
const OF_GITHUB: [(&str, &[&str]); 3] = [
    ("CI", &["\"CI\"", "'CI'", "env.CI"]),
    ("GITHUB_ACTIONS", &["GITHUB_ACTIONS"]),
    ("GITHUB_WORKFLOW", &["GITHUB_WORKFLOW"]),
];

/// How likely a job is to test the project with a server. The first field matters most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    has_server: bool,
    runs_tests: bool,
    /// Its repository may have other projects.
    mentions_project: bool,
    is_on_linux: bool,
    /// The entry of its matrix names a server, or its variables do.
    selects_server: bool,
    has_test_in_name: bool,
}

struct Reader<'a> {
    root: &'a Path,
    jobs: Vec<(Rank, Setup)>,
}

/// The variables that GitHub gives every job.
pub(super) fn implicit_variables() -> Variables {
    OF_GITHUB.iter().map(|(name, _)| ((*name).to_owned(), "true".to_owned())).collect()
}

/// Whether a variable is one of those, and the project's settings don't read it.
pub(super) fn is_unread(name: &str, settings: &str) -> bool {
    OF_GITHUB
        .iter()
        .any(|(own, texts)| *own == name && !texts.iter().any(|it| settings.contains(it)))
}

/// The workflows of the repository that the project is in.
pub(super) fn files(root: &Path) -> Vec<PathBuf> {
    paths::glob(paths::repository(root), ".github/workflows/*.y*ml")
}

/// The jobs that have a server or may run tests, the most likely first. A job appears once for each
/// entry of its matrix that makes a difference.
pub(super) fn read(root: &Path, files: &[PathBuf]) -> Result<Vec<Setup>, String> {
    let mut reader = Reader { root, jobs: Vec::new() };
    for path in files {
        reader.add_workflow(path, None)?;
    }
    reader.jobs.sort_by_key(|(rank, _)| Reverse(*rank));

    let mut distinct: Vec<Setup> = Vec::new();
    for (_, job) in reader.jobs {
        let is_like =
            |other: &Setup| (&other.steps, &other.variables) == (&job.steps, &job.variables);
        if !distinct.iter().any(is_like) {
            distinct.push(job);
        }
    }
    Ok(distinct)
}

impl Reader<'_> {
    /// `caller` is the file and the job that call it as a reusable workflow, with their scope.
    fn add_workflow(
        &mut self,
        path: &Path,
        caller: Option<(&Path, &Node, &Scope<'_>)>,
    ) -> Result<(), String> {
        let (root, repository) = (self.root, paths::repository(self.root));
        let workflow = yaml::read(root, path)?;
        let located = |problem| yaml::located(root, path, problem);
        let declaration = workflow.get("on").and_then(|on| on.get("workflow_call"));

        for (name, job) in workflow.entries("jobs").map_err(located)? {
            let entries = matrix::entries(job);
            for matrix in &entries {
                let (inputs, variables) = Default::default();
                let mut scope = Scope { repository, matrix, inputs, variables };
                scope.inputs = match caller {
                    Some((_, job, outer)) => outer.inputs(declaration, Some(job)),
                    None => scope.inputs(declaration, None),
                };
                if !scope.runs(job) {
                    continue;
                }
                let called = job.text_of("uses").and_then(|it| it.strip_prefix("./"));
                if let Some(called) = called.map(|it| repository.join(it)) {
                    if caller.is_none() && called.is_file() {
                        self.add_workflow(&called, Some((path, job, &scope)))?;
                    }
                    continue;
                }

                let system = scope.value(job, "runs-on").unwrap_or_default().to_lowercase();
                let selected = servers_in(matrix.values().chain(scope.inputs.values()));
                let mut setup = scope.read(&workflow, job).map_err(located)?;
                setup.source = format!("the job {name} in {}", paths::relative(root, path));
                setup.files.extend(caller.iter().map(|it| it.0).chain([path]).map(Path::to_owned));
                omit_servers_of_others(&mut setup, &selected, &entries);

                let rank = Rank {
                    has_server: setup.has_server(),
                    runs_tests: !setup.steps.is_empty(),
                    mentions_project: self.is_mentioned(&setup),
                    is_on_linux: !system.contains("windows") && !system.contains("macos"),
                    selects_server: !selected.is_empty() || has_server_in_variables(&setup),
                    has_test_in_name: name.contains("test"),
                };
                if rank.has_server || rank.runs_tests {
                    self.jobs.push((rank, setup));
                }
            }
        }
        Ok(())
    }

    fn is_mentioned(&self, setup: &Setup) -> bool {
        let folder = self.root.strip_prefix(paths::repository(self.root)).unwrap_or(self.root);
        setup.steps.iter().any(|step| {
            step.directory.starts_with(self.root)
                || step.script.contains(&*folder.to_string_lossy())
        })
    }
}

/// A job often declares the servers of all entries of its matrix, although each uses only one.
fn omit_servers_of_others(setup: &mut Setup, selected: &BTreeSet<u16>, entries: &[Entry]) {
    let others = &servers_in(entries.iter().flat_map(Entry::values)) - selected;
    let is_of_other =
        |server: &servers::Server| !selected.is_empty() && others.contains(&server.port);
    let unused =
        setup.services.extract_if(.., |it| it.server().is_some_and(|it| is_of_other(it.0)));
    for service in unused {
        setup
            .omissions
            .push(format!("the service {}: it is for another entry of the matrix", service.name));
    }
}

fn has_server_in_variables(setup: &Setup) -> bool {
    let variables = setup.steps.iter().map(|step| &step.variables).chain([&setup.variables]);
    !servers_in(variables.flat_map(Variables::values)).is_empty()
}

/// The servers whose names are words of these texts, by their ports.
fn servers_in<'a>(texts: impl Iterator<Item = &'a String>) -> BTreeSet<u16> {
    let words = texts.flat_map(|text| text.split(|it: char| !it.is_ascii_alphabetic()));
    words.filter_map(servers::named).map(|(server, _)| server.port).collect()
}
