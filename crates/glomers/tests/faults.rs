//! Faults on real processes: kills, pauses, membership changes, and options of faults that are not
//! enabled.

use crate::support::{Sandbox, program};

#[test]
fn processes_are_killed_and_paused_and_none_is_left() {
    let sandbox = Sandbox::new();
    // On a slow machine, a node may be killed again before it has restarted, so only the operations
    // before the first fault are sure to succeed.
    let options = "--node-count 3 --rate 100 --time-limit 6 --nemesis kill,pause,partition \
        --nemesis-delay 2 --nemesis-interval 0.2 --seed 11";
    let ended = sandbox.glomers(format!("test -w echo --bin {} {options}", program("echo")));
    ended.expect_code(0).expect_said(&["Everything looks good!"]);
    let history = sandbox.read("history.edn");
    for f in ["kill", "start", "pause", "resume", "start-partition", "stop-partition"] {
        let count = history.lines().filter(|line| line.contains(&format!(":f :{f},"))).count();
        assert!(count >= 4, ":{f} appears {count} times in\n{history}");
    }
    for result in [":killed", ":started", ":paused", ":resumed"] {
        assert!(history.contains(result), "{result} is not in the history");
    }
    assert!(history.lines().any(|line| line.contains(":ok")), "no operation came through");
}

#[test]
fn an_option_of_a_fault_that_is_off_is_refused() {
    let options = "--nemesis partition --nemesis-kill-nodes one";
    let ended = Sandbox::new().glomers(format!("test -w echo --bin {} {options}", program("echo")));
    ended.expect_code(254).expect_noted(&["--nemesis kill"]);
}

#[test]
fn edited_run_files_are_validated_before_a_replay() {
    let sandbox = Sandbox::new();
    let options = "--node-count 2 --time-limit 1 --nemesis partition --nemesis-interval 0.2 \
        --recovery-time 0";
    // Two nodes that are cut off from each other may answer nothing, so there may be no verdict.
    sandbox.glomers(format!("test -w lin-kv --bin {} {options}", program("lin-kv")));
    let edits = [
        (
            "faults.txt",
            "at 0s",
            "at 0s kill n9\nat 0s",
            "faults.txt, line 1, column 12: expected a node of this run (n0, n1)",
        ),
        ("faults.txt", "cut", "snip", "expected cut, lose, slow"),
        (
            "run.json",
            "\"concurrency\": 2",
            "\"concurrency\": 0",
            "the number of clients must be from 1",
        ),
        (
            "run.json",
            "\"workload\": \"lin-kv\"",
            "\"workload\": \"kafka\"",
            "kafka has no operation `",
        ),
        ("run.json", "\"plan\"", "\"plans\"", "run.json can't be read"),
    ];
    for (name, from, to, expected) in edits {
        let text = sandbox.read(name);
        assert!(text.contains(from), "{name} has no {from}: {text}");
        sandbox.write(&format!("store/current/{name}"), text.replacen(from, to, 1));
        for command in ["replay", "shrink"] {
            sandbox
                .glomers(format!("{command} store/latest"))
                .expect_code(254)
                .expect_noted(&[expected]);
        }
        sandbox.write(&format!("store/current/{name}"), text);
    }
}

/// Nodes join and leave as real processes. The bundled nodes support this; for a node that doesn't,
/// the report explains what is missing.
#[test]
fn processes_join_and_leave() {
    let sandbox = Sandbox::new();
    sandbox.write("faults.txt", "at 500ms n3 joins\nat 1500ms n0 leaves");
    let run = |workload: &str| {
        let options = "--node-count 3 --rate 50 --time-limit 4 --concurrency 6 --recovery-time 1 \
            --seed 1 --nemesis-script faults.txt";
        sandbox.glomers(format!("test -w {workload} --bin {} {options}", program(workload)))
    };
    for workload in ["lin-kv", "broadcast"] {
        run(workload).expect_code(0).expect_said(&["Everything looks good!"]);
        let history = sandbox.read("history.edn");
        for change in ["{\"n3\" :joined}", "{\"n0\" :gone}"] {
            assert!(history.contains(change), "{workload}: no {change} in\n{history}");
        }
        sandbox.read("node-logs/n3.log");
    }
    run("echo").expect_code(1).expect_said(&["does not support the request \"add_member\""]);
}
