//! The command that starts a challenge, given the projects in and around the working directory.

use std::fs;
use std::path::{Path, PathBuf};

use glomers_platform::shell;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_workloads::challenges::{self, Challenge};

use crate::course::new::{Language, challenge_of_project, is_unchanged_solution};

/// The command that starts challenge `next`, after `program` has passed the previous one.
pub(super) fn command(next: &Challenge, program: &NodeProgram) -> String {
    let projects = Projects::find();
    let is_first = challenges::course()
        .find(|challenge| challenge.workload() == next.workload())
        .is_some_and(|first| first.number == next.number);
    if is_first || program.is_bundled {
        let language = (!program.is_built_in()).then(|| Language::of_program(program.main_file()));
        return projects.start(next, language.flatten().unwrap_or_else(|| projects.language()));
    }
    if let Some((directory, default)) = projects.all.first().filter(|it| it.0 == Path::new(".")) {
        return make_test(directory, default, next);
    }
    with_program(next.number, program)
}

/// `glomers challenge` with these words, on a program of the user's own.
pub(super) fn with_program(words: &str, program: &NodeProgram) -> String {
    let path = shell::path(&Path::new(".").join(shell::relative(&program.program)));
    let mut command = shell::own(&format!("challenge {words} {path}"));
    if !program.arguments.is_empty() {
        command = format!("{command} -- {}", shell::command_line(&program.arguments));
    }
    command
}

/// The command that creates a skeleton in `directory`, which must be quoted.
pub(super) fn new_project(directory: &str, language: Language) -> String {
    format!("new {directory} --unsolved --language {}", language.name())
}

/// The command that tests a project on `challenge`. Its Makefile selects `default`.
fn make_test(directory: &Path, default: &Challenge, challenge: &Challenge) -> String {
    let command = match shell::path(directory).as_str() {
        "." => "make test".to_owned(),
        directory => format!("make -C {directory} test"),
    };
    match challenge.number {
        number if number == default.number => command,
        number => format!("{command} CHALLENGE={number}"),
    }
}

/// The user's starter projects.
pub(super) struct Projects {
    /// Whether the working directory is a starter project. If so, the other projects are its
    /// siblings; otherwise they are its subdirectories.
    is_inside: bool,
    /// The working directory first, then the other projects, most recently changed first.
    all: Vec<(PathBuf, &'static Challenge)>,
}

impl Projects {
    pub(super) fn find() -> Self {
        let current = challenge_of_project(Path::new(".")).map(|it| (PathBuf::from("."), it));
        let is_inside = current.is_some();
        let entries = fs::read_dir(if is_inside { ".." } else { "." }).into_iter().flatten();
        // An unchanged example is not the user's work.
        let is_own = |project: &Path| !is_unchanged_solution(&project.join("Makefile"));
        let mut others = Vec::new();
        for path in entries.flatten().map(|entry| entry.path()) {
            if let Some(challenge) = challenge_of_project(&path)
                && is_own(&path)
            {
                others.push((path.strip_prefix(".").unwrap_or(&path).to_owned(), challenge));
            }
        }
        let modified = |path: &Path| fs::metadata(path).and_then(|it| it.modified()).ok();
        let mut all: Vec<_> = current.into_iter().filter(|(path, _)| is_own(path)).collect();
        while let Some(newest) = (0..others.len()).max_by_key(|&index| modified(&others[index].0)) {
            all.push(others.swap_remove(newest));
        }
        Self { is_inside, all }
    }

    /// The language that the user works in, if there is a project to judge by.
    pub(super) fn known_language(&self) -> Option<Language> {
        let projects = self.all.iter().map(|(directory, _)| directory.as_path());
        [Path::new(".")].into_iter().chain(projects).find_map(Language::of_directory)
    }

    /// The language that the user works in, or else the default of `glomers new`.
    pub(super) fn language(&self) -> Language {
        self.known_language().unwrap_or(Language::Rust)
    }

    /// The command that tests the user's node for this workload, or else creates a skeleton.
    pub(super) fn start(&self, challenge: &Challenge, language: Language) -> String {
        match self.all.iter().find(|(_, other)| other.workload() == challenge.workload()) {
            Some((directory, default)) => make_test(directory, default, challenge),
            None => shell::own(&new_project(&self.sibling(&self.free_name(challenge)), language)),
        }
    }

    /// The name for a challenge's skeleton. An example may have taken the plain number.
    fn free_name(&self, Challenge { number, .. }: &Challenge) -> String {
        let suffix = if self.parent().join(number).exists() { "-unsolved" } else { "" };
        format!("{number}{suffix}")
    }

    /// The quoted path for a new project next to the existing ones.
    pub(super) fn sibling(&self, name: &str) -> String {
        shell::path(&self.parent().join(name))
    }

    fn parent(&self) -> &'static Path {
        Path::new(if self.is_inside { ".." } else { "" })
    }
}
