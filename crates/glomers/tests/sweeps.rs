//! The budget of a sweep, the runs that it stores, and the report on its merged shards.

use std::fs;
use std::io::{BufRead, BufReader};

use nix::sys::signal::Signal;
use serde_json::Value;

use crate::support::{Ended, Sandbox, has_virtual_time, program, send};
use crate::test_cases::{API, bank};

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
    sweep(&sandbox, "--seeds 0..7 --shard 1/8 --out part", "none").expect_code(254);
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
fn shards_with_a_budget_merge_unless_one_is_missing_or_was_killed() {
    for range in ["0..", "0..1000000000000"] {
        let Some(sandbox) = sandbox() else { return };
        for (part, next) in [(1, 2), (2, 3), (1, 4)] {
            let options = format!("--budget 1ns --seeds {range} --shard {part}/2 --out {part}");
            let advice = format!("continue at seed {next}:");
            sweep(&sandbox, &options, "none").expect_code(0).expect_said(&[&advice]);
        }
        sandbox.glomers("merge 1 2").expect_code(0).expect_said(&["3 seeds: 3 valid"]);
        sandbox.glomers("merge 1").expect_code(2).expect_noted(&["shard 2/2"]);
        let whole = read(&sandbox, "1");
        sandbox.write("killed", whole.trim_end().rsplit_once('\n').expect("it has lines").0);
        sandbox.glomers("merge killed 2").expect_code(2).expect_noted(&["shard 1/2"]);
        sandbox.glomers("merge 1 killed 2").expect_code(0);
    }
}

/// A sweep whose first seed fails at once, and whose second seed would take hours.
fn stuck_sweep(sandbox: &Sandbox) -> &'static str {
    let (mark, hostile) = (sandbox.path().join("started"), program("hostile"));
    // The store does not exist yet during the runs of the probe.
    let (mark, store) = (mark.display(), sandbox.store().display().to_string());
    let script = format!("[ -e {mark} ] && exec {hostile} none\n[ -d {store} ] && : >{mark}");
    sandbox.write_program("node", &format!("#!/bin/sh\n{script}\nexec {hostile} wrong-echo\n"));
    "sweep -w echo --bin ./node --node-count 1 --nemesis none --time-limit 10000000 --jobs 1"
}

fn stored_runs(sandbox: &Sandbox) -> usize {
    glomers_store::Store::open(&sandbox.store()).expect("it exists").runs().len()
}

#[test]
fn a_budget_abandons_a_long_seed() {
    if !has_virtual_time() {
        return;
    }
    let abandons = |seconds: u64| {
        let sandbox = Sandbox::new();
        let ended = sandbox.glomers(format!("{} --budget {seconds}", stuck_sweep(&sandbox)));
        ended.expect_code(1).expect_said(&["Stored seed 0", "--seeds 1..", "1 seed: 0 valid"]);
        ended.stdout.contains("Seed 1 was abandoned")
    };
    // On a busy machine, a short budget may end before the second seed begins.
    assert!([1, 8, 60].into_iter().any(abandons));
}

#[test]
fn a_killed_sweep_has_stored_its_finding() {
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        let Some(sandbox) = sandbox() else { return };
        let mut child = sandbox.command(stuck_sweep(&sandbox)).spawn().expect("it starts");
        let lines = BufReader::new(child.stderr.as_mut().expect("it is piped")).lines();
        let path = lines
            .map_while(Result::ok)
            .find_map(|line| Some(line.strip_prefix("seed 0: stored in ")?.to_owned()))
            .expect("the run is announced");
        send(&child, signal);
        let stdout = child.wait_with_output().expect("it ends").stdout;
        assert_eq!(String::from_utf8_lossy(&stdout).contains(&path), signal == Signal::SIGTERM);
        assert_eq!(stored_runs(&sandbox), 1);
        assert!(sandbox.path().join(&path).join("report.html").exists());
        // This also removes the temporary files of the killed sweep.
        let replay = format!("replay {path} --bin {} -- wrong-echo", program("hostile"));
        sandbox.glomers(replay).expect_code(1);
    }
}

#[test]
fn a_shorter_example_replaces_the_first() {
    let Some(sandbox) = sandbox() else { return };
    let ended = sweep(&sandbox, "--fixed --rate 20 --seeds 0..8 --format json", "wrong-echo");
    let failure = &json(&ended.expect_noted(&["seed 0: stored in"]).stdout)["failures"][0];
    assert_ne!(failure["seeds"][0], 0);
    let latest = sandbox.run_directory().canonicalize().expect("it is stored");
    assert_eq!((failure["directory"].as_str(), stored_runs(&sandbox)), (latest.to_str(), 1));
}

#[test]
fn the_shard_of_a_cluster_stores_a_row_once() {
    let Some(sandbox) = bank("apologizes", "deposit", API) else { return };
    let line = "sweep bank.toml --strategy points --budget 1ns --shard 1/2 --out part";
    sandbox.glomers(line).expect_code(2).expect_noted(&["Planned ", "Its run is stored in store/"]);
    let resumed = sandbox.glomers(format!("{line} --format json"));
    let rows = json(&resumed.expect_code(2).stdout)["rows"].as_array().map(Vec::len);
    assert_eq!(rows, Some(stored_runs(&sandbox)));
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
