//! The combined results of the nodes' assertions.

use std::collections::BTreeMap;

use glomers_node::sans_io::{Agreements, Assertion, Comparison, Disagreement, KeyedValue};
use glomers_node::{NodeId, Time};
use glomers_protocol::text::{escape, excerpt, node_or_host};

/// The maximum number of distinct messages that are tracked.
const MAX_PROPERTIES: usize = 1_000;
/// How much of a message or a location is kept, in characters.
const NAME_CHARS: usize = 200;

/// The results of the nodes' [assertions](glomers_node::assertions). Assertions with the same
/// message form one property, across all nodes.
///
/// All text is escaped and shortened, so it can be printed on a terminal. At most 1,000 properties
/// are tracked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Properties {
    by_message: BTreeMap<String, Property>,
    violations: Vec<PropertyViolation>,
    left_out: u64,
    unchecked: Option<String>,
}

/// All assertions with the same message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Property {
    /// The kind of assertion, as the SDK calls it: `Always`, `Sometimes`, `Reachable` and so on.
    pub kind: String,
    /// The file and line of its first report. Empty for an assertion across nodes.
    pub place: String,
    /// Whether it must be satisfied in at least one of many runs.
    pub must_be_seen: bool,
    /// Whether this run has satisfied it.
    pub is_seen: bool,
    /// Whether this run has violated it.
    pub is_violated: bool,
}

/// The first violation of a property.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PropertyViolation {
    /// The node.
    pub node: NodeId,
    /// The property.
    pub message: String,
    /// A sentence with the node, the property, its location and the details.
    pub sentence: String,
}

impl Properties {
    /// The properties by their messages.
    pub fn by_message(&self) -> &BTreeMap<String, Property> {
        &self.by_message
    }

    /// The first violation of each property, in order of occurrence.
    pub fn violations(&self) -> &[PropertyViolation] {
        &self.violations
    }

    /// The number of assertions ignored because there were too many distinct ones.
    pub fn left_out(&self) -> u64 {
        self.left_out
    }

    /// Why some assertions were not checked, in a sentence. `None` if all were.
    pub fn unchecked(&self) -> Option<&str> {
        self.unchecked.as_deref()
    }

    /// Records that some of a node's assertions are not checked. Returns a description, the first
    /// time.
    pub(crate) fn leave_unchecked(&mut self, node: &NodeId, reason: &str) -> Option<String> {
        if self.unchecked.is_some() {
            return None;
        }
        let node = escape(node.as_str());
        self.unchecked =
            Some(format!("Some assertions of node {node} were not checked: {}.", escape(reason)));
        self.unchecked.clone()
    }

    /// Compares a value of `assert_same` with the earlier ones. Returns a description if it
    /// is the first that can't be checked, or its property's first violation.
    pub(crate) fn observe_same(
        &mut self,
        agreements: &mut Agreements,
        node: &NodeId,
        at: (Time, u64),
        report: KeyedValue,
    ) -> Option<(String, Option<Box<Disagreement>>)> {
        let message = excerpt(report.message.as_bytes(), NAME_CHARS);
        if self.by_message.len() >= MAX_PROPERTIES && !self.by_message.contains_key(&message) {
            self.left_out += 1;
            let reason = format!("the nodes have more than {MAX_PROPERTIES} distinct messages");
            return Some((self.leave_unchecked(node, &reason)?, None));
        }
        let property = self.by_message.entry(message.clone()).or_insert_with(|| Property {
            kind: "Same".to_owned(),
            place: String::new(),
            must_be_seen: true,
            is_seen: true,
            is_violated: false,
        });
        match agreements.compare(node, at, report) {
            Comparison::Differs(disagreement) if !property.is_violated => {
                property.is_violated = true;
                let sentence = disagreement.to_string();
                let node = node.clone();
                self.violations.push(PropertyViolation {
                    node,
                    message,
                    sentence: sentence.clone(),
                });
                Some((sentence, Some(disagreement)))
            }
            Comparison::Untracked => {
                Some((self.leave_unchecked(node, "`assert_same` has too many keys")?, None))
            }
            _ => None,
        }
    }

    /// Records an assertion. Returns a description if it satisfies or violates its property for the
    /// first time.
    pub(crate) fn observe(&mut self, node: &NodeId, assertion: &Assertion) -> Option<String> {
        let name = |text: &str| excerpt(text.as_bytes(), NAME_CHARS);
        let message = name(&assertion.message);
        if self.by_message.len() >= MAX_PROPERTIES && !self.by_message.contains_key(&message) {
            self.left_out += 1;
            return None;
        }
        let property = self.by_message.entry(message.clone()).or_insert_with(|| Property {
            kind: name(&assertion.display_type),
            place: name(&assertion.location.to_string()),
            must_be_seen: false,
            is_seen: false,
            is_violated: false,
        });
        property.must_be_seen |= assertion.must_hit;
        if assertion.is_violated() {
            if std::mem::replace(&mut property.is_violated, true) {
                return None;
            }
            let sentence = format!(
                "{} {} violated one of its assertions: {assertion}.",
                node_or_host(node.as_str()),
                escape(node.as_str())
            );
            self.violations.push(PropertyViolation {
                node: node.clone(),
                message,
                sentence: sentence.clone(),
            });
            return Some(sentence);
        }
        let is_first = assertion.is_fulfilled() && !std::mem::replace(&mut property.is_seen, true);
        is_first.then(|| format!("On node {}, {assertion}.", escape(node.as_str())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assertion(assert_type: &str, message: &str, condition: bool) -> Assertion {
        let assertion = serde_json::json!({
            "hit": true, "must_hit": true, "assert_type": assert_type, "message": message,
            "condition": condition,
            "location": {"file": "a.go", "begin_line": 7}, "details": {"term": 3},
        });
        serde_json::from_value(assertion).expect("it is an assertion")
    }

    #[test]
    fn each_property_is_reported_when_first_satisfied_and_first_violated() {
        let mut properties = Properties::default();
        let (one, other) = (NodeId::from("n1"), NodeId::from("n2"));
        let mut observe = |node: &NodeId, kind, condition| {
            properties.observe(node, &assertion(kind, kind, condition))
        };
        assert_eq!(observe(&one, "sometimes", false), None);
        let seen = observe(&other, "sometimes", true).expect("it is seen for the first time");
        assert_eq!(seen, r#"On node n2, "sometimes" was true at a.go:7, with {"term":3}."#);
        assert_eq!(observe(&one, "sometimes", true), None);
        let broken = observe(&one, "always", false).expect("it is broken for the first time");
        assert_eq!(
            broken,
            r#"Node n1 violated one of its assertions: "always" was false at a.go:7, with {"term":3}."#
        );
        assert_eq!(observe(&other, "always", false), None);
        assert_eq!(properties.violations().len(), 1);
        assert!(
            properties.by_message()["sometimes"].is_seen
                && !properties.by_message()["always"].is_seen
        );
    }

    #[test]
    fn assertion_texts_are_escaped_and_bounded_in_length_and_number() {
        let mut properties = Properties::default();
        let node = NodeId::from("n1");
        let hostile = "\u{1b}[2J\u{202e}".repeat(1 << 16);
        let sentence =
            properties.observe(&node, &assertion("always", &hostile, false)).expect("it is broken");
        assert_eq!(escape(&sentence), sentence);
        assert!(sentence.len() < 10_000, "{} bytes", sentence.len());
        for number in 0..2 * MAX_PROPERTIES {
            properties.observe(&node, &assertion("always", &number.to_string(), false));
        }
        assert_eq!(properties.by_message().len(), MAX_PROPERTIES);
        assert_eq!((properties.violations().len(), properties.left_out()), (MAX_PROPERTIES, 1_001));
    }
}
