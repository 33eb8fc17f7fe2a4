use glomers_protocol::text::is_unprintable;

use super::*;
use crate::cases::CaseVerdict::{Review, Wrong};
use crate::cases::samples::{after_request, failure, half_done};

fn checked_entry(result: &CaseResult, verdict: CaseVerdict) -> Accepted {
    let entry = entry_for(&[(result, &result.template())], verdict);
    assert_eq!(Accepted::parse(&entry.to_string()), Ok(vec![entry.clone()]));
    entry
}

#[test]
fn accepting_an_error_hides_no_other_answer() {
    let summary = CaseResult { assertion: None, ..failure("pay", "order-1: 503 != 200") };
    let entry = checked_entry(&summary, Review);
    for (case, message, verdict, is_covered) in [
        ("pay", "order-2: 503 != 200", Review, true),
        ("pay", "order-2: 503 != 200", Wrong, false),
        ("pay", "order-1: 400 != 200", Review, false),
        ("shop › pay", "order-1: 503 != 200", Review, true),
        ("pay twice", "order-1: 503 != 200", Review, false),
    ] {
        for result in [failure(case, message), half_done(case, message, &["credit"])] {
            let is_in = |entry: &Accepted| covers(entry, &result, verdict, Tracing::Done);
            assert_eq!(is_in(&entry), is_covered, "{result:?}");
            assert_eq!(is_in(&Accepted::containing("503")), message.contains("503"));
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
        let entry = checked_entry(accepted, Wrong);
        for result in &results {
            let is_covered = covers(&entry, result, Wrong, Tracing::Done);
            assert_eq!(is_covered, result == accepted, "{entry}{result:?}");
            assert!(!covers(&entry, result, Wrong, Tracing::Pending));
        }
        assert!(!covers(&checked_entry(accepted, Review), accepted, Wrong, Tracing::Done));
    }
}

#[test]
fn a_cause_is_accepted_in_any_case_and_its_message_only_in_its_own() {
    for (accepted, other) in [
        (half_done("pay", "got 2", &["audit", "credit"]), half_done("refund", "", &["audit"])),
        (after_request("pay", "got 2", "EVAL"), after_request("refund", "a.go:1: got 2", "EVAL")),
    ] {
        let entry = checked_entry(&accepted, Review);
        assert!(covers(&entry, &other, Review, Tracing::Done));
        assert!(covers(&entry, &failure("pay", "got 2"), Review, Tracing::Unreliable));
        assert!(!covers(&entry, &failure("refund", "got 2"), Review, Tracing::Unreliable));
    }
}

#[test]
fn no_wildcard_hides_an_effect_that_no_assertion_saw() {
    let unseen = half_done("pay", "", &["credit"]);
    assert!(!covers(&Accepted::containing(""), &unseen, Review, Tracing::Done));
}

#[test]
fn any_text_is_read_as_it_was_written() {
    let all: String = ('\0'..='ÿ').chain(['\u{202e}', '\u{e0041}']).collect();
    for text in [&all, "a\\\n\"b'", "a\n'''"] {
        let entry = checked_entry(&half_done(text, text, &[text]), Wrong);
        assert!(!entry.to_string().replace('\n', "").contains(is_unprintable));
        checked_entry(&CaseResult { assertion: None, ..failure(text, text) }, Wrong);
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
