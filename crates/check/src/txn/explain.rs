//! Explains cycles as text and as result values: which transaction saw or missed which write.

use super::cycle::Cycle;
use super::judged::{InferredOrder, Judged};
use super::relation::Relation;
use super::report::Case;
use super::transactions::{DataType, TransactionId};
use crate::{Mode, Subject, Text, Value, text, wording};

/// A cycle as a case of its anomaly.
pub(crate) fn case<V: InferredOrder>(history: &Judged<'_, V>, cycle: &Cycle) -> Case {
    let transactions = history.transactions;
    let pairs: Vec<(TransactionId, TransactionId, Relation)> = cycle
        .steps
        .iter()
        .enumerate()
        .map(|(position, &(source, relation))| {
            (source, cycle.steps[(position + 1) % cycle.steps.len()].0, relation)
        })
        .collect();
    let mut steps = Vec::new();
    let mut reasons = Vec::new();
    let mut subjects = Vec::new();
    for &(source, target, relation) in &pairs {
        let (value, reason) = step(history, source, target, relation);
        // The subject is the value that the second wrote or read. For an append that the first
        // missed, that is the append.
        if let (Some(key), Some(written)) =
            (value.get("key"), value.get("value'").or(value.get("value")))
        {
            subjects.push(Subject::entry(key, written));
        }
        steps.push(value);
        reasons.push(reason);
    }
    let members = || cycle.steps.iter().map(|step| step.0);
    let indices: Vec<u64> = members().map(|member| transactions.span(member).index).collect();
    // An anti-dependency is a read that missed a write.
    let missing_reads = pairs.iter().filter(|(.., relation)| *relation == Relation::ReadWrite);
    let violating: Vec<u64> =
        missing_reads.map(|(reader, ..)| transactions.span(*reader).index).collect();
    let mut sorted = indices.clone();
    sorted.sort_unstable();
    let mut operations: Vec<Value> =
        members().map(|member| transactions.operation_value(member)).collect();
    operations.extend(operations.first().cloned());
    Case {
        value: Value::record([
            ("cycle", Value::Vector(operations)),
            ("steps", Value::List(steps)),
            ("type", Value::keyword(cycle.kind.anomaly().name())),
        ]),
        text: text!(
            "{} form a dependency cycle: {}.",
            wording::transactions(&sorted),
            Text::join(reasons, "; ")
        ),
        violating: if violating.is_empty() { indices.clone() } else { violating },
        operations: indices,
        subjects,
    }
}

/// One step of a cycle as upstream's map, and its reason in words.
fn step<V: InferredOrder>(
    history: &Judged<'_, V>,
    source: TransactionId,
    target: TransactionId,
    relation: Relation,
) -> (Value, Text) {
    let transactions = history.transactions;
    let kind = ("type", Value::keyword(relation.name()));
    let (before, after) = (transactions.span(source), transactions.span(target));
    let (one, other) = (&wording::transaction(before.index), &wording::transaction(after.index));
    match relation {
        Relation::Process => {
            let value = Value::record([kind, ("process", before.process.to_value())]);
            (value, text!("one client executed {} before {}", one, other))
        }
        Relation::RealTime => {
            let value = Value::record([
                kind,
                ("a'", transactions.operation_value(source)),
                ("b", transactions.operation_value(target)),
            ]);
            (value, text!("{} completed before {} began", one, other))
        }
        Relation::WriteWrite | Relation::WriteRead | Relation::ReadWrite => {
            let Some(detail) = V::detail(history, source, target, relation, (one, other)) else {
                return (
                    Value::record([kind]),
                    text!("{} has a {relation} dependency on {}", other, one),
                );
            };
            // Elle has a name for the list before the first append.
            let is_initial =
                V::Data::IS_LIST && transactions.mode == Mode::Compat && detail.value.is_nil();
            let version =
                if is_initial { Value::keyword("elle.list-append/init") } else { detail.value };
            let mut value = Value::record([kind, ("key", detail.key), ("value", version)]);
            if let Some(next) = detail.next {
                value.insert("value'", next);
            }
            value.insert("a-mop-index", detail.positions.0);
            value.insert("b-mop-index", detail.positions.1);
            (value, detail.reason)
        }
    }
}
