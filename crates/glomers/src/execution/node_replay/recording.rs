//! A node's input and output in a recorded run.

use std::time::Duration;

use glomers_protocol::{NodeId, write_envelope};
use glomers_store::run_directory::journal::{Damage, Journal};
use glomers_trace::{EventKind, HostEvent, Message};
use glomers_world::HostRole;

/// A node's input and output from one start until it ended.
#[derive(Debug, Default)]
pub(crate) struct Recording {
    /// The lines that it received.
    pub(crate) inputs: Vec<Input>,
    /// The messages that it printed.
    pub(super) outputs: Vec<Output>,
    /// How long it ran.
    pub(super) end: Duration,
    /// How it exited, if it did so by itself.
    pub(super) exit: Option<String>,
    /// Damage to the journal, after which the recording may be incomplete.
    pub(crate) damage: Option<String>,
}

/// A line for the node.
#[derive(Debug)]
pub(crate) struct Input {
    /// The time since the node's start.
    pub(super) at: Duration,
    /// How many messages the node had printed before.
    pub(super) outputs_before: usize,
    pub(super) line: String,
    message: u64,
}

/// A message of the node.
#[derive(Debug)]
pub(super) struct Output {
    pub(super) dest: String,
    pub(super) body: Box<str>,
}

/// Why a node can't be replayed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecordingError {
    /// The run has no such node.
    #[error("this run has no node {node}; its nodes are {known}")]
    NoNode { node: String, known: String },
    /// The node was started fewer times.
    #[error(
        "node {node} was started {}, so there is no start {start}",
        glomers_protocol::text::count(*starts, "time")
    )]
    NoStart { node: String, starts: u64, start: u64 },
    /// No part of the journal can be read.
    #[error("its journal is unreadable: {}", .0.cause)]
    Unreadable(Damage),
}

impl Recording {
    /// Reads a node's input and output after its `start`-th start, counted from 1. A damaged
    /// journal is read up to the damage.
    pub(crate) fn read(journal: &Journal, node: &str, start: u64) -> Result<Self, RecordingError> {
        let mut reader = Reader { node, start, ..Reader::default() };
        let (end, damage) = journal.read(|journal| {
            let mut end = Duration::ZERO;
            for event in glomers_trace::read(journal.records()) {
                end = event.position.world_time.since(glomers_node::Time::ZERO);
                reader.observe(end, event.kind);
            }
            end
        });
        match damage {
            Some(damage) if damage.after.is_none() => {
                return Err(RecordingError::Unreadable(damage));
            }
            damage => reader.recording.damage = damage.map(|damage| damage.to_string()),
        }
        reader.finish(end)
    }

    /// All input of the node, one line per message.
    pub(crate) fn input_text(&self) -> String {
        self.inputs.iter().map(|input| format!("{}\n", input.line)).collect()
    }
}

#[derive(Default)]
struct Reader<'a> {
    node: &'a str,
    start: u64,
    recording: Recording,
    known: Vec<NodeId>,
    starts: u64,
    started_at: Duration,
    is_over: bool,
}

impl Reader<'_> {
    fn observe(&mut self, time: Duration, event: EventKind) {
        let is_node = |host: &NodeId| host.as_str() == self.node;
        let is_selected_start = self.starts == self.start && !self.is_over;
        let Recording { inputs, outputs, exit, .. } = &mut self.recording;
        match event {
            EventKind::Host(host, HostEvent::Added(HostRole::Node)) if is_node(&host) => {
                self.starts += 1;
                self.started_at = if self.starts == self.start { time } else { self.started_at };
            }
            EventKind::Host(host, HostEvent::Added(HostRole::Node))
                if !self.known.contains(&host) =>
            {
                self.known.push(host);
            }
            EventKind::Sent(message) if is_node(&message.src) && is_selected_start => {
                outputs.push(Output { dest: message.dest.to_string(), body: message.body.clone() });
            }
            EventKind::Delivered { message, .. } if is_node(&message.dest) && is_selected_start => {
                let (at, outputs_before, line) =
                    (time - self.started_at, outputs.len(), line(&message));
                inputs.push(Input { at, outputs_before, line, message: message.number });
            }
            // Input that a dead program never read is recorded after its end.
            EventKind::Revoked { message, .. } if self.starts == self.start => {
                if let Some(unread) =
                    inputs.iter().rposition(|input| input.message == message.number)
                {
                    inputs.remove(unread);
                }
            }
            EventKind::Host(host, end @ (HostEvent::Killed | HostEvent::Exited(_)))
                if is_node(&host) && is_selected_start =>
            {
                *exit = end.text().map(str::to_owned);
                self.end(time);
            }
            _ => {}
        }
    }

    fn end(&mut self, time: Duration) {
        self.is_over = true;
        self.recording.end = time.saturating_sub(self.started_at);
    }

    /// `time` is that of the last record.
    fn finish(mut self, time: Duration) -> Result<Recording, RecordingError> {
        let node = self.node.to_owned();
        match self.starts {
            0 => {
                let known = self.known.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ");
                Err(RecordingError::NoNode { node, known })
            }
            starts if self.start == 0 || self.start > starts => {
                Err(RecordingError::NoStart { node, starts, start: self.start })
            }
            _ => {
                if !self.is_over {
                    self.end(time);
                }
                Ok(self.recording)
            }
        }
    }
}

/// A message as its receiver read it.
fn line(Message { number, src, claimed_src, dest, body, .. }: &Message) -> String {
    let (mut line, src) = (Vec::new(), claimed_src.as_ref().unwrap_or(src));
    write_envelope(&mut line, Some(*number), src.as_str(), dest.as_str(), body.as_bytes());
    String::from_utf8_lossy(&line).trim_end().to_owned()
}
