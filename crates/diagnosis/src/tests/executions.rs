//! The stack at the step with which a test program fails.

use glomers_check::FindingKind;
use glomers_launcher::FailureStack;
use glomers_trace::rows::{Row, RowKind, microseconds};
use glomers_workloads::test_program::completion::failures_entry;
use glomers_world::Frame;

use super::*;

/// The line of the last step, in the trail of a finding about an execution in which the cases `a`
/// and `b` have failed. Each stack has its case, its message, its line, and how many milliseconds
/// before the launcher's reply it was logged.
fn failing_line(sentence: &str, stacks: &[(Option<&str>, &str, u32, i64)]) -> Option<u32> {
    let mut script = Script::new();
    let index = script.invoke("n0", json!({ "type": "run" }));
    let reported_us = microseconds(script.now);
    script.pass("n0", "c0", &json!({ "type": "error", "in_reply_to": index }));

    let failures = [("a", "reset"), ("b", "got 2")];
    let mut completion = Operation::invoke(0, "run", ()).completed(OperationKind::Fail, ());
    completion.error = edn::read(r#"[:abort "exited with status 1: no\nlast line"]"#).ok();
    completion.extra.push(failures_entry(failures.into_iter()));
    let end = script.record(completion, None);

    let mut rows = stacks.iter().map(|&(case, message, line, before_ms)| {
        let frames = vec![Frame { file: "a_test.go".to_owned(), line, function: None }];
        let text = FailureStack::new(case, message, frames).to_string();
        Row {
            time_us: Some(reported_us - 1_000 * before_ms),
            sequence: 0,
            ..Row::new(RowKind::Log, Some("n0".into()), text)
        }
    });
    let mut trail = script.explain(&Finding::of(FindingKind::TestFailed, sentence, [index, end]));
    trail.add_rows(&mut rows);
    Some(trail.steps.last()?.frames.first()?.line)
}

#[test]
fn the_stack_is_that_of_the_failure_that_the_finding_quotes() {
    let stacks = [
        (Some("a"), "reset", 1, 0),
        (Some("b"), "got 2", 2, 0),
        (None, "exited with status 1: no", 3, 0),
    ];
    for (sentence, expected) in [
        ("The test failed in a: reset", Some(1)),
        ("The test failed in b: got 2", Some(2)),
        ("The test exited with status 1: no\nlast line", Some(3)),
        ("The test did not notice that POST /pay takes effect twice.", None),
    ] {
        assert_eq!(failing_line(sentence, &stacks), expected, "{sentence}");
    }
}

#[test]
fn a_stack_of_an_earlier_execution_or_an_ambiguous_one_is_omitted() {
    let sentence = "The test failed in b: got 2";
    assert_eq!(failing_line(sentence, &[(Some("b"), "got 2", 2, 1)]), None);
    let twins = [(Some("b"), "got 2", 2, 0), (Some("b"), "got 2", 7, 0)];
    assert_eq!(failing_line(sentence, &twins), None);
}
