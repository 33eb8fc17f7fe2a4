//! Cluster membership, and which members count in a majority (dissertation, chapter 4).
//!
//! Servers join, leave, and lose their disks. All three are membership changes in the log. They are
//! made one at a time, and each affects at most one voting member. So every majority before a
//! change overlaps every majority after it (§4.1).

use futures::channel::oneshot;
use glomers_node::{Json, NodeId, RawValue};

use super::{Follower, Raft, Role};
use crate::log::{Command, DiskError, Members};
use crate::store::Outcome;

/// A pending request to add or remove a server.
#[derive(Debug)]
pub(super) struct MemberRequest {
    id: NodeId,
    joins: bool,
    /// The first round after the request arrived.
    round: u64,
    answer: oneshot::Sender<Outcome>,
}

impl Raft {
    /// Adds or removes a server. The answer comes once the change is committed and a new server is
    /// a voting member. Returns `None` if this server is not the leader.
    pub(crate) fn change_member(
        &mut self,
        id: NodeId,
        joins: bool,
    ) -> Option<oneshot::Receiver<Outcome>> {
        let Role::Leader(leadership) = &mut self.role else { return None };
        leadership.has_unsent = true;
        let (answer, receiver) = oneshot::channel();
        // A repeated request replaces the first, whose sender has given up.
        leadership.member_requests.retain(|request| request.id != id);
        leadership.member_requests.push(MemberRequest {
            id,
            joins,
            round: leadership.round + 1,
            answer,
        });
        Some(receiver)
    }

    /// The newest membership in the log. It takes effect as soon as it is appended, committed or
    /// not.
    pub(super) fn members(&self) -> &Members {
        self.uncommitted_members().unwrap_or(&self.applied.members)
    }

    fn uncommitted_members(&self) -> Option<&Members> {
        let uncommitted = self.state.log.from(self.applied.last_included_index + 1)?;
        uncommitted.iter().rev().find_map(|entry| match &entry.command {
            Command::Members(members) => Some(members),
            _ => None,
        })
    }

    /// The other servers of the cluster.
    pub(super) fn peers(&self) -> Vec<NodeId> {
        let members = self.members();
        let ids: Vec<&NodeId> = if members.is_empty() {
            self.founders.iter().collect()
        } else {
            members.keys().collect()
        };
        ids.into_iter().filter(|id| **id != self.id).cloned().collect()
    }

    /// Whether this server, with its current disk, counts in a majority.
    pub(super) fn counts(&self) -> bool {
        self.members().get(&self.id) == Some(&Some(self.state.disk_id))
    }

    /// Updates the leader's followers to match the membership.
    pub(super) fn follow_members(&mut self) {
        let peers = self.peers();
        let next_index = self.state.log.last_index() + 1;
        let Role::Leader(leadership) = &mut self.role else { return };
        leadership.followers.retain(|id, _| peers.contains(id));
        for peer in peers {
            let new = || Follower { disk_id: 0, next_index, match_index: 0, round: 0 };
            leadership.followers.entry(peer).or_insert_with(new);
        }
    }

    /// Takes the next step of a membership change, if one is needed and none is in progress.
    pub(super) fn reconsider_members(&mut self) -> Result<(), DiskError> {
        // Before its first commit a new leader does not know who has joined or left, itself
        // included.
        if self.applied.last_included_term != self.state.current_term {
            return Ok(());
        }
        self.complete_member_requests();
        let Role::Leader(leadership) = &self.role else { return Ok(()) };
        if !self.applied.members.contains_key(&self.id) {
            // A removed leader steps down once its removal is committed (§4.2.2).
            self.stop_leading();
            return Ok(());
        }
        // One change at a time (§4.1).
        if self.uncommitted_members().is_some() {
            return Ok(());
        }
        let mut members = self.applied.members.clone();
        for request in &leadership.member_requests {
            // At least one voting member must remain.
            let may_leave =
                || members.iter().any(|(id, disk_id)| *id != request.id && disk_id.is_some());
            if request.joins {
                members.entry(request.id.clone()).or_insert(None);
            } else if may_leave() {
                members.remove(&request.id);
            }
            if members != self.applied.members {
                break;
            }
        }
        if members == self.applied.members {
            for (id, follower) in &leadership.followers {
                let Some(disk_id) = members.get_mut(id) else { continue };
                let has_log = follower.match_index >= self.applied.last_included_index;
                match disk_id {
                    // Its disk was replaced: it has forgotten what it promised.
                    Some(known) if follower.round > 0 && *known != follower.disk_id => {
                        *disk_id = None;
                    }
                    None if has_log => *disk_id = Some(follower.disk_id),
                    _ => continue,
                }
                break;
            }
        }
        if members == self.applied.members {
            return Ok(());
        }
        self.append(Command::Members(members))?;
        self.flush()
    }

    /// Answers the membership requests that are complete. As for a read, a majority must have
    /// confirmed that this server leads: a stale leader may not know of a server that has joined
    /// since, and would report that it has left.
    fn complete_member_requests(&mut self) {
        let members = &self.applied.members;
        let Role::Leader(leadership) = &mut self.role else { return };
        let (confirmed_round, _) = leadership.confirmed;
        let is_fulfilled = |request: &mut MemberRequest| {
            let disk_id = members.get(&request.id);
            let has_come_true = if request.joins {
                disk_id.is_some_and(Option::is_some)
            } else {
                disk_id.is_none()
            };
            has_come_true && request.round <= confirmed_round
        };
        for request in leadership.member_requests.extract_if(.., is_fulfilled) {
            // The requester may have given up.
            let _ = request.answer.send(Ok(Json::new(RawValue::NULL.to_owned())));
        }
    }
}
