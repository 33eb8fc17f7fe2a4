//! The entries of a job's matrix.

use std::collections::BTreeMap;

use crate::project::init::yaml::{Node, Value};

/// GitHub's own limit.
const MAX_ENTRIES: usize = 256;

/// Values by their paths, such as `db.url`.
pub(super) type Entry = BTreeMap<String, String>;

/// A job without a matrix has one empty entry.
pub(super) fn entries(job: &Node) -> Vec<Entry> {
    let matrix = job.get("strategy").and_then(|strategy| strategy.get("matrix"));
    let Some(matrix @ Node { value: Value::Map(keys), .. }) = matrix else {
        return vec![Entry::new()];
    };
    let axes = Vec::from_iter(keys.keys().filter(|key| *key != "include" && *key != "exclude"));

    let mut entries = vec![Entry::new()];
    for axis in &axes {
        let values = Vec::from_iter(matrix.items(axis).iter().map(|value| flattened(axis, value)));
        let pairs = entries.iter().flat_map(|entry| values.iter().map(move |it| (entry, it)));
        let joined = pairs.map(|(entry, value)| entry.clone().into_iter().chain(value.clone()));
        entries = joined.take(MAX_ENTRIES).map(Entry::from_iter).collect();
    }
    for excluded in matrix.items("exclude").iter().map(|item| flattened("", item)) {
        entries.retain(|entry| excluded.iter().any(|(path, value)| entry.get(path) != Some(value)));
    }
    entries.retain(|entry| !entry.is_empty());

    // An inclusion extends each entry whose axes it agrees with, or else is an entry of its own.
    let mut further = Vec::new();
    let is_axis = |path: &str| axes.iter().any(|axis| path.split('.').next() == Some(axis));
    for included in matrix.items("include").iter().map(|item| flattened("", item)) {
        let agrees = |entry: &&mut Entry| {
            included.iter().all(|(path, value)| !is_axis(path) || entry.get(path) == Some(value))
        };
        let extended = Vec::from_iter(entries.iter_mut().filter(agrees));
        if extended.is_empty() {
            further.push(included.clone());
        }
        for entry in extended {
            entry.extend(included.clone());
        }
    }
    entries.extend(further);
    entries.truncate(MAX_ENTRIES);
    if entries.is_empty() { vec![Entry::new()] } else { entries }
}

fn flattened(path: &str, node: &Node) -> Entry {
    match &node.value {
        Value::Text(text) => Entry::from([(path.to_owned(), text.clone())]),
        Value::Map(fields) => {
            let below = |name| format!("{path}.{name}").trim_start_matches('.').to_owned();
            fields.iter().flat_map(|(name, value)| flattened(&below(name), value)).collect()
        }
        Value::Null | Value::List(_) => Entry::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::project::init::yaml;

    #[test]
    fn entries_are_combined_excluded_and_included() {
        let job = "strategy: {matrix: {
            db: [{name: a}, {name: b}], os: [x, y],
            exclude: [{db: {name: a}, os: y}],
            include: [{os: x, url: u}, {os: z}]}}";
        let describe = |entry: &Entry| String::from_iter(entry.values().map(String::as_str));
        let entries = entries(&yaml::parse(job).unwrap());
        assert_eq!(Vec::from_iter(entries.iter().map(describe)), ["axu", "bxu", "by", "z"]);
    }
}
