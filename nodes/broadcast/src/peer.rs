//! A node's view of another node.

use std::time::Duration;

use glomers_node::{NodeId, Time};

use crate::values::Summary;

/// A node's view of a peer: what the peer holds, what was sent to it, and whether it answers.
#[derive(Debug)]
pub(crate) struct Peer {
    pub(crate) id: NodeId,
    /// What the peer held according to its last message.
    pub(crate) known: Summary,
    /// What the peer will hold once all messages to it have arrived.
    sent: Summary,
    pub(crate) sent_at: Option<Time>,
    pub(crate) heard_at: Option<Time>,
    /// Since when there have been values that were not sent to the peer.
    pub(crate) unsent_since: Option<Time>,
    /// What the peer must acknowledge, or else count as silent.
    pub(crate) outstanding: Option<Outstanding>,
    /// Whether the peer failed to acknowledge in time. It is cut off, dead or slow.
    pub(crate) is_silent: bool,
    /// Whether the peer has left the cluster. It is notified of that, and gets no more messages
    /// once it is silent.
    pub(crate) has_left: bool,
    /// Whether this node is the peer's relay.
    pub(crate) follows: bool,
    /// The deadline for sending the peer an acknowledgement.
    pub(crate) answer_due: Option<Time>,
}

/// Sent values that await acknowledgement.
#[derive(Debug)]
pub(crate) struct Outstanding {
    have: Summary,
    pub(crate) since: Time,
}

impl Peer {
    pub(crate) fn new(id: NodeId) -> Self {
        Self {
            id,
            known: Summary::default(),
            sent: Summary::default(),
            sent_at: None,
            heard_at: None,
            unsent_since: None,
            outstanding: None,
            is_silent: false,
            has_left: false,
            follows: false,
            answer_due: None,
        }
    }

    /// Records what the peer says it holds. The latest summary wins: a node that was killed holds
    /// less than before.
    pub(crate) fn observe(&mut self, now: Time, have: &Summary, round_trip: Duration) {
        self.heard_at = Some(now);
        self.known.clone_from(have);
        let sent_long_ago = self.sent_at.is_none_or(|at| now.since(at) > round_trip);
        if sent_long_ago {
            // Any values that the peer still lacks were lost in transit.
            self.sent.clone_from(have);
        } else {
            self.sent.raise_to(have);
        }
        if self.outstanding.as_ref().is_none_or(|outstanding| have.covers(&outstanding.have)) {
            self.is_silent = false;
            self.outstanding = None;
            self.expect_confirmation(now);
        } else if self.is_silent && sent_long_ago {
            // The peer is back, but has missed messages: resend everything at once.
            self.answer_by(now);
        }
    }

    /// Records that the peer has just been sent everything that this node holds.
    pub(crate) fn note_sent(&mut self, now: Time, have: &Summary) {
        self.sent.clone_from(have);
        self.sent_at = Some(now);
        self.unsent_since = None;
        self.answer_due = None;
        self.expect_confirmation(now);
    }

    /// Updates `unsent_since`: checks whether this node holds values that were not sent to the
    /// peer.
    pub(crate) fn note_unsent(&mut self, now: Time, have: &Summary) {
        if self.sent.covers(have) {
            self.unsent_since = None;
        } else {
            self.unsent_since.get_or_insert(now);
        }
    }

    /// Stops keeping the peer up to date.
    pub(crate) fn release(&mut self) {
        self.unsent_since = None;
        if !self.is_silent {
            self.outstanding = None;
        }
    }

    pub(crate) fn answer_by(&mut self, due: Time) {
        self.answer_due = Some(self.answer_due.map_or(due, |earlier| earlier.min(due)));
    }

    fn expect_confirmation(&mut self, now: Time) {
        if self.outstanding.is_none() && !self.known.covers(&self.sent) {
            self.outstanding = Some(Outstanding { have: self.sent.clone(), since: now });
        }
    }
}
