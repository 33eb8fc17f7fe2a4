//! What the network knows of its hosts.

use std::collections::VecDeque;

use glomers_node::NodeId;
use rustc_hash::FxHashMap;

use crate::ids::{HostIndex, HostRole};

/// A host as the network sees it. Endpoints are never reused, so that a late message still knows
/// its sender.
#[derive(Debug)]
pub(crate) struct Endpoint {
    pub(crate) host: HostIndex,
    pub(crate) id: NodeId,
    /// The name that it uses in messages, if it is the client of the machine with that name.
    pub(crate) alias: Option<NodeId>,
    /// The first host with this name. It identifies a node across restarts.
    pub(crate) first: HostIndex,
    pub(crate) role: HostRole,
    pub(crate) kind: EndpointKind,
    pub(crate) presence: Presence,
    pub(crate) is_paused: bool,
    /// Whether it has answered init, or needs none.
    pub(super) is_ready: bool,
    /// While this is set, messages from all other clients are held back.
    pub(super) reserved_for: Option<HostIndex>,
    /// Bytes of the messages in flight to this host, including those held back.
    pub(super) in_flight_bytes: usize,
    /// The slots of messages that have arrived and must wait, in order.
    pub(super) held: VecDeque<u32>,
    /// How many messages were held back and are due now. Nothing may overtake them.
    pub(super) released_count: usize,
}

/// How a host takes its messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EndpointKind {
    /// Stepped by the world itself.
    Local,
    /// A process that reads its standard input.
    Process,
}

/// Whether a host can still be reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Alive,
    /// Killed, or exited on its own.
    Dead,
    /// Removed by the caller, as clients are.
    Removed,
}

impl Endpoint {
    /// Its name in messages.
    pub(crate) fn name(&self) -> &NodeId {
        self.alias.as_ref().unwrap_or(&self.id)
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.presence == Presence::Alive
    }

    /// Whether all arriving messages must wait now, regardless of the sender.
    pub(super) fn may_hold(&self) -> bool {
        self.is_paused || self.released_count > 0
    }

    /// Whether a message from `src` must wait because this host is reserved for another client.
    pub(super) fn is_reserved_against(&self, src: &Self) -> bool {
        src.role == HostRole::Client && self.reserved_for.is_some_and(|client| client != src.host)
    }

    /// Whether it is alive and stepped by the world itself.
    pub(super) fn is_local(&self) -> bool {
        self.is_alive() && self.kind != EndpointKind::Process
    }
}

/// All hosts, past and present, and the current host of each name.
#[derive(Debug, Default)]
pub(super) struct Endpoints {
    list: Vec<Endpoint>,
    /// The newest host of each name. Only looked up, never iterated.
    by_name: FxHashMap<NodeId, HostIndex>,
    /// The newest host with each alias. Only looked up, never iterated.
    by_alias: FxHashMap<NodeId, HostIndex>,
}

impl Endpoints {
    pub(super) fn add(
        &mut self,
        id: NodeId,
        role: HostRole,
        kind: EndpointKind,
        is_ready: bool,
    ) -> HostIndex {
        let host = HostIndex(
            u32::try_from(self.list.len()).expect("four billion hosts exceed any memory"),
        );
        let first =
            self.by_name.insert(id.clone(), host).map_or(host, |former| self.get(former).first);
        self.list.push(Endpoint {
            host,
            id,
            alias: None,
            first,
            role,
            kind,
            presence: Presence::Alive,
            is_paused: false,
            is_ready,
            reserved_for: None,
            in_flight_bytes: 0,
            held: VecDeque::new(),
            released_count: 0,
        });
        host
    }

    pub(super) fn get(&self, host: HostIndex) -> &Endpoint {
        &self.list[host.slot()]
    }

    pub(super) fn get_mut(&mut self, host: HostIndex) -> &mut Endpoint {
        &mut self.list[host.slot()]
    }

    /// The newest host of that name, dead or alive.
    pub(super) fn find(&self, name: &str) -> Option<HostIndex> {
        self.by_name.get(name).copied()
    }

    /// The host that receives the messages for a name.
    pub(super) fn find_receiver(&self, name: &str) -> Option<HostIndex> {
        self.by_alias.get(name).copied().or_else(|| self.find(name))
    }

    pub(super) fn set_alias(&mut self, host: HostIndex, alias: NodeId) {
        self.by_alias.insert(alias.clone(), host);
        self.get_mut(host).alias = Some(alias);
    }

    /// How many hosts of that name there were.
    pub(super) fn count_named(&self, id: &NodeId) -> usize {
        self.list.iter().filter(|endpoint| endpoint.id == *id).count()
    }

    /// The host itself if it is alive, otherwise the newest host with its name.
    pub(super) fn current_host_named(&self, dest: HostIndex) -> HostIndex {
        let endpoint = self.get(dest);
        if endpoint.is_alive() { dest } else { self.find(endpoint.id.as_str()).unwrap_or(dest) }
    }
}
