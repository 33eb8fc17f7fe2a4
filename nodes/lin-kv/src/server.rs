//! The node: connects Raft to clients, RPCs and timers.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, select};
use glomers_node::protocol::members::{AddMember, AddMemberOk, RemoveMember, RemoveMemberOk};
use glomers_node::services::{Cas, CasOk, Read, ReadOk, Write, WriteOk};
use glomers_node::{
    Alarm, Elapsed, ErrorCode, Json, Node, NodeId, Notify, RawValue, Retry, Router, RpcError,
    messages,
};
use serde::{Deserialize, Serialize};

use crate::log::DiskError;
use crate::raft::{Raft, Request, Status, Tuning, assert_one_vote};
use crate::rpcs::{
    AppendEntries, AppendEntriesResult, InstallSnapshot, InstallSnapshotResult, RequestVote,
    RequestVoteResult,
};
use crate::store::{Change, Outcome};

/// The leader delays new entries by this long, so that one burst of requests is synced and sent
/// together.
const END_OF_BURST: Duration = Duration::from_nanos(1);

/// How long an operation waits for a leader. Workbench clients wait at least a second, and a
/// definite error before then is more useful than a timeout.
const LEADER_TIMEOUT: Duration = Duration::from_millis(900);

/// An operation is forwarded again after this long without a reply, in case it was lost.
const FORWARD_TIMEOUT: Duration = Duration::from_millis(800);

/// The timeout of an RPC, long enough for slow networks.
const RPC_TIMEOUT: Duration = Duration::from_secs(5);

/// A client's operation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Operation {
    Read(Json),
    Change(Change),
    /// A server joins or leaves.
    Member {
        id: NodeId,
        joins: bool,
    },
}

messages! {
    /// Deletes a key, whether or not it exists.
    "delete" pub struct Delete {
        /// Any JSON.
        pub key: Box<RawValue>,
    } =>
    /// Answers [`Delete`].
    "delete_ok" pub struct DeleteOk {};

    /// A follower forwards its client's operation to the leader.
    "forward" struct Forward {
        /// The term in which the receiver is leader. It rejects the operation in any other term.
        term: u64,
        /// The sender's incarnation. With `number`, it identifies duplicates: the network may
        /// deliver a request twice.
        sender: u64,
        number: u64,
        operation: Operation,
    } =>
    /// The operation has succeeded.
    "forward_ok" struct ForwardOk { value: Json };
}

/// A node of the store. Cheap to clone; all clones are the same node.
#[derive(Debug, Clone)]
pub struct LinKvServer {
    node: Node,
    state: Rc<State>,
}

#[derive(Debug)]
struct State {
    /// An error once the disk has failed. A server must not promise what it can't persist, so it
    /// then stops taking part.
    raft: RefCell<Result<Raft, RpcError>>,
    /// When the next heartbeat or election is due.
    timeout: Alarm,
    end_of_burst: Alarm,
    leader_changed: Notify,
    /// A random id of this incarnation of the node, for [`Forward`].
    sender: u64,
    forwarded_count: Cell<u64>,
    received: RefCell<BTreeMap<u64, Received>>,
    /// Whether this node has left the cluster.
    has_left: Cell<bool>,
    shown: Cell<Option<Status>>,
}

/// The operations received from one sender.
#[derive(Debug, Default)]
struct Received {
    numbers: BTreeSet<u64>,
    /// Numbers up to this one are no longer tracked.
    forgotten_up_to: u64,
}

impl LinKvServer {
    /// The server with all its handlers.
    pub fn router(node: Node) -> Router<Self> {
        Self::tuned_router(node, Tuning::default())
    }

    /// Like [`router`](Self::router), but with custom timeouts and limits.
    pub fn tuned_router(node: Node, tuning: Tuning) -> Router<Self> {
        Router::new(Self::new(node, tuning))
            .on(Self::read)
            .on(Self::write)
            .on(Self::cas)
            .on(Self::add_member)
            .on(Self::remove_member)
            .on(Self::delete)
            .on(Self::forward)
            .on(Self::request_vote)
            .on(Self::append_entries)
            .on(Self::install_snapshot)
    }

    fn new(node: Node, tuning: Tuning) -> Self {
        let random = node.rng().fork("raft");
        let raft = Raft::new(
            node.id().clone(),
            node.node_ids(),
            tuning,
            random,
            node.storage().clone(),
            node.now(),
        );
        let state = State {
            raft: RefCell::new(raft.map_err(|error| disk_has_failed(&node, &error))),
            timeout: Alarm::new(&node),
            end_of_burst: Alarm::new(&node),
            leader_changed: Notify::new(),
            sender: node.rng().next_u64() >> 12,
            forwarded_count: Cell::new(0),
            received: RefCell::default(),
            has_left: Cell::new(false),
            shown: Cell::new(None),
        };
        let server = Self { node, state: Rc::new(state) };
        let (waking, flushing) = (server.clone(), server.clone());
        server.node.spawn(async move {
            loop {
                // `with_raft` logs an error, and returns it to all later callers.
                let _ = waking.with_raft(Raft::tick);
                waking.state.timeout.rings().await;
            }
        });
        server.node.spawn(async move {
            loop {
                flushing.state.end_of_burst.rings().await;
                let _ = flushing.with_raft(Raft::flush);
            }
        });
        server
    }

    // Clients.

    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        let key = Json::new(request.key);
        loop {
            let leader = self.leader().await?;
            let answer = pin!(self.execute_on(&leader, Operation::Read(key.clone())));
            let is_over = pin!(
                self.state.leader_changed.until(|| self.known_leader() != Some(Ok(leader.clone())))
            );
            // A read changes nothing, so it can be retried when the leader changes.
            let Either::Left((outcome, _)) = select(answer, is_over).await else { continue };
            return match outcome {
                Ok(value) => Ok(ReadOk { value: value.to_raw() }),
                Err(error) if error.code.is_definite() => Err(error),
                Err(_) => {
                    let text =
                        "no majority has confirmed that the value is current: try again later";
                    Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, text))
                }
            };
        }
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        let change = Change::Write { key: Json::new(request.key), value: Json::new(request.value) };
        self.execute_on(&self.leader().await?, Operation::Change(change)).await.map(|_| WriteOk {})
    }

    async fn cas(&self, request: Cas) -> Result<CasOk, RpcError> {
        let change = Change::Cas {
            key: Json::new(request.key),
            from: Json::new(request.from),
            to: Json::new(request.to),
            creates: request.create_if_not_exists,
        };
        self.execute_on(&self.leader().await?, Operation::Change(change)).await.map(|_| CasOk {})
    }

    async fn add_member(&self, request: AddMember) -> Result<AddMemberOk, RpcError> {
        let joining = Operation::Member { id: request.node_id, joins: true };
        self.execute_on(&self.leader().await?, joining).await.map(|_| AddMemberOk {})
    }

    async fn remove_member(&self, request: RemoveMember) -> Result<RemoveMemberOk, RpcError> {
        let RemoveMember { node_id } = request;
        let leaving = Operation::Member { id: node_id.clone(), joins: false };
        if !self.state.has_left.get() {
            self.execute_on(&self.leader().await?, leaving).await?;
        }
        if node_id == *self.node.id() {
            self.state.has_left.set(true);
        }
        Ok(RemoveMemberOk {})
    }

    async fn delete(&self, request: Delete) -> Result<DeleteOk, RpcError> {
        let change = Change::Delete { key: Json::new(request.key) };
        self.execute_on(&self.leader().await?, Operation::Change(change)).await.map(|_| DeleteOk {})
    }

    /// The leader and its term, once there is one.
    async fn leader(&self) -> Result<(NodeId, u64), RpcError> {
        if self.state.has_left.get() {
            let text = format!("{} has left the cluster", self.node.id());
            return Err(RpcError::new(ErrorCode::NOT_A_MEMBER, text));
        }
        let leader = self.state.leader_changed.until_some(|| self.known_leader());
        self.node.timeout(LEADER_TIMEOUT, leader).await.unwrap_or_else(|Elapsed| {
            let text = "there is no leader, so the operation was not executed: try again later";
            Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, text))
        })
    }

    fn known_leader(&self) -> Option<Result<(NodeId, u64), RpcError>> {
        match &*self.state.raft.borrow() {
            Ok(raft) => raft.leader().map(Ok),
            Err(failure) => Some(Err(failure.clone())),
        }
    }

    /// Executes an operation on the given leader, forwarding it if that is another node.
    async fn execute_on(&self, (leader_id, term): &(NodeId, u64), operation: Operation) -> Outcome {
        if leader_id == self.node.id() {
            return self.lead(operation).await;
        }
        let number = self.state.forwarded_count.get() + 1;
        self.state.forwarded_count.set(number);
        let forward = Forward { term: *term, sender: self.state.sender, number, operation };
        let rpc = self
            .node
            .rpc(leader_id.clone(), forward)
            .timeout(FORWARD_TIMEOUT)
            .retry(Retry::times(4));
        Ok(rpc.await?.value)
    }

    /// Executes an operation as the leader.
    async fn lead(&self, operation: Operation) -> Outcome {
        let outcome = self.with_raft(|raft| match operation {
            Operation::Read(key) => Ok(raft.read(key)),
            Operation::Change(change) => raft.propose(change),
            Operation::Member { id, joins } => Ok(raft.change_member(id, joins)),
        })?;
        match self.node.timeout(RPC_TIMEOUT, outcome.unwrap_or_else(|| oneshot::channel().1)).await
        {
            Ok(Ok(outcome)) => outcome,
            Ok(Err(oneshot::Canceled)) | Err(Elapsed) => {
                let text = "no majority has confirmed the change, which may have been made or may \
                    be made yet";
                Err(RpcError::new(ErrorCode::TIMEOUT, text))
            }
        }
    }

    async fn forward(&self, forward: Forward) -> Result<ForwardOk, RpcError> {
        let Forward { term, sender, number, operation } = forward;
        let is_new = self.state.received.borrow_mut().entry(sender).or_default().is_new(number);
        if !is_new {
            // The first copy is answered. An error must not overtake that answer.
            self.node.sleep(RPC_TIMEOUT).await;
        }
        let id = self.node.id();
        if !is_new || self.known_leader() != Some(Ok((id.clone(), term))) {
            // Not definite: a duplicate may have arrived while this node was leader.
            return Err(RpcError::new(
                ErrorCode::TIMEOUT,
                format!("{id} is not the leader in term {term}"),
            ));
        }
        self.lead(operation).await.map(|value| ForwardOk { value })
    }

    // Raft.

    async fn request_vote(&self, request: RequestVote) -> Result<RequestVoteResult, RpcError> {
        let (candidate_id, is_pre_vote) = (request.candidate_id.clone(), request.pre_vote);
        let result = self.with_raft(|raft| raft.request_vote(request))?;
        if result.vote_granted && !is_pre_vote {
            assert_one_vote(result.term, (self.node.id(), result.disk_id), &candidate_id);
        }
        Ok(result)
    }

    async fn append_entries(
        &self,
        request: AppendEntries,
    ) -> Result<AppendEntriesResult, RpcError> {
        self.with_raft(|raft| raft.append_entries(request))
    }

    async fn install_snapshot(
        &self,
        request: InstallSnapshot,
    ) -> Result<InstallSnapshotResult, RpcError> {
        self.with_raft(|raft| raft.install_snapshot(request))
    }

    /// Calls Raft, sends its requests, and sets the alarms for its next deadlines.
    fn with_raft<T>(
        &self,
        call: impl FnOnce(&mut Raft) -> Result<T, DiskError>,
    ) -> Result<T, RpcError> {
        let mut state = self.state.raft.borrow_mut();
        let raft = state.as_mut().map_err(|failure| failure.clone())?;
        let former_leader = raft.leader();
        raft.set_now(self.node.now());
        let result = call(raft);
        if let Err(error) = &result {
            let failure = disk_has_failed(&self.node, error);
            *state = Err(failure.clone());
            self.state.leader_changed.notify();
            return Err(failure);
        }
        for (peer, request) in raft.take_requests() {
            self.node.spawn(self.clone().send(peer, request));
        }
        if raft.has_unsent() {
            self.state.end_of_burst.set_no_later_than(self.node.now() + END_OF_BURST);
        }
        self.state.timeout.set_no_later_than(raft.due());
        if self.state.shown.replace(Some(raft.status())) != Some(raft.status()) {
            self.node.show(&raft.status());
        }
        if raft.leader() != former_leader {
            self.state.leader_changed.notify();
        }
        result.map_err(|_| unreachable!("errors have been returned"))
    }

    /// Sends an RPC, and passes the result to Raft. A lost RPC is not retried: the next heartbeat
    /// or election replaces it.
    async fn send(self, peer: NodeId, request: Request) {
        let _ = match request {
            Request::RequestVote(request) => {
                let asked = (request.term, request.pre_vote);
                let Ok(result) = self.node.rpc(peer.clone(), request).timeout(RPC_TIMEOUT).await
                else {
                    return;
                };
                self.with_raft(|raft| raft.request_vote_result(peer, asked, &result))
            }
            Request::AppendEntries(request, sent) => {
                let Ok(result) = self.node.rpc(peer.clone(), request).timeout(RPC_TIMEOUT).await
                else {
                    return;
                };
                self.with_raft(|raft| raft.append_entries_result(&peer, sent, &result))
            }
            Request::InstallSnapshot(request, sent) => {
                let Ok(result) = self.node.rpc(peer.clone(), request).timeout(RPC_TIMEOUT).await
                else {
                    return;
                };
                self.with_raft(|raft| raft.append_entries_result(&peer, sent, &result.into()))
            }
        };
    }
}

impl Received {
    /// Records an operation. Returns `false` if it is a duplicate, or too old to tell.
    fn is_new(&mut self, number: u64) -> bool {
        const KEPT: usize = 1000;
        let is_new = number > self.forgotten_up_to && self.numbers.insert(number);
        if self.numbers.len() > KEPT {
            self.forgotten_up_to = self.numbers.pop_first().unwrap_or_default();
        }
        is_new
    }
}

fn disk_has_failed(node: &Node, error: &DiskError) -> RpcError {
    tracing::error!("{} stops participating: {error}", node.id());
    RpcError::new(
        ErrorCode::CRASH,
        format!("{} can't write its persistent state: {error}", node.id()),
    )
}
