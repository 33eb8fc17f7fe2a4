//! Bugs that a sweep must report although another execution or worker is active during the fault.

use std::path::Path;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// Three executions at once, while the counter is killed at random times.
const OVERLAP_WITH_KILLS: &str = "--concurrency 3 --nemesis kill --time-limit 2 --seeds 2..4";

#[test]
fn a_failed_request_does_not_explain_the_wrong_answer_to_its_retry() {
    let Some(sandbox) = build("retry") else { return };
    let ended = sweep_counter(&sandbox, "Forgetful");
    assert!(matches!(ended.code, Some(1 | 2)), "{}{}", ended.stdout, ended.stderr);
    ended.expect_said(&["Finding 1", "wrong count"]);
}

#[test]
fn concurrent_retries_survive_the_kills_of_a_correct_counter() {
    let Some(sandbox) = build("retry") else { return };
    sweep_counter(&sandbox, "").expect_code(0).expect_said(&["2 survived"]);
}

#[test]
#[ignore = "takes long"]
fn the_plan_pauses_a_worker_between_the_check_of_its_lease_and_its_write() {
    let Some(sandbox) = build("lease") else { return };
    describe_workers(&sandbox, "");
    let ended = sandbox.glomers("sweep cluster.toml --seed 6");
    ended.expect_code(1).expect_said(&["paid 2 times", "paused"]);
}

#[test]
#[ignore = "full: takes long"]
fn workers_whose_writes_are_fenced_survive_each_pause() {
    let Some(sandbox) = build("lease") else { return };
    describe_workers(&sandbox, "Fenced");
    sandbox.glomers("sweep cluster.toml --stop-at-first").expect_code(0);
}

/// Compiles `PROGRAM.c`. Without virtual time, skips the calling test instead.
fn build(program: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let output = sandbox.path().join(program);
    let common = "generated_suites/common/http.c generated_suites/common/process.c";
    let line = format!("cc -pthread -o {} interleavings/{program}.c {common}", output.display());
    compile(&tests, &line);
    Some(sandbox)
}

fn sweep_counter(sandbox: &Sandbox, option: &str) -> Ended {
    let file = format!(
        "version = 4
        [host.counter]
        run = './retry counter {option}'
        ready.log = 'listening'
        [test]
        run = './retry test'"
    );
    sandbox.write("cluster.toml", file);
    sandbox.glomers(format!("sweep cluster.toml {OVERLAP_WITH_KILLS}"))
}

/// Writes a cluster file whose only faults are pauses of the workers.
fn describe_workers(sandbox: &Sandbox, option: &str) {
    let file = format!(
        "version = 4
        [host.store]
        run = './lease store {option}'
        ready.log = 'listening'
        faults = false
        [host.worker]
        count = 2
        run = './lease worker'
        needs = ['store']
        faults = ['pause']
        [test]
        run = './lease test'
        faults = false"
    );
    sandbox.write("cluster.toml", file);
}
