//! Builds a recording from a journal, within a memory budget.

use std::sync::Arc;

use glomers_check::{Operation, Process, Value};
use glomers_protocol::NodeId;
use glomers_run::nemeses::{self, Targets};
use glomers_trace::{Event, EventKind, HostEvent, Message, Position, Replies};
use glomers_world::journal::Record;
use glomers_world::{HostRole, machine_of_client};
use rustc_hash::FxHashMap;

use super::{Call, Fault, Incident, Recording, Transfer};
use crate::question::Question;

/// The memory for a complete recording, in bytes: about 300,000 short messages. A quarter as much
/// again is reserved for the later messages that the question is about.
const BUDGET_BYTES: usize = 160 << 20;
/// The approximate memory for a message or an operation, apart from a body.
const OVERHEAD_BYTES: usize = 450;

impl Recording {
    pub(crate) fn read(records: &mut dyn Iterator<Item = Record>, question: &Question) -> Self {
        Self::read_within(records, question, BUDGET_BYTES)
    }

    pub(crate) fn read_within(
        records: &mut dyn Iterator<Item = Record>,
        question: &Question,
        budget_bytes: usize,
    ) -> Self {
        let mut builder = Builder::default();
        builder.run.focus.keys.clone_from(&question.keys);
        builder.run.focus.values.clone_from(&question.values);
        for event in glomers_trace::read(records) {
            if builder.bytes > budget_bytes {
                let run = &mut builder.run;
                run.truncated_at.get_or_insert(run.transfers.len());
                if !question.names_something() {
                    run.transfers.iter_mut().for_each(|sent| sent.is_cut_off = true);
                    break;
                }
                builder.is_full = builder.bytes > budget_bytes + budget_bytes / 4;
            }
            builder.observe(event, question);
        }
        builder.run
    }
}

#[derive(Default)]
struct Builder {
    run: Recording,
    bytes: usize,
    /// Whether even the reserve is used up.
    is_full: bool,
    replies: Replies,
    /// The fault that just began or ended. The nemesis's next operations describe it.
    changed_fault: Option<usize>,
    /// The first of the two entries of an action of the nemesis.
    fault_request: Option<Operation>,
    /// The index of each transfer, by the number of its message.
    transfers: FxHashMap<u64, usize>,
    /// The open call of each client, by its process number.
    open: FxHashMap<u64, usize>,
    /// The latest call of each client, by its host.
    latest: FxHashMap<NodeId, usize>,
}

impl Builder {
    fn observe(&mut self, event: Event, question: &Question) {
        let (at, reply) = (event.position, self.replies.observe(&event));
        self.run.end = at.time;
        self.run.origin = event.origin.unwrap_or_default();
        match event.kind {
            EventKind::Sent(message) => self.sent(message, reply, question),
            EventKind::Delivered { message, .. } => {
                if let Some(transfer) = self.transfer(&message) {
                    transfer.deliveries.push(at);
                }
            }
            EventKind::Dropped { message, reason, .. } => {
                if let Some(transfer) = self.transfer(&message) {
                    transfer.dropped.get_or_insert((at, reason));
                }
            }
            EventKind::Revoked { message, reason } => {
                if let Some(transfer) = self.transfer(&message) {
                    transfer.deliveries.pop();
                    transfer.dropped = Some((at, reason));
                }
            }
            EventKind::Operation(operation) => self.operation(at, operation, question),
            EventKind::Host(node, event) => self.incident(at, node, event),
            EventKind::RuleInstalled(rule, description) => {
                self.changed_fault = Some(self.run.faults.len());
                self.run.faults.push(Fault::new(Some(rule), description, at));
            }
            EventKind::RuleRemoved(rule) => {
                self.changed_fault =
                    self.run.faults.iter().rposition(|fault| fault.rule == Some(rule));
                if let Some(index) = self.changed_fault {
                    self.run.faults[index].ended = Some(at);
                }
            }
            EventKind::Conflict(conflict) => self.run.conflicts.push((at.sequence, *conflict)),
            EventKind::Connection(connection, event) if self.run.truncated_at.is_none() => {
                self.bytes += self.run.sockets.observe(at, &connection, event);
            }
            EventKind::Datagram(datagram, event) if self.run.truncated_at.is_none() => {
                self.bytes += self.run.sockets.observe_datagram(at, *datagram, &event);
            }
            EventKind::State(node, state) if self.run.truncated_at.is_none() => {
                self.bytes += size_of::<(Position, NodeId, String)>() + state.len();
                self.run.states.push((at, node, state));
            }
            EventKind::Undecodable(_)
            | EventKind::Connection(..)
            | EventKind::Datagram(..)
            | EventKind::State(..) => {}
        }
    }

    fn transfer(&mut self, message: &Message) -> Option<&mut Transfer> {
        self.transfers.get(&message.number).map(|index| &mut self.run.transfers[*index])
    }

    fn sent(
        &mut self,
        message: Arc<Message>,
        reply: Option<glomers_trace::Reply>,
        question: &Question,
    ) {
        let call = self.call_of(&message);
        if self.run.truncated_at.is_some() {
            let is_wanted = |call: usize| question.is_about(&self.run.calls[call].invocation);
            let is_context = || {
                self.open.values().any(|call| is_wanted(*call)) || question.may_be_in(&message.body)
            };
            if !call.is_some_and(is_wanted) && (self.is_full || !is_context()) {
                return;
            }
        }
        let index = self.run.transfers.len();
        let request = reply.and_then(|reply| {
            let request = self.transfer(&reply.request)?;
            request.reply.get_or_insert(index);
            Some(request.index)
        });
        if let Some(call) = call.filter(|_| message.src.is_client()) {
            self.run.calls[call].requests.push(index);
        }
        self.bytes += OVERHEAD_BYTES + message.body.len();
        self.transfers.insert(message.number, index);
        let (deliveries, dropped, reply) = (Vec::new(), None, None);
        self.run.transfers.push(Transfer {
            message,
            index,
            deliveries,
            dropped,
            is_cut_off: false,
            request,
            reply,
            call,
        });
    }

    fn call_of(&mut self, message: &Message) -> Option<usize> {
        if !message.src.is_client() {
            return self.latest.get(&message.dest).copied();
        }
        let calls = &self.run.calls;
        let Some(invocation) = message.invocation else {
            let latest = self.latest.get(&message.src).copied();
            return latest.filter(|call| calls[*call].completion.is_none());
        };
        // A first request directly follows its invocation.
        if calls.last().is_some_and(|call| call.invocation.index == invocation) {
            self.latest.insert(message.src.clone(), calls.len() - 1);
            return Some(calls.len() - 1);
        }
        self.latest.remove(&message.src);
        None
    }

    fn operation(&mut self, at: Position, operation: Operation, question: &Question) {
        let Process::Client(client) = operation.process else {
            match self.fault_request.take().filter(|request| request.f == operation.f) {
                Some(request) => self.describe_fault(at, &request, &operation),
                None => self.fault_request = Some(operation),
            }
            return;
        };
        if !operation.is_invoke() {
            let Some(index) = self.open.remove(&client) else { return };
            let call = &mut self.run.calls[index];
            let is_named = |index| question.operations.contains(index);
            if is_named(&operation.index) && !is_named(&call.label) {
                call.label = operation.index;
            }
            call.completion = Some((at, Operation { value: Value::Nil, ..operation }));
        } else if self.run.truncated_at.is_none() || question.is_about(&operation) {
            self.bytes += OVERHEAD_BYTES;
            self.run.focus.invocations.extend(question.is_about(&operation).then_some(at));
            self.open.insert(client, self.run.calls.len());
            self.run.calls.push(Call {
                label: operation.index,
                invocation: operation,
                completion: None,
                requests: Vec::new(),
            });
        }
    }

    /// Adds what only the history knows about the fault that has just begun or ended.
    fn describe_fault(&mut self, at: Position, request: &Operation, result: &Operation) {
        let name = result.f.as_str().strip_prefix("start-");
        if let (Some("membership"), Some([(node, status)])) = (name, result.value.as_map()) {
            let [node, status] =
                [node.as_str(), status.as_keyword()].map(Option::unwrap_or_default);
            let change = Fault::new(None, format!("the membership changes ({node}: {status})"), at);
            self.run.faults.push(Fault { is_instant: true, ..change });
        }
        let Some(index) = self.changed_fault.take() else { return };
        let fault = &mut self.run.faults[index];
        if name.is_some() {
            fault.affects_messages =
                !nemeses::MACHINE_FAULTS.iter().any(|it| Some(it.name) == name);
            fault.is_instant = name == Some("reset");
            fault.is_stall = name == Some(nemeses::STALL);
            fault.is_command = name == Some(nemeses::OPERATOR);
            fault.partition = nemeses::describe(result).filter(|_| fault.affects_messages);
            fault.targets = Targets::of(request, result, &self.run.nodes);
        } else if result.value.as_keyword() == Some(nemeses::NO_EFFECT) {
            self.run.faults.remove(index);
        } else {
            fault.ending = nemeses::describe(result);
        }
    }

    fn incident(&mut self, at: Position, node: NodeId, event: HostEvent) {
        let is_client_program =
            machine_of_client(&node).is_some_and(|machine| self.run.nodes.contains(&machine));
        if is_client_program {
            self.run.sockets.has_client_programs = true;
            if event.text().is_some() && !matches!(event, HostEvent::Note(_)) {
                self.run.incidents.push(Incident { at, node, event });
            }
        } else if !self.run.nodes.contains(&node) {
            if event == HostEvent::Added(HostRole::Node) {
                self.run.nodes.push(node);
            }
        } else if !matches!(event, HostEvent::Note(_) | HostEvent::Removed) {
            self.run.incidents.push(Incident { at, node, event });
        }
    }
}
