//! A short run as a list of steps.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::internal::CompactSort;
use glomers_check::{Operation, OperationKind, Process, Value};
use glomers_protocol::text::list;
use glomers_world::LinkDelay;

use crate::plan::Plan;
use crate::plan::span::Span;
use crate::run::{CheckedPlan, nemeses};
use crate::text;
use crate::workloads::assignment::Assignment;
use crate::workloads::clients::is_timeout;

const MAX_STEPS: usize = 60;
/// More explicit delays than this are just the record of a run, not what a shrink found to matter.
const MAX_DELAYS: usize = 12;
/// How much of a value a step shows, in characters.
const VALUE_CHARS: usize = 120;

/// The operations, faults and explicit delays of a run, one per line, in the order in which they
/// began. Each operation has its outcome. Beyond 60 steps, those in the middle are replaced by
/// their count.
pub fn story(plan: &Plan, history: &[Operation]) -> String {
    let line =
        |(time_ns, step): &(u64, String)| format!("{:>8.3} s  {step}\n", *time_ns as f64 / 1e9);
    let mut lines: Vec<String> = steps(plan, history).iter().map(line).collect();
    if lines.len() > MAX_STEPS {
        let (omitted, half) = (lines.len() - MAX_STEPS, MAX_STEPS / 2);
        let note = format!("{:12}… {} omitted …\n", "", text::count(omitted as u64, "step"));
        lines.splice(half..half + omitted, [note]);
    }
    lines.concat()
}

/// The steps with their times, in nanoseconds.
fn steps(plan: &Plan, history: &[Operation]) -> Vec<(u64, String)> {
    let mut steps: Vec<(u64, String)> = Vec::new();
    let mut open: BTreeMap<Process, (usize, &Value)> = BTreeMap::new();
    let mut request: Option<&Operation> = None;
    // The step of the latest stall and its node, while it lasts.
    let mut stall: Option<(usize, &str)> = None;
    let mut assignment = Assignment::new(plan);
    let checked = CheckedPlan::new(plan.clone()).ok();
    let delays = plan.delays.iter().filter(|delays| delays.len() <= MAX_DELAYS).flatten();
    let mut delays: Vec<&LinkDelay> = delays.map(|delay| &delay.0).collect();
    delays.compact_sort_by_key(|delay| delay.at);
    let mut delays = delays.into_iter().peekable();
    for operation in history {
        let time = Duration::from_nanos(operation.time_ns);
        while let Some(LinkDelay { at, src, dest, delay }) = delays.next_if(|delay| delay.at < time)
        {
            let delay = Span(Duration::from_micros(delay.as_micros() as u64));
            let step = format!("messages from {src} to {dest} now take {delay}");
            steps.push((at.as_nanos() as u64, step));
        }
        assignment.observe(operation);
        match operation.process {
            Process::Client(process) if operation.is_invoke() => {
                let node = assignment.node((process % plan.concurrency as u64) as usize);
                // The workload adds the operations after the time limit.
                let phase = if time >= plan.time_limit { "final " } else { "" };
                let argument = json(&operation.value).map(|json| format!(" {json}"));
                let (f, argument) = (&operation.f, argument.unwrap_or_default());
                open.insert(operation.process, (steps.len(), &operation.value));
                steps.push((
                    operation.time_ns,
                    format!("client {process} → {node}  {phase}{f}{argument}"),
                ));
            }
            Process::Client(process) => {
                if let Some((step, argument)) = open.remove(&operation.process) {
                    steps[step].1 += &format!(": {}", outcome(operation, argument));
                    let node = assignment.node((process % plan.concurrency as u64) as usize);
                    if stall
                        .is_some_and(|(began, stalled)| began < step && stalled == node.as_str())
                    {
                        steps[step].1 += " (overtakes)";
                    }
                }
            }
            // A fault has two entries: the request, and then the result.
            Process::Nemesis => match request.take().filter(|request| request.f == operation.f) {
                Some(request) => {
                    let node = || operation.value.as_map()?.first()?.0.as_str();
                    match operation.f.as_str() {
                        "start-stall" => stall = node().map(|node| (steps.len(), node)),
                        "stop-stall" | "kill" => stall = None,
                        _ => {}
                    }
                    steps.push((operation.time_ns, fault(checked.as_ref(), request, operation)));
                }
                None => request = Some(operation),
            },
        }
    }
    steps
}

fn outcome(completion: &Operation, argument: &Value) -> String {
    let error = match completion.error_name() {
        Some(name) => format!(" ({name})"),
        None => String::new(),
    };
    match completion.kind {
        _ if is_timeout(completion) => "timed out".to_owned(),
        OperationKind::Ok => match json(&completion.value) {
            Some(result) if completion.value != *argument => format!("returned {result}"),
            _ => "ok".to_owned(),
        },
        OperationKind::Fail => format!("failed{error}"),
        OperationKind::Info | OperationKind::Invoke => format!("outcome unknown{error}"),
    }
}

/// Describes a fault by its statement in the plan's script, or else by its entries.
fn fault(plan: Option<&CheckedPlan>, request: &Operation, result: &Operation) -> String {
    if let Some(description) = nemeses::describe(result) {
        return description;
    }
    if let Some(change) = change_of_nodes(result) {
        return change;
    }
    let mut statements = plan.map(CheckedPlan::faults).unwrap_or_default().iter();
    let statement =
        statements.find(|statement| request.value.as_str() == Some(&statement.to_string()));
    if let Some(fault) = statement.and_then(|statement| statement.fault.as_ref()) {
        return format!("fault: {fault}");
    }
    let nodes = result.value.as_map().unwrap_or_default().iter();
    let nodes = text::joined(nodes.filter_map(|(node, _)| node.as_str()), ", ");
    match (result.f.as_str(), result.f.strip_prefix("stop-")) {
        (_, Some(name)) => format!("the fault `{name}` ends"),
        (f, _) => format!("{f} {nodes}").trim_end().to_owned(),
    }
}

/// Describes a kill, a pause, or the end of either. The result also lists the unaffected nodes.
fn change_of_nodes(result: &Operation) -> Option<String> {
    let (effect, singular, plural) = match result.f.as_str() {
        "kill" => ("killed", "is killed", "are killed"),
        "pause" => ("paused", "is paused", "are paused"),
        "start" => ("started", "restarts", "restart"),
        "resume" => ("resumed", "resumes", "resume"),
        _ => return None,
    };
    let affected = result.value.as_map()?.iter().filter(|(_, it)| it.as_keyword() == Some(effect));
    let nodes: Vec<&str> = affected.filter_map(|(node, _)| node.as_str()).collect();
    Some(match nodes[..] {
        [] => format!("no node {singular}"),
        [node] => format!("{node} {singular}"),
        _ => format!("{} {plural}", list(nodes, usize::MAX)),
    })
}

/// A value as JSON, escaped and shortened; `None` for null.
fn json(value: &Value) -> Option<String> {
    (!value.is_nil()).then(|| text::excerpt(&value.to_json(), VALUE_CHARS))
}
