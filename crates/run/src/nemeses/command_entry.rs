//! The entries of an operator command in the history, and their descriptions.

use glomers_check::Value;
use glomers_protocol::NodeId;
use glomers_text::excerpt;

use super::FaultContext;
use crate::cluster::CommandOutcome;

/// The description of a command's start, and its result in the history.
pub(super) fn of_start(command: &str, node: &NodeId, has_started: bool) -> (String, Value) {
    let result = entry(command, node, if has_started { "started" } else { "not-started" });
    (describe(&result).unwrap_or_default(), result)
}

/// The result in the history when the fault ends.
pub(super) fn of_end(command: &str, node: &NodeId, context: &FaultContext<'_>) -> Value {
    let state = match context.cluster.command_outcome(node, command) {
        Some(CommandOutcome::Succeeded) => "succeeded",
        Some(CommandOutcome::Failed(_)) => "failed",
        Some(CommandOutcome::Interrupted) => "interrupted",
        None => "running",
    };
    entry(command, node, state)
}

/// `{"db-1" ["compact" :started]}`.
fn entry(command: &str, node: &NodeId, state: &'static str) -> Value {
    let value = Value::Vector(vec![Value::string(command), Value::keyword(state)]);
    Value::Map([(node.as_str().into(), value)].into_iter().collect())
}

/// The command, the host and the state in an entry. JSON has strings in place of keywords.
pub(super) fn parse(entry: &Value) -> Option<(&str, &str, &str)> {
    let [(node, value)] = entry.as_map()? else { return None };
    let [command, state] = value.as_sequence()? else { return None };
    Some((command.as_str()?, node.as_str()?, state.as_keyword().or(state.as_str())?))
}

pub(super) fn describe(entry: &Value) -> Option<String> {
    let (command, node, state) = parse(entry)?;
    let (command, node) = (excerpt(command, 100), excerpt(node, 100));
    Some(match state {
        "started" => format!("{node} runs `{command}`"),
        "not-started" => format!("{node} can't run `{command}` now"),
        "succeeded" => format!("`{command}` succeeds on {node}"),
        "failed" => format!("`{command}` fails on {node}"),
        "interrupted" => format!("`{command}` is interrupted on {node}"),
        _ => format!("`{command}` is still running on {node}"),
    })
}
