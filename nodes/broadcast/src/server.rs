//! The broadcast server: the algorithm on a node.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::rc::Rc;

use glomers_node::protocol::members::{AddMember, AddMemberOk, RemoveMember, RemoveMemberOk};
use glomers_node::{
    Alarm, Batcher, ErrorCode, Node, NodeId, Notify, Router, RpcError, StorageError,
};
use serde::Serialize;

use crate::messages::{
    Adopt, AdoptOk, Broadcast, BroadcastOk, Gossip, Read, ReadOk, Sync, SyncOk, Topology,
    TopologyOk,
};
use crate::replica::Replica;
use crate::settings::{Acknowledge, Settings};
use crate::values::{Change, Life, Value};

/// The file with the values that clients sent to this node, one per line.
const FILE: &str = "values.jsonl";

/// A node of the third challenge. See the [crate] for what it does and what it promises.
#[derive(Debug, Clone)]
pub struct BroadcastServer {
    shared: Rc<Shared>,
}

struct Shared {
    node: Node,
    settings: Settings,
    replica: RefCell<Replica>,
    /// Writes values to disk, then adds them to the replica. Answers with the number of the last
    /// value.
    storing: Rc<Batcher<Vec<Value>, Result<u64, RpcError>>>,
    /// Why this node no longer accepts values: it has left the cluster, or its disk has failed.
    refusal: RefCell<Option<RpcError>>,
    /// Whether this node has received the values that it missed before it started.
    has_caught_up: Cell<bool>,
    /// Notified when the replica or `has_caught_up` has changed.
    changed: Notify,
    /// Fires at the replica's next deadline.
    alarm: Alarm,
}

/// The state that a node shows.
#[derive(Serialize)]
struct Shown {
    values: usize,
}

impl BroadcastServer {
    /// Called after the init message. Asks the other nodes for their values at once, since this may
    /// be a restart.
    pub fn new(node: Node, settings: Settings) -> Self {
        // Mixing in the time keeps lives distinct when a restarted node generates the same random
        // numbers.
        let life = Life::new(node.rng().next_u64() ^ node.now().as_ns());
        let replica = Replica::new(node.id(), node.node_ids(), life, settings);
        let shared = Shared {
            storing: Rc::default(),
            settings,
            replica: RefCell::new(replica),
            refusal: RefCell::new(None),
            has_caught_up: Cell::new(false),
            changed: Notify::new(),
            alarm: Alarm::new(&node),
            node,
        };
        let server = Self { shared: Rc::new(shared) };
        if settings.acknowledge == Acknowledge::Stored {
            server.restore();
        }
        let [catching_up, storing, waking] = std::array::from_fn(|_| server.clone());
        let node = &server.shared.node;
        node.spawn(async move { catching_up.catch_up().await });
        server.shared.storing.start(node, async move |requests| storing.store(requests));
        node.spawn(async move {
            loop {
                waking.send_due();
                waking.shared.alarm.rings().await;
            }
        });
        server
    }

    /// The server with its handlers.
    pub fn router(node: Node, settings: Settings) -> Router<Self> {
        Router::new(Self::new(node, settings))
            .on(Self::broadcast)
            .on(Self::read)
            .on(Self::topology)
            .on(Self::add_member)
            .on(Self::remove_member)
            .on_from(Self::adopt)
            .on_from(Self::sync)
            .on_notice(Self::gossip)
    }

    async fn broadcast(&self, request: Broadcast) -> Result<BroadcastOk, RpcError> {
        self.take(vec![request.message]).await?;
        Ok(BroadcastOk {})
    }

    /// Accepts responsibility for values, and waits until they are as durable as the settings
    /// require.
    async fn take(&self, values: Vec<Value>) -> Result<(), RpcError> {
        let Shared { node, settings, replica, storing, changed, .. } = &*self.shared;
        let number = match settings.acknowledge {
            Acknowledge::Stored => storing.submit(values).await?,
            Acknowledge::AtOnce | Acknowledge::Copied => {
                self.check_open().map(|()| self.add(values))?
            }
        };
        self.send_due();
        let copied = changed.until(|| replica.borrow().is_copied(number));
        match settings.acknowledge {
            Acknowledge::AtOnce => {}
            Acknowledge::Copied => copied.await,
            // The copy makes up for a lost disk. It is not worth waiting until a broken network is
            // repaired.
            Acknowledge::Stored => drop(node.timeout(2 * settings.round_trip, copied).await),
        }
        Ok(())
    }

    /// Adds values to the replica, and returns the number of the last.
    fn add(&self, values: Vec<Value>) -> u64 {
        let mut replica = self.shared.replica.borrow_mut();
        for value in values {
            replica.broadcast(value);
        }
        replica.log().len() as u64
    }

    /// Stores a batch of requests' values with a single sync.
    fn store(&self, requests: Vec<Vec<Value>>) -> Vec<Result<u64, RpcError>> {
        let storage = self.shared.node.storage();
        let write = || storage.append_lines(FILE, &requests.concat()).and_then(|()| storage.sync());
        let stored =
            self.check_open().and_then(|()| write().map_err(|error| self.fail_disk(&error)));
        requests.into_iter().map(|values| stored.clone().map(|()| self.add(values))).collect()
    }

    /// Restores the values that earlier lives of this node stored.
    fn restore(&self) {
        match self.shared.node.storage().read_lines(FILE) {
            Ok(values) => drop(self.add(values)),
            Err(error) => drop(self.fail_disk(&error)),
        }
    }

    /// A node whose disk fails only forwards other nodes' values.
    fn fail_disk(&self, error: &StorageError) -> RpcError {
        let id = self.shared.node.id();
        tracing::error!("{id} no longer accepts values: {error}");
        let failure = RpcError::new(ErrorCode::CRASH, format!("{id} can't store values: {error}"));
        *self.shared.refusal.borrow_mut() = Some(failure.clone());
        failure
    }

    /// Fails if this node no longer accepts values.
    fn check_open(&self) -> Result<(), RpcError> {
        self.shared.refusal.borrow().clone().map_or(Ok(()), Err)
    }

    async fn add_member(&self, request: AddMember) -> Result<AddMemberOk, RpcError> {
        self.change_members(&Change::Joined(request.node_id)).await;
        Ok(AddMemberOk {})
    }

    async fn remove_member(&self, request: RemoveMember) -> Result<RemoveMemberOk, RpcError> {
        if request.node_id == *self.shared.node.id() {
            self.leave().await?;
        } else {
            self.change_members(&Change::Left(request.node_id)).await;
        }
        Ok(RemoveMemberOk {})
    }

    /// Stops accepting values from clients, and hands this node's values to another node.
    async fn leave(&self) -> Result<(), RpcError> {
        let Shared { node, replica, refusal, .. } = &*self.shared;
        let text = format!("{} has left the cluster", node.id());
        *refusal.borrow_mut() = Some(RpcError::new(ErrorCode::NOT_A_MEMBER, text));
        let (messages, heirs) = (replica.borrow().log().to_vec(), replica.borrow().heirs());
        let mut outcome = Ok(());
        for heir in heirs {
            outcome = node.rpc(&heir, Adopt { messages: messages.clone() }).await.map(drop);
            if outcome.is_ok() {
                break;
            }
        }
        outcome
    }

    /// Records the departure first, so that the leaving node does not count as a copy of its
    /// values.
    async fn adopt(&self, src: NodeId, request: Adopt) -> Result<AdoptOk, RpcError> {
        self.check_open()?;
        self.change_members(&Change::Left(src)).await;
        self.take(request.messages).await?;
        Ok(AdoptOk {})
    }

    /// Spreads a membership change, and waits until another node holds it.
    async fn change_members(&self, change: &Change) {
        let Shared { replica, changed, .. } = &*self.shared;
        let number = replica.borrow_mut().change_members(change);
        self.send_due();
        changed.until(|| replica.borrow().is_change_copied(number)).await;
    }

    /// Answers once the node has caught up; before that, values would seem to have vanished.
    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        let Shared { replica, has_caught_up, changed, .. } = &*self.shared;
        changed.until(|| has_caught_up.get()).await;
        Ok(ReadOk { messages: Rc::clone(replica.borrow().messages()) })
    }

    async fn topology(&self, _request: Topology) -> Result<TopologyOk, RpcError> {
        Ok(TopologyOk {})
    }

    async fn sync(&self, src: NodeId, _request: Sync) -> Result<SyncOk, RpcError> {
        let gossip = self.shared.replica.borrow_mut().answer_sync(self.shared.node.now(), &src);
        Ok(SyncOk { gossip })
    }

    async fn gossip(&self, src: NodeId, gossip: Gossip) {
        self.receive(&src, &gossip);
    }

    /// Asks the peers in turn for all their values, until one answers.
    async fn catch_up(&self) {
        let Shared { node, settings, .. } = &*self.shared;
        for peer in node.peers().iter().cycle() {
            let answer = node.rpc(peer, Sync {}).timeout(2 * settings.round_trip).await;
            if let Ok(SyncOk { gossip }) = answer {
                self.receive(peer, &gossip);
                break;
            }
            node.sleep(settings.round_trip).await;
        }
        self.shared.has_caught_up.set(true);
        self.shared.changed.notify();
    }

    fn receive(&self, src: &NodeId, gossip: &Gossip) {
        self.shared.replica.borrow_mut().receive(self.shared.node.now(), src, gossip);
        self.send_due();
        self.shared.changed.notify();
    }

    /// Sends what is due, sets the alarm for what is due next, and shows the state.
    fn send_due(&self) {
        let Shared { node, replica, alarm, .. } = &*self.shared;
        for (dest, gossip) in replica.borrow_mut().poll(node.now()) {
            node.send(dest, &gossip);
        }
        if let Some(deadline) = replica.borrow().deadline() {
            alarm.set_no_later_than(deadline);
        }
        node.show(&Shown { values: replica.borrow().messages().len() });
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Shared").field("node", &self.node).finish_non_exhaustive()
    }
}
