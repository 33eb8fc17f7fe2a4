//! Executes the [episodes](crate::plan::episodes) of a plan, which take the adversary's place.
//!
//! Each step waits for counted work, so an episode fits any system's timeouts. The next one begins
//! as soon as the cluster serves again. Like the adversary, it issues ordinary faults, at most one
//! per nanosecond, so the run is recorded as a script.
//!
//! - `steps`: what an episode consists of; `watcher`: waits for its point.

mod steps;
mod watcher;

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Operation;
use glomers_node::{Random, Time};
use glomers_protocol::NodeId;
use glomers_world::internal::stalls::Search;
use glomers_world::{HAS_SUPERVISOR, World};

use self::steps::{Participants, Progress, Step, WRITES};
use self::watcher::{PointWatcher, is_within_limits};
use super::adversary::Order;
use super::adversary::traffic::Traffic;
use super::ambush::{LONGEST_STALL, MARGIN};
use super::fault::Fault;
use super::links::BadLinks;
use super::{FaultContext, InjectionId, REACTION_TIME};
use crate::plan::episodes::{Episode, Episodes, Outcome, Recovery, Strike};
use crate::plan::{Plan, PlannedHost};
use crate::workloads::generator::{Aim, Wanted};

/// The hosts get this many timeouts to serve again after an episode. Otherwise the faults end,
/// since the next restart might repair what the episode has broken.
const CALM_TIMEOUTS: u32 = 3;
/// The fraction of the attacked commands that run on a follower.
const ON_FOLLOWER: f64 = 1.0 / 3.0;

pub(super) struct EpisodeRunner {
    episodes: Episodes,
    /// One for each episode that has begun.
    pub(super) outcomes: Vec<Outcome>,
    hosts: Vec<PlannedHost>,
    nodes: Vec<NodeId>,
    has_tcp: bool,
    traffic: Rc<RefCell<Traffic>>,
    random: Random,
    watcher: PointWatcher,
    participants: Participants,
    steps: VecDeque<Step>,
    /// The orders of the current step that are left.
    orders: VecDeque<Order>,
    wait: Option<Wait>,
    /// When it acts next, unless the cluster makes progress before.
    pub(super) due: Time,
    /// The hosts that are away, by the fault that has removed them.
    away: Vec<(InjectionId, Vec<NodeId>)>,
    command: Option<(String, NodeId)>,
    endpoints: Vec<NodeId>,
    /// How many of them serve clients without faults. Followers may turn clients away.
    serving_count: usize,
    /// The index of the latest success in the history.
    last_index: u64,
    pub(super) is_finished: bool,
}

/// A step that waits for the cluster.
struct Wait {
    progress: Progress,
    since: Time,
    /// The hosts that have served a request.
    served: BTreeSet<NodeId>,
    missing_writes: u32,
}

impl EpisodeRunner {
    /// `None` if the plan has no episodes.
    pub(super) fn start(plan: &Plan, world: &mut World) -> Option<Self> {
        let endpoints = (HAS_SUPERVISOR && !plan.episodes.is_empty()).then(|| plan.endpoints())?;
        Some(Self {
            episodes: plan.episodes.clone(),
            outcomes: Vec::new(),
            hosts: plan.hosts(),
            nodes: plan.nodes.clone(),
            has_tcp: plan.has_tcp(),
            traffic: Traffic::watch(plan, world, Duration::MAX),
            random: Random::derive(plan.seed, "nemesis episodes"),
            watcher: PointWatcher::new(&plan.nodes, world),
            participants: Participants::default(),
            steps: [Step::Await(Progress::Service)].into(),
            orders: VecDeque::new(),
            wait: None,
            due: Time::ZERO + plan.nemesis_delay,
            away: Vec::new(),
            command: None,
            serving_count: endpoints.len(),
            endpoints,
            last_index: 0,
            is_finished: false,
        })
    }

    /// The next order, if one is due. A fault that it begins must get the id `next_id`.
    pub(super) fn next(
        &mut self,
        now: Time,
        next_id: InjectionId,
        context: &mut FaultContext<'_>,
    ) -> Option<Order> {
        self.traffic.borrow_mut().take_signals();
        if let Some(host) = self.watcher.poll(now, context.world) {
            self.observe_event(now, host);
        }
        let is_over = |(name, host): &mut (String, _)| !context.cluster.is_executing(host, name);
        if self.awaits(Progress::Command) && self.command.take_if(is_over).is_some() {
            (self.wait, self.due) = (None, now + REACTION_TIME);
        }
        while self.due <= now && !self.is_finished {
            if let Some(order) = self.orders.pop_front() {
                self.due = now + REACTION_TIME;
                return Some(order);
            }
            if let Some(wait) = self.wait.take() {
                self.time_out(&wait);
            } else if let Some(step) = self.steps.pop_front() {
                self.execute(step, now, next_id);
            } else {
                self.begin_episode();
            }
        }
        None
    }

    /// Records that a host has served an operation.
    pub(super) fn observe_success(&mut self, now: Time, host: &NodeId, operation: &Operation) {
        self.last_index = operation.index;
        let absent = self.endpoints.iter().filter(|it| self.is_away(it)).count();
        let is_away = self.is_away(host);
        let Some(wait) = self.wait.as_mut().filter(|_| !is_away) else { return };
        wait.served.insert(host.clone());
        let counts = match wait.progress {
            Progress::Service | Progress::Calm => wait.served.len() + absent >= self.serving_count,
            Progress::Writes(_) | Progress::Backlog(_) => true,
            Progress::Command => false,
        };
        if counts && operation.f != "read" {
            wait.missing_writes -= 1;
            self.due = self.due.max(now + self.episodes.timeout);
            if wait.missing_writes == 0 {
                (self.wait, self.due) = (None, now + REACTION_TIME);
            }
        }
    }

    /// The hosts that should stall before a call, and the search for it.
    pub(super) fn awaited_stalls(&self) -> Option<(&[NodeId], Search)> {
        self.watcher.search()
    }

    /// If it was waiting for this stall, how long after its start the strike is due.
    pub(super) fn observe_stall(&mut self, now: Time, host: &NodeId) -> Option<Duration> {
        self.watcher.search()?;
        let delay = if self.episode().has_stall { LONGEST_STALL } else { MARGIN };
        self.reach(host, now + delay);
        Some(delay)
    }

    /// The load that the current step needs.
    pub(super) fn aim(&self) -> Option<Aim> {
        self.wait.as_ref().filter(|wait| matches!(wait.progress, Progress::Backlog(_)))?;
        let present = self.participants.hosts.iter().find(|host| !self.is_away(host));
        let node = self.endpoints.iter().position(|it| Some(it) == present).unwrap_or(0);
        Some(Aim { node, wanted: Some(Wanted::Backlog) })
    }

    /// Since when it has been waiting between two episodes.
    pub(super) fn calm_since(&self) -> Option<Time> {
        Some(self.wait.as_ref().filter(|wait| wait.progress == Progress::Calm)?.since)
    }

    fn episode(&self) -> &Episode {
        &self.episodes.list[self.outcomes.len() - 1]
    }

    fn outcome(&mut self) -> &mut Outcome {
        self.outcomes.last_mut().expect("an episode has begun")
    }

    fn awaits(&self, progress: Progress) -> bool {
        self.wait.as_ref().is_some_and(|wait| wait.progress == progress)
    }

    fn is_away(&self, host: &NodeId) -> bool {
        self.away.iter().any(|(_, hosts)| hosts.contains(host))
    }

    fn accepts(&self, name: &NodeId, fault: &str) -> bool {
        self.hosts.iter().any(|host| host.name == *name && host.accepts(fault))
    }

    fn begin_episode(&mut self) {
        let Some(episode) = self.episodes.list.get(self.outcomes.len()) else {
            self.is_finished = true;
            return;
        };
        self.outcomes.push(Outcome { after_index: self.last_index, ..Outcome::default() });
        let has_role = |index: usize| self.hosts[index].role == episode.role;
        let leader = self.traffic.borrow().coordinator(has_role).0;
        let followers = (0..self.nodes.len()).filter(|it| has_role(*it) && *it != leader);
        let mut followers: Vec<NodeId> = followers.map(|it| self.nodes[it].clone()).collect();
        // The cluster file of a regression test may have changed.
        if followers.is_empty() {
            return;
        }
        self.random.shuffle(&mut followers);
        self.participants =
            Participants::new(&episode.recovery, self.nodes[leader].clone(), followers);
        if let (Recovery::Command(_), Some(strike)) = (&episode.recovery, episode.strike)
            && (strike == Strike::KillWithLeader || self.random.chance(ON_FOLLOWER))
        {
            self.participants.hosts.swap(0, 1);
        }
        self.steps = self.participants.steps_to_strike(episode).into();
    }

    fn execute(&mut self, step: Step, now: Time, next_id: InjectionId) {
        match step {
            Step::Remove(hosts) | Step::Kill(hosts) if hosts.is_empty() => {}
            Step::Remove(hosts) if self.accepts(&hosts[0], "partition") => {
                self.order(Fault::Cut(BadLinks::between(&hosts, &self.nodes)));
                // Otherwise TCP would deliver all that they have missed, and nothing would recover.
                self.reset(&hosts);
                self.away.push((next_id, hosts));
            }
            Step::Remove(hosts) | Step::Kill(hosts) => {
                self.order(Fault::Kill(hosts.clone()));
                self.away.push((next_id, hosts));
            }
            Step::Return(hosts) => {
                let ending = self.away.extract_if(.., |(_, away)| hosts.contains(&away[0]));
                self.orders.extend(ending.map(|(id, _)| Order::End(id)));
            }
            Step::Reset(host) => self.reset(&[host]),
            Step::Run(command, node) => {
                self.command = Some((command.clone(), node.clone()));
                self.order(Fault::Run { command, node });
            }
            Step::Watch(hosts) => self.watcher.begin(&self.episode().clone(), hosts, &self.nodes),
            Step::Await(Progress::Backlog(0)) => {}
            Step::Await(progress) => {
                let (missing_writes, timeouts) = match progress {
                    Progress::Writes(count) | Progress::Backlog(count) => (count, 1),
                    Progress::Service | Progress::Command => (WRITES / 2, 1),
                    Progress::Calm => (WRITES / 2, CALM_TIMEOUTS),
                };
                let served = BTreeSet::new();
                self.wait = Some(Wait { progress, since: now, served, missing_writes });
                self.due = now + self.episodes.timeout.saturating_mul(timeouts);
            }
            Step::Sleep(length) => self.due = now + length,
            Step::Strike => {
                let is_at_end = self.episode().point.is_none();
                let events = self.watcher.end();
                self.outcome().has_all_events = is_within_limits(&events);
                self.outcome().events = events;
                self.outcome().is_reached.get_or_insert(is_at_end);
                self.steps = self.participants.steps_from_strike(self.episode()).into();
            }
        }
    }

    fn order(&mut self, fault: Fault) {
        self.orders.push_back(Order::Begin(fault));
    }

    fn reset(&mut self, hosts: &[NodeId]) {
        if self.has_tcp && self.accepts(&hosts[0], "reset") {
            let peers = self.nodes.iter().filter(|it| !hosts.contains(it)).cloned().collect();
            self.order(Fault::Reset { nodes: hosts.to_vec(), peers: Some(peers) });
        }
    }

    fn time_out(&mut self, wait: &Wait) {
        if self.outcomes.is_empty() {
            self.serving_count = wait.served.len();
        }
        // The strike may have broken the cluster, which a takeover might repair.
        if !self.steps.contains(&Step::Strike) {
            self.steps.retain(|it| matches!(it, Step::Return(_) | Step::Await(Progress::Calm)));
        }
        self.is_finished = wait.progress == Progress::Calm;
    }

    /// Handles a point that is not a call. A stall holds the host's next change of a file.
    fn observe_event(&mut self, now: Time, host: NodeId) {
        let has_stall = self.episode().has_stall;
        self.reach(&host, now + if has_stall { LONGEST_STALL } else { REACTION_TIME });
        if has_stall {
            self.watcher.await_stall(host, Search::Changes { skip: 0 });
        }
    }

    /// Skips the rest of the recovery, because a host has reached the point.
    fn reach(&mut self, host: &NodeId, strike_at: Time) {
        self.watcher.end();
        self.participants.set_subject(host);
        self.outcome().is_reached = Some(true);
        (self.steps, self.wait, self.due) = ([Step::Strike].into(), None, strike_at);
    }
}
