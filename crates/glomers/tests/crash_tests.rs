//! A plain sweep crashes the nodes that keep files. It finds each kind of bug in their storage, and
//! blames no correct node.

use serde_json::Value;

use crate::operator_commands::{CLIENT, COMPACT, assert_replays_exactly, describe, project, sweep};
use crate::support::requirements::is_installed;

const LIGHT: &str = "-w g-set --rate 10 --latency 1 --time-limit 10";

/// A sweep of a server with these traits fails, and its shrunk run has these steps.
fn finds(traits: &str, steps: &[&str]) {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, traits, "", CLIENT);
    sweep(&sandbox, &format!("{LIGHT} --seeds 0..300")).expect_code(1).expect_said(&["crash test"]);
    assert_replays_exactly(&sandbox, 1);
    sandbox.glomers("shrink").expect_code(1).expect_said(steps);
}

#[test]
#[ignore = "full: takes long"]
fn a_node_that_never_syncs_is_killed_and_keeps_its_files() {
    finds(
        "never-syncs adds-in-place",
        &["db is killed, and restarts", "final read, without value"],
    );
}

#[test]
#[ignore = "full: takes long"]
fn one_write_fails() {
    finds("ignores-write-errors", &["one write fails on db", "db is killed"]);
}

#[test]
#[ignore = "full: takes long"]
fn files_in_any_folder_of_a_host_are_tested() {
    let Some(sandbox) = project() else { return };
    for folder in ["/var/lib/journal-server", "/tmp/journal-server"] {
        let file = format!(
            "version = 3\n[host.db]\nrun = './journal_server serve'\nready.port = 7000\n\
             env = {{ TRAITS = 'never-syncs ignores-write-errors', FOLDER = '{folder}' }}\n{CLIENT}"
        );
        sandbox.write("set.toml", file);
        let said = [&format!("`{folder}/journal`"), "write-failure"];
        sweep(&sandbox, LIGHT).expect_code(1).expect_said(&said);
    }
}

#[test]
#[ignore = "full: takes long"]
fn one_sync_fails_and_the_next_succeeds() {
    finds("leaves-holes", &["syncs fail on db", "db is killed"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_recovery_is_interrupted() {
    finds("recovers-in-place", &["db is killed, and restarts", "final read, without value"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_thread_stalls_before_a_kill() {
    finds("checkpoints-early", &["stalls before write(journal)", "db is killed"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_correct_node_passes() {
    let Some(sandbox) = project() else { return };
    for (traits, is_crashed) in [
        ("turns-read-only", true),
        ("never-syncs", true),
        ("only-logs", false),
        ("never-syncs only-logs checks-pid", false),
    ] {
        describe(&sandbox, traits, "", CLIENT);
        let ended = sweep(&sandbox, &format!("{LIGHT} --seeds 0..10"));
        assert_eq!(ended.expect_code(0).stdout.contains("store data"), is_crashed, "{traits}");
    }
}

#[test]
#[ignore = "full: takes long"]
fn a_broken_or_late_recovery_does_not_turn_off_the_crash_tests() {
    let Some(sandbox) = project() else { return };
    for (traits, code) in [
        ("never-syncs leaves-lock", 1),
        ("never-syncs truncates", 1),
        ("never-syncs resizes", 1),
        ("never-syncs removes opens-read-only", 1),
        ("removes", 1),
        ("never-syncs reads-late", 0),
    ] {
        println!("{traits}");
        describe(&sandbox, traits, "", CLIENT);
        sweep(&sandbox, &format!("{LIGHT} --strategy crashes --seeds 0..2")).expect_code(code);
    }
}

#[test]
#[ignore = "takes long"]
fn a_crash_loop_tears_the_writes_of_one_node_dozens_of_times() {
    let Some(sandbox) = project() else { return };
    let loop_seed = "-w g-set --rate 10 --latency 1 --strategy crashes --seed 2";
    describe(&sandbox, "", "count = 3", "[client]\nrun = './set_server client db-2'");
    sweep(&sandbox, loop_seed).expect_code(0).expect_said(&["torn power failure"]);
    let script = sandbox.read("faults.txt");
    let kills = Vec::from_iter(script.lines().filter_map(|line| line.split_once(" kill ")));
    assert!(kills.len() >= 24 && kills.iter().all(|kill| kill.1 == kills[0].1), "{script}");
}

#[test]
#[ignore = "full: takes long"]
fn a_plain_sweep_injects_each_promised_fault_and_lists_the_others() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "", "", CLIENT);
    let omitted =
        "effect: asymmetric, duplication, flaky, one-way, partition, slow, clock and sync-stall.";
    sweep(&sandbox, "-w g-set --rate 10 -j 1 --seeds 0..24").expect_code(0).expect_said(&[omitted]);
}

#[test]
#[ignore = "takes long"]
fn logs_and_process_ids_are_not_state() {
    let Some(sandbox) = project() else { return };
    for traits in ["never-syncs truncates", "never-syncs removes", "rotates", "checks-pid"] {
        describe(&sandbox, &format!("only-logs {traits}"), "", CLIENT);
        let ended = sweep(&sandbox, &format!("{LIGHT} --seeds 0..2"));
        ended.expect_code(0).expect_said(&["no node reads its files after a restart"]);
    }
}

#[test]
fn a_node_may_exit_after_a_failed_write() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "", "", CLIENT);
    sandbox.write("faults.txt", "at 1s for 3s fail write 2 on db");
    let ended =
        sandbox.glomers(format!("test --cluster set.toml {LIGHT} --nemesis-script faults.txt"));
    ended.expect_code(0).expect_said(&["exited after an injected failure"]);
}

#[test]
fn a_restart_shows_what_an_ignored_disk_error_has_lost() {
    const FAILED_RENAME: &str = "at 1s for 100ms stall db at rename(); at 1.01s run compact on db; \
        at 1.05s for 1s fail change on db";
    let Some(sandbox) = project() else { return };
    for (bug, faults) in [
        ("ignores-write-errors", "at 1s for 1s fail write 1 on db"),
        ("leaves-holes", "at 1s for 500ms fail syncs on db"),
        ("ignores-rename-errors", FAILED_RENAME),
    ] {
        describe(&sandbox, bug, COMPACT, CLIENT);
        sandbox.write("faults.txt", format!("{faults}; at 3s for 1ms kill db"));
        let options = "-w g-set --rate 10 --time-limit 4 --seed 0 --nemesis-script faults.txt";
        sandbox.glomers(format!("test set.toml {options}")).expect_code(1);
        let run: Value = sandbox.read("run.json").parse().expect("it is JSON");
        assert_eq!(run["headline"]["kind"], "lost", "{bug}");
    }
}

#[test]
fn a_slow_recovery_fails_only_if_the_options_limit_it() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "recovers-slowly", "", CLIENT);
    sweep(&sandbox, &format!("{LIGHT} --strategy crashes --seed 1"))
        .expect_code(0)
        .expect_said(&["only when given 90 s"]);
    assert_ne!(
        sweep(&sandbox, &format!("{LIGHT} --strategy crashes --seed 1 --recovery-time 10")).code,
        Some(0)
    );
}

#[test]
fn a_resumed_sweep_takes_its_probe_from_the_file() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "", "", CLIENT);
    let resume = |end: u64| sweep(&sandbox, &format!("{LIGHT} --out results --seeds 0..{end}"));
    resume(1).expect_code(0).expect_said(&["such as `journal`"]);
    let results = std::fs::read_to_string(sandbox.path().join("results")).expect("it is written");
    sandbox
        .write("results", results.replace(r#""state_file":"journal""#, r#""state_file":"kept""#));
    resume(2).expect_code(0).expect_said(&["such as `kept`", "Reused 1 of 2"]);
}

#[test]
#[ignore = "takes long"]
fn the_kills_of_a_plain_sweep_have_the_chosen_effect_on_files() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "never-syncs", "", CLIENT);
    let crashes = format!("{LIGHT} --strategy crashes --seeds 0..2");
    sweep(&sandbox, &crashes).expect_code(0);
    sweep(&sandbox, &format!("{crashes} --nemesis-kill-storage torn")).expect_code(1);
    assert!(sandbox.read("run.json").contains(r#""nemesis_kill_storage": "torn""#));
}

#[test]
#[ignore = "needs Python"]
fn a_service_that_opens_its_database_for_each_request_is_crashed() {
    const APP: &str = r#"
import socket, sqlite3, sys
if sys.argv[1] == "test":
    sys.exit(not all(socket.create_connection(("db", 7000)).recv(1) for _ in range(4)))
listener = socket.create_server(("", 7000))
while peer := listener.accept()[0]:
    sqlite3.connect("app.db").execute("pragma user_version = 1")
    peer.send(b".")
"#;
    let Some(sandbox) = project().filter(|_| is_installed("python3", "--version")) else { return };
    sandbox.write("app.py", APP);
    let file = "version = 4\n[host.db]\nrun = 'python3 -S app.py serve'\ndirectory = '.'\n\
        ready.after = '1s'\nrestart = true\n[test]\nrun = 'python3 -S {here}/app.py test'";
    sandbox.write("app.toml", file);
    let ended = sandbox.glomers("sweep app.toml --strategy crashes --seed 0");
    ended.expect_code(0).expect_said(&["power failure"]);
}
