//! Sets: small histories that must be rejected, and random ones judged by the definition.

use std::collections::BTreeMap;

use glomers_check::{
    Finding, History, Mode, Operation, OperationKind, SetFull, Validity, Value, Verdict, check,
};
use proptest::prelude::*;

use crate::support::lines::history;

fn strict(lines: &[&str]) -> Verdict {
    check(&history(lines), SetFull::new(Mode::Strict))
}

fn compat(lines: &[&str]) -> Verdict {
    check(&history(lines), SetFull::new(Mode::Compat))
}

const ADDED: [&str; 2] = ["0 invoke add 7", "0 ok add 7"];

fn after_add(lines: &[&'static str]) -> Vec<&'static str> {
    ADDED.iter().chain(lines).copied().collect()
}

#[test]
fn an_acknowledged_element_that_the_last_read_misses_is_lost() {
    let lines = after_add(&[
        "1 invoke read nil",
        "1 ok read [7]",
        "1 invoke read nil",
        "1 ok read []",
        "2 invoke read nil",
    ]);
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Invalid);
    assert_eq!(verdict.findings[0].operations, [1, 4]);
    insta::assert_snapshot!(verdict.findings[0].sentence, @"Value 7 was acknowledged by client 0's node, but is missing from client 1's last read.");
    insta::assert_snapshot!(verdict.results, @"{:worst-stale (), :duplicated-count 0, :valid? false, :lost-count 1, :lost (7), :stable-count 0, :stale-count 0, :stale (), :never-read-count 0, :attempt-count 1, :lost-latencies {0 1, 0.5 1, 0.95 1, 0.99 1, 1 1}, :never-read (), :duplicated {}, :unexpected-count 0, :unexpected ()}");
    assert_eq!(compat(&lines).validity, Validity::Invalid);
}

#[test]
fn every_final_read_has_what_was_known_before() {
    const BEGINS: [&str; 2] = ["1 invoke final nil", "2 invoke final nil"];
    const ENDS: [&str; 2] = ["1 ok read []", "2 ok read [7]"];
    let lines = [ADDED, BEGINS, ENDS].concat();
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Invalid);
    insta::assert_snapshot!(verdict.findings[0].sentence, @"Value 7 was acknowledged by client 0's node, but is missing from client 1's final read.");
    // Maelstrom looks at the read that began last.
    assert_eq!(compat(&lines).validity, Validity::Valid);
    // An element that became known only during the final reads may be missing from some of them.
    let late = [&ADDED[..1], &BEGINS, &ADDED[1..], &ENDS].concat();
    assert_eq!(strict(&late).validity, Validity::Valid);
}

#[test]
fn an_element_is_known_by_a_read_too() {
    let lines = [
        "0 invoke add 7",
        "1 invoke read nil",
        "1 ok read [7]",
        "0 info add 7",
        "1 invoke read nil",
        "1 ok read []",
    ];
    assert_eq!(compat(&lines).results.get("lost").unwrap().to_string(), "(7)");
}

#[test]
fn an_element_that_reappears_is_only_stale() {
    let lines =
        after_add(&["1 invoke read nil", "1 ok read []", "1 invoke read nil", "1 ok read [7]"]);
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Valid);
    assert_eq!(verdict.results.get("stale").unwrap().to_string(), "(7)");
}

#[test]
fn a_read_that_began_before_the_element_was_known_proves_nothing() {
    let lines = ["1 invoke read nil", "0 invoke add 7", "0 ok add 7", "1 ok read []"];
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Unknown);
    assert_eq!(verdict.results.get("never-read").unwrap().to_string(), "(7)");
}

#[test]
fn reads_that_failed_and_elements_of_unknown_outcome_do_not_count() {
    let lines = after_add(&[
        "1 invoke read nil",
        "1 ok read [7]",
        "2 invoke add 8",
        "2 info add 8",
        "1 invoke read nil",
        "1 fail read nil",
        "3 invoke read nil",
        "3 ok read (7)",
    ]);
    assert_eq!(strict(&lines).validity, Validity::Valid);
}

#[test]
fn a_duplicate_in_one_read_is_invalid_in_strict_mode() {
    let lines = after_add(&["1 invoke read nil", "1 ok read [7 7 7]"]);
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Invalid);
    assert_eq!(verdict.results.get("duplicated").unwrap().to_string(), "{7 3}");
    insta::assert_snapshot!(verdict.findings[0].sentence, @"Value 7 appears 3 times in client 1's read at 0.003 s, which must list each value once.");
    assert_eq!(compat(&lines).validity, Validity::Valid);
}

#[test]
fn an_element_that_was_never_added_is_invalid_in_strict_mode() {
    let lines =
        after_add(&["1 invoke read nil", "1 ok read [7 9]", "0 invoke add 9", "0 ok add 9"]);
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Invalid);
    assert_eq!(verdict.results.get("unexpected").unwrap().to_string(), "(9)");
    insta::assert_snapshot!(verdict.findings[0].sentence, @"Value 9 appears in client 1's read at 0.003 s, but no client had added it.");
    assert_eq!(compat(&lines).validity, Validity::Valid);
}

#[test]
fn an_element_whose_add_failed_is_invalid_in_strict_mode() {
    let lines =
        after_add(&["0 invoke add 9", "1 invoke read nil", "1 ok read [7 9]", "0 fail add 9"]);
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Invalid);
    insta::assert_snapshot!(verdict.findings[0].sentence, @"Value 9 appears in client 1's read at 0.004 s, but its add failed.");
    assert_eq!(compat(&lines).validity, Validity::Valid);
}

#[test]
fn a_read_that_is_not_a_list_is_invalid_in_strict_mode() {
    let lines =
        after_add(&["1 invoke read nil", "1 ok read [7]", "1 invoke read nil", "1 ok read 7"]);
    let verdict = strict(&lines);
    assert_eq!(verdict.validity, Validity::Invalid);
    let is_malformed = |finding: &&Finding| finding.kind.as_deref() == Some("malformed");
    assert_eq!(verdict.findings.iter().find(is_malformed).unwrap().operations, [5]);
}

#[test]
fn nothing_found_is_unknown() {
    for lines in [&[] as &[&str], &ADDED, &["0 invoke read nil", "0 ok read []"]] {
        assert_eq!(strict(lines).validity, Validity::Unknown, "{lines:?}");
        assert_eq!(compat(lines).validity, Validity::Unknown, "{lines:?}");
    }
}

/// A step of a random history: process, what it does, and what it does it with.
#[derive(Clone, Debug)]
enum Step {
    Add(u8, i64),
    Read(u8),
    /// The process completes its operation. A read returns the added elements that the bits select.
    End(u8, OperationKind, u32),
}

fn step() -> impl Strategy<Value = Step> {
    let kind = prop_oneof![
        4 => Just(OperationKind::Ok),
        1 => Just(OperationKind::Fail),
        1 => Just(OperationKind::Info),
    ];
    prop_oneof![
        2 => (0..4_u8, 0..12_i64).prop_map(|(process, element)| Step::Add(process, element)),
        3 => (0..4_u8).prop_map(Step::Read),
        5 => (0..4_u8, kind, any::<u32>())
            .prop_map(|(process, kind, bits)| Step::End(process, kind, bits)),
    ]
}

fn random_history(steps: Vec<Step>) -> Vec<Operation> {
    let mut open: BTreeMap<u8, Operation> = BTreeMap::new();
    let mut added: Vec<i64> = Vec::new();
    let mut operations: Vec<Operation> = Vec::new();
    for step in steps {
        let time_ns = operations.len() as u64 * 700_000;
        let index = operations.len() as u64;
        let operation = match step {
            Step::Add(process, _) | Step::Read(process) if open.contains_key(&process) => continue,
            Step::Add(_, element) if added.contains(&element) => continue,
            Step::Add(process, element) => {
                added.push(element);
                Operation::invoke(u64::from(process), "add", element).at(index, time_ns)
            }
            Step::Read(process) => {
                Operation::invoke(u64::from(process), "read", ()).at(index, time_ns)
            }
            Step::End(process, kind, bits) => {
                let Some(begun) = open.remove(&process) else { continue };
                let chosen = added
                    .iter()
                    .enumerate()
                    .filter(|(position, _)| bits >> (position % 32) & 1 == 1);
                let value = if begun.f == "add" {
                    begun.value.clone()
                } else {
                    Value::from(chosen.map(|(_, element)| *element).collect::<Vec<i64>>())
                };
                operations.push(begun.completed(kind, value).at(index, time_ns));
                continue;
            }
        };
        let process = match operation.process {
            glomers_check::Process::Client(number) => number as u8,
            glomers_check::Process::Nemesis => unreachable!("clients only"),
        };
        open.insert(process, operation.clone());
        operations.push(operation);
    }
    operations
}

/// What the definition says of each element, by looking at every read for every element.
fn by_definition(operations: &[Operation]) -> BTreeMap<i64, &'static str> {
    let reads: Vec<(&Operation, &Operation)> = operations
        .iter()
        .filter(|end| end.is_ok() && end.f == "read")
        .map(|end| {
            let is_beginning = |begun: &&Operation| {
                begun.is_invoke() && begun.process == end.process && begun.index < end.index
            };
            (operations.iter().rev().find(is_beginning).expect("a beginning"), end)
        })
        .collect();
    let adds = operations.iter().filter(|operation| operation.is_invoke() && operation.f == "add");
    adds.map(|add| {
        let relevant = || reads.iter().filter(|(_, end)| end.index > add.index);
        let finds = |end: &Operation| end.value.as_sequence().expect("a list").contains(&add.value);
        let known = operations
            .iter()
            .find(|end| {
                end.is_ok()
                    && (end.f == "add" && end.value == add.value || end.f == "read" && finds(end))
            })
            .map(|end| end.index);
        let present = relevant().filter(|(_, end)| finds(end)).map(|(begun, _)| begun.index).max();
        let absent = relevant().filter(|(_, end)| !finds(end)).map(|(begun, _)| begun.index).max();
        let outcome = if present.is_some() && present > absent {
            "stable"
        } else if known.is_some() && absent > present && absent > known {
            "lost"
        } else {
            "never-read"
        };
        (add.value.as_int().expect("an integer") as i64, outcome)
    })
    .collect()
}

proptest! {
    #[test]
    fn outcomes_are_those_of_the_definition(steps in prop::collection::vec(step(), 0..80)) {
        let operations = random_history(steps);
        let expected = by_definition(&operations);
        let verdict = check(&History::new(operations), SetFull::new(Mode::Compat));
        for (key, outcome) in [("lost", "lost"), ("never-read", "never-read")] {
            let expected: Vec<i64> =
                expected
                    .iter()
                    .filter(|(_, found)| **found == outcome)
                    .map(|(element, _)| *element)
                    .collect();
            prop_assert_eq!(verdict.results.get(key).unwrap(), &Value::from(expected));
        }
        let stable = expected.values().filter(|outcome| **outcome == "stable").count();
        prop_assert_eq!(verdict.results.get("stable-count").unwrap(), &Value::from(stable));
    }

    #[test]
    fn a_set_that_works_is_valid_and_any_one_wrong_last_read_is_caught(
        elements in prop::collection::vec(any::<i64>(), 1..30),
        which in any::<prop::sample::Index>(),
        wrong in 0..3,
    ) {
        let mut lines: Vec<String> = Vec::new();
        let mut set: Vec<i64> = Vec::new();
        for element in elements {
            if !set.contains(&element) {
                set.push(element);
                lines.extend([format!("0 invoke add {element}"), format!("0 ok add {element}")]);
            }
            lines.extend([
                "1 invoke read nil".to_owned(),
                format!("1 ok read {}", Value::from(set.clone())),
            ]);
        }
        let refs = |lines: &[String]| {
            strict(&lines.iter().map(String::as_str).collect::<Vec<_>>()).validity
        };
        prop_assert_eq!(refs(&lines), Validity::Valid);
        let mut mutated = set.clone();
        match wrong {
            0 => { mutated.remove(which.index(set.len())); }
            1 => mutated.push(set[which.index(set.len())]),
            _ => mutated.push((0..).find(|number| !set.contains(number)).unwrap()),
        }
        *lines.last_mut().unwrap() = format!("1 ok read {}", Value::from(mutated));
        prop_assert_eq!(refs(&lines), Validity::Invalid);
    }
}
