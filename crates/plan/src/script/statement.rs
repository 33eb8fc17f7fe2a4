//! The statements of a script: a fault with its start and its duration.

use std::ops::Range;
use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_world::MessageEnd;

use super::fault::Fault;

/// One statement: a fault, or the end of all faults.
#[derive(Debug, Clone, PartialEq)]
pub struct Statement {
    pub start: Start,
    /// How long the fault lasts; otherwise until `heal`, or the end of the operations.
    pub lasts: Option<Duration>,
    /// The fault; `None` for `heal`.
    pub fault: Option<Fault>,
}

/// When a statement is executed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Start {
    /// This long after the start of the workload.
    At(Duration),
    /// Some time after an event of a node.
    When { trigger: Trigger, after: Duration },
}

/// An event that a statement waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trigger {
    pub node: NodeId,
    pub event: TriggerEvent,
    /// Which matching event triggers the statement, counted from 1.
    pub count: u64,
    /// Whether each retry of that request triggers the statement again.
    pub with_retries: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TriggerEvent {
    /// The node sends or receives a message of this type.
    Message(MessageEnd, String),
    /// The node logs a line that contains this text.
    Log(String),
    /// The node sends `peer` such a request, or replies to one.
    Request { is_reply: bool, selector: Selector, peer: NodeId },
    /// The node begins a sync.
    Sync,
}

/// How a script selects requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selector {
    /// By the beginning of their name, as a sweep does.
    Point(String),
    FirstWords(String),
}

impl Statement {
    /// A fault at a time.
    pub fn at(time: Duration, lasts: Option<Duration>, fault: Fault) -> Self {
        Self { start: Start::At(time), lasts, fault: Some(fault) }
    }

    /// The time by which a replay file sorts it. One that waits for a trigger comes first.
    pub fn listed_time(&self) -> Duration {
        match self.start {
            Start::At(time) => time,
            Start::When { .. } => Duration::ZERO,
        }
    }

    /// When its fault is active. With a trigger, the times count from that event.
    pub fn period(&self) -> Range<Duration> {
        let (Start::At(start) | Start::When { after: start, .. }) = self.start;
        start..start + self.lasts.unwrap_or_default()
    }

    /// Removes a node from the statement. Returns `false` if nothing is left of the statement.
    pub fn leave_out(&mut self, node: &NodeId) -> bool {
        if let Start::When { trigger, .. } = &self.start
            && trigger.hosts().contains(&node)
        {
            return false;
        }
        self.fault.as_mut().is_none_or(|fault| fault.leave_out(node))
    }
}

impl Trigger {
    /// Its host, and the peer if it has one, or else the same host again.
    pub fn hosts(&self) -> [&NodeId; 2] {
        match &self.event {
            TriggerEvent::Request { peer, .. } => [&self.node, peer],
            _ => [&self.node, &self.node],
        }
    }
}

/// Removes statements. If a removed statement made a node join, that node is also removed from the
/// other statements.
pub fn remove(statements: &mut Vec<Statement>, is_removed: impl FnMut(&mut Statement) -> bool) {
    let removed: Vec<Statement> = statements.extract_if(.., is_removed).collect();
    for fault in removed.into_iter().filter_map(|statement| statement.fault) {
        if let Fault::Join(node) = fault {
            statements.retain_mut(|other| other.leave_out(&node));
        }
    }
}
