//! Lets a test skip itself if the machine lacks something. Test programs include this file as a
//! module.
//!
//! A test that needs more than Rust, make and a C compiler must have `#[ignore = "needs …"]`, which
//! leaves it to `make test-all`.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::{env, thread};

/// Reports that the calling test is skipped, and why.
///
/// `make test` counts the skipped tests by the file that `GLOMERS_SKIPPED_TESTS` names.
///
/// # Panics
/// If `GLOMERS_NO_SKIPS` is set.
pub(crate) fn skip(reason: &str) {
    assert!(env::var_os("GLOMERS_NO_SKIPS").is_none(), "GLOMERS_NO_SKIPS is set, but {reason}");
    record_skip(reason);
}

fn record_skip(reason: &str) {
    let thread = thread::current();
    let test = thread.name().expect("a test skips itself on a thread that has its name");
    let line = format!("{} {test}: {}", env!("CARGO_PKG_NAME"), reason.replace('\n', " "));
    if let Some(path) = env::var_os("GLOMERS_SKIPPED_TESTS") {
        let file = OpenOptions::new().append(true).create(true).open(path);
        // A single write, so that the lines of concurrent tests don't interleave.
        file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()))
            .expect("the list of skipped tests can be written");
    } else {
        let _ = writeln!(io::stderr(), "skipped {line}");
    }
}

/// Keeps `make test` independent of what else is installed.
fn assert_is_ignored(requirement: &str) {
    assert!(
        ignored_option().is_some(),
        "`make test` must not need {requirement}: add #[ignore = \"needs …\"] to this test"
    );
}

/// The option with which this program runs ignored tests, if it does.
fn ignored_option() -> Option<String> {
    env::args().find(|option| ["--ignored", "--include-ignored"].contains(&option.as_str()))
}

/// A folder of recorded histories and verdicts, which are not part of the repository: below
/// `GLOMERS_CONFORMANCE`, or below `shared/conformance` beside the checkout. Without it the calling
/// test is skipped. `GLOMERS_CONFORMANCE=none` permits that despite `GLOMERS_NO_SKIPS`.
pub(crate) fn recorded_verdicts(folder: &str) -> Option<PathBuf> {
    assert_is_ignored("recorded verdicts");
    if env::var_os("GLOMERS_CONFORMANCE").is_some_and(|path| path == "none") {
        record_skip("GLOMERS_CONFORMANCE is none");
        return None;
    }
    let beside = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/conformance");
    let path = env::var_os("GLOMERS_CONFORMANCE").map_or(beside, PathBuf::from).join(folder);
    if path.is_dir() {
        return Some(path);
    }
    skip(&format!(
        "no recorded verdicts at {} (GLOMERS_CONFORMANCE names another place)",
        path.display()
    ));
    None
}

/// [`Command::output`], or a replacement that can't disturb programs which this process supervises.
type Runner = fn(&mut Command) -> io::Result<Output>;

/// Whether a program is installed: whether it succeeds with `argument`, such as `--version`. If
/// not, the calling test is skipped.
pub(crate) fn is_installed(program: &str, argument: &str) -> bool {
    is_installed_with(Command::output, program, argument)
}

pub(crate) fn is_installed_with(run: Runner, program: &str, argument: &str) -> bool {
    assert_is_ignored(program);
    match run(Command::new(program).arg(argument)) {
        Ok(output) if output.status.success() => return true,
        Ok(output) => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            let error = stderr.lines().last().map_or(output.status.to_string(), str::to_owned);
            skip(&format!("`{program} {argument}` failed: {error}"));
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            skip(&format!("{program} is not on the PATH"));
        }
        Err(error) => skip(&format!("{program} does not start: {error}")),
    }
    false
}

/// Gives the calling test a process of its own, for tests that depend on process-wide state.
///
/// Runs the test in a child process and returns `true`, after which the caller returns. In that
/// child process it returns `false`.
///
/// # Panics
/// If the test fails in the child process.
pub(crate) fn ran_in_own_process() -> bool {
    ran_in_own_process_with(Command::output)
}

pub(crate) fn ran_in_own_process_with(run: Runner) -> bool {
    const IS_ALONE: &str = "GLOMERS_TEST_IS_ALONE";
    if env::var_os(IS_ALONE).is_some() {
        return false;
    }
    let thread = thread::current();
    let mut test = Command::new(env::current_exe().expect("the test program has a path"));
    test.args(["--exact", thread.name().expect("a test's thread has its name")]);
    test.args(ignored_option()).env(IS_ALONE, "1");
    let output = run(&mut test).expect("the test program starts");
    // Indented, so that `make test` does not count these results a second time.
    let report = String::from_utf8_lossy(&output.stdout).replace('\n', "\n    ");
    let _ = io::stderr().write_all(&output.stderr);
    assert!(report.contains("test result: ok. 1 passed"), "{}\n{report}", output.status);
    true
}
