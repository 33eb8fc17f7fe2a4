//! Finds everything in a message that could be a client's value, and the field that holds it.

use std::hash::{BuildHasher, Hash};

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use serde_json::Value as Json;

use super::ValueId;
use crate::recording::Transfer;
use crate::values::{Body, ClientValue, plain};

/// An array up to this length may be a tuple, such as `[offset, value]`.
const MAX_TUPLE: usize = 4;

/// A hash of a message's type and a path into its payload.
pub(super) type Field = u64;

pub(super) fn child(field: Field, step: impl Hash) -> Field {
    FxBuildHasher.hash_one((field, step))
}

/// A hash of a message's type, and of the names and JSON types of its fields.
pub(super) fn shape(message: &Transfer) -> Field {
    let payload = message.payload();
    let fields = payload.iter().map(|(name, part)| (name, std::mem::discriminant(part)));
    fields.fold(child(0, message.kind()), child)
}

/// Scans the messages of one run.
pub(super) struct Scanner<'a> {
    ids: &'a FxHashMap<ClientValue, ValueId>,
    /// The clients' keys. Empty if the workload has none.
    keys: FxHashSet<&'a str>,
    found: Vec<(Option<Field>, ValueId)>,
    /// The fields that held something other than a value.
    rejected: FxHashSet<Field>,
    /// For each position in a short array, the field of the whole array.
    positions: FxHashMap<Field, Field>,
    /// The length of each array field, or zero if it varies.
    lengths: FxHashMap<Field, u64>,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(ids: &'a FxHashMap<ClientValue, ValueId>, values: &'a [ClientValue]) -> Self {
        Self {
            ids,
            keys: values.iter().filter_map(|value| value.key.as_deref()).collect(),
            found: Vec::new(),
            rejected: FxHashSet::default(),
            positions: FxHashMap::default(),
            lengths: FxHashMap::default(),
        }
    }

    /// The candidates in a message. A reply inherits the key of its request.
    pub(super) fn scan(
        &mut self,
        message: &Transfer,
        request: Option<&Transfer>,
    ) -> Vec<(Option<Field>, ValueId)> {
        let mut payload = message.payload();
        if let Some(key) =
            request.filter(|_| !self.keys.is_empty()).and_then(|request| request.field("key"))
        {
            payload.entry("key").or_insert(key);
        }
        self.object(&payload, child(0, message.kind()), None);
        std::mem::take(&mut self.found)
    }

    /// Merges the positions of arrays that turned out to be lists. Returns the rejected fields.
    pub(super) fn finish(self, contents: &mut [Vec<(Option<Field>, ValueId)>]) -> FxHashSet<Field> {
        let merged = |field: Field| {
            let list = self.positions.get(&field).filter(|list| self.lengths[*list] == 0);
            list.copied().unwrap_or(field)
        };
        for (field, _) in contents.iter_mut().flatten() {
            *field = field.map(merged);
        }
        self.rejected.iter().copied().map(merged).collect()
    }

    /// `key` is the client's key under which this part of the message is filed, if any.
    fn part(&mut self, part: &Json, field: Field, key: Option<&str>) {
        match part {
            Json::Object(entries) => self.object(entries, field, key),
            Json::Array(items) => self.array(items, child(field, "[]"), key),
            Json::Number(_) | Json::String(_) => self.scalar(plain(part), field, key),
            Json::Null | Json::Bool(_) => {}
        }
    }

    fn scalar(&mut self, value: String, field: Field, key: Option<&str>) {
        if key.is_none() && !self.keys.is_empty() {
            return;
        }
        match self.ids.get(&ClientValue { key: key.map(str::to_owned), value }) {
            Some(id) => self.found.push((Some(field), *id)),
            None => self.rejected.extend([field]),
        }
    }

    fn object(&mut self, entries: &Body, field: Field, key: Option<&str>) {
        for (name, part) in entries {
            // A set may be written as an object, with the values as its keys.
            self.scalar(name.clone(), child(field, "{}"), key);
            if key.is_none() && self.keys.contains(name.as_str()) {
                self.part(part, child(field, "*"), Some(name));
                continue;
            }
            // Names such as `7` and `n1` are data.
            let is_data = name.ends_with(|last: char| last.is_ascii_digit());
            self.part(part, child(field, if is_data { "0" } else { name }), key);
            if let Some(key) = self.as_key(part).filter(|_| key.is_none()) {
                for (other, part) in entries.iter().filter(|(other, _)| *other != name) {
                    self.part(part, child(child(field, name.as_str()), other.as_str()), Some(&key));
                }
            }
        }
    }

    fn array(&mut self, items: &[Json], field: Field, key: Option<&str>) {
        let length = self.lengths.entry(field).or_insert(items.len() as u64);
        if *length != items.len() as u64 {
            *length = 0;
        }
        let is_short = items.len() <= MAX_TUPLE;
        for (index, item) in items.iter().enumerate() {
            if !is_short || item.is_array() || item.is_object() {
                self.part(item, field, key);
                continue;
            }
            let position = child(field, index);
            self.positions.insert(position, field);
            self.part(item, position, key);
            if let Some(key) = self.as_key(item).filter(|_| key.is_none()) {
                // In `["append", key, value]`, the function is part of the field.
                let tuple = child(position, items[0].as_str().filter(|_| index > 0));
                for (other, item) in items.iter().enumerate().filter(|(other, _)| *other != index) {
                    self.part(item, child(tuple, other), Some(&key));
                }
            }
        }
    }

    fn as_key(&self, part: &Json) -> Option<String> {
        let is_candidate = !self.keys.is_empty() && (part.is_number() || part.is_string());
        is_candidate.then(|| plain(part)).filter(|key| self.keys.contains(key.as_str()))
    }
}
