//! The adversary: a fault that watches the traffic between nodes, and aims at the coordinator.
//!
//! Random faults rarely produce the interleavings that break consensus, and several at once mostly
//! keep the cluster down. The adversary instead attacks one leader after another, each just as the
//! previous one returns, so that a majority keeps committing while stale leaders keep reappearing.
//! It knows nothing about the protocol: `traffic` infers rounds and replies from the messages, or
//! from the times and sizes of writes to TCP connections.
//!
//! A run has one `tactic`. Most add `reactions` to the traffic, and two replace each attack by a
//! `combination` of moves.
//!
//! Each attack is an ordinary [`Fault`] (see `attack`), so the run is recorded as a script. The
//! adversary issues at most one order per nanosecond, which leaves that script no ties to resolve.

mod attack;
mod combination;
mod reactions;
mod tactic;
pub(super) mod traffic;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::CompactSort;
use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_plan::script::Fault;
use glomers_protocol::NodeId;
use glomers_workloads::generator::Aim;
use glomers_world::World;

pub use self::attack::FAULTS;
use self::attack::{Arsenal, Attack, Move};
use self::combination::{Combination, Cue, Setup};
use self::tactic::{Style, Tactic, skewed};
pub use self::tactic::{TACTICS, pin_tactic};
use self::traffic::Traffic;
use super::{Definition, FaultContext, InjectionId};

pub(crate) const DEFINITION: Definition = Definition {
    name: "adversary",
    doc: "attacks whichever node currently leads, with the timing that breaks consensus protocols",
    explanation: "\
The adversary watches who sends what to whom. The node that keeps sending requests to several peers
at once is the coordinator. The adversary isolates it, measures how long another node takes to step
in, and scales all further timing to that. It then attacks each new coordinator just as the previous
one returns, and backs off if no operation succeeds for a while.

Each seed has one tactic. `stale` pauses the isolated node, sets its clock back, hands it old
replies, or slows its links gradually. `rollback` lets a bare majority commit, and then restarts it
or hands it old requests. `race` holds a node's second step until a rival has taken its first one.
`interrupt` isolates a new leader in its first steps, `hold` delays a reply until the next round,
and `restart` kills a node right after it replies. The adversary kills only nodes that have synced a
file, unless you also name the fault `kill`. All attacks are recorded in faults.txt.

It finds stale reads, expired leases, votes that are forgotten or counted in the wrong term, and
committed entries that a new leader overwrites.",
    settings: &[&FAULTS, &TACTICS],
    build: None,
};

const TICK: Duration = Duration::from_nanos(1);
/// The failover time that is assumed until it is measured, or if no node ever takes over.
const DEFAULT_FAILOVER: Duration = Duration::from_millis(500);
const MIN_FAILOVER: Duration = Duration::from_millis(100);
/// How long the cluster gets to start, and a node to take over from the first coordinator.
const MAX_WAIT: Duration = Duration::from_secs(5);

// These are multiples of the failover time.
/// The mean interval between two attacks on the coordinator.
const PACE: f64 = 2.4;
/// The range of an attack's duration, unless the next attack ends it.
const ATTACK_LENGTH: (f64, f64) = (2.0, 8.0);
/// The range of a muted node's silence.
const SILENCE_LENGTH: (f64, f64) = (0.6, 8.0);
/// The range of the latency that an attack adds.
const DELAY: (f64, f64) = (0.4, 6.0);
/// A reply is held for at most this long.
const MAX_HOLD: f64 = 16.0;
/// After this long without a successful operation, the adversary backs off.
const MAX_STALL: f64 = 10.0;

/// What the adversary asks the nemesis to do.
pub(super) enum Order {
    Begin(Fault),
    End(InjectionId),
}

/// The adversary of one run.
pub(super) struct Adversary {
    nodes: Vec<NodeId>,
    traffic: Rc<RefCell<Traffic>>,
    random: Random,
    arsenal: Arsenal,
    style: Style,
    /// How long the cluster takes to replace its coordinator: the unit of all timing.
    failover: Duration,
    /// The limit of every wait, so that even a short run has several attacks.
    max_wait: Duration,
    phase: Phase,
    /// When the phase next acts by itself.
    phase_due: Time,
    /// Pending steps, in order of time.
    agenda: Vec<(Time, Step)>,
    /// The attacks in progress, oldest first.
    active: Vec<(InjectionId, Attack)>,
    /// The combination in progress. Its stages then replace the phases.
    combination: Option<Combination>,
    last_success: Time,
    not_before: Time,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Waits for the first successful operation.
    Starting,
    /// The first coordinator is isolated, until another node begins a round.
    Measuring {
        since: Time,
        coordinator: usize,
    },
    /// The first coordinator stays isolated until a client's write succeeds, because traffic on
    /// sockets often resembles a round without being one.
    Confirming {
        since: Time,
    },
    Attacking,
    /// All attacks have ended, until an operation succeeds again.
    BackingOff,
}

enum Step {
    Begin(Attack),
    End(InjectionId),
}

impl Adversary {
    /// Starts watching the messages, connections and datagrams of `world`.
    pub(super) fn start(plan: &Plan, world: &mut World) -> Self {
        let mut random = Random::derive(plan.seed, "nemesis adversary");
        let traffic = Traffic::watch(plan, world, DEFAULT_FAILOVER);
        let max_wait = MAX_WAIT.min(plan.time_limit.saturating_sub(plan.liveness) / 4).max(TICK);
        let first = Time::ZERO + plan.nemesis_delay;
        Self {
            nodes: plan.nodes.clone(),
            traffic,
            arsenal: Arsenal::new(plan, &mut random),
            style: Style::new(plan, &mut random),
            random,
            failover: DEFAULT_FAILOVER.min(max_wait),
            max_wait,
            phase: Phase::Starting,
            phase_due: first + max_wait,
            agenda: Vec::new(),
            active: Vec::new(),
            combination: None,
            last_success: Time::ZERO,
            not_before: first,
        }
    }

    /// When [`next`](Self::next) must be called.
    pub(super) fn due(&self) -> Time {
        if self.traffic.borrow().has_signals() {
            return Time::ZERO;
        }
        let step = self.agenda.first().map_or(Time::MAX, |(at, _)| *at);
        step.min(self.phase_due).max(self.not_before)
    }

    /// The next order, if one is due. A fault that it begins must get the id `next_id`.
    pub(super) fn next(
        &mut self,
        now: Time,
        next_id: InjectionId,
        context: &FaultContext<'_>,
    ) -> Option<Order> {
        let signals = self.traffic.borrow_mut().take_signals();
        for signal in signals {
            self.react(now, signal, context);
        }
        if now < self.not_before {
            return None;
        }
        // A stage can end only those moves that have begun.
        let is_busy = self.combination.is_some()
            && self.agenda.iter().any(|(_, step)| matches!(step, Step::Begin(_)));
        if self.phase_due <= now && !is_busy {
            self.advance(now, context);
        }
        while self.agenda.first().is_some_and(|(at, _)| *at <= now) {
            let order = match self.agenda.remove(0).1 {
                Step::Begin(attack) => self.begin(now, next_id, attack),
                Step::End(id) => self.end(id),
            };
            if order.is_some() {
                self.not_before = now + TICK;
                return order;
            }
        }
        None
    }

    /// Records that an operation has succeeded.
    pub(super) fn observe_success(&mut self, now: Time, is_write: bool) {
        self.last_success = now;
        if let Some(combination) = &mut self.combination {
            if is_write {
                combination.observe(now, Cue::Write);
            }
            self.phase_due = combination.due();
        } else if let Phase::Confirming { since } = self.phase {
            if is_write {
                self.set_failover(now.since(since));
                self.phase_due = now;
            }
        } else if matches!(self.phase, Phase::Starting | Phase::BackingOff) {
            self.phase_due = self.phase_due.min(now + self.failover);
        } else if is_write && self.style.has_interrupted() && self.victims().next().is_some() {
            // A longer absence would end with a snapshot, which repairs the victim's state.
            self.end_all(now + TICK, |_| true);
            self.phase_due = now + self.failover;
        }
    }

    /// Most operations should go to the node that was attacked last.
    pub(super) fn aim(&self) -> Option<Aim> {
        match &self.combination {
            Some(combination) => combination.aim(),
            None if self.style.tactic == Tactic::Race => None,
            None if matches!(self.phase, Phase::Confirming { .. }) => None,
            None => self.victims().next_back().map(|(_, it)| Aim { node: it.node, wanted: None }),
        }
    }

    fn victims(&self) -> impl DoubleEndedIterator<Item = &(InjectionId, Attack)> {
        self.active.iter().filter(|(_, attack)| attack.has_victim())
    }

    fn is_victim(&self, node: usize) -> bool {
        self.victims().any(|(_, attack)| attack.node == node)
    }

    /// Takes the phase's next step.
    fn advance(&mut self, now: Time, context: &FaultContext<'_>) {
        let has_stalled = now.since(self.last_success) > self.units(MAX_STALL);
        match self.phase {
            Phase::Starting => {
                let coordinator = self.attack_coordinator(now, self.max_wait, context);
                self.phase = Phase::Measuring { since: now, coordinator };
                self.phase_due = now + self.max_wait;
            }
            _ if self.combines() => self.advance_combination(now, context),
            Phase::Attacking if has_stalled => {
                self.end_all(now + TICK, |_| true);
                self.set_failover(self.failover.mul_f64(1.25));
                self.phase = Phase::BackingOff;
                self.phase_due = now + self.units(MAX_STALL);
            }
            _ => {
                if self.phase != Phase::Attacking {
                    (self.phase, self.last_success) = (Phase::Attacking, now);
                }
                let lasts = self.random_units(ATTACK_LENGTH);
                self.attack_coordinator(now, lasts, context);
                self.postpone_attack(now);
                if self.style.tactic == Tactic::Race && self.random.chance(0.2) {
                    self.reorder(now + TICK);
                }
            }
        }
    }

    fn combines(&self) -> bool {
        matches!(self.style.tactic, Tactic::Stale | Tactic::Rollback)
            && self.arsenal.allows(Move::Isolate)
            && self.nodes.len() > 1
    }

    /// Enters the next stage of the combination, or the first of a new one. New moves begin before
    /// old ones end, so that no message slips through in between.
    fn advance_combination(&mut self, now: Time, context: &FaultContext<'_>) {
        self.phase = Phase::Attacking;
        // Every round counts as novel, so that it has follow-ups.
        self.traffic.borrow_mut().forget_after(Duration::ZERO);
        let mut ending: Vec<Attack> = match &self.combination {
            Some(combination) => combination.ending(),
            None => self.active.iter().map(|(_, attack)| *attack).collect(),
        };
        let beginning = loop {
            if let Some(combination) = &mut self.combination
                && let Some(beginning) = combination.advance(now)
            {
                self.phase_due = combination.due().max(now + TICK);
                break beginning;
            }
            self.combination = Some(self.choose_combination(context));
        };
        beginning.into_iter().for_each(|attack| self.plan(now + TICK, Step::Begin(attack)));
        // Of two equal moves, the older one ends first.
        self.end_all(now + TICK, |attack| {
            ending.iter().position(|it| it == attack).map(|index| ending.remove(index)).is_some()
        });
    }

    fn choose_combination(&mut self, context: &FaultContext<'_>) -> Combination {
        let mut peers: Vec<usize> = (0..self.nodes.len()).collect();
        self.random.shuffle(&mut peers);
        // Other nodes than the coordinator may hold a lease too.
        let victim = match self.random.chance(0.2) {
            true => peers[0],
            false => self.traffic.borrow().coordinator(|node| !self.is_victim(node)).0,
        };
        peers.retain(|peer| *peer != victim);
        // The previous victim becomes a witness, because it gets rare messages to catch up.
        peers.compact_sort_by_key(|peer| !self.is_victim(*peer));
        let Self { failover, max_wait, .. } = *self;
        let may_congest = self.arsenal.allows(Move::DelayIncoming(failover));
        let setup = Setup { victim, peers, failover, max_wait, may_congest };
        let is_allowed = |attack: &Attack| self.arsenal.permits(attack, context);
        Combination::new(self.style.tactic, &setup, is_allowed, &mut self.random)
    }

    /// Reorders the messages between all nodes for a while.
    fn reorder(&mut self, at: Time) {
        let (action, lasts) = (Move::Reorder(self.random_units(DELAY)), self.units(MAX_HOLD));
        if self.arsenal.allows(action) {
            self.plan(at, Step::Begin(Attack { action, node: 0, peer: 0, lasts }));
        }
    }

    /// Plans an attack on the coordinator, and returns its index.
    fn attack_coordinator(
        &mut self,
        now: Time,
        lasts: Duration,
        context: &FaultContext<'_>,
    ) -> usize {
        let (node, peer) = self.traffic.borrow().coordinator(|node| !self.is_victim(node));
        let may_kill = self.arsenal.may_kill(node, context);
        let delay = self.random_units(DELAY);
        self.style.plan_interruptions(&mut self.random);
        let action = match self.phase {
            Phase::Starting => self.arsenal.isolation(may_kill, delay),
            _ if self.style.awaits_follow_ups() => self.arsenal.isolation(may_kill, delay),
            _ => self.arsenal.choose(may_kill, delay, &mut self.random),
        };
        if let Some(action) = action {
            self.plan(now + TICK, Step::Begin(Attack { action, node, peer, lasts }));
        }
        node
    }

    fn postpone_attack(&mut self, now: Time) {
        let pace = PACE * self.style.pace() * (0.5 + self.random.f64());
        self.phase_due = now + self.units(pace).max(TICK);
    }

    /// Begins an attack, and hands over to it from the oldest ones.
    fn begin(&mut self, now: Time, id: InjectionId, attack: Attack) -> Option<Order> {
        let is_alone = self.combination.is_none();
        if is_alone && self.active.iter().any(|(_, other)| attack.repeats(other)) {
            return None;
        }
        if is_alone && attack.has_victim() {
            let mut ids: Vec<InjectionId> = self.victims().map(|(id, _)| *id).collect();
            ids.truncate((ids.len() + 1).saturating_sub(self.style.max_victims));
            ids.into_iter().for_each(|id| self.plan(now, Step::End(id)));
            if self.phase == Phase::Attacking {
                self.postpone_attack(now);
            }
        }
        self.plan(now + attack.lasts, Step::End(id));
        self.active.push((id, attack));
        Some(Order::Begin(attack.fault(&self.nodes)))
    }

    fn end(&mut self, id: InjectionId) -> Option<Order> {
        let index = self.active.iter().position(|(active, _)| *active == id)?;
        self.active.remove(index);
        Some(Order::End(id))
    }

    /// Plans the end of the selected attacks, oldest first.
    fn end_all(&mut self, at: Time, mut is_selected: impl FnMut(&Attack) -> bool) {
        let selected = self.active.iter().filter(|(_, attack)| is_selected(attack));
        let ids: Vec<InjectionId> = selected.map(|(id, _)| *id).collect();
        ids.into_iter().for_each(|id| self.plan(at, Step::End(id)));
    }

    fn plan(&mut self, at: Time, step: Step) {
        let index = self.agenda.partition_point(|(planned, _)| *planned <= at);
        self.agenda.insert(index, (at, step));
    }

    fn set_failover(&mut self, failover: Duration) {
        self.failover = failover.max(MIN_FAILOVER).min(self.max_wait);
        self.traffic.borrow_mut().forget_after(self.units(self.style.memory));
    }

    fn units(&self, count: f64) -> Duration {
        self.failover.mul_f64(count)
    }

    fn random_units(&mut self, range: (f64, f64)) -> Duration {
        let count = skewed(&mut self.random, range);
        self.units(count)
    }
}
