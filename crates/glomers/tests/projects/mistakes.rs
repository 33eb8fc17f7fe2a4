//! A wrong program for each challenge, with a mistake that is common in first attempts. The report
//! names it. The tests of the web page
//! use the same files.

use std::fs;
use std::path::PathBuf;

use glomers_workloads::challenges;
use serde_json::Value;

use super::{can_try, templates};
use crate::support::Sandbox;

/// Where the programs are, and `expected.json`: for each challenge a command, the kind of the
/// headline, and a phrase of the report.
fn programs() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../playground/tests/programs")
}

fn expected() -> Value {
    let text = fs::read_to_string(programs().join("expected.json")).expect("it is there");
    serde_json::from_str(&text).expect("it is JSON")
}

/// Runs the wrong program of a challenge.
fn assert_named(number: &str) {
    if !can_try("node", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let program = format!("{number}.js");
    fs::copy(programs().join(&program), sandbox.path().join(&program)).expect("it has a program");
    for library in ["node.js", "package.json"] {
        fs::copy(templates("javascript").join(library), sandbox.path().join(library))
            .expect("it is there");
    }
    let expected = &expected()[number];
    let command = expected["command"].as_str().expect("a command");
    let command = command.replace('\'', "");
    let ended = sandbox.glomers(format!("{command} --virtual --seed 1 --bin ./{program}"));
    let report = &ended.expect_code(1).stdout;
    let run: Value = serde_json::from_str(&sandbox.read("run.json")).expect("it is JSON");
    assert_eq!(run["headline"]["kind"], expected["kind"], "{report}");
    assert!(report.contains(expected["says"].as_str().expect("a text")), "{report}");
}

macro_rules! mistakes {
    ($($name:ident $number:literal),*) => {
        $(#[test]
        #[ignore = "needs Node.js"]
        fn $name() {
            assert_named($number);
        })*

        #[test]
        fn every_challenge_has_a_mistake() {
            let numbers: Vec<&str> =
                challenges::ALL.iter().map(|challenge| challenge.number).collect();
            assert_eq!(numbers, [$($number),*]);
        }
    };
}

mistakes! {
    in_1 "1", in_2 "2", in_3a "3a", in_3b "3b", in_3c "3c", in_3d "3d", in_3e "3e", in_4 "4",
    in_5a "5a", in_5b "5b", in_5c "5c", in_6a "6a",
    in_6b "6b", in_6c "6c"
}
