//! Raft, as in Figures 2 and 13 of *In Search of an Understandable Consensus Algorithm* (Ongaro and
//! Ousterhout, extended version, 2014). Sections (§) are the paper's.
//!
//! `Raft` reads no clock and sends nothing itself. The server calls it for each RPC, result and
//! timeout, and then sends the requests from `take_requests`. Its methods return only once their
//! promises are on disk.
//!
//! Three things are not in Figure 2:
//!
//! - **Reads** (§8): a read waits until a majority has answered a message that the leader sent
//!   after the read arrived. So no other leader had been elected when it arrived, and the state
//!   machine includes everything that was committed then.
//! - **Membership** is stored in log entries, and changes by one server at a time (Ongaro's
//!   dissertation, chapter 4). A new member first receives the log, and counts in majorities once
//!   it has caught up.
//! - **A server whose disk was replaced** has forgotten its promises: its votes, and the entries
//!   that it acknowledged. It must not count as the old server. So each disk has an id, and a
//!   member counts only with that disk. When a follower answers with a different id, the leader
//!   stops counting it, brings it up to date, and then counts it as a new server.
//!
//! A cluster is founded by an election that needs the votes of *all* servers, each without a log.
//! So a cluster that has lost a minority of its disks is never founded a second time.

mod elections;
mod members;
mod replication;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::channel::oneshot;
use glomers_node::{Json, NodeId, Random, Storage, Time};
use serde::Serialize;

pub(crate) use self::elections::assert_one_vote;
use self::members::MemberRequest;
use crate::log::{Command, DiskError, Entry, PersistentState, Promise, Snapshot};
use crate::rpcs::{AppendEntries, InstallSnapshot, RequestVote};
use crate::store::{Change, Outcome};

/// A server's timeouts and log limits.
#[derive(Debug, Clone, Copy)]
pub struct Tuning {
    /// The interval between a leader's heartbeats.
    pub heartbeat: Duration,
    /// How long a server waits for a leader before it starts an election; up to twice as long, at
    /// random. Each election that it does not win doubles the timeout, to adapt to slow networks.
    pub election_timeout: Duration,
    /// How many applied entries are kept before a snapshot takes their place.
    pub snapshot_at: u64,
    /// How many applied entries remain after a snapshot, for followers that are a little behind.
    pub kept_entries: u64,
    /// The maximum number of entries in one request; at least one is sent.
    pub max_entries: usize,
    /// The promises for which the sync is skipped, like etcd's option of the same name. A power
    /// loss can then break them.
    pub unsafe_no_fsync: &'static [Promise],
}

impl Tuning {
    /// For networks within a data center.
    pub const DEFAULT: Self = Self {
        heartbeat: Duration::from_millis(100),
        election_timeout: Duration::from_millis(400),
        snapshot_at: 4096,
        kept_entries: 1024,
        max_entries: 1024,
        unsafe_no_fsync: &[],
    };
}

impl Default for Tuning {
    fn default() -> Self {
        Self::DEFAULT
    }
}

/// A server.
#[derive(Debug)]
pub(crate) struct Raft {
    id: NodeId,
    /// The servers named at startup. Together they found the cluster, unless it already exists.
    founders: Vec<NodeId>,
    tuning: Tuning,
    random: Random,
    now: Time,
    /// `currentTerm`, `votedFor` and `log[]`.
    state: PersistentState,
    /// The state machine. Entries are applied as soon as they are committed, so its last entry is
    /// both `commitIndex` and `lastApplied`.
    applied: Snapshot,
    role: Role,
    leader_id: Option<NodeId>,
    /// When the next heartbeat or the next election is due.
    due: Time,
    election_timeout: Duration,
    /// The proposals whose clients are waiting, by log index, with the term in which each was
    /// appended.
    waiting: BTreeMap<u64, (u64, oneshot::Sender<Outcome>)>,
    requests: Vec<(NodeId, Request)>,
}

#[derive(Debug)]
enum Role {
    Follower { heard_leader_at: Option<Time> },
    Candidate { votes: BTreeMap<NodeId, u64>, pre_vote: bool, ends_at: Time },
    Leader(Leadership),
}

#[derive(Debug)]
struct Leadership {
    followers: BTreeMap<NodeId, Follower>,
    /// The last index that is synced to this server's disk: its own `matchIndex`.
    synced_index: u64,
    /// The number of times that the leader has sent to all followers.
    round: u64,
    /// The last round that a majority has answered, and when that was.
    confirmed: (u64, Time),
    /// Whether there is something to send before the next heartbeat.
    has_unsent: bool,
    reads: Vec<Read>,
    member_requests: Vec<MemberRequest>,
}

#[derive(Debug)]
struct Follower {
    disk_id: u64,
    next_index: u64,
    match_index: u64,
    /// The last round that the follower has answered.
    round: u64,
}

#[derive(Debug)]
struct Read {
    key: Json,
    /// The first round after the read arrived.
    round: u64,
    answer: oneshot::Sender<Outcome>,
}

/// The state that a server shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Status {
    term: u64,
    role: &'static str,
}

/// An RPC to send.
#[derive(Debug, Clone)]
pub(crate) enum Request {
    RequestVote(RequestVote),
    AppendEntries(AppendEntries, Sent),
    InstallSnapshot(InstallSnapshot, Sent),
}

/// The details of a request that the leader needs when the result arrives.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sent {
    term: u64,
    round: u64,
    /// The follower's log matches up to this index if the request succeeds.
    up_to: u64,
}

/// The longest election timeout. After a split vote, candidates wait this long or up to twice as
/// long, even if the network recovered long ago.
const MAX_ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

impl Raft {
    /// Restores a server from its storage, or creates a new one.
    pub(crate) fn new(
        id: NodeId,
        node_ids: &[NodeId],
        tuning: Tuning,
        mut random: Random,
        storage: Storage,
        now: Time,
    ) -> Result<Self, DiskError> {
        let (state, applied) = PersistentState::load(storage, &mut random, tuning.unsafe_no_fsync)?;
        // At the very first start there is no leader, so one server can skip the election timeout.
        let is_first = state.current_term == 0 && node_ids.first() == Some(&id);
        let mut raft = Self {
            founders: node_ids.to_vec(),
            id,
            tuning,
            random,
            now,
            state,
            applied,
            role: Role::Follower { heard_leader_at: None },
            leader_id: None,
            due: now,
            election_timeout: tuning.election_timeout,
            waiting: BTreeMap::new(),
            requests: Vec::new(),
        };
        if !is_first {
            raft.reset_election_timer();
        }
        Ok(raft)
    }

    pub(crate) fn status(&self) -> Status {
        let role = match self.role {
            Role::Follower { .. } => "follower",
            Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        };
        Status { term: self.state.current_term, role }
    }

    // Client operations.

    /// The leader and its term, as far as this server knows.
    pub(crate) fn leader(&self) -> Option<(NodeId, u64)> {
        self.leader_id.clone().map(|leader_id| (leader_id, self.state.current_term))
    }

    /// Appends a change to the leader's log. The receiver gets the outcome once the change is
    /// committed; without an outcome, the result is unknown. Returns `None` if this server is not
    /// the leader.
    pub(crate) fn propose(
        &mut self,
        change: Change,
    ) -> Result<Option<oneshot::Receiver<Outcome>>, DiskError> {
        let Role::Leader(leadership) = &mut self.role else { return Ok(None) };
        leadership.has_unsent = true;
        let (sender, receiver) = oneshot::channel();
        self.append(Command::Change(change))?;
        self.waiting.insert(self.state.log.last_index(), (self.state.current_term, sender));
        Ok(Some(receiver))
    }

    /// Reads a register once a majority has confirmed that this server still leads. Returns `None`
    /// if it is not the leader.
    pub(crate) fn read(&mut self, key: Json) -> Option<oneshot::Receiver<Outcome>> {
        let Role::Leader(leadership) = &mut self.role else { return None };
        leadership.has_unsent = true;
        let (answer, receiver) = oneshot::channel();
        leadership.reads.push(Read { key, round: leadership.round + 1, answer });
        Some(receiver)
    }

    // Time.

    /// When to call [`tick`](Self::tick).
    pub(crate) fn due(&self) -> Time {
        self.due
    }

    /// Whether [`flush`](Self::flush) has something to send.
    pub(crate) fn has_unsent(&self) -> bool {
        matches!(&self.role, Role::Leader(leadership) if leadership.has_unsent)
    }

    /// Sets the current time for later calls.
    pub(crate) fn set_now(&mut self, now: Time) {
        self.now = now;
    }

    /// Takes the requests to send.
    pub(crate) fn take_requests(&mut self) -> Vec<(NodeId, Request)> {
        std::mem::take(&mut self.requests)
    }

    /// Sends a heartbeat or starts an election, if one is due.
    pub(crate) fn tick(&mut self) -> Result<(), DiskError> {
        if self.now < self.due {
            return Ok(());
        }
        match &self.role {
            Role::Leader(leadership)
                if self.now < leadership.confirmed.1 + 5 * self.tuning.election_timeout =>
            {
                return self.flush();
            }
            // A leader that can't reach a majority steps down, so that clients don't wait for it
            // (dissertation, §6.2).
            Role::Leader(_) => self.stop_leading(),
            // Resend, since requests may be lost.
            Role::Candidate { ends_at, .. } if self.now < *ends_at => {
                self.ask_for_votes();
                return Ok(());
            }
            Role::Candidate { .. } => {
                self.election_timeout = (2 * self.election_timeout).min(MAX_ELECTION_TIMEOUT);
            }
            Role::Follower { .. } => {}
        }
        // A joining server starts no election until it is a voting member.
        if self.counts() || (self.members().is_empty() && self.founders.contains(&self.id)) {
            return self.start_election(true);
        }
        self.reset_election_timer();
        Ok(())
    }

    // Helpers for elections, replication and membership.

    fn append(&mut self, command: Command) -> Result<(), DiskError> {
        let entry = Entry { term: self.state.current_term, command };
        self.state.put(self.state.log.last_index() + 1, entry)
    }

    /// Becomes a follower if `term` is higher than the current term (§5.1).
    fn see_term(&mut self, term: u64) -> Result<(), DiskError> {
        if term > self.state.current_term {
            self.state.vote(term, None)?;
            self.stop_leading();
            self.reset_election_timer();
        }
        Ok(())
    }

    fn stop_leading(&mut self) {
        self.role = Role::Follower { heard_leader_at: None };
        self.leader_id = None;
    }

    /// Follows this leader, unless its term is stale.
    fn follow(&mut self, term: u64, leader_id: NodeId) -> Result<bool, DiskError> {
        self.see_term(term)?;
        if term < self.state.current_term {
            return Ok(false);
        }
        self.role = Role::Follower { heard_leader_at: Some(self.now) };
        self.leader_id = Some(leader_id);
        self.election_timeout = self.tuning.election_timeout;
        self.reset_election_timer();
        Ok(true)
    }

    fn hears_leader(&self) -> bool {
        match self.role {
            Role::Follower { heard_leader_at } => {
                heard_leader_at.is_some_and(|at| self.now < at + self.tuning.election_timeout)
            }
            Role::Candidate { .. } => false,
            Role::Leader(_) => true,
        }
    }

    fn reset_election_timer(&mut self) {
        self.due = self.now + self.election_timeout.mul_f64(1.0 + self.random.f64());
    }
}
