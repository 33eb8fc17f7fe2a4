//! Output that can't be written: a full disk, a closed pipe, a store without permission.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use super::echo_test;
use crate::support::requirements::skip;
use crate::support::{Sandbox, eventually};

#[test]
fn an_unwritable_store_is_an_error_with_advice() {
    let sandbox = Sandbox::new();
    sandbox.write("store", "a file");
    sandbox.glomers(echo_test("--time-limit 1")).expect_code(255).expect_noted(&["--store DIR"]);
}

#[test]
fn a_full_disk_ends_the_run_and_leaves_it_readable() {
    let sandbox = Sandbox::new();
    let store = sandbox.store();
    let Some(_small) = SmallDisk::mount(&store) else { return };
    sandbox
        .glomers(echo_test("--time-limit 30 --rate 1e6 --concurrency 10"))
        .expect_code(255)
        .expect_noted(&["run.journal", "No space left"]);
    let run: serde_json::Value =
        serde_json::from_str(&sandbox.read("run.json")).expect("it is whole");
    assert_eq!(run["plan"]["workload"], "echo");
    let summary = glomers_store::summary::RunSummary::read(&sandbox.run_directory());
    assert_eq!(summary.workload.as_deref(), Some("echo"));
}

/// A disk of 300 KiB in memory, until it is dropped.
struct SmallDisk<'a>(&'a Path);

impl<'a> SmallDisk<'a> {
    fn mount(directory: &'a Path) -> Option<Self> {
        fs::create_dir(directory).expect("the scratch directory is writable");
        let arguments = ["-t", "tmpfs", "-o", "size=300k", "none"];
        let mounted =
            Command::new("mount").args(arguments).arg(directory).stderr(Stdio::null()).status();
        if !mounted.is_ok_and(|status| status.success()) {
            skip("a small disk can't be mounted here, which takes root on Linux");
            return None;
        }
        Some(Self(directory))
    }
}

impl Drop for SmallDisk<'_> {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg(self.0).status();
    }
}

#[test]
fn output_that_cannot_be_written_is_an_error_and_not_a_panic() {
    let full = || fs::OpenOptions::new().write(true).open("/dev/full").expect("Linux has it");
    let sandbox = Sandbox::new();
    for line in ["doc", "explain kill", "challenge"] {
        let ended = sandbox.run(sandbox.command(line).stdout(full()));
        ended.expect_code(255).expect_noted(&["can't write to stdout"]);
    }
    // The error can't be reported, but the run continues to its verdict.
    let ended = sandbox.run(sandbox.command(echo_test("--time-limit 1")).stderr(full()));
    ended.expect_code(0).expect_said(&["Everything looks good!"]);
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let sandbox = Sandbox::new();
    let mut child = sandbox.command("doc").spawn().expect("the workbench starts");
    drop(child.stdout.take());
    let status = child.wait().expect("it ends");
    assert_eq!(status.code(), Some(0));
}

#[test]
fn a_picture_that_cannot_be_drawn_does_not_take_the_verdict_away() {
    let sandbox = Sandbox::new();
    let mut child =
        sandbox.command(echo_test("--time-limit 2")).spawn().expect("the workbench starts");
    assert!(eventually(|| sandbox.run_directory().join("node-logs").exists()));
    sandbox.write("store/current/timeline.html/in-the-way", "");
    drop(child.stdin.take());
    let ended = sandbox.wait(child);
    ended
        .expect_code(0)
        .expect_said(&["Everything looks good!"])
        .expect_noted(&["the reports are incomplete"]);
    assert!(sandbox.read("run.json").contains("\"status\": \"finished\""));
}

#[test]
fn a_node_cannot_put_a_command_for_githubs_runner_into_a_document() {
    let sandbox = Sandbox::new();
    let node = r###"#!/bin/sh
while read -r line; do
  id=$(echo "$line" | sed 's/.*"msg_id":\([0-9]*\).*/\1/')
  from=$(echo "$line" | sed 's/.*"src":"\([^"]*\)".*/\1/')
  case $line in *'"init"'*) reply='"init_ok"' ;; *) reply='"echo_ok","echo":"##[error]x"' ;; esac
  echo "{\"src\":\"n0\",\"dest\":\"$from\",\"body\":{\"in_reply_to\":$id,\"type\":$reply}}"
done
"###;
    sandbox.write_program("node", node);
    for format in ["json", "edn", "junit"] {
        let line = format!(
            "test echo ./node -n 1 --time-limit 30 --rate 20 --fail-fast --format {format}"
        );
        let ended = sandbox.run(sandbox.command(line).env("GITHUB_ACTIONS", "true"));
        ended.expect_code(1).expect_said(&["error]x"]);
        assert!(!ended.stdout.contains("##["), "{}", ended.stdout);
        if format == "json" {
            let results: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
            assert!(results.to_string().contains("##[error]x"));
        }
    }
}
