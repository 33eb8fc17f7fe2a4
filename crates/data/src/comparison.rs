//! Compares the data after a fault with the data before and after its operation without the fault.
//! This is a pure function of those three readings, and of the noise.
//!
//! - `change`: what the operation does; `rules`: when another value is only noise;
//! - `table`: the differences of one table; `links`: those between tables;
//! - `self_test`: which changes the rules hide.

mod change;
mod links;
mod rules;
mod self_test;
mod table;

use std::collections::{BTreeMap, BTreeSet};

use bigdecimal::BigDecimal;

use self::change::Change;
pub use self::rules::Moment;
use self::rules::{Context, Rules};
pub use self::table::Mismatch;
use crate::noise::{Noise, Source};
use crate::patterns::pattern;
use crate::reading::{Data, Table};
use crate::records::FieldMap;
use crate::schema::Schema;
use crate::values::number;
use crate::{Deviation, SelfTest};

/// The data before and after an operation, without the fault.
pub struct Reference<'a> {
    before: &'a Data,
    after: &'a Data,
    noise: &'a Noise,
    schema: Schema,
    changes: BTreeMap<Table, Change>,
    /// The tokens that exist when the operation begins. Until then, all runs are equal.
    old_tokens: BTreeSet<&'a str>,
    /// For each foreign key of a changed table, the keys that exist then.
    referents: FieldMap<BTreeSet<String>>,
    /// For each field that seems to have a sequence, its highest number then.
    last_numbers: FieldMap<BigDecimal>,
    /// The tables that are compared, if not all are.
    scope: Option<BTreeSet<String>>,
}

impl<'a> Reference<'a> {
    pub fn new(before: &'a Data, after: &'a Data, noise: &'a Noise) -> Self {
        let words = &noise.random_words;
        let schema = after.schema(words);
        let tables = after.since(before, words).into_iter();
        let changes = BTreeMap::from_iter(tables.map(|it| (it.0, Change::new(it.1, &schema))));

        let start = noise.start.as_ref().unwrap_or(before);
        let (mut referents, mut last_numbers) = (FieldMap::default(), FieldMap::default());
        for (_, table) in changes.keys() {
            let learned = noise.generated.of_table(table).filter(|_| !noise.has_unknown_start);
            for (field, _) in learned.filter(|(_, source)| **source == Source::Sequence) {
                let records = start.records_of(table, words);
                if let Some(last) = records.iter().filter_map(|it| number(it.get(field))).max() {
                    last_numbers.insert(table, field, last);
                }
            }
            for (field, (target, key)) in schema.references.of_table(table) {
                let records = start.records_of(target, words);
                referents.insert(
                    table,
                    field,
                    records.iter().map(|it| it.get(key).into()).collect(),
                );
            }
        }
        let old_tokens = words_in(start, !noise.tokens.is_empty(), |it| noise.tokens.contains(it));
        Self {
            before,
            after,
            noise,
            schema,
            changes,
            old_tokens,
            referents,
            last_numbers,
            scope: None,
        }
    }

    /// Compares only the tables with these names.
    #[must_use]
    pub fn within(mut self, tables: &BTreeSet<String>) -> Self {
        let scope =
            BTreeSet::from_iter(tables.iter().map(|it| pattern(it, &self.noise.random_words)));
        self.changes.retain(|(_, table), _| scope.contains(table));
        Self { scope: Some(scope), ..self }
    }

    pub fn compare(&self, actual: &Data, moment: Moment) -> Mismatch {
        let expected = if moment == Moment::Before { self.before } else { self.after };
        let mut tables = actual.since(expected, &self.noise.random_words);
        tables.retain(|(_, table), _| self.scope.as_ref().is_none_or(|it| it.contains(table)));

        // A token that is gone everywhere has been renamed, as by a worker that has restarted.
        let is_needed = !self.old_tokens.is_empty() && !tables.is_empty();
        let constants = words_in(actual, is_needed, |word| self.old_tokens.contains(word));
        let context = self.context(moment, actual, &constants);
        let broken_links = match moment {
            Moment::Before => Vec::new(),
            Moment::After => links::broken(&context, &self.changes, &tables),
        };

        let mut mismatch = Mismatch::default();
        let unchanged = Change::default();
        for (table, sides) in tables {
            let change = self.changes.get(&table).unwrap_or(&unchanged);
            table::compare(&Rules::new(&context, &table.1, change), sides, &mut mismatch);
        }
        // Any other difference breaks links too.
        if mismatch.differences.is_empty() {
            mismatch.differences = broken_links;
        }

        // Replicas have the same differences, and so may several records of a table.
        mismatch.differences.sort();
        mismatch.differences.dedup_by_key(|difference| difference.name());
        mismatch
            .differences
            .sort_by_key(|it| (it.deviation == Deviation::Other, it.field.is_some()));
        mismatch
    }

    /// Gives the comparison the data with each change of the operation missing, and with each
    /// applied twice. `actual` is the reading whose clock the rules use.
    pub fn self_test(&self, actual: &Data) -> SelfTest {
        let context = self.context(Moment::After, actual, &self.old_tokens);
        let mut result = SelfTest::default();
        for ((host, table), change) in &self.changes {
            if actual.stores.contains_key(host) {
                self_test::add(&Rules::new(&context, table, change), &mut result);
            }
        }
        result
    }

    fn context<'c>(
        &'c self,
        moment: Moment,
        actual: &Data,
        constants: &'c BTreeSet<&'c str>,
    ) -> Context<'c> {
        let Self { noise, schema, old_tokens, referents, last_numbers, .. } = self;
        let clock = actual.clock;
        Context { moment, clock, noise, schema, old_tokens, constants, referents, last_numbers }
    }
}

/// Some words of a reading. Most comparisons need none, and then don't read all its lines.
fn words_in(data: &Data, is_needed: bool, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<&str> {
    if is_needed { data.words().filter(|word| is_wanted(word)).collect() } else { BTreeSet::new() }
}

#[cfg(test)]
mod tests;
