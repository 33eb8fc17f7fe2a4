use super::*;

const PLAN: &str = r#"plan {"workload":"g-set","nodes":["n0","n1"],"concurrency":4,"rate_hz":5.0,"time_limit":{"secs":60,"nanos":0},"latency":{"mean_ms":0.0,"distribution":"constant"},"nemesis":[],"nemesis_interval":{"secs":10,"nanos":0},"nemesis_delay":{"secs":0,"nanos":0},"nemesis_kill_storage":"kept","availability":"none","recovery":{"secs":10,"nanos":0},"fail_fast":false,"expectations":[],"settings":{},"seed":7,"revision":9}"#;

#[test]
fn a_replay_is_read_as_it_was_written() {
    let text = format!(
        "{PLAN}\nwhen n1 sends add 2 times kill n0\nat 0s client 0 add 3\nat 500ms for 2s cut n0 \
         from n1\nat 1s client 3 read nil {{:a 1}}\n"
    );
    let replay: Replay = text.parse().unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(replay.to_string(), text);
    assert_eq!(replay.to_text("Two\nlines."), format!("# Two\n# lines.\n{text}"));
    assert_eq!(replay.to_text("Two\nlines.").parse(), Ok(replay));
    let numbered = |format: u32| format!("format {format}\n{text}").parse::<Replay>();
    assert_eq!(numbered(1).unwrap().to_string(), text);
    let error = numbered(3).unwrap_err().to_string();
    assert!(
        error.starts_with("the replay has format 3, and this program reads formats up to 2"),
        "{error}"
    );
}

#[test]
fn a_replay_of_an_earlier_revision_gets_the_current_one() {
    let current: Replay = PLAN.parse().unwrap();
    let earlier: Replay = PLAN.replace(r#","revision":9"#, "").parse().unwrap();
    assert_eq!(earlier, current);
    assert!(earlier.is_outdated() && !current.is_outdated());
}

#[test]
fn delays_are_lines_of_their_own() {
    let plan = PLAN.replace("\"nemesis\":", "\"delays\":[],\"nemesis\":");
    for lines in ["at 0s client 0 add 3\nat 1ms n0 to n1 takes 20ms\n", ""] {
        let text = format!("{plan}\n{lines}");
        let replay: Replay = text.parse().unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(replay.to_string(), text);
        assert_eq!(
            replay.plan().delays.as_ref().map(Vec::len),
            Some(lines.lines().count().saturating_sub(1))
        );
    }
}

#[test]
fn what_is_wrong_is_named_with_its_line() {
    for (text, expected) in [
        ("at 0s client 0 add 3".to_owned(), "there is no line `plan {…}`"),
        (format!("{PLAN}\n{PLAN}"), "line 2: a second plan"),
        (format!("{PLAN}\nsearch {{\"seeds\":1,\"failure\":[]}}"), "line 2: a search needs"),
        (
            format!("{PLAN}\n{}", PLAN.replace("plan", "origin").replace("g-set", "meteor")),
            "line 2: there is no workload",
        ),
        ("plan {}".to_owned(), "line 1: the plan can't be read: missing field `workload`"),
        (
            format!("{PLAN}\n\nat 0s client x add 3"),
            "line 3: expected the number of a client, found \"x\"",
        ),
        (
            format!("{PLAN}\nat 0s client 0 add 3\nat 1s kill n7"),
            "the fault script, line 3, column 12: expected a node",
        ),
        (
            format!("{PLAN}\nat 0s client 0 add 3\n\nat 1s client 0 delete 3"),
            "line 4: g-set has no operation `delete 3`. Write `add VALUE` with any JSON value, or \
             `read nil`.",
        ),
        (PLAN.replace("g-set", "meteor"), "there is no workload \"meteor\""),
    ] {
        let error = text.parse::<Replay>().expect_err(expected).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_replay_keeps_its_architecture() {
    let text = format!("format 2\n{PLAN}\narchitecture aarch64\n");
    let replay: Replay = text.parse().unwrap();
    assert_eq!(replay.with_seed(1).architecture(), Some("aarch64"));
    assert_eq!(replay.to_text(""), text);
    let twice = format!("{text}architecture x86_64\n").parse::<Replay>();
    assert!(matches!(twice, Err(ReplayError::Line { line: 4, .. })), "{twice:?}");
}
