//! The result of a check.
//!
//! - `kind`: the kinds of findings.
//! - `text`: sentences in pieces, so that a page can link what they name.

mod kind;
mod text;

use std::fmt;

pub use kind::FindingKind;
use serde::{Deserialize, Serialize};
pub use text::{Pen, Piece, Text};

use crate::{Name, Value};

/// Whether a history meets the system's guarantees.
///
/// The variants are ordered so that the validity of several parts is their maximum.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "lowercase")]
pub enum Validity {
    /// The history is correct.
    #[default]
    Valid,
    /// The checker crashed, gave up, exceeded its budget, or had nothing to check.
    Unknown,
    /// The history violates a guarantee.
    Invalid,
}

impl Validity {
    /// The validity of several parts: invalid if any is, else unknown if any is, else valid.
    ///
    /// ```
    /// use glomers_check::Validity::{self, Invalid, Unknown, Valid};
    /// assert_eq!(Validity::merge([Valid, Unknown]), Unknown);
    /// assert_eq!(Validity::merge([Invalid, Unknown]), Invalid);
    /// assert_eq!(Validity::merge([]), Valid);
    /// ```
    pub fn merge(validities: impl IntoIterator<Item = Self>) -> Self {
        validities.into_iter().max().unwrap_or_default()
    }

    /// The value of `:valid?` in a results map: true, false or `:unknown`.
    pub fn to_value(self) -> Value {
        match self {
            Self::Valid => Value::Bool(true),
            Self::Unknown => Value::keyword("unknown"),
            Self::Invalid => Value::Bool(false),
        }
    }

    /// Reads what [`Validity::to_value`] wrote.
    pub fn from_value(value: &Value) -> Option<Self> {
        match value {
            Value::Bool(true) => Some(Self::Valid),
            Value::Bool(false) => Some(Self::Invalid),
            Value::Keyword(name) if name == "unknown" => Some(Self::Unknown),
            _ => None,
        }
    }
}

impl From<bool> for Validity {
    fn from(valid: bool) -> Self {
        if valid { Self::Valid } else { Self::Invalid }
    }
}

impl From<Validity> for Value {
    fn from(validity: Validity) -> Self {
        validity.to_value()
    }
}

impl fmt::Display for Validity {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Valid => "valid",
            Self::Unknown => "unknown",
            Self::Invalid => "invalid",
        })
    }
}

/// One fact for the user, in one sentence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The stored name of the [kind](Finding::kind()). Failures are grouped by it. `None` for a
    /// remark, which is not a reason for the verdict by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<Name>,
    /// The sentence. It may quote what a node sent: escape it before it reaches a terminal or a
    /// page.
    pub sentence: String,
    /// The same sentence in pieces, unless it is plain.
    #[serde(default, skip_serializing_if = "Text::is_plain")]
    pub pieces: Text,
    /// The indices of the operations that the sentence is about. Either entry of an operation
    /// stands for both. For a violation, they are a witness: they are invalid on their own, and
    /// remain so whichever of the history's other operations are added.
    pub operations: Vec<u64>,
    /// Those of the `operations` whose results are wrong. The others only prove that. There are
    /// several if they contradict each other, and any of them may be the wrong one. If this is
    /// empty, the last of the `operations` counts as the violating one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violating: Vec<u64>,
    /// The values that the sentence is about, such as a lost element or a duplicated id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subjects: Vec<Subject>,
    /// The node that the sentence is about, if it concerns a single node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The limit that the run missed, as an expectation: `latency.p99<20`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<String>,
    /// What a remark contains, if reports treat it specially.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remark: Option<RemarkKind>,
    /// For the headline of a run, the texts of the error replies that clients received: the first
    /// for each type of request and error code.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<String>,
    /// The verdict that a remark of the kind [`RemarkKind::Upstream`] reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upstream: Option<Validity>,
}

/// What a remark contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RemarkKind {
    /// The part of the headline that the verdict's sentence omits.
    Details,
    /// An excerpt of a node's log.
    Log,
    /// The number of further cases of the finding before it.
    More,
    /// The verdict of Maelstrom or Jepsen, where it differs.
    Upstream,
    /// A likely cause of the finding before it, without the prefix `hint:`.
    Hint,
    /// The operations that the finding before it cites, in words.
    Witness,
}

/// A value that a finding is about, as messages carry it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    /// The key under which it was written or sent, where there are keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The value.
    pub value: Value,
}

impl Finding {
    /// Creates a remark about these operations, from plain text.
    pub fn new(sentence: impl Into<String>, operations: impl Into<Vec<u64>>) -> Self {
        Self::remark(sentence.into(), operations)
    }

    /// Creates a finding of this kind about these operations.
    ///
    /// ```
    /// use glomers_check::{Finding, Piece, text};
    /// let finding = Finding::of("lost", text!("{} is not in the log.", Piece::operation(5)), [5]);
    /// assert_eq!(finding.sentence, "operation 5 is not in the log.");
    /// ```
    pub fn of(
        kind: impl Into<Name>,
        text: impl Into<Text>,
        operations: impl Into<Vec<u64>>,
    ) -> Self {
        Self { kind: Some(kind.into()), ..Self::remark(text, operations) }
    }

    /// A finding without a kind: it supports another finding, or explains the verdict without
    /// causing it.
    pub fn remark(text: impl Into<Text>, operations: impl Into<Vec<u64>>) -> Self {
        let text = text.into();
        Self {
            kind: None,
            sentence: text.to_string(),
            pieces: if text.is_plain() { Text::default() } else { text },
            operations: operations.into(),
            violating: Vec::new(),
            subjects: Vec::new(),
            node: None,
            limit: None,
            remark: None,
            errors: Vec::new(),
            upstream: None,
        }
    }

    /// What the finding reports. `None` for a remark.
    pub fn kind(&self) -> Option<FindingKind> {
        self.kind.as_deref().map(FindingKind::from_name)
    }

    /// Whether the finding is of this kind.
    pub fn is(&self, kind: FindingKind) -> bool {
        self.kind() == Some(kind)
    }

    /// A remark that Maelstrom or Jepsen would reach this other verdict.
    pub(crate) fn upstream(sentence: String, validity: Validity) -> Self {
        Self {
            upstream: Some(validity),
            ..Self::new(sentence, []).containing(RemarkKind::Upstream)
        }
    }

    /// The verdict of Maelstrom or Jepsen, if the finding reports that it differs.
    pub fn upstream_validity(&self) -> Option<Validity> {
        self.upstream
    }

    /// Replaces the sentence.
    #[must_use]
    pub fn with_text(self, text: impl Into<Text>) -> Self {
        let Self { sentence, pieces, .. } = Self::remark(text, []);
        Self { sentence, pieces, ..self }
    }

    /// The sentence in pieces. A sentence that was written or stored without pieces is a single
    /// piece.
    pub fn text(&self) -> Text {
        self.pieces.clone().or_plain(&self.sentence)
    }

    /// Marks the [violating](Self::violating) operations.
    #[must_use]
    pub(crate) fn violated_by(self, operations: impl Into<Vec<u64>>) -> Self {
        Self { violating: operations.into(), ..self }
    }

    /// Adds a value to the subjects.
    #[must_use]
    pub fn about(mut self, value: &Value) -> Self {
        self.subjects.push(Subject { key: None, value: value.clone() });
        self
    }

    /// Adds subjects, skipping duplicates.
    #[must_use]
    pub fn about_all(mut self, subjects: impl IntoIterator<Item = Subject>) -> Self {
        for subject in subjects {
            if !self.subjects.contains(&subject) {
                self.subjects.push(subject);
            }
        }
        self
    }

    /// Sets the node that the finding is about.
    #[must_use]
    pub fn of_node(mut self, node: impl Into<String>) -> Self {
        self.node = Some(node.into());
        self
    }

    /// Sets what a remark contains.
    #[must_use]
    pub fn containing(self, remark: RemarkKind) -> Self {
        Self { remark: Some(remark), ..self }
    }

    /// Whether the finding names a value, an operation or a node that can be traced.
    pub fn names_something(&self) -> bool {
        !self.subjects.is_empty() || !self.operations.is_empty() || self.node.is_some()
    }
}

impl Subject {
    /// A value under a key.
    pub fn entry(key: &Value, value: &Value) -> Self {
        Self { key: Some(key.clone()), value: value.clone() }
    }
}

/// The result of a checker.
#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// Whether the history is correct.
    pub validity: Validity,
    /// The results map, with upstream's keys where upstream has some; `:valid?` agrees with
    /// `validity`.
    pub results: Value,
    /// The findings, the most important first.
    pub findings: Vec<Finding>,
}

impl Verdict {
    /// A verdict whose results are `:valid?` followed by these entries.
    ///
    /// ```
    /// use glomers_check::{Validity, Verdict};
    /// let verdict = Verdict::new(Validity::Valid, [("count", 3)]);
    /// assert_eq!(verdict.results.to_string(), "{:valid? true, :count 3}");
    /// ```
    pub fn new<V: Into<Value>>(
        validity: Validity,
        entries: impl IntoIterator<Item = (&'static str, V)>,
    ) -> Self {
        let first = std::iter::once(("valid?", validity.to_value()));
        let rest = entries.into_iter().map(|(key, value)| (key, value.into()));
        Self { validity, results: Value::record(first.chain(rest)), findings: Vec::new() }
    }

    /// Creates a verdict whose results contain only `:valid?`.
    pub fn bare(validity: Validity) -> Self {
        Self::new::<Value>(validity, [])
    }

    /// An unknown verdict with its reason, under `:error` and as a finding.
    pub fn unknown(reason: impl Into<String>) -> Self {
        let reason = reason.into();
        let verdict = Self::new(Validity::Unknown, [("error", reason.as_str())]);
        verdict.with_finding(Finding::new(reason, []))
    }

    /// Makes the findings name nodes instead of their clients: "client 4's final read" becomes
    /// "n1's final read". `node_of` returns the node that a process talked to, if it is known.
    pub fn name_nodes(&mut self, node_of: &dyn Fn(u64) -> Option<String>) {
        let node = |piece: &Piece| match piece {
            Piece::Client { client, .. } => {
                node_of(*client).map(|node| Piece::Node { text: node.clone(), node })
            }
            _ => None,
        };
        self.replace_pieces(&node);
    }

    /// Gives the findings' clients another number, and another label such as `client bob`.
    pub fn rename_clients(&mut self, renamed: &dyn Fn(u64) -> Option<(u64, String)>) {
        self.replace_pieces(&|piece| {
            let Piece::Client { client, text } = piece else { return None };
            let (_, suffix) = text.split_once(&client.to_string())?;
            let (client, label) = renamed(*client)?;
            let label = Text::from(label + suffix);
            let label =
                if text.starts_with(char::is_uppercase) { label.capitalized() } else { label };
            Some(Piece::Client { client, text: label.to_string() })
        });
    }

    fn replace_pieces(&mut self, replacement: &dyn Fn(&Piece) -> Option<Piece>) {
        for finding in &mut self.findings {
            finding.pieces = finding.text().replacing(replacement);
            finding.sentence = finding.pieces.to_string();
            if finding.pieces.is_plain() {
                finding.pieces = Text::default();
            }
        }
    }

    /// Adds a finding.
    #[must_use]
    pub fn with_finding(mut self, finding: Finding) -> Self {
        self.findings.push(finding);
        self
    }
}
