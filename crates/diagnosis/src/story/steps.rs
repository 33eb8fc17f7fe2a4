//! Turns events into steps.

use glomers_check::{OperationKind, Piece, Process, Text, text};
use glomers_protocol::{ErrorCode, NodeId};
use glomers_text::grouped;
use glomers_trace::HostEvent;
use glomers_workloads::clients::is_timeout;
use serde_json::Value as Json;

use super::keyed;
use crate::recording::{Call, Incident, LateMessage, Recording, Transfer};
use crate::step::Step;
use crate::values::{Body, ClientValue};
use crate::wording::{self, clip, name, seconds};

/// How much of a payload a step's summary and its full text quote, in characters.
const QUOTE_CHARS: [usize; 2] = [32, 160];
/// How much of a violation a step quotes, in characters.
const EVENT_CHARS: usize = 600;
/// How many messages a step links to.
pub(super) const MAX_MESSAGES: usize = 16;
/// A shorter delay is not mentioned.
const SLOW: std::time::Duration = std::time::Duration::from_millis(100);

impl Recording {
    /// The steps for these messages. A request's step includes its outcome.
    pub(crate) fn show(&self, messages: &[&Transfer]) -> Vec<Step> {
        messages.iter().flat_map(|message| self.show_group(&[message], None)).collect()
    }

    /// The steps for a request and its reply, each with the room of a whole line.
    pub(crate) fn show_exchange(&self, request: &Transfer, reply: &Transfer) -> Vec<Step> {
        [request, reply].map(|sent| self.step(&[sent], None, Some(Text::default()))).into()
    }

    /// The step for the fault that delayed a message.
    pub(crate) fn show_late(&self, late: LateMessage<'_>) -> Step {
        let reply = if late.request.is_some() { " reply" } else { "" };
        let outcome = text!(",{reply} delayed by {}", wording::duration(late.delay));
        self.step(&[late.shown()], None, Some(outcome)).into_fault()
    }

    /// The step for a request whose reply lacks a value.
    pub(crate) fn show_lacking(&self, read: &Transfer, value: &ClientValue) -> Vec<Step> {
        // In other replies, what the node did return is the evidence.
        let outcome = value.key.is_none().then(|| text!(", without value {}", value.bare()));
        vec![self.step(&[read], Some(value), outcome)]
    }

    /// One step for similar messages. A long payload is cut to the part about `focus`.
    pub(crate) fn show_group(&self, group: &[&Transfer], focus: Option<&ClientValue>) -> Vec<Step> {
        if group.is_empty() { Vec::new() } else { vec![self.step(group, focus, None)] }
    }

    /// A client is named by its process number in the history.
    pub(crate) fn host(&self, message: &Transfer, host: &NodeId) -> Text {
        match self.call_of(message).map(|call| call.invocation.process) {
            _ if !host.is_client() => name(host).into(),
            Some(Process::Client(client)) => text!("client {client}"),
            _ => "client".into(),
        }
    }

    fn step(
        &self,
        group: &[&Transfer],
        focus: Option<&ClientValue>,
        outcome: Option<Text>,
    ) -> Step {
        let (first, last) = (group[0], group[group.len() - 1]);
        let (kind, payload) = (wording::kind(first), first.payload());
        let repeats = match group.len() as u64 {
            1 => Text::default(),
            count => text!(" (first of {} until {})", grouped(count), seconds(last.sent.time)),
        };
        let fate = match first.arrival() {
            // The given outcome of a late message already says why it has not arrived.
            None if outcome.is_some() && first.loss().is_none() => Text::default(),
            None => text!(", {}", wording::fate(first)),
            Some(at) if at.time.since(first.sent.time) >= SLOW && !first.is_request() => {
                text!(", arrives at {}", seconds(at.time))
            }
            Some(_) => Text::default(),
        };
        let (short, result) = self.summarize_keyed(first).unzip();
        let short = short.unwrap_or_else(|| summarize(first, &payload, focus));
        let outcome = outcome.or(result.flatten()).unwrap_or_else(|| self.outcome(first, focus));
        let outcome = text!("{}{}", outcome, self.late_end(first).unwrap_or_default());
        let full = quote(&Json::Object(payload), QUOTE_CHARS[1], focus);
        // In the full trail, the reply to a client is a step of its own, except among servers.
        let operation = self.call_of(first).filter(|_| first.src.is_client());
        let suffix = match operation {
            Some(call) if self.is_opaque() => text!("{} ({})", &outcome, call.name()),
            Some(call) => text!(" ({})", call.name()),
            None => outcome.clone(),
        };
        let prefix = if operation.is_some() && self.is_final(first) { "final " } else { "" };
        let descriptions = [
            text!("{prefix}{kind}{}{}{}{}", short, &fate, outcome, &repeats),
            text!("{kind}{}{}{}{}", full, fate, suffix, repeats),
        ];
        let route = text!("{} → {}", self.host(first, &first.src), self.host(first, &first.dest));
        let mut step = Step::message(first.sent, route, descriptions);
        step.hosts = vec![first.src.clone(), first.dest.clone()];
        step.messages = group.iter().take(MAX_MESSAGES).map(|message| message.number).collect();
        step.lost.extend(first.loss().map(|_| first.dest.clone()));
        step
    }

    /// The summary of a client's request about several keys, and its outcome if it succeeded.
    fn summarize_keyed(&self, request: &Transfer) -> Option<(Text, Option<Text>)> {
        let call = self.call_of(request).filter(|_| request.src.is_client())?;
        let is_ok = call.outcome() == Some(OperationKind::Ok);
        let reply = self.acknowledgment(request).filter(|_| is_ok).map(Transfer::json);
        let (body, focus) = (request.json(), &self.focus);
        let returned = |result: Option<Text>| result.map(|it| text!(", returned {}", it));
        match request.kind()? {
            "poll" => {
                let key = keyed::polled_key(focus, &body, reply.as_ref().unwrap_or(&body))?;
                let result = reply.and_then(|reply| keyed::poll_result(focus, key, &reply));
                Some((keyed::poll_request(key, &body), returned(result)))
            }
            "commit_offsets" => Some((keyed::commit(focus, &body)?, None)),
            "list_committed_offsets" => {
                let (key, result) = keyed::listed_commit(focus, &body, reply.as_ref())?;
                Some((key, returned(result)))
            }
            _ => {
                let parts = keyed::transaction(focus, reply.as_ref().unwrap_or(&body))?;
                Some((parts, reply.map(|_| ", committed".into())))
            }
        }
    }

    /// When a request was answered, if another operation in question began before that. The other
    /// operations can be read as sequential.
    fn late_end(&self, request: &Transfer) -> Option<Text> {
        let call = self.call_of(request).filter(|it| request.src.is_client() && it.has_result())?;
        let end = call.completion.as_ref()?.0;
        let is_concurrent =
            self.focus.invocations.iter().any(|at| (request.sent..end).contains(at));
        is_concurrent.then(|| match end.time.since(request.sent.time).as_millis() {
            0 => " (overlaps the next)".into(),
            _ => text!(" at {}", seconds(end.time)),
        })
    }

    /// How a request ended: `, acknowledged`. Empty for other messages.
    fn outcome(&self, request: &Transfer, focus: Option<&ClientValue>) -> Text {
        let Some(reply) = self.reply_to(request) else {
            let is_unanswered = request.is_request() && request.arrival().is_some();
            return if is_unanswered { ", no reply".into() } else { Text::default() };
        };
        let completion = self.call_of(request).and_then(|call| call.completion.as_ref());
        let is_malformed = completion.is_some_and(|(_, end)| end.exception().is_some());
        let has_timed_out = completion.is_some_and(|(_, end)| is_timeout(end));
        let payload = reply.payload();
        match reply.error_code() {
            _ if reply.loss().is_some() && reply.is_internal() => ", reply dropped".into(),
            // The client has not seen this reply, so it is not the operation's outcome.
            _ if has_timed_out => ", timed out before the reply".into(),
            Some(code) => {
                let meaning = match completion.map(|(_, end)| end.kind) {
                    Some(OperationKind::Info) => " (outcome unknown)",
                    Some(_) if code == ErrorCode::KEY_DOES_NOT_EXIST => " (no such key)",
                    Some(_) if code == ErrorCode::PRECONDITION_FAILED => " (other value)",
                    _ => "",
                };
                text!(", error {}{meaning}", code.0.to_string())
            }
            None if reply.is_error() => ", error without a code".into(),
            None if is_malformed => ", malformed reply".into(),
            None if payload.is_empty() => ", acknowledged".into(),
            None => text!(", returned{}", summarize(reply, &payload, focus)),
        }
    }
}

/// A payload in a few words, after a space. Uses the terms of the clients' and services' protocols
/// where they apply.
fn summarize(message: &Transfer, payload: &Body, focus: Option<&ClientValue>) -> Text {
    let is_known =
        !message.is_between_nodes() || (payload.len() == 1 && payload.contains_key("key"));
    let field = |name: &str| payload.get(name).filter(|_| is_known);
    let brief = |value: &Json| quote(value, QUOTE_CHARS[0], focus);
    if let Some(key) = field("key").map(wording::json) {
        return match (field("from").zip(field("to")), field("value").or(field("msg"))) {
            (Some((from, to)), _) => text!(" key {} from{} to{}", key, brief(from), brief(to)),
            // A long value would push the key off the line.
            (None, Some(value)) if value.to_string().len() > QUOTE_CHARS[0] => {
                text!(" key {}:{}", key, brief(value))
            }
            (None, Some(value)) => text!("{} to key {}", brief(value), key),
            (None, None) => text!(" key {}", key),
        };
    }
    if let Some(offset) = field("offset") {
        return text!(" offset{}", brief(offset));
    }
    match payload.values().next() {
        Some(only) if payload.len() == 1 && *only != Json::Object(Body::new()) => brief(only),
        // Leave room on the line for the reason of the drop.
        _ if message.loss().is_some() => Text::default(),
        _ => quote(&Json::Object(payload.clone()), QUOTE_CHARS[0] * 3 / 2, focus),
    }
}

/// A payload after a space, or nothing if it is empty.
fn quote(payload: &Json, limit_chars: usize, focus: Option<&ClientValue>) -> Text {
    if payload.as_object().is_some_and(serde_json::Map::is_empty) {
        return Text::default();
    }
    let text = payload.to_string();
    let start = focus.and_then(|focus| match &focus.key {
        // An entry of a map, or a part of a transaction.
        Some(key) => text
            .find(&format!("\"{key}\":"))
            .or_else(|| text[..text.find(&format!("\",{key},"))?].rfind('[')),
        None => [",", "]"]
            .iter()
            .find_map(|end| text.find(&format!(",{}{end}", focus.value)))
            .map(|at| at + 1),
    });
    let value = match start.filter(|start| text.len() > limit_chars && *start > limit_chars / 2) {
        Some(start) => format!("…{}", clip(&text[start..], limit_chars)),
        None => clip(&text, limit_chars),
    };
    text!(" {}", Piece::Value { value })
}

impl Incident {
    pub(crate) fn step(&self) -> Step {
        let node = name(&self.node);
        let text = match &self.event {
            HostEvent::Added(_) => text!("{} restarts", node),
            HostEvent::Killed => text!("{} is killed", node),
            HostEvent::Paused => text!("{} is paused", node),
            HostEvent::Resumed => text!("{} resumes", node),
            HostEvent::Exited(status) => text!("{} {}", node, clip(status, EVENT_CHARS)),
            other => clip(other.text().unwrap_or(other.name()), EVENT_CHARS).into(),
        };
        Step::event(self.at, Some(&self.node), text)
    }
}

impl Call {
    /// The step for a completion that no reply explains: a timeout, or a malformed reply.
    pub(super) fn abnormal_end(&self, has_reply: bool) -> Option<Step> {
        let (at, end) = self.completion.as_ref().filter(|(_, end)| !end.is_ok())?;
        let how = match end.exception() {
            Some(reason) => format!("has a malformed reply: {}", clip(reason, EVENT_CHARS)),
            None if has_reply => return None,
            None if end.kind == OperationKind::Info => {
                "ends without a reply; its outcome is unknown".to_owned()
            }
            None => "fails without a reply".to_owned(),
        };
        Some(Step::event(*at, None, text!("{} {how}", self.name())))
    }
}
