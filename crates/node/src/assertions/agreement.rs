//! Assertions across nodes: every node must report the same value for a key.

use std::collections::BTreeMap;
use std::fmt;

use glomers_protocol::text::{escape, excerpt};
use glomers_protocol::{Json, NodeId, RawValue};
use serde::{Deserialize, Serialize};

use crate::Time;

/// The memory limit of [`Agreements`], which is enough for about 500,000 small keys and values.
const MAX_BYTES: usize = 128 << 20;
/// The approximate memory of one key, without its text and its value's text.
const ENTRY_BYTES: usize = 250;
/// The maximum displayed length of a message, a key or a value, in characters.
const SHOWN_CHARS: usize = 200;

/// One evaluation of [`assert_same!`](crate::assertions::assert_same).
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeyedValue {
    /// A description of the property. Each message has its own keys.
    pub message: String,
    /// The key, as JSON.
    pub key: Box<RawValue>,
    /// The value that all nodes must report for the key, as JSON.
    pub value: Box<RawValue>,
}

/// The first value that any node has reported for each key. Keys and values are compared as JSON
/// values, so the order of an object's members does not matter.
#[derive(Debug, Clone, Default)]
pub struct Agreements {
    by_message: BTreeMap<String, BTreeMap<Box<str>, Sighting>>,
    used_bytes: usize,
}

/// A value, with the node that reported it and the time.
#[derive(Debug, Clone)]
struct Sighting {
    node: NodeId,
    time: Time,
    sequence: u64,
    /// Canonical JSON.
    value: Box<str>,
}

/// The result of comparing a value with the first value of its key.
#[derive(Debug)]
#[non_exhaustive]
pub enum Comparison {
    /// The key is new, or the values are equal.
    Agrees,
    /// The values differ.
    Differs(Box<Disagreement>),
    /// The key is new, but the memory limit is reached, so its values are not compared.
    Untracked,
}

/// Two values for one key. It is displayed as a sentence with both nodes, values and times, in
/// which all text is escaped and shortened.
#[derive(Debug)]
pub struct Disagreement {
    message: String,
    key: Box<str>,
    first: Sighting,
    second: Sighting,
}

impl Agreements {
    /// Compares a node's value with the first value of its key, or records it as the first.
    /// `sequence` is the position of the report in the caller's own log, if it keeps one.
    pub fn compare(
        &mut self,
        node: &NodeId,
        (time, sequence): (Time, u64),
        report: KeyedValue,
    ) -> Comparison {
        let KeyedValue { message, key, value } = report;
        let [key, value] = [key, value].map(|json| Box::<str>::from(Json::new(json).canonical()));
        let sighting = Sighting { node: node.clone(), time, sequence, value };
        match self.by_message.get(&message).and_then(|keys| keys.get(&key)) {
            Some(first) if first.value == sighting.value => Comparison::Agrees,
            Some(first) => {
                let (first, second) = (first.clone(), sighting);
                Comparison::Differs(Box::new(Disagreement { message, key, first, second }))
            }
            None if self.used_bytes >= MAX_BYTES => Comparison::Untracked,
            None => {
                self.used_bytes += ENTRY_BYTES + key.len() + sighting.value.len();
                let keys = self.by_message.entry(message).or_insert_with_key(|message| {
                    self.used_bytes += ENTRY_BYTES + message.len();
                    BTreeMap::new()
                });
                keys.insert(key, sighting);
                Comparison::Agrees
            }
        }
    }
}

impl Disagreement {
    /// The node, time and sequence number of the first report.
    pub fn first(&self) -> (&NodeId, Time, u64) {
        (&self.first.node, self.first.time, self.first.sequence)
    }

    /// Both reports in order, each as a predicate for its node: `reports "n1" for key 3`.
    pub fn reports(&self) -> [String; 2] {
        [&self.first, &self.second].map(|sighting| {
            format!("reports {} for key {}", shown(&sighting.value), shown(&self.key))
        })
    }
}

impl fmt::Display for Disagreement {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { message, key, first, second } = self;
        let [one, other] = [first, second].map(|sighting| escape(sighting.node.as_str()));
        match first.node == second.node {
            true => write!(formatter, "Node {one}")?,
            false => write!(formatter, "Nodes {one} and {other}")?,
        }
        let [message, key] = [message.as_str(), key].map(shown);
        write!(formatter, " violated \"{message}\": for key {key}, {first}, but {second}.")
    }
}

/// `n1 reported "n3" at 1.250 s`.
impl fmt::Display for Sighting {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, value) = (escape(self.node.as_str()), shown(&self.value));
        let seconds = self.time.since(Time::ZERO).as_secs_f64();
        write!(formatter, "{node} reported {value} at {seconds:.3} s")
    }
}

fn shown(text: &str) -> String {
    excerpt(text.as_bytes(), SHOWN_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compare(table: &mut Agreements, node: &str, ms: u64, texts: [&str; 3]) -> Comparison {
        let [message, key, value] = texts;
        let line = format!(r#"{{"message":"{message}","key":{key},"value":{value}}}"#);
        let report = serde_json::from_str(&line).expect("it is a report");
        table.compare(&node.into(), (Time::from_ns(ms * 1_000_000), 0), report)
    }

    #[test]
    fn values_are_compared_as_json_within_one_message_and_key() {
        let table = &mut Agreements::default();
        for (node, texts) in [
            ("n1", ["a", "[1,2]", r#"{"x":1,"y":null}"#]),
            ("n2", ["a", "[1, 2]", r#"{"y":null, "x":1}"#]),
            ("n2", ["a", "[2,1]", "5"]),
            ("n2", ["b", "[1,2]", "6"]),
        ] {
            assert!(matches!(compare(table, node, 250, texts), Comparison::Agrees), "{texts:?}");
        }
        let Comparison::Differs(found) = compare(table, "n3", 1500, ["b", "[1,2]", "7"]) else {
            panic!("6 is not 7")
        };
        assert_eq!(
            found.to_string(),
            "Nodes n2 and n3 violated \"b\": for key [1,2], n2 reported 6 at 0.250 s, but n3 \
             reported 7 at 1.500 s."
        );
    }

    #[test]
    fn a_full_table_still_compares_the_keys_that_it_has() {
        let table = &mut Agreements::default();
        compare(table, "n1", 0, ["a", "1", "1"]);
        table.used_bytes = MAX_BYTES;
        assert!(matches!(compare(table, "n1", 0, ["a", "2", "1"]), Comparison::Untracked));
        assert!(matches!(compare(table, "n1", 0, ["a", "1", "2"]), Comparison::Differs(_)));
    }
}
