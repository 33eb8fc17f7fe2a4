//! The clients: they turn an operation into requests to a node, and the replies into a completed
//! operation.
//!
//! A client is a host of the network like any other, written with the node core. It does one
//! operation at a time. A message that answers no open request of its receiver changes nothing;
//! [`ReplyLog`] counts it.

mod relay;
mod reply_log;
mod uncaught;

use std::cell::RefCell;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{Operation, OperationKind, Value};
use glomers_node::sans_io::{CoreOptions, NodeCore};
use glomers_node::{Node, RawReply, Time};
use glomers_protocol::{Body, NodeId, RawBody, RpcError};
use glomers_text::QUOTE_CHARS;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize, Serializer};

pub use self::relay::Relay;
pub use self::reply_log::{
    ClientLog, ErrorTally, ReplyFault, ReplyLog, RequestTally, UnusableReplies,
};
#[cfg(any(test, feature = "samples"))]
pub use self::reply_log::{LateReply, reply_log_of};
pub(crate) use self::uncaught::UncaughtErrors;
use crate::schema;
use crate::schema::{Reply, Rpc};

/// The error of an operation whose request got no usable reply in time.
pub const TIMED_OUT: &str = "net-timeout";

/// The error name for an error reply without a `code`.
const MISSING_CODE: &str = "missing-code";

/// The class of the exception of an operation whose reply was malformed.
const MALFORMED: &str = "malformed-rpc-response";

/// How much of an error's text a history keeps.
const MAX_ERROR_TEXT_BYTES: usize = 4096;

/// The default timeout of a request.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);

/// A workload's side of the conversation.
pub trait Client {
    /// Executes one operation against a node, and returns its completion.
    fn invoke(&self, connection: Connection, operation: Operation) -> Completion;

    /// Checks that the client can invoke a hand-written operation, as in a replay. It must accept
    /// every operation that the workload's generators produce.
    ///
    /// # Errors
    /// A list of the valid operations, such as "`write VALUE` or `read nil`".
    fn check(&self, _f: &str, _value: &Value) -> Result<(), String> {
        Ok(())
    }

    /// Whether a client keeps its id after an operation with an unknown outcome. Otherwise it is
    /// replaced by a client with a new id.
    fn is_reusable(&self) -> bool {
        false
    }
}

/// The fields of a request, in the order in which they are sent.
#[derive(Debug, Clone, Default)]
pub struct Fields(Vec<(&'static str, Value)>);

/// The fields of a request, for [`Connection::call`]: the name of each with its value.
pub fn fields<'a>(fields: impl IntoIterator<Item = (&'static str, &'a Value)>) -> Fields {
    Fields(fields.into_iter().map(|(name, value)| (name, value.clone())).collect())
}

impl Serialize for Fields {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value.as_json())))
    }
}

/// A future of a completed operation.
pub type Completion = Pin<Box<dyn Future<Output = Operation>>>;

/// A client of the nodes: a host that waits for one reply at a time.
#[derive(Clone)]
pub struct ClientHandle {
    node: Node,
    log: ClientLog,
}

impl ClientHandle {
    /// The core of a client, and a handle on it. `log` records the outcome of its requests.
    pub fn new(options: CoreOptions, id: NodeId, log: &Rc<RefCell<ReplyLog>>) -> (NodeCore, Self) {
        let log = ClientLog::new(log);
        let core_log = log.clone();
        let core = NodeCore::client(options, id, move |src, body| core_log.unexpected(src, body));
        let node = core.node().clone();
        (core, Self { node, log })
    }

    /// The current time.
    pub fn now(&self) -> Time {
        self.node.now()
    }

    /// Sends a message that expects no reply.
    pub fn send(&self, target: NodeId, body: &impl Body) {
        self.node.send(target, body);
    }

    /// Waits for a while.
    pub async fn sleep(&self, pause: Duration) {
        self.node.sleep(pause).await;
    }

    /// Sends a request and waits for its reply's whole body. A reply of type `error` is an error.
    pub async fn request(
        &self,
        target: &NodeId,
        kind: &'static str,
        request: RawBody,
        timeout: Duration,
    ) -> Result<RawReply, RequestError> {
        let reply = self.exchange(target, kind, request, timeout).await?;
        if error_without_code(&reply).is_some() {
            let reason = "`code` is missing".to_owned();
            return Err(RequestError::MalformedError { reply: reply.body, reason });
        }
        self.reject_error(target, kind, reply)
    }

    /// Sends a request and waits for a reply of any type.
    async fn exchange(
        &self,
        target: &NodeId,
        kind: &'static str,
        request: RawBody,
        timeout: Duration,
    ) -> Result<RawReply, RequestError> {
        // A client has one request in flight at a time, so requests are numbered in the order they
        // are sent.
        let msg_id = self.log.sent(kind);
        let sent_at = self.now();
        let reply = self.node.rpc_raw(target.clone(), request).timeout(timeout).verbatim().await;
        let reply = reply.map_err(|_| {
            self.log.timed_out(kind, msg_id, target, timeout);
            RequestError::TimedOut(timeout)
        })?;
        self.log.replied(target, &reply.body, self.now().since(sent_at));
        Ok(reply)
    }

    /// Turns a reply of type `error` into an error, and records it.
    fn reject_error(
        &self,
        target: &NodeId,
        kind: &'static str,
        reply: RawReply,
    ) -> Result<RawReply, RequestError> {
        if reply.kind != RpcError::TYPE {
            return Ok(reply);
        }
        match reply.decode::<RpcError>() {
            Ok(mut error) => {
                self.log.failed(kind, target, &error);
                error.text = glomers_text::bounded(error.text, MAX_ERROR_TEXT_BYTES);
                Err(RequestError::Refused(error))
            }
            Err(error) => {
                Err(RequestError::MalformedError { reply: reply.body, reason: error.to_string() })
            }
        }
    }
}

/// The text of an error reply that has no `code`. [`RpcError`] would read it as code 0.
fn error_without_code(reply: &RawReply) -> Option<String> {
    #[derive(Deserialize)]
    struct Error {
        code: Option<IgnoredAny>,
        text: Option<String>,
    }
    if reply.kind != RpcError::TYPE {
        return None;
    }
    let Error { code, text } = serde_json::from_str(&reply.body).ok()?;
    code.is_none().then(|| glomers_text::bounded(text.unwrap_or_default(), MAX_ERROR_TEXT_BYTES))
}

/// Why a request has no usable reply.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// None arrived within this time.
    #[error("there was no usable reply within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
    /// The node replied with an error.
    #[error(transparent)]
    Refused(RpcError),
    /// The node replied with an error that violates the protocol.
    #[error("it replied with a malformed error: {reason}")]
    MalformedError {
        /// The body of that reply.
        reply: String,
        /// What is wrong with it.
        reason: String,
    },
}

/// A client's end of its link to one node.
#[derive(Clone)]
pub struct Connection {
    client: ClientHandle,
    target: NodeId,
}

impl Connection {
    /// The link of a client to the node `target`.
    pub fn new(client: ClientHandle, target: NodeId) -> Self {
        Self { client, target }
    }

    /// The node.
    pub fn target(&self) -> &NodeId {
        &self.target
    }

    /// Sends a message that expects no reply, and then waits for a while.
    pub async fn announce(&self, body: &impl Body, pause: Duration) {
        self.client.send(self.target.clone(), body);
        self.client.sleep(pause).await;
    }

    /// Sends a request and waits for its reply, which is the whole body with keyword keys. The
    /// payload is made by [`fields`], or is anything that serializes as an object.
    ///
    /// # Errors
    /// [`RequestFailure`], if there was no usable reply.
    pub async fn call(
        &self,
        rpc: &'static Rpc,
        payload: &impl Serialize,
        timeout: Duration,
    ) -> Result<Value, RequestFailure> {
        let (_, body) = self.call_any(rpc.name, payload, &[rpc.expected()], timeout).await?;
        Ok(body)
    }

    /// Like `call`, but accepts several kinds of reply. Returns the index of the kind that came,
    /// and its body.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub(crate) async fn call_any(
        &self,
        kind: &'static str,
        payload: &impl Serialize,
        expected: &[Reply],
        timeout: Duration,
    ) -> Result<(usize, Value), RequestFailure> {
        let request = RawBody::with_kind(kind, payload).expect("a workload's requests are objects");
        let malformed = |reply: &str, reason: String| {
            let request = serde_json::to_string(payload).unwrap_or_else(|error| error.to_string());
            let expected: Vec<String> = expected.iter().map(Reply::describe).collect();
            RequestFailure::Malformed(MalformedReply {
                node: self.target.clone(),
                kind,
                request: glomers_text::excerpt(&request, QUOTE_CHARS),
                expected: expected.join("\n       or "),
                reply: glomers_text::excerpt(reply, QUOTE_CHARS),
                reason: glomers_text::excerpt(&reason, 2 * QUOTE_CHARS),
            })
        };
        let Self { client, target } = self;
        let reply = client.exchange(target, kind, request, timeout).await;
        if let Some(text) = reply.as_ref().ok().and_then(error_without_code) {
            client.log.failed_without_code(kind, target, &text);
            return Err(RequestFailure::MissingCode { text });
        }
        let reply = match reply.and_then(|reply| client.reject_error(target, kind, reply)) {
            Ok(reply) => reply.body,
            Err(RequestError::TimedOut(timeout)) => {
                return Err(RequestFailure::TimedOut { timeout });
            }
            Err(RequestError::Refused(error)) => return Err(RequestFailure::Error(error)),
            Err(RequestError::MalformedError { reply, reason }) => {
                let reason = format!(
                    "an error needs an integer `code` and may have a string `text`: {reason}"
                );
                return Err(malformed(&reply, reason));
            }
        };
        let body =
            Value::from_json_body(&reply).map_err(|error| malformed(&reply, error.to_string()))?;
        match schema::which(expected, &body) {
            Ok(index) => Ok((index, body)),
            Err(mismatch) => Err(malformed(&reply, mismatch.to_string())),
        }
    }
}

/// Why a request has no result.
#[derive(Debug, thiserror::Error)]
pub enum RequestFailure {
    /// No usable reply came in time: the outcome is unknown.
    #[error("there was no usable reply within {} s", timeout.as_secs_f64())]
    TimedOut {
        /// How long the client waited.
        timeout: Duration,
    },
    /// The node replied with an error.
    #[error(transparent)]
    Error(RpcError),
    /// The node replied with an error that has no `code`, so the outcome is unknown.
    #[error("the error reply has no `code`")]
    MissingCode {
        /// The error's text; empty if it has none.
        text: String,
    },
    /// The node's reply does not match the schema.
    #[error(transparent)]
    Malformed(MalformedReply),
}

/// A reply that does not have the shape its request expects. All quoted text is escaped and
/// shortened.
#[derive(Debug, thiserror::Error)]
#[error(
    "node {node} sent a malformed reply.\n\
     request   {kind} {request}\n\
     expected  {expected}\n\
     received  {reply}\n\
     {reason}."
)]
pub struct MalformedReply {
    node: NodeId,
    kind: &'static str,
    request: String,
    expected: String,
    reply: String,
    reason: String,
}

/// Whether the operation's request got no usable reply in time.
pub fn is_timeout(operation: &Operation) -> bool {
    operation.error.as_ref().and_then(Value::as_keyword) == Some(TIMED_OUT)
}

/// Whether the operation has no result because its reply was malformed.
pub fn is_malformed(operation: &Operation) -> bool {
    let exception = operation.get("exception").and_then(|exception| exception.get("via"));
    let first = exception.and_then(|via| via.as_sequence()?.first()?.get("type")?.as_keyword());
    first == Some(MALFORMED)
}

/// Completes an operation: the value it returned, or how it failed.
///
/// A definite error means that nothing happened, so the operation is a `fail`. Otherwise the
/// outcome is unknown and the operation is an `info`, unless the function changes nothing anyway.
pub fn complete(
    invoked: Operation,
    result: Result<Value, RequestFailure>,
    is_idempotent: bool,
) -> Operation {
    let failed = |is_definite: bool| {
        if is_definite || is_idempotent { OperationKind::Fail } else { OperationKind::Info }
    };
    match result {
        Ok(value) => Operation { kind: OperationKind::Ok, value, ..invoked },
        Err(RequestFailure::TimedOut { .. }) => {
            Operation { kind: failed(false), error: Some(Value::keyword(TIMED_OUT)), ..invoked }
        }
        Err(RequestFailure::Error(error)) => {
            let name = Value::keyword(error.code.name().unwrap_or("unknown"));
            let error_value = Value::Vector(vec![name, Value::from(error.text.as_str())]);
            Operation {
                kind: failed(error.code.is_definite()),
                error: Some(error_value),
                ..invoked
            }
        }
        Err(RequestFailure::MissingCode { text }) => {
            let error = Value::Vector(vec![Value::keyword(MISSING_CODE), Value::from(text)]);
            Operation { kind: failed(false), error: Some(error), ..invoked }
        }
        Err(RequestFailure::Malformed(malformed)) => {
            let exception = Value::record([
                ("type", Value::keyword(MALFORMED)),
                ("message", Value::from(malformed.to_string())),
            ]);
            let exception = Value::record([("via", Value::Vector(vec![exception]))]);
            Operation {
                kind: OperationKind::Info,
                extra: vec![("exception".into(), exception)],
                ..invoked
            }
        }
    }
}
