//! Dependency cycles between operations.

use std::collections::BTreeMap;

use super::anomaly::Anomaly;
use super::evidence::Evidence;
use super::ledger::EntryId;
use crate::sort::CompactSort;
use crate::txn::{Case, Cases, Cycle, Edge, Order, Relation, Span, dependency_cycles};
use crate::{Mode, OperationKind, Subject, Text, Value, text};

/// How many cycles of a kind the results show.
const SHOWN_COUNT: usize = 8;

/// Cycles of send-to-poll dependencies and real-time order.
///
/// Uses the search for transactions, which is linear if there is no cycle.
pub(super) fn cycles(evidence: &Evidence, mode: Mode) -> Vec<Anomaly> {
    // Only operations that send or poll take part; they get numbers without gaps.
    let members: Vec<EntryId> = evidence
        .ledger
        .entries()
        .filter(|(_, entry)| entry.function.has_messages())
        .map(|(id, _)| id)
        .collect();
    let mut vertices = vec![u32::MAX; evidence.ledger.entries().count()];
    for (vertex, &id) in members.iter().enumerate() {
        vertices[id as usize] = vertex as u32;
    }
    let spans: Vec<Span> = members.iter().map(|&id| span(evidence, id)).collect();
    let edge = |source: EntryId, target: EntryId, relation| Edge {
        source: vertices[source as usize],
        target: vertices[target as usize],
        relation,
    };
    let mut edges: Vec<Edge> = Vec::new();
    for &reader in &members {
        let first = edges.len();
        for polled in evidence.ledger.polled(evidence.ledger.entry(reader)) {
            if let Some(writer) = evidence.writer(polled.message).filter(|&writer| writer != reader)
            {
                let edge = edge(writer, reader, Relation::WriteRead);
                if edges[first..].last() != Some(&edge) {
                    edges.push(edge);
                }
            }
        }
    }
    let preference = [Relation::RealTime, Relation::Process, Relation::WriteRead];
    let found = dependency_cycles(&spans, &edges, Order::RealTime, mode, &preference);
    let mut by_kind: BTreeMap<&'static str, Vec<Cycle>> = BTreeMap::new();
    for cycle in found.cycles {
        by_kind.entry(cycle.kind.anomaly().name()).or_default().push(cycle);
    }
    let shown = by_kind.into_iter().filter_map(|(name, mut cycles)| {
        cycles.compact_sort_by_key(|cycle| cycle.steps.len());
        let mut cases = Cases::up_to(SHOWN_COUNT);
        cycles.iter().for_each(|cycle| cases.add(|| case(evidence, &members, name, cycle)));
        Anomaly::new(name, cases)
    });
    shown.collect()
}

fn span(evidence: &Evidence, id: EntryId) -> Span {
    let entry = evidence.ledger.entry(id);
    Span {
        process: entry.process(),
        kind: entry.kind,
        invoked: entry.begun.event,
        completed: if entry.kind == OperationKind::Ok { entry.event } else { u32::MAX },
        index: entry.ended.index,
        invoked_index: entry.begun.moment.index,
        time_ns: entry.ended.time_ns,
        first: 0,
    }
}

fn case(evidence: &Evidence, members: &[EntryId], name: &str, cycle: &Cycle) -> Case {
    let ids: Vec<EntryId> =
        cycle.steps.iter().map(|(vertex, _)| members[*vertex as usize]).collect();
    let next = |position: usize| ids[(position + 1) % ids.len()];
    let (mut steps, mut reasons, mut subjects) = (Vec::new(), Vec::new(), Vec::new());
    for (position, &(_, relation)) in cycle.steps.iter().enumerate() {
        let (value, reason) = step(evidence, ids[position], next(position), relation);
        if let (Some(key), Some(message)) = (value.get("key"), value.get("value")) {
            subjects.push(Subject::entry(key, message));
        }
        steps.push(value);
        reasons.push(reason);
    }
    let mut operations: Vec<Value> =
        ids.iter().map(|&id| evidence.ledger.operation(id).to_tagged_value()).collect();
    operations.extend(operations.first().cloned());
    let indices: Vec<u64> = ids.iter().map(|&id| evidence.moment(id).index).collect();
    Case {
        text: text!("these operations form a dependency cycle: {}.", Text::join(reasons, "; ")),
        violating: indices.clone(),
        operations: indices,
        subjects,
        value: Value::record([
            ("cycle", Value::Vector(operations)),
            ("steps", Value::List(steps)),
            ("type", Value::keyword(name)),
        ]),
    }
}

/// One step as results show it, and its reason in words.
fn step(
    evidence: &Evidence,
    source: EntryId,
    target: EntryId,
    relation: Relation,
) -> (Value, Text) {
    let (before, after) = (evidence.describe(source), evidence.describe(target));
    let kind = ("type", Value::keyword(relation.name()));
    let of = |id| evidence.ledger.operation(id).to_tagged_value();
    match relation {
        Relation::RealTime => (
            Value::record([kind, ("a'", of(source)), ("b", of(target))]),
            text!("{} completed before {} began", before, after),
        ),
        Relation::Process => (
            Value::record([kind, ("process", evidence.moment(source).process.to_value())]),
            text!("one client executed {} before {}", before, after),
        ),
        Relation::WriteWrite | Relation::WriteRead | Relation::ReadWrite => {
            let mut polled =
                evidence.ledger.polled(evidence.ledger.entry(target)).map(|polled| polled.message);
            let sent = polled.find(|&message| evidence.writer(message) == Some(source));
            let (key, value) = evidence
                .ledger
                .named(sent.expect("a poll depends only on the senders of its messages"));
            let reason =
                text!("{} returned value {} of key {} from {}", after, &value, &key, before);
            (Value::record([kind, ("key", key), ("value", value)]), reason)
        }
    }
}
