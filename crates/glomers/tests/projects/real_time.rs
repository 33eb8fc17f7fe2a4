//! The challenges on a system without virtual time. On Linux, `ptrace` is denied.

use std::fs;
use std::process::Command;

use nix::sys::signal::Signal;
use serde_json::Value;

use crate::support::{Sandbox, compile, eventually, hostile, program, send, workbench_program};

/// Has `waits.c` as `./node`.
fn sandbox() -> Sandbox {
    let sandbox = Sandbox::new();
    let nodes = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes");
    compile(sandbox.path(), &format!("cc -o no-ptrace {nodes}/no_ptrace.c"));
    compile(sandbox.path(), &format!("cc -pthread -o node {nodes}/waits.c"));
    sandbox
}

fn without_ptrace(sandbox: &Sandbox, line: &str) -> Command {
    let line = format!("{} {line}", workbench_program().display());
    sandbox.workbench(&sandbox.path().join("no-ptrace"), line)
}

fn stored_runs(sandbox: &Sandbox, workload: &str) -> usize {
    let entries = fs::read_dir(sandbox.store().join(workload)).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).count()
}

fn invoked_operations(sandbox: &Sandbox) -> u64 {
    let results: Value = serde_json::from_str(&sandbox.read("results.json")).expect("it is JSON");
    results["stats"]["count"].as_u64().expect("it counts the operations")
}

#[test]
#[ignore = "takes long"]
fn a_pass_says_what_it_did_not_try_and_counts_as_solved() {
    let sandbox = sandbox();
    sandbox.run(&mut without_ptrace(&sandbox, "challenge 3a ./node")).expect_code(0).expect_said(
        &[
            "also passes 1 run with overlapping requests",
            "no virtual time: 8 runs with stalled threads",
        ],
    );
    assert_eq!(stored_runs(&sandbox, "broadcast"), 1);
    sandbox.glomers("challenge 3a --explain").expect_said(&["result   solved"]);
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "takes long"]
fn only_the_first_failure_is_stored_and_its_report_needs_no_replay() {
    let sandbox = sandbox();
    let ended = sandbox.run(&mut without_ptrace(&sandbox, "challenge 3a ./node -- forgets"));
    ended.expect_code(1).expect_said(&["lost values", "store/latest/report.html"]);
    assert!(!ended.stdout.contains("fails with") && !ended.stdout.contains(" shrink "));
    assert_eq!(stored_runs(&sandbox, "broadcast"), 1);
    sandbox.glomers("challenge 3a --explain").expect_said(&["result   failed"]);
    sandbox.assert_nothing_left();
}

#[test]
fn the_official_test_ends_at_its_first_violation() {
    let sandbox = sandbox();
    let line = format!("challenge 1 {} -- wrong-echo", program("hostile"));
    sandbox.run(&mut without_ptrace(&sandbox, &line)).expect_code(1).expect_said(&["a wrong echo"]);
    // The whole test has about 50.
    assert!(invoked_operations(&sandbox) < 25);
}

#[test]
fn a_test_ends_when_a_node_exits() {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers(hostile("die-on-request", "").replace("limit 1 ", "limit 100000 "));
    ended.expect_said(&["Analysis invalid!", "exited"]);
}

#[test]
fn a_signal_ends_all_runs_and_leaves_the_official_test() {
    let sandbox = sandbox();
    let child = without_ptrace(&sandbox, "challenge 3a ./node").spawn().expect("it starts");
    assert!(eventually(|| sandbox.store().join("current/node-logs/n0.log").exists()));
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130).expect_said(&["Challenge 3a was interrupted"]);
    assert!(sandbox.read("run.json").contains("interrupted"));
    sandbox.assert_nothing_left();
}
