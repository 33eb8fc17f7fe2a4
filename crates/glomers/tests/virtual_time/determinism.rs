//! What `--check-determinism` and sweeps report about programs that don't repeat.

use super::trace_hash;
use crate::support::{Sandbox, has_virtual_time};

/// Prints the inode of a pipe, which comes from the real machine.
const INODE: &str = ": | stat -c %i -";
const CHECK: &str = "test --cluster cluster.toml --nemesis none --seed 1 --check-determinism";
const CALL: &str = "The first system call that differs";
const WARNING: &str = "The runs don't repeat";

/// A service whose test runs this script.
fn service(script: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    sandbox.write("test.sh", script);
    let test = "[test]\nrun = 'bash {here}/test.sh'\nrepeat = false";
    sandbox.write("cluster.toml", format!("version = 4\n[host.idle]\nrun = 'sleep 999'\n{test}"));
    Some(sandbox)
}

#[test]
fn an_unused_input_is_not_reported_and_the_log_changes_no_run() {
    let Some(sandbox) = service(": | stat -c %s -; seq 50 | while read; do :; done") else {
        return;
    };
    let ended = sandbox.glomers(CHECK);
    assert!(!ended.expect_code(0).stdout.contains(CALL), "{}", ended.stdout);
    let with_log = trace_hash(&sandbox);
    sandbox.glomers(CHECK.replace("--check-determinism", "")).expect_code(0);
    assert_eq!(trace_hash(&sandbox), with_log);
    let ended = sandbox.glomers("sweep cluster.toml --fixed --seeds 0..2");
    assert!(!ended.expect_code(0).stdout.contains(WARNING), "{}", ended.stdout);
}

#[test]
fn a_different_call_is_reported_even_if_no_event_differs() {
    let Some(sandbox) = service(&format!("{INODE} >/tmp/out")) else { return };
    let said = ["event by event", CALL, "test, thread ", "(stat)", "write(1, ", "on /tmp/out"];
    sandbox.glomers(CHECK).expect_code(0).expect_said(&said);
}

#[test]
fn a_service_that_depends_on_the_real_machine_does_not_repeat() {
    let script = format!("sleep 0.$(($({INODE}) % 1000000))");
    let Some(sandbox) = service(&script) else { return };
    let said = ["first differ at event", CALL, "may be the cause", "inode "];
    sandbox.glomers(CHECK).expect_code(1).expect_said(&said);
    sandbox.glomers("sweep cluster.toml --fixed --seeds 0..2").expect_said(&[WARNING]);
}
