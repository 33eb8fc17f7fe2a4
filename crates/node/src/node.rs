//! A server's handle to its node: the node's id and peers, sending, spawning and random numbers.

use std::cell::{Cell, OnceCell, RefCell, RefMut};
use std::fmt;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use glomers_protocol::{Body, NodeId, RawBody, RpcError, write_body};
use serde::Serialize;

use crate::executor::{Executor, Task};
use crate::incoming::SentBody;
use crate::origin::RequestOrigin;
use crate::outputs::Outputs;
use crate::replies::Replies;
use crate::shown_state::ShownState;
use crate::timers::Timers;
use crate::{Random, Storage, Time};

/// The time of day at the start of a simulation, since 1970: the start of 2026.
const SIMULATION_START: Duration = Duration::from_secs(1_767_225_600);

/// A handle to the node that a server runs on. Cloning it is cheap, and all clones refer to the
/// same node.
#[derive(Clone)]
pub struct Node {
    shared: Rc<Shared>,
}

impl Node {
    /// This node's id, such as `n1`.
    ///
    /// # Panics
    /// If the node has not received `init` yet. This can't happen in a server, which is created
    /// after `init`.
    pub fn id(&self) -> &NodeId {
        &self.identity().id
    }

    /// The ids of all nodes in the cluster, including this one, in the order of the `init` message.
    ///
    /// # Panics
    /// If the node has not received `init` yet, like [`id`](Self::id).
    pub fn node_ids(&self) -> &[NodeId] {
        &self.identity().node_ids
    }

    /// The ids of all other nodes in the cluster.
    ///
    /// # Panics
    /// If the node has not received `init` yet, like [`id`](Self::id).
    pub fn peers(&self) -> &[NodeId] {
        &self.identity().peers
    }

    /// Sends a one-way message. It has no `msg_id`, so the receiver does not reply.
    ///
    /// # Panics
    /// If the payload does not serialize as a JSON object, or has a reserved key. Both are bugs in
    /// its Rust type.
    pub fn send<B: Body>(&self, dest: impl Into<NodeId>, body: &B) {
        let mut outputs = self.outputs();
        let sent = outputs.push(dest.into(), |text| write_body(text, B::TYPE, None, None, body));
        sent.unwrap_or_else(|error| panic!("{error}"));
        if outputs.keeps_bodies() {
            outputs.keep_body(SentBody::new(body.copy_payload()));
        }
    }

    /// The current time. It does not advance while a message or timer is being handled.
    pub fn now(&self) -> Time {
        self.shared.now.get()
    }

    /// The time of day on this node's machine. Use it instead of `SystemTime::now`, so that it
    /// follows a simulation's clock.
    ///
    /// Unlike [`now`](Self::now), it can jump in either direction and differ between nodes, which
    /// the fault `clock` simulates.
    pub fn system_time(&self) -> SystemTime {
        match self.shared.time_of_day.get() {
            TimeOfDay::Simulated { offset_ns } => {
                let true_ns = (self.now() + SIMULATION_START).as_ns();
                SystemTime::UNIX_EPOCH
                    + Duration::from_nanos(true_ns.saturating_add_signed(offset_ns))
            }
            #[cfg(unix)]
            TimeOfDay::Driver(read) => read(),
        }
    }

    /// Borrows this node's random number generator. Don't hold the borrow across an `.await`: a
    /// second borrow panics.
    pub fn rng(&self) -> RefMut<'_, Random> {
        self.shared.random.borrow_mut()
    }

    /// This node's durable files, which survive a kill.
    pub fn storage(&self) -> &Storage {
        &self.shared.storage
    }

    /// Publishes the node's state for the report's cluster view. It replaces the previous state,
    /// and must serialize as a JSON object of at most 1,024 bytes.
    ///
    /// The run is not affected. A call costs the serialization, and only changes are reported.
    ///
    /// ```
    /// # fn elected(node: &glomers_node::Node, term: u64) {
    /// node.show(&glomers_node::json!({"term": term, "role": "leader"}));
    /// # }
    /// ```
    pub fn show(&self, state: &impl Serialize) {
        if let Err(error) = self.shared.shown.borrow_mut().set(state) {
            tracing::warn!("{}: cannot show a state that is not JSON: {error}", self.name());
        }
    }

    /// The number of replies that matched no pending request: late replies, duplicate replies, and
    /// replies with a wrong or unusable `in_reply_to`.
    pub fn unclaimed_replies(&self) -> u64 {
        self.shared.unclaimed_replies.get()
    }

    /// Spawns a task that runs concurrently with the handlers. It starts when the current handler
    /// awaits or returns, and is dropped with the node. If it panics, the panic is logged and the
    /// node continues.
    ///
    /// See [the crate documentation](crate#what-a-handler-may-await) for the futures that it may
    /// await.
    pub fn spawn(&self, future: impl Future<Output = ()> + 'static) {
        self.shared.executor.spawn(Task { future: Box::pin(future), origin: None });
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.shared.identity.get() {
            Some(identity) => write!(formatter, "Node({})", identity.id),
            None => formatter.write_str("Node(before init)"),
        }
    }
}

/// The state shared by the core and all its handles.
pub(crate) struct Shared {
    pub(crate) identity: OnceCell<Identity>,
    pub(crate) now: Cell<Time>,
    pub(crate) time_of_day: Cell<TimeOfDay>,
    pub(crate) outputs: RefCell<Outputs>,
    pub(crate) replies: RefCell<Replies>,
    pub(crate) timers: RefCell<Timers>,
    pub(crate) executor: Executor,
    pub(crate) random: RefCell<Random>,
    pub(crate) storage: Storage,
    pub(crate) unclaimed_replies: Cell<u64>,
    pub(crate) shown: RefCell<ShownState>,
}

/// The source of [`Node::system_time`].
#[derive(Clone, Copy)]
pub(crate) enum TimeOfDay {
    /// The core's time, this far ahead of the true time of day.
    Simulated { offset_ns: i64 },
    /// The real clock.
    #[cfg(unix)]
    Driver(fn() -> SystemTime),
}

/// The node's name and cluster, from the init message.
pub(crate) struct Identity {
    pub(crate) id: NodeId,
    pub(crate) node_ids: Vec<NodeId>,
    pub(crate) peers: Vec<NodeId>,
}

impl Identity {
    pub(crate) fn new(id: NodeId, node_ids: Vec<NodeId>) -> Self {
        let peers = node_ids.iter().filter(|peer| **peer != id).cloned().collect();
        Self { id, node_ids, peers }
    }
}

impl Node {
    pub(crate) fn new(random: Random, storage: Storage) -> Self {
        let shared = Shared {
            identity: OnceCell::new(),
            now: Cell::new(Time::ZERO),
            time_of_day: Cell::new(TimeOfDay::Simulated { offset_ns: 0 }),
            outputs: RefCell::default(),
            replies: RefCell::default(),
            timers: RefCell::default(),
            executor: Executor::default(),
            random: RefCell::new(random),
            storage,
            unclaimed_replies: Cell::new(0),
            shown: RefCell::default(),
        };
        Self { shared: Rc::new(shared) }
    }

    pub(crate) fn shared(&self) -> &Shared {
        &self.shared
    }

    /// The node's name for log lines, or a placeholder before init.
    pub(crate) fn name(&self) -> &str {
        self.shared.identity.get().map_or("a node before init", |identity| identity.id.as_str())
    }

    /// Sends a request. `sent` describes its body for receivers in this process, if bodies are
    /// kept.
    pub(crate) fn send_request(
        &self,
        dest: NodeId,
        body: &RawBody,
        sent: Option<&SentBody>,
        msg_id: u64,
    ) {
        let mut outputs = self.outputs();
        let Ok(()) = outputs.push(dest, |text| {
            body.write(text, Some(msg_id), None);
            Ok::<(), std::convert::Infallible>(())
        });
        if outputs.keeps_bodies() {
            let sent = sent.cloned().unwrap_or_else(|| SentBody::raw(body));
            outputs.keep_body(sent.with_msg_id(msg_id));
        }
    }

    /// Whether outputs carry a [`SentBody`] for receivers in this process.
    pub(crate) fn keeps_bodies(&self) -> bool {
        self.outputs().keeps_bodies()
    }

    /// Replies to a request. Does nothing for a message without a `msg_id`.
    pub(crate) fn reply<B: Body>(&self, origin: &RequestOrigin, body: &B) {
        let Some(msg_id) = &origin.msg_id else {
            tracing::debug!(
                "{}: not sending `{}` to {}, because its message has no msg_id",
                self.name(),
                B::TYPE,
                origin.src
            );
            return;
        };
        let mut outputs = self.outputs();
        let sent = outputs
            .push(origin.src.clone(), |text| write_body(text, B::TYPE, None, Some(msg_id), body));
        // The core catches the panic, logs it, and replies with an error.
        sent.unwrap_or_else(|error| panic!("{error}"));
        if outputs.keeps_bodies() {
            let payload = if origin.accepts_payload { body.copy_payload() } else { None };
            outputs.keep_body(SentBody::new(payload).in_reply_to(msg_id));
        }
    }

    pub(crate) fn reply_raw(&self, origin: &RequestOrigin, body: &RawBody) {
        let Some(msg_id) = &origin.msg_id else { return };
        let mut outputs = self.outputs();
        let Ok(()) = outputs.push(origin.src.clone(), |text| {
            body.write(text, None, Some(msg_id));
            Ok::<(), std::convert::Infallible>(())
        });
        if outputs.keeps_bodies() {
            outputs.keep_body(SentBody::raw(body).in_reply_to(msg_id));
        }
    }

    pub(crate) fn reply_error(&self, origin: &RequestOrigin, error: &RpcError) {
        self.reply(origin, error);
    }

    pub(crate) fn outputs(&self) -> RefMut<'_, Outputs> {
        self.shared.outputs.borrow_mut()
    }

    fn identity(&self) -> &Identity {
        self.shared.identity.get().expect("the node has no id until it receives `init`")
    }
}
