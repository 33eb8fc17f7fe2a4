//! Delays a random fault until the moment at which it does the most harm.
//!
//! A sync or a reply takes a few milliseconds, and the code between two calls takes no time, so a
//! fault at a random time rarely or never hits one. Most kills therefore wait for a sync or a call,
//! and most resets and some pauses for a reply in flight. Faults also wait for a moment within an
//! operator command or a recovery.

use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_plan::script::Fault;
use glomers_protocol::NodeId;
use glomers_world::stalls::Search;
use glomers_world::{HAS_SUPERVISOR, World};

use super::watcher::{LONGEST_STALL, MARGIN, Moment, Watcher};
use super::{
    AIMED_AT_COMMANDS, FaultContext, Generated, OPERATOR, REACTION_TIME, kill, pause, reset,
};

/// How long a fault waits for its moment before it happens anyway.
const LONGEST_WAIT: Duration = Duration::from_secs(1);
/// The most replies that a fault lets pass. Otherwise it would always hit the first reply of an
/// exchange, such as a handshake, and never the last, such as that to a commit.
const MAX_SKIPPED: u64 = 32;
/// In a crash test, the fraction of kills that follow a long stall.
const AFTER_STALL: f64 = 0.4;

pub(super) struct Ambush {
    random: Random,
    pub(super) watcher: Watcher,
    waiting: Option<Generated>,
    is_crash_test: bool,
    /// Whether kills follow stalls between instructions.
    awaits_races: bool,
}

impl Ambush {
    /// The ambush for the random fault of this name, if it has one. The nodes must be programs
    /// under virtual time.
    pub(super) fn of(name: &str, plan: &Plan, world: &mut World) -> Option<Self> {
        let is_reset = name == reset::DEFINITION.name;
        let waits = is_reset
            || [kill::DEFINITION.name, pause::DEFINITION.name].contains(&name)
            || plan.has_fault(OPERATOR) && AIMED_AT_COMMANDS.contains(&name);
        waits.then(|| Self {
            random: world.random(&format!("nemesis {name} moment")),
            watcher: Watcher::of_replies(plan, world, is_reset),
            waiting: None,
            is_crash_test: plan.load.is_crash_test,
            awaits_races: plan.load.is_crash_test && plan.stalls_threads,
        })
    }

    /// Holds back a fault that is due, and returns the latest time for it. Returns the fault
    /// instead if it should happen now.
    pub(super) fn hold(
        &mut self,
        generated: Generated,
        now: Time,
        context: &FaultContext<'_>,
    ) -> Result<Time, Generated> {
        let has_synced = |node: &NodeId| {
            context.world.find(node).is_some_and(|host| context.world.sync_count(host) > 0)
        };
        let Watcher { replies_to_nodes, replies_to_clients, .. } = self.watcher;
        let moment = match (&generated.fault, self.random.below(4)) {
            (Fault::Kill(_), _) if self.awaits_races => {
                Moment::Stalled(Search::Instructions, LONGEST_STALL)
            }
            (Fault::Kill(_), _) if self.is_crash_test && self.random.chance(AFTER_STALL) => {
                let search = Search::Changes { skip: self.random.below(6) as u32 };
                Moment::Stalled(search, MARGIN + LONGEST_STALL.mul_f64(self.random.f64()))
            }
            (Fault::Kill(nodes), _)
                if HAS_SUPERVISOR
                    && self.random.chance(if nodes.iter().any(has_synced) { 0.3 } else { 0.6 }) =>
            {
                Moment::Stalled(Search::Effects, MARGIN)
            }
            (Fault::Kill(nodes), 1) if nodes.iter().any(has_synced) => Moment::Syncing,
            (Fault::Kill(nodes), 2..) if nodes.iter().any(has_synced) => Moment::Replied,
            (Fault::Pause(_), 2..) if replies_to_nodes > 0 => {
                let skip = self.choose_reply(replies_to_nodes, now);
                Moment::InFlight { is_to_client: false, includes_sent: false, skip }
            }
            (Fault::Reset { .. }, 1..) => {
                let is_to_client = replies_to_clients > 0
                    && (replies_to_nodes == 0 || self.random.chance(1.0 / 3.0));
                let count = if is_to_client { replies_to_clients } else { replies_to_nodes };
                Moment::InFlight {
                    is_to_client,
                    includes_sent: true,
                    skip: self.choose_reply(count, now),
                }
            }
            _ => return Err(generated),
        };
        self.wait(generated, Some(moment));
        Ok(now + LONGEST_WAIT)
    }

    /// Holds a fault for a moment within some work of its targets, which begins now. It takes about
    /// `length`, and may continue in the background for `aftermath`. Returns the longest wait.
    pub(super) fn hold_within(
        &mut self,
        generated: Generated,
        (length, aftermath): (Duration, Duration),
    ) -> Duration {
        let (whole, share) = (length + aftermath, self.random.f64());
        let (moment, wait) = match (&generated.fault, self.random.below(8)) {
            (Fault::Kill(_), 3..) if HAS_SUPERVISOR => {
                let bound = 4 << self.random.below(4);
                let search = Search::Changes { skip: self.random.below(bound) as u32 };
                let stall = if self.random.chance(AFTER_STALL / 2.0) { share } else { 0.0 };
                (Some(Moment::Stalled(search, MARGIN + LONGEST_STALL.mul_f64(stall))), whole)
            }
            (Fault::Kill(_), 2) => (Some(Moment::Syncing), whole),
            (_, choice) if choice % 2 == 0 => (None, length.mul_f64(share)),
            _ => (None, whole.mul_f64(share * share)),
        };
        self.wait(generated, moment);
        wait.max(REACTION_TIME)
    }

    /// Takes the held fault, if there is one.
    pub(super) fn release(&mut self) -> Option<Generated> {
        self.watcher.end();
        self.waiting.take()
    }

    /// Without a moment, the fault waits only for its time.
    fn wait(&mut self, generated: Generated, moment: Option<Moment>) {
        match (&generated.fault, moment) {
            (
                Fault::Kill(nodes) | Fault::Pause(nodes) | Fault::Reset { nodes, .. },
                Some(moment),
            ) => self.watcher.begin(nodes, moment),
            _ => self.watcher.end(),
        }
        self.waiting = Some(generated);
    }

    /// Chooses one of the replies that are expected in the first half of the wait, after `count`
    /// so far.
    fn choose_reply(&mut self, count: u64, now: Time) -> u64 {
        let waits = now.since(Time::ZERO).div_duration_f64(LONGEST_WAIT).max(1.0);
        let expected = (count as f64 / waits / 2.0) as u64;
        self.random.below(expected.clamp(1, MAX_SKIPPED))
    }
}
