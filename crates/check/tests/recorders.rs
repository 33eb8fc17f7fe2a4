//! Histories as recorders write them: with entries out of event order, or with clients that
//! continue after an operation of unknown outcome. In every format, the verdict must match the
//! brute-force definition.

use std::collections::BTreeMap;

use glomers_check::formats::Reader;
use glomers_check::linear::Linearizability;
use glomers_check::linear::models::Register;
use glomers_check::{History, Mode, Operation, OperationKind, Process, Validity, Value, check};
use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;

use crate::support::cases::{require, try_cases};
use crate::support::objects::{Drawn, SimpleRegister, asked, drawn, fits, play};

/// Operations on a register, each by a client of its own, with their times.
fn register_history(drawn: &[Drawn]) -> Vec<Operation> {
    let history = play(drawn, SimpleRegister(Value::from(0)), |_, drawn| match drawn.choice % 3 {
        0 => asked("read", (), None),
        1 => asked("write", drawn.value, None),
        _ => asked("cas", vec![Value::from(drawn.value), Value::from(drawn.other)], None),
    });
    let at = |(index, entry): (u64, &Operation)| entry.clone().at(0, (index + 1) * 2_000_000);
    (0..).zip(history.operations()).map(at).collect()
}

/// The verdict by the definition, on entries in the order of the events.
fn expected(entries: &[Operation]) -> Validity {
    let history = History::new(entries.to_vec());
    let is_known =
        |entry: &Operation| matches!(entry.kind, OperationKind::Ok | OperationKind::Fail);
    match entries.iter().any(is_known) {
        true => Validity::from(fits(&SimpleRegister(Value::from(0)), &history, u64::MAX - 1)),
        false => Validity::Unknown,
    }
}

/// The same operations by few clients, each of which continues whatever the outcome of its last
/// operation.
fn by_few_clients(entries: &[Operation]) -> Vec<Operation> {
    let mut busy: BTreeMap<u64, Process> = BTreeMap::new();
    let mut client_of: BTreeMap<Process, u64> = BTreeMap::new();
    let clients = entries.iter().map(|entry| {
        let client = if entry.is_invoke() {
            let client =
                (0..).find(|client| !busy.contains_key(client)).expect("numbers do not end");
            busy.insert(client, entry.process);
            client_of.insert(entry.process, client);
            client
        } else {
            let client = client_of[&entry.process];
            busy.remove(&client);
            client
        };
        Operation { process: Process::Client(client), ..entry.clone() }
    });
    clients.collect()
}

/// How a file writes entries.
const FORMATS: [fn(&[Operation]) -> String; 4] = [
    |entries| entries.iter().map(|entry| format!("{entry}\n")).collect(),
    |entries| {
        format!("[{}]", entries.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n "))
    },
    |entries| entries.iter().map(|entry| format!("{}\n", json(entry))).collect(),
    |entries| format!("[{}]", entries.iter().map(json).collect::<Vec<_>>().join(",\n ")),
];

fn json(entry: &Operation) -> String {
    let Operation { time_ns, process, kind, f, value, error, .. } = entry;
    // A refusal carries its information in its error.
    let error =
        error.as_ref().map_or_else(String::new, |error| format!(r#","error":{}"#, error.to_json()));
    let value = value.to_json();
    format!(
        r#"{{"time":{time_ns},"type":"{kind}","process":{process},"f":"{f}","value":{value}{error}}}"#
    )
}

/// Writes the entries in one of the formats, reads them, and compares the verdict.
fn agree(written: &[Operation], expected: Validity, format: usize) -> TestCaseResult {
    let mut written = written.to_vec();
    // Where an index is written, it is that of the line.
    (0..).zip(&mut written).for_each(|(index, entry)| entry.index = index);
    let text = FORMATS[format](&written);
    let entries = Reader::new(text.as_bytes()).expect("a format").collect::<Result<_, _>>();
    let history = History::recorded(entries.expect("operations"));
    let verdict =
        check(&history, Linearizability::new(Register::new(Value::from(0), Mode::Strict)));
    require(verdict.validity == expected, || {
        format!("it is {expected}: {text}{:?}", verdict.findings)
    })
}

fn any_format() -> impl Strategy<Value = usize> {
    0..FORMATS.len()
}

#[test]
fn operations_logged_on_completion_are_ordered_by_time() {
    try_cases(300, (drawn(7), any_format()), |(drawn, format)| {
        let entries = register_history(&drawn);
        let mut pairs = Vec::new();
        for end in entries.iter().filter(|entry| !entry.is_invoke()) {
            pairs.extend(entries.iter().find(|begin| begin.process == end.process).cloned());
            pairs.push(end.clone());
        }
        agree(&pairs, expected(&entries), format)
    });
}

#[test]
fn concatenated_client_logs_are_ordered_by_time() {
    try_cases(300, (drawn(7), any_format()), |(drawn, format)| {
        let entries = register_history(&drawn);
        let mut by_client = entries.clone();
        by_client.sort_by_key(|entry| entry.process);
        agree(&by_client, expected(&entries), format)
    });
}

#[test]
fn clients_that_continue_after_an_unknown_outcome_are_checked() {
    try_cases(300, (drawn(7), any_format()), |(drawn, format)| {
        let entries = register_history(&drawn);
        agree(&by_few_clients(&entries), expected(&entries), format)
    });
}

/// A missing invocation makes no correct history invalid, and leaves no violation unknown that does
/// not depend on it.
#[test]
fn a_missing_invocation_leaves_only_earlier_violations_certain() {
    try_cases(300, (drawn(7), any::<prop::sample::Index>()), |(drawn, lost)| {
        let entries = register_history(&drawn);
        let begins: Vec<usize> =
            (0..entries.len()).filter(|&index| entries[index].is_invoke()).collect();
        let lost = begins[lost.index(begins.len())];
        let end = entries
            .iter()
            .position(|entry| !entry.is_invoke() && entry.process == entries[lost].process);
        let end = end.expect("all of them end");
        // Up to its end, it may have begun at any time.
        let mut before = entries[..end].to_vec();
        let begin = before.remove(lost);
        let is_read = begin.f == "read";
        if !is_read {
            before.insert(0, begin.clone());
            before.push(begin.completed(OperationKind::Info, begin.value.clone()));
        }
        // Operations that had not completed by then may have any outcome.
        let open: Vec<Operation> = before
            .iter()
            .filter(|entry| entry.is_invoke())
            .filter(|begin| {
                before.iter().filter(|entry| entry.process == begin.process).count() == 1
            })
            .map(|begin| begin.completed(OperationKind::Info, begin.value.clone()))
            .collect();
        before.extend(open);
        let is_certain = expected(&before) == Validity::Invalid;
        let expected = if is_certain { Validity::Invalid } else { Validity::Unknown };
        let mut written = entries.clone();
        written.remove(lost);
        agree(&written, expected, 0)
    });
}
