//! The consequences of the inferred version order.

use super::Registers;
use super::shown::{External, all_reads, reads, writes};
use super::versions::Versions;
use crate::interner::ElementId;
use crate::txn::judged::{Detail, InferredOrder, Judged};
use crate::txn::relation::Relation;
use crate::txn::transactions::{Action, MicroOperation, TransactionId};
use crate::txn::weak::Step;
use crate::{Text, text};

impl InferredOrder for Versions {
    type Data = Registers;

    fn detail(
        history: &Judged<'_, Self>,
        source: TransactionId,
        target: TransactionId,
        relation: Relation,
        names: (&Text, &Text),
    ) -> Option<Detail> {
        let Judged { transactions, versions, assumed } = *history;
        let (earlier, later) =
            (transactions.micro_operations(source), transactions.micro_operations(target));
        let (before, after): (Vec<External>, Vec<External>) = match relation {
            Relation::WriteWrite => (writes(earlier).collect(), writes(later).collect()),
            Relation::WriteRead => (writes(earlier).collect(), all_reads(later).collect()),
            _ => (reads(earlier).collect(), writes(later).collect()),
        };
        let precedes = |one: &External, other: &External| match relation {
            Relation::WriteRead => one.version == other.version,
            _ => {
                one.key == other.key
                    && (versions.precedes(one.version, other.version)
                        || assumed.contains(&(one.version, other.version)))
            }
        };
        let (found, left) = before.iter().find_map(|one| {
            after.iter().find(|other| precedes(one, other)).map(|other| (one, other))
        })?;
        let interner = &transactions.interner;
        let (value, next) =
            (interner.element_value(found.version), interner.element_value(left.version));
        let (key, (one, other)) = (interner.key_value(found.key), names);
        let reason = match relation {
            Relation::WriteWrite => {
                text!(
                    "{} overwrote {}'s value {} of key {} with {}",
                    other,
                    one,
                    &value,
                    &key,
                    &next
                )
            }
            Relation::WriteRead => {
                text!("{} read {} from key {}, which {} wrote", other, &value, &key, one)
            }
            _ => text!(
                "{} read {} from key {}, missing {}'s write of {}",
                one,
                &value,
                &key,
                other,
                &next
            ),
        };
        let next = (relation != Relation::WriteRead).then_some(next);
        Some(Detail { key, value, next, positions: (found.position, left.position), reason })
    }

    fn steps(history: &Judged<'_, Self>, transaction: TransactionId) -> impl Iterator<Item = Step> {
        let Judged { transactions, versions, .. } = *history;
        let steps = transactions.micro_operations(transaction).iter();
        let exact = move |step: &MicroOperation<ElementId>| {
            let key = step.key.into();
            match step.action {
                // Reads of the initial value count as reads of no write.
                Action::Write(version) => Some(Step::Write { key, value: version.into() }),
                Action::Read(version) if !versions.has_unique_writer(version) => None,
                Action::Read(version) if versions.is_initial(version) => {
                    Some(Step::Read { key, value: None })
                }
                Action::Read(version) => Some(Step::Read { key, value: Some(version.into()) }),
                Action::ReadUnknown => None,
            }
        };
        steps.filter_map(exact)
    }
}
