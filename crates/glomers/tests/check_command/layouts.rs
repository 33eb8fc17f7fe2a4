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

/// The lines of a JSON file, from the fields of each record.
fn records(fields: &[&str]) -> String {
    fields.iter().map(|fields| format!("{{{fields}}}\n")).collect()
}

#[test]
fn a_return_at_infinity_is_a_timeout() {
    let infinite = [
        "9223372036854775807",
        "18446744073709551615",
        "9007199254740991",
        "2147483647",
        "999999999999",
        "1e308",
        "\"inf\"",
    ];
    for (time, code) in infinite.map(|time| (time, 0)).into_iter().chain([("3000000000", 1)]) {
        let history = records(&[
            r#""client":0,"op":"write","value":1,"call":0.1,"return":0.2"#,
            &format!(r#""client":1,"op":"read","value":null,"call":0.3,"return":{time}"#),
            r#""client":0,"op":"read","value":1,"call":0.5,"return":0.6"#,
        ]);
        with_files(&[("h", &history)])
            .glomers("check h")
            .expect_code(code)
            .expect_said(&["times in s"]);
    }
}

#[test]
fn a_return_has_the_function_of_its_call_and_the_outcome_of_its_fields() {
    for (call, end) in
        [(r#""call""#, r#""return""#), (r#""Request""#, r#""Response""#), ("false", "true")]
    {
        for (outcome, code) in
            [(r#""error":"""#, 1), (r#""error":"EOF""#, 0), (r#""status":503"#, 0)]
        {
            let history = records(&[
                &format!(r#""type":{call},"client":0,"op":"write","value":1"#),
                &format!(r#""type":{end},"client":0,"value":0,{outcome}"#),
                &format!(r#""type":{call},"client":1,"op":"read""#),
                &format!(r#""type":{end},"client":1,"value":null"#),
            ]);
            with_files(&[("h", &history)]).glomers("check h").expect_code(code);
        }
    }
}

#[test]
fn the_suggested_option_fixes_the_file() {
    // A change to a history with a stale read, the suggested option, and the field for NAME.
    for (from, to, suggested, name) in [
        ("\"op\"", "\"verb\"", "--fields function=NAME", "verb"),
        ("\"return\"", "\"t1\"", "--fields duration=NAME", "t1"),
        ("\"value\"", "\"data\"", "--fields value=NAME", "data"),
        ("{", r#"{"status":"leader","#, "--fields ignore=status", ""),
        ("{", r#"{"error":"OK","#, "--fields outcome=error", ""),
        ("{", r#"{"timeout":1,"#, "--fields ignore=timeout", ""),
    ] {
        let history = records(&[
            r#""client":0,"op":"write","value":1,"call":1,"return":2"#,
            r#""client":1,"op":"read","value":null,"call":8,"return":9"#,
        ]);
        let sandbox = with_files(&[("h", &history.replace(from, to))]);
        let refusal = sandbox.glomers("check h").expect_code(2).stdout.clone();
        assert!(refusal.contains(suggested), "{refusal}");
        let option = suggested.replace("NAME", name);
        sandbox.glomers(format!("check h {option}")).expect_code(1);
    }
}

#[test]
fn clients_keep_their_names_after_a_timeout() {
    let whole = "client,op,value,call,return\nann,write,1,1,2\nbob,write,2,3,\nbob,read,,5,6\n";
    let entries = "client,type,op,value\nann,invoke,write,1\nann,ok,write,1\nbob,invoke,write,2\n\
        bob,info,write,2\nbob,invoke,read,\nbob,ok,read,\n";
    for history in [whole, entries] {
        for name in ["bob", "7"] {
            let sentence = format!("client {name} found no value after client ann wrote 1.");
            with_files(&[("h", &history.replace("bob", name))])
                .glomers("check h")
                .expect_said(&[&sentence]);
        }
    }
}

#[test]
fn a_cas_may_list_its_key_with_both_values() {
    let history = "client,op,value,output,call,return\n0,write,[9 1],,1,2\n0,cas,[9 1 2],,3,4\n\
        0,read,[9 nil],[9 1],5,6\n";
    with_files(&[("h", history)]).glomers("check h").expect_code(1).expect_said(&["Key 9"]);
}

#[test]
fn a_first_read_of_zero_suggests_an_initial_value() {
    let sandbox =
        with_files(&[("h", "client,op,value,call,return\n0,read,0,1,2\n0,write,0,3,4\n")]);
    sandbox.glomers("check h").expect_code(2).expect_said(&["`--initial 0`"]);
    sandbox.glomers("check h --checker cas-register").expect_said(&["add --initial 0"]);
    sandbox.glomers("check h --initial 0").expect_code(0);
}
