//! Finds the interpreter behind a version manager's shim.
//!
//! With pyenv, asdf or mise, `python3` is a program that selects the real interpreter. pyenv's
//! starts dozens of processes to do so, which takes longer than starting Python. So the shim is
//! asked once, and every node of a sweep starts the interpreter directly.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use glomers_lockstep::{Output, Process, Program};
use which::{which, which_in};

use super::first_bytes;

/// The name of the directory in which version managers keep their shims.
const SHIMS: &str = "shims";
const TIMEOUT_NS: u64 = 1_000_000_000;

/// An interpreter's name without a version, and the arguments with which it prints its path.
const QUESTIONS: [(&str, [&str; 2]); 3] = [
    ("python", ["-c", "import sys; print(sys.executable)"]),
    ("node", ["-p", "process.execPath"]),
    ("ruby", ["-e", "puts RbConfig.ruby"]),
];

/// The interpreter of a script that begins with `#!/usr/bin/env python3` or the like, if `search`,
/// a value of `PATH`, leads to a shim. With `None`, the script is executed as usual.
pub(crate) fn interpreter_behind_shim(script: &Path, search: &OsStr) -> Option<PathBuf> {
    let start = first_bytes(script).filter(|_| which(script).is_ok())?;
    let line = start.strip_prefix(b"#!/usr/bin/env ")?.split(|byte| *byte == b'\n').next()?;
    let name = str::from_utf8(line).ok()?;
    let directory = script.parent()?;
    behind_shim(&which_in(name, Some(search), directory).ok()?, directory)
}

/// The interpreter that a program selects in this directory, if the program is a shim.
pub fn behind_shim(program: &Path, directory: &Path) -> Option<PathBuf> {
    /// By shim and directory.
    type Answers = BTreeMap<(PathBuf, PathBuf), Option<PathBuf>>;
    static ANSWERS: Mutex<Answers> = Mutex::new(BTreeMap::new());

    if !program.parent()?.ends_with(SHIMS) {
        return None;
    }
    let key = (program.to_owned(), directory.to_owned());
    let mut answers = ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    answers.entry(key).or_insert_with_key(|(shim, directory)| ask(shim, directory)).clone()
}

/// Runs the shim in the script's directory, where a file such as `.python-version` applies. It runs
/// under virtual time, which bounds how long it can take.
fn ask(shim: &Path, directory: &Path) -> Option<PathBuf> {
    let name = shim.file_name()?.to_str()?.trim_end_matches(|it| matches!(it, '0'..='9' | '.'));
    let program = Program::new(shim)
        .arguments(QUESTIONS.iter().find(|question| question.0 == name)?.1)
        .directory(directory)
        .variable("PWD", directory)
        .share_cpu();
    let mut process = Process::start(&program).ok()?;
    let mut output = Output::default();
    process.close_input();
    while let Some(now_ns) = process.deadline_ns().filter(|ns| *ns < TIMEOUT_NS) {
        process.step(now_ns, b"", &mut output).ok()?;
    }
    process.exit_status()?.success().then_some(())?;
    let interpreter = Path::new(str::from_utf8(&output.stdout).ok()?.strip_suffix('\n')?);
    (interpreter.is_absolute() && which(interpreter).is_ok()).then(|| interpreter.to_owned())
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;

    /// Another process writes the file, so that no thread that forks can hold it open for writing.
    fn write_script(path: &Path, text: &str) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let arguments = ["-c", "printf %s \"$1\" >\"$0\"", path.to_str().unwrap(), text];
        assert!(Command::new("sh").args(arguments).status().unwrap().success());
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    #[test]
    fn a_shim_is_asked_once_in_the_directory_of_the_script() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        write_script(&path("shims/python3"), "#!/bin/sh\necho >>calls\necho /bin/sh\n");
        write_script(&path("project/node.py"), "#!/usr/bin/env python3\n");
        for _ in 0..2 {
            let found = interpreter_behind_shim(&path("project/node.py"), path("shims").as_ref());
            assert_eq!(found, Some("/bin/sh".into()));
        }
        assert_eq!(fs::read_to_string(path("project/calls")).unwrap(), "\n");
    }

    #[test]
    fn other_wrappers_and_failing_shims_are_left_to_run() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        write_script(&path("node.py"), "#!/usr/bin/env python3\n");
        write_script(&path("bin/python3"), "#!/bin/sh\necho /bin/sh\n");
        write_script(&path("shims/python3"), "#!/bin/sh\necho /bin/sh\nexit 1\n");
        for search in ["bin", "shims"] {
            assert_eq!(interpreter_behind_shim(&path("node.py"), path(search).as_ref()), None);
        }
    }
}
