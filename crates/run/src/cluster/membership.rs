//! Nodes that join and leave during a run.
//!
//! A joining node is started. Once it has replied to init, the members are asked in turn to add it.
//! A leaving node is asked to remove itself, and is stopped permanently once it agrees. If it does
//! not agree in time, it is stopped anyway, and the others are asked to remove it.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use glomers_plan::PlannedHost;
use glomers_protocol::members::{AddMember, RemoveMember};
use glomers_protocol::{ErrorCode, NodeId, RawBody, Request};
use glomers_workloads::assignment::{JOINED, LEAVING};
use glomers_workloads::clients::{ClientHandle, RequestError};
use glomers_world::World;

use super::Cluster;
use super::host::{Host, Membership};

/// How long a node has to agree to leave before it is stopped.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a node may take to answer a request for a change.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after a refusal, before the next request.
const PAUSE: Duration = Duration::from_millis(200);

/// The membership changes in progress, shared by the clients that execute them.
#[derive(Debug, Clone, Default)]
pub(super) struct Changes {
    /// The current members.
    members: Rc<RefCell<Vec<NodeId>>>,
    updates: Rc<RefCell<VecDeque<Update>>>,
}

#[derive(Debug)]
enum Update {
    /// The node now has this status.
    Settled(NodeId, Membership),
    /// This node does not support requests of this type.
    NotSupported(NodeId, &'static str),
}

impl Changes {
    pub(super) fn new(members: &[NodeId]) -> Self {
        Self { members: Rc::new(RefCell::new(members.to_vec())), updates: Rc::default() }
    }

    /// The members to list in a node's init message.
    pub(super) fn members(&self) -> Vec<NodeId> {
        self.members.borrow().clone()
    }

    /// Asks the members to add a node that is ready.
    pub(super) async fn add(self, client: ClientHandle, node: NodeId) {
        let has_joined = self.ask_members(&client, &AddMember { node_id: node.clone() }).await;
        self.settle(&node, if has_joined { Membership::Member } else { Membership::Gone });
    }

    /// Asks a node to leave.
    async fn remove(self, client: ClientHandle, node: NodeId) {
        let deadline = client.now() + LEAVE_TIMEOUT;
        let request = RemoveMember { node_id: node.clone() };
        while client.now() < deadline {
            let timeout = ANSWER_TIMEOUT.min(deadline.since(client.now()));
            match self.ask(&client, &node, &request, timeout).await {
                Answer::Done => return self.settle(&node, Membership::Gone),
                Answer::NotSupported => return self.settle(&node, Membership::Member),
                Answer::NotNow => client.sleep(PAUSE).await,
            }
        }
        self.settle(&node, Membership::Stopped);
        self.ask_members(&client, &request).await;
        self.settle(&node, Membership::Gone);
    }

    /// Asks the members in turn until one has made the change. Returns `false` if one does not
    /// support the request.
    async fn ask_members<R: Request>(&self, client: &ClientHandle, request: &R) -> bool {
        for turn in 0.. {
            let members = self.members();
            let Some(member) = members.get(turn % members.len().max(1)) else { break };
            match self.ask(client, member, request, ANSWER_TIMEOUT).await {
                Answer::Done => return true,
                Answer::NotSupported => break,
                Answer::NotNow => client.sleep(PAUSE).await,
            }
        }
        false
    }

    async fn ask<R: Request>(
        &self,
        client: &ClientHandle,
        node: &NodeId,
        request: &R,
        timeout: Duration,
    ) -> Answer {
        let request = RawBody::of(request).expect("the request is an object");
        match client.request(node, R::TYPE, request, timeout).await {
            Ok(reply) if reply.kind == <R::Reply as glomers_protocol::Body>::TYPE => Answer::Done,
            Err(RequestError::Refused(error)) if error.code == ErrorCode::NOT_SUPPORTED => {
                self.push_update(Update::NotSupported(node.clone(), R::TYPE));
                Answer::NotSupported
            }
            _ => Answer::NotNow,
        }
    }

    fn settle(&self, node: &NodeId, membership: Membership) {
        let mut members = self.members.borrow_mut();
        if membership != Membership::Member {
            members.retain(|member| member != node);
        } else if !members.contains(node) {
            members.push(node.clone());
        }
        self.push_update(Update::Settled(node.clone(), membership));
    }

    fn push_update(&self, updates: Update) {
        self.updates.borrow_mut().push_back(updates);
    }
}

enum Answer {
    Done,
    NotSupported,
    NotNow,
}

impl Cluster {
    /// Starts a joining node. Returns the outcome as a keyword for the history.
    pub(crate) fn join(&mut self, world: &mut World, id: &NodeId) -> &'static str {
        if self.index_of(id).is_some() {
            return "name-used-before";
        }
        let node = self.hosts.len();
        self.hosts.push(Host::new(PlannedHost::node(id), self.seed, Membership::Joining));
        self.restart(world, node);
        self.describe_membership(id)
    }

    /// Asks a node to leave. Returns the outcome as a keyword for the history.
    pub(crate) fn leave(&mut self, world: &mut World, id: &NodeId) -> &'static str {
        match self.index_of(id).map(|node| &mut self.hosts[node]) {
            Some(server) if server.membership == Membership::Member => {
                server.membership = Membership::Leaving;
            }
            _ => return "not-a-member",
        }
        let (host, client) = self.open_client(world);
        world.spawn(host, self.changes.clone().remove(client, id.clone()));
        self.describe_membership(id)
    }

    /// Whether a node is joining or leaving.
    pub(crate) fn is_changing(&self, id: &NodeId) -> bool {
        let membership = self.index_of(id).map(|node| self.hosts[node].membership);
        matches!(membership, Some(Membership::Joining | Membership::Leaving | Membership::Stopped))
    }

    /// A node's membership status as a keyword for the history.
    pub(crate) fn describe_membership(&self, id: &NodeId) -> &'static str {
        match self.index_of(id).map(|node| self.hosts[node].membership) {
            Some(Membership::Member) => JOINED,
            Some(Membership::Joining) => "joining",
            Some(Membership::Leaving) => LEAVING,
            Some(Membership::Stopped) => "stopped",
            Some(Membership::Gone) => "gone",
            None => "unknown",
        }
    }

    /// Applies the outcomes of membership changes, and kills the nodes that must stop. Returns an
    /// error message for each node that does not support a change.
    pub(crate) fn settle_changes(&mut self, world: &mut World) -> Vec<(NodeId, String)> {
        let mut errors = Vec::new();
        loop {
            let updates = self.changes.updates.borrow_mut().pop_front();
            match updates {
                None => return errors,
                Some(Update::NotSupported(node, kind)) => {
                    let sentence = format!(
                        "Node {node} does not support the request {kind:?}, which membership \
                         changes need. See `glomers explain membership`."
                    );
                    errors.push((node, sentence));
                }
                Some(Update::Settled(id, membership)) => {
                    let Some(node) = self.index_of(&id) else { continue };
                    self.hosts[node].membership = membership;
                    if matches!(membership, Membership::Stopped | Membership::Gone) {
                        self.kill(world, node);
                        self.forget(world, node);
                    }
                }
            }
        }
    }
}
