//! Hostile nodes for which more than the verdict is checked: the history, the results, the log, the
//! trail.

use std::fs;
use std::process::Stdio;

use nix::sys::signal::Signal;

use crate::support::{Ended, Sandbox, eventually, hostile, program, send};

/// Runs a hostile node, and expects an invalid verdict.
#[track_caller]
fn run(kind: &str, options: &str) -> (Sandbox, Ended) {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers(hostile(kind, options));
    ended.expect_code(1);
    (sandbox, ended)
}

#[test]
fn an_immediate_exit_is_reported_with_its_status_and_last_log_line() {
    let (_, ended) = run("die-at-once", "");
    ended.expect_said(&["n0", "status 3", "I can't go on."]);
    // There was no operation, so the output must not mention operations.
    let is_silent =
        !ended.stdout.contains("Maelstrom") && !ended.stdout.contains("No echo succeeded");
    assert!(is_silent, "{}", ended.stdout);
}

#[test]
fn a_line_of_64_mebibytes_is_discarded_and_the_node_continues() {
    let (sandbox, ended) = run("long-line", "--time-limit 3");
    ended.expect_said(&["n0", "MiB"]);
    assert!(
        !sandbox.read("results.edn").contains(":ok-count 0"),
        "no echo succeeded after the long line"
    );
}

#[test]
fn definite_errors_are_failed_operations_and_silence_is_a_timeout_of_unknown_outcome() {
    for (kind, error) in [
        ("definite-error", ":error [:abort \"abort for fun\"]"),
        ("no-reply", ":error :net-timeout"),
    ] {
        let (sandbox, _) = run(kind, "");
        assert!(sandbox.read("history.edn").contains(error), "{kind}");
    }
}

#[test]
fn the_trail_shows_where_a_misaddressed_reply_went() {
    let (sandbox, ended) = run("reply-to-another-client", "--concurrency 1");
    ended.expect_said(&["client 0 → n0", "to the wrong client", "`dest` was c0 instead of c1"]);
    let results = sandbox.read("results.edn");
    assert!(results.contains("to the wrong client"), "the results have the trail: {results}");
}

#[test]
fn fail_fast_ends_the_run_at_the_first_violation() {
    let (sandbox, ended) = run("wrong-echo", "--time-limit 60 --fail-fast");
    ended.expect_said(&["Analysis invalid!", "something else"]);
    assert!(sandbox.read("jepsen.log").contains("A violation was found; stopping the run"));
    assert!(sandbox.read("history.edn").lines().count() < 20);
}

#[test]
fn a_flood_of_log_lines_is_bounded_and_named() {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers(hostile("log-70-mebibytes", "--log-stderr"));
    ended.expect_code(0).expect_said(&["warning: Node n0", "more than 64 MiB to stderr"]);
    assert!(ended.stderr.len() < 1 << 20, "{} bytes reached the terminal", ended.stderr.len());
    let log =
        fs::metadata(sandbox.run_directory().join("node-logs/n0.log")).expect("the log is there");
    assert!(log.len() < 65 << 20, "the log has {} bytes", log.len());
}

#[test]
fn a_program_that_cannot_start_is_the_callers_mistake() {
    let sandbox = Sandbox::new();
    sandbox.write_program("node", "#!/no/such/python3\n");
    let reason = "\"/no/such/python3\", does not; is it installed";
    sandbox.glomers("test -w echo --bin node").expect_code(254).expect_noted(&[reason]);
}

#[test]
fn a_node_is_not_named_like_a_service() {
    let line = format!("test -w echo --bin {} --nodes n1,lin-kv", program("echo"));
    let refused = Sandbox::new().glomers(line);
    refused.expect_code(254).expect_noted(&["\"lin-kv\" is the name of a built-in service"]);
}

#[test]
fn the_open_file_limit_is_reported_with_a_fix() {
    let sandbox = Sandbox::new();
    let test = sandbox
        .command(format!("test -w echo --node-count 25 --time-limit 1 --bin {}", program("echo")));
    let mut shell = sandbox.workbench("/bin/sh".as_ref(), "-c");
    shell.arg("ulimit -n 40 && exec \"$0\" \"$@\"").arg(test.get_program()).args(test.get_args());
    sandbox
        .run(&mut shell)
        .expect_code(255)
        .expect_noted(&["only 40 files open", "ulimit -n 4096"]);
}

#[test]
fn a_signal_ends_a_run_whose_log_is_flooded() {
    let sandbox = Sandbox::new();
    let mut command = sandbox.command(hostile("flood-stderr", "--log-stderr --time-limit 600"));
    let child = command.stderr(Stdio::null()).spawn().expect("the workbench starts");
    let log = sandbox.run_directory().join("node-logs/n0.log");
    assert!(
        eventually(|| fs::metadata(&log).is_ok_and(|log| log.len() > 32 << 20)),
        "nothing floods the log"
    );
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130);
    let history = sandbox.read("history.edn");
    assert!(history.contains(":type :ok"), "no client was served:\n{history}");
}
