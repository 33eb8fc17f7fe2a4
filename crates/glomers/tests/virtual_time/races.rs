//! From a race between threads to its fix: sweep, shrink, keep, rebuild.

use super::trace_hash;
use crate::support::{Sandbox, compile, has_virtual_time, program};

const SOURCE: &str = include_str!("../nodes/threads.c");
const SWEEP: &str = "sweep -w g-counter --node-count 1 --bin ./node";

fn build(sandbox: &Sandbox, bug: &str, optimization: &str) {
    sandbox.write("threads.c", SOURCE.replace(r#"getenv("BUG")"#, &format!("{bug:?}")));
    compile(sandbox.path(), &format!("cc -g -w {optimization} -pthread -o node threads.c"));
}

#[test]
#[ignore = "full: takes long"]
fn a_plain_sweep_finds_a_race_whose_kept_test_survives_a_rebuild() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    build(&sandbox, "relock", "-O0");
    sandbox.glomers(format!("{SWEEP} --seeds 0..4 --nemesis none")).expect_code(0);
    sandbox.glomers(format!("{SWEEP} --stop-at-first")).expect_code(1);
    let found = trace_hash(&sandbox);
    sandbox.glomers("replay store/latest").expect_code(1);
    assert_eq!(trace_hash(&sandbox), found);

    sandbox.glomers("shrink").expect_said(&["stalls in add (threads.c:", "called by serve"]);
    let faults = sandbox.read("faults.txt");
    assert!((1..=2).contains(&faults.matches("stall n0 at").count()), "{faults}");

    sandbox.glomers("keep").expect_code(0);
    build(&sandbox, "relock", "-O2");
    sandbox.glomers("replay regressions --bin ./node").expect_code(1);
    build(&sandbox, "", "-O2");
    sandbox.glomers("replay regressions --bin ./node").expect_code(0);
}

#[test]
#[ignore = "takes long"]
fn shards_stall_the_same_seeds_as_one_sweep() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    build(&sandbox, "", "-O2");
    let sweep = |options: &str| sandbox.glomers(format!("{SWEEP} --seeds 1..7 {options}"));
    sweep("--out all").expect_code(0).expect_said(&["3  stall "]);
    sweep("--out first --shard 1/2").expect_code(0);
    sweep("--out second --shard 2/2").expect_code(0);
    let hashes = |file: &str| -> Vec<String> {
        let text = std::fs::read_to_string(sandbox.path().join(file)).unwrap();
        let results = text.lines().map(|line| line.parse::<serde_json::Value>().unwrap());
        results.filter_map(|result| Some(result.get("trace_hash")?.to_string())).collect()
    };
    assert_eq!(hashes("all").len(), 6);
    let pairs = hashes("second").into_iter().zip(hashes("first"));
    assert_eq!(Vec::from_iter(pairs.flat_map(|(odd, even)| [odd, even])), hashes("all"));
}

#[test]
fn a_node_with_one_thread_gets_no_seed_with_stalls() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let line = format!("sweep -w echo --seeds 0..4 --out all --bin {}", program("echo"));
    let ended = sandbox.glomers(line);
    ended.expect_code(0).expect_said(&["on one thread"]);
    assert!(!ended.stdout.contains("outages"), "only a service has them:\n{}", ended.stdout);
    let results = std::fs::read_to_string(sandbox.path().join("all")).unwrap();
    assert!(!results.contains("stalls of threads"), "{results}");
}

#[test]
fn a_node_with_a_thread_per_request_is_stalled() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("node.c", include_str!("../nodes/thread_per_request.c"));
    compile(sandbox.path(), "cc -g -w -pthread -o node node.c");
    let sweep = "sweep -w unique-ids --node-count 1 --time-limit 3 --bin ./node --stop-at-first";
    sandbox.glomers(format!("{sweep} --seeds 0..20 -- unlocked")).expect_code(1);
    sandbox.glomers(format!("{sweep} --seeds 0..2")).expect_code(0).expect_said(&["1  stall "]);
}
