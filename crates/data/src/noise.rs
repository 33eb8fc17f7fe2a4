//! What differs between runs without faults, and so says nothing about a fault.
//!
//! These differences are noise:
//!
//! - a time that lies within the run, or has moved by less than the run has lasted;
//! - a generated value, which differs in a run with another seed and clock;
//! - a number from a sequence: a second execution writes another value, where both began alike;
//! - a heartbeat: a number, a time or a generated value that also changes while the service idles.
//!
//! A generated field still counts if it is empty or zero, if its update is missing, if a value
//! changes that the operation usually leaves alone, or if the operation has added the same amount
//! to a number twice. A heartbeat counts only in that last case, and so does a time, if that amount
//! is at least 30 s.
//!
//! A value that follows from the test's random input, such as a total, is compared exactly. It is
//! treated as generated if the test sends other bytes under the fault, or if the test's host also
//! serves requests.

use std::collections::BTreeSet;

use crate::reading::{Data, Sides};
use crate::records::{self, Record};
use crate::values::{self, Clock};

/// What the runs without faults have shown so far. By default, only times are noise.
#[derive(Debug, Default)]
pub struct Noise {
    /// The words of keys that depend on the seed.
    pub random_words: BTreeSet<String>,
    generated: BTreeSet<Field>,
    /// The fields that vary only with the test's input.
    inputs: BTreeSet<Field>,
    idle_writes: Vec<IdleWrite>,
    /// The fields that earlier requests write only after the operation has begun.
    pending: BTreeSet<Field>,
    /// Whether a store could not be read at that moment, so that any field may be pending.
    pub(crate) has_unknown_start: bool,
}

/// The names of a table and of a field.
type Field = (String, String);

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
    pub fn learn_from_seed(&mut self, own: &Data, other: &Data) {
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

        self.generated = self.fields_of_seed(own, other);
    }

    /// Compares the data again, with another seed and clock only for the servers. What is equal
    /// now follows from the test's input, such as a total of random prices.
    pub fn learn_from_servers(&mut self, own: &Data, other: &Data) {
        let generated = self.fields_of_seed(own, other);
        self.inputs = &self.generated - &generated;
        self.generated = generated;
    }

    fn fields_of_seed(&self, own: &Data, other: &Data) -> BTreeSet<Field> {
        let shift = own.clock.now.abs_diff(other.clock.now);
        let clock = Clock { elapsed: own.clock.elapsed + shift, ..own.clock };
        let tables = own.since(other, &self.random_words).into_values();
        tables.flat_map(|Sides { new, old }| varying_fields(&new, &old, clock)).collect()
    }

    /// Compares what an operation writes in two executions of the test. The second gets other
    /// numbers from each sequence. A counter also continues, but then differs before the operation.
    pub fn learn_from_repetition(&mut self, first: [&Data; 2], second: [&Data; 2]) {
        let [own, other] =
            [first, second].map(|[before, after]| after.since(before, &self.random_words));
        let elapsed = first[1].clock.elapsed.max(second[1].clock.elapsed);
        let clock = Clock { elapsed, ..first[1].clock };
        for (table, own) in own {
            if let Some(other) = other.get(&table)
                && own.old.is_empty() == other.old.is_empty()
            {
                let before = varying_fields(&own.old, &other.old, clock);
                let mut after = varying_fields(&own.new, &other.new, clock);
                // The backlog of the first execution may leave another status in the second.
                let has_digit = |value: &str| value.contains(|it: char| it.is_ascii_digit());
                after.retain(|(_, name)| own.new.iter().any(|record| has_digit(record.get(name))));
                self.generated.extend(&(&after - &before) - &self.inputs);
            }
        }
    }

    /// Compares two readings of a service that has had no request between them.
    pub fn learn_from_idling(&mut self, earlier: &Data, later: &Data) {
        for mut sides in later.since(earlier, &self.random_words).into_values() {
            let pairs = sides.take_pairs(|_, _| true);
            let mut updates = Vec::new();
            for (new, old) in pairs {
                // A word that changes, such as a status, shows the progress of a slow job.
                let may_be_heartbeat = |name: &str| {
                    let value = new.get(name);
                    values::number(value).or(later.clock.time(value)).is_some()
                        || self.is_generated(&new, name)
                };
                let fields = BTreeSet::from_iter(new.differing_fields(&old).map(str::to_owned));
                if fields.iter().all(|name| may_be_heartbeat(name)) {
                    updates.push((new, Some(fields)));
                }
            }

            let additions = sides.new.into_iter().map(|record| (record, None));
            for (mut like, fields) in updates.into_iter().chain(additions) {
                like.fields.retain(|name, value| {
                    let is_changing = self.generated.contains(&(like.table.clone(), name.clone()))
                        || fields.iter().any(|it| it.contains(name));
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

    /// Compares the data when an operation begins with what becomes of it without that operation.
    pub fn learn_from_pending_work(&mut self, at_start: Option<&Data>, later: &Data) {
        self.has_unknown_start = at_start.is_none_or(|it| it.stores.len() < later.stores.len());
        let Some(at_start) = at_start else { return };
        for ((_, table), mut sides) in later.since(at_start, &self.random_words) {
            let field = |name: &str| (table.clone(), name.to_owned());
            for (new, old) in sides.take_pairs(|_, _| true) {
                self.pending.extend(new.differing_fields(&old).map(field));
            }
            let added = sides.new.iter().flat_map(|record| record.fields.keys());
            self.pending.extend(added.map(|name| field(name)));
        }
    }

    pub(crate) fn is_pending(&self, record: &Record, field: &str) -> bool {
        self.pending.contains(&(record.table.clone(), field.to_owned()))
    }

    pub fn has_generated_fields(&self) -> bool {
        !self.generated.is_empty()
    }

    pub fn has_pending_work(&self) -> bool {
        !self.pending.is_empty()
    }

    /// A heartbeat may create its record only after the operation has begun, and so with any id.
    pub(crate) fn is_of_new_heartbeat(&self, record: &Record, field: &str) -> bool {
        let is_heartbeat = self.idle_writes_of(record).any(|write| write.fields.is_some());
        is_heartbeat && self.is_pending(record, field) && !self.is_updated_when_idle(record, field)
    }

    pub(crate) fn is_generated(&self, record: &Record, field: &str) -> bool {
        self.generated.contains(&(record.table.clone(), field.to_owned()))
    }

    /// Whether an idle service updates this field of such a record.
    pub(crate) fn is_updated_when_idle(&self, record: &Record, field: &str) -> bool {
        self.idle_writes_of(record).any(|write| write.fields.iter().any(|it| it.contains(field)))
    }

    /// Whether an idle service adds such records.
    pub(crate) fn is_added_when_idle(&self, record: &Record) -> bool {
        self.idle_writes_of(record).any(|write| write.fields.is_none())
    }

    fn idle_writes_of(&self, record: &Record) -> impl Iterator<Item = &IdleWrite> {
        self.idle_writes.iter().filter(|IdleWrite { like, .. }| {
            like.table == record.table
                && like.fields.iter().all(|(name, value)| record.get(name) == value)
        })
    }
}

/// The fields that have other values in the second list of a table's records than in the first.
fn varying_fields(one: &[Record], other: &[Record], clock: Clock) -> BTreeSet<Field> {
    let (Some(Record { table, .. }), [_, ..]) = (one.first(), other) else {
        return BTreeSet::new();
    };
    let mut names = BTreeSet::from_iter(one.iter().chain(other).flat_map(|it| it.fields.keys()));
    names.retain(|name| {
        let [own, others] =
            [one, other].map(|all| BTreeSet::from_iter(all.iter().map(|it| it.get(name))));
        let is_unmatched = |value: &&str| !others.iter().any(|it| clock.is_only_timing(value, it));
        own.difference(&others).any(is_unmatched)
    });
    names.into_iter().map(|name| (table.clone(), name.clone())).collect()
}
