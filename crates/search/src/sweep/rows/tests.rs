use glomers_data::{CommonDefect, DataCheck, Deviation, Difference, Site, Write, WriteOutcome};
use glomers_verdict::cases::samples::{after_request, failure, half_done};

use super::*;
use crate::sweep::Verdict;
use crate::sweep::acceptance::Acceptance;
use crate::sweep::problems::Problem;
use crate::sweep::tests::result;
use crate::sweep::tried::{ServiceResult, TrialResult};

fn seeds<const N: usize>(cases: [Vec<CaseResult>; N]) -> Vec<SeedResult> {
    let seed = |(number, cases)| SeedResult { cases, ..result(number, 1, Some("test-failed")) };
    (0..).zip(cases).map(seed).collect()
}

fn wrong(result: CaseResult) -> CaseResult {
    CaseResult { reason: Reason::MustPass, ..result }
}

/// The seeds of each row. Accepting a row must remove that row, and leave the names of the others.
fn grouped(results: &[SeedResult]) -> Vec<Vec<u64>> {
    let rows = CaseRow::of(results);
    for row in &rows {
        let acceptance = Acceptance(row.entries.clone());
        let left = CaseRow::of(&Vec::from_iter(results.iter().map(|it| acceptance.filter(it))));
        let others = rows.iter().map(|it| &it.name).filter(|name| **name != row.name);
        assert!(left.iter().map(|it| &it.name).eq(others), "{row:?} leaves {left:?}");
    }
    rows.into_iter().map(|row| row.seeds).collect()
}

#[test]
fn an_effect_is_one_row_across_cases_and_messages() {
    let results = seeds([
        vec![half_done("refund", "", &["audit"])],
        vec![failure("pay", "got 90")],
        vec![wrong(half_done("pay", "got 90", &["credit", "credit"]))],
    ]);
    assert_eq!(grouped(&results), [[2, 0, 1]]);
    let row = &CaseRow::of(&results)[0];
    assert_eq!(row.name, CaseRow::of(&results[..1])[0].name);
    insta::assert_snapshot!(row.paragraph(1).replace(&row.name, "NAME"), @r"
    Finding 1 (NAME) is a bug: POST /transfer is half done
      committed  debit
      missing    credit (2 times)
      also       missing or repeated after other faults: audit
      fault      1 things
      case       pay and refund
      message    got 90
      hint       put the writes into one transaction, or use an outbox across databases.
    ");
}

#[test]
fn a_seed_whose_data_is_right_does_not_join_an_effect() {
    let mut results =
        seeds([vec![half_done("pay", "got 90", &["credit"])], vec![failure("pay", "got 90")]]);
    assert_eq!(grouped(&results), [[0, 1]]);

    let data = Some(DataCheck { is_read: true, ..DataCheck::default() });
    let trial = Some(TrialResult { data, ..TrialResult::default() });
    results[1].service = Some(ServiceResult { trial, ..ServiceResult::default() });
    assert_eq!(Vec::from_iter(CaseRow::of(&results).into_iter().map(|row| row.seeds)), [[0], [1]]);
}

#[test]
fn other_answers_and_other_requests_are_other_rows() {
    let results = seeds([
        vec![wrong(failure("pay", "assert 2 == 1")), wrong(failure("join", "assert 409 == 201"))],
        vec![after_request("pay", "a.go:1: duplicate", "EVAL")],
        vec![after_request("pay", "a.go:1: duplicate", "SETNX")],
        vec![after_request("join", "b.go:2: duplicate", "EVAL")],
    ]);
    assert_eq!(grouped(&results), [vec![0], vec![0], vec![1, 3], vec![2]]);
}

#[test]
fn a_template_applies_to_its_case_in_all_seeds() {
    let mut learned = failure("pay", "bob has 0");
    learned.assertion.iter_mut().for_each(|it| it.learned = Some("<*> has 0".to_owned().into()));
    let [same, other] = ["pay", "join"].map(|case| failure(case, "ann has 0"));
    assert_eq!(grouped(&seeds([vec![same], vec![learned], vec![other]])), [vec![0, 1], vec![2]]);
}

/// The failures of one attempt, each with its line and its message.
fn attempt(messages: &str) -> Vec<CaseResult> {
    let mut all =
        Vec::from_iter(messages.split(", ").map(|it| failure("pay", &format!("a.go:{it}"))));
    all.iter_mut().flat_map(|it| &mut it.assertion).for_each(|it| it.attempt = Some(0));
    all
}

#[test]
fn the_messages_that_a_loop_reports_together_are_one_row() {
    let results = seeds(["1: c", "1: b, 1: c", "1: a, 1: b", "1: d"].map(attempt));
    assert_eq!(grouped(&results), [vec![0, 1, 2], vec![3]]);
}

#[test]
fn a_later_message_has_a_row_only_if_it_also_comes_first() {
    let results = seeds(["1: b, 2: a", "2: a"].map(attempt));
    assert_eq!([1, 2].map(|count| grouped(&results[..count]).len()), [1, 2]);
}

#[test]
fn accepting_a_row_leaves_the_other_problems_of_its_seed() {
    let mut results = seeds([vec![wrong(failure("pay", "got 2"))]]);
    let exit = Some("db exited".to_owned().into());
    results[0].problems = vec![
        Problem { kinds: vec!["node-exited".into()], sentence: "An exit.".into(), server: exit },
        Problem { kinds: Vec::new(), sentence: "A limit.".into(), server: None },
    ];
    let entries = Vec::from_iter(CaseRow::of(&results).into_iter().flat_map(|row| row.entries));
    for (accepted, verdict, sentence) in [
        (0..1, Verdict::Invalid, "An exit."),
        (1..2, Verdict::Invalid, "The test failed in pay: got 2"),
        (0..2, Verdict::Unknown, "A limit."),
    ] {
        let result = Acceptance(entries[accepted].to_vec()).filter(&results[0]);
        assert_eq!((result.validity, &*result.sentence), (verdict, sentence));
    }
}

#[test]
fn a_long_message_shows_its_difference() {
    let (lines, words) = ("same: 1\n".repeat(50), "same: 1, ".repeat(99));
    for message in [format!("mismatch\n{lines}+ charges: 2\n{lines}"), words + "charges: 2"] {
        let rows = CaseRow::of(&seeds([vec![failure("pay", &message)]]));
        let text = rows[0].paragraph(1);
        assert!(text.contains("charges: 2") && text.len() < message.len(), "{text}");
        assert!(rows[0].title_within(56).chars().count() <= 56);
    }
}

#[test]
fn the_first_line_of_a_message_says_why_its_case_has_failed() {
    for (message, expected) in [
        ("a_test.go:7:\nno rows\nTest: A", "a_test.go:7: no rows"),
        ("KeyError\nDuring handling of the above exception, another:\nFailed: 2", "Failed: 2"),
    ] {
        let facts = CaseRow::of(&seeds([vec![failure("pay", message)]]))[0].facts();
        assert!(facts.contains(&("message", expected.to_owned())), "{facts:?}");
    }
}

#[test]
fn accepting_a_case_hides_no_exit_in_a_result_without_problems() {
    let cases = vec![failure("pay", "got 90")];
    let seed = SeedResult { cases, ..result(0, 1, Some("node-exited")) };
    let acceptance = Acceptance(CaseRow::of(std::slice::from_ref(&seed))[0].entries.clone());
    assert_eq!(acceptance.filter(&seed).validity, Verdict::Invalid);
}

/// An effect on `balance`, after a fault at a request that these functions have sent.
fn effect_at(operation: &str, deviation: Deviation, site: Site, written: &str) -> Vec<CaseResult> {
    let differences =
        vec![Difference { table: "balance".into(), field: None, deviation, counts: None }];
    let effect =
        Effect::new(operation.into(), false, Vec::new(), differences, vec![written.into()]);
    let cause = Some(Cause::Effect(Effect { site, ..effect }));
    vec![CaseResult { cause, ..CaseResult::new("case", Reason::Effect) }]
}

fn site(request: &str, functions: &[&str]) -> Site {
    let functions = functions.iter().map(|it| (*it).to_owned()).collect();
    Site { request: Some(request.to_owned()), functions, common_defect: None }
}

#[test]
fn one_defect_is_one_row_in_all_its_operations() {
    let twice = |operation, site| effect_at(operation, Deviation::Repeated, site, "balance");
    let results = seeds([
        twice("POST /deposit", site("INCR a", &["credit"])),
        twice("POST /refund", site("INCR a", &[])),
        twice("POST /bonus", site("INCR b", &["credit"])),
        twice("POST /fee", site("INCR c", &["charge"])),
    ]);
    assert_eq!(grouped(&results), [vec![0, 1, 2], vec![3]]);
    let row = &CaseRow::of(&results)[0];
    assert!(row.facts().contains(&("also in", "POST /refund and POST /bonus".to_owned())));

    let acceptance = Acceptance(CaseRow::of(&results[..1]).remove(0).entries);
    let is_left = |index: usize| !CaseRow::of(&[acceptance.filter(&results[index])]).is_empty();
    assert_eq!([1, 3].map(is_left), [false, true], "an entry covers its request in a new route");
}

#[test]
fn retried_routes_that_repeat_the_same_write_are_one_row() {
    let retried = |route, write: &str| {
        let mut results = effect_at(route, Deviation::Repeated, site(route, &[]), "balance");
        if let Some(Cause::Effect(effect)) = &mut results[0].cause {
            effect.writes.push(Write { name: write.into(), outcome: WriteOutcome::Repeated });
        }
        results
    };
    let results = seeds([
        retried("GET /buy/pen", "DECR balance"),
        retried("GET /buy/cup", "DECR balance"),
        retried("GET /bonus", "INCR balance"),
    ]);
    assert_eq!(grouped(&results), [vec![0, 1], vec![2]]);
}

#[test]
fn operations_that_stop_after_different_writes_are_different_rows() {
    let stopped =
        |operation, written| effect_at(operation, Deviation::Missing, site("INCR a", &[]), written);
    let results =
        seeds([stopped("POST /a", "log"), stopped("POST /b", "debit"), stopped("POST /c", "log")]);
    assert_eq!(grouped(&results), [vec![0, 2], vec![1]]);
}

#[test]
fn interrupted_calls_are_one_row_but_are_accepted_per_function() {
    let interrupted = |function, request| {
        let site = Site { common_defect: Some(CommonDefect::Interruption), ..site(request, &[]) };
        effect_at(function, Deviation::Missing, site, "debit")
    };
    let other = effect_at("POST /a", Deviation::Repeated, Site::default(), "balance");
    let results = seeds([interrupted("pay()", "INCR a"), interrupted("clean()", "DEL b"), other]);
    assert_eq!(grouped(&results), [vec![2], vec![0, 1]]);

    let acceptance = Acceptance(CaseRow::of(&results[..1]).remove(0).entries);
    assert_eq!(CaseRow::of(&[acceptance.filter(&results[1])]).len(), 1);
}
