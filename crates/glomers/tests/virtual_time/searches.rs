//! What all commands that run many plans share: signals end them, and threads change nothing.

use std::fs;
use std::time::Duration;

use nix::sys::signal::Signal;

use crate::support::{Sandbox, eventually_within, has_virtual_time, program, send};

/// A node that echoes wrongly and creates the file `started`. If the file that its argument names
/// exists, it creates `spinning` instead, and computes forever. Outside the probe, whose seed is 0,
/// it also creates `seeded`.
const NODE: &str = r#"#!/bin/sh
if [ -e "SANDBOX/$1" ]; then : > SANDBOX/spinning; while :; do :; done; fi
: > SANDBOX/started
if [ "$GLOMERS_NODE_SEED" != 0 ]; then : > SANDBOX/seeded; fi
exec HOSTILE wrong-echo
"#;

/// Virtual time gives up on a spinning node after 10 CPU seconds, so each search below would take
/// at least twice this long.
const DEADLINE: Duration = Duration::from_secs(60);

/// A sandbox with `./node`, and a failed run on this many nodes that is stored and kept.
fn sandbox_with_failure(nodes: usize) -> Sandbox {
    let (sandbox, hostile) = (Sandbox::new(), program("hostile"));
    let path = sandbox.path().display().to_string();
    sandbox.write_program("node", &NODE.replace("SANDBOX", &path).replace("HOSTILE", &hostile));
    let options = format!("--node-count {nodes} --time-limit 20 --seed 1");
    sandbox
        .glomers(format!("test --virtual -w echo --bin {hostile} {options} -- wrong-echo"))
        .expect_code(1);
    sandbox.glomers("keep").expect_code(0);
    sandbox
}

#[test]
fn a_failed_seed_ends_early_and_is_stored_from_its_only_run() {
    if !has_virtual_time() {
        return;
    }
    let (sandbox, hostile) = (Sandbox::new(), program("hostile"));
    let starts = sandbox.path().join("starts");
    sandbox.write("starts", "");
    let count = format!("echo started >>{}; echo hello >&2", starts.display());
    sandbox.write_program("node", &format!("#!/bin/sh\n{count}\nexec {hostile} wrong-echo\n"));
    sandbox
        .glomers("sweep -w echo --node-count 1 --rate 50 --seeds 0..1 --nemesis none --bin ./node")
        .expect_code(1);
    assert_eq!(fs::read_to_string(starts).expect("the file exists"), "started\n");
    assert!(sandbox.read("node-logs/n0.log").contains("hello"));
    let history = sandbox.read("history.txt");
    assert!((2..50).contains(&history.lines().count()), "{history}");
    sandbox.glomers("replay store/latest").expect_code(1);
    assert_eq!(sandbox.read("history.txt"), history);
}

#[test]
#[ignore = "takes long"]
fn a_signal_ends_every_search_without_a_verdict() {
    if !has_virtual_time() {
        return;
    }
    let (one, many) = (sandbox_with_failure(1), sandbox_with_failure(16));
    let (long, spin) = (
        "-w echo --node-count 1 --time-limit 10000000 -- never",
        "-w echo --node-count 16 -- node",
    );
    let orders = "-w echo --node-count 1 --concurrency 30 --rate 30 --time-limit 1 -- never";
    // Each with the file that it waits for, and what its output must contain.
    let cases = [
        (
            &one,
            format!("sweep --fixed --seeds 1..101 --jobs 1 --bin ./node {long}"),
            "seeded",
            "0 valid, 0 invalid, 0 unknown, 100 not run",
        ),
        (
            &one,
            format!("sweep --fixed --seeds 1..101 --jobs 3 --bin ./node {long}"),
            "seeded",
            "0 valid, 0 invalid, 0 unknown, 100 not run",
        ),
        (
            &one,
            format!("sweep --jobs 1 --bin ./node {spin}"),
            "spinning",
            "0 valid, 0 invalid, 0 unknown, 100 not run",
        ),
        (
            &one,
            format!("sweep --jobs 3 --bin ./node {spin}"),
            "spinning",
            "0 valid, 0 invalid, 0 unknown, 100 not run",
        ),
        (&one, format!("sweep --exhaustive --bin ./node {long}"), "started", ""),
        (&one, format!("sweep --exhaustive --bin ./node {orders}"), "started", ""),
        (
            &one,
            format!("sweep --exhaustive --bin ./node {}", orders.replace("never", "started")),
            "spinning",
            "no order was tried",
        ),
        (&one, format!("diff ./node ./node {long}"), "started", ""),
        (&one, format!("diff ./node ./node {spin}"), "spinning", ""),
        (&many, "keep --bin ./node -- node".to_owned(), "spinning", ""),
        (&many, "replay regressions --bin ./node -- node".to_owned(), "spinning", ""),
        (&many, "shrink --bin ./node -- node".to_owned(), "spinning", ""),
        (&one, "shrink --jobs 1 --bin ./node -- started".to_owned(), "spinning", "stopped early"),
        (&one, "shrink --jobs 3 --bin ./node -- started".to_owned(), "spinning", "stopped early"),
    ];
    for (sandbox, line, awaited, expected) in cases {
        for (signal, status) in [(Signal::SIGINT, 130), (Signal::SIGTERM, 143)] {
            println!("{signal} to glomers {line}");
            for file in ["started", "seeded", "spinning"] {
                let _ = fs::remove_file(sandbox.path().join(file));
            }
            let mut child = sandbox.command(&line).spawn().expect("the workbench starts");
            let has_begun = eventually_within(DEADLINE, || sandbox.path().join(awaited).exists());
            send(&child, signal);
            if !eventually_within(DEADLINE, || child.try_wait().expect("it is a child").is_some()) {
                send(&child, Signal::SIGKILL);
            }
            let ended = sandbox.wait(child);
            ended.expect_code(status).expect_said(&[expected]);
            assert!(has_begun, "{awaited} was never created");
            for claim in [
                "all 1",
                "only order",
                "is now saved",
                "passed",
                "Stored ",
                "Everything looks good",
            ] {
                assert!(!ended.stdout.contains(claim), "{}", ended.stdout);
            }
        }
    }
}

#[test]
fn a_sweep_stops_at_the_same_seed_with_any_number_of_jobs() {
    if !has_virtual_time() {
        return;
    }
    let (sandbox, hostile) = (Sandbox::new(), program("hostile"));
    let sweep = |jobs: usize| {
        let options = format!(
            "--seeds 0..1000000000000 --time-limit 1 --stop-at-first --jobs {jobs} --out \
             {jobs}.jsonl"
        );
        let ended =
            sandbox.glomers(format!("sweep -w echo --bin {hostile} {options} -- wrong-echo"));
        ended
            .expect_code(1)
            .expect_said(&[": 0 valid, 1 invalid, 0 unknown, 999,999,999,999 not run"]);
        let results = fs::read_to_string(sandbox.path().join(format!("{jobs}.jsonl")));
        // The first line has the command line.
        (ended.stdout, results.expect("it is written").lines().skip(1).collect::<String>())
    };
    assert_eq!(sweep(1), sweep(100_000));
}

#[test]
fn a_thread_that_cannot_be_started_is_an_error() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let mut sweep = sandbox.command(format!("sweep -w echo --bin {} --jobs 2", program("echo")));
    // No address space has room for such a stack.
    let ended = sandbox.run(sweep.env("RUST_MIN_STACK", (1_u64 << 60).to_string()));
    ended.expect_code(255).expect_noted(&["error: can't start a thread for parallel runs"]);
}

#[test]
fn a_regression_test_that_gets_no_replies_is_inconclusive() {
    if !has_virtual_time() {
        return;
    }
    let (sandbox, hostile) = (Sandbox::new(), program("hostile"));
    fs::write(sandbox.path().join("cut.txt"), "at 0s for 1s cut n0 from n1").expect("writable");
    let options = "--node-count 2 --time-limit 0.5 --nemesis-script cut.txt --seed 1";
    let test = format!("test --virtual -w echo --bin {hostile} {options} -- wrong-echo");
    sandbox.glomers(test).expect_code(1);
    sandbox.glomers("keep").expect_code(0);
    let replay = |kind| sandbox.glomers(format!("replay regressions --bin {hostile} -- {kind}"));
    replay("wrong-echo").expect_code(1).expect_said(&["0 passed, 1 failed"]);
    replay("none").expect_code(0).expect_said(&["1 passed, 0 failed"]);
    replay("never-read").expect_code(2).expect_said(&["0 passed, 0 failed, 1 inconclusive"]);
}

#[test]
fn a_merge_that_lacks_seeds_is_not_valid() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let test = format!("sweep -w echo --bin {} --time-limit 1 --seeds 0..2", program("echo"));
    for shard in [1, 2] {
        sandbox.glomers(format!("{test} --shard {shard}/2 --out {shard}.jsonl")).expect_code(0);
    }
    sandbox.glomers("merge 1.jsonl").expect_code(2).expect_said(&["No verdict.", "1 not run"]);
    sandbox.glomers("merge 1.jsonl 2.jsonl").expect_code(0);
}

#[test]
fn a_killed_run_replays_with_the_faults_of_its_history() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "--node-count 3 --time-limit 3 --nemesis partition,pause --nemesis-interval 0.5";
    let test = format!("test --virtual -w echo --bin {} {options} --seed 1", program("echo"));
    sandbox.glomers(test).expect_code(0);
    let faults = sandbox.read("faults.txt");
    assert!(faults.contains("cut ") && faults.contains("pause "), "{faults}");
    // A run writes this file at its end.
    fs::remove_file(sandbox.path().join("store/latest/faults.txt")).expect("it was written");
    sandbox.glomers("replay").expect_code(0);
    assert_eq!(sandbox.read("faults.txt"), faults);
}
