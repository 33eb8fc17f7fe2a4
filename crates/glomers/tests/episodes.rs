//! Each fault meets the events of each phase of a single server. `projects::recoveries` has the
//! phases of replicas.

use serde_json::Value;

use crate::operator_commands::{CLIENT, COMPACT, assert_replays_exactly, describe, project, sweep};

const LIGHT: &str = "-w g-set --rate 10 --latency 1 -j 1";

/// A strategy finds the bug of a server with these traits, in a run that has these faults.
fn finds(traits: &str, keys: &str, strategy: &str, faults: &[&str]) {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, traits, keys, CLIENT);
    sweep(&sandbox, &format!("{LIGHT} --strategy {strategy} --seeds 0..12"))
        .expect_code(1)
        .expect_said(&["`lost`", "episodes"]);
    let script = sandbox.read("faults.txt");
    assert!(faults.iter().all(|fault| script.contains(fault)), "{script}");
    assert_replays_exactly(&sandbox, 1);
}

#[test]
#[ignore = "full: takes long"]
fn a_rename_fails_in_a_command() {
    finds("ignores-rename-errors", COMPACT, "disk-errors", &["at rename", "fail change"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_start_is_interrupted() {
    finds("recovers-in-place", "", "crashes", &["at write(journal)"]);
}

#[test]
fn no_fault_is_aimed_at_a_pseudo_file() {
    let Some(sandbox) = project() else { return };
    let [without, with] = ["", "writes-pseudo-files"].map(|traits| {
        describe(&sandbox, traits, "", CLIENT);
        let ended = sweep(&sandbox, &format!("{LIGHT} --seeds 0..1 --format json"));
        let results: Value = ended.expect_code(0).stdout.parse().expect("it is JSON");
        results["recoveries"]["points"]["known"].as_u64().expect("the sweep has points")
    });
    assert_eq!(without, with);
}

#[test]
#[ignore = "takes long"]
fn a_clean_stop_is_interrupted() {
    finds("compacts-at-stop compacts-in-place", "", "crashes", &["deploy db"]);
}

#[test]
#[ignore = "takes long"]
fn the_work_of_a_timer_is_interrupted() {
    finds("compacts-when-idle compacts-in-place", "", "crashes", &["at write(journal)"]);
}

#[test]
#[ignore = "full: takes long"]
fn a_busy_server_is_paused_until_its_timer_is_due() {
    finds("compacts-when-idle compacts-in-place ticks", "", "crashes", &["pause db"]);
}

#[test]
fn the_first_seed_finds_a_loss_or_a_crash_at_every_clean_stop() {
    let Some(sandbox) = project() else { return };
    for (traits, said) in [("forgets-at-stop", "`lost`"), ("crashes-at-stop", "SIGSEGV")] {
        describe(&sandbox, traits, "", CLIENT);
        sweep(&sandbox, &format!("{LIGHT} --seeds 0..1")).expect_code(1).expect_said(&[said]);
    }
}

#[test]
#[ignore = "full: takes long"]
fn a_correct_server_survives_each_cell_and_its_excused_exits_are_listed() {
    let Some(sandbox) = project() else { return };
    describe(&sandbox, "compacts-at-stop compacts-when-idle", COMPACT, CLIENT);
    let ended = sweep(&sandbox, &format!("{LIGHT} --seeds 0..14 --format json"));
    let results: Value = ended.expect_code(0).stdout.parse().expect("it is JSON");
    let cells = &results["recoveries"]["cells"];
    assert!(cells["known"].as_u64() > Some(20) && cells["tried"] == cells["known"], "{cells}");
    let exits = results["excused-exits"].to_string();
    assert!(exits.contains("after SIGTERM: stopped") && exits.contains("of its disk"), "{exits}");
}
