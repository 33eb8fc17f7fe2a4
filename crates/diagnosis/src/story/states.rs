//! Quotes the states that the nodes had published when a failure appeared.

use glomers_check::{CompactSort, Piece, Text, text};
use glomers_protocol::NodeId;
use glomers_run::nemeses::Targets;
use serde_json::Value as Json;

use crate::case::Scope;
use crate::recording::{Fault, Recording};
use crate::values::{Body, plain};
use crate::wording::{clip, name, seconds};

/// How many nodes are quoted.
const MAX_NODES: usize = 3;
/// How much of a state is quoted, in characters.
const STATE_CHARS: usize = 60;

/// `None` unless a node in the scope had published a state at the end of its period.
pub(crate) fn describe(run: &Recording, scope: &Scope<'_>) -> Option<Text> {
    let end = Some(scope.period.end).filter(|end| *end < u64::MAX && run.truncated_at.is_none())?;
    let quote = |node: &&NodeId| {
        let mut states = run.states.iter();
        let (at, _, state) = states.rfind(|(at, of, _)| of == *node && at.sequence < end)?;
        let mut state: Body = serde_json::from_str(state).ok()?;
        // A log or a set would leave no room for a role or a term.
        let is_scalar = |value: &Json| value.is_string() || value.is_number() || value.is_boolean();
        if state.values().any(is_scalar) {
            state.retain(|_, value| is_scalar(value));
        }
        if state.is_empty() || run.crash(node, at.sequence..end - 1).is_some() {
            return None;
        }
        let fields = state.iter().map(|(field, value)| format!("{field}: {}", plain(value)));
        let mut fields: Vec<String> = fields.collect();
        // A long field, such as a log, must not push the others out.
        fields.compact_sort_by_key(|field| field.len() > STATE_CHARS / 2);
        let value = format!("{{{}}}", clip(&fields.join(", "), STATE_CHARS));
        let since = run.faults.iter().find(|fault| isolates(run, fault, node, end));
        let since = since.map(|fault| text!(" (cut off since {})", seconds(fault.began.time)));
        Some(text!("{}{} {}", name(node), since.unwrap_or_default(), Piece::Value { value }))
    };
    let states: Vec<Text> = scope.nodes.iter().filter_map(quote).take(MAX_NODES).collect();
    (!states.is_empty()).then(|| text!("State at the failure: {}.", Text::join(states, "; ")))
}

/// Whether a fault keeps a node from hearing a majority at this sequence number.
fn isolates(run: &Recording, fault: &Fault, node: &NodeId, at: u64) -> bool {
    let Targets::Links(links) = &fault.targets else { return false };
    fault.is_partition()
        && fault.began.sequence < at
        && fault.ended.is_none_or(|ended| at <= ended.sequence)
        && 2 * links.iter().filter(|(_, dest)| dest == node).count() >= run.nodes.len()
}
