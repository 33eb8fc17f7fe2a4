//! Builds the programs in `tests/programs`, and keeps them for later tests.

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;
use std::{env, fs, io};

use glomers_lockstep::Program;
use glomers_lockstep::fork_lock::spawn;
use tempfile::TempDir;

use crate::requirements::{is_installed_with, ran_in_own_process_with};

pub(crate) fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs").join(name)
}

/// Like [`Command::output`], which would affect the programs of concurrent tests.
pub(crate) fn output_of(command: &mut Command) -> io::Result<Output> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    spawn(command)?.wait_with_output()
}

/// Skips the test if the program is not installed.
pub(crate) fn is_installed(program: &str, argument: &str) -> bool {
    is_installed_with(output_of, program, argument)
}

/// Runs the test in a child process. Returns `false` in that process.
pub(crate) fn ran_in_own_process() -> bool {
    ran_in_own_process_with(output_of)
}

/// One of the behaviors in `behaviors.c`.
pub(crate) fn behavior(name: &str) -> Program {
    Program::new(compile("behaviors.c", "behaviors", &[])).argument(name)
}

pub(crate) fn static_behavior(name: &str) -> Program {
    Program::new(compile("behaviors.c", "behaviors-static", &["-static"])).argument(name)
}

/// Like `behavior`, for `waits.c`.
pub(crate) fn waiting(name: &str) -> Program {
    Program::new(compile("waits.c", "waits", &[])).argument(name)
}

pub(crate) fn compile(text: &str, name: &str, options: &[&str]) -> PathBuf {
    try_compile(text, name, options).expect("the test program compiles")
}

/// Without a C compiler none of these tests means anything, so that is an error.
pub(crate) fn try_compile(text: &str, name: &str, options: &[&str]) -> Option<PathBuf> {
    build_once(name, "cc", |cc, output| {
        cc.args(["-O1", "-w", "-pthread"]).args(options).arg("-o").arg(output);
        cc.arg(source(text)).arg("-lrt");
    })
}

/// Skips the test and returns `None` if Go is not installed.
pub(crate) fn go_program(name: &str) -> Option<Program> {
    is_installed("go", "version").then(|| {
        let file = build_once(&format!("{name}-go"), "go", |go, output| {
            go.args(["build", "-o"]).arg(output).arg(source(&format!("{name}.go")));
        });
        Program::new(file.expect("the test program compiles"))
    })
}

/// The program with racing threads in a language. Skips the test and returns `None` if its runtime
/// is not installed.
pub(crate) fn race(language: &str) -> Option<Program> {
    let script = |interpreter, file| {
        is_installed(interpreter, "--version")
            .then(|| Program::new(interpreter).argument(source(file)))
    };
    match language {
        "c" => Some(behavior("race")),
        "go" => go_program("race"),
        "java" => is_installed("javac", "--version").then(|| {
            let classes = build_once("race-java", "javac", |javac, output| {
                javac.arg("-d").arg(output).arg(source("Race.java"));
            });
            let classes = classes.expect("the test program compiles");
            Program::new("java").argument("-cp").argument(classes).argument("Race")
        }),
        "python" => script("python3", "race.py"),
        "node" => script("node", "race.js"),
        "ruby" => script("ruby", "race.rb"),
        _ => panic!("no program for {language}"),
    }
}

/// The output with this name, or `None` if the compiler failed. `tests/run` gives each test a
/// process of its own, and those share a directory.
pub(crate) fn build_once(
    name: &str,
    compiler: &str,
    add_arguments: impl FnOnce(&mut Command, &Path),
) -> Option<PathBuf> {
    static OWN: LazyLock<TempDir> = LazyLock::new(|| tempfile::tempdir().unwrap());
    let directory =
        env::var_os("GLOMERS_TEST_LOGS").map_or_else(|| OWN.path().into(), PathBuf::from);
    let built = directory.join(format!("{name}.built"));
    if !built.exists() {
        let scratch = tempfile::tempdir_in(&directory).unwrap();
        let mut command = Command::new(compiler);
        add_arguments(command.stdin(Stdio::null()), &scratch.path().join(name));
        let status = spawn(&mut command).and_then(|mut child| child.wait());
        if !status
            .unwrap_or_else(|error| panic!("these tests need `{compiler}`: {error}"))
            .success()
        {
            return None;
        }
        // This fails if another test was faster, whose program may already be running.
        let _ = fs::rename(scratch.path(), &built);
    }
    Some(built.join(name))
}
