//! A cluster passes only if every server has recovered.

use std::fs;

use serde_json::{Value, json};

use crate::operator_commands::assert_replays_exactly;
use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, has_virtual_time};

/// Glomers waits five seconds for these requests.
const LOAD: &str = "--cluster set.toml -w g-set --latency 1";

fn project() -> Option<Sandbox> {
    let sandbox =
        (has_virtual_time() && is_installed("python3", "--version")).then(Sandbox::new)?;
    sandbox.write("quorum_set.py", include_str!("nodes/quorum_set.py"));
    Some(sandbox)
}

/// `habit` is what db-3 does after a restart.
fn describe(sandbox: &Sandbox, habit: &str, client_timeout_s: f64) {
    describe_with(sandbox, habit, client_timeout_s, "");
}

fn describe_with(sandbox: &Sandbox, habit: &str, client_timeout_s: f64, keys: &str) {
    let program = "python3 -S {here}/quorum_set.py";
    let file = format!(
        "version = 4\n[host.db]\ncount = 3\nrun = '{program} {habit} serve {{node}}'\n\
         ready.port = 7000\n{keys}\n[client]\nrun = '{program} {client_timeout_s} client {{node}}'"
    );
    sandbox.write("set.toml", file);
}

fn restart(sandbox: &Sandbox, habit: &str, client_timeout_s: f64) -> Ended {
    describe(sandbox, habit, client_timeout_s);
    sandbox.write("faults.txt", "at 3s for 100ms kill db-3");
    sandbox.glomers(format!("test {LOAD} --time-limit 30 --seed 1 --nemesis-script faults.txt"))
}

fn sweep(sandbox: &Sandbox, habit: &str, options: &str) -> Ended {
    describe(sandbox, habit, 1.0);
    sandbox.glomers(format!("sweep {LOAD} --rate 6 --strategy recovery -x -j 1 {options}"))
}

/// The results of one seed in which these hosts restart. Unlike a test, a sweep may wait longer.
fn sweep_restart(sandbox: &Sandbox, hosts: &str, options: &str, code: i32) -> Value {
    sandbox.write("faults.txt", format!("at 3s for 100ms kill {hosts}"));
    let seed = "--seed 0 --time-limit 5 --nemesis-script faults.txt --format json";
    let ended = sandbox.glomers(format!("sweep {LOAD} {seed} {options}"));
    ended.expect_code(code).stdout.parse().expect("it is JSON")
}

#[test]
#[ignore = "needs Python"]
fn a_restarted_server_must_become_ready_and_serve_writes() {
    let Some(sandbox) = project() else { return };
    for (habit, hosts, options) in [
        ("never-listens", "db-3", "--rate 1"),
        ("read-only", "db-1, db-2, db-3", "--rate 2 --recovery-time 10"),
    ] {
        describe_with(&sandbox, "none", 1.0, &format!("env.AFTER_RESTART = '{habit}'"));
        let results = sweep_restart(&sandbox, hosts, options, 1);
        assert_eq!(results["failures"][0]["kinds"], json!(["recovery"]), "{habit}: {results}");
    }
}

#[test]
#[ignore = "needs Python"]
fn failed_starts_get_the_longer_wait_unless_the_options_limit_it() {
    let Some(sandbox) = project() else { return };
    describe_with(&sandbox, "awaits-lease", 1.0, "restart = true");
    let results = sweep_restart(&sandbox, "db-3", "--rate 1", 0);
    assert_eq!(results["doubts"][0]["kinds"], json!(["late"]), "{results}");
    let results = sweep_restart(&sandbox, "db-3", "--rate 1 --recovery-time 10", 1);
    assert_eq!(results["failures"][0]["kinds"][0], "node-exited", "{results}");
}

#[test]
#[ignore = "needs Python"]
fn the_first_episodes_find_a_lost_replica() {
    let Some(sandbox) = project() else { return };
    let ended = sweep(&sandbox, "drops-out", "--seed 0 --format json");
    let results: Value = ended.expect_code(1).stdout.parse().expect("it is JSON");
    assert_eq!(results["failures"][0]["kinds"], json!(["lost-redundancy"]), "{results}");
    assert_eq!(results["strategies"][0]["name"], "recovery");
}

#[test]
#[ignore = "needs Python"]
fn a_hung_member_is_invalid_whatever_the_timeout_of_its_client() {
    let Some(sandbox) = project() else { return };
    for timeout_s in [0.5, 3.0, 8.0] {
        restart(&sandbox, "hangs", timeout_s).expect_code(1).expect_said(&["db-3 did not recover"]);
    }
    assert_replays_exactly(&sandbox, 1);
}

#[test]
#[ignore = "needs Python"]
fn a_member_that_serves_reads_but_hangs_on_writes_is_invalid() {
    let Some(sandbox) = project() else { return };
    let ended = restart(&sandbox, "hangs-on-add", 0.5);
    ended.expect_code(1).expect_said(&["db-3 did not recover: it last served `add`"]);
    assert_replays_exactly(&sandbox, 1);
}

#[test]
#[ignore = "needs Python"]
fn a_member_may_refuse_requests() {
    let Some(sandbox) = project() else { return };
    restart(&sandbox, "refuses", 0.5).expect_code(2).expect_said(&["final read"]);
}

#[test]
#[ignore = "needs Python"]
fn a_refusal_after_the_timeout_of_the_workload_is_still_a_reply() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "refuses-late", 8.0);
    sandbox.write("faults.txt", "at 3s for 100ms kill db-3");
    let test = format!("test {LOAD} --time-limit 60 --seed 1 --nemesis-script faults.txt");
    sandbox.glomers(test).expect_code(0).expect_said(&["after the request had timed out"]);
}

#[test]
#[ignore = "full: needs Python"]
fn a_restarted_server_must_become_ready_but_may_take_its_time() {
    let Some(sandbox) = project() else { return };
    let faults = "--nemesis kill --nemesis-interval 1 --time-limit 5";
    let sweep = format!("sweep {LOAD} --rate 6 {faults} -j 1 --seeds 0..1");
    describe(&sandbox, "listens-late", 1.0);
    sandbox.glomers(&sweep).expect_code(0).expect_said(&["recovered only when given 90 s"]);

    describe(&sandbox, "never-listens", 1.0);
    let said = ["db-3 did not recover", "nothing listens on port 7000", "waiting for the lock"];
    sandbox.glomers(&sweep).expect_code(1).expect_said(&said);
    assert_replays_exactly(&sandbox, 1);
}

#[test]
#[ignore = "full: needs Python"]
fn a_cluster_that_hangs_at_every_restart_still_gets_crash_tests() {
    let Some(sandbox) = project() else { return };
    describe_with(&sandbox, "none", 1.0, "env.AFTER_RESTART = 'never-listens'");
    let ended = sandbox.glomers(format!("sweep {LOAD} --rate 6 -x -j 1 --seeds 0..4"));
    ended.expect_code(1).expect_said(&["did not recover"]);
}

#[test]
#[ignore = "full: needs Python"]
fn a_replica_that_the_probe_loses_does_not_make_the_others_indispensable() {
    let Some(sandbox) = project() else { return };
    describe_with(&sandbox, "none", 1.0, "env.WITHOUT_QUORUM = 'never-catches-up'");
    let sweep = format!("sweep {LOAD} --rate 6 --strategy recovery --seeds 0..1 --out seeds.jsonl");
    sandbox.glomers(sweep).expect_code(1);

    let probe = fs::read_to_string(sandbox.path().join("seeds.jsonl")).expect("it was written");
    assert!(probe.contains(r#""dispensable":["db-1","db-2","db-3"]"#), "{probe}");
}

#[test]
#[ignore = "full: needs Python"]
fn a_lost_replica_is_found_replayed_shrunk_and_kept() {
    const FINDING: &[&str] = &["no longer serve writes without db-"];
    let Some(sandbox) = project() else { return };
    sweep(&sandbox, "drops-out", "--seeds 0..4").expect_code(1).expect_said(FINDING);
    assert_replays_exactly(&sandbox, 1);
    sandbox.glomers("shrink --max-runs 3 -j 1").expect_code(1).expect_said(FINDING);
    sandbox.glomers("keep --max-seeds 0").expect_code(0);
    sandbox.glomers("replay regressions").expect_code(1).expect_said(FINDING);

    describe(&sandbox, "none", 1.0);
    sandbox.glomers("replay regressions").expect_code(0);
}

#[test]
#[ignore = "full: needs Python"]
fn a_member_that_refuses_its_clients_must_still_replicate() {
    let Some(sandbox) = project() else { return };
    let ended = sweep(&sandbox, "never-catches-up", "--seeds 0..4");
    ended.expect_code(1).expect_said(&["no longer serve writes without db-"]);
    // Its final reads fail.
    sweep(&sandbox, "refuses", "--seeds 0..2").expect_code(2);
}

#[test]
#[ignore = "full: needs Python"]
fn a_replica_may_take_a_minute_to_catch_up() {
    let Some(sandbox) = project() else { return };
    sweep(&sandbox, "catches-up-slowly", "--seeds 0..2").expect_code(0);
}

#[test]
#[ignore = "full: needs Python"]
fn a_recovery_of_many_failovers_needs_review_unless_the_options_allow_it() {
    let Some(sandbox) = project() else { return };
    sweep(&sandbox, "stalls-all", "--seeds 0..2").expect_code(2).expect_said(&["needs review"]);
    sweep(&sandbox, "stalls-all", "--seeds 0..2 --recovery-time 40").expect_code(0);
}

#[test]
#[ignore = "full: needs Python"]
fn final_reads_do_not_excuse_a_cluster_that_refuses_all_writes() {
    let Some(sandbox) = project() else { return };
    describe_with(&sandbox, "none", 1.0, "env.AFTER_RESTART = 'read-only'");
    for faults in ["--strategy crashes", "--nemesis kill --nemesis-interval 1 --time-limit 10"] {
        let ended = sandbox.glomers(format!("sweep {LOAD} --rate 6 -x -j 1 --seeds 0..6 {faults}"));
        ended.expect_code(1).expect_said(&["last served `add`"]);
    }
}

#[test]
#[ignore = "full: needs Python"]
fn a_host_may_fail_to_start_until_its_lease_has_expired() {
    let Some(sandbox) = project() else { return };
    describe_with(&sandbox, "awaits-lease", 1.0, "restart = true");
    let sweep = format!("sweep {LOAD} --rate 6 --time-limit 5 -j 1 --seeds 0..1");
    sandbox.glomers(&sweep).expect_code(0).expect_said(&["recovered only when given 90 s"]);
    let ended = sandbox.glomers(format!("{sweep} --recovery-time 10"));
    ended.expect_code(1).expect_said(&["db-3 never stayed up", "raise --recovery-time"]);
}

#[test]
#[ignore = "full: needs Python"]
fn an_upgrade_must_keep_only_the_redundancy_that_a_fresh_cluster_has_with_its_values() {
    let Some(sandbox) = project() else { return };
    let sweep = format!("sweep {LOAD} --rate 6 --strategy recovery -x -j 1 --seeds 0..4");
    let keys = "rolling.v = 'upgrade'\nvary.v = [2, 3]";
    describe_with(&sandbox, "none", 1.0, &format!("{keys}\nenv.COPIES = '{{v}}'"));
    sandbox.glomers(&sweep).expect_code(0).expect_said(&["the absence of each replica (the probe"]);

    describe_with(&sandbox, "drops-out", 1.0, &format!("{keys}\nenv.RELEASE = '{{v}}'"));
    sandbox.glomers(&sweep).expect_code(1).expect_said(&["no longer serve writes without db-"]);
}

#[test]
#[ignore = "full: needs Python"]
fn final_reads_after_episodes_get_the_longer_wait_too() {
    let Some(sandbox) = project() else { return };
    let ended = sweep(&sandbox, "reads-stale", "--seeds 0..2");
    ended.expect_code(0).expect_said(&["recovered only when given 90 s"]);
}
