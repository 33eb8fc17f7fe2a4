//! Lists that no order of the appends explains.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashSet;

use super::lists::{Lists, Prefix};
use super::versions::Versions;
use crate::anomaly::Anomaly;
use crate::interner::{ElementId, KeyId, NO_ELEMENT};
use crate::txn::report::Case;
use crate::txn::transaction_checker::TransactionChecker;
use crate::txn::transactions::{Action, TransactionId, Transactions};
use crate::{Mode, Subject, Value, text, wording};

impl Transactions<Lists> {
    /// The first committed transaction that read a list of `key` for which `is_evidence` holds.
    pub(super) fn first_reader(
        &self,
        key: KeyId,
        is_evidence: &dyn Fn(&[ElementId]) -> bool,
    ) -> Option<TransactionId> {
        let mut reads = self.committed_reads().filter(|read| read.key == key);
        let read = reads.find(|read| is_evidence(self.data.elements(key, read.observed)))?;
        Some(read.transaction)
    }
}

impl TransactionChecker<Lists> {
    pub(super) fn report_duplicates(&mut self) {
        let duplicates =
            self.transactions.data.duplicates(self.transactions.interner.element_count());
        if duplicates.is_empty() {
            return;
        }
        for transaction in self
            .transactions
            .ids()
            .filter(|&transaction| self.transactions.is_possible(transaction))
        {
            for (position, step) in
                self.transactions.micro_operations(transaction).iter().enumerate()
            {
                let Action::Read(prefix) = step.action else { continue };
                if duplicates
                    .get(&(step.key, prefix.branch))
                    .is_none_or(|&first| first >= prefix.length)
                {
                    continue;
                }
                let transactions = &self.transactions;
                self.report.add(Anomaly::DUPLICATE_ELEMENTS, || {
                    let mut counts: BTreeMap<Value, u64> = BTreeMap::new();
                    for &element in transactions.data.elements(step.key, prefix) {
                        *counts.entry(transactions.interner.element_value(element)).or_default() +=
                            1;
                    }
                    counts.retain(|_, count| *count > 1);
                    let fault = match counts.first_key_value() {
                        Some((value, count)) => {
                            text!("where value {} appears {count} times", value)
                        }
                        None => "which contains duplicates".into(),
                    };
                    let duplicates = Value::Map(
                        counts.into_iter().map(|(value, count)| (value, count.into())).collect(),
                    );
                    let mut case = transactions.wrong_read(
                        transaction,
                        position,
                        fault,
                        [("duplicates", duplicates)],
                    );
                    let appender = appender_of_duplicate(transactions, step.key, prefix);
                    if let Some(appender) = appender.filter(|&appender| appender != transaction) {
                        case.operations.insert(0, transactions.span(appender).index);
                    }
                    case
                });
            }
        }
    }

    pub(super) fn report_incompatible_orders(&mut self, versions: &Versions) {
        let transactions = &self.transactions;
        let incompatible = match self.options.mode {
            Mode::Strict => versions.contradictions(transactions),
            Mode::Compat => transactions.data.incompatible(),
        };
        if incompatible.is_empty() {
            return;
        }
        for (key, one, other) in incompatible {
            self.report.add(Anomaly::INCOMPATIBLE_ORDER, || {
                let list = |branch: u32| {
                    let elements = transactions.data.branch(key, branch).iter();
                    Value::Vector(
                        elements
                            .map(|&element| transactions.interner.element_value(element))
                            .collect(),
                    )
                };
                let reader = |branch| {
                    let whole = transactions.data.branch(key, branch);
                    let reader = transactions.first_reader(key, &|list| list == whole)?;
                    Some(transactions.span(reader).index)
                };
                let readers = [one, other].map(reader);
                let operations: Vec<u64> = readers.into_iter().flatten().collect();
                let [first, second] = readers.map(|index| {
                    index.map_or_else(|| "a transaction".into(), wording::transaction)
                });
                let (key, one, other) =
                    (transactions.interner.key_value(key), list(one), list(other));
                let differing = [(&one, &other), (&other, &one)].map(|(list, other)| {
                    let (list, other) = (list.as_sequence()?, other.as_sequence()?);
                    let position = list.iter().zip(other).position(|(one, other)| one != other)?;
                    Some(Subject::entry(&key, &list[position]))
                });
                Case {
                    subjects: differing.into_iter().flatten().collect(),
                    text: text!(
                        "{} read {} from key {}, and {} read {}, but neither list is a prefix of \
                         the other.",
                        first,
                        &one,
                        &key,
                        second,
                        &other
                    ),
                    violating: operations.clone(),
                    operations,
                    value: Value::record([
                        ("key", key),
                        ("values", Value::Vector(vec![one, other])),
                    ]),
                }
            });
        }
    }

    /// Looks for transactions whose appends to a key appear out of order, or whose later append
    /// appears without an earlier one.
    pub(super) fn report_append_orders(&mut self, versions: &Versions) {
        let transactions = &self.transactions;
        let element_count = transactions.interner.element_count();
        // For each element the one that its transaction appended to the same key before it.
        let mut earlier = vec![NO_ELEMENT; element_count];
        let mut last: BTreeMap<KeyId, ElementId> = BTreeMap::new();
        for transaction in
            transactions.ids().filter(|&transaction| transactions.is_possible(transaction))
        {
            last.clear();
            for step in transactions.micro_operations(transaction) {
                let Action::Write(element) = step.action else { continue };
                earlier[element as usize] = last.insert(step.key, element).unwrap_or(NO_ELEMENT);
            }
        }
        // Check every list, even one that contradicts the others.
        let mut seen_in = vec![0_u32; element_count];
        let mut swapped: BTreeSet<(TransactionId, ElementId)> = BTreeSet::new();
        for (round, (_, _, list)) in (1..).zip(transactions.data.all()) {
            for &element in list {
                let earlier = earlier[element as usize];
                let is_first = std::mem::replace(&mut seen_in[element as usize], round) != round;
                if is_first && earlier != NO_ELEMENT && seen_in[earlier as usize] != round {
                    swapped.extend(versions.writer(element).map(|writer| (writer, element)));
                }
            }
        }
        for (transaction, element) in swapped {
            self.report.add(Anomaly::APPEND_ORDER, || {
                let index = transactions.span(transaction).index;
                let key = transactions.interner.key_of(element);
                let reader = transactions.first_reader(key, &|list| {
                    let position = list.iter().position(|other| *other == element);
                    position.is_some_and(|end| !list[..end].contains(&earlier[element as usize]))
                });
                let reader = reader.map(|reader| transactions.span(reader).index);
                let key = transactions.interner.key_value(key);
                let [one, other] = [earlier[element as usize], element]
                    .map(|element| transactions.interner.element_value(element));
                Case {
                    text: text!(
                        "{} appended {} and then {} to key {}, but {} read {} without {} before \
                         it.",
                        wording::transaction(index),
                        &one,
                        &other,
                        &key,
                        reader.map_or_else(|| "a transaction".into(), wording::transaction),
                        &other,
                        &one
                    ),
                    operations: [index]
                        .into_iter()
                        .chain(reader.filter(|&reader| reader != index))
                        .collect(),
                    violating: Vec::from_iter(reader),
                    subjects: [&one, &other].map(|value| Subject::entry(&key, value)).into(),
                    value: Value::record([
                        ("op", transactions.operation_value(transaction)),
                        ("key", key),
                        ("elements", Value::Vector(vec![one, other])),
                    ]),
                }
            });
        }
    }
}

/// The transaction that appended the first element which a list has twice.
fn appender_of_duplicate(
    transactions: &Transactions<Lists>,
    key: KeyId,
    list: Prefix,
) -> Option<TransactionId> {
    let mut seen = FxHashSet::default();
    let &duplicate =
        transactions.data.elements(key, list).iter().find(|&&element| !seen.insert(element))?;
    transactions.ids().find(|&transaction| {
        let mut steps = transactions.micro_operations(transaction).iter();
        steps.any(|step| matches!(step.action, Action::Write(element) if element == duplicate))
    })
}
