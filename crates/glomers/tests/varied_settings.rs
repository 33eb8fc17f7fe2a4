//! The keys `vary` and `rolling` of a cluster file: in sweeps, scripts, shrinks and kept tests.

use crate::operator_commands::{CLIENT, assert_replays_exactly, project, sweep};
use crate::support::{Ended, Sandbox};

/// The second release does not find the journal of the first.
const MOVED_DATA: &str = "env.FOLDER = '{release}'\nvary.release = ['v1', 'v2']";
const SAME_DATA: &str = "env.RELEASE = '{release}'\nvary.release = ['v1', 'v2']";

fn describe(sandbox: &Sandbox, keys: &str) {
    let host = "[host.db]\nrun = './journal_server serve'\nready.port = 7000";
    sandbox.write("set.toml", format!("version = 4\n{host}\n{keys}\n{CLIENT}"));
}

fn scripted(sandbox: &Sandbox, script: &str, options: &str) -> Ended {
    sandbox.write("faults.txt", script);
    sandbox.glomers(format!(
        "test --cluster set.toml -w g-set --time-limit 3 --recovery-time 1 --rate 20 --seed 1 \
         --nemesis-script faults.txt {options}"
    ))
}

#[test]
#[ignore = "takes long"]
fn a_failure_names_the_values_that_it_needs_and_keeps_only_those() {
    let Some(sandbox) = project() else { return };
    let keys = "env = { TRAITS = '{mode}', SIZE = '{size}' }\nvary.mode = ['truncates', 'safe']";
    describe(&sandbox, &format!("{keys}\nvary.size = [1, 100]"));
    let restart = "at 1s for 1ms kill db";
    scripted(&sandbox, restart, "").expect_code(0);
    scripted(&sandbox, restart, "--vary mode=truncates --vary size=1")
        .expect_code(1)
        .expect_said(&["mode=truncates, the test passes", "size=1, the test fails in the same"]);
    assert_replays_exactly(&sandbox, 1);

    let shrunk = sandbox.glomers("shrink --max-runs 20");
    assert!(!shrunk.expect_code(1).expect_said(&["mode=truncates"]).stdout.contains("size=1"));
    sandbox.glomers("keep --max-seeds 0").expect_code(0);
    describe(&sandbox, &format!("{keys}\nvary.size = [2, 200]"));
    sandbox.glomers("replay regressions").expect_code(1);

    describe(&sandbox, "env.TRAITS = '{mode}'\nvary.mode = ['safe']");
    let ended = sandbox.glomers("replay regressions");
    ended.expect_code(254).expect_noted(&["mode=truncates", "lists only safe"]);
}

#[test]
fn a_script_makes_only_the_changes_that_the_file_allows() {
    let Some(sandbox) = project() else { return };
    let upgrade = "at 1s for 1s deploy db with release=v2";
    let back = format!("{upgrade}\nat 2s for 1s deploy db with release=v1");
    for (keys, script, code, text) in [
        (format!("{MOVED_DATA}\nrolling.release = 'upgrade'"), upgrade, 1, "deploy of release=v2"),
        (format!("{SAME_DATA}\nrolling.release = 'downgrade'"), &back, 0, "looks good"),
        (SAME_DATA.to_owned(), upgrade, 254, "`rolling.release = \"upgrade\"`"),
        (format!("{SAME_DATA}\nrolling.release = 'rollback'"), &back, 254, "\"downgrade\""),
    ] {
        describe(&sandbox, &keys);
        let ended = scripted(&sandbox, script, "--vary release=v1");
        match code {
            254 => ended.expect_code(code).expect_noted(&[text]),
            _ => ended.expect_code(code).expect_said(&[text]),
        };
    }
}

#[test]
#[ignore = "takes long"]
fn a_sweep_finds_an_incompatible_upgrade_only_if_the_file_promises_one() {
    let Some(sandbox) = project() else { return };
    let options = "-w g-set --strategy crashes --seeds 0..3 --rate 10";
    describe(&sandbox, MOVED_DATA);
    sweep(&sandbox, options).expect_code(0);

    describe(&sandbox, &format!("{MOVED_DATA}\nrolling.release = 'upgrade'"));
    sweep(&sandbox, options).expect_code(1).expect_said(&["release=v1, the test passes"]);
    assert!(sandbox.read("faults.txt").contains("deploy db with release=v2"));
    assert_replays_exactly(&sandbox, 1);
}
