//! Compares the data after a fault with the data before and after its operation without the fault.
//! This is a pure function of those three readings, and of the noise.

use std::collections::{BTreeMap, BTreeSet};

use crate::noise::Noise;
use crate::reading::{Data, Sides, Table};
use crate::records::{self, Record};
use crate::values::{self, Clock};
use crate::{Deviation, Difference, IgnoredData, Variation};

/// How the data after a fault differs from one of the two readings without it.
#[derive(Debug, Default, PartialEq)]
pub struct Mismatch {
    /// One for each table or field, the most telling first.
    pub differences: Vec<Difference>,
    /// What differs too, but is noise.
    pub ignored: BTreeSet<IgnoredData>,
}

/// The two readings without the fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    Before,
    After,
}

/// The data before and after an operation, without the fault.
pub struct Reference<'a> {
    before: &'a Data,
    after: &'a Data,
    noise: &'a Noise,
    changes: BTreeMap<Table, Change>,
}

/// What the operation does to one table.
#[derive(Default)]
struct Change {
    /// How many more records the table has afterward.
    growth: isize,
    /// The earlier version of each updated record, and the later version of each earlier one.
    earlier: BTreeMap<Record, Record>,
    later: BTreeMap<Record, Record>,
    added: BTreeSet<Record>,
}

/// One table of one comparison.
struct TableComparison<'a> {
    moment: Moment,
    change: &'a Change,
    noise: &'a Noise,
    clock: Clock,
}

impl<'a> Reference<'a> {
    pub fn new(before: &'a Data, after: &'a Data, noise: &'a Noise) -> Self {
        let change = |mut sides: Sides| {
            let growth = sides.new.len().cast_signed() - sides.old.len().cast_signed();
            let earlier = BTreeMap::from_iter(sides.take_pairs(|_, _| true));
            let later = earlier.iter().map(|(new, old)| (old.clone(), new.clone())).collect();
            Change { growth, earlier, later, added: sides.new.into_iter().collect() }
        };
        let tables = after.since(before, &noise.random_words).into_iter();
        let changes = tables.map(|(table, sides)| (table, change(sides))).collect();
        Self { before, after, noise, changes }
    }

    pub fn compare(&self, actual: &Data, moment: Moment) -> Mismatch {
        let expected = if moment == Moment::Before { self.before } else { self.after };
        let mut mismatch = Mismatch::default();
        let unchanged = Change::default();
        for (table, sides) in actual.since(expected, &self.noise.random_words) {
            let change = self.changes.get(&table).unwrap_or(&unchanged);
            let comparison =
                TableComparison { moment, change, noise: self.noise, clock: actual.clock };
            let sides = comparison.remove_noise(sides, &mut mismatch.ignored);
            comparison.describe(&table.1, sides, &mut mismatch);
        }
        // Replicas have the same differences, and so may several records of a table.
        mismatch.differences.sort();
        mismatch.differences.dedup_by_key(|difference| difference.name());
        mismatch
            .differences
            .sort_by_key(|it| (it.deviation == Deviation::Other, it.field.is_some()));
        mismatch
    }
}

impl TableComparison<'_> {
    /// Removes the records of an idle service, and those that differ only in their noise.
    fn remove_noise(&self, mut sides: Sides, ignored: &mut BTreeSet<IgnoredData>) -> Sides {
        for records in [&mut sides.new, &mut sides.old] {
            for record in records.extract_if(.., |it| self.noise.is_added_when_idle(it)) {
                ignored.insert(IgnoredData { name: record.table, variation: Variation::Idle });
            }
        }

        // Only records with the same stable fields can be equivalent.
        let stable_fields = |record: &Record| {
            let mut fields = record.fields.clone();
            fields.retain(|name, value| {
                !(values::is_blank(value)
                    || self.noise.is_generated(record, name)
                    || self.noise.is_updated_when_idle(record, name)
                    || self.noise.is_of_new_heartbeat(record, name)
                    || self.clock.time(value).is_some())
            });
            fields
        };
        let is_equivalent = |actual: &Record, expected: &Record| {
            let mut fields = actual.differing_fields(expected);
            fields.all(|field| self.variation(actual, expected, field).is_some())
        };
        let mut rest = Sides::default();
        for mut alike in sides.split_by(stable_fields) {
            for (actual, expected) in alike.take_pairs(is_equivalent) {
                self.differences_of(&actual, &expected, ignored);
            }
            rest.new.append(&mut alike.new);
            rest.old.append(&mut alike.old);
        }
        rest.new.sort_unstable();
        rest.old.sort_unstable();
        rest
    }

    /// Adds the fields in which the most similar records differ, and the count of the others.
    fn describe(&self, table: &str, mut sides: Sides, mismatch: &mut Mismatch) {
        let surplus = sides.new.len().cast_signed() - sides.old.len().cast_signed();
        for (actual, expected) in sides.take_pairs(|_, _| true) {
            let differences = self.differences_of(&actual, &expected, &mut mismatch.ignored);
            mismatch.differences.extend(differences);
        }
        if surplus == 0 {
            return;
        }

        let deviation = match self.change.growth {
            0 => Deviation::Other,
            growth if growth.signum() == surplus.signum() => Deviation::Repeated,
            _ => Deviation::Missing,
        };
        // The counts leave out the records that the operation has nothing to do with.
        let usual = self.change.growth.max(-surplus).max(0);
        let counts = Some([usual + surplus, usual].map(isize::unsigned_abs));
        let table = table.to_owned();
        mismatch.differences.push(Difference { table, field: None, deviation, counts });
    }

    /// The fields in which two records differ. Those that are noise go to `ignored` instead.
    fn differences_of(
        &self,
        actual: &Record,
        expected: &Record,
        ignored: &mut BTreeSet<IgnoredData>,
    ) -> Vec<Difference> {
        let mut differences = Vec::new();
        for field in actual.differing_fields(expected) {
            let difference = Difference {
                table: actual.table.clone(),
                field: Some(records::pattern_of_field(field)),
                deviation: self.deviation(actual, expected, field),
                counts: None,
            };
            match self.variation(actual, expected, field) {
                Some(variation) => {
                    ignored.insert(IgnoredData { name: difference.name(), variation });
                }
                None => differences.push(difference),
            }
        }
        differences
    }

    /// Why a field may differ without a fault, if it may.
    fn variation(&self, actual: &Record, expected: &Record, field: &str) -> Option<Variation> {
        let value = actual.get(field);
        let usual = expected.get(field);
        let before = self.change.earlier.get(expected).map(|record| record.get(field));
        let is_extended_again = self.moment == Moment::After
            && before.is_some_and(|before| self.clock.is_extended_again(value, usual, before));
        if self.clock.is_only_timing(value, usual) && !is_extended_again {
            return Some(Variation::Time);
        }
        let has_earlier_number = before.and_then(values::number).is_some();
        if self.noise.is_updated_when_idle(expected, field) {
            // Both readings without the fault have had the same idle time, so their difference is
            // the operation's own step.
            let is_repeated = self.moment == Moment::After
                && has_earlier_number
                && self.clock.time(usual).is_none()
                && self.deviation(actual, expected, field) == Deviation::Repeated;
            return (!is_repeated).then_some(Variation::Idle);
        }
        if self.noise.is_of_new_heartbeat(expected, field) {
            return Some(Variation::Idle);
        }
        if !self.noise.is_generated(expected, field)
            || values::is_blank(value) != values::is_blank(usual)
        {
            return None;
        }

        // All runs are equal until the operation, so they have generated the same values by then.
        if self.noise.is_pending(expected, field) {
            return Some(Variation::Generated);
        }
        if !self.is_written(expected, field) {
            return self.noise.has_unknown_start.then_some(Variation::Generated);
        }

        // Any new value will do, but it matters whether, and how often, it was written.
        let is_explained = match (self.moment, self.deviation(actual, expected, field)) {
            (Moment::Before, _) | (_, Deviation::Missing) => false,
            (_, Deviation::Other) => true,
            // The second number of a sequence is twice its first.
            (_, Deviation::Repeated) => usual == "1" && !has_earlier_number,
        };
        is_explained.then_some(Variation::Generated)
    }

    /// Whether the operation gives a field of one of the expected records a new value.
    fn is_written(&self, expected: &Record, field: &str) -> bool {
        let Change { earlier, later, added, .. } = self.change;
        let other_versions = if self.moment == Moment::Before { later } else { earlier };
        match other_versions.get(expected) {
            Some(other) => other.get(field) != expected.get(field),
            None => added.contains(expected),
        }
    }

    /// How a field deviates from the data after the operation.
    fn deviation(&self, actual: &Record, expected: &Record, field: &str) -> Deviation {
        let value = actual.get(field);
        let usual = expected.get(field);
        let before = self.change.earlier.get(expected).map(|record| record.get(field));
        if before == Some(value) {
            return Deviation::Missing;
        }
        let is_repeated = match self.clock.time(value).zip(self.clock.time(usual)) {
            Some((time, usual_time)) => {
                time > usual_time && !self.noise.is_generated(expected, field)
            }
            None => match values::number(value).zip(values::number(usual)) {
                Some((value, usual)) => {
                    values::is_multiple(value, usual, before.and_then(values::number))
                }
                None => false,
            },
        };
        if is_repeated { Deviation::Repeated } else { Deviation::Other }
    }
}

#[cfg(test)]
mod tests;
