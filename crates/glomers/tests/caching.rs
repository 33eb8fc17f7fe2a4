//! The cache of hosts changes no result, and leaves nothing behind.

use std::fs;
use std::io::{BufRead, BufReader};

use nix::sys::signal::Signal;
use serde_json::Value;

use crate::support::{Ended, Sandbox, send};
use crate::test_cases::{API, bank};

const SWEEP: &str = "sweep bank.toml --strategy points";

/// A bank whose runs have fixed starts.
fn bank_with(traits: &str) -> Option<Sandbox> {
    bank(traits, "deposit balance", &format!("case = './bank {{case}}'\n{API}"))
}

/// The results in a file of `--out`. Each has the hash of its run.
fn results(sandbox: &Sandbox, file: &str) -> Vec<Value> {
    let text = fs::read_to_string(sandbox.path().join(file)).expect("it is written");
    let lines = text.lines().map(|line| line.parse::<Value>().expect("it is JSON"));
    let without_inputs = |mut line: Value| {
        line.as_object_mut().expect("it is an object").remove("inputs");
        line
    };
    lines.filter(|line| line.get("seed").is_some()).map(without_inputs).collect()
}

/// The number before this word, in what `--verbose` says about the cache.
fn usage(ended: &Ended, word: &str) -> u64 {
    let (_, lines) = ended.stderr.split_once("The cache of hosts:").expect("it has been used");
    let (before, _) = lines.split_once(&format!(" {word}")).expect("it has that count");
    before.rsplit(' ').next().and_then(|it| it.parse().ok()).expect("it is a number")
}

fn trace_hash(sandbox: &Sandbox) -> Value {
    sandbox.read("run.json").parse::<Value>().expect("it is JSON")["trace_hash"].clone()
}

#[test]
fn a_sweep_has_the_same_runs_and_findings_without_the_cache() {
    let Some(sandbox) = bank_with("retries-resets") else { return };
    let sweep = |options: &str| sandbox.glomers(format!("{SWEEP} --seeds 0..12 -v {options}"));

    let booted = sweep("--out booted --no-cache");
    assert!(!booted.expect_code(1).stderr.contains("cache of hosts"), "{}", booted.stderr);
    let expected = results(&sandbox, "booted");
    assert!(expected.iter().all(|result| !result["trace_hash"].is_null()), "{expected:?}");
    for (jobs, file) in [("-j1", "one"), ("-j2", "two")] {
        let cached = sweep(&format!("--out {file} {jobs}"));
        assert_eq!(results(&sandbox, file), expected);
        assert!(usage(cached.expect_code(1), "shortened") >= 12, "{}", cached.stderr);
        assert!(usage(&cached, "repeated from a boot") > 0, "the finding is audited");
        assert!(!cached.stderr.contains("--no-cache"), "{}", cached.stderr);
    }
}

#[test]
fn every_search_of_a_service_can_do_without_the_cache() {
    let Some(sandbox) = bank_with("retries-resets") else { return };
    sandbox.glomers(format!("{SWEEP} --seed 0")).expect_code(1);
    let hash = trace_hash(&sandbox);

    sandbox.glomers("replay --no-cache").expect_code(1);
    assert_eq!(trace_hash(&sandbox), hash);
    sandbox.glomers("shrink --no-cache").expect_code(1);
    sandbox.glomers("keep --no-cache").expect_code(0);
    sandbox.glomers("replay regressions").expect_code(1);
    sandbox.glomers("test bank.toml --nemesis none --no-cache").expect_code(0);
}

#[test]
fn a_run_is_the_same_if_each_host_is_replaced_by_its_copy_after_each_step() {
    let Some(sandbox) = bank_with("") else { return };
    sandbox.write("faults.txt", "at 10ms for 1s kill store\nat 1500ms for 1s kill api\n");
    let line = "test bank.toml --seed 1 --time-limit 3 --nemesis-script faults.txt -v";
    let status = sandbox.glomers(line).code;
    let hash = trace_hash(&sandbox);

    let copied = sandbox.run(sandbox.command(line).env("GLOMERS_TEST_COPIES", "1"));
    assert_eq!((copied.code, trace_hash(&sandbox)), (status, hash));
    assert!(usage(&copied, "copied") > 20, "{}", copied.stderr);
    assert!(!copied.stderr.contains("--no-cache"), "{}", copied.stderr);
}

#[test]
fn a_service_that_does_not_repeat_is_swept_again_without_the_cache() {
    let Some(sandbox) = bank_with("jitters") else { return };
    let ended = sandbox.glomers(format!("{SWEEP} --seeds 0..3 --out part"));

    ended.expect_noted(&["repeats all runs with --no-cache"]);
    let seeds = Vec::from_iter(results(&sandbox, "part").iter().map(|it| it["seed"].as_u64()));
    assert_eq!(seeds, [0, 1, 2].map(Some));
}

#[test]
fn an_interrupted_sweep_reports_its_findings_and_leaves_no_template_or_file() {
    let Some(sandbox) = bank_with("retries-resets") else { return };
    let temporary = sandbox.path().join("tmp");
    fs::create_dir(&temporary).expect("the sandbox is writable");
    let mut command = sandbox.command(format!("{SWEEP} --seeds 0..1000000 -j2"));
    let mut child = command.env("TMPDIR", &temporary).spawn().expect("it starts");
    let mut notes = BufReader::new(child.stderr.take().expect("it is a pipe")).lines();
    assert!(notes.by_ref().flatten().any(|line| line.contains("Its run is stored")));

    send(&child, Signal::SIGTERM);
    let rest = String::from_iter(notes.map_while(Result::ok));
    let ended = sandbox.wait(child);
    assert!(rest.contains("The sweep was interrupted"), "{rest}");
    ended.expect_code(143).expect_said(&["got 102, not 101", "1 bug", " faults"]);
    assert_eq!(fs::read_dir(temporary).expect("it is still there").count(), 0);
}
