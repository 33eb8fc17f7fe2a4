//! The weak levels, decided exactly: monotonic atomic view, read atomic, and causal consistency
//! with and without sessions.

use std::collections::BTreeMap;

use super::judged::{InferredOrder, Judged};
use super::report::{Case, Report};
use super::transactions::{DataType, TransactionId, Transactions};
use super::weak::{Level, Sessions, Step};
use crate::anomaly::Anomaly;
use crate::anomaly::set::Set;
use crate::sort::CompactSort;
use crate::{Text, Value, text, wording};

/// Each anomaly with the level that it rules out, and whether each process is a session there. The
/// weakest level first.
const ANOMALIES: [(Anomaly, Level, bool); 4] = [
    (Anomaly::NO_MONOTONIC_VIEW_ORDER, Level::MonotonicAtomicView, false),
    (Anomaly::NO_READ_ATOMIC_ORDER, Level::ReadAtomic, false),
    (Anomaly::NO_CAUSAL_ORDER, Level::Causal, false),
    (Anomaly::NO_CAUSAL_ORDER_PROCESS, Level::Causal, true),
];

/// The limit on vector clock entries: half a gigabyte. A clock has an entry per session, and in the
/// worst case every transaction is its own session.
const CLOCK_LIMIT: u64 = 1 << 27;

/// The reason for an unknown verdict beyond that limit.
pub(super) const TOO_LONG: &str =
    "The history is too long to decide causal consistency without sessions.";

/// Reports the prohibited anomalies that are present. Returns false if the history is too long to
/// decide one of them.
pub(super) fn report<V: InferredOrder>(
    history: &Judged<'_, V>,
    prohibited: Set<Anomaly>,
    report: &mut Report,
) -> bool {
    let mut is_decided = true;
    let mut grouped: BTreeMap<bool, Grouped> = BTreeMap::new();
    // The strongest level first: where it holds, so do the weaker ones.
    for (anomaly, level, in_sessions) in ANOMALIES.into_iter().rev() {
        if !prohibited.contains(anomaly) {
            continue;
        }
        let grouped =
            grouped.entry(in_sessions).or_insert_with(|| Grouped::new(history, in_sessions));
        if level == Level::Causal && grouped.clock_entries() > CLOCK_LIMIT {
            is_decided = false;
            continue;
        }
        let Some(mut cycle) = grouped.cycle(level) else { break };
        let readers = match *cycle {
            [writer] => Vec::from_iter(torn_reader(history, &grouped.ids, writer)),
            _ => ordering_readers(history, &grouped.ids, &cycle),
        };
        let text = sentence(history.transactions, level, &cycle, &readers);
        let operations = cycle.iter().chain(&readers);
        let operations: Vec<u64> =
            operations.map(|&id| history.transactions.span(id).index).collect();
        if cycle.len() == 1 {
            cycle.extend(readers);
        }
        let members = cycle.iter().chain(cycle.first());
        let members = members.map(|&id| history.transactions.operation_value(id)).collect();
        let value = Value::record([("cycle", Value::Vector(members))]);
        report.add(anomaly, || Case {
            value,
            text,
            violating: operations.clone(),
            operations,
            subjects: Vec::new(),
        });
    }
    is_decided
}

/// A transaction that saw one of `writer`'s writes, but read the initial value of a key that
/// `writer` wrote.
fn torn_reader<V: InferredOrder>(
    history: &Judged<'_, V>,
    ids: &[TransactionId],
    writer: TransactionId,
) -> Option<TransactionId> {
    let written: Vec<Step> = V::steps(history, writer).collect();
    let saw = |step: &Step| match *step {
        Step::Read { key, value: Some(value) } => written.contains(&Step::Write { key, value }),
        _ => false,
    };
    let missed = |step: &Step| match *step {
        Step::Read { key, value: None } => written
            .iter()
            .any(|step| matches!(step, Step::Write { key: other, .. } if *other == key)),
        _ => false,
    };
    ids.iter().copied().filter(|&id| id != writer).find(|&id| {
        let steps: Vec<Step> = V::steps(history, id).collect();
        steps.iter().any(saw) && steps.iter().any(missed)
    })
}

/// The transactions outside a cycle whose reads order its members. For two successive members, that
/// is a transaction that saw the first, but read a key that both wrote from the second. An order
/// that follows from a longer causal chain has no such reader.
fn ordering_readers<V: InferredOrder>(
    history: &Judged<'_, V>,
    ids: &[TransactionId],
    cycle: &[TransactionId],
) -> Vec<TransactionId> {
    /// How many members are considered. Each costs a pass over the history.
    const MEMBER_LIMIT: usize = 8;
    let steps = |id| V::steps(history, id).collect::<Vec<Step>>();
    let key_read_from = |step: &Step, writer: &[Step]| match *step {
        Step::Read { key, value: Some(value) } => {
            writer.contains(&Step::Write { key, value }).then_some(key)
        }
        _ => None,
    };
    let mut readers = Vec::new();
    for (&first, &second) in cycle.iter().zip(cycle.iter().cycle().skip(1)).take(MEMBER_LIMIT) {
        let (first, second) = (steps(first), steps(second));
        let is_shared = |key| {
            first.iter().any(|step| matches!(step, Step::Write { key: other, .. } if *other == key))
        };
        let reader = ids.iter().copied().find(|&id| {
            let own = steps(id);
            own.iter().any(|step| key_read_from(step, &first).is_some())
                && own.iter().filter_map(|step| key_read_from(step, &second)).any(is_shared)
        });
        readers.extend(reader.filter(|id| !cycle.contains(id) && !readers.contains(id)));
    }
    readers
}

/// The transactions that may have committed, grouped into one session per process or one per
/// transaction.
struct Grouped {
    sessions: Sessions,
    session_count: u64,
    /// The transaction of each number.
    ids: Vec<TransactionId>,
    write_order: Vec<(u32, u32)>,
}

impl Grouped {
    fn new<V: InferredOrder>(history: &Judged<'_, V>, in_sessions: bool) -> Self {
        let transactions = history.transactions;
        let mut ids: Vec<TransactionId> =
            transactions.ids().filter(|&id| transactions.is_possible(id)).collect();
        let process = |id: TransactionId| transactions.span(id).process;
        ids.compact_sort_by_key(|&id| process(id));
        let mut sessions = Sessions::new();
        let mut session_count = 0;
        let mut numbers = vec![0; transactions.spans.len()];
        let mut last = None;
        for (number, &id) in (0..).zip(&ids) {
            if last.replace(process(id)) != Some(process(id)) || !in_sessions {
                sessions.begin();
                session_count += 1;
            }
            numbers[id as usize] = number;
            sessions.push(V::steps(history, id));
        }
        let number = |transaction: TransactionId| numbers[transaction as usize];
        let write_order = history.versions.write_order(transactions).into_iter();
        let write_order = write_order.map(|(one, other)| (number(one), number(other))).collect();
        Self { sessions, session_count, ids, write_order }
    }

    fn clock_entries(&self) -> u64 {
        self.ids.len() as u64 * self.session_count
    }

    fn cycle(&self, level: Level) -> Option<Vec<TransactionId>> {
        let cycle = self.sessions.cycle(level, &self.write_order)?;
        Some(cycle.into_iter().map(|number| self.ids[number]).collect())
    }
}

fn sentence<D: DataType>(
    transactions: &Transactions<D>,
    level: Level,
    cycle: &[TransactionId],
    readers: &[TransactionId],
) -> Text {
    let named = |ids: &[TransactionId]| {
        let indices: Vec<u64> = ids.iter().map(|&id| transactions.span(id).index).collect();
        wording::transactions(&indices)
    };
    match (cycle, readers) {
        ([_], _) => text!(
            "{} depends on {}, but read the initial value of a key that {} wrote. This violates \
             {level}.",
            if readers.is_empty() { "a transaction".into() } else { named(readers) },
            named(cycle),
            named(cycle)
        ),
        _ => text!(
            "{} have no commit order that explains the reads{} under {level}.",
            named(cycle),
            if readers.is_empty() { Text::default() } else { text!(" of {}", named(readers)) }
        ),
    }
}
