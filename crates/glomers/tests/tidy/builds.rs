//! The builds of the Makefile and of the tests.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use super::root;

/// The crates that Cargo compiles for these options, each with its features.
fn crates_with_features(options: &str) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--offline", "--prefix", "none", "--format", "{p} {f}"])
        .args(options.split(' '))
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("cargo prints UTF-8");
    text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn make_run_and_the_tests_share_their_dependencies() {
    let tested = crates_with_features("--workspace");
    for options in ["--workspace --edges no-dev", "-p glomers", "-p glomers-workbench"] {
        let built = crates_with_features(options);
        assert!(built.len() > 50, "only {} crates were found", built.len());
        let rebuilt: Vec<&String> = built.difference(&tested).collect();
        assert!(
            rebuilt.is_empty(),
            "`cargo test` enables more features of these crates than `cargo tree {options}` lists. \
             Add those features to tests/features/Cargo.toml: {rebuilt:#?}"
        );
    }
}

/// Cargo builds only `tests/main.rs`, so the tests of an undeclared file would never run.
#[test]
fn every_file_of_integration_tests_is_a_module_of_its_program() {
    let entries = |directory: &Path| {
        fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
    };
    for package in entries(&root().join("crates")).chain(entries(&root().join("nodes"))) {
        let tests = package.join("tests");
        let main = fs::read_to_string(tests.join("main.rs")).unwrap_or_default();
        for path in entries(&tests).filter(|path| !path.ends_with("main.rs")) {
            if path.extension().is_some_and(|end| end == "rs") || path.join("mod.rs").is_file() {
                let name = path.file_stem().expect("it has a name").display();
                let declaration = format!("mod {name};");
                assert!(
                    main.contains(&declaration),
                    "{}: main.rs lacks `{declaration}`",
                    tests.display()
                );
            }
        }
    }
}
