//! One step of a trail.

use glomers_check::{CompactSort, Text, Value, text};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_trace::Position;
use glomers_world::Frame;
use serde::{Deserialize, Serialize};

use crate::source::SourceLine;

/// One event of a trail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// When it happened, on the history's clock.
    #[serde(rename = "time-ns", with = "nanoseconds")]
    pub time: Time,
    /// The sequence number of its first journal entry.
    pub sequence: u64,
    /// The nodes and clients involved. For messages, the sender comes first.
    pub hosts: Vec<NodeId>,
    /// The hosts that were sent a message and never received it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<NodeId>,
    /// The messages, by their numbers in the journal. If there are many, only the first few.
    pub messages: Vec<u64>,
    /// What happened, as one line without a period.
    pub text: String,
    /// `text` as structured text.
    #[serde(default, skip_serializing)]
    pieces: Text,
    #[serde(default, skip_serializing)]
    route: Option<Text>,
    #[serde(default, skip_serializing)]
    summary: Option<Text>,
    #[serde(default, skip_serializing)]
    importance: Importance,
    #[serde(default, skip_serializing, rename = "fault")]
    is_fault: bool,
    /// Whether it is a request or a reply on a socket.
    #[serde(default, skip_serializing, rename = "traffic")]
    pub(crate) is_traffic: bool,
    /// Where the program was, including the frames of libraries.
    #[serde(skip)]
    pub(crate) frames: Vec<Frame>,
    /// The innermost of those frames in the project.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) source: Vec<SourceLine>,
}

/// Decides which steps a short report shows, and which a long trail omits first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Importance {
    Minor,
    #[default]
    Normal,
    Key,
    /// A request that a fault has met, or that was repeated or omitted because of it. Also the two
    /// writes of a lost update.
    Cause,
    /// An operation or a report that proves the finding.
    Witness,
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

impl Step {
    /// The step as structured text. A run that was stored without pieces has one plain piece.
    pub fn pieces(&self) -> Text {
        self.pieces.clone().or_plain(&self.text)
    }

    /// The sender and the receiver, if the step is a message: `n4 → n1`, `client 3 → n1`.
    pub fn route(&self) -> Option<Text> {
        self.route.clone()
    }

    /// The step in a few words, to follow its [`route`](Self::route): `gossip [0], dropped by the
    /// partition`.
    pub fn summary(&self) -> Text {
        self.summary.clone().unwrap_or_else(|| self.pieces())
    }

    /// Whether the step is the start of a fault.
    pub fn is_fault(&self) -> bool {
        self.is_fault
    }

    /// Whether the step is part of the proof of the finding.
    pub fn is_witness(&self) -> bool {
        self.importance == Importance::Witness
    }

    /// Whether even the shortest report needs the step: a witness, or one of the closest faults.
    pub fn is_essential(&self) -> bool {
        self.is_witness() || (self.is_fault && self.importance == Importance::Key)
    }

    /// The start of a fault, with a short and a full description.
    pub(crate) fn fault(at: Position, host: Option<&NodeId>, [short, full]: [Text; 2]) -> Self {
        Self { summary: Some(short), is_fault: true, ..Self::event(at, host, full) }
    }

    /// A request or a reply on a socket.
    pub(crate) fn traffic(at: Position, sender: &NodeId, pieces: Text) -> Self {
        Self { is_traffic: true, ..Self::event(at, Some(sender), pieces) }
    }

    pub(crate) fn event(at: Position, host: Option<&NodeId>, pieces: Text) -> Self {
        Self {
            time: at.time,
            sequence: at.sequence,
            hosts: host.into_iter().cloned().collect(),
            lost: Vec::new(),
            messages: Vec::new(),
            text: pieces.to_string(),
            pieces,
            route: None,
            summary: None,
            importance: Importance::Normal,
            is_fault: false,
            is_traffic: false,
            frames: Vec::new(),
            source: Vec::new(),
        }
    }

    /// A step for a message, with a short and a full description.
    pub(crate) fn message(at: Position, route: Text, [short, full]: [Text; 2]) -> Self {
        let step = Self::event(at, None, text!("{}: {}", &route, full));
        Self { route: Some(route), summary: Some(short), ..step }
    }

    pub(crate) fn at_frames(self, frames: Vec<Frame>) -> Self {
        Self { frames, ..self }
    }

    pub(crate) fn into_fault(self) -> Self {
        Self { is_fault: true, ..self }
    }

    pub(crate) fn of(self, importance: Importance) -> Self {
        Self { importance, ..self }
    }

    pub(crate) fn importance(&self) -> Importance {
        self.importance
    }

    pub(crate) fn to_value(&self) -> Value {
        let names = |hosts: &[NodeId]| Value::Vector(hosts.iter().map(Value::string).collect());
        let mut value = Value::record([
            ("time-ns", Value::from(self.time.as_ns())),
            ("sequence", self.sequence.into()),
            ("hosts", names(&self.hosts)),
            ("messages", self.messages.clone().into()),
            ("text", self.text.as_str().into()),
            ("pieces", self.pieces.to_value()),
        ]);
        if !self.lost.is_empty() {
            value.insert("lost", names(&self.lost));
        }
        for (key, text) in [("route", &self.route), ("summary", &self.summary)] {
            if let Some(text) = text {
                value.insert(key, text.to_value());
            }
        }
        if self.is_fault {
            value.insert("fault", true);
        }
        if self.is_traffic {
            value.insert("traffic", true);
        }
        if !self.source.is_empty() {
            let lines = self.source.iter().map(SourceLine::to_value);
            value.insert("source", Value::Vector(lines.collect()));
        }
        match self.importance {
            Importance::Minor => value.insert("importance", "minor"),
            Importance::Normal => {}
            Importance::Key => value.insert("importance", "key"),
            Importance::Cause => value.insert("importance", "cause"),
            Importance::Witness => value.insert("importance", "witness"),
        }
        value
    }
}

/// Sorts steps, keeps the first of several for one event, and omits the least important ones to
/// stay within `limit`. Returns how many it omitted.
pub(crate) fn arrange(steps: &mut Vec<Step>, limit: usize) -> u64 {
    steps.compact_sort_by_key(|step| step.sequence);
    steps.dedup_by(|later, first| {
        let is_same = later.sequence == first.sequence;
        if is_same && later.is_witness() {
            first.importance = Importance::Witness;
        }
        is_same
    });
    let before = steps.len();
    for importance in [Importance::Minor, Importance::Normal, Importance::Key] {
        let peers = steps.iter().filter(|step| step.importance == importance);
        let mut kept: Vec<u64> = peers.map(|step| step.sequence).collect();
        let room = kept.len().saturating_sub(steps.len().saturating_sub(limit));
        remove_middle(&mut kept, room);
        steps.retain(|step| step.importance != importance || kept.contains(&step.sequence));
    }
    (before - steps.len()) as u64
}

pub(crate) fn remove_middle<T>(items: &mut Vec<T>, limit: usize) {
    if items.len() > limit {
        items.drain(limit.div_ceil(2)..items.len() - limit / 2);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_trail_omits_minor_steps_and_then_its_middle_but_no_key_step() {
        let step = |number: u64| {
            let time = Time::from_ns(number);
            let at = Position { sequence: number, time, world_time: time };
            Step::event(at, Some(&"n0".into()), Text::default()).of(match number {
                55 => Importance::Key,
                _ if number.is_multiple_of(10) => Importance::Minor,
                _ => Importance::Normal,
            })
        };
        let mut steps: Vec<Step> = (0..100).rev().chain([55]).map(step).collect();
        assert_eq!(arrange(&mut steps, 5), 95);
        let kept: Vec<u64> = steps.iter().map(|step| step.sequence).collect();
        assert_eq!(kept, [1, 2, 55, 98, 99]);
        let mut few = vec![step(0), step(1)];
        assert_eq!((arrange(&mut few, 5), few.len()), (0, 2));
    }
}
