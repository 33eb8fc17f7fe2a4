//! What happened to the subjects of a finding, reconstructed from the journal.
//!
//! - `subjects`: what a trail follows: values, operations, a node.
//! - `value`: whether a message carries a value.
//! - `tracer`: reads the journal once, passes each event to the modules below, and sorts their
//!   steps.
//! - `spread`: where a value went, which nodes had it, and which lost it.
//! - `operation`: an operation's requests and replies.
//! - `additions`: additions to a counter; `repeats`: messages that a node got more than once;
//!   `maxima`: parts that were merged by their maximum.
//! - `stored`: data that nodes kept in services; `split`: a compare-and-set implemented as a read
//!   and a write; `seq_kv`: stale replies of `seq-kv`.
//! - `node`: the errors of one node.
//! - `sentences`: shared helpers for wording.

mod additions;
mod maxima;
mod node;
mod operation;
mod repeats;
mod sentences;
mod seq_kv;
mod split;
mod spread;
mod stored;
mod subjects;
mod tracer;
mod value;

use std::fmt;
use std::time::Duration;

use glomers_check::{Finding, Text, Value};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::journal::Record;
pub(crate) use sentences::{duration, name, seconds};
use serde::{Deserialize, Serialize};
use subjects::Subjects;
pub use value::CarriedValue;

use crate::trace::Position;

/// The maximum number of steps in a trail. Further steps are only counted.
const MAX_STEPS: usize = 24;
/// How much of a message a step quotes, in characters.
const QUOTE_CHARS: usize = 160;
/// A shorter delay is not mentioned.
const SLOW: Duration = Duration::from_millis(100);

/// What happened to some values, operations or a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Trail {
    /// What it is about: `5`, `operation 12 (read nil)`.
    pub subject: String,
    /// What happened, in order: at most 24 steps.
    pub steps: Vec<Step>,
    /// How many more steps there were.
    pub left_out: u64,
    /// The conclusions drawn from the steps, as sentences.
    pub conclusions: Vec<String>,
    /// The conclusions as structured text, which the run page turns into links. Stored in the
    /// results, but omitted from output for scripts.
    #[serde(default, skip_serializing)]
    conclusion_pieces: Vec<Text>,
    #[serde(default, skip_serializing)]
    cause: Option<Text>,
    #[serde(default, skip_serializing)]
    hint: Option<Text>,
    #[serde(default, skip_serializing)]
    experiment: Option<Text>,
}

/// One thing that happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// When, counted from when the first operation could start, as in the history.
    #[serde(rename = "time-ns", with = "nanoseconds")]
    pub time: Time,
    /// The sequence number of the journal entry with which it began.
    pub sequence: u64,
    /// The nodes and clients involved. For messages, the sender comes first.
    pub hosts: Vec<NodeId>,
    /// The hosts that were sent a message and never got it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<NodeId>,
    /// The messages, by their numbers in the journal. If there are many, only the first few.
    pub messages: Vec<u64>,
    /// What happened, as a sentence without a full stop.
    pub text: String,
    /// `text` as structured text.
    #[serde(default, skip_serializing)]
    pieces: Text,
    /// Whether it is among the first to be dropped if there are too many steps.
    #[serde(skip)]
    is_minor: bool,
}

/// A time as a number of nanoseconds.
mod nanoseconds {
    use glomers_node::Time;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(time: &Time, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(time.as_ns())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Time, D::Error> {
        u64::deserialize(deserializer).map(Time::from_ns)
    }
}

impl Position {
    pub(crate) fn step<'a>(
        self,
        hosts: impl IntoIterator<Item = &'a NodeId>,
        messages: impl IntoIterator<Item = u64>,
        text: impl Into<Text>,
    ) -> Step {
        let pieces = text.into();
        Step {
            time: self.time,
            sequence: self.sequence,
            hosts: hosts.into_iter().cloned().collect(),
            lost: Vec::new(),
            messages: messages.into_iter().collect(),
            text: pieces.to_string(),
            pieces,
            is_minor: false,
        }
    }
}

impl Step {
    /// The step as structured text. Runs that were stored without pieces give a single plain piece.
    pub fn pieces(&self) -> Text {
        self.pieces.clone().or_plain(&self.text)
    }

    /// The sender and the recipient, if the step is a message: `n4 → n1`, `client 3 → n1`.
    pub fn route(&self) -> Option<Text> {
        None
    }

    /// The step in a few words, to follow its [`route`](Self::route): `gossip [0], dropped by the
    /// partition`.
    pub fn summary(&self) -> Text {
        self.pieces()
    }

    fn minor(self) -> Self {
        Self { is_minor: true, ..self }
    }

    fn lost(self, lost: Vec<NodeId>) -> Self {
        Self { lost, ..self }
    }
}

impl Trail {
    pub(crate) fn new(
        subject: String,
        steps: Vec<Step>,
        left_out: u64,
        conclusions: Vec<Text>,
    ) -> Self {
        let sentences = conclusions.iter().map(ToString::to_string).collect();
        Self {
            subject,
            steps,
            left_out,
            conclusions: sentences,
            conclusion_pieces: conclusions,
            cause: None,
            hint: None,
            experiment: None,
        }
    }

    /// The cause of the failure, in a short sentence or two: a fact, or an inference that nothing
    /// in the run contradicts. `None` if the evidence is insufficient. It is also the first of the
    /// [`conclusions`](Self::conclusions).
    pub fn cause(&self) -> Option<&Text> {
        self.cause.as_ref()
    }

    /// Advice from experience, without the prefix `hint:`. It is only given if this run shows a
    /// sign of the mistake.
    pub fn hint(&self) -> Option<&Text> {
        self.hint.as_ref()
    }

    /// What happened when the run was replayed with one change.
    pub fn experiment(&self) -> Option<&Text> {
        self.experiment.as_ref()
    }

    /// At most `limit` steps that tell the story, in order. Print each as its time, its
    /// [`route`](Step::route) and its [`summary`](Step::summary).
    pub fn key_steps(&self, limit: usize) -> Vec<&Step> {
        self.steps.iter().take(limit).collect()
    }

    /// The trail of a value. A message carries the value if its body, apart from the protocol's own
    /// keys, holds an equal JSON value or a key with that text. For a small number that can be a
    /// coincidence: the trail says what a message contains, not what it means.
    pub fn of_value(records: impl IntoIterator<Item = Record>, value: &Value) -> Self {
        tracer::trace(records, Subjects::value(value))
    }

    /// The trail of an operation, by the history index of its invocation or completion. `None` if
    /// there is no such operation. Reads the journal twice.
    pub fn of_operation<R: IntoIterator<Item = Record>>(
        mut journal: impl FnMut() -> R,
        index: u64,
    ) -> Option<Self> {
        let subjects = Subjects::operation(journal(), index);
        (!subjects.is_empty()).then(|| tracer::trace(journal(), subjects))
    }

    /// The trail of everything that a finding names. `None` if the journal has nothing about it.
    /// Reads the journal twice.
    pub fn of_finding<R: IntoIterator<Item = Record>>(
        mut journal: impl FnMut() -> R,
        finding: &Finding,
    ) -> Option<Self> {
        if !finding.names_something() {
            return None;
        }
        let subjects = Subjects::finding(journal(), finding);
        let trail = (!subjects.is_empty()).then(|| tracer::trace(journal(), subjects));
        trail.filter(|trail| !trail.steps.is_empty() || !trail.conclusions.is_empty())
    }

    /// The conclusions as structured text; see [`Step::pieces`].
    pub fn conclusion_pieces(&self) -> impl Iterator<Item = Text> {
        let pieces =
            self.conclusion_pieces.iter().cloned().chain(std::iter::repeat(Text::default()));
        self.conclusions.iter().zip(pieces).map(|(sentence, pieces)| pieces.or_plain(sentence))
    }

    /// The trail as results hold it under `:trail`.
    pub fn to_value(&self) -> Value {
        let names = |hosts: &[NodeId]| Value::Vector(hosts.iter().map(Value::string).collect());
        let step = |step: &Step| {
            let lost = (!step.lost.is_empty()).then(|| ("lost", names(&step.lost)));
            let always = [
                ("time-ns", Value::from(step.time.as_ns())),
                ("sequence", step.sequence.into()),
                ("hosts", names(&step.hosts)),
                ("messages", step.messages.clone().into()),
                ("text", step.text.as_str().into()),
                ("pieces", step.pieces.to_value()),
            ];
            Value::record(always.into_iter().chain(lost))
        };
        let pieces = self.conclusion_pieces.iter().map(Text::to_value).collect();
        Value::record([
            ("subject", Value::from(self.subject.as_str())),
            ("steps", Value::Vector(self.steps.iter().map(step).collect())),
            ("left-out", self.left_out.into()),
            ("conclusions", self.conclusions.clone().into()),
            ("conclusion-pieces", Value::Vector(pieces)),
        ])
    }

    /// Reads what [`Trail::to_value`] wrote. `None` for any other value.
    pub fn from_value(value: &Value) -> Option<Self> {
        serde_json::from_str(&value.to_json()).ok()
    }
}

impl fmt::Display for Trail {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "What happened to {}:", self.subject)?;
        for step in &self.steps {
            writeln!(formatter, "  {:>10.6} s  {}", step.time.as_ns() as f64 / 1e9, step.text)?;
        }
        if self.left_out > 0 {
            let more = crate::text::count(self.left_out, "more step");
            writeln!(formatter, "                … and {more}, left out …")?;
        }
        self.conclusions.iter().try_for_each(|conclusion| writeln!(formatter, "  {conclusion}"))
    }
}

#[cfg(test)]
mod tests;
