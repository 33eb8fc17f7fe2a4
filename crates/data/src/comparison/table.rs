//! The differences between two readings of one table.

use std::collections::BTreeSet;

use super::rules::{Moment, Rules};
use crate::patterns::pattern_of_field;
use crate::reading::Sides;
use crate::records::{ORDER, Record};
use crate::{Deviation, Difference, IgnoredData, Variation};

/// How the data after a fault differs from one of the two readings without it.
#[derive(Debug, Default, PartialEq)]
pub struct Mismatch {
    /// One for each table or field, the most telling first.
    pub differences: Vec<Difference>,
    /// What differs too, but is noise.
    pub ignored: BTreeSet<IgnoredData>,
}

/// The new side is the data after the fault.
pub(super) fn compare(rules: &Rules<'_>, mut sides: Sides, mismatch: &mut Mismatch) {
    let known = mismatch.differences.len();
    let is_equivalent = |actual: &Record, expected: &Record| {
        let mut fields = actual.differing_fields(expected);
        fields.all(|field| rules.variation(actual, expected, field).is_some())
    };
    let mut pairs = sides.take_pairs_by(|record| rules.stable_fields(record), is_equivalent);
    remove_idle_records(rules, &mut sides, mismatch);

    let surplus = sides.new.len().cast_signed() - sides.old.len().cast_signed();
    pairs.extend(sides.take_versions(rules.context.schema));
    for (actual, expected) in pairs {
        for field in actual.differing_fields(&expected) {
            let variation = rules.variation(&actual, &expected, field);
            mismatch.add(rules, field, rules.deviation(&actual, &expected, field), variation);
        }
    }
    if surplus != 0 {
        mismatch.differences.push(count_difference(rules, surplus));
    }
    if mismatch.differences.len() == known {
        compare_order(rules, &sides, mismatch);
    }
}

impl Mismatch {
    fn add(
        &mut self,
        rules: &Rules<'_>,
        field: &str,
        deviation: Deviation,
        variation: Option<Variation>,
    ) {
        let (table, field) = (rules.table.to_owned(), Some(pattern_of_field(field)));
        let difference = Difference { table, field, deviation, counts: None };
        match variation {
            Some(variation) => {
                self.ignored.insert(IgnoredData { name: difference.name(), variation });
            }
            None => self.differences.push(difference),
        }
    }
}

/// Either side may have more of them, but only by as many as an idle service adds; see
/// `idling_excuses_only_as_many_records_as_it_adds`.
fn remove_idle_records(rules: &Rules<'_>, sides: &mut Sides, mismatch: &mut Mismatch) {
    let Some(idle) = rules.idle else { return };
    let count = |records: &[Record]| records.iter().filter(|it| rules.is_idle_record(it)).count();
    let counts = [count(&sides.new), count(&sides.old)];
    let limit = counts[0].min(counts[1]) + idle.added.len() * rules.idle_periods() as usize;
    for records in [&mut sides.new, &mut sides.old] {
        for record in records.extract_if(.., |it| rules.is_idle_record(it)).take(limit) {
            mismatch.ignored.insert(IgnoredData { name: record.table, variation: Variation::Idle });
        }
    }
}

fn count_difference(rules: &Rules<'_>, surplus: isize) -> Difference {
    let growth = rules.change.growth;
    let deviation = match growth {
        0 => Deviation::Other,
        _ if growth.signum() == surplus.signum() => Deviation::Repeated,
        _ => Deviation::Missing,
    };
    // The counts leave out the records that the operation has nothing to do with.
    let usual = growth.max(-surplus).max(0);
    let counts = Some([usual + surplus, usual].map(isize::unsigned_abs));
    Difference { table: rules.table.to_owned(), field: None, deviation, counts }
}

/// Compares the lists of a table whose records are right; see `a_list_keeps_its_order`.
fn compare_order(rules: &Rules<'_>, sides: &Sides, mismatch: &mut Mismatch) {
    let Sides { new_lists, old_lists, .. } = sides;
    let [new, old] = [new_lists, old_lists].map(|it| BTreeSet::from_iter(it.iter().flatten()));
    let identity = |element: &Record| {
        let is_unchanged = new.contains(element) && old.contains(element);
        match is_unchanged && !rules.change.writes(element) {
            true => element.fields.clone(),
            false => rules.stable_fields(element),
        }
    };
    let orders = |lists: &[Vec<Record>]| {
        let order = |list: &Vec<Record>| {
            Vec::from_iter(list.iter().filter(|it| !rules.is_idle_record(it)).map(identity))
        };
        BTreeSet::from_iter(lists.iter().map(order).filter(|order| !order.is_empty()))
    };
    if orders(new_lists) == orders(old_lists) {
        return;
    }

    let mut reorderings = rules.change.reorderings.iter();
    let deviation = match rules.context.moment {
        Moment::After if reorderings.clone().any(|it| new_lists.contains(&it.before)) => {
            Deviation::Missing
        }
        Moment::After if reorderings.any(|it| new_lists.contains(&it.twice)) => Deviation::Repeated,
        _ => Deviation::Other,
    };
    // See `an_order_that_varies_without_faults_is_noise`.
    let variations = [
        (rules.idle.is_some_and(|idle| idle.is_reordered), Variation::Idle),
        (rules.is_pending(ORDER), Variation::Pending),
        (rules.source(ORDER).is_some() && deviation == Deviation::Other, Variation::Generated),
    ];
    let variation = variations.into_iter().find(|(applies, _)| *applies).map(|it| it.1);
    mismatch.add(rules, ORDER, deviation, variation);
}
