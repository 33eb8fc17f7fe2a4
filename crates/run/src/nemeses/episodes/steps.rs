//! The steps of an episode, for given hosts.
//!
//! ```text
//!                 setup            phase      strike   takeover
//! subject   away  ##############              (kill)
//! spares    away          (###################)
//! partners  away                                       ########
//! ```
//!
//! In the takeover, the hosts that know least have to form the majority.

use std::time::Duration;

use glomers_plan::episodes::{Episode, Episodes, EventKind, Phase, Point, Strike};
use glomers_plan::script::{BadLinks, DiskFault, Fault};
use glomers_protocol::NodeId;

use crate::nemeses::stages::Wait;
use crate::nemeses::watcher::MARGIN;

/// Most waits last for this many successful writes. A few are in flight when they begin.
const WRITES: u64 = 8;
/// The hosts get this many timeouts to serve again after an episode. Otherwise the faults end,
/// since the next restart might repair what the episode has broken.
const CALM_TIMEOUTS: u32 = 3;
/// A leader gets this long to accept writes that it can't commit, or to step down.
const WITHOUT_MAJORITY: Duration = Duration::from_millis(300);
/// A killed subject is down for at least this long.
const DOWNTIME: Duration = Duration::from_millis(10);
/// A server may reply first, and do the work afterward.
const WORK_AFTER_REPLY: Duration = Duration::from_millis(200);
/// This outlasts the usual timeouts of elections and leases, and the periods of background work.
const LATE: Duration = Duration::from_secs(2);

/// The hosts of an episode.
#[derive(Debug, Clone, Default)]
pub(super) struct Participants {
    /// The subject, which is attacked; its partners, beginning with the leader; further hosts that
    /// these need for a majority; and the spares, which they don't need.
    pub(super) hosts: Vec<NodeId>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Step {
    /// Cuts hosts off and resets their connections, or kills them if they accept no partition.
    Remove(Vec<NodeId>),
    /// Only cuts them off.
    Cut(Vec<NodeId>),
    /// Cuts a host off from its peers and from the clients of a cluster file.
    Isolate(NodeId),
    Kill(Vec<NodeId>),
    Pause(Vec<NodeId>),
    /// Sends SIGTERM.
    Stop(NodeId),
    /// Ends any of the above for these hosts.
    Return(Vec<NodeId>),
    /// Begins a fault that takes no host away.
    Begin(Fault),
    /// Ends all those faults.
    Release,
    /// Loses what the host has in flight.
    Reset(NodeId),
    Run(String, NodeId),
    /// The clients invoke nothing until the point, so that all calls belong to the phase.
    Silence,
    /// Ends the silence without a strike.
    Resume,
    /// From now on, the episode's point on one of these hosts skips ahead to the strike.
    Watch(Vec<NodeId>),
    Await(Progress),
    Sleep(Duration),
    /// Continues with [`Participants::steps_from_strike`].
    Strike,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// A few writes succeed at the hosts that are present.
    Writes,
    /// This many do, at a high rate.
    Backlog(u32),
    /// The hosts that are present serve requests again.
    Service,
    /// The operator command or the shutdown ends, if there is one.
    Task,
    /// The subject's call fails.
    Failure,
    /// The idle minutes pass, or have cost too much work.
    Idle,
    /// All hosts serve requests again, and have time for the reads that show what is lost.
    Calm,
}

impl Step {
    /// How long it lasts. `timeout` is the longest time without progress.
    pub(super) fn wait(&self, timeout: Duration) -> Wait {
        let (cues, max) = match *self {
            Self::Sleep(length) => return Wait::fixed(length),
            Self::Await(Progress::Writes) => (WRITES, timeout),
            Self::Await(Progress::Backlog(count)) => (count.into(), timeout),
            Self::Await(Progress::Service) => (WRITES / 2, timeout),
            Self::Await(Progress::Calm) => (WRITES / 2, timeout.saturating_mul(CALM_TIMEOUTS)),
            Self::Await(Progress::Task) => (1, timeout),
            Self::Await(Progress::Failure) => (1, 2 * MARGIN),
            Self::Await(Progress::Idle) => (1, Episodes::IDLE),
            _ => return Wait::fixed(Duration::ZERO),
        };
        Wait { min: Duration::ZERO, cues, max }
    }

    /// The steps that let time pass at no cost. The timers that are due by then fire at the end.
    pub(super) fn skip(length: Duration, all: &[NodeId]) -> Vec<Self> {
        use Step::{Pause, Return, Sleep};
        vec![Pause(all.to_vec()), Sleep(length), Return(all.to_vec()), Sleep(LATE)]
    }

    /// The steps that lose a host's messages in flight, if it has no connection to reset.
    pub(super) fn brief_cut(host: NodeId) -> Vec<Self> {
        vec![Self::Cut(vec![host.clone()]), Self::Sleep(WITHOUT_MAJORITY), Self::Return(vec![host])]
    }
}

impl Participants {
    /// Orders the leader and the other `hosts`. In the phases that any host has, the subject is
    /// the leader if `prefers_leader`.
    pub(super) fn new(
        episode: &Episode,
        leader: NodeId,
        mut hosts: Vec<NodeId>,
        prefers_leader: bool,
    ) -> Self {
        hosts.retain(|_| !episode.is_alone);
        let position = match (&episode.phase, episode.strike) {
            (Phase::Failover, _) => hosts.len(),
            (phase, _) if phase.is_recovery() => 1,
            (_, Some(Strike::Depose)) => 0,
            (_, Some(Strike::KillWithLeader)) => 1,
            // The next entries queue up behind the stalled call of a follower.
            (Phase::Routine, Some(Strike::Fail)) if episode.has_stall => 1,
            (_, strike) => usize::from(strike.is_some() && !prefers_leader),
        };
        hosts.insert(position.min(hosts.len()), leader);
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
        let (subject, peers) = self.hosts.split_at(1);
        let count = peers.len() / 2;
        let partners = peers.get(..count.max(1)).unwrap_or_default();
        [subject, partners, &peers[peers.len() - count..]].map(<[_]>::to_vec)
    }

    /// The steps up to the strike.
    pub(super) fn steps_to_strike(&self, episode: &Episode) -> Vec<Step> {
        use Progress::{Backlog, Idle, Service, Task, Writes};
        use Step::{Await, Cut, Kill, Remove, Return, Run, Silence, Sleep, Stop, Watch};
        let [subject, partners, spares] = self.groups();
        let backlog = Await(Backlog(episode.backlog));
        let absent = if episode.has_bare_majority { spares.clone() } else { Vec::new() };
        let holds_old = episode.strike == Some(Strike::OldMessages);
        // Any other point is unambiguous, and more can go wrong while requests are in progress.
        let needs_silence = episode.strike.is_none() || episode.is_routine_change;
        let silence = [Silence, Sleep(WORK_AFTER_REPLY)].into_iter().filter(|_| needs_silence);
        let run = |name: &String, host: &NodeId| {
            [Run(name.clone(), host.clone()), Await(Task), Sleep(WORK_AFTER_REPLY)]
        };
        let mut steps = Vec::new();
        match &episode.phase {
            Phase::Routine => {
                // Every host makes the routine calls, and the leader would always be the first.
                let is_call = matches!(episode.point, Some(Point::Call(..)));
                let is_chosen = is_call || episode.strike == Some(Strike::Depose);
                let count = if is_chosen { 1 } else { self.hosts.len() - absent.len() };
                let watch = Watch(self.hosts[..count].to_vec());
                steps.extend([Remove(absent), watch, Await(Writes), Await(Writes)]);
            }
            Phase::Idle => {
                let watch = Watch(self.hosts.clone());
                steps.extend([Silence, Sleep(WORK_AFTER_REPLY), watch, Await(Idle)]);
            }
            Phase::Stop => {
                steps.extend(silence);
                steps.extend([Watch(subject.clone()), Stop(subject[0].clone()), Await(Task)]);
            }
            Phase::Command(name) => {
                // The leader still counts on them. `RejoinAfter` has the longer absence.
                steps.extend([backlog, Remove(absent)].into_iter().chain(silence));
                steps.push(Watch(subject.clone()));
                steps.extend(run(name, &subject[0]));
            }
            Phase::Failover => {
                let (others, old) = self.hosts.split_at(self.hosts.len() - spares.len().max(1));
                steps = match holds_old {
                    true => {
                        vec![hold(old, others, false), Sleep(WITHOUT_MAJORITY), Cut(old.into())]
                    }
                    false => vec![Remove(old.to_vec())],
                };
                steps.extend([Watch(others.to_vec()), Await(Writes)]);
            }
            // The subject then catches up with a new leader.
            Phase::Rejoin if holds_old => {
                steps.extend([hold(&partners, &subject, false), backlog, Await(Writes)]);
                steps.extend([Cut(partners), Watch(subject), Await(Service)]);
            }
            phase @ (Phase::Restart | Phase::Rejoin | Phase::RejoinAfter(_)) => {
                let outage = if *phase == Phase::Restart { Kill } else { Remove };
                let absence = if episode.is_alone { Sleep(DOWNTIME) } else { Await(Writes) };
                steps.extend([outage(subject.clone()), backlog, absence]);
                if let Phase::RejoinAfter(name) = phase {
                    steps.extend(run(name, &partners[0]));
                }
                if episode.has_bare_majority {
                    steps.extend([Remove(spares), Sleep(WITHOUT_MAJORITY)]);
                }
                steps.extend([Watch(subject.clone()), Return(subject), Await(Service)]);
            }
        }
        steps.push(Step::Strike);
        steps
    }

    /// The strike, any takeover, and the return of all hosts.
    pub(super) fn steps_from_strike(&self, episode: &Episode) -> Vec<Step> {
        use Progress::{Calm, Failure, Task, Writes};
        use Step::{Await, Begin, Cut, Kill, Release, Remove, Reset, Return, Sleep};
        let [subject, partners, spares] = self.groups();
        let (kill, reset) = (Kill(subject.clone()), Reset(subject[0].clone()));
        let takeover = [Return(subject.clone()), Return(spares.clone()), Await(Writes)];
        let then_takeover = |steps: &[Step]| [steps, &takeover].concat();
        let is_recovering = episode.phase.is_recovery() && !episode.is_alone;
        let mut steps = match episode.strike {
            None => Vec::new(),
            Some(Strike::Kill) if is_recovering => {
                then_takeover(&[kill, Return(spares), Await(Writes), Remove(partners)])
            }
            Some(Strike::Kill) => vec![kill, Sleep(DOWNTIME)],
            Some(Strike::KillWithLeader) => then_takeover(&[kill, Kill(partners), Sleep(DOWNTIME)]),
            // A correct server may refuse requests until the restart, so no step waits for writes.
            Some(Strike::Fail) => {
                let error = episode.point.as_ref().map_or(DiskFault::Change, Point::disk_fault);
                let error = Begin(Fault::Disk(error, subject));
                vec![
                    error,
                    Await(Failure),
                    Release,
                    Await(Task),
                    Sleep(LATE),
                    kill,
                    Sleep(DOWNTIME),
                ]
            }
            Some(Strike::LosePeer) if episode.phase == Phase::Failover => {
                then_takeover(&[Remove(partners)])
            }
            Some(Strike::LosePeer) => {
                let present = if episode.has_bare_majority { Vec::new() } else { spares };
                then_takeover(&[Remove(present), Await(Writes), Remove(partners)])
            }
            Some(Strike::Reset) if is_recovering => {
                then_takeover(&[reset, Await(Writes), Remove(partners)])
            }
            Some(Strike::Reset) => vec![reset, Await(Task)],
            Some(Strike::Delay) => {
                let holds = self.hosts[1..].chunks(1).map(|peer| match episode.event() {
                    EventKind::Request => hold(peer, &subject, true),
                    _ => hold(&subject, peer, true),
                });
                holds.chain([Sleep(LATE), Release, Await(Task)]).collect()
            }
            Some(Strike::Pause) => {
                vec![Begin(Fault::Pause(subject)), Sleep(LATE), Release, Await(Task)]
            }
            Some(Strike::Depose) => {
                let (cut, pause) = (Cut(subject.clone()), Begin(Fault::Pause(subject)));
                vec![Return(spares), cut, pause, Await(Writes), Release, Sleep(WITHOUT_MAJORITY)]
            }
            Some(Strike::OldMessages) => vec![Release, Await(Writes)],
        };
        steps.extend([Return(self.hosts.clone()), Await(Calm)]);
        steps
    }
}

fn hold(sources: &[NodeId], dests: &[NodeId], is_once: bool) -> Step {
    let mut links = BadLinks::default();
    links.add_all(sources, dests);
    Step::Begin(Fault::Hold { links, is_once })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use glomers_plan::numbered_nodes;

    use super::*;

    /// The hosts that are away during each wait for the clients.
    fn absences(count: usize, episode: &Episode) -> Vec<BTreeSet<NodeId>> {
        let mut hosts = numbered_nodes(count);
        let participants = Participants::new(episode, hosts.remove(0), hosts, true);
        let (mut away, mut absences, mut unreleased) = (BTreeSet::new(), Vec::new(), 0);
        for step in [participants.steps_to_strike(episode), participants.steps_from_strike(episode)]
            .concat()
        {
            match step {
                Step::Remove(hosts) | Step::Cut(hosts) | Step::Kill(hosts) => away.extend(hosts),
                Step::Return(hosts) => away.retain(|host| !hosts.contains(host)),
                Step::Begin(_) => unreleased += 1,
                Step::Release => unreleased = 0,
                Step::Await(Progress::Backlog(0)) => {}
                Step::Await(_) => absences.push(away.clone()),
                _ => {}
            }
        }
        assert_eq!(unreleased, 0, "{episode}");
        absences
    }

    #[test]
    fn every_wait_has_a_majority_and_all_hosts_return() {
        use Strike::{Kill, KillWithLeader, LosePeer, Reset};
        for phase in Phase::all(&["a".into()]) {
            for (count, strike) in (3..8).flat_map(|count| Strike::ALL.map(|it| (count, it))) {
                for has_bare_majority in [false, true] {
                    let plain = Episode::observing("", phase.clone());
                    let episode = Episode { strike: Some(strike), has_bare_majority, ..plain };
                    let absences = absences(count, &episode);
                    assert!(absences.iter().all(|it| 2 * it.len() < count), "{count}: {episode}");
                    let [.., takeover, end] = &absences[..] else { panic!("{episode}") };
                    assert!(end.is_empty(), "{count}: {episode}");
                    if phase.is_recovery()
                        && [Kill, KillWithLeader, LosePeer, Reset].contains(&strike)
                    {
                        let lacks_old_leader = takeover.contains(&NodeId::from("n0"));
                        assert_eq!(
                            lacks_old_leader,
                            phase != Phase::Failover,
                            "{count}: {episode}"
                        );
                    }
                }
            }
        }
    }

    #[test]
    fn clients_pause_in_a_command_only_if_their_requests_could_cause_the_point() {
        for is_routine_change in [false, true] {
            let episode = Episode {
                point: Some(Point::Call("write(db)".into(), 0)),
                strike: Some(Strike::Kill),
                is_routine_change,
                ..Episode::observing("", Phase::Command("compact".into()))
            };
            let steps = Participants { hosts: numbered_nodes(3) }.steps_to_strike(&episode);
            assert_eq!(steps.contains(&Step::Silence), is_routine_change);
        }
    }

    #[test]
    fn no_step_waits_for_a_single_host_while_it_is_down() {
        for phase in Phase::all(&["a".into()]).filter(|phase| !phase.needs_peers()) {
            for strike in [Strike::Kill, Strike::Fail, Strike::Reset, Strike::Pause].map(Some) {
                let plain = Episode::observing("", phase.clone());
                let episode = Episode { strike, is_alone: true, ..plain };
                assert!(absences(1, &episode).iter().all(BTreeSet::is_empty), "{episode}");
            }
        }
    }
}
