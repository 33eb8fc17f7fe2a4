//! The search of a challenge, and the order of its steps.

use std::fs;
use std::process::Command;

use nix::sys::signal::Signal;

use super::{can_try, compile_with_libraries, new_project};
use crate::support::{Sandbox, eventually, has_virtual_time, program, send};

/// Writes a starter with a mistake in one file, and returns the path of that file.
fn plant(sandbox: &Sandbox, challenge: &str, file: &str, right: &str, wrong: &str) -> String {
    let extension = file.rsplit('.').next().expect("the name has a last part");
    let language = if extension == "py" { "python" } else { extension };
    let path = new_project(sandbox, language, challenge).join(file);
    let text = fs::read_to_string(&path).expect("the project has the file");
    assert!(text.contains(right));
    fs::write(&path, text.replace(right, wrong)).expect("it is writable");
    path.display().to_string()
}

#[test]
fn a_bundled_node_passes_a_search_that_has_stalls() {
    let ended = Sandbox::new().glomers("challenge 3a --virtual --seed 1");
    ended.expect_code(0).expect_said(&["overlapping requests", "challenge 3a passed."]);
}

#[test]
#[ignore = "full: needs Python"]
fn a_mistake_that_passes_the_official_test_fails_the_challenge() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let write = r#""type": "write", "key": node.id, "value": change["to"]"#;
    let node = plant(&sandbox, "4", "g_counter.py", r#""type": "cas", **change"#, write);
    let said = "Challenge 4 fails with overlapping requests.";
    let ended = sandbox.glomers(format!("challenge 4 {node} --virtual --seed 1"));
    ended.expect_code(1).expect_said(&[said]);
    sandbox.glomers("why").expect_said(&["the acknowledged adds sum to"]);
    sandbox.glomers("replay store/latest").expect_code(1);
    sandbox.glomers("challenge 4 --explain").expect_said(&["result   failed"]);
    sandbox.glomers(format!("test 4 {node} --virtual --seed 1")).expect_code(0);
}

#[test]
#[ignore = "needs Python"]
fn the_last_line_names_the_tested_condition_instead_of_the_stage() {
    let Some(sandbox) = can_try("python3", "--version").then(Sandbox::new) else { return };
    // Only the stage of overlapping requests has enough clients for this mistake.
    let fence = r#"await node.rpc("seq-kv", {"type": "write""#;
    let wrong = format!("if len(__import__('asyncio').all_tasks()) < 3:\n        {fence}");
    let node = plant(&sandbox, "4", "g_counter.py", fence, &wrong);
    let ended = sandbox.glomers(format!("challenge 4 {node} --virtual --seed 1"));
    ended.expect_code(1).expect_said(&["Challenge 4 fails with stale reads of seq-kv."]);
    assert!(sandbox.read("run.json").contains("4n"));
}

#[test]
#[ignore = "full: needs Python"]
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

#[test]
#[ignore = "full: needs Python"]
fn a_write_that_is_retried_after_a_timeout_fails_with_late_replies() {
    let Some(sandbox) = can_try("python3", "--version").then(Sandbox::new) else { return };
    let retries = "not in (PRECONDITION_FAILED, 0)";
    let node = plant(&sandbox, "4", "g_counter.py", "!= PRECONDITION_FAILED", retries);
    let ended = sandbox.glomers(format!("challenge 4 {node} --virtual --seed 1"));
    ended.expect_code(1).expect_said(&["acknowledged adds sum to", "fails with late replies."]);
    ended.expect_said(&["reply delayed by"]);
}

#[test]
#[ignore = "full: needs Go"]
fn an_unlocked_read_of_a_map_is_reported_with_the_lines_of_the_read_and_the_write() {
    let Some(sandbox) = can_try("go", "version").then(Sandbox::new) else { return };
    let read = "\t\tfor message := range known {";
    let wrong = format!("mutex := new(sync.Mutex); mutex.Lock()\n{read}");
    let source = plant(&sandbox, "3b", "main.go", &format!("mutex.Lock()\n{read}"), &wrong);
    if !compile_with_libraries(&sandbox.path().join("go-3b"), "go build -o node .") {
        return;
    }
    let text = fs::read_to_string(source).expect("it is there");
    let lines = |code: &str| {
        let found = text.lines().zip(1..).filter(|(line, _)| line.contains(code));
        Vec::from_iter(found.map(|(_, number)| format!("main.go:{number}")))
    };
    let ended = sandbox.glomers("challenge 3b go-3b/node --virtual --seed 1");
    ended.expect_code(1).expect_said(&["concurrent map iteration and map write", &lines(read)[0]]);
    let stall = ended.stdout.lines().find(|line| line.starts_with("While a thread of"));
    let is_at = |write: &String| stall.is_some_and(|stall| stall.contains(write));
    assert!(lines("] = true").iter().any(is_at), "{}", ended.stdout);
    sandbox.glomers("replay store/latest/shrunk.txt").expect_code(1);
}

/// The sites in generated code differ with the JVM, so this allows more seeds than a challenge has.
#[test]
#[ignore = "full: needs Java"]
fn stalls_reach_the_gap_between_contains_key_and_put() {
    let Some(sandbox) = can_try("javac", "--version").then(Sandbox::new) else { return };
    let right = "synchronized (this) {\n            List<Object> log = logs.computeIfAbsent(";
    let wrong = format!("if (!logs.containsKey(key)) logs.put(key, new ArrayList<>());\n{right}");
    let source = plant(&sandbox, "5a", "Kafka.java", right, &wrong);
    let text = fs::read_to_string(&source).expect("it is there");
    let concurrent = "logs = new java.util.concurrent.Concurrent";
    fs::write(source, text.replace("logs = new ", concurrent)).expect("it is writable");
    super::make(&sandbox, &sandbox.path().join("java-5a"), "build").expect_code(0);
    let sweep = "sweep -w kafka --bin java-5a/node.sh --node-count 1 --strategy stalls \
        --seeds 0..40 --stop-at-first";
    sandbox.glomers(sweep).expect_code(1).expect_said(&["offset 0"]);
}

/// Compiles `waits.c` to `./node`.
fn waiting_node() -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes/waits.c");
    let mut compile = Command::new("cc");
    compile.args(["-g", "-pthread", "-o", "node", source]).current_dir(sandbox.path());
    sandbox.run(&mut compile).expect_code(0);
    Some(sandbox)
}

#[test]
#[ignore = "takes long"]
fn a_deadlock_is_described_and_located_with_any_number_of_jobs() {
    let Some(sandbox) = waiting_node() else { return };
    let [one, three] = [1, 3].map(|jobs| {
        // Otherwise the second search would begin with the failed seed.
        let _ = fs::remove_dir_all(sandbox.store());
        let line = format!("challenge 3a ./node --virtual --seed 1 --jobs {jobs} -- deadlock");
        let ended = sandbox.glomers(line);
        ended.expect_code(1).expect_said(&["While a thread of n0", "(waits.c:", "a deadlock"]);
        ended.expect_noted(&["Analysis invalid!", "Shrinking this run."]);
        ended.stdout
    });
    assert_eq!(one, three);
    assert!(!one.contains("more fault") && !one.contains("never served"), "{one}");
}

#[test]
fn a_node_that_is_wrong_from_the_start_fails_a_short_test() {
    let Some(sandbox) = waiting_node() else { return };
    let ended = sandbox.glomers("challenge 3a ./node --virtual --seed 1 -- forgets");
    ended.expect_code(1).expect_said(&["but with --time-limit 1", "lost values"]);
    sandbox.glomers("challenge 3a --explain").expect_said(&["result   failed"]);
}

#[test]
fn a_missing_handler_fails_under_a_light_load() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let ended = sandbox.glomers(format!("challenge 2 {} --virtual --seed 1", program("echo")));
    ended.expect_code(1).expect_said(&["`generate`", "but with --rate 10"]);
}

#[test]
#[ignore = "takes long"]
fn the_failed_seed_runs_first_and_is_not_blamed_for_a_new_mistake() {
    let Some(sandbox) = waiting_node() else { return };
    let challenge = |mode: &str| {
        let node = sandbox.path().join("node");
        sandbox.write_program("edited", &format!("#!/bin/sh\nexec {} {mode}\n", node.display()));
        sandbox.glomers("challenge 3a ./edited --virtual --seed 1 --verbose")
    };
    for runs_short_test in [true, false] {
        let ended = challenge("deadlock");
        ended.expect_code(1).expect_said(&["Challenge 3a fails with stalled threads."]);
        assert_eq!(ended.stdout.contains(" --time-limit 1 "), runs_short_test, "{}", ended.stdout);
    }
    challenge("forgets").expect_code(1).expect_said(&["but with --time-limit 1"]);
}

#[test]
#[ignore = "takes long"]
fn a_slow_node_passes_and_its_inconclusive_runs_are_listed() {
    let Some(sandbox) = waiting_node() else { return };
    let ended = sandbox.glomers("challenge 3a ./node --virtual --seed 1 -- warms-up");
    ended.expect_code(0).expect_said(&["inconclusive: 1 run with overlapping requests"]);
    sandbox.glomers("challenge 3a --explain").expect_said(&["result   solved"]);
}

#[test]
#[ignore = "takes long"]
fn a_node_gets_stalls_even_if_its_second_thread_rarely_runs() {
    let Some(sandbox) = waiting_node() else { return };
    for (mode, has_stalls) in [("serial", false), ("sleeps", true)] {
        let ended = sandbox.glomers(format!("challenge 3a ./node --virtual --seed 1 -- {mode}"));
        let words = Vec::from_iter(ended.expect_code(0).stdout.split_whitespace()).join(" ");
        assert_eq!(words.contains("8 runs with stalled threads"), has_stalls, "{words}");
    }
}

#[test]
#[ignore = "full: takes long"]
fn a_node_that_polls_gets_only_a_part_of_the_search_and_is_told_so() {
    let Some(sandbox) = waiting_node() else { return };
    let challenge = |mode| sandbox.glomers(format!("challenge 3a ./node --virtual -- {mode}"));
    let whole = "1 run with overlapping requests, and 8 runs with stalled threads.";
    let ended = challenge("correct");
    assert!(!ended.expect_code(0).expect_said(&[whole]).stdout.contains("skipped"));

    let ended = challenge("polls");
    ended.expect_code(0).expect_said(&["also passes 1 run", "the search's budget"]);
    let last_line = ended.stdout.lines().next_back().unwrap_or_default();
    assert!(last_line.contains("of the search's 9 runs were skipped"), "{last_line}");
    let command = &last_line[last_line.find("challenge 3a --full").expect("it has a command")..];
    sandbox.glomers(command.replace("--full", "--full --virtual")).expect_said(&[whole]);
}

#[test]
#[ignore = "takes long"]
fn an_interrupted_search_still_reports_the_official_test() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    // Once the official run is stored, the node is busy until the signal arrives.
    let (latest, searching) = (sandbox.store().join("latest"), sandbox.path().join("searching"));
    let script = format!(
        "#!/bin/sh\nwhile [ -e {} ]; do : > {}; done\nexec {}\n",
        latest.display(),
        searching.display(),
        program("lin-kv")
    );
    sandbox.write_program("node", &script);
    let child =
        sandbox.command("challenge 7a ./node --virtual --seed 1").spawn().expect("it starts");
    assert!(eventually(|| searching.exists()));
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130).expect_said(&["passes the official test", "interrupted"]);
}
