//! The exact levels against recorded verdicts, and against their definition on tiny histories.

use std::collections::BTreeMap;

use glomers_check::formats::Reader;
use glomers_check::txn::weak::{Level, Sessions, Step};
use glomers_check::{History, Operation, OperationKind, Process, Value};
use proptest::prelude::*;

use crate::requirements::recorded_verdicts;
use crate::support::cases::{require, try_cases};
use crate::support::definitions::{Keeps, Sees, Transactions};

#[test]
#[ignore = "needs recorded verdicts"]
fn recorded_levels_are_ours() {
    let Some(folder) = recorded_verdicts("awdit") else { return };
    let verdicts = std::fs::read_to_string(folder.join("strongest-level.tsv")).expect("verdicts");
    for line in verdicts.lines().filter(|line| line.contains(".txt")) {
        let (file, level) = line.split_once('\t').expect("two columns");
        let text = std::fs::read(folder.join(file)).expect("a history");
        let history: History = Reader::new(&text[..])
            .expect("a format")
            .collect::<Result<_, _>>()
            .expect("operations");
        // What AWDIT calls read committed is monotonic atomic view; it does not know the weaker
        // level. Its levels all keep the order of sessions.
        let ours = match sessions(&history).strongest_level() {
            None | Some(Level::ReadCommitted) => "none",
            Some(Level::MonotonicAtomicView) => "read-committed",
            Some(Level::ReadAtomic) => "read-atomic",
            Some(Level::Causal) => "causal",
        };
        assert_eq!(ours, level, "{file}");
    }
}

/// The committed transactions of each process.
fn sessions(history: &History) -> Sessions {
    let mut by_process: BTreeMap<Process, Vec<Transaction>> = BTreeMap::new();
    let mut numbers: BTreeMap<Value, u64> = BTreeMap::new();
    let mut number = |value: &Value| {
        let next = numbers.len() as u64;
        *numbers.entry(value.clone()).or_insert(next)
    };
    for operation in history.operations().iter().filter(|operation| operation.is_ok()) {
        let mut step = |step: &Value| {
            let [f, key, value] = step.as_sequence().expect("a step") else {
                panic!("three parts in {step}")
            };
            let key = number(key);
            match f.as_keyword() {
                Some("r") => Step::Read { key, value: (!value.is_nil()).then(|| number(value)) },
                _ => Step::Write { key, value: number(value) },
            }
        };
        let steps = operation.value.as_sequence().expect("steps").iter().map(&mut step).collect();
        by_process.entry(operation.process).or_default().push(steps);
    }
    let mut sessions = Sessions::new();
    for session in by_process.into_values() {
        sessions.begin();
        session.into_iter().for_each(|transaction| sessions.push(transaction));
    }
    sessions
}

type Transaction = Vec<Step>;

/// The same as a history in which the sessions follow each other.
fn operations(sessions: &[Vec<Transaction>]) -> Vec<Operation> {
    let step = |step: &Step| {
        let (f, key, value) = match *step {
            Step::Read { key, value } => ("r", key, value.map_or(Value::Nil, Value::from)),
            Step::Write { key, value } => ("w", key, value.into()),
        };
        Value::Vector(vec![Value::keyword(f), key.into(), value])
    };
    let numbered = (0..)
        .zip(sessions)
        .flat_map(|(session, list)| list.iter().map(move |steps| (session, steps)));
    let begun = numbered.map(|(session, steps)| {
        Operation::invoke(session, "txn", Value::Vector(steps.iter().map(step).collect()))
    });
    begun
        .flat_map(|begun| [begun.clone(), begun.completed(OperationKind::Ok, begun.value.clone())])
        .collect()
}

/// The definition of each level. All but the weakest also keep the order of each session.
fn by_definition(transactions: &Transactions, level: Level) -> bool {
    match level {
        Level::ReadCommitted => transactions.are_seen(Sees::Nothing, Keeps::Nothing),
        Level::MonotonicAtomicView => transactions.are_seen(Sees::Earlier, Keeps::Sessions),
        Level::ReadAtomic => transactions.are_seen(Sees::Direct, Keeps::Sessions),
        Level::Causal => transactions.are_seen(Sees::Causes, Keeps::Sessions),
    }
}

fn tiny() -> impl Strategy<Value = Vec<Vec<Transaction>>> {
    let step = (0_u64..3, 0_usize..6, any::<bool>());
    let transaction = prop::collection::vec(step, 1..4);
    prop::collection::vec(prop::collection::vec(transaction, 1..3), 1..4).prop_map(|sessions| {
        // Each write has a unique value. A read picks one of its key's writes, or the initial
        // state.
        let mut next = 0;
        let mut written: Vec<(u64, u64)> = Vec::new();
        for (key, _, is_write) in sessions.iter().flatten().flatten() {
            if *is_write {
                written.push((*key, next));
                next += 1;
            }
        }
        let mut number = 0;
        let mut to_step = |(key, choice, is_write): (u64, usize, bool)| {
            if is_write {
                number += 1;
                return Step::Write { key, value: number - 1 };
            }
            let of_key: Vec<u64> =
                written.iter().filter(|write| write.0 == key).map(|write| write.1).collect();
            Step::Read { key, value: of_key.get(choice % (of_key.len() + 1)).copied() }
        };
        let mut to_transaction = |steps: Vec<(u64, usize, bool)>| -> Transaction {
            steps.into_iter().map(&mut to_step).collect()
        };
        sessions
            .into_iter()
            .map(|list| list.into_iter().map(&mut to_transaction).collect())
            .collect()
    })
}

#[test]
fn a_level_holds_exactly_if_a_commit_order_exists() {
    try_cases(2_000, tiny(), |history| {
        let mut sessions = Sessions::new();
        for list in &history {
            sessions.begin();
            for transaction in list {
                sessions.push(transaction.iter().copied());
            }
        }
        let transactions = Transactions::of(&operations(&history));
        for level in Level::ALL {
            let is_consistent = level == Level::ReadCommitted || transactions.are_consistent();
            let expected = is_consistent && by_definition(&transactions, level);
            let found = sessions.violation(level).is_none();
            require(found == expected, || format!("{level} holds: {expected}, and not {found}"))?;
        }
        Ok(())
    });
}
