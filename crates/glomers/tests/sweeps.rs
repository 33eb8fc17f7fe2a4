//! The budget of a sweep, the runs that it stores, and the report on its merged shards.

use std::fs;

use serde_json::Value;

use crate::support::{Ended, Sandbox, has_virtual_time, program};

fn sandbox() -> Option<Sandbox> {
    has_virtual_time().then(Sandbox::new)
}

fn sweep(sandbox: &Sandbox, options: &str, misbehavior: &str) -> Ended {
    let test = format!("-w echo --bin {} --node-count 1 --time-limit 0.5", program("hostile"));
    sandbox.glomers(format!("sweep {test} {options} -- {misbehavior}"))
}

fn json(text: &str) -> Value {
    text.parse().expect("it is JSON")
}

fn read(sandbox: &Sandbox, file: &str) -> String {
    fs::read_to_string(sandbox.path().join(file)).expect("it was written")
}

/// Any seed takes longer than a nanosecond, so that budget is enough for exactly one.
#[test]
fn a_budget_gives_a_verdict_on_its_seeds_and_a_command_for_the_next() {
    let Some(sandbox) = sandbox() else { return };
    let said = ["--seeds 1.. ", "1 seed: 1 valid, 0 invalid, 0 unknown\n"];
    sweep(&sandbox, "--budget 1ns", "none").expect_code(0).expect_said(&said);
    sweep(&sandbox, "--budget 1ns --seeds 5..9", "none").expect_said(&["--seeds 6..9 "]);
    let ended = sweep(&sandbox, "--budget 1h --seeds 0..3", "none");
    assert!(!ended.expect_said(&["3 seeds: 3 valid"]).stdout.contains("continue"));
    let said = ["Stored seed 500", "1 seed: 0 valid, 1 invalid, 0 unknown\n"];
    sweep(&sandbox, "--budget 1h --seeds 500.. -x", "wrong-echo").expect_code(1).expect_said(&said);
    sweep(&sandbox, "--budget 1h --shard 1/2 --out part", "none").expect_code(254);
    sweep(&sandbox, "--seeds 5..", "none").expect_code(254).expect_noted(&["--budget"]);
}

#[test]
fn budgets_add_up_to_the_same_runs_as_a_range() {
    let Some(sandbox) = sandbox() else { return };
    for _ in 0..3 {
        sweep(&sandbox, "--budget 1ns --out parts", "none").expect_code(0);
    }
    sweep(&sandbox, "--seeds 0..3 --out whole", "none").expect_code(0);
    let hashes = |file| -> Vec<Value> {
        read(&sandbox, file).lines().filter_map(|it| json(it).get("trace_hash").cloned()).collect()
    };
    assert_eq!(hashes("parts"), hashes("whole"));
    sandbox.glomers("merge parts").expect_code(0).expect_said(&["3 seeds: 3 valid"]);
}

#[test]
fn a_single_seed_is_stored_and_runs_again_in_any_version() {
    let Some(sandbox) = sandbox() else { return };
    sweep(&sandbox, "--seed 4", "none").expect_code(0);
    let mut run = json(&sandbox.read("run.json"));
    let file = sandbox.run_directory().join("run.json").canonicalize().expect("it is stored");
    for (command, generation) in [("sweep", run["sweep_generation"].clone()), ("replay", 4.into())]
    {
        run["sweep_generation"] = generation;
        fs::write(&file, run.to_string()).expect("it is writable");
        let shown = json(&sandbox.glomers("store show --format json").stdout);
        let (_, again) = shown["command"].as_str().and_then(|it| it.split_once(' ')).unwrap();
        assert!(again.starts_with(command), "{again}");
        sandbox.glomers(again).expect_code(0);
        assert_eq!(json(&sandbox.read("run.json"))["trace_hash"], run["trace_hash"]);
    }
}

#[test]
fn a_merged_sweep_has_the_results_the_page_and_the_summary_of_a_whole_one() {
    let Some(sandbox) = sandbox() else { return };
    let whole = sweep(&sandbox, "--seeds 0..4 --out whole --format json", "wrong-echo");
    for part in [1, 2] {
        sweep(&sandbox, &format!("--seeds 0..4 --shard {part}/2 --out {part}"), "wrong-echo");
    }
    let mut merge = sandbox.command("merge 1 2 --format json");
    let merged = sandbox.run(merge.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "job"));
    merged.expect_code(1).expect_noted(&["::error title=echo"]);
    assert_eq!(json(&merged.stdout), json(&whole.stdout));
    for text in [read(&sandbox, "job"), read(&sandbox, "store/sweep.html")] {
        assert!(text.contains("4 invalid") && text.contains("--seeds "), "{text}");
    }
}
