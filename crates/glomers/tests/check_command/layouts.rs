//! The layout of a file: how it is reported and overridden, also for pipes.

use std::io::Write;
use std::process::Stdio;

use super::{results, with_files};
use crate::support::Sandbox;

#[test]
fn the_layout_is_reported_and_can_be_overridden() {
    let stale = r#"{"client":0,"op":"write","data":1,"start":10,"duration_ms":5,"host":"a"}
        {"client":1,"op":"read","data":null,"start":60,"duration_ms":5,"host":"b"}"#;
    let sandbox = with_files(&[("h.jsonl", stale)]);
    sandbox.glomers("check h.jsonl").expect_code(2).expect_said(&["ignored fields: data, host"]);
    let line = "h.jsonl --fields value=data,ignore=host";
    sandbox.glomers(format!("check {line}")).expect_code(2).expect_said(&["Two layouts fit"]);
    sandbox.glomers(format!("check {line} --time-unit ms")).expect_code(1).expect_said(&[
        "layout      process=client, function=op, value=data, call=start, duration=duration_ms; \
         times in ms; ignored: host",
    ]);
    let result = &results(&sandbox, &format!("{line} --time-unit us"))[0];
    let part = |key| result.get("layout").and_then(|layout| layout.get(key)).expect("a layout");
    assert_eq!(part("time-unit").as_str(), Some("us and ms"));
    assert_eq!(part("ignored").to_string(), r#"["host"]"#);
    sandbox.glomers("check h.jsonl --fields vlaue=data").expect_code(254).expect_noted(&["value"]);
}

#[test]
fn a_pipe_has_the_verdict_of_a_file() {
    // It is read twice, because its lines are not in the order of their times.
    let history = include_str!("../histories/at-end-milliseconds.jsonl");
    let sandbox = Sandbox::new();
    for (path, code) in [("-", 0), ("/dev/stdin", 0), ("- --order lines", 1)] {
        let mut command = sandbox.command(format!("check {path}"));
        let mut child = command.stdin(Stdio::piped()).spawn().expect("the workbench starts");
        child.stdin.take().expect("a pipe").write_all(history.as_bytes()).expect("it is read");
        sandbox.wait(child).expect_code(code);
    }
}

#[test]
fn equal_times_keep_sessions_but_do_not_order_different_clients() {
    // At time 5, both clients complete an operation and begin the next.
    let table = |values: [&str; 4]| {
        let times = ["0,1,5", "1,1,5", "0,5,9", "1,5,9"];
        let rows = times.iter().zip(values).map(|(times, value)| format!("{times},{value}\n"));
        "client,call,return,op,value\n".to_owned() + &rows.collect::<String>()
    };
    let sandbox = with_files(&[
        ("first.csv", &table(["write,1", "read,", "read,1", "read,"])),
        ("second.csv", &table(["read,", "write,1", "read,", "read,1"])),
        (
            "causal.csv",
            &table(["txn,[[:w 1 1]]", "txn,[[:w 2 1]]", "txn,[[:r 1 nil]]", "txn,[[:r 2 1]]"]),
        ),
    ]);
    sandbox.glomers("check first.csv second.csv").expect_code(0);
    sandbox.glomers("check causal.csv --checker causal").expect_code(1);
}
