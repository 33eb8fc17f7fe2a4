//! Writes a script for each test program of Go or Cargo, called a suite, so that no run has to
//! start the build tool. `runners/suites.sh` runs the scripts.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, io};

use glomers_platform::shell::quoted;
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use crate::project::expansion::BUILD_FOLDER;

#[derive(Default)]
pub(super) struct Suite {
    /// The group of its cases in reports.
    pub(super) name: String,
    pub(super) directory: PathBuf,
    pub(super) variables: Vec<Variable>,
    pub(super) program: PathBuf,
    pub(super) arguments: Vec<String>,
    /// The cases that the key `tests` names. The launcher reports those that the suite lacks.
    pub(super) cases: Vec<String>,
    /// The arguments that select those cases, unless Glomers selects one itself.
    pub(super) selection: Vec<String>,
}

pub(super) struct Variable {
    pub(super) name: String,
    pub(super) value: String,
    /// Whether it replaces a variable of the test.
    pub(super) is_forced: bool,
}

/// Writes the scripts, and their list.
pub(super) fn write(suites: &[Suite]) -> io::Result<()> {
    if suites.is_empty() {
        return Err(io::Error::other("there are no tests to run"));
    }
    let mut lines = Vec::new();
    for suite in suites {
        let stem = suite.file_stem();
        replace_file(&format!("{stem}.sh"), &suite.script())?;
        lines.push(format!("{stem} {}\n", suite.name));
    }
    replace_file("list", &lines.concat())
}

/// The folder for the results of the build.
pub(super) fn folder() -> io::Result<PathBuf> {
    Ok(env::current_dir()?.join(env::var_os(BUILD_FOLDER).unwrap_or_default()))
}

/// Replaces a file atomically, since another command may be using it.
fn replace_file(name: &str, text: &str) -> io::Result<()> {
    let folder = folder()?;
    let mut file = NamedTempFile::new_in(&folder)?;
    file.write_all(text.as_bytes())?;
    file.persist(folder.join(name))?;
    Ok(())
}

/// Runs a build tool, and returns its stdout.
pub(super) fn output_of(command: &mut Command) -> io::Result<String> {
    let output = command.stderr(Stdio::inherit()).output()?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let words = [command.get_program()].into_iter().chain(command.get_args().take(1));
    let name = Vec::from_iter(words.map(|word| word.to_string_lossy())).join(" ");
    Err(io::Error::other(format!("`{name}` failed ({}).", output.status)))
}

impl Suite {
    /// The name of its files in the build's folder.
    pub(super) fn file_stem(&self) -> String {
        let hash = Sha256::digest(format!("{} {}", self.directory.display(), self.name));
        String::from_iter(hash[..8].iter().map(|byte| format!("{byte:02x}")))
    }

    fn script(&self) -> String {
        let path = |path: &Path| quoted(&path.to_string_lossy());
        let words = |words: &[String]| Vec::from_iter(words.iter().map(|it| quoted(it))).join(" ");

        let mut lines = vec![format!("cd {} || exit", path(&self.directory))];
        if !self.cases.is_empty() {
            lines.extend([
                r#"if [ -z "$GLOMERS_CASE" ]; then"#.to_owned(),
                format!(r"  printf '=== SUITE EXPECTS %s\n' {}", words(&self.cases)),
                format!(r#"  set -- {} "$@""#, words(&self.selection)),
                "fi".to_owned(),
            ]);
        }
        // A shell can't set a variable with any other name.
        for Variable { name, value, is_forced } in self.variables.iter().filter(|it| it.is_plain())
        {
            let export = format!("export {name}={}", quoted(value));
            lines.push(if *is_forced {
                export
            } else {
                format!(r#"[ "${{{name}+set}}" ] || {export}"#)
            });
        }
        lines.push(format!(r#"exec {} {} "$@""#, path(&self.program), words(&self.arguments)));
        lines.join("\n") + "\n"
    }
}

impl Variable {
    fn is_plain(&self) -> bool {
        self.name.starts_with(|first: char| !first.is_ascii_digit())
            && self.name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
    }
}
