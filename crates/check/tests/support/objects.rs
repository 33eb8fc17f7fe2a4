//! Reference implementations of small objects, random histories of them, and a brute-force check of
//! linearizability. None of it shares code with the checkers.

use std::hash::Hash;

use glomers_check::{History, Name, Operation, OperationKind, Value};
use proptest::prelude::*;

/// A sequential object.
pub(crate) trait Object: Clone + Eq + Hash {
    /// Applies the operation and returns its value, or refuses it and stays unchanged.
    fn call(&mut self, operation: &Operation) -> Option<Value>;

    /// Whether a refusal rules out some states.
    fn refusals_tell(&self) -> bool {
        false
    }

    /// Whether a client cannot distinguish the two values.
    fn is_same(&self, seen: &Value, returned: &Value) -> bool {
        seen == returned
    }

    /// A different, plausible result.
    fn lie(&self, _returned: &Value, other: u8) -> Value {
        Value::from(other)
    }
}

/// One operation of a random history, with its timing.
#[derive(Clone, Debug)]
pub(crate) struct Drawn {
    pub(crate) begin: u8,
    /// Time from the beginning to the moment of effect, and from there to the end.
    pub(crate) before: u8,
    pub(crate) after: u8,
    /// Random parameters from which each test builds an operation.
    pub(crate) choice: u8,
    pub(crate) value: u8,
    pub(crate) other: u8,
    /// Most succeed; 0 and 1 end unknown, without and with effect.
    pub(crate) fate: u8,
    /// Whether to report a wrong result.
    pub(crate) lie: bool,
}

pub(crate) fn drawn(count: usize) -> impl Strategy<Value = Vec<Drawn>> {
    let one = (
        0..24_u8,
        0..8_u8,
        0..8_u8,
        any::<u8>(),
        0..4_u8,
        0..4_u8,
        0..10_u8,
        prop::bool::weighted(0.06),
    );
    let one = one.prop_map(|(begin, before, after, choice, value, other, fate, lie)| Drawn {
        begin,
        before,
        after,
        choice,
        value,
        other,
        fate,
        lie,
    });
    prop::collection::vec(one, 2..=count)
}

/// An operation that begins, with a key beside its value if there is one.
pub(crate) fn asked(f: &'static str, value: impl Into<Value>, key: Option<u8>) -> Operation {
    let mut operation = Operation::invoke(0, f, value);
    operation.extra.extend(key.map(|key| (Name::from("key"), Value::from(key))));
    operation
}

/// Applies the generated operations to an object, each at its linearization point, and records what
/// clients saw.
pub(crate) fn play(
    drawn: &[Drawn],
    mut object: impl Object,
    operation: impl Fn(usize, &Drawn) -> Operation,
) -> History {
    let begins: Vec<Operation> = drawn
        .iter()
        .enumerate()
        .map(|(client, drawn)| {
            let begin = operation(client, drawn);
            Operation { process: glomers_check::Process::Client(client as u64), ..begin }
        })
        .collect();
    let mut moments: Vec<(u32, usize)> =
        drawn.iter().enumerate().map(|(client, drawn)| (moment(drawn, client), client)).collect();
    moments.sort_unstable();
    let mut results: Vec<Option<Value>> = vec![None; drawn.len()];
    for (_, client) in moments {
        if drawn[client].fate > 0 {
            results[client] = object.call(&begins[client]);
        }
    }
    let mut events = Vec::new();
    for (client, (drawn, begin)) in drawn.iter().zip(begins).enumerate() {
        let end = match (&results[client], drawn.fate) {
            (_, 0 | 1) => begin.completed(OperationKind::Info, begin.value.clone()),
            (None, _) => begin
                .completed(OperationKind::Fail, begin.value.clone())
                .with_error(refusal(&begin)),
            // Falsify only results: a different argument would make the history malformed.
            (Some(result), _) if drawn.lie && (begin.value.is_nil() || begin.f == "txn") => {
                begin.completed(OperationKind::Ok, object.lie(result, drawn.other))
            }
            (Some(result), _) => begin.completed(OperationKind::Ok, result.clone()),
        };
        // An operation of unknown outcome may take effect long after its client gave up.
        let end_time = if drawn.fate == 1 {
            u32::from(drawn.begin) * 1000 + 500
        } else {
            moment(drawn, client) + u32::from(drawn.after) * 1000
        };
        events.push((u32::from(drawn.begin) * 1000 + client as u32, begin));
        events.push((end_time + 100 + client as u32, end));
    }
    events.sort_by_key(|(time, _)| *time);
    events
        .into_iter()
        .enumerate()
        .map(|(index, (_, operation))| operation.at(index as u64, 0))
        .collect()
}

fn moment(drawn: &Drawn, client: usize) -> u32 {
    (u32::from(drawn.begin) + u32::from(drawn.before)) * 1000 + 50 + client as u32
}

fn refusal(begin: &Operation) -> Value {
    let kind = if begin.f == "cas" { "precondition-failed" } else { "abort" };
    Value::Vector(vec![Value::keyword(kind), Value::from("refused")])
}

enum Outcome<'a> {
    Returned(&'a Value),
    Refused,
    Unknown,
}

/// Whether the entries up to this index are linearizable. Operations still open by then may be left
/// out.
pub(crate) fn fits<O: Object>(object: &O, history: &History, until: u64) -> bool {
    let entries = history.operations();
    let begins = entries.iter().filter(|entry| entry.is_invoke() && entry.index <= until);
    let (intervals, calls): (Vec<_>, Vec<_>) = begins
        .filter_map(|begin| {
            let ends = |entry: &&Operation| !entry.is_invoke() && entry.process == begin.process;
            let end = entries.iter().find(ends)?;
            let outcome = match end.kind {
                OperationKind::Ok => Outcome::Returned(&end.value),
                OperationKind::Fail if object.refusals_tell() => Outcome::Refused,
                OperationKind::Fail => return None,
                OperationKind::Info | OperationKind::Invoke => Outcome::Unknown,
            };
            let is_optional = matches!(outcome, Outcome::Unknown) || end.index > until;
            Some(((begin.index, (!is_optional).then_some(end.index)), (begin, outcome)))
        })
        .unzip();
    super::orders::some_order_fits(object, &intervals, &|object, call| {
        let (asked, outcome) = &calls[call];
        let mut after = object.clone();
        let returned = after.call(asked);
        let is_possible = match outcome {
            Outcome::Returned(seen) => {
                returned.is_some_and(|returned| object.is_same(seen, &returned))
            }
            Outcome::Refused => returned.is_none(),
            Outcome::Unknown => returned.is_some(),
        };
        is_possible.then_some(after)
    })
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct SimpleRegister(pub(crate) Value);

impl Object for SimpleRegister {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        match operation.f.as_str() {
            "read" => return Some(self.0.clone()),
            "write" => self.0 = operation.value.clone(),
            _ => {
                let [from, to] = operation.value.as_sequence()? else { return None };
                if *from != self.0 {
                    return None;
                }
                self.0 = to.clone();
            }
        }
        Some(operation.value.clone())
    }

    fn refusals_tell(&self) -> bool {
        true
    }
}
