//! Repeats what a project's command does before it starts its runner.

use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::Variables;
use glomers_platform::shell;
use glomers_world::exec_filter::Exec;

use super::call;
use super::migrations::as_command;
use super::observer::Observation;
use super::variables::is_of_tool;
use crate::project::paths;

/// An observed command, as seen from the test that results from it.
pub(super) struct Prelude<'a> {
    pub(super) observation: &'a Observation,
    /// The project's own files.
    pub(super) files: &'a [PathBuf],
    /// The directory and the variables of the test.
    pub(super) directory: &'a Path,
    pub(super) variables: Variables,
    /// The variables that the command has got from the user's shell.
    pub(super) inherited: &'a Variables,
}

impl Prelude<'_> {
    /// The shell's line that repeats its migrations.
    pub(super) fn migration(&self) -> Option<String> {
        joined(self.observation.migrations.iter().map(|exec| self.line(exec)))
    }

    /// The command that repeats its copies of the project's files, such as `cp .env.example .env`.
    pub(super) fn copies(&self) -> Option<String> {
        joined(self.copy_lines()).map(|line| as_command(&line))
    }

    /// The same with the project's own scripts, which may generate code. `None` if it has run none.
    pub(super) fn copies_and_scripts(&self) -> Option<String> {
        let is_own = |exec: &&Exec| {
            let words = call::command_line(&exec.program, &exec.arguments);
            let operands = call::layers(&words).last().map_or(0, |layer| layer.arguments.len());
            let script = exec.directory.join(&words[words.len() - operands - 1]);
            self.files.contains(&script)
        };
        let scripts = self.observation.scripts.iter().filter(is_own);
        let scripts = joined(scripts.map(|exec| self.line(exec)))?;
        joined(self.copy_lines().chain([scripts])).map(|line| as_command(&line))
    }

    fn copy_lines(&self) -> impl Iterator<Item = String> {
        self.observation.copies.iter().filter_map(|exec| {
            let operands = exec.arguments.iter().filter(|word| !call::is_option(word));
            let operands = Vec::from_iter(operands.map(|word| exec.directory.join(word)));
            let [source, target] = &operands[..] else { return None };
            let is_hidden = source.file_name()?.as_encoded_bytes().starts_with(b".");
            let is_own = is_hidden && source.is_file() || self.files.contains(source);
            is_own.then(|| format!("cp {} {}", self.path(source), self.path(target)))
        })
    }

    /// A call with those of its variables that the test does not have anyway.
    fn line(&self, exec: &Exec) -> String {
        let mut words = Vec::new();
        for (name, value) in &exec.variables {
            let is_known =
                [&self.variables, self.inherited].iter().any(|it| it.get(name) == Some(value));
            if !is_known && !is_of_tool(name) {
                words.push(format!("{name}={}", self.word(value)));
            }
        }

        // The shell has found such a program in the `PATH`.
        let name = exec.program.file_name().filter(|_| exec.program.is_absolute());
        words.push(shell::quoted(&name.unwrap_or(exec.program.as_os_str()).to_string_lossy()));
        words.extend(exec.arguments.iter().map(|argument| self.word(argument)));
        match self.path(&exec.directory).as_str() {
            "." => words.join(" "),
            other => format!("(cd {other} && {})", words.join(" ")),
        }
    }

    /// An address is often in a variable, and may have a password.
    fn word(&self, word: &str) -> String {
        match self.variables.iter().find(|(_, value)| *value == word && word.contains("://")) {
            Some((name, _)) => format!("\"${name}\""),
            None => shell::quoted(word),
        }
    }

    fn path(&self, path: &Path) -> String {
        shell::quoted(&paths::relative(self.directory, path))
    }
}

/// A shim and the program behind it give equal lines.
fn joined(lines: impl Iterator<Item = String>) -> Option<String> {
    let mut lines = Vec::from_iter(lines);
    lines.dedup();
    (!lines.is_empty()).then(|| lines.join(" && "))
}
