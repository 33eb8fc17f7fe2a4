//! A replica's view of its peers: the incarnation of each that it last heard from, and the changes
//! that this incarnation has confirmed.

use std::collections::BTreeMap;

use glomers_node::NodeId;

use crate::{Clock, Origin};

/// The state of each peer that this node has heard from.
#[derive(Debug, Default)]
pub(crate) struct Peers {
    by_id: BTreeMap<NodeId, Peer>,
}

#[derive(Debug)]
struct Peer {
    /// The incarnation that sent the last message.
    start: Origin,
    /// A lower bound on that incarnation's clock.
    clock: Clock,
    /// How often the incarnation has changed from one message to the next.
    changes: u64,
    /// The value of `changes` when the newest request that the peer has answered was sent.
    settled_changes: u64,
}

impl Peers {
    /// Records a peer's clock. Returns whether the message came from a different incarnation than
    /// the previous one.
    ///
    /// A message from an old incarnation may arrive after one from the current incarnation, and
    /// nothing shows which is newer. So whenever the incarnation changes, the peer is assumed to
    /// hold nothing. It stays in doubt until it answers a request that was sent afterwards, which
    /// only a live incarnation can do.
    pub(crate) fn observe(&mut self, id: &NodeId, start: &Origin, clock: &Clock) -> bool {
        match self.by_id.get_mut(id) {
            Some(peer) if peer.start == *start => {
                peer.clock.merge(clock);
                return false;
            }
            Some(peer) => {
                (peer.start, peer.clock) = (start.clone(), Clock::default());
                peer.changes += 1;
            }
            None => {
                let (start, clock) = (start.clone(), clock.clone());
                self.by_id
                    .insert(id.clone(), Peer { start, clock, changes: 0, settled_changes: 0 });
            }
        }
        true
    }

    /// How often a peer's incarnation has changed. Read it before a request, and pass it to
    /// [`settle`](Self::settle) after the reply.
    pub(crate) fn changes(&self, id: &NodeId) -> u64 {
        self.by_id.get(id).map_or(0, |peer| peer.changes)
    }

    /// Records a reply to a request that was sent after `changes` changes of incarnation.
    pub(crate) fn settle(&mut self, id: &NodeId, changes: u64) {
        if let Some(peer) = self.by_id.get_mut(id) {
            peer.settled_changes = peer.settled_changes.max(changes);
        }
    }

    /// Whether a peer's current incarnation is in doubt.
    pub(crate) fn is_in_doubt(&self, id: &NodeId) -> bool {
        self.by_id.get(id).is_some_and(|peer| peer.changes > peer.settled_changes)
    }

    /// The version of a part that a peer has confirmed.
    pub(crate) fn confirmed(&self, id: &NodeId, origin: &Origin) -> u64 {
        self.by_id.get(id).map_or(0, |peer| peer.clock.version(origin))
    }

    /// Whether `origin` is the last known incarnation of some peer, and so shares its part itself.
    pub(crate) fn is_present(&self, origin: &Origin) -> bool {
        self.by_id.values().any(|peer| peer.start == *origin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_that_changes_is_in_doubt_until_it_answers() {
        let (id, part) = (NodeId::from("n1"), Origin::from("n0-1"));
        let (old, new) = (Origin::from("n1-1"), Origin::from("n1-2"));
        let mut holds_three = Clock::default();
        holds_three.raise(&part, 3);
        let mut peers = Peers::default();
        peers.observe(&id, &old, &holds_three);
        assert_eq!(peers.confirmed(&id, &part), 3);
        peers.observe(&id, &new, &Clock::default());
        assert_eq!(peers.confirmed(&id, &part), 0);
        // A late message from the old incarnation.
        peers.observe(&id, &old, &holds_three);
        assert_eq!(peers.confirmed(&id, &part), 0);
        peers.observe(&id, &new, &holds_three);
        assert_eq!(peers.confirmed(&id, &part), 0);
        peers.observe(&id, &new, &holds_three);
        assert_eq!(peers.confirmed(&id, &part), 3);
        assert!(peers.is_in_doubt(&id));
        let changes = peers.changes(&id);
        peers.settle(&id, changes - 1);
        assert!(peers.is_in_doubt(&id), "the request was sent before the last change");
        peers.settle(&id, changes);
        assert!(!peers.is_in_doubt(&id));
    }
}
