//! A new token may have any name, but it must have the same one wherever the operation writes it.
//! An item that refers to the first attempt's order breaks that; see
//! `a_new_token_has_one_name_everywhere`.

use std::collections::{BTreeMap, BTreeSet};

use super::change::Change;
use super::rules::{Context, Rules, StableFields};
use crate::patterns::{parts, pattern_of_field};
use crate::reading::{Sides, Table};
use crate::records::Record;
use crate::{Deviation, Difference};

/// One field of the records that differ only in their noise.
type Location<'a> = (&'a Table, StableFields, &'a str);
/// The words in the generated fields of some records.
type Words<'a> = BTreeMap<Location<'a>, BTreeSet<&'a str>>;

/// The fields whose token is no longer that of the other fields. `tables` has the differences from
/// the data after the operation.
pub(super) fn broken(
    context: &Context<'_>,
    changes: &BTreeMap<Table, Change>,
    tables: &BTreeMap<Table, Sides>,
) -> Vec<Difference> {
    let tokens = &context.noise.tokens;
    if tokens.is_empty() || tables.is_empty() {
        return Vec::new();
    }
    let (mut expected, mut actual) = (Words::new(), Words::new());
    for (table, change) in changes {
        let (rules, sides) = (Rules::new(context, &table.1, change), tables.get(table));
        let is_kept = |it: &&Record| sides.is_none_or(|sides| sides.old.binary_search(it).is_err());
        let others = sides.into_iter().flat_map(|sides| &sides.new);
        add(&mut expected, &rules, table, change.written());
        add(&mut actual, &rules, table, change.written().filter(is_kept).chain(others));
    }

    let mut locations = BTreeMap::<&str, Vec<&Location<'_>>>::new();
    for (location, words) in expected.iter().filter(|(it, _)| actual.contains_key(it)) {
        let new =
            words.iter().filter(|it| tokens.contains(**it) && !context.constants.contains(*it));
        new.for_each(|token| locations.entry(token).or_default().push(location));
    }

    let mut differences = Vec::new();
    for linked in BTreeSet::from_iter(locations.into_values().filter(|it| it.len() > 1)) {
        let is_fixed = |word: &&str| !tokens.contains(*word) && expected[linked[0]].contains(word);
        let is_everywhere = |word| linked.iter().all(|location| actual[*location].contains(word));
        if actual[linked[0]].iter().filter(|word| !is_fixed(word)).any(is_everywhere) {
            continue;
        }
        let changed = linked.into_iter().filter(|it| actual[*it] != expected[*it]);
        differences.extend(changed.map(|((_, table), _, field)| Difference {
            table: table.clone(),
            field: Some(pattern_of_field(field)),
            deviation: Deviation::Other,
            counts: None,
        }));
    }
    differences
}

fn add<'a>(
    words: &mut Words<'a>,
    rules: &Rules<'_>,
    table: &'a Table,
    records: impl Iterator<Item = &'a Record>,
) {
    for record in records {
        let stable = rules.stable_fields(record);
        for (field, value) in record.fields.iter().filter(|it| rules.source(it.0).is_some()) {
            words.entry((table, stable.clone(), field)).or_default().extend(parts(value));
        }
    }
}
