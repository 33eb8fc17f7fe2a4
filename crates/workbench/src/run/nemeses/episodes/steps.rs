//! The steps of an episode, for given hosts.
//!
//! ```text
//!                 setup            recovery   strike   takeover
//! subject   away  ##############              (kill)
//! spares    away          (###################)
//! partners  away                                       ########
//! ```
//!
//! In the takeover, the hosts that know least have to form the majority.

use std::time::Duration;

use glomers_protocol::NodeId;

use crate::plan::episodes::{Episode, Recovery, Strike};

/// A phase lasts for this many successful writes. A few are in flight when it begins.
pub(super) const WRITES: u32 = 8;
/// A leader gets this long to accept writes that it can't commit, or to step down.
const WITHOUT_MAJORITY: Duration = Duration::from_millis(300);
/// A killed subject is down for at least this long.
const DOWNTIME: Duration = Duration::from_millis(10);
/// A server may reply to a command first, and do the work afterward.
const WORK_AFTER_REPLY: Duration = Duration::from_millis(200);

/// The hosts of an episode.
#[derive(Debug, Clone, Default)]
pub(super) struct Participants {
    /// The subject, which recovers; its partners, beginning with the leader; further hosts that
    /// these need for a majority; and the spares, which they don't need.
    pub(super) hosts: Vec<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// Cuts hosts off, or kills them if they accept no partition.
    Remove(Vec<NodeId>),
    Kill(Vec<NodeId>),
    /// Ends the removal or the kill of these hosts.
    Return(Vec<NodeId>),
    Reset(NodeId),
    Run(String, NodeId),
    /// From now on, the episode's point on one of these hosts skips ahead to the strike.
    Watch(Vec<NodeId>),
    Await(Progress),
    Sleep(Duration),
    /// Continues with [`Participants::steps_from_strike`].
    Strike,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// This many writes succeed at the hosts that are present.
    Writes(u32),
    /// The same, at a high rate.
    Backlog(u32),
    /// The hosts that are present serve requests again.
    Service,
    /// The operator command ends.
    Command,
    /// All hosts serve requests again, and have time for the reads that show what is lost.
    Calm,
}

impl Participants {
    /// Orders the leader and the other `hosts`, of which there is at least one.
    pub(super) fn new(recovery: &Recovery, leader: NodeId, mut hosts: Vec<NodeId>) -> Self {
        let position = match recovery {
            Recovery::Failover => hosts.len(),
            Recovery::Command(_) => 0,
            _ => 1,
        };
        hosts.insert(position, leader);
        Self { hosts }
    }

    /// Makes the host that has reached the point the subject.
    pub(super) fn set_subject(&mut self, subject: &NodeId) {
        if let Some(index) = self.hosts.iter().position(|host| host == subject) {
            self.hosts.swap(0, index);
        }
    }

    /// The subject, the partners and the spares. There are as many partners as spares can replace.
    fn groups(&self) -> [Vec<NodeId>; 3] {
        let (hosts, count) = (&self.hosts, (self.hosts.len() - 1) / 2);
        [&hosts[..1], &hosts[1..=count.max(1)], &hosts[hosts.len() - count..]].map(<[_]>::to_vec)
    }

    /// The steps up to the strike.
    pub(super) fn steps_to_strike(&self, episode: &Episode) -> Vec<Step> {
        use Step::{Await, Kill, Remove, Return, Run, Sleep, Watch};
        let [subject, partners, spares] = self.groups();
        let writes = || Await(Progress::Writes(WRITES));
        let backlog = Await(Progress::Backlog(episode.backlog));
        let run = |name: &String, host: &NodeId| {
            [Run(name.clone(), host.clone()), Await(Progress::Command), Sleep(WORK_AFTER_REPLY)]
        };
        let mut steps = Vec::new();
        match &episode.recovery {
            Recovery::Routine => steps.extend([Watch(self.hosts.clone()), writes(), writes()]),
            Recovery::Failover => {
                let (others, old) = self.hosts.split_at(self.hosts.len() - spares.len().max(1));
                steps.extend([Remove(old.to_vec()), Watch(others.to_vec()), writes()]);
            }
            Recovery::Command(name) => {
                steps.push(backlog);
                // The leader still counts on them. `RejoinAfter` has the longer absence.
                steps.extend(episode.has_bare_majority.then_some(Remove(spares)));
                steps.push(Watch(subject.clone()));
                steps.extend(run(name, &subject[0]));
            }
            recovery @ (Recovery::Restart | Recovery::Rejoin | Recovery::RejoinAfter(_)) => {
                let outage = if *recovery == Recovery::Restart { Kill } else { Remove };
                steps.extend([outage(subject.clone()), backlog, writes()]);
                if let Recovery::RejoinAfter(name) = recovery {
                    steps.extend(run(name, &partners[0]));
                }
                if episode.has_bare_majority {
                    steps.extend([Remove(spares), Sleep(WITHOUT_MAJORITY)]);
                }
                steps.extend([Watch(subject.clone()), Return(subject), Await(Progress::Service)]);
            }
        }
        steps.push(Step::Strike);
        steps
    }

    /// The strike, the takeover, and the return of all hosts.
    pub(super) fn steps_from_strike(&self, episode: &Episode) -> Vec<Step> {
        use Step::{Await, Kill, Remove, Reset, Return, Sleep};
        let [subject, partners, spares] = self.groups();
        let writes = || Await(Progress::Writes(WRITES));
        let mut steps = match episode.strike {
            None => Vec::new(),
            Some(Strike::Kill) => {
                vec![Kill(subject.clone()), Return(spares.clone()), writes(), Remove(partners)]
            }
            Some(Strike::KillWithLeader) => {
                vec![Kill(subject.clone()), Kill(partners), Sleep(DOWNTIME)]
            }
            Some(Strike::LosePeer) if episode.recovery == Recovery::Failover => {
                vec![Remove(partners)]
            }
            Some(Strike::LosePeer) if episode.has_bare_majority => vec![writes(), Remove(partners)],
            Some(Strike::LosePeer) => vec![Remove(spares.clone()), writes(), Remove(partners)],
            Some(Strike::Reset) => vec![Reset(subject[0].clone()), writes(), Remove(partners)],
        };
        if episode.strike.is_some() {
            steps.extend([Return(subject), Return(spares), writes()]);
        }
        steps.extend([Return(self.hosts.clone()), Await(Progress::Calm)]);
        steps
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::plan::numbered_nodes;

    /// The hosts that are away during each wait.
    fn absences(count: usize, episode: &Episode) -> Vec<BTreeSet<NodeId>> {
        let mut hosts = numbered_nodes(count);
        let participants = Participants::new(&episode.recovery, hosts.remove(0), hosts);
        let (mut away, mut absences) = (BTreeSet::new(), Vec::new());
        for step in [participants.steps_to_strike(episode), participants.steps_from_strike(episode)]
            .concat()
        {
            match step {
                Step::Remove(hosts) | Step::Kill(hosts) => away.extend(hosts),
                Step::Return(hosts) => away.retain(|host| !hosts.contains(host)),
                Step::Await(_) => absences.push(away.clone()),
                _ => {}
            }
        }
        absences
    }

    #[test]
    fn every_wait_has_a_majority_and_all_hosts_return() {
        use Recovery::{Command, Failover, Rejoin, RejoinAfter, Restart};
        let strikes = [Strike::Kill, Strike::KillWithLeader, Strike::LosePeer, Strike::Reset];
        for recovery in [Rejoin, Restart, Failover, Command("a".into()), RejoinAfter("a".into())] {
            for (count, strike) in (3..8).flat_map(|count| strikes.map(|it| (count, Some(it)))) {
                for has_bare_majority in [false, true] {
                    let plain = Episode::observing("", recovery.clone());
                    let episode = Episode { strike, has_bare_majority, ..plain };
                    let absences = absences(count, &episode);
                    assert!(absences.iter().all(|it| 2 * it.len() < count), "{count}: {episode}");
                    let [.., takeover, end] = &absences[..] else { panic!("{episode}") };
                    assert!(end.is_empty(), "{count}: {episode}");
                    let is_return = !matches!(recovery, Failover | Command(_));
                    assert_eq!(
                        takeover.contains(&NodeId::from("n0")),
                        is_return,
                        "{count}: {episode}"
                    );
                }
            }
        }
    }
}
