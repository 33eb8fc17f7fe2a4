//! Infers the rounds and replies of an unknown protocol, for the adversary and the diagnosis.
//!
//! - A *reply* goes back to a peer whose request has just arrived. Any other message is a request.
//! - A *round* is a request that a node sends to several peers at once.

use std::time::Duration;

use glomers_node::Time;

/// Messages that are this close together count as simultaneous.
pub const INSTANT: Duration = Duration::from_millis(2);
/// How long a node may take to react to a message. It may have to sync a file first.
pub const REACTION: Duration = Duration::from_millis(15);

/// What a message is for. `K` is the kind of a message.
#[derive(Clone, Copy, PartialEq)]
pub enum Role<K> {
    /// It answers a request of this kind.
    Reply(K),
    Request {
        /// Whether it repeats the sender's previous request to another peer, which makes a round.
        is_repeated: bool,
        /// Whether it is the sender's first request after a reply that has just arrived.
        is_reaction: bool,
    },
}

/// The recent messages of one node. Peers are given by their index.
#[derive(Clone)]
pub struct Exchanges<K> {
    /// The last request that it sent, and the receiver.
    last_request: Option<(Time, K, usize)>,
    /// The last request that it received from each peer.
    received: Vec<Option<(Time, K)>>,
    /// When it received a reply, unless it has sent a request since.
    answered: Option<Time>,
}

impl<K: Copy + PartialEq> Exchanges<K> {
    pub fn new(node_count: usize) -> Self {
        Self { last_request: None, received: vec![None; node_count], answered: None }
    }

    /// The receiver of the node's last request.
    pub(crate) fn last_peer(&self) -> Option<usize> {
        self.last_request.map(|(.., dest)| dest)
    }

    /// Records the arrival of a request of some kind, or else of a reply.
    pub fn receive(&mut self, now: Time, src: usize, request: Option<K>) {
        match request {
            Some(kind) => self.received[src] = Some((now, kind)),
            None => self.answered = Some(now),
        }
    }

    /// Classifies a message that the node sends. It is a reply if a request from `dest` arrived
    /// within `reply_time`, which is `None` for a message that is known to be a request.
    pub fn send(
        &mut self,
        now: Time,
        dest: usize,
        kind: K,
        reply_time: Option<Duration>,
    ) -> Role<K> {
        if let Some((at, request)) = self.received[dest]
            && reply_time.is_some_and(|limit| now.since(at) <= limit)
        {
            return Role::Reply(request);
        }
        let previous = self.last_request.replace((now, kind, dest));
        Role::Request {
            is_repeated: previous.is_some_and(|(at, same, to)| {
                now.since(at) <= INSTANT && same == kind && to != dest
            }),
            is_reaction: self.answered.take().is_some_and(|at| now.since(at) <= REACTION),
        }
    }
}
