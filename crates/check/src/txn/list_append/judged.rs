//! The consequences of the order in which lists show their elements.

use super::lists::{Lists, Prefix};
use super::versions::Versions;
use crate::interner::ElementId;
use crate::txn::judged::{Detail, InferredOrder, Judged};
use crate::txn::relation::Relation;
use crate::txn::transactions::{Action, MicroOperation, TransactionId, Transactions};
use crate::txn::weak::Step;
use crate::{Text, Value, text};

impl InferredOrder for Versions {
    type Data = Lists;

    fn detail(
        history: &Judged<'_, Self>,
        source: TransactionId,
        target: TransactionId,
        relation: Relation,
        (one, other): (&Text, &Text),
    ) -> Option<Detail> {
        let Judged { transactions, versions, assumed } = *history;
        let Transactions { data, interner, .. } = transactions;
        let (earlier, later) =
            (transactions.micro_operations(source), transactions.micro_operations(target));
        let written_at = |element: ElementId| {
            earlier.iter().position(
                |step| matches!(step.action, Action::Write(written) if written == element),
            )
        };
        let last_seen = |key, prefix| data.elements(key, prefix).last().copied();
        later.iter().enumerate().find_map(|(position, step)| {
            let key = interner.key_value(step.key);
            let (at, value, next, reason) = match (relation, step.action) {
                (Relation::WriteWrite, Action::Write(element)) => {
                    let is_assumed = |(_, next): &&(ElementId, ElementId)| *next == element;
                    let previous = match assumed.iter().find(is_assumed) {
                        Some(&(previous, _)) => previous,
                        None => versions.committed_before(transactions, step.key, element)?,
                    };
                    let (value, next) =
                        (interner.element_value(previous), interner.element_value(element));
                    let reason = text!(
                        "{} appended {} to key {} after {} appended {}",
                        other,
                        &next,
                        &key,
                        one,
                        &value
                    );
                    (written_at(previous)?, value, Some(next), reason)
                }
                (Relation::WriteRead, Action::Read(prefix)) => {
                    let last = last_seen(step.key, prefix)?;
                    let value = interner.element_value(last);
                    let reason =
                        text!("{} saw {}'s append of {} to key {}", other, one, &value, &key);
                    (written_at(last)?, value, None, reason)
                }
                (Relation::ReadWrite, Action::Write(element)) => {
                    let previous = versions.previous(step.key, element);
                    let saw = |other: &MicroOperation<Prefix>| {
                        other.key == step.key
                            && matches!(
                                other.action,
                                Action::Read(prefix) if last_seen(step.key, prefix) == previous
                            )
                    };
                    let value =
                        previous.map_or(Value::Nil, |previous| interner.element_value(previous));
                    let next = interner.element_value(element);
                    let reason =
                        text!("{} missed {}'s append of {} to key {}", one, other, &next, &key);
                    (earlier.iter().position(saw)?, value, Some(next), reason)
                }
                _ => return None,
            };
            Some(Detail { key, value, next, positions: (at, position), reason })
        })
    }

    fn steps(history: &Judged<'_, Self>, transaction: TransactionId) -> impl Iterator<Item = Step> {
        let Judged { transactions, versions, .. } = *history;
        let exact = move |step: &MicroOperation<Prefix>| {
            let key = step.key.into();
            match step.action {
                Action::Write(element) => Some(Step::Write { key, value: element.into() }),
                Action::Read(prefix) => {
                    // The transaction's own appends come last, and hide the version that it found.
                    let list = transactions.data.elements(step.key, prefix);
                    let is_own =
                        |element: &&ElementId| versions.writer(**element) == Some(transaction);
                    let found = list.iter().rev().find(|element| !is_own(element));
                    Some(Step::Read { key, value: found.map(|&element| element.into()) })
                }
                Action::ReadUnknown => None,
            }
        };
        transactions.micro_operations(transaction).iter().filter_map(exact)
    }

    fn write_order(
        &self,
        transactions: &Transactions<Lists>,
    ) -> Vec<(TransactionId, TransactionId)> {
        self.appended_in_order(transactions)
    }
}
