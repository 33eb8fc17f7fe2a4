//! `glomers accept` takes the rows that the user has read, and later reports leave out only those.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::support::{Ended, Sandbox, has_virtual_time, workbench_program};
use crate::test_cases::{API, bank, build, sweep};

fn rows(ended: &Ended) -> Vec<Value> {
    let results: Value = ended.stdout.parse().expect("it is JSON");
    results["rows"].as_array().expect("it has rows").clone()
}

fn name(row: &Value) -> &str {
    row["name"].as_str().expect("it has a name")
}

fn read(sandbox: &Sandbox, file: &str) -> String {
    fs::read_to_string(sandbox.path().join(file)).expect("it is written")
}

#[test]
fn finished_results_are_filtered_and_stay_complete() {
    let Some(sandbox) = bank("apologizes", "deposit", API) else { return };
    let first = rows(sweep(&sandbox, 1, "--out results --format json").expect_code(2));
    let accepted = sandbox.glomers(format!("accept {}", name(&first[0])));
    accepted.expect_code(0).expect_said(&[&read(&sandbox, "bank.accepted.toml")]);
    sweep(&sandbox, 2, "--out results").expect_code(0).expect_said(&["Reused 1 of 2"]);
    sandbox.glomers("merge results").expect_code(0).expect_said(&["2 accepted"]);

    sandbox.write("bank.accepted.toml", "[[failure]]\nmessage = 'got 8…'\ncases = ['…']");
    let merged = sandbox.glomers("merge results");
    merged.expect_code(2).expect_said(&[
        name(&first[0]),
        "2 to review",
        "matched nothing",
        "got 8…",
    ]);
    sandbox.write("bank.accepted.toml", "[[failure]]\nmessage = 'got 7…'\ncases = ['…']");
    sandbox.glomers("merge results").expect_code(0);

    sweep(&sandbox, 2, "--out results --shard 1/2").expect_code(0);
    sandbox.glomers("accept 1").expect_code(254).expect_noted(&["merge its shards"]);
}

#[test]
fn a_sweep_with_a_file_of_results_offers_the_run_that_it_has_stored() {
    let Some(sandbox) = bank("apologizes", "deposit", API) else { return };
    let first = sweep(&sandbox, 1, "--out results");
    first.expect_code(2).expect_said(&["why store/"]);
    assert!(!first.stdout.contains("To replay and store"), "{}", first.stdout);

    // This one only reads the result, so it has no run to offer.
    sweep(&sandbox, 1, "--out results").expect_code(2).expect_said(&["To replay and store"]);
}

#[test]
fn a_full_disk_leaves_the_accepted_file_as_it_was() {
    let Some(sandbox) = bank("apologizes", "deposit", API) else { return };
    let before = "# A comment that fills the file.\n".repeat(100);
    sandbox.write("bank.accepted.toml", &before);
    sweep(&sandbox, 1, "").expect_code(2);

    sandbox.write("limited", "trap '' XFSZ; ulimit -f 1; exec \"$@\"");
    let line = format!("limited {} accept 1", workbench_program().display());
    let ended = sandbox.run(&mut sandbox.workbench(Path::new("sh"), line));
    ended.expect_code(254).expect_noted(&["can't write bank.accepted.toml"]);
    assert_eq!(read(&sandbox, "bank.accepted.toml"), before);
}

#[test]
#[ignore = "takes long"]
fn other_seeds_show_what_varies_in_a_message() {
    let Some(sandbox) = bank("apologizes names", "deposit", API) else { return };
    sweep(&sandbox, 1, "").expect_code(2);
    sandbox.glomers("accept").expect_said(&["\"account <*>: got 7, not 101\""]);
    sweep(&sandbox, 2, "").expect_code(0).expect_said(&["2 accepted"]);
    build(&sandbox, "guesses names");
    sweep(&sandbox, 1, "").expect_code(2);
}

#[test]
#[ignore = "full: takes long"]
fn a_look_at_one_seed_gives_no_number_a_new_meaning() {
    let Some(sandbox) = bank("apologizes", "deposit balance", API) else { return };
    let all = rows(sweep(&sandbox, 10, "--format json").expect_code(2));
    let look = format!("sweep bank.toml --strategy points --seed {}", all[1]["seeds"][0]);
    for _ in 0..2 {
        sandbox.glomers(&look).expect_code(2).expect_said(&["Finding 1", name(&all[1])]);
        sandbox.glomers("accept 1").expect_code(254).expect_noted(&[name(&all[0]), name(&all[1])]);
    }
    sandbox.glomers(format!("accept {}", name(&all[0]))).expect_code(0);
    assert_eq!(read(&sandbox, "bank.accepted.toml").matches("got 7").count(), 1);
}

#[test]
#[ignore = "takes long"]
fn an_accepted_bug_stops_no_sweep_and_fails_no_kept_test() {
    let Some(sandbox) = bank("retries-resets", "deposit", API) else { return };
    sweep(&sandbox, 1, "").expect_code(1);
    sandbox.glomers("keep").expect_code(0);
    sandbox.glomers("accept 1").expect_said(&["is a bug", "request = ", "even-if-wrong"]);
    let ended = sweep(&sandbox, 2, "-x");
    assert!(!ended.expect_code(0).stderr.contains("Finding"), "{}", ended.stderr);
    sandbox.glomers("replay regressions").expect_code(0);
}

#[test]
#[ignore = "takes long"]
fn an_effect_is_accepted_only_explicitly_and_can_be_kept() {
    let Some(sandbox) = bank("counts", "deposit", API) else { return };
    let store = "[host.store]\nstate = \"sh -c 'grep -sn . lines; true'\"";
    sandbox.write("bank.toml", read(&sandbox, "bank.toml").replace("[host.store]", store));
    let ended = sweep(&sandbox, 1, "--format junit");
    ended.expect_code(2).expect_said(&["takes effect twice\"", "repeated  add requests"]);
    let page = read(&sandbox, "store/sweep.html");
    assert!(page.contains("id=\"row-1\"") && page.contains(">repeated</dt>"), "{page}");
    sandbox.glomers("keep").expect_code(0);
    sandbox.glomers("accept").expect_said(&["Nothing new", "takes effect twice"]);
    sandbox.glomers("replay regressions").expect_code(1);
    sandbox.glomers("accept 1").expect_said(&["effect.data = [", "\"*:requests\""]);
    sandbox.glomers("replay regressions").expect_code(0);
}

#[test]
fn a_known_exit_of_a_server_hides_no_other_exit() {
    let Some(sandbox) = bank("locks", "deposit", API) else { return };
    sandbox.glomers("sweep bank.toml --seeds 0..1 --out results").expect_code(1);
    sandbox.glomers("accept").expect_said(&["Nothing new", "finding 1"]);
    sandbox.glomers("accept 1").expect_said(&["server = ", "stale lock"]);
    sandbox.glomers("merge results").expect_code(0).expect_said(&["an accepted failure"]);
    let other = read(&sandbox, "bank.accepted.toml").replace("stale lock", "full disk");
    sandbox.write("bank.accepted.toml", other);
    sandbox.glomers("merge results").expect_code(1);
}

#[test]
fn no_message_quotes_the_credential_of_another_host() {
    let secret = format!("{}\"\nWalrus-Kettle", "Plum-Tree.".repeat(40));
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let script = format!("echo 'not ok 1 - pay'; echo 'refused {secret}' | sed 's/^/# /'; exit 1");
    sandbox.write("suite.sh", script);
    let host = format!("[host.api]\nrun = 'sleep 99'\nenv.TOKEN = {secret:?}");
    sandbox.write("a.toml", format!("version = 4\n{host}\n[test]\nrun = 'sh {{here}}/suite.sh'"));
    sandbox.glomers("test a.toml --seed 0").expect_code(2);
    for text in ["history.edn", "node-logs/test.log"].map(|file| sandbox.read(file)) {
        assert!(text.contains("refused ***"), "{text}");
        assert!(!text.contains("Plum") && !text.contains("Walrus"), "{text}");
    }
}
