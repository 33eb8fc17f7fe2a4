//! The program's command line. The workbench's tests cover what each kind does.

use std::process::{Command, Output};

fn hostile(argument: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_hostile")).arg(argument).output().expect("it starts")
}

#[test]
fn kinds_are_listed_and_unknown_ones_refused() {
    let listed = hostile("list");
    assert!(listed.status.success());
    let kinds = String::from_utf8(listed.stdout).expect("names are text");
    assert!(kinds.lines().any(|kind| kind == "wrong-echo"), "{kinds}");

    let refused = hostile("no-such-kind");
    assert_eq!(refused.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("`hostile list` prints them"));
}
