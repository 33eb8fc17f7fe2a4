//! Commands that read a stored run use its mode, its program and the project's store.

use std::fs;

use crate::support::{Sandbox, has_virtual_time, hostile};

#[test]
fn a_run_is_replayed_in_the_mode_that_it_had() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.glomers(hostile("unknown-destination", "--virtual --compat")).expect_code(0);
    // The second replay is of the first one, whose command line has no --compat.
    for (command, status) in [("replay", 0), ("replay", 0), ("shrink", 2), ("keep", 2)] {
        sandbox.glomers(command).expect_code(status);
    }
    // Released versions recorded the mode only in the command line.
    sandbox.glomers(hostile("unknown-destination", "--virtual --compat")).expect_code(0);
    let mut run: serde_json::Value = serde_json::from_str(&sandbox.read("run.json")).expect("JSON");
    assert_eq!(run.as_object_mut().and_then(|run| run.remove("mode")), Some("compat".into()));
    fs::write(sandbox.run_directory().join("run.json"), run.to_string()).expect("writable");
    sandbox.glomers("replay").expect_code(0);
}

#[test]
fn node_arguments_replace_those_of_the_run() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.glomers(hostile("wrong-echo", "--virtual")).expect_code(1);
    for (command, status) in
        [("keep", 2), ("shrink", 2), ("replay --node n0 --fast", 1), ("replay", 0)]
    {
        sandbox.glomers(format!("{command} -- none")).expect_code(status);
    }
    // A built-in node keeps its name.
    sandbox.glomers("challenge 3a --virtual --time-limit 1 --seed 1").expect_code(0);
    sandbox.glomers("replay -- --profile low-traffic").expect_code(0);
    assert!(sandbox.read("run.json").contains("low-traffic"));
}

#[test]
fn runs_are_found_in_the_configured_store() {
    let sandbox = Sandbox::new();
    sandbox.write("glomers.toml", "[store]\ndirectory = 'runs'");
    sandbox.glomers("why").expect_code(254).expect_noted(&["no run in runs"]);
    sandbox.glomers(hostile("wrong-echo", "")).expect_code(1);
    for (command, status) in [("analyze", 1), ("analyze -t 0", 1), ("why echo", 0), ("why", 0)] {
        sandbox.glomers(command).expect_code(status);
    }
    sandbox.glomers("analyze --test -2").expect_code(254).expect_noted(&["runs has 1 run."]);
}

#[test]
fn an_option_without_effect_is_reported_even_in_a_quiet_run() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let sweep = |options| hostile("none", options).replacen("test", "sweep", 1);
    for (line, warned) in [
        (sweep("-q --seeds 0..1 --test-count 3 --log-stderr"), "--seed --test-count --log-stderr"),
        (sweep("-q --seeds 100"), "--seeds"),
        (sweep("-q --seeds 0..1 --out seeds.jsonl --store other"), "--store"),
        (sweep("-q --time-limit 0.05 --exhaustive 1 --stop-at-first"), "--stop-at-first"),
        (
            hostile("none", "-q --virtual --no-ssh --key-count 3 --txn"),
            "--no-ssh --key-count --txn",
        ),
        (hostile("none", "-q --virtual --nemesis-delay 1 -n a"), "--nemesis-delay --node"),
        ("replay --node n0 --fast --store other".to_owned(), "--store"),
        ("challenge 1 --explain --seed 1".to_owned(), "--seed"),
    ] {
        let ended = sandbox.glomers(&line);
        for option in warned.split(' ') {
            ended.expect_code(0).expect_noted(&[&format!("warning: {option} ")]);
        }
    }
    let ended = sandbox.glomers(hostile("none", "-q --virtual"));
    assert_eq!(ended.expect_code(0).stderr, "");
}

#[test]
#[cfg(feature = "nodes")]
fn a_kafka_run_without_txn_warns_in_its_results() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let glomers = crate::support::workbench_program().display();
    for (option, has_warning) in [("", true), ("--txn", false)] {
        let options = format!("-q --virtual -n 1 --time-limit 0.5 --max-txn-length 4 {option}");
        let ended = sandbox.glomers(format!("test kafka {glomers} {options} -- node kafka"));
        assert_eq!(ended.stderr.contains("--txn"), has_warning, "{}", ended.stderr);
        assert_eq!(sandbox.read("results.json").contains("ignored-option"), has_warning);
    }
}

#[test]
#[cfg(feature = "nodes")]
fn a_bundled_node_has_the_same_trace_through_a_link() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let glomers = crate::support::workbench_program();
    std::os::unix::fs::symlink(glomers, sandbox.path().join("link")).expect("a link");
    let [direct, linked] = [&glomers.display().to_string(), "./link"].map(|program| {
        let options = "--virtual -n 1 --time-limit 2 --seed 1";
        sandbox.glomers(format!("test echo {program} {options} -- node echo")).expect_code(0);
        let run: serde_json::Value = serde_json::from_str(&sandbox.read("run.json")).expect("JSON");
        run["trace_hash"].as_str().expect("a run has a hash").to_owned()
    });
    assert_eq!(direct, linked);
}
