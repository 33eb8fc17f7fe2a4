//! The script behind `make test`, run on a small package whose tests end in every possible way.

use std::path::Path;

use crate::support::{Ended, Sandbox};

const PASSES: &str = "#[test] fn passes() {}";
const FAILS: &str = r#"#[test] fn fails() { panic!("on purpose") }"#;
const CRASHES: &str = "#[test] fn crashes() { std::process::abort() }";
const SKIPS: &str = r#"
    #[test] fn skips_twice() { requirements::skip("no tool"); requirements::skip("no data") }
    #[test] fn skips_and_fails() { requirements::skip("no tool"); panic!() }
    #[test] #[ignore] fn ignored() {}
    #[test] #[ignore = "not a test: a child process"] fn role() {}
"#;

/// Runs the script on a package with these unit tests and integration tests, and one doctest.
fn make_test(unit: &str, integration: &str) -> Ended {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests");
    let sandbox = Sandbox::new();
    sandbox.write("Cargo.toml", "[package]\nname = \"sample\"\nedition = \"2021\"\n[workspace]\n");
    sandbox.write("src/lib.rs", format!("//! ```\n//! assert_eq!(1 + 1, 2);\n//! ```\n{unit}"));
    let requirements = shared.join("requirements.rs");
    let header = format!("#[allow(dead_code)] #[path = {requirements:?}] mod requirements;");
    sandbox.write("tests/integration.rs", format!("{header}\n{integration}"));
    for name in ["run", "rustc"] {
        std::os::unix::fs::symlink(shared.join(name), sandbox.path().join("tests").join(name))
            .expect("the sandbox is writable");
    }
    let mut script = sandbox.workbench("sh".as_ref(), "tests/run");
    sandbox.run(script.env("CARGO_TARGET_DIR", "target").env_remove("GLOMERS_NO_SKIPS"))
}

#[track_caller]
fn assert_ends(ended: &Ended, code: i32, counts: &str) {
    assert_eq!(ended.expect_code(code).stdout.lines().last(), Some(counts), "{}", ended.stdout);
}

#[test]
fn passing_tests_are_counted() {
    assert_ends(&make_test(PASSES, PASSES), 0, "3 passed, 0 failed, 0 skipped");
}

#[test]
fn every_test_runs_after_a_crash_and_is_counted_once() {
    let ended = make_test(CRASHES, &[PASSES, FAILS, SKIPS].concat());
    assert_ends(&ended, 1, "2 passed, 3 failed, 2 skipped");
    ended.expect_said(&["on purpose", "skipped sample skips_twice: no data"]);
}

#[test]
fn a_compile_error_is_a_failure() {
    assert_ends(&make_test("not Rust", PASSES), 1, "0 passed, 1 failed, 0 skipped");
}
