//! `samples/record` has recorded the samples with the real runners.

use std::fmt::Write;
use std::ops::Range;

use glomers_world::Frame;
use insta::assert_snapshot;

use super::junit::Period;
use super::*;
use crate::{CaseReport, CaseStatus};

const SECOND: u64 = 1_000_000;

/// Each line arrives a second after the one before.
fn printed(output: &str) -> Reports {
    printed_at(output, |index| (index + 1) * SECOND)
}

fn printed_at(output: &str, time_us: impl Fn(u64) -> u64) -> Reports {
    let mut reader = Reader::new(&command(), None);
    for (index, line) in (0..).zip(output.lines()) {
        reader.now_us = time_us(index);
        reader.read(line);
    }
    reader.finish()
}

fn command() -> ServerCommand {
    let command = serde_json::json!({
        "name": "run", "program": "suite", "arguments": [], "is_unprivileged": false,
        "variables": [], "secrets": ["plum\"tree"],
    });
    serde_json::from_value(command).expect("it has all fields")
}

/// The results of an execution that began at noon.
fn written(xml: &str, elapsed_us: u64) -> Reports {
    let period = Period { start: "2020-01-01T12:00:00Z".parse().ok(), elapsed_us };
    let secrets = Reader::new(&command(), None).secrets;
    junit::parse(xml, period, &secrets).expect("it is XML").expect("it has results")
}

/// Each attempt with its summaries, and with the texts that have more.
fn listing(reports: &Reports) -> String {
    let mut listing = String::new();
    for CaseReport { name, status, messages, .. } in &reports.cases {
        writeln!(listing, "{status:?} {name}").unwrap();
        for message in messages {
            writeln!(listing, "  {}", message.summary).unwrap();
            if !message.text.split_whitespace().eq(message.summary.split_whitespace()) {
                writeln!(listing, "    text: {:?}", message.text).unwrap();
            }
            for Frame { file, line, function } in &message.frames {
                let function = function.as_ref().map(|it| format!(" in {it}")).unwrap_or_default();
                writeln!(listing, "    at {file}:{line}{function}").unwrap();
            }
        }
    }
    listing.extend(reports.truncation.iter().map(|reason| format!("Truncated: {reason}")));
    listing.extend(reports.lacks_plan.then(|| "No plan".to_owned()));
    listing
}

/// Each attempt on one line, with its summaries.
fn summaries(reports: &Reports) -> Vec<String> {
    let line = |case: &CaseReport| {
        let summaries = case.messages.iter().map(|message| format!(" | {}", message.summary));
        format!("{:?} {}{}", case.status, case.name, String::from_iter(summaries))
    };
    reports.cases.iter().map(line).collect()
}

fn spans(reports: &Reports) -> Vec<Range<u64>> {
    reports.cases.iter().map(|case| case.span_us.clone()).collect()
}

fn first_text(reports: &Reports) -> &str {
    &reports.cases[0].messages[0].text
}

#[test]
fn the_output_of_real_runners_is_read() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/host/cases/samples");
    let mut paths = Vec::from_iter(std::fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()));
    paths.sort();
    let mut listings = String::new();
    for path in paths {
        let Some(extension) = path.extension() else { continue };
        let sample = std::fs::read_to_string(&path).unwrap();
        let reports = if extension == "xml" { written(&sample, SECOND) } else { printed(&sample) };
        let name = path.file_name().unwrap().display();
        writeln!(listings, "== {name}\n{}\n", listing(&reports).trim_end()).unwrap();
    }
    insta::with_settings!({ prepend_module_to_snapshot => false }, {
        assert_snapshot!("samples", listings);
    });
}

#[test]
fn a_suite_has_the_same_cases_in_each_reporter_of_its_runner() {
    let results = |name: &str| {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/host/cases/samples");
        let sample = std::fs::read_to_string(format!("{folder}/{name}")).unwrap();
        let reports =
            if name.ends_with("xml") { written(&sample, SECOND) } else { printed(&sample) };
        let result = |case: &CaseReport| {
            let name = case.name.replace(GROUP_SEPARATOR, " > ").replace("js::", "js > ");
            format!("{:?} {}", case.status, name.trim_end_matches("()"))
        };
        std::collections::BTreeSet::from_iter(reports.cases.iter().map(result))
    };
    for (one, other) in [
        ("go-verbose.txt", "go-json.txt"),
        ("rust.txt", "rust-nocapture.txt"),
        ("rust.txt", "rust-threads.txt"),
    ] {
        assert_eq!(results(one), results(other), "{one} and {other}");
    }

    // Vitest's TAP has no message for the hook of a group, so the built-in runner reads its XML.
    let mut of_vitest = results("vitest.tap");
    of_vitest.insert("Failed bank.test.js > closing".to_owned());
    assert_eq!(of_vitest, results("vitest.xml"));
}

#[test]
fn a_failed_case_does_not_explain_the_status_of_another_suite() {
    let output = "=== SUITE BEGIN a\n--- FAIL: TestA (0s)\n=== SUITE END 1\n\
        === SUITE BEGIN b/c\n--- PASS: TestA (0s)\nleaked a lock\n=== SUITE END 2";
    assert_eq!(
        summaries(&printed(output)),
        [
            "Failed a › TestA | (no message)",
            "Passed b/c › TestA",
            "Failed b/c | exited with status 2: --- PASS: TestA (0s) leaked a lock"
        ]
    );
}

#[test]
fn a_named_case_must_run_or_be_skipped() {
    let names = ["TestA", "TestB/c", "TestA/x", "Test"];
    let expected = names.map(|name| format!("=== SUITE EXPECTS {name}\n")).concat();
    let results = "--- PASS: TestA (0s)\n    --- PASS: TestA/b (0s)\n--- SKIP: TestB (0s)";
    let output = format!("=== SUITE BEGIN a\n{expected}{results}\n=== SUITE END 0");
    assert_eq!(
        summaries(&printed(&output)),
        [
            "Passed a › TestA/b",
            "Failed a › TestA/x | `tests` has this name, but no such case has run",
            "Failed a › Test | `tests` has this name, but no such case has run",
        ]
    );
}

#[test]
fn equal_names_in_two_packages_of_go_stay_apart() {
    let event =
        |package, test| format!(r#"{{"Action":"pass","Package":"{package}","Test":"{test}"}}"#);
    let output = [event("a", "TestA"), event("b", "TestA"), event("b", "TestB")].join("\n");
    assert_eq!(
        summaries(&printed(&output)),
        ["Passed a › TestA", "Passed b › TestA", "Passed TestB"]
    );
}

#[test]
fn tap_has_escapes_and_numbers_within_its_plan() {
    assert_eq!(summaries(&printed(r"ok 1 - a\\b \#1")), [r"Passed a\b #1"]);
    assert!(printed("1..2\nok 1 a\nok 3 b").truncation.is_some());
    assert!(printed("1..2\nok 2 a\nok 1 b").truncation.is_none());
}

#[test]
fn cases_in_rust_have_their_own_times_only_if_they_ran_one_by_one() {
    let lines = ["running 2 tests", "test a ... ok", "test b ... ok", "test result: ok."];
    assert_eq!(spans(&printed(&lines.join("\n"))), [SECOND..2 * SECOND, SECOND..3 * SECOND]);

    let mut reader = Reader::new(&command(), None);
    for line in lines {
        reader.begin_line();
        reader.now_us += SECOND;
        reader.read(line);
    }
    assert_eq!(spans(&reader.finish()), [SECOND..2 * SECOND, 2 * SECOND..3 * SECOND]);
}

#[test]
fn tap_is_read_among_other_output() {
    let reports = printed("noise\nok 1 a b\r\nnot ok 2 c\n  2 !== 1\nok 3 d # SKIP -\n1..3");
    assert_eq!(summaries(&reports), ["Passed a b", "Failed c | 2 !== 1"]);
    assert_eq!(spans(&reports)[1], 2 * SECOND..3 * SECOND);
    let nested = "    not ok 1 - a \\#1\n    not ok 2 - b # TODO\n    1..2\nnot ok 1 - all\n\
        not ok 2\n# broken\n1..2";
    assert_eq!(
        summaries(&printed(nested)),
        ["Failed all › a #1 | (no message)", "Failed case 4 | broken"]
    );
    assert_eq!(listing(&printed("ok\nnot ok yet\nok 200 from the server")), "");
    assert_eq!(first_text(&printed("1..1\nnot ok 1 a\nnoise\n# at least 2")), "at least 2");
}

#[test]
fn the_plan_decides_which_lines_are_results() {
    for (output, names) in [
        ("1..1\nnot ok to retry\nok 1 a", "a"),
        ("ok - a\nnot ok to retry\n1..1", "a"),
        ("ok a\nnot ok b\n1..2", "a b"),
        ("1..2\nok 1 a\nnot ok b", "a b"),
        ("1..1\nnot ok 1 a\n  ---\n  error: |-\n    ok 2 b\n    Bail out!\n  ...", "a"),
        ("ok 1 a\n1..1\nok 1 b\n1..1", "a b"),
        ("ok a\n1..1\nok b\n1..1", "a b"),
        ("1..1\nok 1 a\n1..1\nok 1 b", "a b"),
        ("  1..1\n  ok 1 a", "a"),
        ("1..0 # SKIP", ""),
    ] {
        let Reports { cases, truncation, .. } = printed(output);
        let found = Vec::from_iter(cases.into_iter().map(|case| case.name)).join(" ");
        assert_eq!((found.as_str(), truncation), (names, None), "{output}");
    }
}

#[test]
fn tap_that_stops_early_is_truncated() {
    for output in [
        "1..3\nok 1 a",
        "TAP version 14",
        "TAP version 14\nok - a",
        "1..1\nok 1 a\nBail out! no database",
        "1..1\n    1..2\n    ok 1 a\nok 1 all",
        "1..2\nok 1 a\n1..1\nok 1 b",
        "ok 1 a\n1..1\nok 1 b",
    ] {
        let Reports { truncation, lacks_plan, .. } = printed(output);
        assert!(truncation.is_some() || lacks_plan, "{output}");
    }
    assert_eq!(
        summaries(&printed("# Subtest: all\n    ok 1 - a\n    # Subtest: b")),
        ["Passed all › a", "Unfinished all › b | the case started, but did not finish"]
    );
}

#[test]
fn a_stack_of_testify_without_folders_is_no_part_of_the_message() {
    let output = "=== RUN   A\n    a_test.go:7: \n        \tError Trace:\tutil.go:71\n        \
        \t    \ta_test.go:7\n        \tError:      \tNever satisfied\n--- FAIL: A (1s)";
    assert_eq!(summaries(&printed(output)), ["Failed A | a_test.go:7: Never satisfied"]);
}

#[test]
fn go_has_subtests_parallel_tests_and_testify() {
    let output = "=== RUN   A\n=== RUN   A/x\n=== RUN   A/y\n    a_test.go:3: start\n...    \
        a_test.go:4: got 2\n--- FAIL: A (4.00s)\n    --- PASS: A/x (1.00s)\n    \
        --- FAIL: A/y (3.00s)\n=== RUN   B\n=== PAUSE B\n=== RUN   C\n--- SKIP: C (0.00s)\n\
        === CONT  B\n    b_test.go:7: \n        \tError Trace:\t/b_test.go:7\n        \
        \tError:      \tUnexpected:\n        \t    \tEOF\n        \tTest:  \tB\n        \
        \tMessages:\tfor Ann\n--- FAIL: B (6s)";
    let reports = printed(output);
    assert_eq!(
        summaries(&reports),
        [
            "Passed A/x",
            "Failed A/y | a_test.go:3: start | a_test.go:4: got 2",
            "Failed B | b_test.go:7: Unexpected: EOF"
        ]
    );
    assert_eq!(spans(&reports)[0], 2 * SECOND..3_010_000);
    let entry = &reports.cases[1].messages[1];
    assert_eq!(
        (entry.logged_from.as_deref(), entry.at_us),
        (Some("a_test.go:4"), Some(5 * SECOND))
    );
    assert!(reports.cases[2].messages[0].text.ends_with("for Ann"));
    assert_eq!(reports.cases[2].messages[0].frames[0].file, "/b_test.go");
}

#[test]
fn go_reports_each_entry_with_a_case_that_counts() {
    let start = "=== RUN   A\n    a.go:1: x\n=== RUN   A/a\n";
    for (end, expected) in [
        ("--- PASS: A\n    --- PASS: A/a", &["Passed A/a | a.go:1: x"][..]),
        ("--- FAIL: A\n    --- PASS: A/a", &["Failed A | a.go:1: x", "Passed A/a"]),
        ("=== RUN   A/b", &["Unfinished A/b | a.go:1: x | the case started, but did not finish"]),
    ] {
        assert_eq!(summaries(&printed(&[start, end].concat())), expected);
    }
    let quoting = "=== RUN   A\n    a.go:1: --- FAIL: A\n        --- FAIL: B\n--- PASS: A";
    assert_eq!(listing(&printed(quoting)), "Passed A\n  a.go:1: --- FAIL: A --- FAIL: B\n");
    assert_eq!(first_text(&printed("--- FAIL: Example\ngot:\n2\nFAIL")), "got:\n2");
}

#[test]
fn an_entry_of_go_has_a_frame_only_in_a_file_of_tests() {
    let output = "=== SUITE BEGIN a/b\n--- FAIL: A\n    logger.go:1: x\n    b_test.go:2: y";
    assert_eq!(
        listing(&printed(output)),
        "Failed a/b › A\n  logger.go:1: x\n  b_test.go:2: y\n    at a/b/b_test.go:2\n"
    );
}

#[test]
fn buffered_output_of_go_has_no_times() {
    let reports = printed_at(include_str!("samples/go-verbose.txt"), |_| SECOND);
    for case in reports.cases {
        assert_eq!(case.span_us, 0..SECOND);
        assert!(case.messages.iter().all(|entry| entry.at_us.is_none()));
    }
}

#[test]
fn junit_xml_may_be_sloppy_and_have_failures_outside_of_cases() {
    let xml = "\n<?xml version='1.0'?><testsuites errors='3'><testsuite name='s'>
        <testcase classname='t.a' name='b()'><failure message='2 &lt; 1'/></testcase>
        <testcase classname='t.a' name='b'><error message='teardown'/></testcase>
        <testcase classname=' d' name=' d'><failure>Error: \x1b[2mno\n at d</failure></testcase>
        <error type='Crash'/></testsuite><testsuite name='t' errors='1'/></testsuites>";
    assert_eq!(
        summaries(&written(xml, SECOND)),
        [
            "Failed t.a::b | 2 < 1 | teardown",
            "Failed d | Error: no",
            "Failed s | Crash",
            "Failed t | (no message)"
        ]
    );
}

#[test]
fn an_unreadable_file_does_not_hide_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let reader = Reader::new(&command(), Some(folder.path().display().to_string()));
    std::fs::write(folder.path().join("a.xml"), "<testsuite>").unwrap();
    std::fs::write(folder.path().join("b.xml"), "<testcase name='b'/>").unwrap();
    let reports = reader.finish();
    assert_eq!(summaries(&reports), ["Passed b"]);
    assert!(reports.truncation.is_some());
}

#[test]
fn only_a_known_sequence_bounds_the_times_in_junit_xml() {
    let read = |attributes: &str, elapsed_us| {
        let cases = "<testcase name='a' time='1,5'/><testcase name='b' time='1'><skipped/>\
            </testcase><testcase name='c' time='1'/>";
        spans(&written(&format!("<testsuite {attributes}>{cases}</testsuite>"), elapsed_us))
    };
    assert_eq!(read("name='pytest'", 5 * SECOND), [0..3_001_000, 2_499_000..5 * SECOND]);
    assert_eq!(read("name='jest tests'", 5 * SECOND), [0..3_002_000, 2_498_000..5 * SECOND]);
    let stamped = "name='pytest' timestamp='2020-01-01T13:00:01.000000+01:00' time='3.500'";
    assert_eq!(read(stamped, 5 * SECOND), [SECOND..2_502_001, 3_499_000..4_501_001]);
    for (attributes, elapsed_us) in [
        ("name='JUnit Jupiter'", 5 * SECOND),
        ("name='pytest'", 2 * SECOND),
        ("name='jest tests' time='2'", 5 * SECOND),
    ] {
        assert_eq!(read(attributes, elapsed_us), [0..elapsed_us, 0..elapsed_us], "{attributes}");
    }
}

#[test]
fn spans_hold_if_every_duration_was_rounded_up() {
    let cases = (0..2_000).map(|index| format!("<testcase name='{index}' time='0.002'/>"));
    let xml = format!("<testsuite name='pytest'>{}</testsuite>", String::from_iter(cases));
    for (index, span) in (0..).zip(spans(&written(&xml, 2_000 * 1_501))) {
        assert!(span.start <= index * 1_501 && (index + 1) * 1_501 <= span.end);
        assert!(span.end - span.start < 4_000);
    }
}

#[test]
fn a_timestamp_within_the_execution_is_used() {
    let xml = "<testsuite><testcase name='a' timestamp='2020-01-01T12:00:02.500Z' time='0.100'>
        <flakyError timestamp='2020-01-01T12:00:01' time='0.100'/></testcase>
        <testcase name='b' timestamp='2020-01-01T13:00:01' time='0.100'/></testsuite>";
    let expected = [SECOND..2_101_000, 2_500_000..2_602_000, 0..5 * SECOND];
    assert_eq!(spans(&written(xml, 5 * SECOND)), expected);
}

#[test]
fn credentials_are_masked_before_they_are_escaped() {
    assert_eq!(first_text(&printed("not ok 1 a\n# with plum\"tree")), "with *********");
    let xml = "<testcase name='a'><failure message='with plum&quot;tree'/></testcase>";
    assert_eq!(first_text(&written(xml, SECOND)), "with *********");
}

#[test]
fn a_cut_text_differs_if_its_end_does() {
    for line_count in [100, 2_000] {
        let start = format!("# {}\n", "é ".repeat(200)).repeat(line_count);
        let [one, two] = [1, 2].map(|end| printed(&format!("not ok 1 a\n# x\n{start}# {end}")));
        assert_ne!(first_text(&one), first_text(&two));
        assert!(first_text(&one).len() < 10_000);
    }
}

#[test]
fn a_flood_of_entries_hides_neither_another_position_nor_the_last_entry() {
    let flood = String::from_iter((0..3_000).map(|index| format!("    a.go:1: try {index}\n")));
    let reports = printed(&format!("=== RUN   A\n{flood}    a.go:2: got 2\n{flood}--- FAIL: A"));
    let texts = Vec::from_iter(reports.cases[0].messages.iter().map(|entry| entry.text.as_str()));
    assert!(texts.len() < 200 && texts.contains(&"a.go:2: got 2"));
    assert!(texts.iter().any(|text| text.contains("omitted")));
    assert_eq!(texts.last(), Some(&"a.go:1: try 2999"));
}

#[test]
fn too_many_results_are_truncated_but_keep_the_failures() {
    let mut reports = Reports::default();
    for index in 0..100 {
        let status = if index % 33 == 0 { CaseStatus::Failed } else { CaseStatus::Passed };
        reports.push(CaseReport { name: "a".repeat(100_000), status, ..CaseReport::default() });
    }
    assert!(reports.truncation.is_some() && reports.cases.len() * 100_000 < reports::MAX_BYTES);
    assert_eq!(reports.cases.iter().filter(|case| case.status == CaseStatus::Failed).count(), 4);
}

#[test]
fn a_failure_has_the_time_of_its_notice() {
    let output =
        "ok 1 - a\n[glomers] a case has failed\nteardown\nnot ok 2 - b\nnot ok 3 - c\n1..3";
    let reports = printed(output);
    let times = reports.cases[1..].iter().map(|case| case.messages[0].at_us);
    assert_eq!(Vec::from_iter(times), [Some(2 * SECOND), None]);
}
