//! A journal in memory, with each message linked to its fate, its reply and its operation.
//!
//! Moments are compared by their sequence numbers in the journal, since many events share a time.

mod read;
mod sockets;

use std::ops::{Deref, Range};
use std::sync::Arc;
use std::time::Duration;

use glomers_check::{Operation, OperationKind, Piece};
use glomers_node::Time;
use glomers_protocol::{ErrorCode, NodeId};
use glomers_run::nemeses::Targets;
use glomers_trace::{Conflict, HostEvent, Message, Position, payload};
use glomers_world::{DropReason, HostRole};
use serde_json::Value as Json;

use self::sockets::Sockets;
use crate::values::{self, Body, ClientValue};

/// The events of a run.
#[derive(Default)]
pub(crate) struct Recording {
    pub(crate) nodes: Vec<NodeId>,
    /// In the order in which they were sent.
    pub(crate) transfers: Vec<Transfer>,
    /// In the order in which they were invoked.
    pub(crate) calls: Vec<Call>,
    pub(crate) incidents: Vec<Incident>,
    /// The reports that violate assertions across nodes, each pair with its sequence number.
    pub(crate) conflicts: Vec<(u64, Conflict)>,
    pub(crate) faults: Vec<Fault>,
    /// Each state that a node published, as JSON text.
    pub(crate) states: Vec<(Position, NodeId, String)>,
    pub(crate) focus: Focus,
    pub(crate) sockets: Sockets,
    /// If the journal was too large: the number of transfers before the first omission. After that,
    /// the recording has only what the question is about.
    pub(crate) truncated_at: Option<usize>,
    /// When the first operation could start, on the world's clock.
    pub(crate) origin: Time,
    /// The time of the last event.
    pub(crate) end: Time,
}

/// What the question is about. Steps show these parts of a long payload.
#[derive(Default)]
pub(crate) struct Focus {
    pub(crate) keys: Vec<String>,
    values: Vec<ClientValue>,
    /// When each of its operations was invoked.
    pub(crate) invocations: Vec<Position>,
}

/// A message, and what became of it.
pub(crate) struct Transfer {
    message: Arc<Message>,
    /// Its index in [`Recording::transfers`].
    pub(crate) index: usize,
    /// A duplicated message has several.
    pub(crate) deliveries: Vec<Position>,
    dropped: Option<(Position, DropReason)>,
    /// Whether the rest of the journal was not read, so that the message may have arrived later.
    pub(crate) is_cut_off: bool,
    /// The index of the request that it answers.
    request: Option<usize>,
    /// The index of its first reply.
    reply: Option<usize>,
    /// The index of the latest operation of the client that sends or receives it.
    call: Option<usize>,
}

/// A client's operation.
pub(crate) struct Call {
    pub(crate) invocation: Operation,
    /// The completion, without its value.
    pub(crate) completion: Option<(Position, Operation)>,
    /// The index by which sentences refer to it: that of its invocation or its completion.
    pub(crate) label: u64,
    requests: Vec<usize>,
}

/// An event at a node, such as a crash or a restart.
pub(crate) struct Incident {
    pub(crate) at: Position,
    pub(crate) node: NodeId,
    pub(crate) event: HostEvent,
}

/// A fault other than a kill or a pause.
pub(crate) struct Fault {
    /// `None` for a change of the membership.
    rule: Option<u64>,
    pub(crate) description: String,
    pub(crate) began: Position,
    pub(crate) ended: Option<Position>,
    /// For a partition, which nodes are cut off.
    pub(crate) partition: Option<String>,
    /// How it ended: `the partition heals`.
    pub(crate) ending: Option<String>,
    /// Whether it can affect messages. A fault of clocks, disks or connections can't.
    pub(crate) affects_messages: bool,
    /// Whether its whole effect is at its start, as that of a reset is.
    pub(crate) is_instant: bool,
    pub(crate) is_stall: bool,
    /// Whether it is an operator command.
    pub(crate) is_command: bool,
    pub(crate) targets: Targets,
}

/// The message that a fault has singled out and delayed.
#[derive(Clone, Copy)]
pub(crate) struct LateMessage<'a> {
    pub(crate) message: &'a Transfer,
    /// The request that it answers, if it is a reply.
    pub(crate) request: Option<&'a Transfer>,
    pub(crate) delay: Duration,
}

impl<'a> LateMessage<'a> {
    /// The message that stands for it in a trail. A reply means little without its request.
    pub(crate) fn shown(self) -> &'a Transfer {
        self.request.unwrap_or(self.message)
    }
}

impl Recording {
    /// The transfers up to the first omission.
    pub(crate) fn prefix(&self) -> &[Transfer] {
        &self.transfers[..self.truncated_at.unwrap_or(self.transfers.len())]
    }

    /// The transfers that were sent in a range of sequence numbers.
    pub(crate) fn sent_in(&self, range: Range<u64>) -> &[Transfer] {
        let index = |end| self.transfers.partition_point(|sent| sent.sequence() < end);
        &self.transfers[index(range.start)..index(range.end.max(range.start))]
    }

    pub(crate) fn reply_to(&self, request: &Transfer) -> Option<&Transfer> {
        request.reply.map(|index| &self.transfers[index])
    }

    /// The reply to a request, unless it is an error.
    pub(crate) fn acknowledgment(&self, request: &Transfer) -> Option<&Transfer> {
        self.reply_to(request).filter(|reply| !reply.is_error())
    }

    pub(crate) fn request_of(&self, reply: &Transfer) -> Option<&Transfer> {
        reply.request.map(|index| &self.transfers[index])
    }

    pub(crate) fn call_of(&self, transfer: &Transfer) -> Option<&Call> {
        transfer.call.map(|index| &self.calls[index])
    }

    /// Whether a client's request is one of the final reads of a test.
    pub(crate) fn is_final(&self, request: &Transfer) -> bool {
        self.call_of(request).is_some_and(|call| call.invocation.get("final?").is_some())
    }

    /// `operation 5`, for a client's request.
    pub(crate) fn operation(&self, request: &Transfer) -> Piece {
        self.call_of(request).map_or_else(|| Piece::Text("the request".into()), Call::name)
    }

    pub(crate) fn requests_of<'a>(&'a self, call: &'a Call) -> impl Iterator<Item = &'a Transfer> {
        call.requests.iter().map(|index| &self.transfers[*index])
    }

    /// The requests of all operations, in the order in which they were sent.
    pub(crate) fn client_requests(&self) -> impl DoubleEndedIterator<Item = &Transfer> {
        self.transfers.iter().filter(|sent| sent.src.is_client() && sent.call.is_some())
    }

    /// The values in the reply to a client's request.
    pub(crate) fn returned(&self, request: &Transfer) -> Vec<ClientValue> {
        let reply = self.acknowledgment(request);
        reply.map_or_else(Vec::new, |reply| values::returned(&request.json(), &reply.json()))
    }

    /// The period from the arrival of a request to its reply, or else to the client's timeout.
    pub(crate) fn handling(&self, request: &Transfer) -> Range<u64> {
        let Some(arrival) = request.arrival() else { return 0..0 };
        let timeout = || Some(self.call_of(request)?.completion.as_ref()?.0.sequence);
        let end = self.reply_to(request).map(Transfer::sequence).or_else(timeout);
        arrival.sequence..end.unwrap_or(u64::MAX)
    }

    /// What a node sent to nodes and services while it handled a request. If it handled several
    /// requests concurrently, some of the messages belong to the others.
    pub(crate) fn sent_while_handling<'a>(
        &'a self,
        request: &'a Transfer,
    ) -> impl DoubleEndedIterator<Item = &'a Transfer> {
        let sent = self.sent_in(self.handling(request)).iter();
        sent.filter(|sent| sent.src == request.dest && sent.is_internal())
    }

    /// Whether a node provably handled a request without contacting another node or a service.
    pub(crate) fn is_local(&self, request: &Transfer) -> bool {
        !self.is_opaque() && self.sent_while_handling(request).next().is_none()
    }

    /// The messages in which a node passed on the payload of a request unchanged.
    pub(crate) fn forwards<'a>(
        &'a self,
        request: &'a Transfer,
    ) -> impl Iterator<Item = &'a Transfer> {
        let original = request.json();
        self.sent_while_handling(request).filter(move |sent| {
            let copy = sent.json();
            let is_bare = payload(&original).next().is_none();
            let (is_same_type, is_to_node) =
                (sent.kind() == request.kind(), sent.is_between_nodes());
            sent.in_reply_to().is_none()
                && payload(&original).all(|(name, value)| copy.get(name) == Some(value))
                && if is_bare { is_same_type && is_to_node } else { is_same_type || is_to_node }
        })
    }

    /// The incidents of a node in a range of sequence numbers.
    pub(crate) fn incidents_of<'a>(
        &'a self,
        node: &'a NodeId,
        range: Range<u64>,
    ) -> impl Iterator<Item = &'a Incident> {
        let incidents = self.incidents.iter();
        incidents.filter(move |found| found.node == *node && range.contains(&found.at.sequence))
    }

    /// The first time in a range that a node was killed or exited.
    pub(crate) fn crash<'a>(&'a self, node: &'a NodeId, range: Range<u64>) -> Option<&'a Incident> {
        self.incidents_of(node, range).find(|incident| incident.is_crash())
    }

    /// The two reports behind the violation of an assertion across nodes.
    pub(crate) fn conflict_of(&self, violation: &Incident) -> Option<&Conflict> {
        let mut conflicts = self.conflicts.iter();
        conflicts.find(|(at, _)| at + 1 == violation.at.sequence).map(|(_, conflict)| conflict)
    }

    /// The message that a fault delayed, if the fault is of that kind and met its message.
    pub(crate) fn late_message(&self, fault: &Fault) -> Option<LateMessage<'_>> {
        let Targets::LateMessage(target, delay) = &fault.targets else { return None };
        let period = fault.began.sequence..fault.ended.map_or(u64::MAX, |at| at.sequence);
        let mut on_link = self
            .sent_in(period)
            .iter()
            .filter(|sent| sent.src == target.src && sent.dest == target.dest);
        let message = on_link.nth(usize::try_from(target.position - 1).ok()?)?;
        let late = LateMessage { message, request: self.request_of(message), delay: *delay };
        // After an omission, the position of a message is unknown.
        (message.index < self.prefix().len()).then_some(late)
    }

    /// The faults that were active when the network dropped a message.
    pub(crate) fn faults_behind(&self, transfer: &Transfer) -> Vec<&Fault> {
        let Some((at, reason)) = transfer.loss().filter(|_| transfer.is_dropped_by_fault()) else {
            return Vec::new();
        };
        let may_drop = |fault: &&Fault| {
            fault.affects_messages && fault.is_partition() == (*reason == DropReason::Partition)
        };
        self.faults.iter().filter(|fault| fault.is_active_at(at)).filter(may_drop).collect()
    }
}

impl Focus {
    pub(crate) fn has_value(&self, key: &str, value: &Json) -> bool {
        self.values.contains(&ClientValue::new(Some(&key.into()), value))
    }
}

impl Transfer {
    pub(crate) fn sequence(&self) -> u64 {
        self.sent.sequence
    }

    /// Its first delivery.
    pub(crate) fn arrival(&self) -> Option<Position> {
        self.deliveries.first().copied()
    }

    pub(crate) fn arrives_before(&self, sequence: u64) -> bool {
        self.arrival().is_some_and(|arrival| arrival.sequence < sequence)
    }

    /// When and why it was dropped, if no copy arrived.
    pub(crate) fn loss(&self) -> Option<(Position, &DropReason)> {
        let (at, reason) = self.dropped.as_ref().filter(|_| self.deliveries.is_empty())?;
        Some((*at, reason))
    }

    pub(crate) fn is_dropped_by_fault(&self) -> bool {
        use DropReason::{Loss, Partition, Rule};
        matches!(self.loss(), Some((_, Partition | Loss | Rule(_))))
    }

    /// Whether both ends are nodes or services.
    pub(crate) fn is_internal(&self) -> bool {
        self.roles.iter().all(|role| matches!(role, Some(HostRole::Node | HostRole::Service)))
    }

    pub(crate) fn is_to_service(&self) -> bool {
        self.roles[1] == Some(HostRole::Service)
    }

    pub(crate) fn is_error(&self) -> bool {
        self.kind() == Some("error")
    }

    pub(crate) fn error_code(&self) -> Option<ErrorCode> {
        self.is_error().then(|| self.field("code")?.as_u64().map(ErrorCode)).flatten()
    }

    /// Parses the body, on every call. Empty if the body is not an object.
    pub(crate) fn json(&self) -> Body {
        self.parse_body().unwrap_or_default()
    }

    pub(crate) fn field(&self, name: &str) -> Option<Json> {
        self.json().remove(name)
    }

    /// The body without the protocol's own keys.
    pub(crate) fn payload(&self) -> Body {
        payload(&self.json()).map(|(name, value)| (name.clone(), value.clone())).collect()
    }
}

impl Deref for Transfer {
    type Target = Message;

    fn deref(&self) -> &Message {
        &self.message
    }
}

impl Call {
    pub(crate) fn name(&self) -> Piece {
        Piece::operation(self.label)
    }

    pub(crate) fn outcome(&self) -> Option<OperationKind> {
        self.completion.as_ref().map(|(_, completion)| completion.kind)
    }

    /// Whether it succeeded, or was refused in an ordinary way, such as a `cas` on another value.
    pub(crate) fn has_result(&self) -> bool {
        self.completion.as_ref().is_some_and(|(_, end)| end.is_ok() || end.is_refused())
    }

    /// Whether the client sent a request for it. Some operations only change the client.
    pub(crate) fn has_request(&self) -> bool {
        !self.requests.is_empty()
    }

    pub(crate) fn ends_before(&self, sequence: u64) -> bool {
        self.completion.as_ref().is_some_and(|(at, _)| at.sequence < sequence)
    }
}

impl Fault {
    fn new(rule: Option<u64>, description: String, began: Position) -> Self {
        Self {
            rule,
            description,
            began,
            ended: None,
            partition: None,
            ending: None,
            affects_messages: rule.is_some(),
            is_instant: false,
            is_stall: false,
            is_command: false,
            targets: Targets::All,
        }
    }

    pub(crate) fn is_active_at(&self, at: Position) -> bool {
        self.began < at && self.ended.is_none_or(|end| at < end)
    }

    pub(crate) fn is_late_message(&self) -> bool {
        matches!(self.targets, Targets::LateMessage(..))
    }

    pub(crate) fn is_partition(&self) -> bool {
        self.partition.is_some()
    }
}

impl Incident {
    pub(crate) fn is_crash(&self) -> bool {
        matches!(self.event, HostEvent::Killed | HostEvent::Exited(_))
    }
}
