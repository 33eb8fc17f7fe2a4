use glomers_workbench::internal::CaseReport;

use super::*;

/// Each line arrives a second after the one before.
fn printed(output: &str) -> Vec<CaseReport> {
    let mut printed = Printed::default();
    for line in output.lines() {
        printed.now_us += 1_000_000;
        printed.read(line);
    }
    printed.finish()
}

fn summary(cases: &[CaseReport]) -> Vec<String> {
    let line = |it: &CaseReport| format!("{} = {}", it.name, it.failure.as_deref().unwrap_or("ok"));
    cases.iter().map(line).collect()
}

#[test]
fn tap_is_read_as_mocha_and_node_print_it() {
    let mocha = "noise\nok 1 a b\r\nnot ok 2 c\n  differ:\n  \n  2 !== 1\n  Error: differ:\n  \n  \
        2 !== 1\n      at a (a.js:1)\nok 3 d # SKIP -\n# tests 3\n1..3";
    assert_eq!(summary(&printed(mocha)), ["a b = ok", "c = Error: differ: 2 !== 1"]);
    assert_eq!(printed(mocha)[1].span_us, (2_000_000, 3_000_000));
    let node = "TAP version 13\n# Subtest: all\n    not ok 1 - a \\#1\n      ---\n      \
        error: |-\n        2 !== 1\n      code: 'x'\n      ...\n    not ok 2 - b # TODO\n    \
        1..2\nnot ok 1 - all\nnot ok 2\n# broken\n1..2";
    assert_eq!(summary(&printed(node)), ["a #1 = 2 !== 1", "case 4 = broken"]);
    assert_eq!(printed("ok\nnot ok yet"), []);
}

#[test]
fn go_has_subtests_parallel_tests_and_testify() {
    let output = "=== RUN   A\n=== RUN   A/x\n=== RUN   A/y\n    a_test.go:3: start\n    \
        a_test.go:4: got 2\n--- FAIL: A (4.00s)\n    --- PASS: A/x (1.00s)\n    \
        --- FAIL: A/y (3.00s)\n=== RUN   B\n=== PAUSE B\n=== RUN   C\n--- SKIP: C (0.00s)\n\
        === CONT  B\n    b_test.go:7: \n        \tError Trace:\t/b_test.go:7\n        \
        \tError:      \tUnexpected:\n        \t    \tEOF\n        \tTest:  \tB\n--- FAIL: B (6s)";
    let cases = printed(output);
    assert_eq!(
        summary(&cases),
        ["A/x = ok", "A/y = a_test.go:4: got 2", "B = b_test.go:7: Unexpected: EOF"]
    );
    assert_eq!((cases[0].span_us, cases[1].entries.len()), ((2_000_000, 3_010_000), 2));
}

#[test]
fn junit_xml_is_read_as_pytest_jest_and_junit_write_it() {
    let xml = "\n<?xml version='1.0'?><testsuites><testsuite>
        <testcase classname='t.a' name='b()' time='1,5'><failure message='2 &lt; 1'/></testcase>
        <testcase classname='t.a' name='b' time='0.5'><error message='teardown'/></testcase>
        <testcase name='c' time='1'><skipped/></testcase>
        <testcase classname=' d' name=' d' time='1'><failure>Error: \x1b[2mno\n at d</failure>
        </testcase></testsuite></testsuites>";
    let read = |total_us| junit::with_spans(junit::parse(xml).expect("it is XML"), total_us);
    assert_eq!(summary(&read(0)), ["t.a::b = 2 < 1", "d = Error: no"]);
    let spans = |total_us| Vec::from_iter(read(total_us).iter().map(|case| case.span_us));
    assert_eq!(spans(5_000_000), [(0, 3_002_000), (2_998_000, 5_000_000)]);
    assert_eq!(spans(2_000_000), [(0, 2_000_000); 2], "they ran in parallel");
    assert!(junit::parse("<testsuite>").is_err());
}

#[test]
fn a_name_never_becomes_code() {
    let selected = |argument: &str, case| {
        let command = serde_json::json!({
            "name": "case", "program": "sh", "arguments": [argument], "variables": [],
            "is_unprivileged": false,
        });
        let command = serde_json::from_value(command).expect("it has all fields");
        select(&command, case, true).map(|it| it.arguments.concat())
    };
    assert_eq!(selected("{class}#{case}", "A::b; c").as_deref(), Some("A#b; c"));
    assert_eq!(selected("run -k {case}", "A::b").as_deref(), Some("run -k b"));
    assert_eq!(selected("run -k {case}", "b; c"), None);
}
