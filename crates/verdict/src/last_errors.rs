//! Why a node that still runs may not reply: an error that it wrote to stderr, as when a thread
//! dies and the process lives on, or a thread that spins.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_check::{Finding, RemarkKind, Validity};
use glomers_protocol::NodeId;
use glomers_protocol::text::node_or_host;
use glomers_text::listed;
use glomers_workloads::clients::ReplyLog;
use glomers_world::{
    LoggedError, ProtocolViolations, StuckThread, ViolationKind, World, client_name,
};

use crate::warnings::{self, Warning, WarningKind};

/// A shorter spin at the end of a run may be ordinary work.
const MIN_REPORTED_SPIN: Duration = Duration::from_secs(1);

/// The last error in the log of a node that still runs.
#[derive(Debug)]
pub(crate) struct LastError {
    node: NodeId,
    error: LoggedError,
    /// Whether the node left requests unanswered, did not get ready, or closed a stream.
    is_unresponsive: bool,
}

/// A node that has left requests unanswered, and has a spinning thread.
pub(crate) type SpinningNode = (NodeId, StuckThread);

/// The last error of each running node that logged one, those of unresponsive nodes first.
pub(crate) fn find(
    world: &World,
    nodes: &[NodeId],
    replies: &ReplyLog,
    not_ready: Option<&NodeId>,
) -> Vec<LastError> {
    let unresponsive = unresponsive(world, replies, not_ready);
    let others = nodes.iter().filter(|node| !unresponsive.contains(node));
    let returned = warnings::error_texts(replies);
    let error = |node: &NodeId| {
        let error = world.logged_error(world.find(node)?)?;
        // The report already has the errors that clients received.
        if error.lines.len() == 1 && returned.contains(&error.summary) {
            return None;
        }
        Some(LastError { node: node.clone(), error, is_unresponsive: unresponsive.contains(&node) })
    };
    unresponsive.iter().copied().chain(others).filter_map(error).collect()
}

/// The unresponsive nodes, and their client programs, that have a spinning thread.
pub(crate) fn find_spinning(
    world: &World,
    replies: &ReplyLog,
    not_ready: Option<&NodeId>,
) -> Vec<SpinningNode> {
    let nodes = unresponsive(world, replies, not_ready).into_iter();
    let hosts = nodes.flat_map(|node| [node.clone(), client_name(node)]);
    let spinning = |id: NodeId| {
        let host = world.find(&id)?;
        if world.spin_duration(host) < MIN_REPORTED_SPIN {
            return None;
        }
        Some((id, world.spinning_thread(host)?))
    };
    hosts.filter_map(spinning).collect()
}

/// The nodes that left requests unanswered, did not get ready, or closed a stream.
fn unresponsive<'a>(
    world: &'a World,
    replies: &'a ReplyLog,
    not_ready: Option<&'a NodeId>,
) -> BTreeSet<&'a NodeId> {
    let silent = replies.requests().iter().flat_map(|request| request.timed_out_by_node.keys());
    not_ready.into_iter().chain(silent).chain(closed(world.protocol_violations())).collect()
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

/// Quotes the first error and names all nodes that logged one. In an invalid run, this is a
/// finding. Otherwise it is a warning, and only for unresponsive nodes.
pub(crate) fn report(
    errors: &[LastError],
    validity: Validity,
    findings: &mut Vec<Finding>,
    warnings: &mut Vec<Warning>,
) {
    let is_relevant = |error: &&LastError| validity == Validity::Invalid || error.is_unresponsive;
    let errors: Vec<&LastError> = errors.iter().filter(is_relevant).collect();
    let Some(LastError { node, error, .. }) = errors.first() else { return };
    let LoggedError { summary, lines, .. } = error;
    let noun = node_or_host(node.as_str());
    let mut sentence = match errors.len() {
        1 => format!("{noun} {node} logged an error and kept running: {summary}"),
        _ => {
            let nodes = listed(errors.iter().map(|error| &error.node));
            format!("{noun}s {nodes} logged errors and kept running. On {node}: {summary}")
        }
    };
    for line in lines.iter().filter(|_| lines.len() > 1) {
        sentence.push_str("\n    ");
        sentence.push_str(line);
    }
    if validity == Validity::Invalid {
        findings.push(Finding::remark(sentence, []).containing(RemarkKind::Log));
    } else {
        warnings.push(Warning::new(WarningKind::NodeNote, errors.len() as u64, sentence));
    }
}

/// Says where the first of the nodes spins: as a finding in an invalid run, or else as a warning.
pub(crate) fn report_spinning(
    nodes: &[SpinningNode],
    validity: Validity,
    findings: &mut Vec<Finding>,
    warnings: &mut Vec<Warning>,
) {
    let Some(((node, thread), others)) = nodes.split_first() else { return };
    let mut sentence = format!(
        "{} {node} did not respond in time, and at the end of the run it had a busy loop in \
         {thread}.",
        node_or_host(node.as_str())
    );
    if !others.is_empty() {
        sentence += &format!(" So had {}.", listed(others.iter().map(|(node, _)| node)));
    }
    if validity == Validity::Invalid {
        findings.push(Finding::remark(sentence + &thread.details(), []));
    } else {
        warnings.push(Warning::new(WarningKind::NodeNote, nodes.len() as u64, sentence));
    }
}

/// Puts a remark next to the headline.
pub(crate) fn explain_headline(findings: &mut Vec<Finding>, remark: Finding) {
    let is_attached =
        |next: &&Finding| matches!(next.remark, Some(RemarkKind::More | RemarkKind::Hint));
    let attached = findings.iter().skip(1).take_while(is_attached).count();
    findings.insert(findings.len().min(1 + attached), remark);
}
