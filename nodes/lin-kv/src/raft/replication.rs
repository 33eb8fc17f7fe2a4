//! Log replication (§5.3, §5.4.2), snapshots (§7) and reads (§8).

use glomers_node::{ErrorCode, NodeId, RpcError, assert_always, assert_reachable, assert_same};

use super::{Follower, Raft, Read, Request, Role, Sent};
use crate::log::{Command, DiskError, Log, Promise};
use crate::rpcs::{AppendEntries, AppendEntriesResult, InstallSnapshot, InstallSnapshotResult};

impl Raft {
    /// Syncs the leader's log and sends the new entries: one request to each follower.
    pub(crate) fn flush(&mut self) -> Result<(), DiskError> {
        let Role::Leader(leadership) = &mut self.role else { return Ok(()) };
        self.state.sync(Promise::Entries)?;
        leadership.synced_index = self.state.log.last_index();
        leadership.round += 1;
        leadership.has_unsent = false;
        self.due = self.now + self.tuning.heartbeat;
        self.follow_members();
        for peer in self.peers() {
            self.send_entries(&peer);
        }
        self.advance()?;
        self.reconsider_members()
    }

    /// Sends a follower the next batch of the entries that it lacks. Requests are pipelined: the
    /// next one continues from there, without waiting for the result.
    fn send_entries(&mut self, peer: &NodeId) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(follower) = leadership.followers.get_mut(peer) else { return };
        let (term, leader_id, log) = (self.state.current_term, self.id.clone(), &self.state.log);
        let sent = |up_to| Sent { term, round: leadership.round, up_to };
        let prev_log_index = follower.next_index - 1;
        let request = match (log.from(follower.next_index), log.term_at(prev_log_index)) {
            (Some(entries), Some(prev_log_term)) => {
                let batch = entries.iter().take(self.tuning.max_entries.max(1));
                let entries: Vec<_> = batch.cloned().collect();
                let leader_commit = self.applied.last_included_index;
                let sent = sent(prev_log_index + entries.len() as u64);
                let append = AppendEntries {
                    term,
                    leader_id,
                    prev_log_index,
                    prev_log_term,
                    entries,
                    leader_commit,
                };
                Request::AppendEntries(append, sent)
            }
            _ => {
                let snapshot = self.applied.clone();
                let sent = sent(snapshot.last_included_index);
                Request::InstallSnapshot(InstallSnapshot { term, leader_id, snapshot }, sent)
            }
        };
        let (Request::AppendEntries(_, sent) | Request::InstallSnapshot(_, sent)) = &request else {
            return;
        };
        follower.next_index = sent.up_to + 1;
        self.requests.push((peer.clone(), request));
    }

    pub(crate) fn append_entries(
        &mut self,
        request: AppendEntries,
    ) -> Result<AppendEntriesResult, DiskError> {
        let conflict_index = if self.follow(request.term, request.leader_id)? {
            self.conflict_index(request.prev_log_index, request.prev_log_term)
        } else {
            Some(0)
        };
        if conflict_index.is_none() {
            let last_new_index = request.prev_log_index + request.entries.len() as u64;
            for (index, entry) in (request.prev_log_index + 1..).zip(request.entries) {
                let own_term = self.state.log.term_at(index);
                // Committed entries are the same in both logs (§5.4.3), and may have been discarded
                // here.
                let is_committed = index <= self.applied.last_included_index;
                assert_always!(
                    !is_committed || own_term.is_none_or(|term| term == entry.term),
                    "a committed entry is in the log of every later leader",
                    &(index, own_term, &entry)
                );
                let is_known = is_committed || own_term == Some(entry.term);
                if !is_known {
                    self.state.put(index, entry)?;
                }
            }
            self.apply_up_to(request.leader_commit.min(last_new_index))?;
        }
        self.state.sync(Promise::Entries)?;
        Ok(AppendEntriesResult {
            term: self.state.current_term,
            success: conflict_index.is_none(),
            conflict_index: conflict_index.unwrap_or_default(),
            disk_id: self.state.disk_id,
        })
    }

    /// The first index at which this log may differ from a log that has `term` at `index`; `None`
    /// if they match up to there.
    fn conflict_index(&self, index: u64, term: u64) -> Option<u64> {
        let (log, committed) = (&self.state.log, self.applied.last_included_index);
        if index <= committed {
            return None;
        }
        let Some(own_term) = log.term_at(index) else { return Some(log.last_index() + 1) };
        let is_of_that_term = |index: &u64| log.term_at(*index) == Some(own_term);
        let first_of_term = || (committed + 1..=index).rev().take_while(is_of_that_term).last();
        if own_term == term { None } else { first_of_term() }
    }

    pub(crate) fn install_snapshot(
        &mut self,
        request: InstallSnapshot,
    ) -> Result<InstallSnapshotResult, DiskError> {
        let InstallSnapshot { term, leader_id, snapshot } = request;
        if self.follow(term, leader_id)?
            && snapshot.last_included_index > self.applied.last_included_index
        {
            if self.state.log.term_at(snapshot.last_included_index)
                == Some(snapshot.last_included_term)
            {
                self.state.log.discard_up_to(snapshot.last_included_index);
            } else {
                self.state.log = Log::after(&snapshot);
            }
            // The outcomes of the operations that the snapshot covers stay unknown.
            self.waiting = self.waiting.split_off(&(snapshot.last_included_index + 1));
            self.applied = snapshot;
            self.state.save(&self.applied)?;
            assert_reachable!("a snapshot was installed");
        }
        self.state.sync(Promise::Entries)?;
        Ok(InstallSnapshotResult { term: self.state.current_term, disk_id: self.state.disk_id })
    }

    /// Handles the result of [`AppendEntries`], or of [`InstallSnapshot`], which always counts as a
    /// success.
    pub(crate) fn append_entries_result(
        &mut self,
        peer: &NodeId,
        sent: Sent,
        result: &AppendEntriesResult,
    ) -> Result<(), DiskError> {
        self.see_term(result.term)?;
        let Role::Leader(leadership) = &mut self.role else { return Ok(()) };
        let Some(follower) = leadership.followers.get_mut(peer) else { return Ok(()) };
        if sent.term != self.state.current_term {
            return Ok(());
        }
        if follower.disk_id != result.disk_id {
            (follower.disk_id, follower.match_index, follower.round) = (result.disk_id, 0, 0);
        }
        follower.round = follower.round.max(sent.round);
        if result.success {
            follower.match_index = follower.match_index.max(sent.up_to);
            // The last batch was full.
            if follower.next_index <= leadership.synced_index {
                self.send_entries(peer);
            }
        } else {
            follower.next_index = result.conflict_index.max(follower.match_index + 1);
            self.send_entries(peer);
        }
        self.advance()?;
        self.reconsider_members()
    }

    /// Commits the entries that a majority has, and answers the reads for which a majority has
    /// confirmed that this server leads.
    fn advance(&mut self) -> Result<(), DiskError> {
        let Role::Leader(leadership) = &self.role else { return Ok(()) };
        let replicated_index =
            self.reached_by_majority(leadership.synced_index, |follower| follower.match_index);
        let confirmed_round = self.reached_by_majority(leadership.round, |follower| follower.round);
        // Entries of former terms are committed by those that follow them (§5.4.2).
        if self.state.log.term_at(replicated_index) == Some(self.state.current_term) {
            self.apply_up_to(replicated_index)?;
        }
        let Role::Leader(leadership) = &mut self.role else { return Ok(()) };
        if confirmed_round > leadership.confirmed.0 {
            leadership.confirmed = (confirmed_round, self.now);
        }
        // Before its first commit a new leader does not know what is committed (§8).
        if self.applied.last_included_term == self.state.current_term {
            let is_confirmed = |read: &mut Read| read.round <= confirmed_round;
            for read in leadership.reads.extract_if(.., is_confirmed) {
                // Its client may have gone.
                let _ = read.answer.send(self.applied.store.read(&read.key));
            }
        }
        Ok(())
    }

    /// The highest value that a majority of the voting members has reached.
    fn reached_by_majority(&self, own: u64, of: impl Fn(&Follower) -> u64) -> u64 {
        let Role::Leader(leadership) = &self.role else { return 0 };
        let value = |(id, disk_id): (&NodeId, &Option<u64>)| {
            let disk_id = (*disk_id)?;
            let follower =
                leadership.followers.get(id).filter(|follower| follower.disk_id == disk_id);
            Some(if *id == self.id { own } else { follower.map_or(0, &of) })
        };
        let mut values: Vec<u64> = self.members().iter().filter_map(value).collect();
        values.sort_unstable_by(|one, other| other.cmp(one));
        values.get(values.len() / 2).copied().unwrap_or_default()
    }

    fn apply_up_to(&mut self, commit_index: u64) -> Result<(), DiskError> {
        while self.applied.last_included_index < commit_index {
            let index = self.applied.last_included_index + 1;
            let entry = self.state.log.get(index).expect("what is committed is in the log");
            // State Machine Safety (§5.4.3) is at risk only for entries of earlier terms.
            if entry.term < self.state.current_term {
                assert_same!(index, entry.term, "all servers apply the same entry at an index");
            }
            let outcome = match &entry.command {
                Command::NoOp => None,
                Command::Members(members) => {
                    self.applied.members = members.clone();
                    None
                }
                Command::Change(change) => Some(self.applied.store.apply(change)),
            };
            (self.applied.last_included_index, self.applied.last_included_term) =
                (index, entry.term);
            if let Some((term, answer)) = self.waiting.remove(&index) {
                let replaced = || {
                    let text = "another leader was elected before the change was replicated: it is \
                        not made";
                    Err(RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, text))
                };
                // Its client may have gone.
                let _ =
                    answer.send(outcome.filter(|_| term == entry.term).unwrap_or_else(replaced));
            }
        }
        let discarded = self.state.log.discarded_up_to();
        if self.applied.last_included_index - discarded > self.tuning.snapshot_at {
            self.state
                .log
                .discard_up_to(self.applied.last_included_index - self.tuning.kept_entries);
            self.state.save(&self.applied)?;
        }
        Ok(())
    }
}
