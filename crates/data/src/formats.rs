//! Splits the lines that `state` prints into records.
//!
//! A line is JSON after a table's name, a JSON array for one key, or an `INSERT` statement. The
//! fields of any other line are its words.

mod json;

use std::collections::BTreeSet;

use self::json::Json;
use crate::patterns::{DATA, pattern};
use crate::records::{DATABASE, Record, TYPE};

const VALUE: &str = "value";

/// The records in one line.
pub(crate) struct Line {
    pub(crate) records: Vec<Record>,
    /// Whether they are the elements of a list.
    pub(crate) is_ordered: bool,
}

/// If the line names no table, its records belong to the table `host`.
pub(crate) fn parse(line: &str, host: &str) -> Line {
    of_key(line).unwrap_or_else(|| {
        let mut record =
            of_insert(line).or_else(|| of_json(line)).unwrap_or_else(|| of_words(line));
        if !record.table.contains(char::is_alphabetic) {
            host.clone_into(&mut record.table);
        }
        Line { records: vec![record], is_ordered: false }
    })
}

impl Record {
    /// Adds one field for each leaf of a value. A text that contains JSON counts as that JSON.
    fn add(&mut self, path: &str, value: &Json) {
        let child = |name: &str| match path {
            "" => name.to_owned(),
            _ => format!("{path}.{name}"),
        };
        match value {
            Json::Object(entries) if entries.is_empty() => self.set_leaf(path, "{}"),
            Json::Object(entries) => {
                entries.iter().for_each(|(name, value)| self.add(&child(&as_data(name)), value));
            }
            Json::Array(items) if items.is_empty() => self.set_leaf(path, "[]"),
            Json::Array(items) => {
                for (number, item) in (1_usize..).zip(items) {
                    self.add(&child(&number.to_string()), item);
                }
            }
            Json::Text(text) => self.add_text(path, text),
            Json::Literal(text) => self.set_leaf(path, text),
        }
    }

    fn add_text(&mut self, path: &str, text: &str) {
        match Json::collection(text) {
            Some(nested) => self.add(path, &nested),
            None => self.set_leaf(path, text),
        }
    }

    fn set_leaf(&mut self, path: &str, text: &str) {
        self.set(if path.is_empty() { VALUE } else { path }, text);
    }
}

fn as_data(name: &str) -> String {
    format!("{DATA}{name}")
}

/// `[DATABASE, KEY, VALUE, TYPE]`, with the types of Redis. Each element of a collection is a
/// record, and so is each entry of a hash whose names are identifiers. Without the type, the order
/// of the elements is unknown.
fn of_key(line: &str) -> Option<Line> {
    let Json::Array(whole) = Json::collection(line)? else { return None };
    let (database, key, value, kind) = match &whole[..] {
        [database, Json::Text(key), value] => (database, key, value, None),
        [database, Json::Text(key), value, Json::Text(kind)] => (database, key, value, Some(kind)),
        _ => return None,
    };
    let record = |fields: &[(&str, &Json)]| {
        let mut record = Record::new(key);
        record.add(DATABASE, database);
        kind.iter().for_each(|kind| record.set(TYPE, kind));
        fields.iter().for_each(|(name, value)| record.add(name, value));
        record
    };
    let Json::Array(items) = value else {
        return Some(Line { records: vec![record(&[("", value)])], is_ordered: false });
    };

    let kind = kind.map(String::as_str);
    let has_scores = match kind {
        Some(kind) => kind == "zset",
        None => items.chunks(2).all(is_member_with_score),
    };
    let records = match items.iter().map(hash_entry).collect::<Option<Vec<_>>>() {
        _ if has_scores => {
            let of_member = |pair: &[Json]| record(&[("", &pair[0]), ("score", &pair[1])]);
            items.chunks_exact(2).map(of_member).collect()
        }
        None => items.iter().map(|item| record(&[("", item)])).collect(),
        Some(entries) if entries.iter().all(|it| pattern(it.0, &BTreeSet::new()) == it.0) => {
            let mut record = record(&[]);
            entries.iter().for_each(|(name, value)| record.add(&as_data(name), value));
            vec![record]
        }
        Some(entries) => {
            let name = |name: &str| Json::Text(name.to_owned());
            entries.iter().map(|it| record(&[("field", &name(it.0)), ("", it.1)])).collect()
        }
    };
    Some(Line { records, is_ordered: matches!(kind, Some("list" | "stream")) })
}

/// A sorted set lists each member before its score.
fn is_member_with_score(pair: &[Json]) -> bool {
    let is_number = |text: &str| text.parse::<f64>().is_ok();
    let [Json::Text(member), Json::Text(score)] = pair else { return false };
    !is_number(member) && is_number(score)
}

fn hash_entry(item: &Json) -> Option<(&str, &Json)> {
    let Json::Array(pair) = item else { return None };
    let [Json::Text(name), value @ Json::Text(_)] = &pair[..] else { return None };
    Some((name, value))
}

/// A JSON object, which may follow the names of its database and its table.
fn of_json(line: &str) -> Option<Record> {
    let (names, object) = line.split_at(line.find('{')?);
    let Json::Object(columns) = Json::collection(object)? else { return None };
    let (database, table) = split_names(names);
    let mut record = Record::new(&table);
    if !database.is_empty() {
        record.set(DATABASE, &database);
    }
    columns.iter().for_each(|(name, value)| record.add(name, value));
    Some(record)
}

/// The last of some names is the table, and the others are its database.
pub(crate) fn split_names(names: &str) -> (String, String) {
    let mut words = words(&names.replace('"', ""));
    let table = words.pop().unwrap_or_default();
    (words.join(" "), table)
}

/// `INSERT INTO table (columns) VALUES (values);`, where the columns are optional.
fn of_insert(line: &str) -> Option<Record> {
    let (target, values) = line.strip_prefix("INSERT INTO ")?.split_once(" VALUES")?;
    let values = values.trim().strip_prefix('(')?.strip_suffix(");")?;
    let target = target.replace(['`', '"', ')'], "");
    let (table, columns) = target.split_once('(').unwrap_or((&target, ""));
    let mut columns = columns.split(',').map(str::trim).filter(|name| !name.is_empty());
    let mut record = Record::new(table.trim());
    for (number, value) in (1_usize..).zip(sql_values(values)) {
        let column = columns.next().map_or_else(|| number.to_string(), str::to_owned);
        record.add_text(&column, value.trim());
    }
    Some(record)
}

/// The values of a list in SQL, without their quotes.
fn sql_values(list: &str) -> Vec<String> {
    let mut values = Vec::new();
    let mut value = String::new();
    let mut characters = list.chars();
    let mut is_quoted = false;
    while let Some(character) = characters.next() {
        match character {
            '\\' if is_quoted => value.extend(characters.next()),
            '\'' => is_quoted = !is_quoted,
            ',' if !is_quoted => values.push(std::mem::take(&mut value)),
            _ => value.push(character),
        }
    }
    values.push(value);
    values
}

/// The first word is the key, and the other fields have the numbers of their words.
fn of_words(line: &str) -> Record {
    let mut words = words(line).into_iter();
    let mut record = Record::new(&words.next().unwrap_or_default());
    record.fields.extend((2_usize..).map(|number| number.to_string()).zip(words));
    record
}

/// A date and the time after it are one word.
fn words(line: &str) -> Vec<String> {
    let mut words = Vec::<String>::new();
    let is_separator = |it: char| it.is_whitespace() || ",;|=".contains(it);
    for word in line.split(is_separator).filter(|word| !word.is_empty()) {
        let is_time = matches!(word.as_bytes(), [_, _, b':', _, _, b':', ..]);
        match words.last_mut() {
            Some(date) if is_time && date.parse::<jiff::civil::Date>().is_ok() => {
                *date = format!("{date} {word}");
            }
            _ => words.push(word.to_owned()),
        }
    }
    words
}

#[cfg(test)]
mod tests;
