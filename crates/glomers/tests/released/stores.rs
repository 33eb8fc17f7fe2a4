//! Files that earlier versions have written.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use glomers::workbench::run::replay::Replay;
use glomers::workbench::simulation::Simulation;
use glomers_node::sans_io::{CoreOptions, NodeCore};
use glomers_node::services::Read;
use glomers_node::testing::Cluster;
use glomers_node::{NodeId, Random, RawValue, Router, Storage, messages};
use serde_json::Value;

use crate::support::Sandbox;

/// The runs, by version and path, with the exit status of `glomers check`, and words of what
/// `glomers why` says. The runs of `lin-kv` were killed.
const RUNS: &[(&str, &str, i32, &str)] = &[
    ("46833b5", "broadcast/20261223T095839.562Z", 1, "broadcast 6"),
    ("46833b5", "echo/20261223T100238.757Z", 2, "exited with status 1"),
    ("46833b5", "lin-kv/20261223T100238.753Z", 2, ""),
    ("46833b5", "txn-rw-register/20261223T100120.811Z", 0, ""),
    ("46833b5", "unique-ids/20261223T100200.289Z", 1, "generate (operation 7)"),
    ("4ed5946", "broadcast/20261223T094845.604Z", 0, ""),
    ("4ed5946", "g-set/20261223T095157.089Z", 1, "add 7"),
    ("4ed5946", "jobs/20261223T092803.968Z", 1, "dequeue"),
    ("4ed5946", "kafka/20261223T092816.052Z", 0, ""),
    ("4ed5946", "lin-kv/20261223T092912.907Z", 2, ""),
    ("4ed5946", "txn-list-append/20261223T092820.186Z", 0, ""),
];

pub(crate) fn kept(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(path)
}

/// Copies a directory, since opening a run may write to it.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (path, copied) = (entry.path(), to.join(entry.file_name()));
        if path.is_dir() { copy(&path, &copied) } else { _ = fs::copy(&path, &copied).unwrap() }
    }
}

/// Asserts that `new` has everything in `old`. Keys may be added, and sentences reworded.
fn assert_includes(new: &Value, old: &Value, path: &str) {
    match old {
        Value::Object(old) => {
            for (key, value) in
                old.iter().filter(|(key, _)| !["errors", "error"].contains(&key.as_str()))
            {
                let new = new.get(key).unwrap_or_else(|| panic!("{path}.{key} is gone"));
                assert_includes(new, value, &format!("{path}.{key}"));
            }
        }
        Value::Null => {}
        _ => assert_eq!(new, old, "{path}"),
    }
}

/// The results that are recomputed from the history alone, if there is one.
fn judged(results: &Value) -> Value {
    if results.pointer("/stats/count") == Some(&0.into()) {
        return Value::Null;
    }
    let part = |name: &str| Some((name.to_owned(), results.get(name)?.clone()));
    Value::Object(["stats", "workload"].into_iter().filter_map(part).collect())
}

#[test]
fn runs_open_and_are_judged_as_before() {
    let sandbox = Sandbox::new();
    copy(&kept("stores"), sandbox.path());
    for (version, run, status, words) in RUNS {
        let path = format!("{version}/{run}");
        let checked = sandbox.glomers(format!("check {path} --format json"));
        checked.expect_code(*status);
        if let Ok(old) = fs::read(sandbox.path().join(&path).join("results.json")) {
            let new: Value = serde_json::from_str(&checked.stdout).unwrap();
            assert_includes(&new, &judged(&serde_json::from_slice(&old).unwrap()), &path);
        }
        sandbox.glomers(format!("why {path}")).expect_code(0).expect_said(&[words]);
        sandbox.glomers(format!("store show {run} --store {version} --format json")).expect_code(0);
        sandbox.glomers(format!("export {path} --to shiviz --out -")).expect_code(0);
    }
    for version in ["46833b5", "4ed5946"] {
        let listed =
            sandbox.glomers(format!("store list --store {version} --limit 0 --format json"));
        let runs: Vec<Value> = serde_json::from_str(&listed.expect_code(0).stdout).unwrap();
        assert_eq!(runs.len(), RUNS.iter().filter(|run| run.0 == version).count());
    }
}

#[test]
fn the_command_of_an_old_run_still_describes_the_same_test() {
    let sandbox = Sandbox::new();
    copy(&kept("stores/4ed5946/kafka"), &sandbox.store().join("kafka"));
    let shown = sandbox.glomers("store show kafka/20261223T092816.052Z");
    shown.expect_code(0).expect_said(&[" --txn -- kafka"]);
    // The three crashes of its clients are deliberate, and don't count as operations.
    shown.expect_said(&["24 (24 ok, 0 failed, 0 unknown)"]);
}

#[test]
fn the_metrics_of_a_stored_run_keep_their_keys() {
    let sandbox = Sandbox::new();
    copy(&kept("stores/4ed5946/kafka"), &sandbox.store().join("kafka"));
    let shown = sandbox.glomers("store show kafka/20261223T092816.052Z --format json");
    let shown: Value = serde_json::from_str(&shown.expect_code(0).stdout).unwrap();
    for key in [
        "share of operations that succeeded",
        "messages",
        "messages between servers",
        "messages with clients",
        "messages per operation",
        "messages between servers per operation",
    ] {
        assert!(shown["figures"][key].is_number(), "{key}");
    }
}

#[test]
fn the_parts_of_a_sweep_are_merged() {
    let sandbox = Sandbox::new();
    let [one, other] =
        ["files/1.jsonl", "files/2.jsonl"].map(|path| kept(path).display().to_string());
    sandbox
        .glomers(format!("merge {one} {other}"))
        .expect_code(1)
        .expect_said(&["8 seeds: 0 valid, 8 invalid"]);
}

messages! {
    "add" struct Add { element: Box<RawValue> } => "add_ok" struct AddOk {};
    "read" struct ReadSet {} => "read_ok" struct Elements { value: Vec<u64> };
}

/// A set that stores nothing.
struct Forgetful;

impl Forgetful {
    async fn add(&self, _: Add) -> Result<AddOk, glomers_node::RpcError> {
        Ok(AddOk {})
    }

    async fn read(&self, _: ReadSet) -> Result<Elements, glomers_node::RpcError> {
        Ok(Elements { value: Vec::new() })
    }
}

#[test]
fn replays_and_scripts_of_faults_are_read() {
    let text = fs::read_to_string(kept("files/lost.replay")).unwrap();
    let replay: Replay = text.parse().unwrap();
    assert_eq!(replay.plan().operations.as_ref().map(Vec::len), Some(8));
    let start = |_| Router::new(Forgetful).on(Forgetful::add).on(Forgetful::read);
    Simulation::replay(&text).run(start).assert_invalid("lost");

    for run in ["broadcast/20261223T094845.604Z", "txn-list-append/20261223T092820.186Z"] {
        let script = fs::read_to_string(kept(&format!("stores/4ed5946/{run}/faults.txt"))).unwrap();
        assert!(script.lines().any(|line| line.starts_with("at ")), "{run} has faults");
        let start = |_| Router::new(Forgetful).on(Forgetful::add).on(Forgetful::read);
        let plan = Simulation::new("g-set").node_count(5).time_limit(Duration::from_secs(1));
        let outcome = plan.nemesis_script(&script).run(start);
        assert!(!outcome.faults.is_empty());
    }
}

/// A cluster of one node that finds a disk.
fn on_disk<S: 'static>(
    name: &str,
    start: impl FnOnce(glomers_node::Node) -> Router<S>,
) -> (Cluster, tempfile::TempDir) {
    let directory = tempfile::tempdir().unwrap();
    copy(&kept(&format!("disks/{name}")), directory.path());
    let options = CoreOptions {
        storage: Storage::in_directory(directory.path()),
        ..CoreOptions::new(Random::derive(1, "n1"))
    };
    let id = NodeId::from("n1");
    let mut cluster = Cluster::empty();
    cluster.add_core("n1", NodeCore::started(options, id.clone(), vec![id], start));
    cluster.advance(Duration::from_secs(5));
    (cluster, directory)
}

#[test]
fn the_disks_of_nodes_are_read() {
    let directory = tempfile::tempdir().unwrap();
    copy(&kept("disks/storage"), directory.path());
    let storage = Storage::in_directory(directory.path());
    assert_eq!(storage.read("bytes").unwrap().as_deref(), Some(&b"\0onetwo\xff"[..]));
    assert_eq!(storage.read("whole").unwrap().as_deref(), Some(&b"second"[..]));
    assert_eq!(
        storage.read_lines::<(String, u64)>("lines").unwrap(),
        [("a".to_owned(), 1), ("b".to_owned(), 2)]
    );

    #[cfg(feature = "nodes")]
    {
        let (mut cluster, _disk) = on_disk("lin-kv", lin_kv::LinKvServer::router);
        for (key, value) in [("\"x\"", r#"[1,{"a":null}]"#), ("7", "8")] {
            let key = RawValue::from_string(key.to_owned()).unwrap();
            assert_eq!(cluster.call("n1", Read { key }).unwrap().value.get(), value);
        }
        let start =
            |node| broadcast::BroadcastServer::router(node, broadcast::Settings::LOW_LATENCY);
        let (mut cluster, _disk) = on_disk("broadcast", start);
        let values = cluster.call("n1", broadcast::Read {}).unwrap().messages;
        assert_eq!(serde_json::to_string(&values).unwrap(), r#"[5,{"a":"object"}]"#);
    }
}
