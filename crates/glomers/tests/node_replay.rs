//! `glomers replay --node`: replays one node of a recorded run.

use std::fs;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, has_virtual_time, program};

/// A run of the echo workload with two nodes.
fn recorded(node: &str, options: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    let usual = "--node-count 2 --rate 40 --time-limit 1 --seed 5";
    let ended = sandbox.glomers(format!("test -w echo --bin {} {usual} {options}", program(node)));
    assert!(ended.code < Some(2), "{}{}", ended.stdout, ended.stderr);
    sandbox
}

/// Replays n1 with other options, or with another program.
fn replay(sandbox: &Sandbox, options: &str) -> Ended {
    sandbox.glomers(format!("replay --node n1 {options}"))
}

/// Replays n1's input to the hostile node, without delays.
fn replay_hostile(sandbox: &Sandbox, misbehavior: &str) -> Ended {
    replay(sandbox, &format!("--fast --bin {} -- {misbehavior}", program("hostile")))
}

#[test]
fn the_same_program_prints_the_same_with_and_without_gaps() {
    let sandbox = recorded("echo", "");
    for speed in ["--fast", ""] {
        replay(&sandbox, speed).expect_code(0).expect_said(&["n1 printed the same ", "msg_ids"]);
    }
}

#[test]
fn the_first_difference_of_another_program_is_reported() {
    let sandbox = recorded("echo", "");
    for (misbehavior, said) in [
        (
            "wrong-echo",
            &["n1 differs at message 2 of ", ", in body.echo,", "recorded  to c", "now       to c"]
                [..],
        ),
        ("reply-twice", &["differs at message 3 of ", "now       to c"]),
        ("reply-to-another-client", &["differs at message 2 of ", "in dest"]),
        ("in-reply-to-another", &["in body.in_reply_to"]),
        ("no-reply", &["recorded  to c", "now       nothing within 2."]),
        ("ignore-init", &["differs at message 1 of ", "now       nothing within "]),
        ("die-on-request", &["after 2 lines of input", "now       it exited with status 4"]),
        ("log-to-stdout", &["without a message, starting with: "]),
        ("invalid-utf8", &["without a message"]),
    ] {
        let ended = replay_hostile(&sandbox, misbehavior);
        ended.expect_said(said);
        assert!(
            !ended.stdout.contains('\u{1b}') && !ended.stderr.contains('\u{1b}'),
            "{misbehavior}"
        );
    }
}

#[test]
fn whatever_a_program_does_the_replay_ends_and_leaves_nothing() {
    let sandbox = recorded("echo", "");
    for misbehavior in [
        "daemon",
        "daemon-holds-streams-and-exit",
        "fork-tree",
        "never-read",
        "close-stdin",
        "close-stdout",
        "flood-garbage",
        "flood-stderr",
        "flood-empty-lines",
        "line-without-end",
        "terminal-escape",
        "stop-itself",
    ] {
        let ended = replay_hostile(&sandbox, misbehavior);
        let has_ended = matches!(ended.code, Some(0 | 1));
        assert!(has_ended, "{misbehavior}: {:?}\n{}{}", ended.code, ended.stdout, ended.stderr);
        let output_bytes = ended.stdout.len() + ended.stderr.len();
        assert!(output_bytes < 4 << 20, "{misbehavior}: {output_bytes} bytes on the terminal");
        assert!(
            !ended.stdout.contains('\u{1b}') && !ended.stderr.contains('\u{1b}'),
            "{misbehavior}"
        );
    }
}

#[test]
fn a_crash_is_reproduced() {
    let sandbox = recorded("hostile", "-- die-on-request");
    replay(&sandbox, "--fast")
        .expect_code(0)
        .expect_said(&["It exited with status 4, at the same point"]);
    let ended = replay_hostile(&sandbox, "none");
    ended.expect_code(1).expect_said(&["differs"]);
}

#[test]
fn a_restart_after_a_kill_can_be_replayed() {
    let sandbox = recorded("echo", "--nemesis kill --nemesis-interval 0.2 --time-limit 3");
    replay(&sandbox, "--fast --start 2").expect_code(0).expect_said(&["n1 printed the same "]);
    let refused = replay(&sandbox, "--start 999");
    refused.expect_code(254).expect_noted(&["so there is no start 999"]);
}

/// Replaying the node's earlier starts recreates its files.
#[test]
#[ignore = "needs Python"]
fn earlier_starts_are_replayed_first_to_recreate_files() {
    if !is_installed("python3", "--version") || !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let set = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes/stored_set.py");
    let options =
        "--node-count 1 --rate 20 --time-limit 3 --recovery-time 1 --concurrency 10 --seed 5";
    // A random kill may interrupt a handler, which a replay of the input alone would finish.
    sandbox.write("faults.txt", "at 0.5s for 0.5s kill n0");
    let faults = "--nemesis-script faults.txt";
    sandbox
        .glomers(format!("test --virtual -w g-set --bin {set} {options} {faults}"))
        .expect_code(0);
    let ended = sandbox.glomers("replay --node n0 --start 2 --fast");
    ended
        .expect_code(0)
        .expect_said(&["n0 printed the same "])
        .expect_noted(&["Replaying start 1 of n0 first"]);
}

#[test]
fn a_debugger_gets_the_program_and_its_lines() {
    let sandbox = recorded("echo", "");
    replay(&sandbox, "--input-file lines.txt").expect_code(0);
    let lines = fs::read_to_string(sandbox.path().join("lines.txt")).expect("it was written");
    assert!(lines.starts_with("{\"id\":") && lines.contains("\"type\":\"init\""), "{lines}");
    // A stand-in for a debugger: the program that it starts reads the lines and answers them.
    let debug =
        |command: &str| sandbox.run(sandbox.command("replay --node n1 --exec").arg(command));
    let ended = debug("env A=b");
    ended.expect_code(0).expect_said(&["init_ok", "echo_ok"]);
    assert_eq!(ended.stdout.lines().count(), lines.lines().count(), "{}", ended.stdout);
    debug("false").expect_code(1).expect_noted(&["exit status: 1"]);
    debug("/no/such/gdb --args").expect_code(254).expect_noted(&["/no/such/gdb --args"]);
    debug(" ").expect_code(254).expect_noted(&["the command is empty"]);
}

#[test]
#[ignore = "needs GDB"]
fn gdb_reads_the_lines() {
    if !is_installed("gdb", "--version") {
        return;
    }
    let sandbox = recorded("echo", "");
    let input = sandbox.run_directory().join("replay/n1-input.txt");
    sandbox.write("commands", format!("run < {}\n", input.display()));
    let mut command = sandbox.command("replay --node n1 --exec");
    let ended = sandbox.run(command.arg("gdb -batch -x commands --args"));
    ended.expect_code(0).expect_said(&["echo_ok", "exited normally"]);
}

#[test]
fn an_impossible_replay_is_refused_with_the_reason() {
    let sandbox = recorded("echo", "");
    for (line, reason) in [
        ("--node n7", "this run has no node n7; its nodes are n0, n1"),
        ("--node n1 --start 2", "node n1 was started 1 time, so there is no start 2"),
        ("--node n1 --start 0", "so there is no start 0"),
        ("--node n1 --bin /no/such/program", "/no/such/program: the file does not exist"),
        ("--node n1 /tmp", "it is not a run directory"),
    ] {
        sandbox.glomers(format!("replay {line}")).expect_code(254).expect_noted(&[reason]);
    }
}

#[test]
fn a_damaged_journal_is_replayed_up_to_the_reported_damage() {
    // A frame holds a second at most, and only the last one is damaged.
    let sandbox = recorded("echo", "--time-limit 3");
    let journal = sandbox.run_directory().join("run.journal");
    let bytes = fs::read(&journal).expect("it can be read");
    fs::write(&journal, &bytes[..bytes.len() - 10]).expect("it can be written");
    replay(&sandbox, "--fast")
        .expect_code(0)
        .expect_said(&["The rest of the recording is lost"])
        .expect_noted(&["the journal can't be read after"]);
    fs::write(&journal, b"nothing of the kind").expect("it can be written");
    replay(&sandbox, "--fast").expect_code(254).expect_noted(&["its journal is unreadable"]);
    fs::remove_file(&journal).expect("it can be removed");
    replay(&sandbox, "--fast").expect_code(254).expect_noted(&["can't be read"]);
}
