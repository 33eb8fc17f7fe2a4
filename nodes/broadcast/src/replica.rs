//! The algorithm: what to send, to which node and when. It does no I/O and reads no clock.

use std::rc::Rc;
use std::time::Duration;

use glomers_node::{NodeId, Time};

use crate::messages::Gossip;
use crate::peer::Peer;
use crate::settings::{Acknowledge, Settings};
use crate::values::{Change, Life, Store, Summary, Value};

/// One node's part in the algorithm that the [crate] describes.
///
/// The caller reports each event with its time. After each event, and no later than
/// [`deadline`](Self::deadline), it calls [`poll`](Self::poll) for the messages to send.
#[derive(Debug)]
pub struct Replica {
    life: Life,
    settings: Settings,
    /// How long the relay, and any other node, may take to acknowledge a message.
    relay_timeout: Duration,
    timeout: Duration,
    store: Store,
    /// The other nodes, in the order of the init message, and then as they have joined.
    peers: Vec<Peer>,
    /// The number of peers before this node in that order. Nodes that join later come after it.
    rank: usize,
    /// The length of the prefix of `peers` that this node has ever dealt with. Most nodes only talk
    /// to their relay, which comes first, so they need not scan the others after every event.
    involved: usize,
    id: NodeId,
    /// How many of the store's membership changes have been applied.
    changes_made: usize,
    /// When this node last passed news on as a relay.
    relayed_at: Option<Time>,
}

/// A node's relation to a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Link {
    /// The peer is this node's relay.
    Relay,
    /// This node serves the peer.
    Served,
    /// Neither.
    None,
}

impl Link {
    /// The link to the peer at `index`, for a node with this relay.
    fn to(peer: &Peer, index: usize, relay: Option<usize>) -> Self {
        match relay {
            Some(relay) if relay == index => Self::Relay,
            Some(_) if !peer.follows => Self::None,
            _ => Self::Served,
        }
    }
}

impl Replica {
    /// A node that holds nothing yet.
    pub fn new(id: &NodeId, node_ids: &[NodeId], life: Life, settings: Settings) -> Self {
        Self {
            life,
            settings,
            relay_timeout: settings.relay_timeout(),
            timeout: settings.timeout(),
            store: Store::default(),
            peers: node_ids.iter().filter(|peer| *peer != id).cloned().map(Peer::new).collect(),
            // A joining node is not listed in its own init message.
            rank: node_ids.iter().position(|peer| peer == id).unwrap_or(node_ids.len()),
            involved: 0,
            id: id.clone(),
            changes_made: 0,
            relayed_at: None,
        }
    }

    /// Every value that this node holds, once.
    pub fn messages(&self) -> &Rc<Vec<Value>> {
        self.store.messages()
    }

    /// Takes a client's value, and returns its number among those that clients gave this node.
    pub fn broadcast(&mut self, value: Value) -> u64 {
        self.store.append(self.life, value)
    }

    /// The values that clients gave this node, in the order of their numbers.
    pub fn log(&self) -> &[Value] {
        self.store.log(self.life)
    }

    /// Whether another node holds this node's value with this number. Peers that have left do not
    /// count. Always true for a lone node, which has no peer to wait for.
    pub fn is_copied(&self, number: u64) -> bool {
        self.is_held_by_another(self.life, number)
    }

    fn is_held_by_another(&self, life: Life, number: u64) -> bool {
        let holds = |peer: &Peer| !peer.has_left && peer.known.length(life) >= number;
        number == 0
            || self.peers[..self.involved].iter().any(holds)
            || self.peers.iter().all(|peer| peer.has_left)
    }

    /// Records a membership change, unless it is known already. Returns its number for
    /// [`is_change_copied`](Self::is_change_copied).
    pub fn change_members(&mut self, change: &Change) -> u64 {
        let life = self.life.of_changes();
        if !self.store.changes().contains(change) {
            self.store.append(life, change.into());
            self.make_changes();
        }
        self.store.log(life).len() as u64
    }

    /// Whether another node holds this node's membership changes up to this number.
    pub fn is_change_copied(&self, number: u64) -> bool {
        self.is_held_by_another(self.life.of_changes(), number)
    }

    /// The nodes that could take over this node's values. Silent ones come last.
    pub fn heirs(&self) -> Vec<NodeId> {
        let mut others: Vec<&Peer> = self.peers.iter().filter(|peer| !peer.has_left).collect();
        others.sort_by_key(|peer| peer.is_silent);
        others.into_iter().map(|peer| peer.id.clone()).collect()
    }

    fn make_changes(&mut self) {
        let changes = self.store.changes();
        if changes.len() == self.changes_made {
            return;
        }
        for change in &changes[self.changes_made..] {
            if let Change::Joined(node) = change
                && *node != self.id
                && !self.peers.iter().any(|peer| peer.id == *node)
            {
                self.peers.push(Peer::new(node.clone()));
            }
        }
        // The news that a node has left may arrive before the news that it joined.
        for peer in &mut self.peers {
            peer.has_left = changes.contains(&Change::Left(peer.id.clone()));
        }
        self.changes_made = changes.len();
    }

    /// Handles gossip from another node.
    pub fn receive(&mut self, now: Time, src: &NodeId, gossip: &Gossip) {
        let relay_due = self.relay_due();
        let Some(index) = self.involve(src) else { return };
        let peer = &mut self.peers[index];
        peer.follows = gossip.relay;
        peer.observe(now, &gossip.have, self.settings.round_trip);
        if gossip.urgent {
            peer.answer_by(now);
        } else if !gossip.news.is_empty() {
            let due = if peer.follows { relay_due } else { now + self.settings.answer_delay() };
            peer.answer_by(due);
        }
        self.store.join(&gossip.news);
        self.make_changes();
    }

    /// Answers a node that has just started, with everything that this node holds.
    pub fn answer_sync(&mut self, now: Time, src: &NodeId) -> Gossip {
        let Some(index) = self.involve(src) else {
            let (have, news) =
                (self.store.summary().clone(), self.store.news_for(&Summary::default()));
            return Gossip { have, news, relay: false, urgent: false };
        };
        self.peers[index].observe(now, &Summary::default(), self.settings.round_trip);
        self.compose(now, index, false)
    }

    /// Returns the messages to send now.
    pub fn poll(&mut self, now: Time) -> Vec<(NodeId, Gossip)> {
        self.expire_silent_peers(now);
        self.note_unsent(now);
        let due: Vec<usize> =
            self.schedule().filter(|(_, due)| *due <= now).map(|(index, _)| index).collect();
        if due.is_empty() {
            return Vec::new();
        }
        let served: Vec<usize> =
            due.iter().copied().filter(|index| self.is_served_well(*index)).collect();
        // A waiting client needs only one acknowledgement, and an urgent message is answered at
        // once.
        let witness = served.first().copied().filter(|_| self.is_waited_for());
        if served.iter().any(|index| self.peers[*index].unsent_since.is_some()) {
            self.relayed_at = Some(now);
        }
        let gossip = due.into_iter().map(|index| {
            let urgent = self.peers[index].is_silent || witness == Some(index);
            (self.peers[index].id.clone(), self.compose(now, index, urgent))
        });
        gossip.collect()
    }

    /// When to poll again, unless an event comes first. `None` if nothing is pending.
    pub fn deadline(&self) -> Option<Time> {
        self.schedule().map(|(_, due)| due).min()
    }

    /// The index of the peer that sent a message. It is involved from now on.
    fn involve(&mut self, src: &NodeId) -> Option<usize> {
        let index = self.peers.iter().position(|peer| peer.id == *src)?;
        self.involved = self.involved.max(index + 1);
        Some(index)
    }

    /// Whether a client is waiting for another node to hold its value.
    fn is_waited_for(&self) -> bool {
        self.settings.acknowledge != Acknowledge::AtOnce && !self.is_copied(self.log().len() as u64)
    }

    /// The first node before this one that is neither silent nor leaving. If there is none, this
    /// node is the relay for all.
    fn relay(&self) -> Option<usize> {
        self.peers[..self.rank].iter().position(|peer| !peer.is_silent && !peer.has_left)
    }

    fn link(&self, index: usize) -> Link {
        Link::to(&self.peers[index], index, self.relay())
    }

    fn is_served_well(&self, index: usize) -> bool {
        self.link(index) == Link::Served && !self.peers[index].is_silent
    }

    /// The peers to which a message is planned, each with the time when it is due.
    fn schedule(&self) -> impl Iterator<Item = (usize, Time)> {
        let relay = self.relay();
        self.peers[..self.involved].iter().enumerate().filter_map(move |(index, peer)| {
            let due = match Link::to(peer, index, relay) {
                Link::None => peer.answer_due,
                link => self.due_to(peer, link),
            };
            Some((index, due?))
        })
    }

    /// When the next message is due to the relay, or to a peer that this node serves.
    fn due_to(&self, peer: &Peer, link: Link) -> Option<Time> {
        let timeout = self.timeout(link);
        let planned = if peer.is_silent {
            if peer.has_left {
                return None;
            }
            peer.sent_at.map(|at| at + timeout)
        } else {
            let news_due = peer.unsent_since.map(|since| match link {
                Link::Relay => self.due_to_relay(peer, since),
                _ => self.relay_due(),
            });
            let doubt_due =
                peer.outstanding.as_ref().map(|outstanding| outstanding.since + timeout);
            news_due.into_iter().chain(doubt_due).min()
        };
        planned.into_iter().chain(peer.answer_due).min()
    }

    /// When this node may next pass news on as a relay. The first news after a quiet time goes at
    /// once.
    fn relay_due(&self) -> Time {
        self.relayed_at.map_or(Time::ZERO, |at| at + self.settings.interval)
    }

    /// When to send the relay the news that has been waiting since `since`. At once, if a client
    /// waits for it or the relay has been quiet. Otherwise just in time for the relay's next round;
    /// news that is too late for that round waits for the one after.
    fn due_to_relay(&self, relay: &Peer, since: Time) -> Time {
        let Some(heard_at) = relay.heard_at else { return since };
        let Some(lead) = self.settings.interval.checked_sub(self.settings.round_trip) else {
            return since;
        };
        let next = heard_at + lead;
        let after = heard_at + self.settings.interval + self.settings.round_trip;
        if self.is_waited_for() {
            since
        } else if since <= next {
            next
        } else {
            after.max(since)
        }
    }

    fn timeout(&self, link: Link) -> Duration {
        match link {
            Link::Relay => self.relay_timeout,
            Link::Served | Link::None => self.timeout,
        }
    }

    /// Marks peers with an overdue acknowledgement as silent. A silent peer is neither a relay nor
    /// a follower.
    fn expire_silent_peers(&mut self, now: Time) {
        for index in 0..self.involved {
            let Some(outstanding) = &self.peers[index].outstanding else { continue };
            let link = self.link(index);
            let is_overdue = outstanding.since + self.timeout(link) <= now;
            let peer = &mut self.peers[index];
            if link != Link::None && is_overdue && !peer.is_silent {
                tracing::debug!("{} is silent", peer.id);
                peer.is_silent = true;
                peer.follows = false;
            }
        }
    }

    fn note_unsent(&mut self, now: Time) {
        let relay = self.relay();
        self.involved = self.involved.max(relay.map_or(self.peers.len(), |relay| relay + 1));
        for (index, peer) in self.peers[..self.involved].iter_mut().enumerate() {
            match Link::to(peer, index, relay) {
                Link::None => peer.release(),
                Link::Relay | Link::Served => peer.note_unsent(now, self.store.summary()),
            }
        }
    }

    fn compose(&mut self, now: Time, index: usize, urgent: bool) -> Gossip {
        let relay = self.link(index) == Link::Relay;
        let peer = &mut self.peers[index];
        let have = self.store.summary().clone();
        let news = self.store.news_for(&peer.known);
        peer.note_sent(now, &have);
        Gossip { have, news, relay, urgent }
    }
}

#[cfg(test)]
mod tests;
