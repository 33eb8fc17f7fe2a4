//! Splits the lines that `state` prints into records with a table and named fields.
//!
//! The guide's commands print JSON after a table's name, a JSON array for each key, or `INSERT`
//! statements. The fields of any other line are its words.
//!
//! Only tables and columns have names. The fields of a hash and the keys of a JSON value are data:
//! they are compared like columns, but findings have only their [digests](data_name).

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::data_name;

/// The field that has the whole key, of which the table is only the pattern.
const KEY: &str = "key";
const VALUE: &str = "value";
/// It precedes each part of a field's path that is data.
const DATA: char = '\0';
/// A UUID or a hash has at least this many hexadecimal digits.
const MIN_HEX_DIGITS: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Record {
    pub(crate) table: String,
    pub(crate) fields: BTreeMap<String, String>,
}

/// The records in one line. If the line names no table, they belong to the table `host`.
pub(crate) fn parse(line: &str, host: &str) -> Vec<Record> {
    if let Some(records) = of_key(line) {
        return records;
    }
    let record = of_insert(line).or_else(|| of_json(line)).unwrap_or_else(|| of_words(line));
    if record.table.contains(char::is_alphabetic) {
        vec![record]
    } else {
        vec![Record { table: host.to_owned(), ..record }]
    }
}

impl Record {
    fn new(key: &str) -> Self {
        Self { table: key.to_owned(), fields: BTreeMap::from([(KEY.to_owned(), key.to_owned())]) }
    }

    /// A missing field reads as null.
    pub(crate) fn get(&self, field: &str) -> &str {
        self.fields.get(field).map_or("null", String::as_str)
    }

    /// The fields that either record has, and whose values differ.
    pub(crate) fn differing_fields<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a str> {
        let only_in_other = other.fields.keys().filter(|name| !self.fields.contains_key(*name));
        let names = self.fields.keys().chain(only_in_other).map(String::as_str);
        names.filter(|name| self.get(name) != other.get(name))
    }

    /// Adds one field for each leaf of a value. A text that contains JSON counts as that JSON.
    fn add(&mut self, path: &str, value: &Value) {
        let child = |name: &str| match path {
            "" => name.to_owned(),
            _ => format!("{path}.{name}"),
        };
        match value {
            Value::Object(entries) if !entries.is_empty() => {
                entries.iter().for_each(|(name, value)| self.add(&child(&as_data(name)), value));
            }
            Value::Array(items) if !items.is_empty() => {
                for (number, item) in (1_usize..).zip(items) {
                    self.add(&child(&number.to_string()), item);
                }
            }
            Value::String(text) => self.add_text(path, text),
            leaf => self.set(path, leaf.to_string()),
        }
    }

    fn add_text(&mut self, path: &str, text: &str) {
        match collection(text) {
            Some(nested) => self.add(path, &nested),
            None => self.set(path, text.to_owned()),
        }
    }

    fn set(&mut self, path: &str, text: String) {
        self.fields.insert(if path.is_empty() { VALUE } else { path }.to_owned(), text);
    }
}

fn as_data(name: &str) -> String {
    format!("{DATA}{name}")
}

fn collection(text: &str) -> Option<Value> {
    text.starts_with(['{', '[']).then(|| serde_json::from_str(text).ok())?
}

/// `[DATABASE, KEY, VALUE]`. Each element of a list or a set is a record, and so is each entry of a
/// hash whose names are identifiers.
fn of_key(line: &str) -> Option<Vec<Record>> {
    let whole = collection(line)?;
    let [_, Value::String(key), value] = &whole.as_array()?[..] else { return None };
    let record = |fields: &[(&str, &Value)]| {
        let mut record = Record::new(key);
        fields.iter().for_each(|(name, value)| record.add(name, value));
        record
    };
    let Value::Array(items) = value else { return Some(vec![record(&[("", value)])]) };
    if items.chunks(2).all(is_member_with_score) {
        let of_member = |pair: &[Value]| record(&[("", &pair[0]), ("score", &pair[1])]);
        return Some(items.chunks(2).map(of_member).collect());
    }
    let Some(entries) = items.iter().map(hash_entry).collect::<Option<Vec<_>>>() else {
        return Some(items.iter().map(|item| record(&[("", item)])).collect());
    };
    if entries.iter().all(|(name, _)| pattern(name, &BTreeSet::new()) == *name) {
        let mut record = Record::new(key);
        entries.iter().for_each(|(name, value)| record.add(&as_data(name), value));
        return Some(vec![record]);
    }
    let of_entry = |&(name, value)| record(&[("field", &Value::from(name)), ("", value)]);
    Some(entries.iter().map(of_entry).collect())
}

/// A sorted set lists each member before its score.
fn is_member_with_score(pair: &[Value]) -> bool {
    let is_number = |text: &str| text.parse::<f64>().is_ok();
    let [Value::String(member), Value::String(score)] = pair else { return false };
    !is_number(member) && is_number(score)
}

fn hash_entry(item: &Value) -> Option<(&str, &Value)> {
    match &item.as_array()?[..] {
        [Value::String(name), value @ Value::String(_)] => Some((name, value)),
        _ => None,
    }
}

/// A JSON object, which may follow some names. The last of them is its table.
fn of_json(line: &str) -> Option<Record> {
    let (names, object) = line.split_at(line.find('{')?);
    let columns = collection(object)?;
    let mut record = Record::new(words(&names.replace('"', "")).last().map_or("", String::as_str));
    columns.as_object()?.iter().for_each(|(name, value)| record.add(name, value));
    Some(record)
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

/// The words of a key.
pub fn parts(key: &str) -> impl Iterator<Item = &str> {
    key.split(|it: char| !it.is_alphanumeric()).filter(|part| !part.is_empty())
}

/// A key with `*` in place of its identifiers and of these words, such as `user:*:orders`.
pub(crate) fn pattern(key: &str, random_words: &BTreeSet<String>) -> String {
    let mut pattern = String::new();
    for segment in key.split_inclusive(|it: char| !it.is_alphanumeric() && it != '-') {
        let (text, separator) = without_separator(segment, |it| it.is_alphanumeric() || it == '-');
        let is_hex = text.chars().all(|it| it.is_ascii_hexdigit() || it == '-');
        if is_hex && text.len() >= MIN_HEX_DIGITS {
            pattern.extend(["*", separator]);
            continue;
        }
        for piece in segment.split_inclusive(|it: char| !it.is_alphanumeric()) {
            let (part, separator) = without_separator(piece, char::is_alphanumeric);
            let is_masked = is_identifier(part) || random_words.contains(part);
            pattern.extend([if is_masked { "*" } else { part }, separator]);
        }
    }
    // An identifier may contain a varying number of separators.
    while let Some(pair) = ["*-*", "*_*"].into_iter().find(|pair| pattern.contains(pair)) {
        pattern = pattern.replace(pair, "*");
    }
    pattern
}

/// The path of a field with `*` in place of its identifiers, and digests in place of other data.
/// A position in a line is neither.
pub(crate) fn pattern_of_field(path: &str) -> String {
    if path.parse::<usize>().is_ok() {
        return path.to_owned();
    }
    let path = pattern(path, &BTreeSet::new());
    let Some((column, data)) = path.split_once(DATA) else { return path };
    let conceal = |part: &str| if part == "*" { part.to_owned() } else { data_name::digest(part) };
    let parts = Vec::from_iter(data.replace(DATA, "").split('.').map(conceal));
    format!("{column}{}", parts.join("."))
}

fn without_separator(piece: &str, is_text: fn(char) -> bool) -> (&str, &str) {
    piece.split_at(piece.find(|it| !is_text(it)).unwrap_or(piece.len()))
}

/// A name may end in one digit, as `oauth2` does.
fn is_identifier(part: &str) -> bool {
    let stem = part.strip_suffix(|it: char| it.is_ascii_digit()).unwrap_or(part);
    stem.contains(|it: char| it.is_ascii_digit()) || stem.is_empty() && !part.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> String {
        let describe = |Record { table, fields }: Record| {
            let fields = fields.into_iter().filter(|(name, value)| name != KEY || *value != table);
            let fields = fields.map(|(name, value)| format!(" {name}={value}"));
            format!("{table}:{}", String::from_iter(fields).replace(DATA, ""))
        };
        Vec::from_iter(parse(line, "host").into_iter().map(describe)).join("; ")
    }

    #[test]
    fn each_format_has_tables_and_fields() {
        for (line, expected) in [
            (r#"app|"Users"|{"id": 1, "a": {"b": [7, null]}}"#, "Users: a.b.1=7 a.b.2=null id=1"),
            (r#"{"card": "x", "tags": []}"#, "host: card=x key= tags=[]"),
            (r#"["0","n","3"]"#, "n: value=3"),
            (r#"["0","job","{\"state\":\"new\"}"]"#, "job: state=new"),
            (r#"["0","queue",["a","a"]]"#, "queue: value=a; queue: value=a"),
            (r#"["0","due",["a","1","b","2"]]"#, "due: score=1 value=a; due: score=2 value=b"),
            (r#"["0","user",[["age","3"],["name","x"]]]"#, "user: age=3 name=x"),
            (r#"["0","h",[["17","x"],["18","y"]]]"#, "h: field=17 value=x; h: field=18 value=y"),
            (r"INSERT INTO `t` (`a`, `b`) VALUES (1,'x,\'y');", "t: a=1 b=x,'y"),
            ("INSERT INTO t VALUES(1,NULL);", "t: 1=1 2=NULL"),
            ("order 7  2024-01-02 03:04:05.6+00 x", "order: 2=7 3=2024-01-02 03:04:05.6+00 4=x"),
            ("1,alice", "host: 2=alice key=1"),
            ("note {unclosed", "note: 2={unclosed"),
        ] {
            assert_eq!(parsed(line), expected, "{line}");
        }
    }

    #[test]
    fn only_columns_keep_their_names() {
        let [ann, org] = ["ann@example", "org"].map(data_name::digest);
        for (line, expected) in [
            (r#"["0","hash",[["ann@example.org","1"]]]"#, "DATA"),
            (r#"["0","hash",[["ann@example.org","1"],["17","2"]]]"#, "field value field value"),
            (r#"["0","set",["ann@example.org"]]"#, "value"),
            (r#"["0","sorted",["ann@example.org","1"]]"#, "score value"),
            (r#"["0","list",["{\"ann@example.org\":1}"]]"#, "DATA"),
            (r#"["0","stream",[["1-0",["ann@example.org","1"]]]]"#, "1 *.* *.*"),
            (r#"["0","text","{\"ann@example.org\":[1],\"17\":2}"]"#, "* DATA.*"),
            (r#"users {"seen": {"ann@example.org": 1}}"#, "seen.DATA"),
            (r#"INSERT INTO t (seen) VALUES ('{"ann@example.org":1}');"#, "seen.DATA"),
        ] {
            let paths = parse(line, "host").into_iter().flat_map(|it| it.fields.into_keys());
            let names = paths.filter(|path| path != KEY).map(|path| pattern_of_field(&path));
            let expected = expected.replace("DATA", &format!("{ann}.{org}"));
            assert_eq!(Vec::from_iter(names).join(" "), expected, "{line}");
        }
    }

    #[test]
    fn a_pattern_keeps_only_the_fixed_words_of_a_key() {
        let random_words = BTreeSet::from(["qwerty".to_owned()]);
        for (key, expected) in [
            ("user:17:orders", "user:*:orders"),
            ("q:{mail}:t:0f3a9c1e-beef-4abc-face-0123456789ab", "q:{mail}:t:*"),
            ("auth.oauth2_tokens", "auth.oauth2_tokens"),
            ("session-a1b2_9-qwerty", "session-*"),
            ("größe:7", "größe:*"),
        ] {
            assert_eq!(pattern(key, &random_words), expected);
        }
    }
}
