//! The data of all stores at one time, and the records in which two such readings differ.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use glomers_protocol::NodeId;

use crate::formats;
use crate::patterns::{parts, pattern};
use crate::records::Record;
use crate::schema::{Schema, is_data};
use crate::values::Clock;

/// Finding the counterpart of a record takes quadratic time, so it has only this many candidates.
const MAX_CANDIDATES: usize = 256;

#[derive(Debug, Clone)]
pub struct Data {
    /// The sorted lines of each store.
    pub stores: BTreeMap<NodeId, Arc<[String]>>,
    pub clock: Clock,
}

/// The records of one table that only one of two readings has, in sorted order.
#[derive(Debug, Default)]
pub(crate) struct Sides {
    pub(crate) new: Vec<Record>,
    pub(crate) old: Vec<Record>,
    /// All elements of the lists that differ, if only in their order.
    pub(crate) new_lists: Vec<Vec<Record>>,
    pub(crate) old_lists: Vec<Vec<Record>>,
}

/// A store and one of its tables.
pub(crate) type Table = (NodeId, String);

impl Data {
    /// How it differs from an `old` reading, in the stores that both have. Only the lines that
    /// differ are parsed. The names of the tables have `*` in place of the `random_words`.
    pub(crate) fn since(
        &self,
        old: &Self,
        random_words: &BTreeSet<String>,
    ) -> BTreeMap<Table, Sides> {
        let mut tables = BTreeMap::<Table, Sides>::new();
        for (host, lines) in &self.stores {
            let Some(old_lines) = old.stores.get(host) else { continue };
            let [new, old] = subtract(lines, old_lines);
            let mut records = [Vec::new(), Vec::new()];
            for (is_new, lines) in [(true, new), (false, old)] {
                for line in lines.into_iter().filter(|line| is_data(line)) {
                    let line = parse(line, host, random_words);
                    if let Some(first) = line.records.first().filter(|_| line.is_ordered) {
                        let sides = tables.entry((host.clone(), first.table.clone())).or_default();
                        let side = if is_new { &mut sides.new_lists } else { &mut sides.old_lists };
                        side.push(line.records.clone());
                    }
                    records[usize::from(!is_new)].extend(line.records);
                }
            }
            records.iter_mut().for_each(|side| side.sort_unstable());
            for (is_new, records) in
                [true, false].into_iter().zip(subtract(&records[0], &records[1]))
            {
                for record in records {
                    let sides = tables.entry((host.clone(), record.table.clone())).or_default();
                    if is_new { &mut sides.new } else { &mut sides.old }.push(record.clone());
                }
            }
        }
        tables
    }

    /// All records of the tables with this name.
    pub(crate) fn records_of(&self, table: &str, random_words: &BTreeSet<String>) -> Vec<Record> {
        let word = parts(table).max_by_key(|word| word.len()).unwrap_or_default();
        let mut records = Vec::new();
        for (host, lines) in &self.stores {
            let likely = lines.iter().filter(|line| is_data(line) && line.contains(word));
            records.extend(likely.flat_map(|line| parse(line, host, random_words).records));
        }
        records.retain(|record| record.table == table);
        records
    }

    /// The words of all lines.
    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        self.stores.values().flat_map(|lines| lines.iter()).flat_map(|line| parts(line))
    }

    pub(crate) fn schema(&self, random_words: &BTreeSet<String>) -> Schema {
        let mut schema = Schema::default();
        self.stores.values().for_each(|lines| schema.add(lines, random_words));
        schema
    }

    /// Whether another reading has exactly the same lines, in the stores that this one has.
    pub fn equals(&self, other: &Self) -> bool {
        self.stores.iter().all(|(host, lines)| other.stores.get(host).is_none_or(|it| it == lines))
    }

    /// The names of the tables that differ from those of an `earlier` reading.
    pub fn changed_tables(&self, earlier: &Self) -> BTreeSet<String> {
        self.since(earlier, &BTreeSet::new()).into_keys().map(|(_, name)| name).collect()
    }

    /// The names of the tables with a record that a `later` reading lacks. A new record takes the
    /// place of an old one only if their keys are equal, or unknown.
    pub fn tables_with_lost_records(
        &self,
        later: &Self,
        random_words: &BTreeSet<String>,
    ) -> BTreeSet<String> {
        let schema = self.schema(random_words);
        let has_lost = |sides: &Sides| {
            let [mut own, mut others] = [&sides.new, &sides.old]
                .map(|side| Vec::from_iter(side.iter().map(|record| schema.key_of(record))));
            own.sort_unstable();
            others.sort_unstable();
            !subtract(&own, &others)[0].is_empty()
        };
        let tables = self.since(later, random_words).into_iter();
        tables.filter(|(_, sides)| has_lost(sides)).map(|((_, name), _)| name).collect()
    }
}

fn parse(line: &str, host: &NodeId, random_words: &BTreeSet<String>) -> formats::Line {
    let mut line = formats::parse(line, host.as_str());
    let table = line.records.first().map(|it| pattern(&it.table, random_words)).unwrap_or_default();
    line.records.iter_mut().for_each(|record| record.table.clone_from(&table));
    line
}

/// The items that only the first of two sorted multisets has, and those of only the second.
fn subtract<'a, T: Ord>(one: &'a [T], other: &'a [T]) -> [Vec<&'a T>; 2] {
    let mut only_in_one = Vec::new();
    let mut only_in_other = Vec::new();
    let mut other = other.iter().peekable();
    for item in one {
        while let Some(smaller) = other.next_if(|it| *it < item) {
            only_in_other.push(smaller);
        }
        if other.next_if_eq(&item).is_none() {
            only_in_one.push(item);
        }
    }
    only_in_other.extend(other);
    [only_in_one, only_in_other]
}

impl Sides {
    /// Removes the records that are probably two versions of one, and returns them. Those with the
    /// same key are paired first.
    pub(crate) fn take_versions(&mut self, schema: &Schema) -> Vec<(Record, Record)> {
        let mut pairs = self.take_pairs_by(|record| schema.key_of(record), |_, _| true);
        pairs.extend(self.take_pairs(|_, _| true));
        pairs
    }

    /// Like `take_pairs`, but only among the records that have the same key.
    pub(crate) fn take_pairs_by<K: Ord>(
        &mut self,
        key: impl Fn(&Record) -> K,
        is_allowed: impl Fn(&Record, &Record) -> bool,
    ) -> Vec<(Record, Record)> {
        let mut parts = BTreeMap::<K, Self>::new();
        for record in self.new.drain(..) {
            parts.entry(key(&record)).or_default().new.push(record);
        }
        for record in self.old.drain(..) {
            parts.entry(key(&record)).or_default().old.push(record);
        }
        let mut pairs = Vec::new();
        for mut part in parts.into_values() {
            pairs.extend(part.take_pairs(&is_allowed));
            self.new.append(&mut part.new);
            self.old.append(&mut part.old);
        }
        self.new.sort_unstable();
        self.old.sort_unstable();
        pairs
    }

    /// Removes pairs of a new and an old record that `is_allowed`, and returns them. Records with
    /// fewer differing fields are paired first.
    fn take_pairs(
        &mut self,
        is_allowed: impl Fn(&Record, &Record) -> bool,
    ) -> Vec<(Record, Record)> {
        // Both sides are sorted, so a counterpart is likely to have a similar position.
        let mut candidates = Vec::new();
        for (index, new) in self.new.iter().enumerate() {
            let middle = index * self.old.len() / self.new.len();
            let first = middle.saturating_sub(MAX_CANDIDATES / 2);
            for (position, old) in self.old.iter().enumerate().skip(first).take(MAX_CANDIDATES) {
                if is_allowed(new, old) {
                    let distance = new.differing_fields(old).count();
                    candidates.push((distance, position.abs_diff(middle), index, position));
                }
            }
        }
        candidates.sort_unstable();

        let mut new = Vec::from_iter(self.new.drain(..).map(Some));
        let mut old = Vec::from_iter(self.old.drain(..).map(Some));
        let mut pairs = Vec::new();
        for (.., index, position) in candidates {
            if new[index].is_some() && old[position].is_some() {
                pairs.extend(new[index].take().zip(old[position].take()));
            }
        }
        self.new.extend(new.into_iter().flatten());
        self.old.extend(old.into_iter().flatten());
        pairs
    }
}
