//! While a service is tested, the output counts faults and findings, and moves with each run.

use crate::terminal::on_terminal;
use crate::test_cases::{API, bank, sweep};

#[test]
#[ignore = "takes long"]
fn a_service_has_seeds_only_in_a_verbose_sweep() {
    let Some(sandbox) = bank("retries-resets", "deposit", API) else { return };
    sandbox.write("glomers.toml", "[profile.default.sweep]\nstop-at-first = true");
    let ended = sweep(&sandbox, 2, "");
    ended.expect_code(1).expect_noted(&[
        "glomers.toml",
        " faults: about",
        "Finding: ",
        "stored in",
    ]);
    for term in ["seed", "strateg", "profile", "robe", "robing"] {
        assert!(!ended.stderr.contains(term), "{term}:\n{}", ended.stderr);
    }

    let ended = sweep(&sandbox, 2, "--verbose");
    ended.expect_code(1).expect_noted(&[" faults in ", "seed 0: stored in"]);
}

#[test]
fn the_status_line_shows_control_runs() {
    let Some(sandbox) = bank("retries-resets", "deposit", API) else { return };
    let written = on_terminal(&sandbox, "sweep bank.toml --strategy points --seeds 0..1");
    for part in
        ["fault 1 of ", "lost reply at api → store", "checking a failure at api → store, run"]
    {
        assert!(written.contains(part), "{part}: {written:?}");
    }

    let written = on_terminal(&sandbox, "keep");
    assert!(written.contains("reproducing the failure, run 2"), "{written:?}");
    let written = on_terminal(&sandbox, "replay regressions");
    assert!(written.contains("fault 1 of 1: checking a failure"), "{written:?}");
}

#[test]
fn a_budget_counts_the_faults_of_a_service() {
    let Some(sandbox) = bank("", "deposit", API) else { return };
    let ended = sandbox.glomers("sweep bank.toml --strategy points --budget 1ns");
    ended.expect_said(&["To continue at the next fault:"]);
    assert!(!ended.stdout.contains("first seed"), "{}", ended.stdout);
}
