//! Raft, after "In Search of an Understandable Consensus Algorithm (Extended Version)" by Ongaro
//! and Ousterhout, 2014. The names and the rules are those of its Figure 2, and comments cite its
//! sections.
//!
//! Sections 6 to 8 are not implemented: membership changes, log compaction, and deduplication of
//! requests.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{
    ErrorCode, Json, Node, NodeId, Notify, Router, RpcError, Storage, Time, assert_same, json,
    messages,
};
use serde::{Deserialize, Serialize};

messages! {
    "read" struct Read { key: Json } => "read_ok" struct ReadOk { value: Option<Json> };
    "write" struct Write { key: Json, value: Json } => "write_ok" struct WriteOk {};
    "cas" struct Cas { key: Json, from: Json, to: Json } => "cas_ok" struct CasOk {};

    /// A client's command, forwarded to the leader.
    "submit" struct Submit { command: Command }
        => "submit_ok" struct SubmitOk { value: Option<Json> };

    /// Requests a vote (section 5.2).
    "request_vote" struct RequestVote {
        term: u64,
        candidate_id: NodeId,
        last_log_index: usize,
        last_log_term: u64
    } => "request_vote_ok" struct RequestVoteOk { term: u64, vote_granted: bool };

    /// Replicates entries of the log (section 5.3). Without entries it is a heartbeat.
    "append_entries" struct AppendEntries {
        term: u64,
        leader_id: NodeId,
        prev_log_index: usize,
        prev_log_term: u64,
        entries: Vec<Entry>,
        leader_commit: usize
    } => "append_entries_ok" struct AppendEntriesOk { term: u64, success: bool };
}

/// A command for the state machine.
#[derive(Debug, Clone, Serialize, Deserialize)]
enum Command {
    Read { key: Json },
    Write { key: Json, value: Json },
    Cas { key: Json, from: Json, to: Json },
}

/// The result of a command. Only a read returns a value.
type Answer = Result<Option<Json>, RpcError>;

fn apply(registers: &mut BTreeMap<Json, Json>, command: &Command) -> Answer {
    let missing = || RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "there is no such key");
    match command {
        Command::Read { key } => registers.get(key).cloned().map(Some).ok_or_else(missing),
        Command::Write { key, value } => {
            registers.insert(key.clone(), value.clone());
            Ok(None)
        }
        Command::Cas { key, from, to } => {
            let value = registers.get_mut(key).ok_or_else(missing)?;
            if value != from {
                return Err(RpcError::new(
                    ErrorCode::PRECONDITION_FAILED,
                    "the key has a different value",
                ));
            }
            *value = to.clone();
            Ok(None)
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Entry {
    term: u64,
    command: Command,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "lowercase")]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// The state of a server. Log indexes start at 1, so entry `index` is `log[index - 1]`.
#[derive(Debug, Default)]
struct State {
    // Persistent state: `save` writes it before the server replies.
    current_term: u64,
    voted_for: Option<NodeId>,
    log: Vec<Entry>,

    // Volatile state. The paper's lastApplied is the number of answers.
    commit_index: usize,
    answers: Vec<Answer>,
    registers: BTreeMap<Json, Json>,
    role: Role,
    leader_id: Option<NodeId>,
    election_due: Time,

    // Volatile state of a leader.
    next_index: BTreeMap<NodeId, usize>,
    match_index: BTreeMap<NodeId, usize>,
}

impl State {
    /// The term of the entry with that index. Before the first entry it is 0.
    fn term_at(&self, index: usize) -> Option<u64> {
        if index == 0 { Some(0) } else { self.log.get(index - 1).map(|entry| entry.term) }
    }

    fn last_log_term(&self) -> u64 {
        self.log.last().map_or(0, |entry| entry.term)
    }

    /// If commitIndex > lastApplied, apply the next entry to the state machine (section 5.3).
    fn commit(&mut self, index: usize) {
        self.commit_index = index.max(self.commit_index);
        while self.answers.len() < self.commit_index {
            let entry = &self.log[self.answers.len()];
            let index = self.answers.len() + 1;
            assert_same!(index, entry.term, "all nodes commit the same entry at an index");
            self.answers.push(apply(&mut self.registers, &entry.command));
        }
    }
}

/// A change of the persistent state, as a line of a file. An entry truncates the log at its index.
#[derive(Clone, Serialize, Deserialize)]
enum Change {
    Vote { current_term: u64, voted_for: Option<NodeId> },
    Entry { index: usize, entry: Entry },
}

const FILE: &str = "raft";

/// Makes changes durable.
#[expect(clippy::print_stderr, reason = "stderr is the log of a node")]
fn save(storage: &Storage, changes: &[Change]) {
    if !changes.is_empty()
        && let Err(error) = storage.append_lines(FILE, changes).and_then(|()| storage.sync())
    {
        // A server that can't persist its state must stop. A panic would end only this handler.
        eprintln!("can't save the state: {error}");
        std::process::exit(1);
    }
}

/// Loads the state that this server saved before it restarted.
fn restore(storage: &Storage) -> State {
    let mut state = State::default();
    for change in storage.read_lines(FILE).expect("the saved state can be read") {
        match change {
            Change::Vote { current_term, voted_for } => {
                (state.current_term, state.voted_for) = (current_term, voted_for);
            }
            Change::Entry { index, entry } => {
                state.log.truncate(index - 1);
                state.log.push(entry);
            }
        }
    }
    state
}

/// The maximum time between a leader's requests to a follower.
const HEARTBEAT: Duration = Duration::from_millis(50);
/// A server starts an election after one to two times this duration without contact from a leader.
const ELECTION_TIMEOUT: Duration = Duration::from_millis(300);

/// A linearizable key-value store on Raft.
#[derive(Debug, Clone)]
pub struct Raft {
    node: Node,
    state: Rc<RefCell<State>>,
    /// Notified when the log grows, an entry is applied, or a leader steps down.
    changed: Rc<Notify>,
}

impl Raft {
    /// Creates the node and registers its handlers.
    pub fn router(node: Node) -> Router<Self> {
        let state = Rc::new(RefCell::new(restore(node.storage())));
        let server = Self { node, state, changed: Rc::default() };
        server.state.borrow_mut().election_due = server.random_timeout();
        server.take_role(&mut server.state.borrow_mut(), Role::Follower, None);
        server.node.spawn(server.clone().watch_for_elections());
        Router::new(server)
            .on(Self::read)
            .on(Self::write)
            .on(Self::cas)
            .on(Self::submit)
            .on(Self::request_vote)
            .on(Self::append_entries)
    }

    /// If RPC request or response contains term T > currentTerm: set currentTerm = T, convert to
    /// follower (section 5.1).
    fn observe(&self, term: u64) {
        let mut state = self.state.borrow_mut();
        if term > state.current_term {
            (state.current_term, state.voted_for) = (term, None);
            self.take_role(&mut state, Role::Follower, None);
            save(self.node.storage(), &[Change::Vote { current_term: term, voted_for: None }]);
            self.changed.notify();
        }
    }

    fn take_role(&self, state: &mut State, role: Role, leader_id: Option<NodeId>) {
        (state.role, state.leader_id) = (role, leader_id);
        self.node.show(&json!({"term": state.current_term, "role": role}));
    }

    /// Randomized, so that split votes are rare (section 5.2).
    fn random_timeout(&self) -> Time {
        self.node.now() + ELECTION_TIMEOUT.mul_f64(1.0 + self.node.rng().f64())
    }

    async fn watch_for_elections(self) {
        loop {
            let due = self.state.borrow().election_due;
            self.node.sleep_until(due).await;
            if self.node.now() >= self.state.borrow().election_due {
                let election_due = self.random_timeout();
                self.state.borrow_mut().election_due = election_due;
                if self.state.borrow().role != Role::Leader {
                    self.node.spawn(self.clone().run_election());
                }
            }
        }
    }

    async fn run_election(self) {
        let own_id = self.node.id().clone();
        let request = {
            let mut state = self.state.borrow_mut();
            state.current_term += 1;
            state.voted_for = Some(own_id.clone());
            self.take_role(&mut state, Role::Candidate, None);
            let vote = Change::Vote {
                current_term: state.current_term,
                voted_for: state.voted_for.clone(),
            };
            save(self.node.storage(), &[vote]);
            RequestVote {
                term: state.current_term,
                candidate_id: own_id,
                last_log_index: state.log.len(),
                last_log_term: state.last_log_term(),
            }
        };
        let term = request.term;
        let mut votes = 1;
        let mut replies = self.node.rpc_all(self.node.peers(), request).timeout(ELECTION_TIMEOUT);
        while votes < self.node.majority() {
            let Some((_, reply)) = replies.next().await else { return };
            let Ok(reply) = reply else { continue };
            self.observe(reply.term);
            votes += usize::from(reply.vote_granted);
        }
        self.become_leader(term);
    }

    async fn request_vote(&self, request: RequestVote) -> Result<RequestVoteOk, RpcError> {
        self.observe(request.term);
        let mut state = self.state.borrow_mut();
        let may_vote =
            state.voted_for.as_ref().is_none_or(|voted_for| *voted_for == request.candidate_id);
        // Compare logs by their last term, then by their length (section 5.4.1).
        let own_log = (state.last_log_term(), state.log.len());
        let is_up_to_date = (request.last_log_term, request.last_log_index) >= own_log;
        let vote_granted = request.term == state.current_term && may_vote && is_up_to_date;
        if vote_granted {
            state.voted_for = Some(request.candidate_id);
            state.election_due = self.random_timeout();
            let vote = Change::Vote {
                current_term: state.current_term,
                voted_for: state.voted_for.clone(),
            };
            save(self.node.storage(), &[vote]);
        }
        Ok(RequestVoteOk { term: state.current_term, vote_granted })
    }

    fn is_leader(&self, term: u64) -> bool {
        let state = self.state.borrow();
        state.role == Role::Leader && state.current_term == term
    }

    /// Becomes the leader after winning an election, unless a later term has begun meanwhile.
    fn become_leader(&self, term: u64) {
        let mut state = self.state.borrow_mut();
        if state.role != Role::Candidate || state.current_term != term {
            return;
        }
        assert_same!(term, self.node.id(), "a term has one leader");
        self.take_role(&mut state, Role::Leader, Some(self.node.id().clone()));
        let next_index = state.log.len() + 1;
        state.next_index =
            self.node.peers().iter().map(|peer| (peer.clone(), next_index)).collect();
        state.match_index = self.node.peers().iter().map(|peer| (peer.clone(), 0)).collect();
        for peer in self.node.peers() {
            self.node.spawn(self.clone().replicate(peer.clone(), term));
        }
    }

    /// Brings a follower's log up to date for as long as this server leads (section 5.3).
    async fn replicate(self, peer: NodeId, term: u64) {
        let mut step = 1;
        while self.is_leader(term) {
            let request = {
                let state = self.state.borrow();
                let prev_log_index = state.next_index[&peer] - 1;
                AppendEntries {
                    term,
                    leader_id: self.node.id().clone(),
                    prev_log_index,
                    prev_log_term: state.term_at(prev_log_index).unwrap_or_default(),
                    entries: state.log[prev_log_index..].to_vec(),
                    leader_commit: state.commit_index,
                }
            };
            let (prev_log_index, last_index) =
                (request.prev_log_index, request.prev_log_index + request.entries.len());
            // After an error, the next round retries.
            let reply = self.node.rpc(&peer, request).timeout(ELECTION_TIMEOUT).await;
            if let Ok(reply) = &reply {
                self.observe(reply.term);
            }
            if !self.is_leader(term) {
                return;
            }
            match reply {
                Ok(reply) if reply.success => {
                    let mut state = self.state.borrow_mut();
                    state.next_index.insert(peer.clone(), last_index + 1);
                    state.match_index.insert(peer.clone(), last_index);
                    drop(state);
                    self.advance_commit_index();
                }
                // The follower's log does not match at `prev_log_index`, so retry earlier. The step
                // doubles, because the follower may be hundreds of entries behind.
                Ok(_) => {
                    let next_index = prev_log_index.saturating_sub(step) + 1;
                    self.state.borrow_mut().next_index.insert(peer.clone(), next_index);
                    step = step.saturating_mul(2);
                    continue;
                }
                Err(_) => {}
            }
            let has_work = || !self.is_leader(term) || self.state.borrow().log.len() > last_index;
            let _ = self.node.timeout(HEARTBEAT, self.changed.until(has_work)).await;
        }
    }

    /// If a majority has an entry of the current term, that entry and all before it are committed
    /// (sections 5.3 and 5.4.2).
    fn advance_commit_index(&self) {
        let mut state = self.state.borrow_mut();
        let mut indexes: Vec<usize> =
            state.match_index.values().copied().chain([state.log.len()]).collect();
        indexes.sort_unstable();
        let index = indexes[indexes.len() - self.node.majority()];
        if state.term_at(index) == Some(state.current_term) {
            state.commit(index);
            self.changed.notify();
        }
    }

    async fn append_entries(&self, request: AppendEntries) -> Result<AppendEntriesOk, RpcError> {
        self.observe(request.term);
        let mut state = self.state.borrow_mut();
        let term = state.current_term;
        if request.term < term {
            return Ok(AppendEntriesOk { term, success: false });
        }
        // This term has a leader, so any other candidate has lost.
        self.take_role(&mut state, Role::Follower, Some(request.leader_id));
        state.election_due = self.random_timeout();
        if state.term_at(request.prev_log_index) != Some(request.prev_log_term) {
            return Ok(AppendEntriesOk { term, success: false });
        }
        let last_new_index = request.prev_log_index + request.entries.len();
        let mut changes = Vec::new();
        for (index, entry) in (request.prev_log_index + 1..).zip(request.entries) {
            // Truncate only on a conflict, because this request may be a delayed one.
            if state.term_at(index) != Some(entry.term) {
                state.log.truncate(index - 1);
                state.log.push(entry.clone());
                changes.push(Change::Entry { index, entry });
            }
        }
        save(self.node.storage(), &changes);
        state.commit(request.leader_commit.min(last_new_index));
        self.changed.notify();
        Ok(AppendEntriesOk { term, success: true })
    }

    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        // Reads go through the log, because a deposed leader would otherwise return stale values.
        Ok(ReadOk { value: self.execute(Command::Read { key: request.key }).await? })
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        self.execute(Command::Write { key: request.key, value: request.value }).await?;
        Ok(WriteOk {})
    }

    async fn cas(&self, request: Cas) -> Result<CasOk, RpcError> {
        self.execute(Command::Cas { key: request.key, from: request.from, to: request.to }).await?;
        Ok(CasOk {})
    }

    /// Submits a command to the leader, which may be this server.
    async fn execute(&self, command: Command) -> Answer {
        let leader_id = self.state.borrow().leader_id.clone();
        match leader_id {
            Some(leader_id) if leader_id == *self.node.id() => {
                Ok(self.submit(Submit { command }).await?.value)
            }
            Some(leader_id) => Ok(self.node.rpc(leader_id, Submit { command }).await?.value),
            None => Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "no leader is known")),
        }
    }

    /// Appends a command to the leader's log, and replies once it is applied.
    async fn submit(&self, request: Submit) -> Result<SubmitOk, RpcError> {
        let (term, index) = {
            let mut state = self.state.borrow_mut();
            if state.role != Role::Leader {
                return Err(RpcError::new(
                    ErrorCode::TEMPORARILY_UNAVAILABLE,
                    "this server is not the leader",
                ));
            }
            let (term, index) = (state.current_term, state.log.len() + 1);
            let entry = Entry { term, command: request.command };
            state.log.push(entry.clone());
            save(self.node.storage(), &[Change::Entry { index, entry }]);
            (term, index)
        };
        self.advance_commit_index();
        self.changed.notify();
        let (applied_term, answer) = self
            .changed
            .until_some(|| {
                let state = self.state.borrow();
                Some((state.term_at(index)?, state.answers.get(index - 1)?.clone()))
            })
            .await;
        if applied_term != term {
            // Another leader's entry replaced this one, so it will never be committed.
            return Err(RpcError::new(
                ErrorCode::TEMPORARILY_UNAVAILABLE,
                "the leader was replaced",
            ));
        }
        Ok(SubmitOk { value: answer? })
    }
}
