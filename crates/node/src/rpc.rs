//! Requests to another node, with timeouts and retries.

use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use glomers_protocol::{Body, DecodeError, ErrorCode, NodeId, RawBody, Request, RpcError};

use crate::attempts::Attempts;
use crate::incoming::{Reply, SentBody};
use crate::{Node, RawReply, Retry, Sleep};

impl Node {
    /// Sends a request to another node: see [`Rpc`]. The request is sent when the returned future
    /// is first polled.
    ///
    /// # Panics
    /// If the request does not serialize as a JSON object, or has a reserved key. Both are bugs in
    /// its Rust type.
    pub fn rpc<R: Request>(&self, dest: impl Into<NodeId>, request: R) -> Rpc<R> {
        let mut call = self.rpc_raw(dest, body_of(&request));
        call.sent = self.keeps_bodies().then(|| SentBody::new(Some(request)));
        Rpc::new(call)
    }

    /// Forwards a raw request, and waits for the raw reply: see [`RawRpc`].
    pub fn rpc_raw(&self, dest: impl Into<NodeId>, body: RawBody) -> RawRpc {
        RawRpc::new(self.clone(), dest.into(), body)
    }
}

pub(crate) fn body_of<R: Request>(request: &R) -> RawBody {
    RawBody::of(request).unwrap_or_else(|error| panic!("{error}"))
}

/// A typed request. Await it to get the reply.
///
/// - Without a reply, it fails with code 0 after a [timeout](Self::timeout) of one second. That
///   leaves a handler time to retry before its client times out, after five seconds.
/// - A reply of type `error` becomes the `Err`. A reply that does not match the expected type is a
///   `crash` (13), because the request may have taken effect.
/// - With a [retry](Self::retry), the error is definite only if no attempt can have taken effect.
/// - Dropping it stops waiting, and a late reply is ignored. The receiver may still execute the
///   request.
///
/// ```
/// use std::time::Duration;
/// use glomers_node::{Node, Retry, RpcError, messages};
///
/// messages! { "ping" struct Ping {} => "pong" struct Pong {}; }
///
/// async fn ping(node: &Node) -> Result<Pong, RpcError> {
///     node.rpc("n2", Ping {}).timeout(Duration::from_millis(300)).retry(Retry::times(3)).await
/// }
/// ```
#[derive(Debug)]
#[must_use = "a request is not sent until it is awaited"]
pub struct Rpc<R> {
    call: RawRpc,
    reply: PhantomData<fn() -> R>,
}

impl<R: Request> Rpc<R> {
    pub(crate) fn new(call: RawRpc) -> Self {
        Self { call, reply: PhantomData }
    }

    /// Sets how long each attempt waits for its reply. The default is one second.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.call = self.call.timeout(timeout);
        self
    }

    /// Retries after a transient failure: see [`Retry`].
    pub fn retry(mut self, retry: Retry) -> Self {
        self.call = self.call.retry(retry);
        self
    }

    /// Declares that the request has no side effects. Earlier attempts then don't matter, so the
    /// error of the last attempt is returned unchanged.
    ///
    /// Idempotence is not enough: a write that is rejected the second time may have succeeded the
    /// first time.
    pub fn read_only(mut self) -> Self {
        self.call = self.call.read_only();
        self
    }
}

impl<R: Request> Future for Rpc<R> {
    type Output = Result<R::Reply, RpcError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let reply = ready!(self.call.poll_reply(context))?;
        Poll::Ready(
            decode_reply::<R>(&reply).map_err(|error| error.into_rpc_error(&self.call.dest)),
        )
    }
}

/// An untyped request that is forwarded unchanged. Await it to get the raw reply. It behaves like
/// [`Rpc`], but a reply of any type except `error` is a success.
#[derive(Debug)]
#[must_use = "a request is not sent until it is awaited"]
pub struct RawRpc {
    node: Node,
    dest: NodeId,
    body: RawBody,
    /// Describes the body for receivers in this process, if bodies are kept.
    sent: Option<SentBody>,
    timeout: Duration,
    retry: Retry,
    is_read_only: bool,
    attempt_count: u32,
    /// The attempts without a reply. A late reply to any of them counts.
    unanswered: Vec<u64>,
    /// The attempts that were answered with an error.
    failed: Attempts,
    /// Whether a reply of type `error` is returned as a normal reply.
    returns_error_replies: bool,
    phase: Phase,
}

#[derive(Debug)]
enum Phase {
    /// The next attempt is due.
    Sending,
    /// An attempt has been sent, and waits until its timeout.
    Waiting(Sleep),
    /// An attempt failed with a transient error. The next is sent after a pause.
    Pausing(Sleep),
    /// The outcome has been returned.
    Done,
}

impl RawRpc {
    pub(crate) fn new(node: Node, dest: NodeId, body: RawBody) -> Self {
        let timeout = Duration::from_secs(1);
        Self {
            node,
            dest,
            body,
            sent: None,
            timeout,
            retry: Retry::times(0),
            is_read_only: false,
            attempt_count: 0,
            unanswered: Vec::new(),
            failed: Attempts::new(),
            returns_error_replies: false,
            phase: Phase::Sending,
        }
    }

    /// Sets how long each attempt waits for its reply. The default is one second.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Retries after a transient failure: see [`Retry`].
    pub fn retry(mut self, retry: Retry) -> Self {
        self.retry = retry;
        self
    }

    /// Declares that the request has no side effects: see [`Rpc::read_only`].
    pub fn read_only(mut self) -> Self {
        self.is_read_only = true;
        self
    }

    /// Waits for the reply and returns it unchanged, even if it is an error.
    ///
    /// # Errors
    /// A timeout (code 0) if no reply arrives in time.
    pub async fn verbatim(mut self) -> Result<RawReply, RpcError> {
        self.returns_error_replies = true;
        std::future::poll_fn(|context| self.poll_reply(context)).await.map(Reply::into_raw)
    }

    fn poll_reply(&mut self, context: &mut Context<'_>) -> Poll<Result<Reply, RpcError>> {
        loop {
            let arrived =
                self.node.shared().replies.borrow_mut().take(&self.unanswered, context.waker());
            if let Some((msg_id, reply)) = arrived {
                self.unanswered.retain(|unanswered| *unanswered != msg_id);
                match if self.returns_error_replies { Ok(reply) } else { into_result(reply) } {
                    Err(error) if self.may_pass(&error) => {
                        self.failed.note(&error);
                        self.pause();
                    }
                    Err(error) => return Poll::Ready(Err(self.fail(error))),
                    Ok(reply) => {
                        self.finish();
                        return Poll::Ready(Ok(reply));
                    }
                }
            }
            match &mut self.phase {
                Phase::Sending => self.send_attempt(),
                Phase::Waiting(deadline) => {
                    ready!(Pin::new(deadline).poll(context));
                    let error = self.timeout_error();
                    if !self.may_pass(&error) {
                        return Poll::Ready(Err(self.fail(error)));
                    }
                    self.pause();
                }
                Phase::Pausing(pause) => {
                    ready!(Pin::new(pause).poll(context));
                    self.phase = Phase::Sending;
                }
                Phase::Done => panic!("an RPC was polled after it completed"),
            }
        }
    }

    fn send_attempt(&mut self) {
        let msg_id = self.node.shared().replies.borrow_mut().open();
        self.unanswered.push(msg_id);
        self.attempt_count = self.attempt_count.saturating_add(1);
        self.node.send_request(self.dest.clone(), &self.body, self.sent.as_ref(), msg_id);
        self.phase = Phase::Waiting(self.node.sleep(self.timeout));
    }

    fn may_pass(&self, error: &RpcError) -> bool {
        let is_transient =
            matches!(error.code, ErrorCode::TIMEOUT | ErrorCode::TEMPORARILY_UNAVAILABLE);
        is_transient && self.attempt_count <= self.retry.retries
    }

    fn pause(&mut self) {
        let pause = self.retry.pause(self.attempt_count - 1, self.node.rng().f64());
        self.phase = Phase::Pausing(self.node.sleep(pause));
    }

    /// Ends the request and returns its error, given the error of the last attempt.
    fn fail(&mut self, last: RpcError) -> RpcError {
        let mut attempts = std::mem::take(&mut self.failed);
        if !self.unanswered.is_empty() {
            attempts.note(&self.timeout_error());
        }
        self.finish();
        if self.is_read_only { last } else { attempts.conclude(last) }
    }

    fn finish(&mut self) {
        self.phase = Phase::Done;
        self.node.shared().replies.borrow_mut().close(&self.unanswered);
        self.unanswered.clear();
    }

    fn timeout_error(&self) -> RpcError {
        let attempts = match self.attempt_count {
            1 => String::new(),
            count => format!(", {count} times"),
        };
        let (dest, kind, timeout) = (&self.dest, self.body.kind(), self.timeout);
        RpcError::new(
            ErrorCode::TIMEOUT,
            format!("{dest} did not answer `{kind}` within {timeout:?}{attempts}"),
        )
    }
}

impl Future for RawRpc {
    type Output = Result<RawBody, RpcError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let reply = ready!(self.poll_reply(context))?;
        Poll::Ready(
            RawBody::new(reply.json())
                .map_err(|error| ReplyError::Header(error).into_rpc_error(&self.dest)),
        )
    }
}

impl Drop for RawRpc {
    fn drop(&mut self) {
        if !self.unanswered.is_empty() {
            self.node.shared().replies.borrow_mut().close(&self.unanswered);
        }
    }
}

/// Turns a reply of type `error` into `Err`.
fn into_result(reply: Reply) -> Result<Reply, RpcError> {
    if reply.kind() != RpcError::TYPE {
        return Ok(reply);
    }
    Err(reply.decode().unwrap_or_else(|error| {
        RpcError::new(ErrorCode::CRASH, format!("{error} in the error reply {}", reply.json()))
    }))
}

/// Decodes a reply that has already arrived.
pub(crate) fn read_reply<R: Request>(reply: Reply, src: &NodeId) -> Result<R::Reply, RpcError> {
    into_result(reply)
        .and_then(|reply| decode_reply::<R>(&reply).map_err(|error| error.into_rpc_error(src)))
}

fn decode_reply<R: Request>(reply: &Reply) -> Result<R::Reply, ReplyError> {
    if reply.kind() != R::Reply::TYPE {
        return Err(ReplyError::Type { expected: R::Reply::TYPE, found: reply.kind().to_owned() });
    }
    reply.decode().map_err(ReplyError::Payload)
}

#[derive(Debug, thiserror::Error)]
enum ReplyError {
    #[error("{0}")]
    Header(glomers_protocol::HeaderError),
    #[error("expected `{expected}`, found `{found}`")]
    Type { expected: &'static str, found: String },
    #[error("{0}")]
    Payload(DecodeError),
}

impl ReplyError {
    /// The request may have taken effect, so the error must be indefinite.
    fn into_rpc_error(self, src: &NodeId) -> RpcError {
        RpcError::new(ErrorCode::CRASH, format!("unexpected reply from {src}: {self}"))
    }
}

#[cfg(test)]
mod tests;
