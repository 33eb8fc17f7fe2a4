//! The commands that may run a project's tests: the user's, a workflow's, or a guess.

use std::path::Path;

use glomers_plan::cluster_file::variables::Variables;
use glomers_platform::shell;
use glomers_world::exec_filter::Exec;

use super::observer::STEP;
use super::setup::{Setup, Step};
use super::{suite, workflow};

/// A script or a target with one of these in its name may run tests, unless it has one of the
/// others.
const OF_TESTS: [&str; 3] = ["test", "e2e", "integration"];
const OF_OTHERS: [&str; 14] = [
    "bench", "browser", "build", "clean", "cov", "debug", "down", "latest", "lint", "load", "post",
    "pre", "reset", "watch",
];
const MAX_GUESSED_STEPS: usize = 4;

/// Steps that are observed together.
#[derive(Debug, Clone, Default)]
pub(super) struct TestCommand {
    /// In words.
    pub(super) title: String,
    pub(super) is_guess: bool,
    /// Those that all steps have.
    pub(super) variables: Variables,
    pub(super) steps: Vec<Step>,
    /// Whether another command has asked Docker to run it.
    pub(super) is_in_container: bool,
    pub(super) is_repeated: bool,
}

impl TestCommand {
    /// A whole line may be in quotes, as in `glomers init -- "make db && pytest"`.
    pub(super) fn typed(root: &Path, words: &[String]) -> Self {
        let line = match words {
            [line] if line.contains(' ') && !root.join(line).exists() => line.clone(),
            _ => shell::command_line(words),
        };
        Self {
            title: "your command".to_owned(),
            steps: vec![Step::new(root, line)],
            ..Self::default()
        }
    }

    /// The steps of a job, and then the scripts and targets whose names suggest tests.
    pub(super) fn of_project(root: &Path, directory: &Path, job: &Setup) -> Vec<Self> {
        let mut commands = Vec::new();
        let mut variables = job.variables.clone();
        if !job.steps.is_empty() {
            variables.extend(workflow::implicit_variables());
            let title = "the steps of the job".to_owned();
            let (variables, steps) = (variables.clone(), job.steps.clone());
            commands.push(Self { title, variables, steps, ..Self::default() });
        }

        let steps = guessed_steps(root, directory);
        if !steps.is_empty() {
            variables.extend(job.steps.iter().flat_map(|step| step.variables.clone()));
            let title =
                Vec::from_iter(steps.iter().map(|step| format!("`{}`", step.script))).join(", ");
            commands.push(Self { title, is_guess: true, variables, steps, ..Self::default() });
        }
        commands
    }

    /// The steps that another command runs in the project's containers.
    pub(super) fn in_container(steps: Vec<Step>) -> Self {
        Self {
            title: "the command of its container".to_owned(),
            steps,
            is_in_container: true,
            ..Self::default()
        }
    }

    /// The same command, for the servers that it has asked Docker to start.
    pub(super) fn repeated(&self) -> Self {
        Self {
            title: "it again, with its own servers".to_owned(),
            is_repeated: true,
            ..self.clone()
        }
    }

    /// What has been guessed on the way to one of its programs.
    pub(super) fn guess(&self, exec: &Exec) -> Option<String> {
        if self.is_in_container {
            return Some("that the tests' container only has the project's files".to_owned());
        }
        let step = self.steps.get(exec.variables.get(STEP)?.parse::<usize>().ok()?)?;
        self.is_guess.then(|| format!("that `{}` runs the tests", step.script))
    }

    pub(super) fn sets(&self, name: &str) -> bool {
        self.variables.contains_key(name)
            || self.steps.iter().any(|it| it.variables.contains_key(name))
    }
}

fn guessed_steps(root: &Path, directory: &Path) -> Vec<Step> {
    let runs_tests = |name: &&str| {
        OF_TESTS.iter().any(|it| name.contains(it)) && !OF_OTHERS.iter().any(|it| name.contains(it))
    };

    let mut steps = Vec::new();
    for name in suite::scripts(directory).keys().map(String::as_str).filter(runs_tests) {
        steps.push(Step::new(directory, format!("npm run {}", shell::quoted(name))));
    }
    let Some(folder) = [directory, root].into_iter().find(|it| it.join("Makefile").is_file())
    else {
        return limited(steps);
    };
    let makefile = suite::read(&folder.join("Makefile"));
    let rules = makefile.lines().filter_map(|line| line.split_once(':'));
    let targets = rules.filter(|(_, rest)| !rest.starts_with('=')).map(|(name, _)| name);
    let is_plain =
        |name: &&str| name.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it));
    for name in targets.filter(is_plain).filter(runs_tests) {
        steps.push(Step::new(folder, format!("make {name}")));
    }
    limited(steps)
}

/// Prefers the tests that are likely to need a server, and then the most general names.
fn limited(mut steps: Vec<Step>) -> Vec<Step> {
    steps.dedup();
    steps.sort_by_key(|step| {
        (!step.script.contains("integration") && !step.script.contains("e2e"), step.script.len())
    });
    steps.truncate(MAX_GUESSED_STEPS);
    steps
}
