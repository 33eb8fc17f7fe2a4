//! The data of all stores at one time, and the records in which two such readings differ.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use glomers_protocol::NodeId;

use crate::records::{self, Record};
use crate::values::Clock;

/// Finding the counterpart of a record takes quadratic time, so it has only this many candidates.
const MAX_CANDIDATES: usize = 256;

#[derive(Debug, Clone)]
pub struct Data {
    /// The sorted lines of each store.
    pub stores: BTreeMap<NodeId, Arc<[String]>>,
    pub clock: Clock,
}

/// The records of one table that only one of two readings has. Both lists are sorted.
#[derive(Debug, Default)]
pub(crate) struct Sides {
    pub(crate) new: Vec<Record>,
    pub(crate) old: Vec<Record>,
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
            let [new, old] = subtract(lines, old_lines).map(|lines| {
                let records = lines.into_iter().flat_map(|it| records::parse(it, host.as_str()));
                let mut records = Vec::from_iter(records);
                records.sort_unstable();
                records
            });
            for (is_new, records) in [true, false].into_iter().zip(subtract(&new, &old)) {
                for Record { table, fields } in records {
                    let table = records::pattern(table, random_words);
                    let sides = tables.entry((host.clone(), table.clone())).or_default();
                    let side = if is_new { &mut sides.new } else { &mut sides.old };
                    side.push(Record { table, fields: fields.clone() });
                }
            }
        }
        tables
    }

    /// The same reading, in which a time may differ only by a short delay.
    pub fn with_strict_clock(&self) -> Self {
        Self { clock: self.clock.strict(), ..self.clone() }
    }

    /// The names of the tables that have more records than in a `later` reading.
    pub fn tables_with_more_than(
        &self,
        later: &Self,
        random_words: &BTreeSet<String>,
    ) -> BTreeSet<String> {
        let tables = self.since(later, random_words).into_iter();
        tables.filter(|(_, it)| it.new.len() > it.old.len()).map(|((_, name), _)| name).collect()
    }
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
    /// Removes pairs of a new and an old record that `is_allowed`, and returns them. Records with
    /// fewer differing fields are paired first.
    pub(crate) fn take_pairs(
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

    /// Divides it into parts whose records have the same key.
    pub(crate) fn split_by<K: Ord>(self, key: impl Fn(&Record) -> K) -> impl Iterator<Item = Self> {
        let mut parts = BTreeMap::<K, Self>::new();
        for record in self.new {
            parts.entry(key(&record)).or_default().new.push(record);
        }
        for record in self.old {
            parts.entry(key(&record)).or_default().old.push(record);
        }
        parts.into_values()
    }
}
