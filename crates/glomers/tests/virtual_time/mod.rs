//! Programs under virtual time, from the command line: determinism, sweeps, shrinking and cleanup.

mod determinism;
mod machine;
mod progress;
#[cfg(test)]
mod races;
mod searches;
mod shards;

use std::path::Path;

use nix::sys::signal::Signal;

use crate::support::requirements::is_installed;
use crate::support::{
    Ended, Sandbox, compile, eventually, has_virtual_time, hostile, program, send,
    workbench_program,
};

fn node(file: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/nodes").join(file).display().to_string()
}

fn run(sandbox: &Sandbox, bin: &str, options: &str) -> Ended {
    sandbox.glomers(format!("test --virtual --bin {bin} {options}"))
}

fn trace_hash(sandbox: &Sandbox) -> String {
    let run = sandbox.read("run.json");
    let (_, rest) =
        run.split_once("\"trace_hash\": \"").unwrap_or_else(|| panic!("no hash in {run}"));
    rest.chars().take(16).collect()
}

#[test]
fn a_run_uses_and_reports_the_virtual_clock() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "-w echo --node-count 1 --time-limit 10 --seed 1 --check-determinism";
    let ended = run(&sandbox, &program("echo"), options);
    ended.expect_code(0).expect_said(&[
        "all of them ok",
        "10.0 s of virtual time in ",
        &format!("trace hash {}", trace_hash(&sandbox)),
        "A second run with seed 1 was the same, event by event.",
    ]);
    assert!(sandbox.read("run.json").contains("\"clock\": \"virtual\""));
    // The log's prefix and the node's own timestamps both use virtual time. Init precedes zero.
    let log = sandbox.read("node-logs/n0.log");
    assert!(log.starts_with("[-0.00") && log.contains("2026-01-01T00:"), "{log}");
    sandbox.glomers("check store/current").expect_code(0);
}

/// The supervisor traps its own reads of the CPU's counter, so a precise clock is slow there.
#[test]
#[ignore = "needs strace"]
fn the_supervisor_does_not_fault_at_every_step() {
    if !has_virtual_time() || !is_installed("strace", "-V") {
        return;
    }
    let sandbox = Sandbox::new();
    let line = format!(
        "-o signals -e trace=none -e signal=SIGSEGV {} test --virtual -w echo --bin {} \
         --node-count 1 --time-limit 10 --rate 100",
        workbench_program().display(),
        program("echo")
    );
    sandbox.run(&mut sandbox.workbench("strace".as_ref(), line)).expect_code(0);
    let signals = std::fs::read_to_string(sandbox.path().join("signals")).expect("it exists");
    let faults = signals.matches("--- SIGSEGV").count();
    assert!(faults < 250, "{faults} faults in 1,000 operations");
}

#[test]
#[ignore = "needs Python"]
fn a_python_program_under_all_faults_gives_the_same_run_in_another_directory() {
    if !has_virtual_time() || !is_installed("python3", "--version") {
        return;
    }
    let options = "-w broadcast --node-count 5 --time-limit 5 --rate 20 --latency 10 \
        --latency-dist exponential --nemesis partition,loss,duplication,pause,kill \
        --nemesis-interval 1 --seed 4";
    let hashes = [Sandbox::new(), Sandbox::new()].map(|sandbox| {
        let ended = run(&sandbox, &node("broadcast.py"), options);
        assert!(matches!(ended.code, Some(0 | 1)), "{}{}", ended.stdout, ended.stderr);
        trace_hash(&sandbox)
    });
    assert_eq!(hashes[0], hashes[1]);
}

#[test]
fn a_failure_is_found_by_a_sweep_explained_shrunk_and_replayed() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "--nemesis kill,partition --nemesis-interval 1 --node-count 2 --rate 20 \
        --time-limit 3 --seeds 0..4";
    let sweep = sandbox
        .glomers(format!("sweep -w echo --bin {} {options} -- wrong-echo", program("hostile")));
    sweep.expect_code(1).expect_said(&[
        "4 seeds: ",
        "failed with `wrong-echo`",
        "options: ",
        "glomers shrink ",
    ]);
    let command = sweep.stdout.lines().find_map(|line| Some(line.split_once("glomers shrink ")?.1));
    let directory = command.expect("a failure is stored").to_owned();
    let why = sandbox.glomers(format!("why {directory}"));
    why.expect_code(0).expect_said(&["Please echo ", "echo_ok", "something else"]);
    let nothing = sandbox.glomers(format!("why {directory} --operation 999999"));
    nothing.expect_code(254).expect_noted(&["no operation 999999"]);
    let shrink = sandbox.glomers(format!("shrink {directory}"));
    shrink.expect_code(1).expect_said(&[
        "1 operation, 0 faults, 1 node",
        "Please echo ",
        "glomers replay ",
    ]);
    let command =
        shrink.stdout.lines().find_map(|line| Some(line.split_once("glomers replay ")?.1));
    let choices = command.expect("it prints the replay command");
    let replay = sandbox.glomers(format!("replay {choices}"));
    replay.expect_code(1).expect_said(&["trace hash"]);
    let another = sandbox.glomers(format!("replay {choices} --bin /no/such/program"));
    another.expect_code(254).expect_noted(&["/no/such/program"]);
}

#[test]
#[ignore = "needs Python"]
fn a_sweep_groups_violated_assertions_and_lists_unsatisfied_ones() {
    if !has_virtual_time() || !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "--seeds 0..2 --time-limit 2 --node-count 1 --rate 50";
    let swept = sandbox
        .glomers(format!("sweep -w unique-ids --bin {} {options} -- wrap", node("assertions.py")));
    swept.expect_code(1).expect_said(&[
        "2 seeds failed with `assertion: the counter grows`",
        "1 of 2 `sometimes` and `reachable` assertions never held:\n  Reachable \"a node gives out \
         a thousand ids\" at ",
    ]);
}

#[test]
fn two_programs_are_compared_in_the_same_runs() {
    if !has_virtual_time() {
        return;
    }
    let (sandbox, echo, hostile) = (Sandbox::new(), program("echo"), program("hostile"));
    let diff = |old: &str, new: &str, options: &str| {
        let usual = "-w echo --time-limit 2 --seeds 0..3 --node-count 2 --nemesis partition";
        sandbox.glomers(format!("diff {old} {new} {usual} {options} -- wrong-echo"))
    };
    diff(&echo, &echo, "").expect_code(0).expect_said(&["sent the same messages in every run"]);
    diff(&hostile, &echo, "").expect_code(0);
    let changed = diff(&echo, &hostile, "--markdown");
    changed.expect_code(1).expect_said(&[
        "| invalid ",
        "The verdicts for seed 0 differ:",
        "behaved differently in 3 of 3 seeds. First difference, with seed 0:",
        "\"something else\"",
    ]);
    let json = diff(&echo, &hostile, "--format json");
    json.expect_code(1)
        .expect_said(&["\"seeds_that_differ\": 3", "\"messages_per_operation\": 0.0"]);
    let refused = diff("/no/such/program", &echo, "");
    refused.expect_code(254).expect_noted(&["/no/such/program", "does not exist"]);
}

/// The programs that `bench/virtual` measures.
fn measured(file: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../bench/virtual").join(file)
}

/// Runs a broadcast node with faults twice, in two directories. Both runs must be valid and
/// identical.
#[track_caller]
fn assert_deterministic(program: &Path) {
    let options = "-w broadcast --node-count 3 --time-limit 5 --rate 20 --recovery-time 5 \
        --latency 10 --latency-dist exponential --nemesis partition,pause --nemesis-interval 1 \
        --seed 4";
    let hashes = [(); 2].map(|()| {
        let sandbox = Sandbox::new();
        let ended = run(&sandbox, &program.display().to_string(), options);
        ended.expect_code(0).expect_said(&["Everything looks good!"]);
        trace_hash(&sandbox)
    });
    assert_eq!(hashes[0], hashes[1], "{}", program.display());
}

#[test]
#[ignore = "needs other languages"]
fn programs_in_scripting_languages_are_deterministic() {
    let scripts = [
        ("python3", "broadcast_threads.py"),
        ("python3", "broadcast_asyncio.py"),
        ("node", "broadcast.js"),
        ("ruby", "broadcast.rb"),
    ];
    for (language, script) in scripts {
        if has_virtual_time() && is_installed(language, "--version") {
            assert_deterministic(&measured(script));
        }
    }
}

#[test]
#[ignore = "needs other languages"]
fn programs_in_compiled_languages_are_deterministic() {
    if !has_virtual_time() {
        return;
    }
    let scratch = tempfile::tempdir().expect("a scratch directory");
    let program = scratch.path().join("node");
    let output = program.display();
    if is_installed("g++", "--version") {
        compile(&measured(""), &format!("g++ -std=c++17 -pthread -o {output} broadcast.cpp"));
        assert_deterministic(&program);
    }
    if is_installed("go", "version") {
        compile(&measured(""), &format!("go build -o {output} ./go-broadcast"));
        assert_deterministic(&program);
    }
    if is_installed("javac", "--version") {
        let sandbox = Sandbox::new();
        let classes = sandbox.path().display();
        compile(&measured(""), &format!("javac -d {classes} Broadcast.java"));
        let script = format!("#!/bin/sh\nexec java -XX:+UseSerialGC -cp {classes} Broadcast\n");
        sandbox.write_program("node", &script);
        assert_deterministic(&sandbox.path().join("node"));
    }
}

/// The node loses one of two concurrent updates.
#[test]
#[ignore = "needs Go"]
fn a_race_in_a_go_program_is_found_and_reproduced_by_its_seed() {
    if !has_virtual_time() || !is_installed("go", "version") {
        return;
    }
    let sandbox = Sandbox::new();
    let program = sandbox.path().join("lost-update");
    compile(&measured(""), &format!("go build -o {} ./go-lost-update", program.display()));
    let test = "-w broadcast --bin ./lost-update --node-count 3 --latency 10 --rate 20 \
        --time-limit 5 --recovery-time 1";
    let swept = sandbox.glomers(format!("sweep --fixed --seeds 0..200 --stop-at-first {test}"));
    swept.expect_code(1).expect_said(&["failed with `lost`"]);
    let line =
        swept.stdout.lines().find(|line| line.starts_with("  seed ")).expect("a seed is named");
    let seed = line.split([' ', ',']).nth(3).expect("its number follows").to_owned();
    let replayed = sandbox.glomers(format!("test --virtual --seed {seed} {test}"));
    let sentence = line.split_once("operations: ").expect("a sentence follows").1;
    replayed.expect_code(1).expect_said(&[sentence]);
}

#[test]
#[ignore = "takes long"]
fn hostile_programs_end_in_a_verdict_and_leave_nothing() {
    if !has_virtual_time() {
        return;
    }
    for (misbehavior, code, expected) in [
        ("die-on-request", 1, "exited with status"),
        ("die-by-kill", 1, "was killed by SIGKILL"),
        ("no-reply", 1, "timed out"),
        ("flood-messages", 1, "bytes without waiting for anything"),
        ("fork-tree", 0, "all of them ok"),
        ("daemon-that-ignores-signals", 0, "all of them ok"),
    ] {
        let ended = Sandbox::new().glomers(hostile(misbehavior, "--virtual"));
        assert_eq!(ended.code, Some(code), "{misbehavior}: {}{}", ended.stdout, ended.stderr);
        ended.expect_said(&[expected]);
    }
}

#[test]
fn an_endless_loop_exceeds_the_cpu_limit_even_if_the_clock_advances() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let mut test = sandbox
        .command("test --virtual -w echo --node-count 1 --cpu-limit 0.1 --bin /bin/sh -- -c");
    let ended = sandbox.run(test.arg("read line; while :; do sleep 0.00001; done"));
    // The node has not answered init, so it has the limit for startup.
    ended.expect_code(1).expect_said(&["Node n0 ", "0.6 s of CPU time", "--cpu-limit"]);
    assert!(sandbox.read("run.json").contains("\"cpu-limit\""));
    // The kill is a consequence of the loop, not a crash or a fault.
    for other_cause in ["SIGKILL", "by a fault"] {
        assert!(!ended.stdout.contains(other_cause), "{}", ended.stdout);
    }
}

#[test]
fn killing_the_workbench_kills_every_program() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let echo = program("echo");
    let temporary = sandbox.path().join("temporary");
    std::fs::create_dir(&temporary).expect("a directory can be made");
    let left = || std::fs::read_dir(&temporary).expect("it can be read").count();
    let line = format!("test --virtual -w echo --bin {echo} --node-count 3 --time-limit 1000000");
    let mut command = sandbox.command(line);
    let mut child = command.env("TMPDIR", &temporary).spawn().expect("the workbench starts");
    assert!(
        eventually(|| sandbox.marked_processes().len() >= 4),
        "the workbench and three programs run"
    );
    send(&child, Signal::SIGKILL);
    child.wait().expect("it has ended");
    sandbox.assert_nothing_left();
    // The next run removes the files of its nodes.
    assert_eq!(left(), 1);
    let mut next = sandbox.command(format!("test --virtual -w echo --bin {echo} --time-limit 1"));
    sandbox.run(next.env("TMPDIR", &temporary)).expect_code(0);
    assert_eq!(left(), 0);
}

#[test]
fn ctrl_c_ends_a_run_without_a_verdict() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "--node-count 1 --time-limit 1000000";
    let mut command =
        sandbox.command(format!("test --virtual -w echo --bin {} {options}", program("echo")));
    let child = command.spawn().expect("the workbench starts");
    assert!(
        eventually(|| sandbox.marked_processes().len() >= 2),
        "the workbench and a program run"
    );
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130).expect_said(&["No verdict. The run was interrupted"]);
}

#[test]
fn an_interrupted_sweep_says_how_to_replay_its_failures() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let log = sandbox.path().join("log");
    let options = "--time-limit 1 --seeds 0..1000000 --out results";
    let mut command = sandbox
        .command(format!("sweep -w echo --bin {} {options} -- wrong-echo", program("hostile")));
    let log_file = std::fs::File::create(&log).expect("writable");
    let child = command.stderr(log_file).spawn().expect("the workbench starts");
    assert!(eventually(|| std::fs::read_to_string(&log).is_ok_and(|log| log.contains("seed "))));
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130).expect_said(&["To replay and store seed "]);
}

#[test]
fn a_corrupt_journal_is_replayed_up_to_the_corruption_with_a_warning() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    run(&sandbox, &program("echo"), "-w echo --node-count 2 --time-limit 20 --rate 200 --seed 3")
        .expect_code(0);
    let directory = sandbox.run_directory().canonicalize().expect("there is a run");
    let (journal, replay) =
        (directory.join("run.journal"), format!("replay {}", directory.display()));
    let bytes = std::fs::read(&journal).expect("it can be read");
    std::fs::write(&journal, &bytes[..bytes.len() - 10]).expect("it can be written");
    sandbox.glomers(&replay).expect_code(0).expect_noted(&["the journal can't be read after"]);
    std::fs::write(&journal, "something else").expect("it can be written");
    sandbox.glomers(&replay).expect_code(254).expect_noted(&["the journal is unreadable"]);
}

/// A Python node omits a sync, which a simulated power loss reveals.
#[test]
#[ignore = "needs Python"]
fn a_missing_sync_is_found_in_any_language() {
    if !has_virtual_time() || !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "-w g-set --node-count 1 --time-limit 10 --rate 20 --recovery-time 3 --nemesis \
        kill --nemesis-interval 2 --seed 1";
    let check = |left: &str, arguments: &str, code: i32| {
        let options =
            format!("{options} --nemesis-kill-storage {left} --check-determinism {arguments}");
        let ended = run(&sandbox, &node("stored_set.py"), &options);
        ended.expect_code(code).expect_said(&["was the same, event by event"]);
        ended
    };
    for left in ["unsynced-lost", "torn"] {
        check(left, "", 0);
        check(left, "-- careless", 1).expect_said(&["lost values"]);
    }
    check("kept", "-- careless", 0);
}
