//! Leader election (§5.2, §5.4.1).

use std::collections::BTreeMap;

use glomers_node::{NodeId, assert_same, assert_sometimes};

use super::{Leadership, Raft, Request, Role};
use crate::log::{Command, DiskError, Promise};
use crate::rpcs::{RequestVote, RequestVoteResult};

/// Asserts that a voter, with the same disk, votes for no other candidate in this term.
pub(crate) fn assert_one_vote(term: u64, voter: (&NodeId, u64), candidate_id: &NodeId) {
    assert_same!((term, voter), candidate_id, "a server votes once per term");
}

impl Raft {
    /// Starts an election or a pre-vote. The pre-vote keeps a partitioned server from raising its
    /// term and unseating the leader when it returns (dissertation, §9.6).
    pub(super) fn start_election(&mut self, pre_vote: bool) -> Result<(), DiskError> {
        self.leader_id = None;
        if !pre_vote {
            self.state.vote(self.state.current_term + 1, Some(self.id.clone()))?;
            self.state.sync(Promise::Vote)?;
            assert_one_vote(self.state.current_term, (&self.id, self.state.disk_id), &self.id);
        }
        self.reset_election_timer();
        let votes = BTreeMap::from([(self.id.clone(), self.state.disk_id)]);
        self.role = Role::Candidate { votes, pre_vote, ends_at: self.due };
        self.ask_for_votes();
        self.count_votes()
    }

    /// Sends requests to the peers that have not voted for this candidate.
    pub(super) fn ask_for_votes(&mut self) {
        let Role::Candidate { votes, pre_vote, ends_at } = &self.role else { return };
        let request = RequestVote {
            pre_vote: *pre_vote,
            term: self.state.current_term + u64::from(*pre_vote),
            candidate_id: self.id.clone(),
            last_log_index: self.state.log.last_index(),
            last_log_term: self.state.log.last_term(),
        };
        let others = self.peers().into_iter().filter(|peer| !votes.contains_key(peer));
        let requests: Vec<_> =
            others.map(|peer| (peer, Request::RequestVote(request.clone()))).collect();
        self.due = (self.now + self.tuning.heartbeat).min(*ends_at);
        self.requests.extend(requests);
    }

    pub(crate) fn request_vote(
        &mut self,
        request: RequestVote,
    ) -> Result<RequestVoteResult, DiskError> {
        let mut vote_granted = false;
        // A server that hears from a leader ignores candidates (§6).
        if !self.hears_leader() {
            let log = &self.state.log;
            let is_up_to_date = (request.last_log_term, request.last_log_index)
                >= (log.last_term(), log.last_index());
            if request.pre_vote {
                vote_granted = request.term > self.state.current_term && is_up_to_date;
            } else {
                self.see_term(request.term)?;
                let is_free =
                    self.state.voted_for.as_ref().is_none_or(|id| *id == request.candidate_id);
                vote_granted = request.term == self.state.current_term && is_free && is_up_to_date;
            }
        }
        if vote_granted && !request.pre_vote {
            self.state.vote(request.term, Some(request.candidate_id))?;
            self.reset_election_timer();
        }
        self.state.sync(Promise::Vote)?;
        Ok(RequestVoteResult {
            term: self.state.current_term,
            vote_granted,
            disk_id: self.state.disk_id,
        })
    }

    /// Handles the result of a [`RequestVote`] that was sent for `asked_term`.
    pub(crate) fn request_vote_result(
        &mut self,
        voter: NodeId,
        (asked_term, was_pre_vote): (u64, bool),
        result: &RequestVoteResult,
    ) -> Result<(), DiskError> {
        self.see_term(result.term)?;
        if let Role::Candidate { votes, pre_vote, .. } = &mut self.role
            && asked_term == self.state.current_term + u64::from(*pre_vote)
            && was_pre_vote == *pre_vote
            && result.vote_granted
        {
            votes.insert(voter, result.disk_id);
        }
        self.count_votes()
    }

    fn count_votes(&mut self) -> Result<(), DiskError> {
        let Role::Candidate { votes, pre_vote, .. } = &self.role else { return Ok(()) };
        let members = self.members();
        let (has_won, command) = if members.is_empty() {
            // As far as this server knows, the cluster has not been founded. Only a unanimous vote
            // can confirm that.
            let founders = votes.iter().map(|(id, disk_id)| (id.clone(), Some(*disk_id)));
            (votes.len() == self.founders.len(), Command::Members(founders.collect()))
        } else {
            let counting = members.iter().filter_map(|(id, disk_id)| Some((id, disk_id.as_ref()?)));
            let granted =
                counting.clone().filter(|(id, disk_id)| votes.get(*id) == Some(*disk_id)).count();
            (granted > counting.count() / 2, Command::NoOp)
        };
        if has_won && *pre_vote {
            return self.start_election(false);
        }
        if !has_won {
            return Ok(());
        }
        assert_same!(self.state.current_term, self.id, "a term has one leader");
        assert_sometimes!(self.state.log.last_term() > 0, "a leader was replaced");
        self.role = Role::Leader(Leadership {
            followers: BTreeMap::new(),
            synced_index: 0,
            round: 0,
            confirmed: (0, self.now),
            has_unsent: true,
            reads: Vec::new(),
            member_requests: Vec::new(),
        });
        self.follow_members();
        self.leader_id = Some(self.id.clone());
        self.append(command)?;
        self.flush()
    }
}
