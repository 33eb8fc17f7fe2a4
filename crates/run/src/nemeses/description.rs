//! Describes the start and end of faults for reports.

use std::time::Duration;

use glomers_check::{Operation, Process};
use glomers_plan::script::{BadLinks, Fault, NthMessage, parse_quoted};
use glomers_protocol::NodeId;
use glomers_world::{Partition, Rule};

use super::command_entry;

/// What a fault acts on.
pub enum Targets {
    /// Links of every node.
    All,
    /// Pairs of a sender and a receiver.
    Links(Vec<(NodeId, NodeId)>),
    Nodes(Vec<NodeId>),
    /// One message, and its delay.
    LateMessage(NthMessage, Duration),
}

impl Targets {
    /// Reads the two entries with which a fault starts in the history.
    pub fn of(request: &Operation, result: &Operation, nodes: &[NodeId]) -> Self {
        if let Some(links) = BadLinks::from_value(&result.value) {
            return Self::Links(links.pairs().collect());
        }
        if let Some(results) = result.value.as_map() {
            let names = results.iter().filter_map(|(node, _)| node.as_str());
            return Self::Nodes(names.map(NodeId::from).collect());
        }
        let parse = |text| parse_quoted(text, nodes, &[])?.fault;
        match request.value.as_str().and_then(parse) {
            Some(Fault::OneMessage { message, delay: Some(delay) }) => {
                Self::LateMessage(message, delay)
            }
            Some(Fault::OneMessage { message, delay: None }) => {
                Self::Links(vec![(message.src, message.dest)])
            }
            _ => Self::All,
        }
    }
}

/// Describes the result entry of a nemesis action that cuts links, stalls a thread, runs a command
/// or ends a fault: `n1 is cut off from n0 and n2`, `the partition heals`. `None` for any other
/// operation, such as a restart; for the start of other faults, use the description in the journal.
pub fn describe(operation: &Operation) -> Option<String> {
    let is_request = operation.value.is_nil() || operation.value.as_str().is_some();
    if operation.process != Process::Nemesis || is_request {
        return None;
    }
    let text = match operation.f.as_str() {
        "start-partition" | "start-one-way" | "start-asymmetric" => {
            let links = BadLinks::from_value(&operation.value)?;
            return Some(Partition::directed(links.pairs()).description());
        }
        "stop-partition" | "stop-one-way" | "stop-asymmetric" => "the partition heals",
        "start-stall" => operation.value.as_map()?.first()?.1.as_str()?,
        "stop-stall" => "the stalled thread continues",
        "start-operator" | "stop-operator" => return command_entry::describe(&operation.value),
        "stop-loss" => "message loss ends",
        "stop-flaky" => "the flaky links recover",
        "stop-slow" => "the slow links recover",
        "stop-hold" => "the held messages are released",
        "stop-duplication" => "message duplication ends",
        "stop-reordering" => "message reordering ends",
        "stop-clock" => "the clocks are correct again",
        "stop-sync-stall" | "stop-sync-failure" => "syncs work again",
        "stop-write-failure" => "writes work again",
        "stop-deploy" => "the grace period ends",
        "stop-reset" => "new connections are possible",
        _ => return None,
    };
    Some(text.to_owned())
}
