//! The outcomes of the clients' requests: errors, timeouts, and replies that match no request.
//!
//! A history shows how an operation ended, but not why a node's reply could not be used. The
//! reasons are counted here, with the first example of each kind.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use glomers_plan::Plan;
use glomers_protocol::{Body, ErrorCode, NodeId, RawValue, RpcError};
use glomers_text::{QUOTE_CHARS, excerpt, listed};
use serde::Deserialize;

use super::relay::{Relay, Response};

/// How many error codes are counted separately for one kind of request; the others are counted
/// together.
const MAX_CODES: usize = 16;
/// How many timeouts a client remembers, to distinguish late replies from second replies.
const MAX_TIMED_OUT: usize = 1024;

/// The outcomes of the requests of all clients of a run.
#[derive(Debug, Clone, Default)]
pub struct ReplyLog {
    requests: Vec<RequestTally>,
    unusable: BTreeMap<ReplyFault, UnusableReplies>,
    second_init_replies: BTreeMap<NodeId, u64>,
    /// Error replies without a `code`, by the type of the request.
    without_code: Vec<(&'static str, ErrorTally)>,
    relay: Option<Relay>,
    /// The timeouts of each node since its last reply, including those of a cluster file's client.
    unanswered: BTreeMap<NodeId, u64>,
    /// The timeouts of each node since it last served a request, however late. Without a relay,
    /// any message to a client counts as that.
    unserved: BTreeMap<NodeId, u64>,
    /// The number of entries in the history: now, and at each late reply.
    history_length: u64,
    late: BTreeMap<u64, Vec<LateReply>>,
}

/// The requests of one type.
#[derive(Debug, Clone)]
pub struct RequestTally {
    /// The `type`.
    pub kind: &'static str,
    /// How many were sent.
    pub sent: u64,
    /// How many got no usable reply in time.
    pub timed_out: u64,
    /// The longest timeout among those that timed out.
    pub timeout: Duration,
    /// How many of them timed out at each node.
    pub timed_out_by_node: BTreeMap<NodeId, u64>,
    /// How many were answered with an error, by its code.
    pub errors: BTreeMap<ErrorCode, ErrorTally>,
}

/// The error replies with one code to requests of one type.
#[derive(Debug, Clone)]
pub struct ErrorTally {
    /// How many there were.
    pub count: u64,
    /// The node that sent the first.
    pub node: NodeId,
    /// The text of the first, escaped and shortened.
    pub text: String,
}

/// Messages to clients that could not be used as replies, all for the same reason.
#[derive(Debug, Clone)]
pub struct UnusableReplies {
    /// The reason.
    pub fault: ReplyFault,
    /// How many there were.
    pub count: u64,
    /// The nodes that sent them.
    pub nodes: BTreeSet<NodeId>,
    /// The node that sent the first.
    pub node: NodeId,
    /// The first one's body, escaped and shortened.
    pub body: String,
    /// What exactly was wrong with the first, such as the value that should have been another.
    pub detail: String,
}

/// Why a message to a client can't be used as a reply. Earlier variants more often explain a failed
/// run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReplyFault {
    /// It has no `in_reply_to`.
    NoInReplyTo,
    /// Its `in_reply_to` is not an integer.
    InReplyToNotAnInteger,
    /// Its `in_reply_to` does not name a request of that client.
    UnknownRequest,
    /// It has no `type`, or one that is not a string.
    NoType,
    /// It has a reserved key twice.
    RepeatedKey,
    /// The request was already answered.
    SecondReply,
    /// The request had already timed out.
    Late,
}

/// A reply that arrived after its request had timed out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LateReply {
    /// Its sender.
    pub node: NodeId,
    /// The type of its request.
    pub kind: &'static str,
    /// Whether a server has turned its client away. Otherwise the reply is no error.
    pub is_refusal: bool,
}

impl ReplyFault {
    /// The problem, worded to end a sentence about several replies.
    pub fn description(self) -> &'static str {
        match self {
            Self::NoInReplyTo => "had no `in_reply_to`, which must be the request's `msg_id`",
            Self::InReplyToNotAnInteger => "had an `in_reply_to` that is not an integer",
            Self::UnknownRequest => "had an `in_reply_to` that matches no request of the client",
            Self::NoType => "had no `type`, or one that is not a string",
            Self::RepeatedKey => "had a duplicate or malformed `type`, `msg_id` or `in_reply_to`",
            Self::SecondReply => "arrived after the request had been answered",
            Self::Late => "arrived after the request had timed out",
        }
    }

    /// The most frequent cause, as a clause.
    pub fn usual_cause(self) -> &'static str {
        match self {
            Self::NoInReplyTo => {
                "the reply is sent like an ordinary message, or the key is misspelled"
            }
            Self::InReplyToNotAnInteger => {
                "the node converts the `msg_id` to a string or a floating-point number"
            }
            Self::UnknownRequest => "the node uses its own `msg_id`, or that of another request",
            Self::NoType => "the key is misspelled, or the reply's type is never set",
            Self::RepeatedKey => "the body is built as text, or merged from two objects",
            Self::SecondReply => {
                "a handler continues after replying, or both the handler and the library reply"
            }
            Self::Late => "a handler sleeps, waits for another node, or blocks other messages",
        }
    }

    /// The kebab-case name in results.
    pub fn name(self) -> &'static str {
        match self {
            Self::NoInReplyTo => "no-in-reply-to",
            Self::InReplyToNotAnInteger => "in-reply-to-not-an-integer",
            Self::UnknownRequest => "unknown-request",
            Self::NoType => "no-type",
            Self::RepeatedKey => "repeated-key",
            Self::SecondReply => "second-reply",
            Self::Late => "late-reply",
        }
    }
}

/// The problem, with the first example.
impl fmt::Display for UnusableReplies {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { fault, count, nodes, node, body, detail } = self;
        let replies = glomers_text::count(*count, "reply");
        write!(formatter, "{replies} from {} {}", listed(nodes), fault.description())?;
        match (*count, nodes.len()) {
            // Nothing is wrong with the body of a late reply.
            _ if *fault == ReplyFault::Late => return formatter.write_str("."),
            (1, _) => write!(formatter, ": {body}")?,
            (_, 1) => write!(formatter, ". The first was {body}")?,
            _ => write!(formatter, ". The first, from {node}, was {body}")?,
        }
        if !detail.is_empty() {
            write!(formatter, " ({detail})")?;
        }
        formatter.write_str(".")
    }
}

impl ReplyLog {
    /// An empty log for a run.
    pub fn new(plan: &Plan) -> Self {
        Self { relay: Relay::of(plan), ..Self::default() }
    }

    /// The requests by type, in the order of their first appearance.
    pub fn requests(&self) -> &[RequestTally] {
        &self.requests
    }

    /// The replies that could not be used, by reason.
    pub fn unusable(&self) -> impl Iterator<Item = &UnusableReplies> {
        self.unusable.values()
    }

    /// The nodes that answered init more than once, and how many replies there were beyond the
    /// first.
    pub fn second_init_replies(&self) -> &BTreeMap<NodeId, u64> {
        &self.second_init_replies
    }

    /// The error replies without a `code` to requests of this type.
    pub fn errors_without_code(&self, kind: &str) -> Option<&ErrorTally> {
        self.without_code.iter().find(|(other, _)| *other == kind).map(|(_, errors)| errors)
    }

    /// The nodes whose last requests timed out without even a late reply, with the number of these
    /// requests.
    pub fn unanswered(&self) -> impl Iterator<Item = (&NodeId, u64)> {
        self.unanswered.iter().map(|(node, count)| (node, *count))
    }

    /// How many requests have timed out since their nodes last served one.
    pub fn unserved(&self) -> u64 {
        self.unserved.values().sum()
    }

    /// Records that the history has grown by an entry.
    pub fn observe_entry(&mut self) {
        self.history_length += 1;
    }

    /// The late replies between these entries of the history.
    pub fn late_replies(&self, entries: Range<u64>) -> impl Iterator<Item = &LateReply> {
        let later = self.late.range(entries.start + 1..);
        later.take_while(move |(at, _)| **at <= entries.end).flat_map(|(_, replies)| replies)
    }

    /// A log with these late replies, which arrived when the history had this many entries.
    #[cfg(any(test, feature = "samples"))]
    pub fn with_late_replies(entries: u64, replies: Vec<LateReply>) -> Self {
        Self { late: BTreeMap::from([(entries, replies)]), ..Self::default() }
    }

    /// Records a reply that arrived this long after its request, and returns what it means.
    fn observe_reply(&mut self, node: &str, body: &str, waited: Duration) -> Response {
        let response = self.relay.map_or(Response::Served, |relay| relay.response(body, waited));
        if response != Response::Missing {
            self.unanswered.remove(node);
        }
        if response == Response::Served {
            self.unserved.remove(node);
        }
        response
    }

    /// Replies of this node that could not be used.
    pub fn unusable_of(&self, node: &NodeId) -> Option<&UnusableReplies> {
        self.unusable().find(|replies| replies.nodes.contains(node))
    }

    fn tally(&mut self, kind: &'static str) -> &mut RequestTally {
        let index = self.requests.iter().position(|request| request.kind == kind);
        let index = index.unwrap_or_else(|| {
            self.requests.push(RequestTally {
                kind,
                sent: 0,
                timed_out: 0,
                timeout: Duration::ZERO,
                timed_out_by_node: BTreeMap::new(),
                errors: BTreeMap::new(),
            });
            self.requests.len() - 1
        });
        &mut self.requests[index]
    }

    fn count_unusable(&mut self, fault: ReplyFault, src: &str, body: &str, detail: String) {
        let replies = self.unusable.entry(fault).or_insert_with(|| UnusableReplies {
            fault,
            count: 0,
            nodes: BTreeSet::new(),
            node: src.into(),
            body: excerpt(body, QUOTE_CHARS),
            detail,
        });
        replies.count += 1;
        if !replies.nodes.contains(src) {
            replies.nodes.insert(src.into());
        }
    }
}

/// One client's part of the log.
#[derive(Debug, Clone, Default)]
pub struct ClientLog {
    shared: Rc<RefCell<ReplyLog>>,
    state: Rc<RefCell<ClientState>>,
}

#[derive(Debug, Default)]
struct ClientState {
    /// Requests are numbered from 1.
    last_msg_id: u64,
    /// The last requests that timed out, by number, with their type.
    timed_out: BTreeMap<u64, &'static str>,
    /// Whether the first request is init. Second replies to init are counted separately.
    sends_init: bool,
}

impl ClientLog {
    /// The log of a new client.
    pub(crate) fn new(shared: &Rc<RefCell<ReplyLog>>) -> Self {
        Self { shared: Rc::clone(shared), state: Rc::default() }
    }

    /// Records a request that is being sent. Returns its `msg_id`.
    pub fn sent(&self, kind: &'static str) -> u64 {
        self.shared.borrow_mut().tally(kind).sent += 1;
        let mut state = self.state.borrow_mut();
        state.last_msg_id += 1;
        state.sends_init |= kind == "init";
        state.last_msg_id
    }

    /// Records that a request has had no reply in time.
    pub fn timed_out(&self, kind: &'static str, msg_id: u64, node: &NodeId, timeout: Duration) {
        let mut shared = self.shared.borrow_mut();
        let tally = shared.tally(kind);
        tally.timed_out += 1;
        tally.timeout = tally.timeout.max(timeout);
        *tally.timed_out_by_node.entry(node.clone()).or_default() += 1;
        *shared.unanswered.entry(node.clone()).or_default() += 1;
        *shared.unserved.entry(node.clone()).or_default() += 1;
        let mut state = self.state.borrow_mut();
        state.timed_out.insert(msg_id, kind);
        if state.timed_out.len() > MAX_TIMED_OUT {
            state.timed_out.pop_first();
        }
    }

    /// Records the reply to an open request, which was sent this long ago.
    pub(crate) fn replied(&self, node: &NodeId, body: &str, waited: Duration) {
        let mut shared = self.shared.borrow_mut();
        if shared.observe_reply(node.as_str(), body, waited) == Response::Missing {
            *shared.unanswered.entry(node.clone()).or_default() += 1;
        }
    }

    pub(crate) fn failed_without_code(&self, kind: &'static str, node: &NodeId, text: &str) {
        let all = &mut self.shared.borrow_mut().without_code;
        if let Some((_, errors)) = all.iter_mut().find(|(other, _)| *other == kind) {
            errors.count += 1;
        } else {
            let text = excerpt(text, QUOTE_CHARS);
            all.push((kind, ErrorTally { count: 1, node: node.clone(), text }));
        }
    }

    /// Records an error reply.
    pub fn failed(&self, kind: &'static str, node: &NodeId, error: &RpcError) {
        let mut shared = self.shared.borrow_mut();
        let errors = &mut shared.tally(kind).errors;
        if let Some(tally) = errors.get_mut(&error.code) {
            tally.count += 1;
        } else if errors.len() < MAX_CODES {
            let text = excerpt(&error.text, QUOTE_CHARS);
            errors.insert(error.code, ErrorTally { count: 1, node: node.clone(), text });
        } else if let Some(mut last) = errors.last_entry() {
            last.get_mut().count += 1;
        }
    }

    /// Records a message that is not the reply to an open request.
    pub(crate) fn unexpected(&self, src: &str, body: &RawValue) {
        let (fault, detail) = self.state.borrow().classify(body);
        let mut shared = self.shared.borrow_mut();
        let response = shared.observe_reply(src, body.get(), Duration::MAX);
        let is_refusal = response == Response::Refused;
        if fault == ReplyFault::Late
            && (is_refusal || !has_type(body, RpcError::TYPE))
            && let Some(kind) = self.state.borrow().timed_out_request(body)
        {
            let entries = shared.history_length;
            let reply = LateReply { node: src.into(), kind, is_refusal };
            shared.late.entry(entries).or_default().push(reply);
        }

        if fault == ReplyFault::SecondReply
            && self.state.borrow().sends_init
            && has_type(body, "init_ok")
        {
            *shared.second_init_replies.entry(src.into()).or_default() += 1;
        } else {
            shared.count_unusable(fault, src, body.get(), detail);
        }
    }
}

/// The reserved keys, with any values.
#[derive(Deserialize)]
struct Keys<'a> {
    #[serde(borrow, rename = "type")]
    kind: Option<&'a RawValue>,
    #[serde(borrow)]
    in_reply_to: Option<&'a RawValue>,
}

fn has_type(body: &RawValue, name: &str) -> bool {
    let kind = serde_json::from_str::<Keys<'_>>(body.get()).ok().and_then(|keys| keys.kind);
    kind.is_some_and(|kind| kind.get().trim_matches('"') == name)
}

impl ClientState {
    /// The type of the request that a late reply answers.
    fn timed_out_request(&self, body: &RawValue) -> Option<&'static str> {
        let keys: Keys<'_> = serde_json::from_str(body.get()).ok()?;
        self.timed_out.get(&keys.in_reply_to?.get().parse().ok()?).copied()
    }

    /// Why a message can't be used as a reply, and what exactly is wrong with it.
    fn classify(&self, body: &RawValue) -> (ReplyFault, String) {
        let keys: Keys<'_> = match serde_json::from_str(body.get()) {
            Ok(keys) => keys,
            Err(error) => return (ReplyFault::RepeatedKey, error.to_string()),
        };
        let Some(in_reply_to) = keys.in_reply_to else {
            return (ReplyFault::NoInReplyTo, String::new());
        };
        let quoted = excerpt(in_reply_to.get(), 40);
        let Ok(number) = in_reply_to.get().parse::<i128>() else {
            return (ReplyFault::InReplyToNotAnInteger, format!("`in_reply_to` was {quoted}"));
        };
        let sent = match self.last_msg_id {
            0 => "the client had sent nothing".to_owned(),
            1 => "the client had sent request 1 only".to_owned(),
            last => format!("the client had sent requests 1 to {last}"),
        };
        let number = match u64::try_from(number) {
            Ok(number) if (1..=self.last_msg_id).contains(&number) => number,
            _ => {
                let detail = format!("`in_reply_to` was {quoted}, but {sent}");
                return (ReplyFault::UnknownRequest, detail);
            }
        };
        if !keys.kind.is_some_and(|kind| kind.get().starts_with('"')) {
            let found = keys.kind.map_or("missing".to_owned(), |kind| excerpt(kind.get(), 40));
            return (ReplyFault::NoType, format!("`type` was {found}"));
        }
        match self.timed_out.get(&number) {
            Some(kind) => (ReplyFault::Late, format!("it answered `{kind}` request {number}")),
            None => (ReplyFault::SecondReply, format!("it answered request {number}")),
        }
    }
}

/// The log after one client's requests.
#[cfg(any(test, feature = "samples"))]
pub fn reply_log_of(use_client: impl FnOnce(&ClientLog)) -> ReplyLog {
    let shared = Rc::default();
    use_client(&ClientLog::new(&shared));
    shared.take()
}

#[cfg(test)]
mod tests;
