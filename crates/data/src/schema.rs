//! What a built-in server prints besides its records:
//!
//! ```text
//! glomers:table|shop|notes|{"key":["id"],"sequences":["id"],"references":{"owner":["users","id"]}}
//! glomers:omitted|the foreign table rates
//! ```

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::formats::split_names;
use crate::patterns::pattern;
use crate::records::{DATABASE, FieldMap, KEY, Record};

const TABLE: &str = "glomers:table|";
const OMITTED: &str = "glomers:omitted|";

/// The columns that have a special role. Its tables are patterns.
#[derive(Debug, Default)]
pub(crate) struct Schema {
    keys: BTreeMap<String, Vec<String>>,
    /// The columns that the database fills from a sequence.
    pub(crate) sequences: FieldMap<()>,
    /// Each foreign key, with the table and the column that it refers to.
    pub(crate) references: FieldMap<(String, String)>,
}

/// The JSON of one line. The aggregates of SQL are null without rows.
#[derive(Deserialize)]
struct Columns {
    key: Option<Vec<String>>,
    sequences: Option<Vec<String>>,
    references: Option<BTreeMap<String, (String, String)>>,
}

/// Whether a line of `state` has data.
pub fn is_data(line: &str) -> bool {
    !(line.starts_with(TABLE) || line.starts_with(OMITTED))
}

/// The data that a server can't print, according to its sorted lines.
pub fn omitted(lines: &[String]) -> impl Iterator<Item = &str> {
    after_prefix(lines, OMITTED)
}

fn after_prefix<'a>(sorted: &'a [String], prefix: &'a str) -> impl Iterator<Item = &'a str> {
    let first = sorted.partition_point(|line| line.as_str() < prefix);
    sorted[first..].iter().map_while(move |line| line.strip_prefix(prefix))
}

impl Schema {
    /// Adds the tables in the sorted lines of one store.
    pub(crate) fn add(&mut self, lines: &[String], random_words: &BTreeSet<String>) {
        let name = |names: &str| pattern(&split_names(names).1, random_words);
        for line in after_prefix(lines, TABLE) {
            let (names, json) = line.split_at(line.find('{').unwrap_or(0));
            let Ok(Columns { key, sequences, references }) = serde_json::from_str(json) else {
                continue;
            };
            let table = name(names);
            for column in sequences.into_iter().flatten() {
                self.sequences.insert(&table, &column, ());
            }
            for (column, (target, key)) in references.into_iter().flatten() {
                self.references.insert(&table, &column, (name(&target), key));
            }
            self.keys.extend(key.map(|key| (table, key)));
        }
    }

    /// What all versions of a record have in common, as far as that is known.
    pub(crate) fn key_of(&self, record: &Record) -> Vec<String> {
        let columns = self.keys.get(&record.table).into_iter().flatten().map(String::as_str);
        [DATABASE, KEY].into_iter().chain(columns).map(|it| record.get(it).to_owned()).collect()
    }
}
