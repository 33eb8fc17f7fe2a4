use std::time::Duration;

use serde_json::json;

use super::*;
use crate::numbered_nodes;

fn read(text: &str) -> Result<Vec<Statement>, Mistake> {
    let statements = parse::statements(text, context())?;
    assert_eq!(context().check(&statements), Ok(()), "{text:?}");
    Ok(statements)
}

fn context() -> Context {
    Context::of_hosts(numbered_nodes(4), vec!["test".into()])
}

/// Parses a script and writes it back in normal form.
#[track_caller]
fn normal(text: &str) -> String {
    let statements = read(text).unwrap_or_else(|error| panic!("{text:?}: {error}"));
    FaultScript::new(statements).to_string().trim_end().to_owned()
}

#[test]
fn every_statement_is_read_and_written_back() {
    for text in [
        "at 2s for 4s cut n1 from n2, n3",
        "at 0s cut n0, n1 from n2, n3",
        "at 1.5s cut n0 to n1 and n1 to n2, n3",
        "at 250ms lose 20%",
        "at 1s lose 70% on n0 to n1 and n2 to n3",
        "at 1s slow n0, n3 by 200ms",
        "at 455.533114ms for 0.000002ms delay n0 to n1 by 1s",
        "at 1s duplicate 10% within 1s",
        "at 1s for 0.25ms reorder 33.3% within 1.000000001s",
        "at 4s kill n2",
        "at 4s for 1s pause n0, n1",
        "at 1s kill nobody",
        "at 1s cut nobody",
        "at 2s n4 joins",
        "at 2s n4 joins\nat 3s kill n4\nat 4s n4 leaves",
        "when n2 receives init n1 leaves",
        "when n4 receives add_member kill n4\nat 2s n4 joins",
        "at 8s heal",
        "when n1 sends append_entries 10 times after 50ms for 1s kill n1",
        "when n2 receives init pause n2",
        r##"when n0 logs "a \"b\"; #c, \\" 2 times kill n0"##,
        r#"when n0 requests "GET users" from n1 2 times reset n0 from n1"#,
        r#"when n1 answers "GET" from n0 for 1s kill n1"#,
        r#"when n0 requests point "EVAL #98d2, SET a" from n1 with retries reset this connection"#,
        "when n0 syncs after 1ms kill n0",
        "at 1s for 0.000002ms lose message 2 from n1 to n0",
        "at 1s delay message 1 from n1 to n0 by 1s",
        "at 1s skew n0, n1 by -200ms\nat 1s skew n0 by +5s",
        "at 1s stall syncs on n0\nat 1s fail syncs on n0, n1",
        "at 1s for 5ms stall n0 at write(wal-*.log) hit 2\nat 1s stall n1 at rename()",
        "at 1s stall n0 at 0x4a3f:0f3a01c2 hit 3 store 2\nat 1s stall n0 at 0x65fe41a0c7",
        "at 1s reset n0\nat 1s reset n0 from n1, n2",
    ] {
        assert_eq!(normal(text), text);
    }
}

#[test]
fn a_script_may_be_written_in_several_ways() {
    for (text, expected) in [
        (
            "at 2 s cut n1 from n2,n3; at 4 s kill n2 ;at 6 s heal",
            "at 2s cut n1 from n2, n3\nat 4s kill n2\nat 6s heal",
        ),
        ("# nothing\n\n   # more\n;;", ""),
        ("at 1min, for 1000 ms, pause all # stop", "at 60s for 1s pause n0, n1, n2, n3"),
        ("at 1s cut n1 from others", "at 1s cut n1 from n0, n2, n3"),
        ("at 1s cut all to n1", "at 1s cut n0, n2, n3 to n1"),
        ("at 1s cut n0 to n1 and n1 to n0", "at 1s cut n0 from n1"),
        ("at 1s lose 0.25", "at 1s lose 25%"),
        ("when n1 sends x 1 time, kill n1, n1", "when n1 sends x kill n1"),
    ] {
        assert_eq!(normal(text), expected, "{text}");
    }
}

#[test]
fn errors_have_a_line_and_a_column() {
    for (text, expected) in [
        (
            "at 1s kill n9",
            "line 1, column 12: expected a node of this run (n0, n1, n2, n3), found \"n9\"",
        ),
        ("at 2s heal\n at 1s heal", "line 2, column 2: 1s is before 2s of line 1"),
        ("at 1s heal; at 1 heal", "line 1, column 16: expected a time with its unit"),
        ("at 1s; heal", "line 1, column 6: the statement ends here, where cut, lose"),
        (
            "kill n1",
            "line 1, column 1: expected `at TIME` or `when NODE sends TYPE`, found \"kill\"",
        ),
        (
            "at 1s explode n1",
            "line 1, column 7: expected cut, lose, slow, delay, hold, duplicate, reorder, kill, \
             pause, skew, stall, fail, reset, deploy, run, `NODE joins`, `NODE leaves` or heal",
        ),
        (
            "at 1s cut n1 n2",
            "line 1, column 14: expected `from` (both directions) or `to` (one direction), found \
             \"n2\"",
        ),
        ("at 1s slow n1 200ms", "line 1, column 15: expected `by`, found \"200ms\""),
        (
            "at 1s lose 120%",
            "line 1, column 12: expected a probability such as 20% or 0.2, found \"120%\"",
        ),
        ("at 1s for 2s heal", "line 1, column 7: `heal` does not have a duration"),
        ("at 1s for 2s n4 joins", "line 1, column 7: joining and leaving do not have a duration"),
        ("at 1s n2 joins", "line 1, column 7: n2 was in this cluster before"),
        ("at 1s n2 leaves\nat 2s n2 joins", "line 2, column 7: n2 was in this cluster before"),
        (
            "at 1s lin-kv joins",
            "line 1, column 7: the node name \"lin-kv\" is the name of a built-in service",
        ),
        (
            "at 1s n4 leaves",
            "line 1, column 7: expected a node of this run (n0, n1, n2, n3), found \"n4\"",
        ),
        ("at 1s kill n1 n2", "line 1, column 15: expected the end of the statement"),
        ("at 1s kill n1,", "line 1, column 15: the statement ends here, where a node of this run"),
        (
            "when n1 says x kill n1",
            "line 1, column 9: expected `sends`, `receives`, `requests`, `answers`, `logs` or \
             `syncs`, found \"says\"",
        ),
        (
            "when n1 sends",
            "line 1, column 14: the statement ends here, where the type of a message",
        ),
        ("when n1 sends x 0 times kill n1", "line 1, column 17: expected a number above 0"),
        ("when n1 logs ready kill n1", "line 1, column 14: expected printable text in double"),
        ("when n1 logs \"ready kill n1", "line 1, column 14: expected printable text in double"),
        ("at 1s for 1s reset n1", "line 1, column 7: `reset` does not have a duration"),
        ("at 1s skew n1 by --1s", "line 1, column 18: expected a time with its unit"),
        ("when n1 sends x 3 kill n1", "line 1, column 19: expected `times`"),
        ("at 1x kill n1", "line 1, column 4: expected a time with its unit"),
        ("at 100000000s kill n1", "line 1, column 4: expected a time of at most a day"),
        ("at 99999999999999999999s kill n1", "line 1, column 4: expected a time of at most a day"),
        (
            "at é kill n1",
            "line 1, column 4: expected a time with its unit, such as 2s or 200ms, found \"é\"",
        ),
    ] {
        let error = read(text).expect_err(text).to_string();
        assert!(error.starts_with(expected), "{text:?}: {error}");
    }
}

#[test]
fn edited_statements_are_checked_like_a_text() {
    type Edit = fn(&mut Vec<Statement>);
    let keep: Edit = |_| {};
    let to_test: Edit = |all| {
        all[0].fault.as_mut().unwrap().replace_hosts(&|host| *host = "test".into());
    };
    let cases: [(&str, Edit, Option<&str>); 8] = [
        ("at 1s kill n0\nat 2s heal", |all| all.reverse(), Some("line 2, column 1: 1s is before")),
        ("at 1s n4 joins\nat 1s kill n4", |all| all.reverse(), Some("found \"n4\"")),
        ("at 1s n4 joins\nwhen n4 syncs heal", |all| all.reverse(), None),
        ("at 1s n4 joins\nwhen n4 syncs heal", |all| _ = all.remove(0), Some("found \"n4\"")),
        ("at 1s kill n0", to_test, Some("of this run (n0, n1, n2, n3), found \"test\"")),
        ("at 1s reset n0", to_test, None),
        ("when test syncs cut n0 from test", keep, None),
        ("at 1s lose message 1 from n0 to lin-kv", keep, None),
    ];
    for (text, edit, expected) in cases {
        let mut statements = read(text).expect(text);
        edit(&mut statements);
        match (context().check(&statements), expected) {
            (Ok(()), None) => {}
            (Err(mistake), Some(expected)) if mistake.to_string().contains(expected) => {}
            (result, _) => panic!("{text:?}: {result:?}"),
        }
    }
}

#[test]
fn a_parsed_script_is_stored_as_it_was_written() {
    let text = "# Everything stops.\nat 1 s kill all";
    let mut plan = Plan::new("echo", 0);
    plan.nemesis_script = Some(FaultScript::from_text(text));
    let expected = Statement::at(Duration::from_secs(1), None, Fault::Kill(plan.nodes.clone()));
    assert_eq!(plan.check_script(), Ok(&[expected][..]));
    assert_eq!(json!(plan)["nemesis_script"], text);

    plan.nodes.pop();
    assert!(plan.check_script().is_err(), "a statement names the removed node");
    assert_eq!(plan.reparse_script(), Ok(()));
}

#[test]
fn a_stored_script_that_no_longer_parses_opens_and_keeps_its_mistake() {
    let mut stored = json!(Plan::new("echo", 0));
    stored["nemesis_script"] = "\nat 1s explode n1".into();
    let mut plan = Plan::deserialize(&stored).expect("it has the keys of a plan");
    assert_eq!(plan.check_script().expect_err("the fault is unknown").line, 2);
    assert_eq!(json!(plan), stored);
}

#[test]
fn no_text_makes_the_reader_panic() {
    let mut random = glomers_node::Random::derive(1, "scripts");
    let pieces = [
        "at",
        "when",
        "1s",
        "0.5",
        "ms",
        "for",
        "cut",
        "from",
        "to",
        "and",
        "n0",
        "n3",
        ",",
        ";",
        "\n",
        "#",
        "kill",
        "heal",
        "joins",
        "leaves",
        "n4",
        "lose",
        "20%",
        "on",
        "sends",
        "logs",
        "\"",
        "\\",
        "skew",
        "reset",
        "run",
        "é",
        "\u{feff}",
        "-1s",
        "99999999999999999999999s",
        "others",
        "all",
        "nobody",
        "within",
        "\t",
    ];
    for _ in 0..20_000 {
        let count = random.below(12);
        let text: Vec<&str> = (0..count).filter_map(|_| random.choose(&pieces).copied()).collect();
        for text in [text.join(" "), text.concat()] {
            if let Ok(statements) = read(&text) {
                let written = FaultScript::new(&statements[..]).to_string();
                assert_eq!(read(&written).as_ref(), Ok(&statements), "{text:?}");
            }
        }
    }
}
