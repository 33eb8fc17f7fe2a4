//! The guide's `[test]` tables select exactly one case with the real runners, whatever its name.
//!
//! Each suite in this folder has names with special characters, beside names that contain them.

use std::env;
use std::os::unix::fs::symlink;
use std::path::Path;

use crate::support::requirements::{is_installed, skip};
use crate::support::{Ended, Sandbox, compile, has_virtual_time};

const GUIDE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/src/own-service.md");
const STORE: &str = "version = 4\n[host.store]\nrun = './server'\nready.port = 7000\n";
/// A sweep mentions this if the run of one case selects anything else.
const SELECTION_PROBLEM: &str = "command `case`";

/// A project with a server, and with this file of tests.
fn project(path: &str, suite: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    sandbox.write(path, suite);
    sandbox.write(
        "server.c",
        [include_str!("../nodes/shop.h"), "int main() { serve(store); }"].concat(),
    );
    compile(sandbox.path(), "cc -w -o server server.c");
    Some(sandbox)
}

/// Links a runner that `.ci/run` has installed into the project. Without it, the test is skipped.
fn link_runner(sandbox: &Sandbox, name: &str) -> bool {
    let path = env::var_os("GLOMERS_TEST_RUNNERS").map(|folder| Path::new(&folder).join(name));
    let Some(path) = path.and_then(|path| path.canonicalize().ok()) else {
        skip(&format!("GLOMERS_TEST_RUNNERS is not a folder with {name}, as `.ci/run` creates it"));
        return false;
    };
    symlink(path, sandbox.path().join(name)).expect("the project is writable");
    true
}

/// Sweeps some seeds with this table.
fn sweep(sandbox: &Sandbox, table: &str, seeds: &str) -> Ended {
    sandbox.write("cluster.toml", [STORE, table].concat());
    sandbox.glomers(format!("sweep cluster.toml --strategy points {seeds}"))
}

/// Sweeps with the table below a heading of the guide, and returns the log of the first case.
fn sweep_as_in_guide(sandbox: &Sandbox, heading: &str) -> String {
    let guide = std::fs::read_to_string(GUIDE).expect("the page is there");
    let (_, section) = guide.split_once(&format!("### {heading}\n")).expect("it has the heading");
    let table = section.split("```").nth(1).and_then(|listing| listing.strip_prefix("toml"));
    // The plan begins with a lost reply in each case that has a request.
    let ended = sweep(sandbox, table.expect("it has a listing"), "--seeds 0..3");
    ended.expect_code(0).expect_said(&["3 interrupted", "Tried 3 of"]);
    assert!(!ended.stdout.contains(SELECTION_PROBLEM), "{}", ended.stdout);
    let run =
        ended.stdout.lines().find_map(|line| line.strip_prefix("Stored seed 0 (interrupted): "));
    let log = sandbox.path().join(run.expect("it is stored")).join("node-logs/test.log");
    std::fs::read_to_string(log).expect("it is written")
}

/// Asserts that the log has lines with `marker`, and that they all have `expected`.
#[track_caller]
fn assert_each_line(log: &str, marker: &str, expected: &str) {
    let mut lines = log.lines().filter(|line| line.contains(marker));
    assert!(log.contains(marker) && lines.all(|line| line.contains(expected)), "{log}");
}

#[test]
#[ignore = "needs pytest"]
fn pytest_runs_one_case() {
    let Some(sandbox) = project("tests/test_bank.py", include_str!("test_bank.py")) else { return };
    if is_installed("python3", "-cimport pytest") {
        assert_each_line(&sweep_as_in_guide(&sandbox, "pytest"), "collected", "collected 1 item");
    }
}

#[test]
#[ignore = "needs Go"]
fn go_runs_one_case() {
    let Some(sandbox) = project("bank_test.go", include_str!("bank_test.go")) else { return };
    if is_installed("go", "version") {
        compile(sandbox.path(), "go test -c -o app.test bank_test.go");
        assert_each_line(&sweep_as_in_guide(&sandbox, "Go"), "TestPay/", "TestPay//_(GET)");
    }
}

#[test]
#[ignore = "needs Jest"]
fn jest_runs_one_case() {
    // Jest prints no results of its own beside jest-junit.
    let hook = "beforeEach(() => {
        process.stdout.write(`case ${expect.getState().currentTestName};\\n`);
    });";
    let suite = [include_str!("bank.test.js"), hook].concat();
    let Some(sandbox) = project("bank.test.js", &suite) else { return };
    if is_installed("node", "--version") && link_runner(&sandbox, "node_modules") {
        // Babel would take most of the time.
        sandbox.write("package.json", r#"{ "jest": { "transform": {} } }"#);
        assert_each_line(&sweep_as_in_guide(&sandbox, "Jest"), "] case ", "case / (GET);");
    }
}

#[test]
#[ignore = "needs Mocha"]
fn mocha_runs_one_case() {
    let Some(sandbox) = project("test/bank.js", include_str!("bank.test.js")) else { return };
    if is_installed("node", "--version") && link_runner(&sandbox, "node_modules") {
        assert_each_line(&sweep_as_in_guide(&sandbox, "Mocha"), "# tests", "# tests 1");
    }
}

#[test]
#[ignore = "needs JUnit"]
fn junit_runs_one_case() {
    let Some(sandbox) = project("BankTest.java", include_str!("BankTest.java")) else { return };
    if is_installed("javac", "-version") && link_runner(&sandbox, "junit.jar") {
        compile(sandbox.path(), "javac -cp junit.jar -d classes BankTest.java");
        assert_each_line(
            &sweep_as_in_guide(&sandbox, "JUnit"),
            "tests started",
            " 1 tests started",
        );
    }
}

#[test]
fn a_shell_and_make_get_a_name_as_text_or_not_at_all() {
    let Some(sandbox) = project("suite.c", include_str!("suite.c")) else { return };
    sandbox.write("shop.h", include_str!("../nodes/shop.h"));
    compile(sandbox.path(), "cc -w -o suite suite.c");
    sandbox.write("Makefile", "pasted:\n\t./suite $(CASE)\nquoted:\n\t./suite \"$$CASE\"\n");
    for (case, is_selected) in [
        ("sh -c './suite {case}'", false),
        ("make pasted CASE={case}", false),
        ("sh -c './suite \"$1\"' sh {case}", true),
        ("sh -c 'CASE=$1 make quoted' sh {case}", true),
    ] {
        let table = format!("[test]\nrun = './suite'\ncase = {case:?}\ndirectory = '.'");
        let ended = sweep(&sandbox, &table, "--seed 0");
        assert_eq!(ended.stdout.contains(SELECTION_PROBLEM), !is_selected, "{}", ended.stdout);
        let log = sandbox.read("node-logs/test.log");
        assert_each_line(&log, "] 1..", if is_selected { "1..1" } else { "1..2" });
        assert_eq!(log.contains("running the whole suite"), !is_selected, "{case}: {log}");
    }
}
