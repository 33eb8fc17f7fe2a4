//! What differs between runs without faults, and so says nothing about a fault.

use std::collections::{BTreeMap, BTreeSet};

use super::data::{Data, Sides};
use super::records::{self, Record};
use super::values::{self, Clock};

/// What the runs without faults have shown so far. By default, only times are noise.
#[derive(Debug, Default)]
pub(super) struct Noise {
    /// The words of keys that depend on the seed.
    pub(super) random_words: BTreeSet<String>,
    /// For each table, the fields that are generated.
    generated: BTreeMap<String, BTreeSet<String>>,
    idle_writes: Vec<IdleWrite>,
}

/// A write that the service makes without any request.
#[derive(Debug, PartialEq)]
struct IdleWrite {
    /// The table, and the fields that tell its record from others there.
    like: Record,
    /// The fields that it updates. `None` if it adds the record.
    fields: Option<BTreeSet<String>>,
}

impl Noise {
    /// Compares the data at the same request of the test, under two seeds and two clocks.
    pub(super) fn learn_from_seed(&mut self, own: &Data, other: &Data) {
        let tables = own.since(other, &BTreeSet::new());
        let mut random_words = BTreeSet::new();
        for (data, is_own) in [(other, true), (own, false)] {
            let lines = data.stores.values().flat_map(|lines| lines.iter());
            let vocabulary = BTreeSet::from_iter(lines.flat_map(|line| records::parts(line)));
            let unique = tables.values().flat_map(|it| if is_own { &it.new } else { &it.old });
            let words = unique.flat_map(|record| records::parts(&record.table));
            random_words.extend(words.filter(|word| !vocabulary.contains(word)));
        }
        self.random_words.extend(random_words.into_iter().map(str::to_owned));

        let shift = own.clock.now.abs_diff(other.clock.now);
        let clock = Clock { elapsed: own.clock.elapsed + shift, ..own.clock };
        for Sides { new, old } in own.since(other, &self.random_words).into_values() {
            self.learn_fields(&new, &old, clock);
        }
    }

    /// Compares what an operation inserts in two executions of the test. The second gets other
    /// numbers from each sequence. Updates show nothing, since a counter also continues.
    pub(super) fn learn_from_repetition(&mut self, first: [&Data; 2], second: [&Data; 2]) {
        let [own, other] =
            [first, second].map(|[before, after]| after.since(before, &self.random_words));
        for (table, own) in own {
            if let Some(other) = other.get(&table)
                && own.old.is_empty()
                && other.old.is_empty()
            {
                let clock = first[1].clock;
                let elapsed = clock.elapsed.max(second[1].clock.elapsed);
                self.learn_fields(&own.new, &other.new, Clock { elapsed, ..clock });
            }
        }
    }

    /// A field is generated if it has other values in the second list of records than in the first.
    fn learn_fields(&mut self, one: &[Record], other: &[Record], clock: Clock) {
        let (Some(Record { table, .. }), [_, ..]) = (one.first(), other) else { return };
        let names = BTreeSet::from_iter(one.iter().chain(other).flat_map(|it| it.fields.keys()));
        for name in names {
            let [own, others] =
                [one, other].map(|all| BTreeSet::from_iter(all.iter().map(|it| it.get(name))));
            let is_unmatched =
                |value: &&str| !others.iter().any(|it| clock.is_only_timing(value, it));
            if own.difference(&others).any(is_unmatched) {
                self.generated.entry(table.clone()).or_default().insert(name.clone());
            }
        }
    }

    /// Compares two readings of a service that has had no request between them.
    pub(super) fn learn_from_idling(&mut self, earlier: &Data, later: &Data) {
        for mut sides in later.since(earlier, &self.random_words).into_values() {
            let pairs = sides.take_pairs(|_, _| true);
            let updates = pairs.into_iter().map(|(new, old)| {
                let fields = BTreeSet::from_iter(new.differing_fields(&old).map(str::to_owned));
                (new, Some(fields))
            });
            for (mut like, fields) in updates.chain(sides.new.into_iter().map(|it| (it, None))) {
                let generated = self.generated.get(&like.table);
                like.fields.retain(|name, value| {
                    let is_changing =
                        generated.into_iter().chain(&fields).any(|it| it.contains(name));
                    let is_name = values::number(value).or(later.clock.time(value)).is_none();
                    is_name && !is_changing
                });
                let write = IdleWrite { like, fields };
                if !self.idle_writes.contains(&write) {
                    self.idle_writes.push(write);
                }
            }
        }
    }

    pub(super) fn is_generated(&self, record: &Record, field: &str) -> bool {
        self.generated.get(&record.table).is_some_and(|fields| fields.contains(field))
    }

    /// Whether an idle service updates this field of such a record.
    pub(super) fn is_updated_when_idle(&self, record: &Record, field: &str) -> bool {
        self.idle_writes_of(record).any(|write| write.fields.iter().any(|it| it.contains(field)))
    }

    /// Whether an idle service adds such records.
    pub(super) fn is_added_when_idle(&self, record: &Record) -> bool {
        self.idle_writes_of(record).any(|write| write.fields.is_none())
    }

    fn idle_writes_of(&self, record: &Record) -> impl Iterator<Item = &IdleWrite> {
        self.idle_writes.iter().filter(|IdleWrite { like, .. }| {
            like.table == record.table
                && like.fields.iter().all(|(name, value)| record.get(name) == value)
        })
    }
}
