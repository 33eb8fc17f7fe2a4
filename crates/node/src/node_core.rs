//! The node's state machine: it takes messages and the time, and produces messages.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use glomers_protocol::init::{Init, InitOk};
use glomers_protocol::{Body, ErrorCode, Header, MsgId, NodeId, RawValue, RpcError, text};

use crate::assertions::assertion::Assertion;
use crate::assertions::report::Report;
use crate::assertions::{self, Reports};
use crate::executor::{Panicked, Task};
use crate::incoming::{Incoming, SentBody};
use crate::node::{Identity, TimeOfDay};
use crate::origin::RequestOrigin;
use crate::outputs::Outputs;
use crate::panics::{self, RecentPanics, panic_text};
use crate::router::Routes;
use crate::{Node, Random, Router, Storage, Time};

/// A node that does no I/O, reads no clock and owns no thread.
///
/// A driver passes in each message with the current time, sends the outputs, and steps the core
/// again no later than its deadline. [`run`](crate::run) and simulators drive the same core.
///
/// ```
/// use glomers_node::sans_io::{CoreOptions, Input, NodeCore, Outputs};
/// use glomers_node::{Random, Router, Time};
///
/// let options = CoreOptions::new(Random::derive(1, "n1"));
/// let mut core = NodeCore::new(options, |_node| Router::new(()));
/// let mut outputs = Outputs::new();
/// let body =
///     serde_json::from_str(r#"{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}"#)?;
/// core.step(Time::ZERO, Input::Message { src: "c0", dest: "n1", body }, &mut outputs);
/// let sent: Vec<_> = outputs.iter().map(|output| output.body).collect();
/// assert_eq!(sent, [r#"{"type":"init_ok","in_reply_to":1}"#]);
/// # Ok::<(), serde_json::Error>(())
/// ```
pub struct NodeCore {
    node: Node,
    phase: Phase,
    assertions: Reports,
    logged_panics: RecentPanics,
}

/// The options of a core.
#[derive(Debug, Clone)]
pub struct CoreOptions {
    /// The source of the node's random numbers. The node derives its own stream from this one and
    /// its id.
    pub random: Random,
    /// Storage for data that must survive a kill.
    pub storage: Storage,
}

impl CoreOptions {
    /// Creates options with this random number generator and in-memory storage, which is lost when
    /// the node is dropped.
    pub fn new(random: Random) -> Self {
        Self { random, storage: Storage::in_memory() }
    }

    /// Options for a node that runs as a program, with this `GLOMERS_NODE_SEED`.
    pub fn of_program(seed: u64, storage: Storage) -> Self {
        Self { random: Random::derive(seed, "node"), storage }
    }
}

/// The input of one step.
#[derive(Debug, Clone, Copy)]
pub enum Input<'a> {
    /// A message has arrived.
    Message {
        /// The sender.
        src: &'a str,
        /// The receiver, according to the envelope.
        dest: &'a str,
        /// The body's text.
        body: &'a RawValue,
    },
    /// A message has arrived from another core in this process, with the contents of its
    /// [`Output`](crate::sans_io::Output).
    Sent {
        /// The sender.
        src: &'a str,
        /// The body's text.
        body: &'a str,
        /// The body in parsed form.
        sent: &'a SentBody,
    },
    /// A deadline has passed, or a task was spawned from outside.
    Tick,
}

/// The messages that arrived before `init`, in order. They are handled after `init`.
#[derive(Default)]
struct HeldMessages {
    messages: Vec<(NodeId, Box<RawValue>)>,
    byte_count: usize,
}

/// The maximum total size of the messages held before `init`. Further messages are rejected.
const MAX_HELD_BYTES: usize = 16 << 20;

type Start = Box<dyn FnOnce(Node) -> Routes>;
type OnUnexpected = Box<dyn FnMut(&str, &RawValue)>;

enum Phase {
    AwaitingInit {
        start: Start,
        /// The name of the server's type.
        server: &'static str,
        held: HeldMessages,
    },
    Running(Routes),
    /// The node only sends requests. The function receives every message that is not a reply to
    /// one, with its sender.
    Client(OnUnexpected),
    /// The constructor panicked, with this text.
    Failed(String),
}

impl NodeCore {
    /// Creates a node that waits for its `init` message and then calls `start`.
    ///
    /// The core replies with `init_ok` when `start` returns. Messages that arrive before `init`,
    /// from peers that started earlier, are handled afterward in arrival order. The node's random
    /// numbers depend on `options.random` and its id.
    pub fn new<S: 'static>(
        options: CoreOptions,
        start: impl FnOnce(Node) -> Router<S> + 'static,
    ) -> Self {
        let start: Start = Box::new(|node| start(node).into_routes());
        let server = std::any::type_name::<S>();
        Self::of(
            Node::new(options.random, options.storage),
            Phase::AwaitingInit { start, server, held: HeldMessages::default() },
        )
    }

    /// Creates a node that already has its id and needs no `init` message, such as a service. Calls
    /// `start` immediately.
    ///
    /// `node_ids` are the cluster's nodes, which do not include clients.
    pub fn started<S: 'static>(
        options: CoreOptions,
        id: NodeId,
        node_ids: Vec<NodeId>,
        start: impl FnOnce(Node) -> Router<S>,
    ) -> Self {
        let node = Node::new(options.random, options.storage);
        identify(&node, Identity::new(id, node_ids));
        let routes = start(node.clone()).into_routes();
        Self::of(node, Phase::Running(routes))
    }

    /// Creates a client, which only sends requests and never replies. `on_unexpected` is called
    /// with the sender and body of every message that is not a reply to a pending request.
    pub fn client(
        options: CoreOptions,
        id: NodeId,
        on_unexpected: impl FnMut(&str, &RawValue) + 'static,
    ) -> Self {
        let node = Node::new(options.random, options.storage);
        identify(&node, Identity::new(id, Vec::new()));
        Self::of(node, Phase::Client(Box::new(on_unexpected)))
    }

    fn of(node: Node, phase: Phase) -> Self {
        panics::install_hook();
        Self { node, phase, assertions: Reports::default(), logged_panics: RecentPanics::default() }
    }

    /// Sets the `msg_id` of the node's next request; 1 by default.
    ///
    /// Messages are routed by node id, so a reply to a killed node reaches its restarted successor.
    /// Give a restarted node message ids that it has not used before, or that reply would be
    /// matched with the wrong request.
    pub fn set_first_msg_id(&mut self, first_msg_id: u64) {
        self.node.shared().replies.borrow_mut().set_first_msg_id(first_msg_id);
    }

    /// Sets how far [`Node::system_time`] is ahead of the true time of day, or behind it if
    /// negative. For tests and simulations.
    pub fn set_clock_offset_ns(&mut self, offset_ns: i64) {
        self.node.shared().time_of_day.set(TimeOfDay::Simulated { offset_ns });
    }

    /// Handles one input, and runs every task until it waits. Appends the node's messages to
    /// `outputs`.
    ///
    /// Due timers fire first, in time order, and then the message is handled. Time never runs
    /// backward: if `now` is earlier than in the last step, the last step's time is used.
    pub fn step(&mut self, now: Time, input: Input<'_>, outputs: &mut Outputs) {
        self.assertions.swap();
        let shared = self.node.shared();
        shared.now.set(now.max(shared.now.get()));
        shared.executor.begin_step();
        {
            // Tasks write into the caller's arena. Messages sent from outside since the last step
            // come first.
            let mut pending = shared.outputs.borrow_mut();
            outputs.append(&mut pending);
            std::mem::swap(&mut *pending, outputs);
        }
        self.fire_timers();
        self.run_ready();
        let message = match input {
            Input::Message { src, body, .. } => Some((src, Incoming::Json(body))),
            Input::Sent { src, body, sent } => Some((src, Incoming::Sent { text: body, sent })),
            Input::Tick => None,
        };
        if let Some((src, body)) = message {
            self.receive(src, body);
            self.run_ready();
        }
        std::mem::swap(&mut *self.node.shared().outputs.borrow_mut(), outputs);
        self.assertions.swap();
    }

    /// Takes the node's reports since the last call: the results of its
    /// [assertions](mod@crate::assertions), and its [state](Node::show) if that has changed. Costs
    /// nothing if there are none.
    pub fn take_reports(&mut self) -> Vec<Report> {
        let mut reports = self.assertions.take();
        reports.extend(self.node.shared().shown.borrow_mut().take_change());
        reports
    }

    /// Like [`take_reports`](Self::take_reports), but discards all except the assertions about one
    /// node.
    pub fn take_assertions(&mut self) -> Vec<Assertion> {
        self.take_reports().into_iter().filter_map(Report::into_assertion).collect()
    }

    /// When the earliest timer is due: step the core with [`Input::Tick`] no later than that.
    /// `None` if only a message can wake the node.
    pub fn deadline(&self) -> Option<Time> {
        self.node.shared().timers.borrow().next_due()
    }

    /// A handle to the node, for spawning tasks from outside. Step with [`Input::Tick`] afterward.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The node's id, or `None` before `init`.
    pub fn id(&self) -> Option<&NodeId> {
        self.node.shared().identity.get().map(|identity| &identity.id)
    }

    /// Whether no handler or task is running or waiting.
    pub fn is_idle(&self) -> bool {
        self.node.shared().executor.is_idle()
    }

    /// Whether all handlers have finished. Spawned tasks may still be running.
    pub fn is_answered(&self) -> bool {
        self.node.shared().executor.is_answered()
    }

    fn fire_timers(&self) {
        let shared = self.node.shared();
        let now = shared.now.get();
        while let Some(waker) = { shared.timers.borrow_mut().pop_due(now) } {
            waker.wake();
        }
    }

    fn run_ready(&mut self) {
        while let Some(result) = self.node.shared().executor.run_next() {
            self.report(result);
        }
    }

    fn receive(&mut self, src: &str, body: Incoming<'_>) {
        if let Phase::Client(on_unexpected) = &mut self.phase {
            let header = body.header();
            let mut replies = self.node.shared().replies.borrow_mut();
            if !header.is_ok_and(|header| replies.arrive(&header, body)) {
                on_unexpected(src, body.json());
            }
            return;
        }
        let accepts_payload = body.has_payload();
        let header = match body.header() {
            Ok(header) => header,
            Err(error) => {
                let origin = RequestOrigin {
                    src: src.into(),
                    msg_id: error.msg_id().cloned(),
                    accepts_payload,
                };
                self.reject(&origin, ErrorCode::MALFORMED_REQUEST, error.to_string());
                return;
            }
        };
        if let Some(in_reply_to) = &header.in_reply_to {
            self.receive_reply(src, &header, in_reply_to, body);
            return;
        }
        let Header { kind, msg_id, .. } = header;
        let origin = RequestOrigin { src: src.into(), msg_id, accepts_payload };
        if kind == Init::TYPE {
            self.receive_init(&origin, body);
            return;
        }
        match &mut self.phase {
            Phase::Running(routes) => match routes.start(&kind, &self.node, origin.clone(), body) {
                Ok(future) => {
                    let started =
                        self.node.shared().executor.start(Task { future, origin: Some(origin) });
                    self.report(started);
                }
                Err(error) => self.reject(&origin, error.code, error.text),
            },
            Phase::Client(_) => unreachable!("a client's messages were handled above"),
            Phase::AwaitingInit { held, .. } => {
                let body = body.json();
                let byte_count = held.byte_count + body.get().len();
                if byte_count <= MAX_HELD_BYTES {
                    held.byte_count = byte_count;
                    held.messages.push((origin.src, body.to_owned()));
                } else {
                    let text = format!(
                        "the node has not received `init` yet, and its queue is too full to hold \
                         this `{kind}`"
                    );
                    self.reject(&origin, ErrorCode::TEMPORARILY_UNAVAILABLE, text);
                }
            }
            Phase::Failed(text) => {
                let text = format!("the node could not start: {text}");
                self.reject(&origin, ErrorCode::CRASH, text);
            }
        }
    }

    fn receive_reply(
        &self,
        src: &str,
        header: &Header<'_>,
        in_reply_to: &MsgId,
        body: Incoming<'_>,
    ) {
        let shared = self.node.shared();
        if shared.replies.borrow_mut().arrive(header, body) {
            return;
        }
        let kind = &header.kind;
        shared.unclaimed_replies.set(shared.unclaimed_replies.get() + 1);
        let name = self.node.name();
        if in_reply_to.as_u64().is_some() {
            tracing::debug!(
                "{name}: ignoring `{kind}` from {src}: request {in_reply_to} is not pending"
            );
        } else {
            tracing::warn!(
                "{name}: ignoring `{kind}` from {src}: its in_reply_to is {}, but this node's \
                 msg_ids are integers from 0 to 2^64 - 1",
                text::excerpt(in_reply_to.to_string().as_bytes(), text::EXCERPT_CHARS)
            );
        }
    }

    fn receive_init(&mut self, origin: &RequestOrigin, body: Incoming<'_>) {
        if !matches!(self.phase, Phase::AwaitingInit { .. }) {
            let text = format!("{} has already received `init`", self.node.name());
            self.reject(origin, ErrorCode::PRECONDITION_FAILED, text);
            return;
        }
        let init = match body.decode::<Init>() {
            Ok(init) => init,
            Err(error) => {
                self.reject(origin, ErrorCode::MALFORMED_REQUEST, error.to_string());
                return;
            }
        };
        identify(&self.node, Identity::new(init.node_id, init.node_ids));
        let starting = std::mem::replace(&mut self.phase, Phase::Failed(String::new()));
        let Phase::AwaitingInit { start, server, held } = starting else {
            unreachable!("the phase was checked above")
        };
        assertions::report_catalog_of(server);
        let node = self.node.clone();
        // After a panic, only the tasks that the server spawned are left.
        match catch_unwind(AssertUnwindSafe(|| start(node))) {
            Ok(routes) => {
                self.phase = Phase::Running(routes);
                self.node.reply(origin, &InitOk {});
            }
            Err(panic) => {
                let text = panic_text(panic.as_ref());
                self.reject(origin, ErrorCode::CRASH, format!("the node could not start: {text}"));
                self.phase = Phase::Failed(text);
            }
        }
        for (src, body) in held.messages {
            self.run_ready();
            self.receive(src.as_str(), Incoming::Json(&body));
        }
    }

    /// Logs a warning and replies with an error, for a message that never reaches a handler.
    fn reject(&self, origin: &RequestOrigin, code: ErrorCode, text: String) {
        tracing::warn!(
            "{}: rejected a message from {}: {code}: {text}",
            self.node.name(),
            origin.src
        );
        self.node.reply_error(origin, &RpcError::new(code, text));
    }

    fn report(&mut self, result: Result<(), Panicked>) {
        let Err(Panicked { origin, text }) = result else { return };
        if self.logged_panics.insert(&text) {
            let task = origin.as_ref().map_or_else(
                || "a spawned task".to_owned(),
                |origin| format!("the handler for a message from {}", origin.src),
            );
            let name = self.node.name();
            tracing::error!("{name}: {task} panicked: {text} (repeats are not logged)");
        }
        if let Some(origin) = origin {
            let error = RpcError::new(ErrorCode::CRASH, format!("the handler panicked: {text}"));
            self.node.reply_error(&origin, &error);
        }
    }
}

/// Tasks hold the node, and the node holds its tasks. Dropping the core breaks that cycle.
impl Drop for NodeCore {
    fn drop(&mut self) {
        self.node.shared().executor.clear();
        self.node.shared().timers.borrow_mut().clear();
    }
}

impl fmt::Debug for NodeCore {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let phase = match &self.phase {
            Phase::AwaitingInit { .. } => "awaiting init",
            Phase::Running(_) => "running",
            Phase::Client(_) => "client",
            Phase::Failed(_) => "failed",
        };
        formatter
            .debug_struct("NodeCore")
            .field("node", &self.node)
            .field("phase", &phase)
            .finish_non_exhaustive()
    }
}

fn identify(node: &Node, identity: Identity) {
    let random = node.rng().fork(identity.id.as_str());
    *node.rng() = random;
    let is_first = node.shared().identity.set(identity).is_ok();
    assert!(is_first, "a node's id is set only once");
}

#[cfg(test)]
mod tests;
