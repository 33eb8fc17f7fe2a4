//! The script behind `make test`, run on a small package whose tests end in every possible way.

use std::path::Path;

use crate::support::{Ended, Sandbox};

const PASSES: &str = "#[test] fn passes() {}";
const FAILS: &str = r#"#[test] fn fails() { panic!("on purpose") }"#;
const CRASHES: &str = "#[test] fn crashes() { std::process::abort() }";
const SKIPS: &str = r#"
    #[test] fn skips_twice() { requirements::skip("no tool"); requirements::skip("no data") }
    #[test] fn skips_and_fails() { requirements::skip("no tool"); panic!() }
"#;
const IGNORED: &str = r#"
    #[test] #[ignore] fn is_slow() {}
    #[test] #[ignore] fn needs_tool() { requirements::is_installed("no-such-tool", "-V"); }
    #[test] #[ignore = "full: needs luck"] fn is_statistical() {}
    mod roles { #[test] #[ignore] fn child_process_server() { panic!() } }
"#;
const NEEDS_TOOL: &str = r#"#[test] fn needs_tool() { requirements::is_installed("true", ""); }"#;

/// A package with the script, these unit tests and integration tests, and one doctest.
fn package(unit: &str, integration: &str) -> Sandbox {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests");
    let sandbox = Sandbox::new();
    sandbox.write("Cargo.toml", "[package]\nname = \"sample\"\nedition = \"2021\"\n[workspace]\n");
    sandbox.write("src/lib.rs", format!("//! ```\n//! assert_eq!(1 + 1, 2);\n//! ```\n{unit}"));
    let requirements = shared.join("requirements.rs");
    let header = format!("#[allow(dead_code)] #[path = {requirements:?}] mod requirements;");
    sandbox.write("tests/integration.rs", format!("{header}\n{integration}"));
    std::os::unix::fs::symlink(shared.join("run"), sandbox.path().join("tests/run"))
        .expect("the sandbox is writable");
    sandbox
}

fn run(sandbox: &Sandbox, tier: &str) -> Ended {
    let mut script = sandbox.workbench("sh".as_ref(), format!("tests/run {tier}"));
    sandbox.run(script.env("CARGO_TARGET_DIR", "target").env_remove("GLOMERS_NO_SKIPS"))
}

#[track_caller]
fn assert_ends(ended: &Ended, code: i32, counts: &str) {
    assert_eq!(ended.expect_code(code).stdout.lines().last(), Some(counts), "{}", ended.stdout);
}

#[test]
fn each_tier_counts_its_own_tests() {
    let sandbox = package(PASSES, &[PASSES, IGNORED].concat());
    let ended = run(&sandbox, "");
    assert_ends(&ended, 0, "3 passed, 0 failed, 0 skipped");
    ended.expect_said(&[
        " s  quick  sample passes\n",
        "Its budget is",
        "`make test-all` runs 3 more",
    ]);
    assert_ends(&run(&sandbox, "slow"), 0, "1 passed, 0 failed, 1 skipped");
    assert_ends(&run(&sandbox, "quick slow full"), 0, "5 passed, 0 failed, 1 skipped");
}

#[test]
fn every_test_runs_after_a_crash_and_is_counted_once() {
    let ended = run(&package(CRASHES, &[PASSES, FAILS, SKIPS].concat()), "");
    assert_ends(&ended, 1, "2 passed, 3 failed, 1 skipped");
    ended.expect_said(&["on purpose", "skipped sample skips_twice: no data"]);
}

#[test]
fn a_test_that_needs_a_tool_fails_unless_it_is_ignored() {
    let ended = run(&package(PASSES, NEEDS_TOOL), "");
    assert_ends(&ended, 1, "2 passed, 1 failed, 0 skipped");
    ended.expect_said(&["add #[ignore"]);
}

#[test]
fn a_compile_error_is_a_failure() {
    assert_ends(&run(&package("not Rust", PASSES), ""), 1, "0 passed, 1 failed, 0 skipped");
}
