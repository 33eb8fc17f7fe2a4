//! Challenges 7a to 7c: the solution passes, and each shortcut fails for its own reason.

use std::fs;

use serde_json::Value;

use super::{can_try, new_project};
use crate::support::{Ended, Sandbox};

/// A store that executes every request on the node `target`. `executes` is a Python condition.
fn forwarder(target: &str, executes: &str) -> String {
    format!(
        r#"#!/usr/bin/env python3
from node import Node, RpcError
node, store = Node(), {{}}
async def handle(request):
    if not ({executes}):
        raise RpcError(11, "not now")
    if node.id != "{target}":
        reply = await node.rpc("{target}", request, 0.5)
        return {{"value": reply["value"]}} if request["type"] == "read" else None
    key = request["key"]
    if request["type"] != "write" and key not in store:
        raise RpcError(20, "missing")
    if request["type"] == "read":
        return {{"value": store[key]}}
    if request["type"] == "cas" and store[key] != request["from"]:
        raise RpcError(22, "different")
    store[key] = request.get("value", request.get("to"))
for request_type in ("read", "write", "cas"):
    node.on(request_type)(handle)
node.run()
"#
    )
}

/// A project with the Python solution, or `None` if it can't run here.
fn project() -> Option<Sandbox> {
    can_try("python3", "--version").then(|| {
        let sandbox = Sandbox::new();
        new_project(&sandbox, "python", "7a");
        sandbox
    })
}

const NODE: &str = "python-7a/lin_kv.py";

fn challenge(sandbox: &Sandbox, arguments: &str) -> Ended {
    sandbox.glomers(format!("challenge {arguments} --virtual --seed 1 --bin {NODE}"))
}

fn rewrite(sandbox: &Sandbox, change: impl FnOnce(String) -> String) {
    let path = sandbox.path().join(NODE);
    let text = fs::read_to_string(&path).expect("it has a node");
    let changed = change(text.clone());
    assert_ne!(changed, text);
    fs::write(path, changed).expect("writable");
}

/// The kind of the main finding of the latest run.
fn failure(sandbox: &Sandbox) -> String {
    let run: Value = serde_json::from_str(&sandbox.read("run.json")).expect("it is JSON");
    run["headline"]["kind"].as_str().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "full: needs Python"]
fn the_python_solution_passes_7b_and_recovers_from_kills() {
    let Some(sandbox) = project() else { return };
    challenge(&sandbox, "7b").expect_code(0).expect_said(&["Next is 7c"]);
    let kills = format!("test 7c {NODE} --virtual --seed 1 --time-limit 15");
    sandbox.glomers(kills).expect_code(0);
}

#[test]
#[ignore = "needs Node.js"]
fn the_javascript_solution_survives_partitions_and_kills() {
    if !can_try("node", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    new_project(&sandbox, "javascript", "7a");
    for number in ["7b", "7c"] {
        let options = "--virtual --seed 1 --time-limit 15 --rate 20";
        sandbox.glomers(format!("test {number} javascript-7a/lin_kv.js {options}")).expect_code(0);
    }
}

#[test]
#[ignore = "needs Python"]
fn a_fixed_leader_passes_7a_but_not_7b() {
    let Some(sandbox) = project() else { return };
    rewrite(&sandbox, |_| forwarder("n2", "True"));
    challenge(&sandbox, "7a --time-limit 3").expect_code(0);
    challenge(&sandbox, "7b").expect_code(1).expect_said(&["The longest downtime must be below"]);
}

#[test]
#[ignore = "needs Python"]
fn a_node_that_refuses_requests_or_uses_a_service_does_not_pass() {
    let Some(sandbox) = project() else { return };
    for (target, executes, kind) in [
        ("n0", "False", "stats"),
        ("n0", "node.id == 'n0'", "limit: availability.ok-fraction>0.55"),
        ("lin-kv", "True", "limit: net.services.msg-count=0"),
    ] {
        rewrite(&sandbox, |_| forwarder(target, executes));
        challenge(&sandbox, "7a --time-limit 2").expect_code(1);
        assert_eq!(failure(&sandbox), kind);
    }
}

#[test]
#[ignore = "full: needs Python"]
fn a_store_that_confuses_keys_does_not_pass_7a() {
    let Some(sandbox) = project() else { return };
    let cas_creates = "    if request['type'] == 'cas':\n        \
        store.setdefault(request['key'], request['from'])\n    key = request[\"key\"]";
    for replacement in ["    key = 0", cas_creates] {
        let node = forwarder("n0", "True").replace("    key = request[\"key\"]", replacement);
        rewrite(&sandbox, |_| node);
        challenge(&sandbox, "7a").expect_code(1);
        assert_eq!(failure(&sandbox), "not-linearizable");
    }
}

/// The first run of 7b has no latency, so it accepts both mistakes.
#[test]
#[ignore = "full: needs Python"]
fn raft_needs_random_timeouts_and_indefinite_errors_for_7b() {
    for (right, wrong, kind) in [
        ("random.uniform(1, 2)", "1", "stats"),
        ("node.rpc(self.leader,", "definite(self.leader,", "not-linearizable"),
    ] {
        let Some(sandbox) = project() else { return };
        let definite = "async def definite(*arguments):\n    try:\n        \
            return await node.rpc(*arguments)\n    except RpcError as error:\n        \
            raise RpcError(error.code or 11, error.text)\nraft = Raft()";
        rewrite(&sandbox, |text| text.replace(right, wrong).replace("raft = Raft()", definite));
        challenge(&sandbox, "7b --time-limit 15").expect_code(1);
        assert_eq!(failure(&sandbox), kind);
    }
}

#[test]
#[ignore = "full: needs Python"]
fn raft_without_storage_does_not_pass_7c() {
    let Some(sandbox) = project() else { return };
    rewrite(&sandbox, |text| {
        text.replace("node.load()", "[]").replace("node.assert_same", "slice")
    });
    sandbox.glomers(format!("test 7c {NODE} --virtual --seed 1")).expect_code(1);
    assert_eq!(failure(&sandbox), "not-linearizable");
}

/// Only the sweep discards data that was not synced.
#[test]
#[ignore = "full: needs Python"]
fn raft_that_never_syncs_fails_the_sweep_of_7c() {
    let Some(sandbox) = project() else { return };
    let library = sandbox.path().join("python-7a/node.py");
    let text = fs::read_to_string(&library).expect("it has a library");
    fs::write(library, text.replace("os.fsync(", "id(")).expect("writable");
    challenge(&sandbox, "7c --time-limit 5")
        .expect_code(1)
        .expect_said(&["but fails with power failures"]);
    let run: Value = serde_json::from_str(&sandbox.read("run.json")).expect("it is JSON");
    assert_eq!(run["argv"][1], "sweep");
}

#[test]
fn all_means_the_official_challenges_and_the_list_marks_the_others() {
    let sandbox = Sandbox::new();
    let unofficial = |arguments: &str| -> Vec<Value> {
        let listed = sandbox.glomers(format!("challenge {arguments} --format json")).stdout;
        let listed: Vec<Value> = serde_json::from_str(&listed).expect("it is JSON");
        let unofficial = listed.into_iter().filter(|entry| entry["official"] == false);
        unofficial.map(|entry| entry["number"].clone()).collect()
    };
    assert_eq!(unofficial(""), ["7a", "7b", "7c"]);
    assert_eq!(unofficial("all --explain"), [""; 0]);
    let refused = sandbox.glomers("new 7b --language go");
    refused.expect_code(254).expect_noted(&["--language go --unsolved"]);
    assert!(!sandbox.path().join("7b").exists());
}
