//! The regression test of a service's finding: its name, its cost, and what it prints.

use std::fs;

use crate::support::{Sandbox, compile, has_virtual_time};
use crate::test_cases::{API, bank, sweep};

/// A test that adds to the `ACCOUNTS` in turn. It retries a lost reply only in its `UNSAFE` step.
const DEPOSITS: &str = r#"
#include "shop.h"

int main(int count, char **arguments) {
    if (count > 1) serve(store);
    long accounts[] = {ACCOUNTS}, balances[10] = {0};
    for (int step = 0; step < sizeof accounts / sizeof *accounts; step++) {
        long account = accounts[step], balance = ask("store", "add %ld;", account);
        if (balance == FAILED && step == UNSAFE) balance = ask("store", "add %ld;", account);
        if (balance > ++balances[account]) return puts("deposited twice"), 1;
    }
}
"#;

fn build(sandbox: &Sandbox, accounts: &str, unsafe_step: i32) {
    let definitions = format!("#define ACCOUNTS {accounts}\n#define UNSAFE {unsafe_step}");
    sandbox.write("deposits.c", definitions + DEPOSITS);
    compile(sandbox.path(), "cc -w -o deposits deposits.c");
}

/// A project that has kept the bug in the middle one of seven deposits.
fn kept(accounts: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    sandbox.write("shop.h", include_str!("nodes/shop.h"));
    build(&sandbox, accounts, 3);
    let store = "run = './deposits store'\nready.port = 7000\nfaults = ['reset']";
    let test = "run = './deposits'\nrepeat = false";
    sandbox.write("cluster.toml", format!("version = 4\n[host.store]\n{store}\n[test]\n{test}"));
    sandbox.glomers("sweep cluster.toml --strategy points --seeds 0..2 -x").expect_code(1);
    sandbox.glomers("keep").expect_code(0);
    Some(sandbox)
}

#[test]
#[ignore = "takes long"]
fn equal_requests_are_skipped_only_while_their_number_is_unchanged() {
    let Some(sandbox) = kept("1, 1, 1, 1, 1, 1, 1") else { return };
    build(&sandbox, "1, 1, 1, 1, 1, 1, 1", -1);
    sandbox.glomers("replay regressions").expect_code(0).expect_said(&["at 3 of 7 replies"]);

    build(&sandbox, "1, 1, 1, 1, 1, 1, 1, 1, 1", 5);
    sandbox.glomers("replay regressions").expect_code(1);
}

#[test]
fn a_reordered_request_is_found_by_its_values() {
    let Some(sandbox) = kept("1, 2, 3, 4, 5, 6, 7") else { return };
    build(&sandbox, "1, 2, 3, 5, 6, 4, 7", 5);
    sandbox.glomers("replay regressions").expect_code(1);
}

#[test]
#[ignore = "takes long"]
fn a_finding_is_kept_under_its_name_and_explained_alike_by_each_command() {
    let Some(sandbox) = bank("retries-resets", "deposit", API) else { return };
    sweep(&sandbox, 1, "").expect_code(1);
    let replayed = sandbox.glomers("replay");
    replayed.expect_code(1).expect_said(&["glomers keep "]);
    assert!(!replayed.stdout.contains("glomers shrink"), "{}", replayed.stdout);
    let steps = Vec::from_iter(replayed.stdout.lines().filter(|line| line.contains(" s  ")));
    assert!(steps.iter().any(|step| step.contains("reply lost")), "{}", replayed.stdout);

    sandbox.glomers("shrink").expect_code(1).expect_said(&steps);
    sandbox.glomers("keep").expect_code(0).expect_said(&["regressions/deposit.txt"]);
    assert_eq!(fs::read_dir(sandbox.path().join("regressions")).expect("it exists").count(), 1);
    let failed = sandbox.glomers("replay regressions");
    failed.expect_code(1).expect_said(&steps);
    assert!(!failed.stdout.contains("glomers keep"), "{}", failed.stdout);
}
