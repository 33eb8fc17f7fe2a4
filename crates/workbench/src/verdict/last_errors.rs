//! Errors that nodes wrote to stderr without exiting, as when a thread dies and the process lives
//! on without replying.

use glomers_check::{Finding, RemarkKind, Validity};
use glomers_protocol::NodeId;
use glomers_world::{ProtocolViolations, ViolationKind, World};

use super::warnings::{Warning, WarningKind};
use crate::text::listed;
use crate::workloads::clients::ReplyLog;

/// The last error in the log of a node that still runs.
#[derive(Debug)]
pub(crate) struct LastError {
    node: NodeId,
    /// Free of control characters.
    lines: Vec<String>,
}

/// The last errors of the nodes that left requests unanswered, did not get ready, or closed a
/// stream.
pub(crate) fn find(
    world: &World,
    replies: &ReplyLog,
    not_ready: Option<&NodeId>,
) -> Vec<LastError> {
    let silent = replies.requests().iter().flat_map(|request| request.timed_out_by_node.keys());
    let mut nodes: Vec<&NodeId> = not_ready.into_iter().chain(silent).collect();
    nodes.extend(closed(world.protocol_violations()));
    nodes.sort();
    nodes.dedup();
    let error = |node: &NodeId| {
        let lines = world.last_error(world.find(node)?);
        (!lines.is_empty()).then(|| LastError { node: node.clone(), lines })
    };
    nodes.into_iter().filter_map(error).collect()
}

fn closed(violations: &ProtocolViolations) -> impl Iterator<Item = &NodeId> {
    let is_closed = |kind: &ViolationKind| {
        matches!(
            kind,
            ViolationKind::InputClosed
                | ViolationKind::OutputClosed
                | ViolationKind::InputOverflow { .. }
        )
    };
    violations
        .kept()
        .iter()
        .filter(move |violation| is_closed(&violation.kind))
        .map(|violation| &violation.node)
}

/// Reports the first error, as a finding if the run is invalid and otherwise as a warning. Names
/// all nodes that have one.
pub(super) fn report(
    errors: &[LastError],
    validity: Validity,
    findings: &mut Vec<Finding>,
    warnings: &mut Vec<Warning>,
) {
    let Some(LastError { node, lines }) = errors.first() else { return };
    let mut sentence = match errors.len() {
        1 => format!("Node {node} wrote an error to stderr and is still running:"),
        _ => {
            let nodes = listed(errors.iter().map(|error| &error.node));
            format!("Nodes {nodes} wrote errors to stderr and are still running. That of {node}:")
        }
    };
    for line in lines {
        sentence.push_str("\n    ");
        sentence.push_str(line);
    }
    if validity == Validity::Invalid {
        // Next to the headline, which it explains.
        let log = Finding::remark(sentence, []).containing(RemarkKind::Log);
        findings.insert(findings.len().min(1), log);
    } else {
        warnings.push(Warning::new(WarningKind::NodeNote, errors.len() as u64, sentence));
    }
}
