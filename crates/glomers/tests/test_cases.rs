//! A sweep judges each case of an ordinary suite, and the user decides the rest once.

use std::fs;

use serde_json::Value;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

pub(crate) const API: &str = "[host.api]\nrun = './bank api'\nready.port = 7000";
const MAILER: &str = "[host.mailer]\nrun = './bank mailer'";

pub(crate) fn build(sandbox: &Sandbox, traits: &str) {
    sandbox.write("shop.h", include_str!("nodes/shop.h"));
    sandbox.write("bank.c", format!("#define TRAITS {traits:?}\n{}", include_str!("nodes/bank.c")));
    compile(sandbox.path(), "cc -w -o bank bank.c");
}

/// `bank.c` with these traits and cases. `keys` follow those of the test.
pub(crate) fn bank(traits: &str, cases: &str, keys: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    build(&sandbox, traits);
    let store = "[host.store]\nrun = './bank store'\nready.port = 7000";
    sandbox.write(
        "bank.toml",
        format!("version = 4\n{store}\n[test]\nrun = './bank {cases}'\n{keys}"),
    );
    Some(sandbox)
}

pub(crate) fn sweep(sandbox: &Sandbox, seeds: u64, options: &str) -> Ended {
    sandbox.glomers(format!("sweep bank.toml --strategy points --seeds 0..{seeds} {options}"))
}

#[test]
#[ignore = "takes long"]
fn honest_errors_interrupt_cases_and_an_expected_error_hides_no_bug() {
    let keys = format!("case = './bank {{case}}'\n{API}\nfaults = ['reset']");
    let Some(sandbox) = bank("", "deposit balance", &keys) else { return };
    let ended = sweep(&sandbox, 2, "--format json");
    let results: Value = ended
        .expect_code(0)
        .expect_noted(&["No case survived"])
        .stdout
        .parse()
        .expect("it is JSON");
    assert!(results["cases"][0]["interrupted"].as_u64() > Some(1), "{results}");

    build(&sandbox, "retries-resets");
    let ended = sweep(&sandbox, 6, "-x --format junit");
    ended.expect_code(1).expect_noted(&["is a bug", "lost reply, at api → store \"add\""]);
    ended.expect_said(&["<testcase name=\"deposit\"", "message=\"got 102, not 101\""]);
    let screen = Vec::from_iter(ended.stderr.lines().rev().take(23)).concat();
    for part in ["message  got 102", "reply lost: add", "hint: ", "glomers keep", "1 bug; stopped"]
    {
        assert!(screen.contains(part), "{part}:\n{}", ended.stderr);
    }
    let page = sandbox.read("sweep.html");
    assert_eq!(page.matches("<h2><span class=\"badge invalid\">").count(), 1, "{page}");
    assert!(!sandbox.read("node-logs/test.log").contains("balance"), "only one case has run");
    assert!(!sandbox.read("run.json").contains("ruled"), "the plan has no verdict");
    sandbox.glomers("check store/latest").expect_code(1);
    sandbox.glomers("replay").expect_code(1);
    sandbox.glomers("accept").expect_code(0);
    sweep(&sandbox, 1, "").expect_code(1);
    sandbox.glomers("accept 1").expect_code(0);
    sweep(&sandbox, 1, "").expect_code(0);
}

#[test]
#[ignore = "takes long"]
fn an_accepted_error_hides_no_other_answer() {
    let Some(sandbox) = bank("apologizes", "deposit", API) else { return };
    sweep(&sandbox, 2, "--store other").expect_code(2).expect_said(&["needs review", "got 7,"]);
    sandbox.glomers("accept").expect_code(254).expect_noted(&["has no findings"]);
    sandbox.glomers("accept 2 --store other").expect_code(254).expect_noted(&["no finding 2"]);
    for _ in 0..2 {
        sandbox.glomers("accept --store other").expect_code(0);
    }
    let file =
        fs::read_to_string(sandbox.path().join("bank.accepted.toml")).expect("it is written");
    assert_eq!(file.matches("assertions = [\"got 7, not 101\"]").count(), 1, "{file}");
    sweep(&sandbox, 2, "").expect_code(0).expect_said(&["2 accepted"]);
    sandbox.glomers("replay").expect_code(0);

    build(&sandbox, "guesses");
    sweep(&sandbox, 2, "--out shard").expect_code(2);
    sandbox.glomers("merge shard").expect_code(2).expect_said(&["got 100, not 101"]);
    sandbox.glomers("accept").expect_said(&["got 100, not 101"]);
}

#[test]
#[ignore = "full: takes long"]
fn late_work_is_no_bug_but_lost_work_is() {
    let Some(sandbox) = bank("", "letter", MAILER) else { return };
    sweep(&sandbox, 2, "").expect_code(0).expect_said(&["no letter"]);
    build(&sandbox, "hasty");
    sweep(&sandbox, 8, "-x").expect_code(1).expect_said(&["is a bug", "no letter"]);
}

#[test]
#[ignore = "takes long"]
fn leftovers_are_no_bug_and_a_clash_needs_review_once() {
    let Some(sandbox) = bank("", "session", API) else { return };
    sweep(&sandbox, 2, "").expect_code(0).expect_said(&["the session exists"]);
    let plain = || sandbox.glomers("sweep bank.toml --seeds 0..3");
    plain().expect_code(2).expect_said(&["2 concurrent executions"]);
    sandbox.glomers("accept").expect_code(0);
    plain().expect_code(0).expect_said(&["1 × fails concurrently with itself"]);
}

#[test]
#[ignore = "takes long"]
fn each_bug_is_found_by_the_fault_that_it_needs() {
    let check = format!("check = './bank audit'\nallow-failure = true\n{API}");
    let volatile = format!("{API}\nvolatile = true");
    for (traits, keys, strategy, fault) in [
        ("retries-timeouts", API, "points", "late reply"),
        ("leaks", API, "outages", "store down under load"),
        ("flushes", &check, "points", "deploy, at api"),
        ("defers", &*volatile, "points", "kill in the next wait"),
    ] {
        let Some(sandbox) = bank(traits, "deposit", keys) else { return };
        let ended =
            sandbox.glomers(format!("sweep bank.toml -x --seeds 0..60 --strategy {strategy}"));
        ended.expect_code(1).expect_said(&[fault]);
        let hash =
            || sandbox.read("run.json").parse::<Value>().expect("it is JSON")["trace_hash"].clone();
        let recorded = hash();
        sandbox.glomers("replay").expect_code(1);
        assert!(recorded.is_string() && hash() == recorded, "{traits}");
    }
}

#[test]
fn a_deploy_kills_a_server_only_after_its_grace_period() {
    for (traits, restart) in [("", "[1.0"), ("ignores-sigterm", "[3.0")] {
        let Some(sandbox) = bank(traits, "balance", &format!("allow-failure = true\n{API}")) else {
            return;
        };
        sandbox.write("faults.txt", "at 1s for 2s deploy api");
        sandbox.glomers("test bank.toml --seed 0 --nemesis-script faults.txt").expect_code(0);
        let log = sandbox.read("node-logs/api.log");
        let starts = Vec::from_iter(log.lines().filter(|line| line.ends_with("] listening")));
        assert!(starts.len() == 2 && starts[1].replace(' ', "").starts_with(restart), "{log}");
    }
}

#[test]
fn stale_or_unreadable_results_are_reported() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    sandbox.write("junit.xml", "<testsuite><testcase name='old'/></testsuite>");
    for (run, problem) in [("true", "wrote no test case"), ("cp a.toml junit.xml", "can't be read")]
    {
        let test = format!("[test]\nrun = '{run}'\nresults = 'junit.xml'\ndirectory = '.'");
        sandbox.write("a.toml", format!("version = 4\n[host.a]\nrun = 'sleep 99'\n{test}"));
        sandbox.glomers("sweep a.toml").expect_code(2).expect_said(&[problem]);
    }
}

#[test]
fn no_experiment_counts_if_the_run_does_not_repeat() {
    let Some(sandbox) = bank("retries-resets jitters", "deposit", API) else { return };
    sweep(&sandbox, 1, "").expect_code(2).expect_said(&["got 102", "does not repeat"]);
}

#[test]
fn a_failure_in_the_probe_is_the_first_seed() {
    let Some(sandbox) = bank("locks", "deposit", API) else { return };
    let ended = sandbox.glomers("sweep bank.toml --seeds 0..1");
    ended.expect_code(1).expect_said(&["the probe's run with a kill of api", "stale lock"]);
    sandbox.glomers("replay").expect_code(1);
    sweep(&sandbox, 1, "").expect_code(0).expect_said(&["--strategy leaves unjudged"]);
}

#[test]
fn a_budget_must_last_for_each_write_and_a_pass_states_its_coverage() {
    // This store never syncs, so each of its three requests may be a write.
    let Some(sandbox) = bank("counts", "deposit balance", &format!("repeat = false\n{API}")) else {
        return;
    };
    let short = || sandbox.glomers("sweep bank.toml --strategy points --budget 1ms --out results");
    short().expect_code(2).expect_said(&["needs 2 more faults"]);
    sandbox.glomers("merge results").expect_code(2);

    // So few seeds are worth waiting for.
    let ended = short();
    let last = ended.expect_code(0).stdout.lines().last().expect("it has a verdict");
    assert!(last.contains("Tried 3 of ") && last.ends_with(" after 0 of 3"), "{last}");
    sandbox.glomers("merge results").expect_code(0).expect_said(&[last]);
}

#[test]
#[ignore = "takes long"]
fn a_kept_fault_finds_its_request_again_and_misses_its_case() {
    let Some(sandbox) = bank("retries-resets", "balance deposit", API) else { return };
    sweep(&sandbox, 1, "").expect_code(1);
    sandbox.glomers("keep").expect_code(0).expect_said(&["store to api in the case deposit"]);
    let kept = |traits| {
        build(&sandbox, traits);
        sandbox.glomers("replay regressions")
    };
    kept("retries-resets counts").expect_code(1).expect_said(&["got 102"]);
    kept("counts").expect_code(0).expect_said(&["2 of 2 replies"]);

    let file = fs::read_to_string(sandbox.path().join("bank.toml")).expect("it is written");
    sandbox.write("bank.toml", file.replace("deposit", "donation"));
    kept("retries-resets").expect_code(1).expect_said(&["donation"]);
    kept("").expect_code(2).expect_said(&["deposit is gone"]);
}

#[test]
fn a_missing_plan_is_a_failure_only_if_the_test_usually_prints_one() {
    let Some(sandbox) = bank("unplanned", "balance deposit", API) else { return };
    sweep(&sandbox, 1, "").expect_code(0);
    build(&sandbox, "quits retries-resets");
    sweep(&sandbox, 4, "-x").expect_code(1).expect_said(&["before it printed its TAP plan"]);
}

#[test]
fn an_honest_error_does_not_excuse_the_timeout_of_the_next_case() {
    let Some(sandbox) = bank("keeps-mutex", "deposit balance", API) else { return };
    sweep(&sandbox, 1, "").expect_code(2).expect_said(&["needs review", "timed out"]);
}
