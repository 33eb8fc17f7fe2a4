//! Real servers from a cluster file, with a small server and client in C.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use nix::sys::signal::Signal;
use serde_json::Value;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, compile, eventually, has_virtual_time, send};

/// The options of a short test.
const SHORT: &str = "-w g-set --node-count 2 --time-limit 2 --rate 10 --recovery-time 2";
/// A server whose port is awaited. The clients of all nodes use the first node's.
const SET: &str = "[server.set]\nrun = './set_server serve {ip}'\nready.port = 7000\n";
const CLIENT: &str = "[client]\nrun = './set_server client {first.ip}'\n";

/// A sandbox with the program `project/set_server`; `None` if the test is skipped.
fn project() -> Option<Sandbox> {
    has_virtual_time().then(|| {
        let sandbox = Sandbox::new();
        sandbox.write("project/set_server.c", include_str!("nodes/set_server.c"));
        compile(&sandbox.path().join("project"), "cc -o set_server set_server.c");
        sandbox
    })
}

fn write_cluster(sandbox: &Sandbox, tables: &str) {
    sandbox.write("project/set.toml", format!("version = 1\n{tables}"));
}

fn test(sandbox: &Sandbox, servers: &str, options: &str) -> Ended {
    write_cluster(sandbox, &format!("{servers}\n{CLIENT}"));
    sandbox.glomers(format!("test --cluster project/set.toml {SHORT} --seed 1 {options}"))
}

fn json(sandbox: &Sandbox, file: &str) -> Value {
    serde_json::from_str(&sandbox.read(file)).expect("the file is JSON")
}

/// The lines of a node's log, without their times.
fn log(sandbox: &Sandbox, node: &str) -> Vec<String> {
    let log = sandbox.read(&format!("node-logs/{node}.log"));
    log.lines().filter_map(|line| Some(line.split_once(' ')?.1.to_owned())).collect()
}

/// The report as one line, whatever its wrapping.
fn report(ended: &Ended) -> String {
    ended.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn operations_wait_for_each_kind_of_readiness() {
    let Some(sandbox) = project() else { return };
    let failures = |ready: &str| {
        test(&sandbox, &SET.replace("ready.port = 7000", ready), "").expect_code(0);
        json(&sandbox, "results.json")["stats"]["fail-count"].as_u64().expect("a count")
    };
    assert!(failures("") > 0, "the server takes a second to start");
    for ready in ["ready.port = 7000", "ready.log = 'serving on {ip}'", "ready.after = '1100ms'"] {
        assert_eq!(failures(ready), 0, "{ready}");
    }
}

#[test]
fn each_server_of_a_node_is_restarted_with_its_files() {
    let Some(sandbox) = project() else { return };
    let servers = format!(
        "{SET}env.SYNC = 'always'\n\
         [server.second]\n\
         prepare = \"sh -c 'mkdir data; echo $WORD $(od -An -N4 -tu4 /dev/urandom) >data/id'\"\n\
         run = \"sh -c 'cat data/id conf/starts; echo again >>conf/starts; exec sleep 1000'\"\n\
         env.WORD = 'prepared'\n\
         files.'conf/starts' = \"{{node}} follows {{first.node}}\\n\"\n\
         first.files.'conf/starts' = \"leader\\n\"\n"
    );
    sandbox.write("faults.txt", "at 500ms for 200ms kill n0");
    let printed = |node| -> Vec<String> {
        let log = log(&sandbox, node);
        log.iter().filter_map(|line| Some(line.strip_prefix("[second] ")?.to_owned())).collect()
    };
    let ended = test(&sandbox, &servers, "--nemesis-script faults.txt --check-determinism");
    ended.expect_code(0).expect_said(&["was the same, event by event"]);
    let id = printed("n1")[0].clone();
    assert!(id.starts_with("prepared "), "{id}");
    assert_eq!(printed("n1"), [&id, "n1 follows n0"]);
    assert_eq!(printed("n0"), [&id, "leader", &id, "leader", "again"]);
    let starts = log(&sandbox, "n0").into_iter().filter(|line| line.starts_with("[set] serving"));
    assert_eq!(starts.count(), 2);
    // Another command prepares the same files, and a replaced disk gets them again.
    test(&sandbox, &servers, "--nemesis-script faults.txt --nemesis-kill-storage lost");
    assert_eq!(printed("n0"), [&id, "leader", &id, "leader"]);
}

#[test]
#[ignore = "takes long"]
fn a_lost_write_is_found_shrunk_and_kept_until_the_file_is_fixed() {
    let Some(sandbox) = project() else { return };
    let fixed = format!("{SET}env.SYNC = 'always'\n{CLIENT}");
    sandbox.write("project/fixed.toml", format!("version = 1\n{fixed}"));
    write_cluster(&sandbox, &format!("{SET}{CLIENT}"));
    sandbox.write("faults.txt", "at 1s for 100ms kill n0");
    let sweep = |file: &str| {
        sandbox.glomers(format!(
            "sweep --cluster project/{file} {SHORT} --seeds 0..2 --fixed --nemesis-script \
             faults.txt --nemesis-kill-storage unsynced-lost"
        ))
    };
    sweep("fixed.toml").expect_code(0);
    sweep("set.toml").expect_code(1);
    sandbox.glomers("shrink --cluster project/fixed.toml --max-runs 1").expect_code(2);
    sandbox.glomers("keep --cluster project/fixed.toml").expect_code(2);
    sandbox.glomers("shrink --max-runs 12").expect_code(1).expect_said(&["Shrunk to"]);
    let hash = json(&sandbox, "run.json")["trace_hash"].clone();
    sandbox.glomers("keep --out project/regressions/lost.txt").expect_code(0);

    // A stored run has the file's text.
    write_cluster(&sandbox, &fixed);
    let elsewhere = sandbox.path().join("project/regressions");
    let mut replay = sandbox.command("replay ../../store/latest --store ../../store");
    sandbox.run(replay.current_dir(elsewhere)).expect_code(1).expect_noted(&["has changed"]);
    assert_eq!(json(&sandbox, "run.json")["trace_hash"], hash);
    sandbox.glomers("replay --cluster project/set.toml").expect_code(0);
    sandbox.glomers("replay --bin project/set_server").expect_code(254);

    // A regression test has its relative path.
    fs::rename(sandbox.path().join("project"), sandbox.path().join("moved")).expect("it is ours");
    sandbox.glomers("replay moved/regressions").expect_code(0).expect_said(&["1 passed"]);
    sandbox.write("moved/set.toml", format!("version = 1\n{SET}{CLIENT}"));
    sandbox.glomers("replay moved/regressions").expect_code(1).expect_said(&["1 failed"]);
}

#[test]
fn a_cluster_that_can_not_run_is_refused_with_the_reason() {
    let Some(sandbox) = project() else { return };
    let prepare = format!("{SET}prepare = \"sh -c 'echo no space; exit 3'\"");
    for (servers, options, expected) in [
        ("[server.a]\nrun = 'no-such-server'", "", "set.toml, line 3, column 7: `no-such-server`"),
        ("[server.a]\nrun = 'set_server'", "", "Did you mean `./set_server`?"),
        ("[server.a]\nrun = 'exec ./set_server'", "", "`exec` needs a shell"),
        ("[server.a]\nrun = './set_server # a'", "", "line 3, column 21: a `#` comment needs"),
        ("[server.a]\nrun = './set_server.c'", "", "not an executable file"),
        (&prepare, "", "`set` exited with status 3.\nThe end of its log:\n    no space"),
        (SET, "--nemesis membership", "must be fixed"),
        (SET, "--node-count 256", "at most 255"),
    ] {
        test(&sandbox, servers, options).expect_code(254).expect_noted(&[expected]);
    }
    assert!(!sandbox.store().exists());
}

#[test]
fn only_a_server_that_exits_after_the_start_makes_a_run_invalid() {
    let Some(sandbox) = project() else { return };
    let chatty = "[server.chatty]\nrun = \"sh -c 'while sleep 0.3; do echo noise; done'\"\n";
    for (script, ready, code, expected) in [
        ("echo bad option; exit 3", "", 2, "exited with status 3 at 0.0"),
        ("sleep 9 &", "", 2, "stay in the foreground"),
        ("echo slow; sleep 9", "ready = { log = 'up', timeout = '2s' }", 2, "logged \"up\""),
        ("echo slow; sleep 9", "ready = { port = 1, timeout = '2s' }", 2, "its log: slow"),
        ("mkfifo pipe; cat pipe", "ready = { port = 1, timeout = '1s' }", 2, "call `openat`"),
        ("sleep 2; printf corrupt; exit 4", "", 1, "after logging: corrupt"),
        ("sleep 2; kill -ABRT $$", "", 1, "was killed by SIGABRT"),
    ] {
        let servers = format!("{SET}{chatty}[server.b]\nfirst.run = \"sh -c '{script}'\"\n{ready}");
        let report = report(test(&sandbox, &servers, "").expect_code(code));
        assert!(report.contains("n0's server `b`") && report.contains(expected), "{report}");
        assert!(!report.contains("noise"), "{report}");
    }
}

#[test]
fn a_server_that_listens_on_the_wrong_address_is_told_so() {
    let Some(sandbox) = project() else { return };
    let loopback = "listens on 127.0.0.1:7000, which other hosts can't reach";
    for (address, ready, expected) in [
        ("127.0.0.1", "port = 7000", &[loopback, "listen on `{ip}`"][..]),
        ("127.0.0.1", "log = 'serving'", &["n0 refused a connection", loopback, "`{ip}`"]),
        ("{first.ip}", "port = 7001", &["port 7001", "The node listens on 127.0.1.0:7000."]),
    ] {
        let server = format!(
            "[server.set]\nfirst.run = './set_server serve {address}'\n\
             first.ready = {{ {ready}, timeout = '2s' }}"
        );
        let report = report(test(&sandbox, &server, "").expect_code(2));
        assert!(expected.iter().all(|text| report.contains(text)), "{report}");
    }
}

#[test]
fn shell_syntax_gets_a_warning_but_never_prevents_a_replay() {
    let Some(sandbox) = project() else { return };
    let ended = test(&sandbox, &SET.replace("{ip}", "{ip} >log"), "");
    ended.expect_code(0).expect_noted(&["set.toml, line 3, column 32: `>log` is passed literally"]);
    assert_eq!(ended.stderr.matches("passed literally").count(), 1, "{}", ended.stderr);
    // Earlier versions stored runs whose commands had comments.
    let commented = sandbox.read("run.json").replace("{ip} >log", "{ip} # log");
    fs::write(sandbox.run_directory().join("run.json"), commented).expect("it is ours");
    sandbox.glomers("replay").expect_code(0).expect_noted(&["has changed since the run"]);
}

#[test]
fn a_broken_client_proves_nothing_about_the_servers() {
    let Some(sandbox) = project() else { return };
    for (client, expected) in [
        ("sh -c 'echo no driver >&2; exit 1'", "n0-client exited with status 1"),
        ("sleep 100", "n0-client did not answer its init"),
        ("sh -c 'timeout 1 {here}/set_server client {first.ip}'", "n0-client exited"),
        ("./set_server client 127.0.0.1", "can't connect"),
    ] {
        write_cluster(&sandbox, &format!("{SET}[client]\nrun = \"{client}\""));
        let line = format!("test --cluster project/set.toml {SHORT} --node-count 1 --seed 1");
        let report = report(sandbox.glomers(line).expect_code(2));
        assert!(report.contains(expected), "{report}");
    }
}

#[test]
fn an_exception_in_a_client_is_an_unknown_outcome_without_a_warning() {
    let Some(sandbox) = project() else { return };
    sandbox.write("faults.txt", "at 1s for 6s pause n0; at 8s for 1s kill n0");
    test(&sandbox, SET, "--nemesis-script faults.txt --time-limit 10").expect_code(0);
    let results = json(&sandbox, "results.json");
    assert!(results["stats"]["info-count"].as_u64() > Some(0), "{results}");
    for error in ["no response", "can't connect"] {
        assert!(sandbox.read("history.edn").contains(error), "{error}");
        assert!(!results["warnings"].to_string().contains(error), "{results}");
    }
}

#[test]
#[ignore = "needs Python"]
fn a_python_client_reconnects_after_an_exception_and_gets_its_arguments() {
    let Some(sandbox) = project().filter(|_| is_installed("python3", "--version")) else { return };
    sandbox
        .write("project/glomers_client.py", include_str!("../projects/python/glomers_client.py"));
    sandbox.write("project/client.py", include_str!("nodes/set_client.py"));
    write_cluster(&sandbox, &format!("{SET}[client]\nrun = 'python3 {{here}}/client.py'"));
    let line = format!("test --cluster project/set.toml {SHORT} --node-count 1 --seed 1 -- n0");
    sandbox.glomers(line).expect_code(0);
    for _ in ["the run", "its replay"] {
        let adds = &json(&sandbox, "results.json")["stats"]["by-f"]["add"];
        assert_eq!((&adds["fail-count"], &adds["info-count"]), (&1.into(), &1.into()), "{adds}");
        // The run is valid, because the final read is retried.
        let expected = "open, add: OSError: lost, close, open, read: OSError: idle, close, open";
        assert_eq!(log(&sandbox, "n0-client").join(", "), expected);
        sandbox.glomers("replay").expect_code(0);
    }
}

#[test]
#[ignore = "needs Python"]
fn a_seed_whose_faults_may_have_prevented_every_write_is_inconclusive() {
    let Some(sandbox) = project().filter(|_| is_installed("python3", "--version")) else { return };
    let client = "from glomers_client import Failed, serve
class Client:
    def add(self, op): raise Failed(11)
    def read(self, op): return {'value': []}
serve(Client)";
    sandbox
        .write("project/glomers_client.py", include_str!("../projects/python/glomers_client.py"));
    sandbox.write("project/client.py", client);
    sandbox.write("faults.txt", "at 1s for 1s pause n0");
    write_cluster(&sandbox, &format!("{SET}[client]\nrun = 'python3 {{here}}/client.py'"));
    let is_inconclusive = |faults| {
        let line = format!("sweep --cluster project/set.toml {SHORT} --rate 40 --seeds 0..1");
        let ended = sandbox.glomers(format!("{line} --strategy random {faults}"));
        ended.expect_code(2).expect_said(&["No `add` succeeded"]);
        ended.stdout.contains("(1 inconclusive)")
    };
    assert!(is_inconclusive("--nemesis-script faults.txt"));
    assert!(!is_inconclusive("--nemesis none"));
}

#[test]
fn a_sweep_gives_up_on_a_cluster_that_never_starts() {
    let Some(sandbox) = project() else { return };
    write_cluster(&sandbox, &format!("[server.a]\nrun = 'false'\nready.port = 1\n{CLIENT}"));
    let line = format!("sweep --cluster project/set.toml {SHORT} --seeds 0..50 --out seeds.jsonl");
    sandbox.glomers(line).expect_code(2).expect_noted(&["The sweep stopped"]);
    let results = fs::read_to_string(sandbox.path().join("seeds.jsonl")).expect("it was written");
    let seeds = results.lines().filter(|line| line.contains("exited with status 1"));
    assert_eq!(seeds.count(), 3, "{results}");
}

#[test]
fn an_unprivileged_server_never_runs_as_root() {
    let Some(sandbox) = project() else { return };
    fs::set_permissions(sandbox.path(), fs::Permissions::from_mode(0o755)).expect("it is ours");
    let script = "[ $(id -u) != 0 ] || { echo cannot run as root; exit 1; }";
    let servers = format!(
        "{SET}env.SYNC = 'always'\n[server.b]\nprepare = \"sh -c 'mkdir -m 700 data'\"\n\
         run = \"sh -c '{script}; touch data/file && exec sleep 100'\"\n"
    );
    if rustix::process::geteuid().is_root() {
        assert!(
            report(test(&sandbox, &servers, "").expect_code(2)).contains("unprivileged = true")
        );
    }
    sandbox.write("faults.txt", "at 1s for 100ms kill n0");
    let options = "--nemesis-script faults.txt --nemesis-kill-storage unsynced-lost";
    test(&sandbox, &format!("{servers}unprivileged = true"), options).expect_code(0);
}

#[test]
fn no_server_outlives_a_killed_workbench() {
    let Some(sandbox) = project() else { return };
    let daemon = "[server.b]\nrun = \"sh -c 'setsid sleep 99999 & echo forked; sleep 99999'\"\n";
    write_cluster(&sandbox, &format!("{SET}{daemon}{CLIENT}"));
    let line = format!("test --cluster project/set.toml {SHORT} --time-limit 9999");
    let workbench = sandbox.command(line).spawn().expect("it starts");
    let log = sandbox.run_directory().join("node-logs/n1.log");
    assert!(eventually(|| fs::read_to_string(&log).is_ok_and(|log| log.contains("serving"))));
    send(&workbench, Signal::SIGKILL);
    sandbox.wait(workbench).expect_code(-9);
}

#[test]
#[ignore = "needs Python"]
fn gossip_by_udp_survives_faults_only_with_anti_entropy() {
    let Some(sandbox) = project().filter(|_| is_installed("python3", "--version")) else { return };
    sandbox.write("project/gossip.py", include_str!("nodes/udp_gossip.py"));
    let test = |mode: &str, options: &str| {
        let server = format!(
            "[server.gossip]\nrun = 'python3 -S {{here}}/gossip.py {mode} {{others:{{ip}}}}'\n\
             ready.port = 7000\n"
        );
        write_cluster(&sandbox, &format!("{server}{}", CLIENT.replace("first.ip", "ip")));
        sandbox.glomers(format!("test --cluster project/set.toml {SHORT} --seed 1 {options}"))
    };
    let dropped = || json(&sandbox, "results.json")["udp"]["drop-count"].as_u64().expect("a count");
    test("once", "").expect_code(0).expect_said(&["datagrams (0 refused, 0 dropped)"]);
    sandbox.write("faults.txt", "at 0s for 1500ms cut n0 from n1");
    for faults in ["--nemesis-script faults.txt", "--nemesis loss --nemesis-interval 0.2"] {
        test("once", faults).expect_code(1);
        assert!(dropped() > 0, "{faults}");
        let ended = test("anti-entropy", &format!("{faults} --check-determinism"));
        ended.expect_code(0).expect_said(&["was the same, event by event"]);
        assert!(dropped() > 0, "{faults}");
    }
}

#[test]
fn a_partition_holds_the_connections_of_nodes_that_opt_in() {
    let Some(sandbox) = project() else { return };
    let node = "#!/bin/sh\nprogram=$(dirname \"$0\")/set_server\n\
        \"$program\" serve \"$(uname -n)\" &\nsleep 2\nexec \"$program\" client n0\n";
    sandbox.write_program("project/node", node);
    sandbox.write("faults.txt", "at 0s for 7s cut n0 from n1");
    let unknown = |options: &str| {
        let line = format!("test project/node --simulate-tcp {SHORT} --time-limit 8 --seed 1");
        sandbox.glomers(format!("{line} {options}")).expect_code(0);
        let stats = &json(&sandbox, "results.json")["stats"];
        stats["count"].as_u64().zip(stats["ok-count"].as_u64()).map(|(all, ok)| all - ok)
    };
    assert_eq!(unknown(""), Some(0));
    assert!(unknown("--nemesis-script faults.txt") > Some(0));
}

#[test]
fn most_random_resets_lose_a_reply() {
    let Some(sandbox) = project() else { return };
    let resets = "--nemesis reset --nemesis-reset-nodes all --nemesis-interval 0.1";
    test(&sandbox, SET, &format!("{resets} --time-limit 8"));
    let stats = &json(&sandbox, "results.json")["stats"];
    let lost = stats["count"].as_u64().zip(stats["ok-count"].as_u64()).map(|(all, ok)| all - ok);
    assert!(lost >= Some(12));
}

#[test]
fn a_reset_loses_the_reply_to_a_request_in_progress() {
    let Some(sandbox) = project() else { return };
    let servers = format!("{SET}env.SYNC = 'always'\n");
    // No client connects to n1.
    for (node, unknown_count) in [("n0", 1), ("n1", 0)] {
        sandbox.write("faults.txt", format!("when n0 syncs 2 times reset {node}"));
        let ended = test(&sandbox, &servers, "--nemesis-script faults.txt");
        assert_eq!(json(&sandbox, "results.json")["stats"]["info-count"], unknown_count);
        assert_eq!(report(&ended).contains("`reset` had no effect"), unknown_count == 0);
    }
}
