//! One row of a table, or one element of a key.
//!
//! Only tables and columns have names. The fields of a hash and the keys of a JSON value are data:
//! they are compared like columns, but findings have only their [digests](crate::data_name).

use std::collections::BTreeMap;

use crate::patterns::pattern_of_field;

/// The field that has the whole key, of which the table is only the pattern.
pub(crate) const KEY: &str = "key";
pub(crate) const DATABASE: &str = "(database)";
/// The type of a key in Redis.
pub(crate) const TYPE: &str = "(type)";
/// What findings call the order of a list. No record has this field.
pub(crate) const ORDER: &str = "(order)";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Record {
    pub(crate) table: String,
    pub(crate) fields: BTreeMap<String, String>,
}

/// A value for each field of each table.
#[derive(Debug, Clone)]
pub(crate) struct FieldMap<T>(BTreeMap<String, BTreeMap<String, T>>);

impl Record {
    pub(crate) fn new(key: &str) -> Self {
        Self { table: key.to_owned(), fields: BTreeMap::from([(KEY.to_owned(), key.to_owned())]) }
    }

    /// A missing field reads as null.
    pub(crate) fn get(&self, field: &str) -> &str {
        self.fields.get(field).map_or("null", String::as_str)
    }

    pub(crate) fn set(&mut self, field: &str, value: &str) {
        self.fields.insert(field.to_owned(), value.to_owned());
    }

    /// The fields that either record has, and whose values differ.
    pub(crate) fn differing_fields<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a str> {
        let only_in_other = other.fields.keys().filter(|name| !self.fields.contains_key(*name));
        let names = self.fields.keys().chain(only_in_other).map(String::as_str);
        names.filter(|name| self.get(name) != other.get(name))
    }

    /// What findings call one of its fields.
    pub(crate) fn name_of(&self, field: &str) -> String {
        format!("{}.{}", self.table, pattern_of_field(field))
    }
}

impl<T> FieldMap<T> {
    pub(crate) fn get(&self, table: &str, field: &str) -> Option<&T> {
        self.0.get(table)?.get(field)
    }

    pub(crate) fn contains(&self, table: &str, field: &str) -> bool {
        self.get(table, field).is_some()
    }

    pub(crate) fn of_table(&self, table: &str) -> impl Iterator<Item = (&String, &T)> {
        self.0.get(table).into_iter().flatten()
    }

    /// The table and the field of each value.
    pub(crate) fn names(&self) -> impl Iterator<Item = (&String, &String)> {
        self.0.iter().flat_map(|(table, fields)| fields.keys().map(move |field| (table, field)))
    }

    pub(crate) fn insert(&mut self, table: &str, field: &str, value: T) {
        self.0.entry(table.to_owned()).or_default().insert(field.to_owned(), value);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T> Default for FieldMap<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}
