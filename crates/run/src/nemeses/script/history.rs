//! Reconstructs the faults of a run from its history.

use glomers_check::{Operation, Process, Value};
use glomers_node::{Random, Time};
use glomers_plan::FaultScript;
use glomers_plan::script::links::node_ids;
use glomers_plan::script::{self, BadLinks, DiskFault, Fault, Start, Statement};
use glomers_protocol::NodeId;

use super::super::{Recorded, clock, command_entry, find, statements_of};
use crate::CheckedPlan;
use crate::nemeses::{OPERATOR, STALL};

/// The faults in a history as a script that replays them, for a run that was killed before it could
/// write its own. Faults that are active at the end of the history last until the time limit.
pub fn of_history(plan: &CheckedPlan, history: &[Operation]) -> FaultScript {
    FaultScript::new(recorded_statements(plan, history))
}

/// The statements of [`of_history`].
pub(crate) fn recorded_statements(plan: &CheckedPlan, history: &[Operation]) -> Vec<Statement> {
    let entries: Vec<&Operation> =
        history.iter().filter(|operation| operation.process == Process::Nemesis).collect();
    let mut record: Vec<Recorded> = Vec::new();
    let mut active: Vec<Active<'_>> = Vec::new();
    // Each action has two entries: the request and the result.
    for [request, result] in entries.as_chunks().0 {
        let now = Time::from_ns(request.time_ns);
        match Action::named(request.f.as_str()) {
            Action::Start(name @ STALL) => {
                let statement = request.value.as_str().and_then(|text| parse_quoted(plan, text));
                if let Some(Statement { start: Start::At(start), lasts, fault: Some(fault) }) =
                    statement
                {
                    let start = Time::ZERO + start;
                    let due = lasts.map(|lasts| start + lasts);
                    active.push(Active { name, index: record.len(), is_random: false, due });
                    record.push(Recorded { fault, start, end: None });
                }
            }
            Action::Start(name) => {
                let text = request.value.as_str();
                let mut statements = text.iter().flat_map(|_| plan.faults());
                let statement = statements.find(|statement| Some(&*statement.to_string()) == text);
                let statement = statement.cloned().or_else(|| parse_quoted(plan, text?));
                let fault = match (&statement, text) {
                    (Some(statement), _) => statement.fault.clone(),
                    (None, Some(_)) => None,
                    (None, None) if name == OPERATOR => {
                        command_entry::parse(&result.value).map(|(command, node, _)| Fault::Run {
                            command: command.to_owned(),
                            node: node.into(),
                        })
                    }
                    (None, None) => random_fault(plan, name, &request.value, &result.value),
                };
                let Some(fault) = fault else { continue };
                let due = statement.and_then(|statement| Some(now + statement.lasts?));
                active.push(Active { name, index: record.len(), is_random: text.is_none(), due });
                record.push(Recorded { fault, start: now, end: None });
            }
            Action::End(name) => {
                let attack = request.value.as_str().and_then(|text| parse_quoted(plan, text));
                let named = active.iter().position(|fault| {
                    let start = Start::At(record[fault.index].start.since(Time::ZERO));
                    attack.as_ref().is_some_and(|attack| attack.start == start)
                });
                if let Some(index) = named.or_else(|| ending(&active, name, now)) {
                    record[active.remove(index).index].end = Some(now);
                }
            }
        }
    }
    statements_of(&record)
}

/// An action of the nemesis, with the name of its fault.
enum Action<'a> {
    Start(&'a str),
    End(&'a str),
}

impl<'a> Action<'a> {
    /// `f` is the function of its entries in the history.
    fn named(f: &'a str) -> Self {
        match (f, f.strip_prefix("stop-")) {
            ("start", _) => Self::End("kill"),
            ("resume", _) => Self::End("pause"),
            (_, Some(name)) => Self::End(name),
            (_, None) => Self::Start(f.strip_prefix("start-").unwrap_or(f)),
        }
    }
}

struct Active<'a> {
    name: &'a str,
    /// Its index in the record.
    index: usize,
    is_random: bool,
    /// When the script ends it.
    due: Option<Time>,
}

/// The index of the active fault that ends now. The history has only its name, which several may
/// share. If it is neither due nor random, `heal` is ending them all, so any will do.
fn ending(active: &[Active<'_>], name: &str, now: Time) -> Option<usize> {
    let first = |matches: &dyn Fn(&Active<'_>) -> bool| {
        active.iter().position(|fault| fault.name == name && matches(fault))
    };
    first(&|fault| fault.due.is_some_and(|due| due <= now))
        .or_else(|| first(&|fault| fault.is_random))
        .or_else(|| first(&|_| true))
}

/// A statement that the history quotes: at the start of a stall or a late message, and at both ends
/// of an attack.
fn parse_quoted(plan: &CheckedPlan, text: &str) -> Option<Statement> {
    script::parse_quoted(text, &plan.nodes, &plan.drivers())
}

/// A random fault, with its strength from the plan and its targets from the history.
fn random_fault(plan: &CheckedPlan, name: &str, request: &Value, result: &Value) -> Option<Fault> {
    let mut generate = (find(name)?.build?)(&plan.settings);
    let mut fault = generate(&plan.nodes, &mut Random::derive(0, name)).fault;
    match &mut fault {
        Fault::Cut(links)
        | Fault::Flaky { links, .. }
        | Fault::Delay { links, .. }
        | Fault::Hold { links, .. } => {
            *links = BadLinks::from_value(result)?;
        }
        Fault::Slow { nodes, .. } => *nodes = node_ids(result.as_sequence()?.get(1)?)?,
        Fault::Disk(DiskFault::Write(position), nodes) => {
            (*position, *nodes) = (request.as_int()?.try_into().ok()?, keys(result)?);
        }
        Fault::Kill(nodes)
        | Fault::Pause(nodes)
        | Fault::Disk(_, nodes)
        | Fault::Reset { nodes, .. } => *nodes = keys(result)?,
        Fault::Skew { nodes, offset_ns } => {
            *nodes = keys(result)?;
            let offset_ms = i32::try_from(request.get(clock::OFFSET_KEY)?.as_int()?).ok()?;
            *offset_ns = i64::from(offset_ms) * 1_000_000;
        }
        Fault::Join(_) | Fault::Leave(_) => {
            let [change, node] = request.as_sequence()? else { return None };
            let change = if change.as_keyword()? == "join" { Fault::Join } else { Fault::Leave };
            return Some(change(NodeId::from(node.as_str()?)));
        }
        Fault::Lose { .. }
        | Fault::Duplicate { .. }
        | Fault::Reorder { .. }
        | Fault::Connection(_)
        | Fault::Deploy(..)
        | Fault::Stall { .. }
        | Fault::Run { .. }
        | Fault::OneMessage { .. } => {}
    }
    Some(fault)
}

/// The nodes of a result that has an entry for each.
fn keys(result: &Value) -> Option<Vec<NodeId>> {
    result.as_map()?.iter().map(|(node, _)| node.as_str().map(NodeId::from)).collect()
}
