//! The search that follows the official test of a challenge.

use std::fs;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::{can_try, new_project};
use crate::support::requirements::is_installed;
use crate::support::{Sandbox, eventually_within, has_virtual_time, program, send};

/// Writes the Python starter of a challenge with a mistake, and returns its path.
fn plant(sandbox: &Sandbox, challenge: &str, file: &str, right: &str, wrong: &str) -> String {
    let path = new_project(sandbox, "python", challenge).join(file);
    let text = fs::read_to_string(&path).expect("the project has the file");
    assert!(text.contains(right));
    fs::write(&path, text.replace(right, wrong)).expect("it is writable");
    path.display().to_string()
}

#[test]
#[ignore = "needs Python"]
fn a_mistake_that_passes_the_official_test_fails_the_challenge() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let write = r#""type": "write", "key": node.id, "value": change["to"]"#;
    let node = plant(&sandbox, "4", "g_counter.py", r#""type": "cas", **change"#, write);
    let said = "Challenge 4 passes the official test, but fails with overlapping requests.";
    let ended = sandbox.glomers(format!("challenge 4 {node} --virtual --seed 1"));
    ended.expect_code(1).expect_said(&[said]);
    sandbox.glomers("why").expect_said(&["the acknowledged adds sum to"]);
    sandbox.glomers("replay store/latest").expect_code(1);
    sandbox.glomers("challenge 4 --explain").expect_said(&["result   failed"]);
}

#[test]
#[ignore = "needs Python"]
fn a_failure_after_a_change_of_leader_shows_the_election() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let node =
        plant(&sandbox, "7b", "lin_kv.py", r#" and request["log_end"] >= self.log_end()"#, "");
    let ended = sandbox.glomers(format!("challenge 7b {node} --virtual --seed 1"));
    ended.expect_code(1).expect_said(&[" takes over from n", "`request_vote_ok` from n"]);
}

/// A process can have only one tracer.
#[test]
#[ignore = "needs strace"]
fn without_virtual_time_the_search_says_what_it_did_not_try() {
    if !is_installed("strace", "-V") {
        return;
    }
    let sandbox = Sandbox::new();
    let glomers = crate::support::workbench_program().display();
    let line = format!("-f -e trace=none -o /dev/null {glomers} challenge 3a");
    sandbox.run(&mut sandbox.workbench("strace".as_ref(), line)).expect_code(0).expect_said(&[
        "also passes 1 run with overlapping requests",
        "no virtual time: 8 runs with stalled threads",
    ]);
}

#[test]
fn an_interrupted_search_still_reports_the_official_test() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    // Once the official run is stored, the node is busy until the signal arrives.
    let (latest, searching) = (sandbox.store().join("latest"), sandbox.path().join("searching"));
    let script = format!(
        "#!/bin/sh\nwhile [ -e {} ]; do : > {}; done\nexec {}\n",
        latest.display(),
        searching.display(),
        program("g-counter")
    );
    sandbox.write_program("node", &script);
    let child = sandbox.command("challenge 4 ./node --virtual").spawn().expect("it starts");
    assert!(eventually_within(Duration::from_secs(300), || searching.exists()));
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130).expect_said(&["passes the official test", "interrupted"]);
}
