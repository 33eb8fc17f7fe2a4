//! What a diagnosis is about, resolved against the recording.
//!
//! - `gap`: a reply that should have reflected an earlier write.
//! - `ledger`: the adds that a counter's read should have reflected.
//! - `scope`: the nodes that are involved, and the period.

mod gap;
mod ledger;
mod scope;

use std::cell::OnceCell;

use glomers_check::OperationKind;
use glomers_protocol::text::{escape, excerpt, list};
use glomers_trace::HostEvent;

pub(super) use self::gap::Gap;
pub(super) use self::ledger::{Add, Ledger};
pub(super) use self::scope::Scope;
use crate::flow::Flow;
use crate::question::{Limit, Question};
use crate::recording::{Call, Incident, Recording, Transfer};
use crate::store::Store;
use crate::values::{self, ClientValue};

/// How many values a case follows.
const MAX_VALUES: usize = 4;
/// How many operations a case follows.
const MAX_CALLS: usize = 12;
/// How many operations the subject lists.
const MAX_LISTED: usize = 6;

/// The input of every detector.
pub(crate) struct Case<'a> {
    pub(crate) run: &'a Recording,
    pub(crate) question: &'a Question,
    pub(crate) values: Vec<ClientValue>,
    /// In the order in which they were invoked.
    pub(crate) calls: Vec<&'a Call>,
    /// The requests of `calls`.
    pub(crate) requests: Vec<&'a Transfer>,
    /// The requests of the violating operations. The other operations only prove the violation, so
    /// their results need no explanation.
    pub(crate) violating: Vec<&'a Transfer>,
    /// The requests that wrote `values`, with the index of the value.
    pub(crate) writes: Vec<(usize, &'a Transfer)>,
    /// In a history that is not linearizable, the value that the offending operation observed.
    pub(crate) observed: Option<ClientValue>,
    pub(crate) gaps: Vec<Gap<'a>>,
    pub(crate) ledger: Option<Ledger<'a>>,
    flow: OnceCell<Option<Flow<'a>>>,
    store: OnceCell<Store<'a>>,
}

impl<'a> Case<'a> {
    pub(crate) fn new(run: &'a Recording, question: &'a Question) -> Self {
        let calls = run.calls.iter().filter(|call| question.is_about(&call.invocation));
        let mut calls: Vec<&Call> = calls.collect();
        // The last operations of a finding are those that reveal the failure.
        calls.drain(..calls.len().saturating_sub(MAX_CALLS));
        if calls.is_empty() && question.is_about_liveness() && run.truncated_at.is_none() {
            let last_result =
                run.calls.iter().rposition(|call| call.has_result() && call.has_request());
            let later = &run.calls[last_result.map_or(0, |index| index + 1)..];
            calls.extend(later.iter().find(|call| call.has_request()));
        }
        let is_violating = |call: &&&Call| {
            question.is_violating(call.invocation.index)
                || call.completion.as_ref().is_some_and(|(_, end)| question.is_violating(end.index))
        };
        let violating = calls.iter().filter(is_violating).flat_map(|call| run.requests_of(call));
        let mut case = Self {
            run,
            question,
            values: question.values.iter().take(MAX_VALUES).cloned().collect(),
            requests: calls.iter().flat_map(|call| run.requests_of(call)).collect(),
            violating: violating.collect(),
            calls,
            writes: Vec::new(),
            observed: None,
            gaps: Vec::new(),
            ledger: None,
            flow: OnceCell::new(),
            store: OnceCell::new(),
        };
        case.find_writes();
        if run.truncated_at.is_none() {
            case.gaps = gap::find(&mut case);
            case.ledger = case.requests.last().and_then(|read| Ledger::new(run, read));
        }
        case
    }

    /// `None` unless the run proves that values can be followed through the nodes' messages.
    pub(crate) fn flow(&self) -> Option<&Flow<'a>> {
        let flow = || if self.run.is_opaque() { None } else { Flow::new(self.run) };
        self.flow.get_or_init(flow).as_ref()
    }

    /// The flow, if it covers every message of the run.
    pub(crate) fn complete_flow(&self) -> Option<&Flow<'a>> {
        let flow = self.run.truncated_at.is_none().then(|| self.flow()).flatten();
        flow.filter(|flow| flow.transfers.len() == self.run.transfers.len())
    }

    pub(crate) fn store(&self) -> &Store<'a> {
        self.store.get_or_init(|| Store::new(self.run))
    }

    /// The request that reveals the failure: the last violating one to get a result.
    pub(crate) fn last_request(&self) -> Option<&'a Transfer> {
        let completed = |request: &&Transfer| {
            let (at, end) = self.run.call_of(request)?.completion.as_ref()?;
            Some((end.kind != OperationKind::Info, *at))
        };
        let requests = if self.violating.is_empty() { &self.requests } else { &self.violating };
        requests.iter().copied().max_by_key(completed)
    }

    /// The requests of the case's operations, and those that wrote its values.
    pub(crate) fn involved(&self) -> impl Iterator<Item = &'a Transfer> {
        self.writes.iter().map(|(_, write)| *write).chain(self.requests.iter().copied())
    }

    /// The violated assertion, or else the first exit or protocol violation of the case's node.
    pub(crate) fn error(&self) -> Option<&'a Incident> {
        self.run.incidents.iter().find(|incident| match self.question.assertion() {
            Some(sentence) => incident.event.text() == Some(sentence),
            None => {
                self.question.node.as_ref() == Some(&incident.node)
                    && matches!(incident.event, HostEvent::Violation(_) | HostEvent::Exited(_))
            }
        })
    }

    /// For an outage, the last write that failed before one of the failing nodes acknowledged one.
    pub(crate) fn outage_end(&self) -> Option<u64> {
        let last = self.requests.last().filter(|_| self.question.limit == Some(Limit::Outage))?;
        let writes = self.run.client_requests().filter(|request| {
            request.index >= last.index
                && request.kind() != Some("read")
                && self.requests.iter().any(|failed| failed.dest == request.dest)
        });
        let failed = writes.take_while(|write| self.run.acknowledgment(write).is_none());
        failed.last().map(Transfer::sequence)
    }

    /// `value 0`, `operation 12 (read)`, `n1`, or `the run`.
    pub(crate) fn subject(&self) -> String {
        let values = &self.question.values;
        let operation = |call: &&Call| {
            let (f, value) = (escape(&call.invocation.f), &call.invocation.value);
            match value.is_nil() || value.as_sequence().is_some() || self.calls.len() > 2 {
                true => format!("operation {} ({f})", call.label),
                false => {
                    let value = excerpt(value.to_json().as_bytes(), 60);
                    format!("operation {} ({f} {value})", call.label)
                }
            }
        };
        match (&self.question.node, &self.question.limit) {
            (Some(node), _) => escape(node.as_str()).into_owned(),
            (_, Some(Limit::Messages)) => "the messages".to_owned(),
            (_, Some(Limit::Spread { .. })) => "the values".to_owned(),
            _ if !values.is_empty() => list(values, MAX_VALUES),
            _ if !self.question.operations.is_empty() => {
                list(self.calls.iter().map(operation), MAX_LISTED)
            }
            _ => "the run".to_owned(),
        }
    }

    /// For each value, finds the last request that wrote it before the case's operations ended.
    fn find_writes(&mut self) {
        let end = self.last_request().map_or(u64::MAX, |last| self.run.handling(last).end);
        for (index, value) in self.values.iter().enumerate() {
            let writes = |request: &&Transfer| values::written(&request.json()).contains(value);
            let mut candidates = self.run.client_requests().filter(writes).peekable();
            let first = candidates.peek().copied();
            let last = candidates.take_while(|request| request.sequence() < end).last();
            self.writes.extend(last.or(first).map(|write| (index, write)));
        }
    }
}
