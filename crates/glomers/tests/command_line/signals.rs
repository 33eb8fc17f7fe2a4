//! Signals: the run ends, its partial history is analyzed, and leaves no process behind.

use std::fs;
use std::path::Path;
use std::process::{Child, Stdio};

use nix::sys::signal::Signal;

use super::echo_test;
use crate::support::requirements::is_installed;
use crate::support::{Sandbox, eventually, send, workbench_program};

#[test]
fn a_signal_that_was_ignored_stays_ignored() {
    let sandbox = Sandbox::new();
    let line = format!("{} {}", workbench_program().display(), echo_test("--time-limit 2"));
    let mut command = sandbox.workbench(Path::new("nohup"), line);
    let child = command.spawn().expect("nohup starts");
    assert!(
        eventually(|| sandbox.run_directory().join("node-logs/n0.log").exists()),
        "the node never started"
    );
    send(&child, Signal::SIGHUP);
    sandbox.wait(child).expect_code(0).expect_said(&["Everything looks good!"]);
}

/// Starts a long test and waits until its clients are at work.
fn long_test(sandbox: &Sandbox, stderr: impl Into<Stdio>) -> Child {
    let mut command = sandbox.command(echo_test("--time-limit 60 --rate 50"));
    let child = command.stderr(stderr).spawn().expect("the workbench starts");
    let is_working = || {
        fs::read_to_string(sandbox.run_directory().join("node-logs/n0.log"))
            .is_ok_and(|log| log.contains("n0"))
    };
    assert!(eventually(is_working), "the node never started");
    child
}

#[test]
fn one_interrupt_ends_the_run_and_stores_its_partial_results() {
    let sandbox = Sandbox::new();
    let child = long_test(&sandbox, Stdio::piped());
    send(&child, Signal::SIGINT);
    sandbox
        .wait(child)
        .expect_code(130)
        .expect_said(&["The run was interrupted", ":valid? :unknown"]);
    assert!(sandbox.read("results.edn").contains(":valid?"));
    assert!(sandbox.read("run.json").contains("interrupted"));
    assert!(fs::read_link(sandbox.store().join("latest")).is_ok());
}

#[test]
fn a_second_interrupt_ends_at_once_and_leaves_nothing_behind() {
    let sandbox = Sandbox::new();
    sandbox.write_program("talkative", "#!/bin/sh\nyes >&2\n");
    let mut command = sandbox.command("test -w echo --node-count 1 --log-stderr --bin ./talkative");
    let mut child = command.spawn().expect("the workbench starts");
    // Nothing reads the workbench's stderr, so it can never exit in an orderly way.
    let log = sandbox.run_directory().join("node-logs/n0.log");
    assert!(eventually(|| fs::metadata(&log).is_ok_and(|log| log.len() > 1 << 20)));
    let mut has_ended = || {
        send(&child, Signal::SIGINT);
        child.try_wait().expect("it is a child").is_some()
    };
    assert!(!has_ended());
    assert!(eventually(has_ended));
    sandbox.wait(child).expect_code(130);
    assert!(sandbox.read("run.json").contains("running"));
}

#[test]
fn simultaneous_signals_count_as_one() {
    let sandbox = Sandbox::new();
    let child = long_test(&sandbox, Stdio::piped());
    for _ in 0..3 {
        send(&child, Signal::SIGINT);
        send(&child, Signal::SIGTERM);
    }
    assert!(sandbox.wait(child).stdout.contains("The run was interrupted"));
    assert!(sandbox.read("run.json").contains("interrupted"));
}

#[test]
fn a_killed_workbench_leaves_no_node_behind_and_a_directory_that_opens() {
    let sandbox = Sandbox::new();
    let child = long_test(&sandbox, Stdio::piped());
    send(&child, Signal::SIGKILL);
    sandbox.wait(child);
    assert!(sandbox.read("run.json").contains("running"));
    assert!(sandbox.run_directory().join("run.journal").exists());
}

#[test]
fn sigusr1_prints_the_status() {
    let sandbox = Sandbox::new();
    let said = sandbox.path().join("said");
    let child = long_test(&sandbox, fs::File::create(&said).expect("writable"));
    send(&child, Signal::SIGUSR1);
    let has_answered = || {
        let said = fs::read_to_string(&said).unwrap_or_default();
        ["Status after", "nodes       1 alive", "faults      none"]
            .iter()
            .all(|part| said.contains(part))
    };
    assert!(eventually(has_answered), "{}", fs::read_to_string(&said).unwrap_or_default());
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130);
}

#[test]
#[ignore = "needs Node.js"]
fn the_npm_wrapper_forwards_signals() {
    if !is_installed("node", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("glomers.js", include_str!("../../../../packaging/npm/glomers.js"));
    let platform = if cfg!(target_arch = "x86_64") { "linux-x64" } else { "linux-arm64" };
    // Each signal has its own exit status.
    let program = "#!/bin/sh\ntrap 'exit 1' HUP; trap 'exit 2' INT; trap 'exit 10' USR1; trap \
        'exit 15' TERM\n: > ready; for tick in $(seq 300); do sleep 0.1; done\n";
    sandbox.write_program(&format!("{platform}/bin/glomers"), program);
    for signal in [Signal::SIGHUP, Signal::SIGINT, Signal::SIGUSR1, Signal::SIGTERM] {
        let child = sandbox.workbench(Path::new("node"), "glomers.js").spawn().expect("it starts");
        assert!(eventually(|| fs::remove_file(sandbox.path().join("ready")).is_ok()));
        send(&child, signal);
        sandbox.wait(child).expect_code(signal as i32);
    }
}
