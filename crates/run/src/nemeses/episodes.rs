//! Executes the [episodes](glomers_plan::episodes) of a plan, which take the adversary's place.
//!
//! An episode consists of `steps`, and the next one begins as soon as the cluster serves again.
//! Like the adversary, it issues ordinary faults, at most one per nanosecond, so the run is
//! recorded as a script. The `absences` follow the last episode, any that has left the cluster
//! unable to serve without a host, and any after which a host keeps refusing its clients.

mod absences;
mod steps;

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Operation;
use glomers_node::{Random, Time};
use glomers_plan::cluster_file::varied::Rollout;
use glomers_plan::episodes::{Episode, Episodes, Outcome, Phase, Point};
use glomers_plan::script::{BadLinks, Fault};
use glomers_plan::{Plan, PlannedHost};
use glomers_protocol::NodeId;
use glomers_workloads::generator::{Aim, Wanted};
use glomers_world::stalls::Search;
use glomers_world::{HAS_SUPERVISOR, World};

use self::absences::Absences;
use self::steps::{Participants, Progress, Step};
use super::adversary::Order;
use super::adversary::traffic::Traffic;
use super::stages::Stages;
use super::watcher::{LONGEST_STALL, MARGIN, Moment, Watcher};
use super::{FaultContext, InjectionId, REACTION_TIME};

/// The fraction of the episodes that attack the leader, if any host would do.
const ON_LEADER: f64 = 2.0 / 3.0;
/// Heartbeats make idle minutes cost as much as many seeds. After this much work, which takes
/// about a second, all hosts are paused for the rest. A server that counts ticks may therefore take
/// no snapshot in them.
const IDLE_WORK: u64 = 25_000;

pub(super) struct EpisodeRunner {
    episodes: Episodes,
    /// One for each episode that has begun.
    pub(super) outcomes: Vec<Outcome>,
    hosts: Vec<PlannedHost>,
    nodes: Vec<NodeId>,
    has_tcp: bool,
    traffic: Rc<RefCell<Traffic>>,
    random: Random,
    pub(super) watcher: Watcher,
    participants: Participants,
    absences: Option<Absences>,
    /// Whether a round of absences follows the current episode.
    needs_absences: bool,
    /// Whether a host has not served again after an episode, so that no further one begins.
    has_refusing_host: bool,
    steps: Stages<Step>,
    start: StepStart,
    /// The hosts that have served a request during the current step.
    served: BTreeSet<NodeId>,
    /// The hosts whose latest request has timed out.
    silent: BTreeSet<NodeId>,
    /// When it last made progress, and the longest time without any.
    progress_at: Time,
    longest_pause: Duration,
    /// The orders of the current step that are left.
    orders: VecDeque<Order>,
    not_before: Time,
    /// The active faults, each with the hosts that it keeps away.
    active: Vec<(InjectionId, Vec<NodeId>)>,
    command: Option<(String, NodeId)>,
    rollout: Rollout,
    is_silent: bool,
    endpoints: Vec<NodeId>,
    /// How many of them serve clients without faults. Followers may turn clients away.
    serving_count: usize,
    /// The index of the latest success in the history.
    last_index: u64,
    pub(super) is_finished: bool,
}

/// The time and the counters at the start of a step.
#[derive(Default)]
struct StepStart {
    at: Time,
    work: u64,
    disk_hits: u64,
}

impl EpisodeRunner {
    /// `None` if the plan has no episodes.
    pub(super) fn start(plan: &Plan, world: &mut World) -> Option<Self> {
        let endpoints = (HAS_SUPERVISOR && !plan.episodes.is_empty()).then(|| plan.endpoints())?;
        let mut runner = Self {
            episodes: plan.episodes.clone(),
            outcomes: Vec::new(),
            hosts: plan.hosts(),
            nodes: plan.nodes.clone(),
            has_tcp: plan.has_tcp(),
            traffic: Traffic::watch(plan, world, Duration::MAX),
            random: Random::derive(plan.seed, "nemesis episodes"),
            watcher: Watcher::of_points(plan, world),
            participants: Participants::default(),
            absences: (plan.redundancy.applies_to(&plan.nodes))
                .then(|| Absences::new(plan.redundancy.clone())),
            needs_absences: false,
            has_refusing_host: false,
            steps: Stages::new([]),
            start: StepStart::default(),
            served: BTreeSet::new(),
            silent: BTreeSet::new(),
            progress_at: Time::ZERO,
            longest_pause: Duration::ZERO,
            orders: VecDeque::new(),
            not_before: Time::ZERO + plan.nemesis_delay,
            active: Vec::new(),
            command: None,
            rollout: Rollout::of(plan),
            is_silent: false,
            serving_count: endpoints.len(),
            endpoints,
            last_index: 0,
            is_finished: false,
        };
        runner.prepend(vec![Step::Await(Progress::Service)]);
        Some(runner)
    }

    /// When it acts next, unless the cluster makes progress before.
    pub(super) fn due(&self) -> Time {
        self.steps.due().max(self.not_before)
    }

    /// The next order, if one is due. A fault that it begins must get the id `next_id`.
    pub(super) fn next(
        &mut self,
        now: Time,
        next_id: InjectionId,
        context: &mut FaultContext<'_>,
    ) -> Option<Order> {
        self.traffic.borrow_mut().take_signals();
        if let Some(host) = self.watcher.poll(context.world) {
            self.observe_point(now, &host);
        }
        if let Some(outcome) = self.outcomes.last_mut() {
            outcome.add_events(now.since(Time::ZERO), self.watcher.census.drain(..));
        }
        loop {
            self.observe_hosts(now, context);
            if now < self.due() || self.is_finished {
                return None;
            }
            if let Some(order) = self.orders.pop_front() {
                self.not_before = now + REACTION_TIME;
                return Some(order);
            }
            self.time_out();
            if self.steps.remaining.is_empty() && !self.is_finished {
                self.continue_absences();
            }
            self.served.clear();
            (self.progress_at, self.longest_pause) = (now, Duration::ZERO);
            let (work, disk_hits) = (context.world.work(), self.disk_hits(context));
            self.start = StepStart { at: now, work, disk_hits };
            match self.steps.advance(now).cloned() {
                Some(step) => self.execute(step, next_id),
                None => self.begin_episode(),
            }
        }
    }

    /// Records that a host has served an operation.
    pub(super) fn observe_success(&mut self, now: Time, host: &NodeId, operation: &Operation) {
        self.last_index = operation.index;
        let Some(progress) = self.awaited().filter(|_| !self.is_away(host)) else { return };
        self.served.insert(host.clone());
        let absent = self.endpoints.iter().filter(|it| self.is_away(it)).count();
        let counts = match progress {
            Progress::Service | Progress::Calm => self.served.len() + absent >= self.serving_count,
            Progress::Writes | Progress::Backlog(_) => true,
            Progress::Task | Progress::Failure | Progress::Idle => false,
        };
        if counts && operation.f != "read" {
            self.count_cue(now);
        }
    }

    /// Records whether a host has answered its latest request, even if only with an error.
    pub(super) fn observe_response(&mut self, host: &NodeId, has_answered: bool) {
        if has_answered {
            self.silent.remove(host);
        } else {
            self.silent.insert(host.clone());
        }
    }

    /// If it was waiting for this stall, how long after its start the strike is due.
    pub(super) fn observe_stall(&mut self, now: Time, host: &NodeId) -> Option<Duration> {
        self.watcher.observe_stall().inspect(|&delay| self.reach(host, now + delay))
    }

    /// The load that the current step needs.
    pub(super) fn aim(&self) -> Option<Aim> {
        let wanted = match self.awaited() {
            _ if self.is_silent => Wanted::Nothing,
            // Until the hosts serve again, a high rate would only add failed operations.
            Some(Progress::Backlog(_)) if !self.served.is_empty() => Wanted::Backlog,
            _ => return None,
        };
        let present = self.participants.hosts.iter().find(|host| !self.is_away(host));
        let node = self.endpoints.iter().position(|it| Some(it) == present).unwrap_or(0);
        Some(Aim { node, wanted: Some(wanted) })
    }

    /// Since when it has been waiting between two episodes.
    pub(super) fn calm_since(&self) -> Option<Time> {
        (self.awaited() == Some(Progress::Calm)).then_some(self.start.at)
    }

    fn episode(&self) -> &Episode {
        &self.episodes.list[self.outcomes.len() - 1]
    }

    fn outcome(&mut self) -> &mut Outcome {
        self.outcomes.last_mut().expect("an episode has begun")
    }

    fn awaited(&self) -> Option<Progress> {
        let Some(Step::Await(progress)) = self.steps.current else { return None };
        self.steps.lacks_cues().then_some(progress)
    }

    fn is_away(&self, host: &NodeId) -> bool {
        self.active.iter().any(|(_, hosts)| hosts.contains(host))
    }

    fn accepts(&self, name: &NodeId, fault: &str) -> bool {
        self.hosts.iter().any(|host| host.name == *name && host.accepts(fault))
    }

    fn disk_hits(&self, context: &FaultContext<'_>) -> u64 {
        (0..self.nodes.len()).map(|node| context.cluster.disk_hits(node)).sum()
    }

    /// Makes these steps the next ones.
    fn prepend(&mut self, steps: Vec<Step>) {
        for step in steps.into_iter().rev() {
            let wait = step.wait(self.episodes.timeout);
            self.steps.remaining.push_front((step, wait));
        }
    }

    fn count_cue(&mut self, now: Time) {
        self.longest_pause = self.longest_pause.max(now.since(self.progress_at));
        self.progress_at = now;
        self.steps.count_cue(now);
        self.steps.extend(now + self.episodes.timeout);
        self.not_before = now + REACTION_TIME;
    }

    /// Adds the next steps of the absences, if any are due before the next episode.
    fn continue_absences(&mut self) {
        let has_served = self.awaited().is_none();
        let Some(absences) = &mut self.absences else { return };
        if std::mem::take(&mut self.needs_absences) {
            absences.plan_round();
        }
        if let (Some(host), Some(outcome)) = (absences.current(), self.outcomes.last_mut())
            && has_served
        {
            outcome.absences.push((host.clone(), self.longest_pause));
        }

        let steps = absences.next(has_served);
        self.is_finished = steps.is_empty() && absences.has_failed;
        self.prepend(steps);
    }

    fn begin_episode(&mut self) {
        let may_continue = !self.is_finished && !self.has_refusing_host;
        let next = self.episodes.list.get(self.outcomes.len()).filter(|_| may_continue);
        let Some(episode) = next else {
            self.is_finished = true;
            return;
        };
        self.steps = Stages::new([]);
        self.outcomes.push(Outcome { after_index: self.last_index, ..Outcome::default() });
        self.needs_absences = self.outcomes.len() == self.episodes.list.len();
        if let Some((host, value)) = &episode.change {
            // A shrink may have dropped the episodes that made this change a supported one.
            if self.rollout.change(host, value).is_ok() {
                self.participants = Participants { hosts: vec![host.clone()] };
                self.prepend(vec![
                    Step::Stop(host.clone()),
                    Step::Await(Progress::Task),
                    Step::Strike,
                ]);
            }
            return;
        }
        let has_role = |index: usize| self.hosts[index].role == episode.role;
        let leader = self.traffic.borrow().coordinator(has_role).0;
        let followers = (0..self.nodes.len()).filter(|it| has_role(*it) && *it != leader);
        let mut followers: Vec<NodeId> = followers.map(|it| self.nodes[it].clone()).collect();
        // The cluster file of a regression test may have changed.
        if !has_role(leader) || followers.is_empty() && episode.phase.needs_peers() {
            return;
        }
        self.random.shuffle(&mut followers);
        let (leader, prefers_leader) = (self.nodes[leader].clone(), self.random.chance(ON_LEADER));
        self.participants = Participants::new(episode, leader, followers, prefers_leader);
        (self.command, self.watcher.includes_clients) = (None, episode.is_alone);
        self.prepend(self.participants.steps_to_strike(episode));
    }

    fn execute(&mut self, step: Step, id: InjectionId) {
        let cut = |hosts: &[NodeId]| Fault::Cut(BadLinks::between(hosts, &self.nodes));
        match step {
            Step::Remove(hosts) | Step::Kill(hosts) | Step::Cut(hosts) if hosts.is_empty() => {}
            Step::Remove(hosts) if self.accepts(&hosts[0], "partition") => {
                // Otherwise TCP would deliver all that they have missed, and nothing would recover.
                let reset = self.reset(&hosts);
                self.begin(id, cut(&hosts), hosts);
                self.orders.extend(reset);
            }
            Step::Remove(hosts) | Step::Kill(hosts) => {
                self.begin(id, Fault::Kill(hosts.clone()), hosts);
            }
            Step::Cut(hosts) => self.begin(id, cut(&hosts), hosts),
            Step::Isolate(host) => {
                let others = self.hosts.iter().filter(|it| it.accepts("partition"));
                let others = Vec::from_iter(others.map(|it| it.name.clone()));
                let hosts = vec![host];
                self.begin(id, Fault::Cut(BadLinks::between(&hosts, &others)), hosts);
            }
            Step::Pause(hosts) => self.begin(id, Fault::Pause(hosts.clone()), hosts),
            Step::Stop(host) => {
                let change = self.episode().change.clone().map(|(_, value)| value);
                self.begin(id, Fault::Deploy(vec![host.clone()], change), vec![host]);
            }
            Step::Return(hosts) => self.end(|away| away.iter().any(|it| hosts.contains(it))),
            Step::Begin(fault) => self.begin(id, fault, Vec::new()),
            Step::Release => self.end(<[_]>::is_empty),
            Step::Reset(host) => match self.reset(std::slice::from_ref(&host)) {
                Some(reset) => self.orders.push_back(reset),
                None => self.prepend(Step::brief_cut(host)),
            },
            Step::Run(command, node) => {
                self.command = Some((command.clone(), node.clone()));
                self.orders.push_back(Order::Begin(Fault::Run { command, node }));
            }
            Step::Silence => self.is_silent = true,
            Step::Resume => self.is_silent = false,
            Step::Watch(hosts) => {
                if let Some(moment) = moment_of(self.episode()) {
                    self.watcher.begin(&hosts, moment);
                }
            }
            Step::Await(_) | Step::Sleep(_) => {}
            Step::Strike => {
                self.watcher.end();
                self.is_silent = false;
                let is_at_end = self.episode().point.is_none();
                self.outcome().is_reached.get_or_insert(is_at_end);
                self.prepend(self.participants.steps_from_strike(self.episode()));
            }
        }
    }

    fn begin(&mut self, id: InjectionId, fault: Fault, away: Vec<NodeId>) {
        self.orders.push_back(Order::Begin(fault));
        self.active.push((id, away));
    }

    /// Ends faults, which are selected by the hosts that they keep away.
    fn end(&mut self, is_selected: impl Fn(&[NodeId]) -> bool) {
        let ending = self.active.extract_if(.., |(_, away)| is_selected(away));
        self.orders.extend(ending.map(|(id, _)| Order::End(id)));
    }

    /// Resets the connections of these hosts, if that is allowed. Replicas keep their clients.
    fn reset(&self, hosts: &[NodeId]) -> Option<Order> {
        let peers = self.nodes.iter().filter(|it| !hosts.contains(it)).cloned();
        let peers = (!self.episode().is_alone).then(|| peers.collect());
        (self.has_tcp && self.accepts(&hosts[0], "reset"))
            .then(|| Order::Begin(Fault::Reset { nodes: hosts.to_vec(), peers }))
    }

    /// Notices the kinds of progress that no client sees.
    fn observe_hosts(&mut self, now: Time, context: &FaultContext<'_>) {
        let FaultContext { world, cluster } = context;
        match self.awaited() {
            Some(Progress::Task)
                if self.command.iter().all(|(name, host)| !cluster.is_executing(host, name))
                    && !cluster.is_terminating(world, &self.participants.hosts[0]) =>
            {
                // The host has restarted, and its next events belong to the start.
                if self.episode().phase == Phase::Stop {
                    self.watcher.end();
                }
            }
            Some(Progress::Failure) if self.disk_hits(context) > self.start.disk_hits => {}
            Some(Progress::Idle)
                if world.work() > self.start.work + IDLE_WORK
                    && self.nodes.iter().all(|node| self.accepts(node, "pause")) =>
            {
                self.prepend(Step::skip(self.steps.due().since(now), &self.nodes));
            }
            _ => return,
        }
        self.count_cue(now);
    }

    /// Handles the end of a step, if that has waited in vain.
    fn time_out(&mut self) {
        let has_struck = self.outcomes.last().is_some_and(|it| it.is_reached.is_some());
        let is_absence = self.absences.as_ref().is_some_and(|it| it.current().is_some());
        match self.awaited() {
            Some(Progress::Service) if self.outcomes.is_empty() => {
                self.serving_count = self.served.len();
            }
            // Writes fail even with all hosts present, as with a client whose timeout is too short
            // for the latency. An absence would prove nothing.
            Some(Progress::Service) if is_absence => {
                self.is_finished = true;
                self.steps.remaining.clear();
            }
            // The strike may have broken the cluster, which a takeover might repair.
            Some(Progress::Writes) if has_struck && !is_absence => {
                self.needs_absences = true;
                let is_end = |it: &Step| {
                    matches!(it, Step::Release | Step::Return(_) | Step::Await(Progress::Calm))
                };
                self.steps.remaining.retain(|(step, _)| is_end(step));
            }
            Some(Progress::Failure) => self.outcome().is_reached = Some(false),
            // A follower may refuse its clients, and only the absences show whether it replicates.
            // A silent host gets none, because a change of the leader might end its hang.
            Some(Progress::Calm)
                if self.absences.is_some()
                    && !self.has_refusing_host
                    && !self.served.is_empty()
                    && self.silent.is_empty() =>
            {
                self.serving_count = self.served.len();
                self.has_refusing_host = true;
                self.needs_absences = true;
            }
            Some(Progress::Calm) => self.is_finished = true,
            _ => {}
        }
    }

    /// Handles a point that is not a call. A stall holds the host's next change of a file.
    fn observe_point(&mut self, now: Time, host: &NodeId) {
        let has_stall = self.episode().has_stall;
        self.reach(host, now + if has_stall { LONGEST_STALL } else { REACTION_TIME });
        if has_stall {
            let moment = Moment::Stalled(Search::Changes { skip: 0 }, LONGEST_STALL);
            self.watcher.begin(std::slice::from_ref(host), moment);
        }
    }

    /// Skips the rest of the phase, because a host has reached the point.
    fn reach(&mut self, host: &NodeId, strike_at: Time) {
        self.participants.set_subject(host);
        self.outcome().is_reached = Some(true);
        (self.steps, self.not_before) = (Stages::new([]), strike_at);
        self.is_silent &= !self.episode().has_stall;
        self.prepend(vec![Step::Strike]);
    }
}

/// `None` if the strike follows the phase.
fn moment_of(episode: &Episode) -> Option<Moment> {
    let delay = if episode.has_stall { LONGEST_STALL } else { MARGIN };
    match &episode.point {
        Some(Point::Call(call, skip)) => Some(Moment::Stalled(Search::call(call, *skip), delay)),
        Some(point) => Some(Moment::Reached(point.clone())),
        None => episode.strike.is_none().then_some(Moment::Census),
    }
}
