//! `glomers check` as a script sees it: formats, stores and exit statuses.
//!
//! - `recorded`: histories with known verdicts. `broken`: malformed ones. `endless`: checks that
//!   take too long. `layouts`: fields, times and pipes. `keys`: keys and missing values.

mod broken;
mod endless;
mod inference;
mod keys;
mod layouts;
mod recorded;

use std::fs;

use glomers_check::{Validity, Value, edn};

use crate::support::{Sandbox, hostile, program};

/// A directory with these files.
fn with_files(files: &[(&str, &str)]) -> Sandbox {
    let sandbox = Sandbox::new();
    for (name, text) in files {
        sandbox.write(name, text);
    }
    sandbox
}

/// The results of each file, in order.
fn results(sandbox: &Sandbox, line: &str) -> Vec<Value> {
    let ended = sandbox.glomers(format!("check --format edn {line}"));
    assert!(matches!(ended.code, Some(0..=2)), "{:?}\n{}", ended.code, ended.stderr);
    let results = edn::read(&ended.stdout).expect("the results are EDN");
    match results.get("results").and_then(Value::as_map) {
        Some(by_file) => by_file.iter().map(|(_, result)| result.clone()).collect(),
        None => vec![results],
    }
}

fn validity(result: &Value) -> Validity {
    Validity::from_value(result.get("valid?").expect("a verdict")).expect("a validity")
}

const WRITE: &str = "{:type :invoke, :process 0, :f :write, :value 1}\n{:type :ok, :process 0, :f \
    :write, :value 1}\n";
const READ: &str = "{:type :invoke, :process 0, :f :read, :value nil}\n";

fn reads(value: &str) -> String {
    format!("{WRITE}{READ}{{:type :ok, :process 0, :f :read, :value {value}}}\n")
}

#[test]
fn json_and_edn_results_agree() {
    let entries = [
        r#"{"index": 0, "time": 5, "type": "invoke", "process": 0, "f": "txn", "value": [["append", 1, 2], ["r", 1, null]]}"#,
        r#"{"index": 1, "time": 9, "type": "ok", "process": 0, "f": "txn", "value": [["append", 1, 2], ["r", 1, []]]}"#,
    ];
    let lines = entries.join("\n");
    let array = format!("[{}]", entries.join(",\n"));
    let edn = "[{:index 0, :time 5, :type :invoke, :process 0, :f :txn, :value [[:append 1 2] [:r 1 nil]]}
        {:index 1, :time 9, :type :ok, :process 0, :f :txn, :value [[:append 1 2] [:r 1 []]]}]";
    let sandbox =
        with_files(&[("lines.json", &lines), ("array.json", &array), ("history.edn", edn)]);
    let found: Vec<String> = results(&sandbox, "lines.json array.json history.edn")
        .iter()
        .map(|result| result.get("workload").expect("a workload").to_string())
        .collect();
    assert!(found[0].contains(":internal"), "{}", found[0]);
    assert_eq!(found[0], found[1]);
    assert_eq!(found[0], found[2]);
}

#[test]
fn failures_of_json_histories_count_as_they_do_in_edn() {
    let history = format!(
        "{}\n{}\n{}\n{}",
        r#"{"type": "invoke", "process": 0, "f": "write", "value": 1}"#,
        r#"{"type": "ok", "process": 0, "f": "write", "value": 1}"#,
        r#"{"type": "invoke", "process": 0, "f": "read", "value": null}"#,
        r#"{"type": "fail", "process": 0, "f": "read", "value": null, "error": ["key-does-not-exist", "gone"]}"#,
    );
    let sandbox = with_files(&[("history.json", &history)]);
    sandbox.glomers("check history.json").expect_code(1);
    sandbox.glomers("check history.json --compat").expect_code(0);
    sandbox.glomers("check history.json --compat --strict").expect_code(1);
}

#[test]
fn the_worst_verdict_is_the_exit_status_and_each_file_is_reported() {
    let files =
        [("valid.edn", &*reads("1")), ("invalid.edn", &reads("2")), ("unknown.edn", "[{:type")];
    let sandbox = with_files(&files);
    for (files, code, said) in [
        ("valid.edn", 0, &["valid", "checked as  register", ":valid? true"][..]),
        ("invalid.edn", 1, &["invalid.edn: The history is not linearizable: client 0 read 2"]),
        ("unknown.edn", 2, &["line 1", ":valid? :unknown"]),
        ("valid.edn invalid.edn unknown.edn", 1, &["3 histories: 1 valid, 1 invalid, 1 unknown."]),
        ("valid.edn unknown.edn", 2, &[]),
    ] {
        sandbox.glomers(format!("check {files}")).expect_code(code).expect_said(said);
    }
}

#[test]
fn invalid_arguments_exit_with_254_and_a_reason() {
    let sandbox = with_files(&[("history.edn", &reads("1")), ("empty/notes.txt", "")]);
    for (line, hint) in [
        ("missing.edn", "does not exist"),
        ("empty", "history.edn"),
        ("history.edn --checker regster", "cas-register"),
        ("history.edn --consistency-models serialisable", "serializable"),
        ("history.edn --consistency-models serializable,", "quote the list"),
        (
            "history.edn --checker mutex --consistency-models serializable",
            "list-append and rw-register",
        ),
        ("history.edn --version-orders wall-clock", "wfr-keys"),
        ("history.edn --checker mutex --version-orders none", "it is for rw-register"),
    ] {
        sandbox.glomers(format!("check {line}")).expect_code(254).expect_noted(&[hint]);
    }
}

#[test]
fn functions_are_known_by_the_names_that_stores_have_for_them() {
    // A key-value store with this value, and a correct or an incorrect read of it.
    let history = |put: &str, get: &str, value: &str, seen: &str| {
        let entry = |kind: &str, process: u8, f: &str, value: &str| {
            format!(
                "{{\"type\":\"{kind}\",\"process\":{process},\"f\":\"{f}\",\"key\":\"a\",\
                 \"value\":{value}}}\n"
            )
        };
        entry("invoke", 0, put, value)
            + &entry("ok", 0, put, value)
            + &entry("invoke", 1, get, "null")
            + &entry("ok", 1, get, seen)
    };
    for (put, get, value, options) in [
        ("put", "get", "1", ""),
        ("put", "get", "\"x\"", ""),
        ("Set", "GET", "[1,2]", ""),
        ("set", "get", "\"x\"", "--checker register"),
        ("put", "get", "1", "--checker register"),
        ("0", "1", "1", "--functions 0=write,1=read"),
    ] {
        let right = history(put, get, value, value);
        let wrong = history(put, get, value, &value.replace(['1', 'x'], "7"));
        let sandbox = with_files(&[("right.json", &right), ("wrong.json", &wrong)]);
        let results = results(&sandbox, &format!("right.json wrong.json {options}"));
        let verdicts: Vec<Validity> = results.iter().map(validity).collect();
        assert_eq!(verdicts, [Validity::Valid, Validity::Invalid], "{put} {get} {value} {options}");
    }
    // A file whose lines are not in the order of their times is read twice.
    let entry = |kind: &str, f: &str, time: u8| {
        format!("{{:type {kind}, :process {time}, :f {f}, :value 1, :time {time}000000}}\n")
    };
    let late = entry(":invoke", ":1", 5)
        + &entry(":ok", ":1", 5)
        + &entry(":invoke", ":0", 1)
        + &entry(":ok", ":0", 1);
    let sandbox =
        with_files(&[("late.edn", &late), ("h.json", &history("put", "get", "1", "\"1\""))]);
    sandbox.glomers("check late.edn --functions 0=write,1=read").expect_code(0);
    sandbox.glomers("check h.json").expect_said(&[
        "differ in type",
        "get was read as read, put was read as write (see --functions)",
    ]);
}

#[test]
fn the_results_of_increments_are_reported_as_ignored() {
    // Both increments return 1, which no counter would.
    let lines = r#"{"client": 0, "op": "incr", "input": 1, "output": 1, "start": 1, "end": 2}
        {"client": 0, "op": "incr", "input": 1, "output": 1, "start": 3, "end": 4}
        {"client": 0, "op": "get", "output": 2, "start": 5, "end": 6}"#;
    let ended = with_files(&[("h.jsonl", lines)]).glomers("check h.jsonl --checker counter");
    ended.expect_code(0).expect_said(&["values that adds return are ignored"]);
}

#[test]
fn a_counter_is_recognized_and_can_be_judged_by_all_reads() {
    let lines = r#"{"client": 0, "op": "increment", "value": 1, "start": 1, "end": 2}
        {"client": 1, "op": "get", "value": 2, "start": 3, "end": 4}"#;
    let sandbox = with_files(&[("h.jsonl", lines)]);
    sandbox
        .glomers("check h.jsonl")
        .expect_code(2)
        .expect_said(&["pn-counter", "--checker counter"]);
    sandbox.glomers("check h.jsonl --checker counter").expect_code(1);
}

#[test]
fn findings_lead_back_to_the_lines_and_clients_of_the_file() {
    let lines = r#"{"client": "alice", "op": "write", "value": 1, "start": 1, "end": 2}
        {"client": "bob", "op": "read", "value": 7, "start": 3, "end": 4}"#;
    let sandbox = with_files(&[("h.jsonl", lines)]);
    sandbox.glomers("check h.jsonl").expect_code(1).expect_said(&[
        "In the file: lines 1, 2.",
        "client bob read 7 after client alice wrote 1.",
    ]);
}

#[test]
fn the_folder_of_a_jepsen_test_is_checked_and_listed_and_has_no_messages_to_explain() {
    let test = "store/etcd register/20240516T141530.000Z";
    let history = "{:type :invoke, :f :write, :value [0 3], :process 0, :time 10, :index 0}
        {:type :ok, :f :write, :value [0 3], :process 0, :time 12, :index 1}
        {:type :info, :f :start, :value nil, :process :nemesis, :time 13, :index 2}
        {:type :invoke, :f :read, :value [0 nil], :process 1, :time 20, :index 3}
        {:type :ok, :f :read, :value [0 3], :process 1, :time 22, :index 4}";
    let log = "2024-05-16 14:15:31,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: \
        0\t:invoke\t:write\t[0 3]\n";
    let sandbox = with_files(&[
        (&format!("{test}/history.edn"), history),
        (&format!("{test}/results.edn"), "{:workload {:valid? true}, :valid? true}"),
        (&format!("{test}/jepsen.log"), log),
        (&format!("{test}/test.jepsen"), "JEPSEN\0\0\0\x01"),
    ]);
    let about_it = |command: &str| sandbox.run(sandbox.command(command).arg(test));
    about_it("check").expect_code(0).expect_said(&["register of each key"]);
    about_it("why").expect_code(254).expect_noted(&["another tool recorded it"]);
    let listed = sandbox.glomers("store list");
    listed.expect_code(0).expect_said(&["etcd register/20240516T141530.000Z", "valid"]);
}

#[test]
fn junit_has_a_test_for_each_history() {
    let files = [("valid.edn", &*reads("1")), ("invalid.edn", &reads("2")), ("cut.edn", "[")];
    let ended = with_files(&files).glomers("check valid.edn invalid.edn cut.edn --format junit");
    ended.expect_code(1);
    insta::assert_snapshot!(ended.stdout, @r#"
    <?xml version="1.0" encoding="UTF-8"?>
    <testsuites name="glomers" tests="3" skipped="0" failures="1" errors="1">
        <testsuite name="glomers check" tests="3" skipped="0" errors="1" failures="1">
            <testcase name="valid.edn" classname="register"/>
            <testcase name="invalid.edn" classname="register">
                <failure message="The history is not linearizable: client 0 read 2 after client 0 wrote 1. The checker (register) was guessed." type="invalid">The history is not linearizable: client 0 read 2 after client 0 wrote 1.
    In the history: indices 0, 1, 2, 3.</failure>
            </testcase>
            <testcase name="cut.edn" classname="unknown">
                <error message="The history is truncated: the list of entries that begins on line 1 is not closed" type="unknown">The history is truncated: the list of entries that begins on line 1 is not closed</error>
            </testcase>
        </testsuite>
    </testsuites>
    "#);
}

#[test]
fn a_run_is_checked_from_its_directory_and_from_its_journal_alone() {
    let sandbox = Sandbox::new();
    let echo = program("echo");
    sandbox
        .glomers(format!("test -w echo --bin {echo} --node-count 1 --time-limit 1 --seed 42"))
        .expect_code(0);
    let is_read = || {
        let said = ["echo", "from run.json", "seed        42"];
        sandbox.glomers("check store/current").expect_code(0).expect_said(&said);
    };
    is_read();
    let manifest = sandbox.read("run.json");
    for (status, reason) in
        [("running", "was killed"), ("interrupted", "was interrupted"), ("error", "ended early")]
    {
        let mut run: serde_json::Value = serde_json::from_str(&manifest).expect("JSON");
        run["status"] = status.into();
        sandbox.write("store/current/run.json", run.to_string());
        for path in ["store/current", "store/current/history.edn"] {
            sandbox.glomers(format!("check {path}")).expect_code(2).expect_said(&[reason]);
        }
    }
    sandbox.write("run.otlp", sandbox.glomers("export store/current --to otlp").stdout);
    sandbox.glomers("check --otlp run.otlp").expect_code(2).expect_said(&["did not finish"]);
    sandbox.write("store/current/run.json", manifest);
    // A journal of a later version: the version number follows a four-letter magic.
    let journal = fs::read(sandbox.run_directory().join("run.journal")).expect("there");
    let mut later = journal.clone();
    later[4] = 99;
    sandbox.write("store/current/run.journal", later);
    is_read();
    sandbox.write("store/current/run.journal", &journal);
    fs::remove_file(sandbox.run_directory().join("history.edn")).expect("there");
    is_read();
    sandbox.write("store/current/run.journal", &journal[..journal.len() / 2]);
    sandbox.glomers("check store/current").expect_code(2).expect_said(&["journal"]);
}

#[test]
fn protocol_violations_count_as_they_did_in_the_run() {
    let sandbox = Sandbox::new();
    sandbox.glomers(hostile("log-to-stdout", "")).expect_code(1);
    sandbox.glomers("check store/current").expect_code(1).expect_said(&["n0"]);
    sandbox.glomers("check store/current --compat").expect_code(0);
}

#[test]
fn a_history_may_come_from_standard_input() {
    let sandbox = Sandbox::new();
    let history = fs::File::open(sandbox.write("history.edn", reads("2"))).expect("there");
    let ended = sandbox.run(sandbox.command("check -").stdin(history));
    ended.expect_code(1).expect_said(&["client 0 read 2"]);
}

#[test]
fn the_order_of_versions_is_inferred_as_asked() {
    let transaction = |process: u64, value: &str| {
        let entry = |kind: &str| {
            format!("{{:type :{kind}, :process {process}, :f :txn, :value {value}}}\n")
        };
        entry("invoke") + &entry("ok")
    };
    // A process goes back to an older version.
    let back = [
        transaction(0, "[[:w :x 1]]"),
        transaction(0, "[[:w :x 2]]"),
        transaction(0, "[[:r :x 1]]"),
    ];
    let sandbox = with_files(&[("back.edn", &back.concat())]);
    let check = "check back.edn --checker rw-register --consistency-models read-committed";
    sandbox.glomers(check).expect_code(0);
    // A list with spaces is one argument.
    let milder = sandbox
        .run(sandbox.command(check).args(["--consistency-models", "read-committed , read-atomic"]));
    milder.expect_code(0);
    let sequential = sandbox.glomers(format!("{check} --version-orders wfr-keys,sequential-keys"));
    sequential.expect_code(1).expect_said(&["cyclic-versions"]);
}

#[test]
fn help_lists_every_checker() {
    let names: Vec<&str> = glomers_check::registry::ALL.iter().map(|entry| entry.name).collect();
    Sandbox::new().glomers("check --help").expect_code(0).expect_said(&names);
}
