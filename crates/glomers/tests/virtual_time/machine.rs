//! The machine that a node sees: its date, its environment and its CPU limit.

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::time::UNIX_EPOCH;

use glomers_plan::{Date, Plan};
use serde_json::Value;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, has_virtual_time, program};

const TEST: &str = "test --virtual -w echo --bin ./node --time-limit 1 --seed 1";

/// A sandbox with the program `node`, an echo node that first runs `script`. `None` if the test is
/// skipped.
fn project(script: &str) -> Option<Sandbox> {
    has_virtual_time().then(|| {
        let sandbox = Sandbox::new();
        sandbox.write_program("node", &format!("#!/bin/sh\n{script}\nexec {}\n", program("echo")));
        sandbox
    })
}

fn test(sandbox: &Sandbox, options: &str) -> Ended {
    sandbox.glomers(format!("{TEST} --node-count 1 {options}"))
}

fn run_file(sandbox: &Sandbox) -> Value {
    serde_json::from_str(&sandbox.read("run.json")).expect("the file is JSON")
}

#[test]
fn the_date_is_recorded_and_replayed() {
    let Some(sandbox) = project("date -u +%F >&2") else { return };
    sandbox.write("glomers.toml", "[profile.default.test]\ndate = 2040-03-01");
    test(&sandbox, "").expect_code(0);
    assert!(sandbox.read("node-logs/n0.log").contains("] 2040-03-01\n"));
    sandbox.write("glomers.toml", "");
    sandbox.glomers("replay").expect_code(0);
    assert!(sandbox.read("node-logs/n0.log").contains("] 2040-03-01\n"));
}

#[test]
fn today_is_after_the_start_of_the_command_and_is_stored_as_a_date() {
    let Some(sandbox) = project("") else { return };
    let before = fs::metadata(sandbox.path()).and_then(|it| it.modified()).expect("it has a time");
    test(&sandbox, "--date today").expect_code(0);
    let run = run_file(&sandbox);
    let date: Date = run["plan"]["date"].as_str().expect("it is stored").parse().expect("a date");
    assert!(UNIX_EPOCH + date.unix_time() > before);
    assert!(run["argv"].as_array().expect("a list").contains(&run["plan"]["date"]), "{run}");
}

#[test]
fn the_date_of_a_cluster_file_applies_to_prepare_unless_the_option_overrides_it() {
    let Some(sandbox) = project("") else { return };
    let server = "prepare = \"sh -c 'date -u +%F > made'\"\nrun = \"sh -c 'cat made; sleep 99'\"";
    let file =
        format!("version = 1\ndate = 2040-03-01\n[server.s]\n{server}\n[client]\nrun = './node'");
    sandbox.write("cluster.toml", file);
    for (option, date) in [("", "2040-03-01"), ("--date 2001-02-03", "2001-02-03")] {
        let line = format!("test --cluster cluster.toml -w echo -n 1 --time-limit 1 {option}");
        sandbox.glomers(format!("{line} --seed 1")).expect_code(0);
        assert!(sandbox.read("node-logs/n0.log").contains(date));
        assert_eq!(run_file(&sandbox)["plan"]["date"], format!("{date}T00:00:00Z"));
    }
}

#[test]
fn a_rejected_certificate_gets_a_hint_with_the_date() {
    let Some(sandbox) = project("echo 'certificate is not yet valid' >&2; exit 1") else { return };
    test(&sandbox, "").expect_code(1).expect_said(&["hint: ", "2026-01-01", "--date today"]);
}

#[test]
fn an_assertion_is_reported_from_any_directory() {
    let assertion = r#""message":"m","assert_type":"always","hit":true,"condition":false"#;
    let script = format!(
        "cd \"$(dirname \"$0\")\"; test -d \"$GLOMERS_DATA_DIR/../n0-0\" || exit 1\n\
         echo '{{\"antithesis_assert\":{{{assertion}}}}}' >> \"$ANTITHESIS_SDK_LOCAL_OUTPUT\""
    );
    let Some(sandbox) = project(&script) else { return };
    test(&sandbox, "").expect_code(1);
    assert_eq!(run_file(&sandbox)["headline"]["kind"], "assertion: m");
}

#[test]
fn a_node_does_not_inherit_the_temporary_directory() {
    let Some(sandbox) = project("test -z \"$TMPDIR$TMP$TEMP\" || exit 1") else { return };
    let mut command = sandbox.command(format!("{TEST} --node-count 1"));
    command.envs(["TMPDIR", "TMP", "TEMP"].map(|name| (name, sandbox.path())));
    sandbox.run(&mut command).expect_code(0);
}

#[test]
fn a_client_does_not_get_the_event_loop_of_go_nodes() {
    let Some(sandbox) = project("test -z \"$GOMAXPROCS\" || exit 1") else { return };
    let file = "version = 1\n[server.s]\nrun = 'sleep 99'\n[client]\nrun = './node'";
    sandbox.write("cluster.toml", file);
    let mut command =
        sandbox.command("test --cluster cluster.toml -w echo -n 3 --time-limit 1 --seed 1");
    sandbox.run(command.env_remove("GOMAXPROCS")).expect_code(0);
}

#[test]
fn the_higher_cpu_limit_ends_with_the_answer_to_init() {
    let script = r#"read -r line; id=${line#*msg_id\":}; id=${id%%[,\}]*}
echo '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":'$id'}}'
read -r line; while :; do sleep 0.00001; done"#;
    let Some(sandbox) = project(script) else { return };
    test(&sandbox, "--cpu-limit 0.3").expect_code(1).expect_said(&["than 0.3 s of CPU time"]);
}

#[test]
fn nodes_that_reach_the_same_harmless_limit_share_a_warning() {
    let Some(sandbox) = project("mkfifo fifo; cat fifo > /dev/null &") else { return };
    sandbox.glomers(format!("{TEST} --node-count 3")).expect_code(0);
    let warnings = run_file(&sandbox)["warnings"].take();
    assert_eq!((&warnings[0]["count"], &warnings[1]), (&3.into(), &Value::Null), "{warnings}");
}

/// Gives the latest run an earlier revision, and returns its plan.
fn backdate(sandbox: &Sandbox) -> Value {
    let mut run = run_file(sandbox);
    run["plan"]["revision"] = 2.into();
    sandbox.write("store/latest/run.json", run.to_string());
    run["plan"].take()
}

#[test]
fn a_replay_of_an_earlier_revision_says_if_it_may_differ() {
    let Some(sandbox) = project("") else { return };
    let warns =
        |line: &str| sandbox.glomers(line).expect_code(0).stderr.contains("the recorded run");
    test(&sandbox, "--revision 2").expect_code(0);
    assert_eq!(run_file(&sandbox)["plan"]["revision"], Plan::REVISION, "the option is ignored");
    let plan = backdate(&sandbox);
    assert!(!warns("replay --store other"), "the replay has the same history");

    sandbox.write("regressions/old.txt", format!("plan {plan}\nat 0s client 0 echo \"a\"\n"));
    assert!(warns("replay regressions/old.txt --bin ./node --store other"));
    assert!(warns("replay regressions --bin ./node"));

    // A node that replies later stands in for a change of the rules.
    let late = format!("#!/bin/sh\n{} | while read -r line; do\n", program("echo"));
    sandbox.write_program("node", &format!("{late}sleep 0.001; echo \"$line\"; done\n"));
    assert!(warns("replay"));
    assert!(!warns("replay"), "the replay was stored with the latest revision");
}

#[test]
fn a_failure_of_an_earlier_revision_that_does_not_recur_is_unknown() {
    let Some(sandbox) = project("") else { return };
    let wrong = r#"sed -u 's/"echo":"/&wrong /'"#;
    sandbox.write_program("broken", &format!("#!/bin/sh\n{} | {wrong}\n", program("echo")));
    let line = "test --virtual -w echo -n 1 --time-limit 1 --seed 1 --bin ./broken";
    sandbox.glomers(line).expect_code(1);
    let replay = |arguments: &str| sandbox.glomers(format!("replay {arguments} --store other"));
    replay("store/latest --bin ./node").expect_code(0);

    let plan = backdate(&sandbox);
    replay("store/latest").expect_code(1);
    replay("store/latest --bin ./node").expect_code(2).expect_said(&["earlier version"]);
    sandbox.glomers("check other/latest").expect_code(2);

    // Without a stored run, nothing says that the recording failed.
    for path in ["old.txt", "regressions/old.txt"] {
        sandbox.write(path, format!("plan {plan}\nat 0s client 0 echo \"a\"\n"));
        replay(&format!("{path} --bin ./broken")).expect_code(1);
        replay(&format!("{path} --bin ./node")).expect_code(0).expect_noted(&["may differ"]);
    }
}

#[test]
fn a_replay_from_another_architecture_runs_with_a_warning() {
    let Some(sandbox) = project("") else { return };
    test(&sandbox, "").expect_code(0);
    let (run, here) = (run_file(&sandbox), std::env::consts::ARCH);
    assert_eq!(run["architecture"], here);
    let replay = format!("format 2\nplan {}\nat 0s client 0 echo \"a\"", run["plan"]);
    for recorded in ["x86_64", "aarch64"] {
        sandbox.write("regressions/echo.txt", format!("{replay}\narchitecture {recorded}\n"));
        for path in ["regressions", "regressions/echo.txt"] {
            let ended = sandbox.glomers(format!("replay {path} --bin ./node"));
            let warns = ended.expect_code(0).stderr.contains(&format!("is from {recorded}"));
            assert_eq!(warns, recorded != here, "{}", ended.stderr);
        }
    }
}

#[test]
#[ignore = "needs Python"]
fn a_prepare_command_that_reaches_a_socket_outside_the_run_gets_a_warning() {
    let Some(sandbox) = project("").filter(|_| is_installed("python3", "--version")) else {
        return;
    };
    let _outside = UnixDatagram::bind(sandbox.path().join("outside")).unwrap();
    let send = "import socket, sys\n\
                socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b'x', sys.argv[1])";
    sandbox.write("send.py", send);
    let server = "prepare = 'python3 {here}/send.py {here}/outside'\nrun = 'sleep 99'";
    sandbox.write(
        "cluster.toml",
        format!("version = 1\n[server.s]\n{server}\n[client]\nrun = './node'"),
    );
    let ended = sandbox.glomers("test --cluster cluster.toml -w echo -n 1 --time-limit 1 --seed 1");
    ended.expect_code(0).expect_noted(&["warning: Host prepare under virtual time: it opened"]);
}

#[test]
fn an_assertion_survives_an_immediate_truncation_of_its_file() {
    let file = "\"$ANTITHESIS_SDK_LOCAL_OUTPUT\"";
    let failure = r#"{"antithesis_assert": {"assert_type": "always", "display_type": "Always",
        "hit": true, "must_hit": true, "condition": false, "id": "early", "message": "early",
        "location": {"file": "node", "function": "", "class": "", "begin_line": 1,
        "begin_column": 1}}}"#;
    for truncation in [": >", "truncate -s 0"] {
        let script = format!("echo '{}' > {file}; {truncation} {file}", failure.replace('\n', ""));
        let Some(sandbox) = project(&script) else { return };
        test(&sandbox, "").expect_code(1).expect_said(&["early"]);
    }
}
