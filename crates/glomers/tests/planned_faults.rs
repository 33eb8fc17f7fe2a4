//! A plain sweep of a service finds each kind of bug, and blames no correct service for its test.

use serde_json::Value;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// Builds `shop.c` with these traits. The store and the test get these further keys.
fn build(sandbox: &Sandbox, traits: &str, store: &str, test: &str) {
    sandbox.write("shop.h", include_str!("nodes/shop.h"));
    sandbox.write("shop.c", format!("#define TRAITS {traits:?}\n{}", include_str!("nodes/shop.c")));
    compile(sandbox.path(), "cc -w -o shop shop.c");
    let file = format!(
        "version = 2\n[host.store]\nrun = './shop store'\nready.port = 7000\n{store}\n\
         [host.api]\nrun = './shop api'\nready.port = 7000\ncount = 2\n\
         [test]\nrun = './shop run'\ncheck = './shop check'\n{test}"
    );
    sandbox.write("shop.toml", file);
}

fn shop(traits: &str, test: &str) -> Option<Sandbox> {
    has_virtual_time().then(Sandbox::new).inspect(|sandbox| build(sandbox, traits, "", test))
}

fn sweep(sandbox: &Sandbox, options: &str) -> Ended {
    sweep_of(sandbox, 50, options)
}

fn sweep_of(sandbox: &Sandbox, seeds: u64, options: &str) -> Ended {
    sandbox
        .glomers(format!("sweep --cluster shop.toml --stop-at-first --seeds 0..{seeds} {options}"))
}

#[test]
fn a_lost_reply_is_found_shrunk_and_kept() {
    let Some(sandbox) = shop("charges-twice", "") else { return };
    sandbox
        .glomers("sweep shop.toml --strategy points --seed 0")
        .expect_code(1)
        .expect_said(&["overcharged", "at api-1 → store \"add\""]);
    sandbox.glomers("shrink").expect_code(1).expect_said(&["1 fault"]);
    sandbox.glomers("keep").expect_code(0);
    sandbox.glomers("replay regressions").expect_code(1);
    // The kept fault waits for a request that no longer occurs.
    build(&sandbox, "charges-twice renamed", "", "");
    sandbox.glomers("replay regressions").expect_code(1).expect_said(&["the search found"]);
    build(&sandbox, "", "", "");
    sandbox.glomers("replay regressions").expect_code(0);
}

#[test]
#[ignore = "takes long"]
fn a_planned_fault_replays_at_its_request_unless_it_was_edited() {
    let Some(sandbox) = shop("charges-twice", "") else { return };
    sandbox.glomers("sweep shop.toml --strategy points --seed 0").expect_code(1);
    sandbox.glomers("replay").expect_code(1).expect_noted(&["was the same run"]);
    sandbox.glomers("shrink").expect_code(1);
    let file = std::fs::read_to_string(sandbox.path().join("shop.toml")).expect("it is written");
    sandbox
        .write("late.toml", file.replace("'./shop run'", "\"sh -c 'sleep 0.2; {here}/shop run'\""));
    let ended = sandbox.glomers("replay store/latest/shrunk.txt --cluster late.toml");
    ended.expect_code(1).expect_said(&["overcharged"]).expect_noted(&["differs", "late.toml"]);
    sandbox.write("store/latest/faults.txt", "at 1ms reset store\n");
    sandbox.glomers("replay").expect_code(0);
}

/// A shop whose only faults are lost requests and replies.
fn shop_with_resets(traits: &str) -> Option<Sandbox> {
    let sandbox = shop(traits, "")?;
    let file = std::fs::read_to_string(sandbox.path().join("shop.toml")).expect("it is written");
    sandbox.write("shop.toml", file.replace("= 7000", "= 7000\nfaults = ['reset']"));
    Some(sandbox)
}

#[test]
#[ignore = "takes long"]
fn a_lost_request_outlasts_the_retries_of_a_driver() {
    let Some(sandbox) = shop_with_resets("hides-errors") else { return };
    sandbox.glomers("sweep shop.toml --strategy points --seed 3").expect_code(1).expect_said(&[
        "an order is lost",
        "4 attempts lost",
        "api-1 → store, again, lost: put",
    ]);
    assert_eq!(sandbox.read("faults.txt").matches("reset connection").count(), 4);
    sandbox.glomers("keep").expect_code(0);
    build(&sandbox, "hides-errors renamed", "", "");
    sandbox.glomers("replay regressions").expect_code(1);
    // This API retries for longer than its requests are lost.
    build(&sandbox, "", "", "");
    sandbox.glomers("replay regressions").expect_code(0);
}

#[test]
fn no_fault_is_aimed_at_a_fixture() {
    let Some(sandbox) = shop_with_resets("fills") else { return };
    // Each of the two other requests has two faults, and those of the API are also lost repeatedly.
    sweep_of(&sandbox, 5, "--strategy points").expect_code(0).expect_said(&["Tried 5 of 5"]);
}

#[test]
fn a_report_shows_a_request_of_the_test_and_its_retry() {
    let Some(sandbox) = shop("fills", "") else { return };
    sandbox.write("faults.txt", "when store answers \"add\" from test reset this connection");
    sandbox
        .glomers("test --cluster shop.toml --seed 0 --time-limit 1 --nemesis-script faults.txt")
        .expect_said(&["test → store, reply lost: add\n", "test → store, again: add\n"]);
}

#[test]
fn a_suite_that_resets_its_store_does_not_overlap() {
    for (traits, request) in [("flushes", "FLUSHDB"), ("exclusive hook", "put empty")] {
        let Some(sandbox) = shop_with_resets(traits) else { return };
        let ended = sweep(&sandbox, "--strategy overlap");
        ended.expect_code(254).expect_noted(&["the test resets shared data", request]);
    }
}

#[test]
#[ignore = "takes long"]
fn a_service_must_recover_from_an_outage_that_its_test_does_not_survive() {
    let Some(sandbox) = shop("never-recovers", "") else { return };
    for (seed, fault) in [(6, "store down under load for 70 s"), (14, "store down for 600 s")] {
        let ended = sandbox.glomers(format!("sweep shop.toml --strategy outages --seed {seed}"));
        ended.expect_code(1).expect_said(&["try later", fault]);
    }
}

#[test]
#[ignore = "takes long"]
fn a_crashing_host_backs_off_during_an_outage() {
    let worker = "[host.worker]\nneeds = ['store']\nrestart = true\nfaults = false\n\
        run = 'bash -ec \"echo starting; while sleep 0.5; do : >/dev/tcp/store/7000; done\"'";
    let Some(sandbox) = shop("", worker) else { return };
    // The outage under load follows the three short outages of each role.
    sandbox.glomers("sweep --cluster shop.toml --strategy outages --seed 6");
    let has_outage = sandbox.read("faults.txt").contains("70s kill store");
    let starts = sandbox.read("node-logs/worker.log").matches("starting").count();
    assert!(has_outage && (5..20).contains(&starts), "{has_outage}, {starts} starts");
}

#[test]
#[ignore = "takes long"]
fn a_finding_that_needs_a_power_failure_names_the_key_that_prevents_it() {
    let Some(sandbox) = shop("never-syncs", "") else { return };
    let said = ["an order is lost", "`volatile = true` in [host.store]"];
    sweep(&sandbox, "").expect_code(1).expect_said(&said);
}

#[test]
#[ignore = "full: takes long"]
fn a_volatile_store_need_not_sync() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    build(&sandbox, "never-syncs", "volatile = true", "");
    sweep(&sandbox, "").expect_code(0);
}

#[test]
#[ignore = "takes long"]
fn the_test_runs_beside_itself() {
    let Some(sandbox) = shop("tickets", "") else { return };
    for options in ["--strategy overlap", "--strategy overlap --concurrency 3"] {
        sweep(&sandbox, options)
            .expect_code(1)
            .expect_said(&["issued twice", "concurrent executions"]);
    }
    let ended = sweep(&sandbox, "--strategy overlap --concurrency 1");
    ended.expect_code(254).expect_noted(&["`overlap` does not apply: --concurrency is 1"]);
}

#[test]
#[ignore = "takes long"]
fn a_bug_that_needs_a_fault_and_a_second_client_is_not_blamed_on_the_test() {
    // A kill would make the API forget the order too.
    let Some(sandbox) = shop_with_resets("remembers-one") else { return };
    let ended = sandbox.glomers("sweep shop.toml --seed 13");
    ended.expect_code(1).expect_said(&["overcharged", "concurrent executions"]);
}

#[test]
fn an_excused_seed_is_stored_and_shown() {
    let Some(sandbox) = shop("fragile", "") else { return };
    let ended = sandbox.glomers("sweep shop.toml --seeds 0..8 --format json");
    let results: Value = ended.expect_code(0).stdout.parse().expect("it is JSON");
    let doubt = &results["doubts"][0];
    assert_eq!(doubt["kinds"][0], "excused", "{results}");
    let directory = doubt["directory"].as_str().expect("it is stored");
    sandbox.glomers(format!("logs {directory}")).expect_said(&["no answer"]);
    let page = std::fs::read_to_string(sandbox.store().join("sweep.html")).expect("it is written");
    let link = page.split('"').find(|it| it.ends_with("/report.html")).expect("it links the run");
    assert!(page.contains("no answer") && sandbox.store().join(link).is_file(), "{link}");
}

/// Only the suites need the longest outages here.
#[test]
#[ignore = "full: takes long"]
fn a_correct_service_passes_whatever_its_test_tolerates() {
    for (traits, keys, seeds, said) in [
        ("suite", "", 50, "api 600 s, store 600 s"),
        ("exclusive", "", 12, "fails concurrently with itself"),
        ("fragile", "", 12, "× exited with status 1: no answer"),
        ("fragile suite", "", 50, "no answer"),
        ("", "repeat = false", 12, "`repeat = false`"),
    ] {
        let Some(sandbox) = shop(traits, keys) else { return };
        sweep_of(&sandbox, seeds, "").expect_code(0).expect_said(&[said]);
    }
}

#[test]
fn allow_failure_excuses_a_wrong_answer_only_if_it_is_listed() {
    let Some(sandbox) = shop("charges-twice fragile", "allow-failure = true") else { return };
    sandbox.write("faults.txt", "when store answers \"add\" from api-1 reset api-1 from store");
    let test = || sandbox.glomers("test --cluster shop.toml --seed 0 --nemesis-script faults.txt");
    test().expect_code(2).expect_said(&["overcharged"]);
    build(&sandbox, "charges-twice fragile", "", "allow-failure = ['overch']");
    test().expect_code(0).expect_said(&["overcharged"]);
}

#[test]
#[ignore = "takes long"]
fn shards_and_json_have_the_same_coverage() {
    let Some(sandbox) = shop("", "") else { return };
    let ended = sweep_of(&sandbox, 8, "--format json");
    let results: Value = ended.expect_code(0).stdout.parse().expect("it is JSON");
    let runs = &results["coverage"]["planned-runs"];
    let [tried, left, known] = ["tried", "left", "known"].map(|key| runs[key].as_u64().unwrap());
    assert!(tried == 8 && left > 0 && tried + left == known, "{results}");
    let cells = |store: &str| {
        let page = std::fs::read_to_string(sandbox.path().join(store).join("sweep.html"));
        let page = page.expect("it is written");
        ["valid", "excused"].map(|state| page.matches(&format!("<td class=\"{state}\">")).count())
    };
    assert_eq!(runs["tried"], cells("store").iter().sum::<usize>());
    for shard in [1, 2] {
        sweep_of(&sandbox, 8, &format!("--shard {shard}/2 --out {shard}")).expect_code(0);
    }
    let merged = sandbox.glomers("merge 1 2 --store merged").stdout;
    assert_eq!(cells("merged"), cells("store"));
    let json: Value =
        sandbox.glomers("merge 1 2 --format json").stdout.parse().expect("it is JSON");
    assert_eq!(json["strategies"], results["strategies"]);
    assert_eq!(json["strategies"][0]["name"], "points");
    assert!(
        merged.contains("planned faults") && merged.lines().all(|line| ended.stderr.contains(line)),
        "{merged}"
    );
}

#[test]
fn a_test_must_reach_a_server_if_there_is_one() {
    let Some(sandbox) = shop("", "") else { return };
    for (server, code) in [("./shop store", 2), ("sleep 1000", 0)] {
        let file = format!("version = 2\n[host.a]\nrun = '{server}'\n[test]\nrun = 'sleep 0.1'");
        sandbox.write("idle.toml", file);
        sandbox.glomers("sweep idle.toml --seeds 0..2").expect_code(code);
    }
}
