use super::*;
use crate::plan::cases::CaseVerdict::{Review, Wrong};
use crate::plan::cases::samples::{after_request, failure, half_done};

fn entry_for(result: &CaseResult, verdict: CaseVerdict) -> Accepted {
    let entry = Accepted::of_failures(&[(result, &result.template())], verdict);
    assert_eq!(Accepted::parse(&entry.to_string()), Ok(vec![entry.clone()]));
    entry
}

#[test]
fn accepting_an_error_hides_no_other_answer() {
    let summary = CaseResult { assertion: None, ..failure("pay", "order-1: 503 != 200") };
    let entry = entry_for(&summary, Review);
    for (case, message, verdict, is_covered) in [
        ("pay", "order-2: 503 != 200", Review, true),
        ("pay", "order-2: 503 != 200", Wrong, false),
        ("pay", "order-1: 400 != 200", Review, false),
        ("shop › pay", "order-1: 503 != 200", Review, true),
        ("pay twice", "order-1: 503 != 200", Review, false),
    ] {
        for result in [failure(case, message), half_done(case, message, &["credit"])] {
            let covers = |entry: &Accepted| entry.covers(&result, verdict, Tracing::Done);
            assert_eq!(covers(&entry), is_covered, "{result:?}");
            assert_eq!(covers(&Accepted::containing("503")), message.contains("503"));
        }
    }
}

#[test]
fn an_entry_covers_only_its_own_cause() {
    let results = [
        failure("pay", "1000000 != 2"),
        failure("pay", "3000000 != 2"),
        failure("refund", "1000000 != 2"),
        after_request("pay", "1000000 != 2", "SETNX"),
        after_request("pay", "1000000 != 2", "EVAL"),
        after_request("pay", "3000000 != 2", "EVAL"),
        half_done("pay", "1000000 != 2", &["credit"]),
        half_done("pay", "", &["audit"]),
    ];
    for accepted in &results {
        let entry = entry_for(accepted, Wrong);
        for result in &results {
            let is_covered = entry.covers(result, Wrong, Tracing::Done);
            assert_eq!(is_covered, result == accepted, "{entry}{result:?}");
            assert!(!entry.covers(result, Wrong, Tracing::Pending));
        }
        assert!(!entry_for(accepted, Review).covers(accepted, Wrong, Tracing::Done));
    }
}

#[test]
fn a_cause_is_accepted_in_any_case_and_its_message_only_in_its_own() {
    for (accepted, other) in [
        (half_done("pay", "got 2", &["audit", "credit"]), half_done("refund", "", &["audit"])),
        (after_request("pay", "got 2", "EVAL"), after_request("refund", "a.go:1: got 2", "EVAL")),
    ] {
        let entry = entry_for(&accepted, Review);
        assert!(entry.covers(&other, Review, Tracing::Done));
        assert!(entry.covers(&failure("pay", "got 2"), Review, Tracing::Unreliable));
        assert!(!entry.covers(&failure("refund", "got 2"), Review, Tracing::Unreliable));
    }
}

#[test]
fn no_wildcard_hides_an_effect_that_no_assertion_saw() {
    let unseen = half_done("pay", "", &["credit"]);
    assert!(!Accepted::containing("").covers(&unseen, Review, Tracing::Done));
}

#[test]
fn any_text_is_read_as_it_was_written() {
    let all: String = ('\0'..='ÿ').chain(['\u{202e}', '\u{e0041}']).collect();
    for text in [&all, "a\\\n\"b'", "a\n'''"] {
        let entry = entry_for(&half_done(text, text, &[text]), Wrong);
        assert!(!entry.to_string().replace('\n', "").contains(is_unprintable));
        entry_for(&CaseResult { assertion: None, ..failure(text, text) }, Wrong);
    }
}

#[test]
fn an_incomplete_entry_is_a_mistake() {
    for (keys, line) in [
        ("mesage = ''", 3),
        ("", 2),
        ("message = 'a'", 2),
        ("request = 'a'", 2),
        ("server = 'a'\nassertions = ['b']", 2),
    ] {
        let mistake = Accepted::parse(&format!("\n[[failure]]\n{keys}")).expect_err(keys);
        assert_eq!(mistake.line, line, "{keys}");
    }
}
