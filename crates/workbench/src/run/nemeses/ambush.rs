//! Delays a random fault until the moment at which it does the most harm.
//!
//! A sync or a reply takes a few milliseconds, and the code between two calls takes no time, so a
//! fault at a random time rarely or never hits one. Most kills therefore wait for a sync or a call,
//! and most resets and some pauses for a reply in flight. Faults also wait for a moment within an
//! operator command or a recovery.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_protocol::{Header, NodeId, RawValue};
use glomers_world::internal::stalls::Search;
use glomers_world::{ConnectionEvent, DatagramEvent, HAS_SUPERVISOR, MessageEnd, Side, World};

use super::fault::Fault;
use super::{
    AIMED_AT_COMMANDS, FaultContext, Generated, OPERATOR, REACTION_TIME, kill, pause, reset,
};
use crate::plan::{Behavior, Plan};

/// How long a fault waits for its moment before it happens anyway.
const LONGEST_WAIT: Duration = Duration::from_secs(1);
/// The most replies that a fault lets pass. Otherwise it would always hit the first reply of an
/// exchange, such as a handshake, and never the last, such as that to a commit.
const MAX_SKIPPED: u64 = 32;
/// In a crash test, the fraction of kills that follow a long stall, and its greatest length. That
/// outlasts the period of a background commit, while the other threads keep replying.
const AFTER_STALL: f64 = 0.4;
pub(super) const LONGEST_STALL: Duration = Duration::from_millis(400);
/// A recorded statement begins up to this long before its stall, and a kill follows at least this
/// long after. Both then still fit if a shrink makes the request arrive a little earlier or later.
pub(super) const MARGIN: Duration = Duration::from_millis(1);

pub(super) struct Ambush {
    random: Random,
    /// The replies that were sent since the last check.
    replies: Rc<RefCell<Vec<Reply>>>,
    /// How many replies the nodes and the clients were sent so far.
    to_nodes: u64,
    to_clients: u64,
    waiting: Option<(Generated, Moment)>,
    /// Whether a kill may wait for a call.
    awaits_calls: bool,
    is_crash_test: bool,
    /// Whether kills follow stalls between instructions.
    awaits_races: bool,
}

/// A message with `in_reply_to`, a write by the side that accepted a connection, or anything that
/// is sent to a client.
struct Reply {
    src: NodeId,
    dest: NodeId,
    is_to_client: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Moment {
    /// A target has a sync in progress.
    Syncing,
    /// A target has a sync in progress, and has just replied to a client.
    Replied,
    /// A thread of a target has been stalled for this long, at a site that this search chose.
    BeforeCall(Search, Duration),
    /// A reply to a client or to a node is in flight, after `skip` others that the fault would hit.
    InFlight { is_to_client: bool, skip: u64 },
    /// The moment has come, or depends only on the time.
    Arrived,
}

impl Ambush {
    /// The ambush for the random fault of this name, if it has one. The nodes must be programs
    /// under virtual time.
    pub(super) fn of(name: &str, plan: &Plan, world: &mut World) -> Option<Self> {
        let is_reset = name == reset::DEFINITION.name;
        let waits = if plan.has_fault(OPERATOR) && AIMED_AT_COMMANDS.contains(&name) {
            true
        } else if name == kill::DEFINITION.name {
            plan.machine_model().is_private()
        } else {
            plan.has(Behavior::AIMED_RESETS_AND_PAUSES)
                && (is_reset || name == pause::DEFINITION.name)
        };
        waits.then(|| Self {
            random: world.random(&format!("nemesis {name} moment")),
            replies: watch_replies(plan, world, is_reset),
            to_nodes: 0,
            to_clients: 0,
            waiting: None,
            awaits_calls: HAS_SUPERVISOR && plan.has(Behavior::KILLS_AT_CALLS),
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
        let moment = match (&generated.fault, self.random.below(4)) {
            (Fault::Kill(_), _) if self.awaits_races => {
                Moment::BeforeCall(Search::Instructions, LONGEST_STALL)
            }
            (Fault::Kill(_), _) if self.is_crash_test && self.random.chance(AFTER_STALL) => {
                let search = Search::Changes { skip: self.random.below(6) as u32 };
                Moment::BeforeCall(search, MARGIN + LONGEST_STALL.mul_f64(self.random.f64()))
            }
            (Fault::Kill(nodes), _)
                if self.awaits_calls
                    && self.random.chance(if nodes.iter().any(has_synced) { 0.3 } else { 0.6 }) =>
            {
                Moment::BeforeCall(Search::Effects, MARGIN)
            }
            (Fault::Kill(nodes), 1) if nodes.iter().any(has_synced) => Moment::Syncing,
            (Fault::Kill(nodes), 2..) if nodes.iter().any(has_synced) => Moment::Replied,
            (Fault::Pause(_), 2..) if self.to_nodes > 0 => self.in_flight(false, now),
            (Fault::Reset { .. }, 1..) => {
                let is_to_client =
                    self.to_clients > 0 && (self.to_nodes == 0 || self.random.chance(1.0 / 3.0));
                self.in_flight(is_to_client, now)
            }
            _ => return Err(generated),
        };
        self.waiting = Some((generated, moment));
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
            (Fault::Kill(_), 3..) if self.awaits_calls => {
                let bound = 4 << self.random.below(4);
                let search = Search::Changes { skip: self.random.below(bound) as u32 };
                let stall = if self.random.chance(AFTER_STALL / 2.0) { share } else { 0.0 };
                (Moment::BeforeCall(search, MARGIN + LONGEST_STALL.mul_f64(stall)), whole)
            }
            (Fault::Kill(_), 2) => (Moment::Syncing, whole),
            (_, choice) if choice % 2 == 0 => (Moment::Arrived, length.mul_f64(share)),
            _ => (Moment::Arrived, whole.mul_f64(share * share)),
        };
        self.waiting = Some((generated, moment));
        wait.max(REACTION_TIME)
    }

    /// Whether the moment for the held fault has just come. Call it after each event.
    pub(super) fn observe(&mut self, world: &World) -> bool {
        let replies = self.replies.take();
        for reply in &replies {
            *if reply.is_to_client { &mut self.to_clients } else { &mut self.to_nodes } += 1;
        }
        let Some((Generated { fault, .. }, moment)) = &mut self.waiting else { return false };
        let is_syncing =
            |node: &NodeId| world.find(node).is_some_and(|host| world.pending_syncs(host) > 0);
        let mut hit = replies.iter().filter(|reply| reply.is_hit_by(fault));
        let has_come = match moment {
            Moment::Syncing => {
                matches!(&*fault, Fault::Kill(nodes) if nodes.iter().any(is_syncing))
            }
            Moment::Replied => hit.any(|reply| reply.is_to_client && is_syncing(&reply.src)),
            Moment::InFlight { is_to_client, skip } => {
                let count = hit.filter(|it| it.is_to_client == *is_to_client).count() as u64;
                let has_come = count > *skip;
                *skip = skip.saturating_sub(count);
                has_come
            }
            Moment::BeforeCall(..) | Moment::Arrived => false,
        };
        if has_come {
            *moment = Moment::Arrived;
        }
        has_come
    }

    /// The nodes whose kill waits until one of them stalls before a call, and the search for it.
    pub(super) fn awaited_stalls(&self) -> Option<(&[NodeId], Search)> {
        match &self.waiting {
            Some((Generated { fault: Fault::Kill(nodes), .. }, Moment::BeforeCall(search, _))) => {
                Some((nodes, *search))
            }
            _ => None,
        }
    }

    /// If the held fault was waiting for such a stall, how long after its start the fault is due.
    pub(super) fn observe_stall(&mut self) -> Option<Duration> {
        let (_, moment) = self.waiting.as_mut()?;
        let Moment::BeforeCall(_, delay) = *moment else { return None };
        *moment = Moment::Arrived;
        Some(delay)
    }

    /// Takes the held fault, if there is one.
    pub(super) fn release(&mut self) -> Option<Generated> {
        self.waiting.take().map(|(generated, _)| generated)
    }

    /// Chooses one of the replies that are expected in the first half of the wait.
    fn in_flight(&mut self, is_to_client: bool, now: Time) -> Moment {
        let count = if is_to_client { self.to_clients } else { self.to_nodes };
        let waits = now.since(Time::ZERO).div_duration_f64(LONGEST_WAIT).max(1.0);
        let expected = (count as f64 / waits / 2.0) as u64;
        Moment::InFlight { is_to_client, skip: self.random.below(expected.clamp(1, MAX_SKIPPED)) }
    }
}

impl Reply {
    /// Whether the fault kills its sender, pauses its receiver or resets its connection.
    fn is_hit_by(&self, fault: &Fault) -> bool {
        match fault {
            Fault::Kill(nodes) => nodes.contains(&self.src),
            Fault::Pause(nodes) => nodes.contains(&self.dest),
            Fault::Reset { nodes, .. } => nodes.contains(&self.src) || nodes.contains(&self.dest),
            _ => false,
        }
    }
}

/// Collects the replies that are sent from now on.
fn watch_replies(plan: &Plan, world: &mut World, is_tcp_only: bool) -> Rc<RefCell<Vec<Reply>>> {
    let replies: Rc<RefCell<Vec<Reply>>> = Rc::default();
    let drivers: Vec<NodeId> =
        plan.hosts().into_iter().filter(|it| it.kind.is_driver()).map(|it| it.name).collect();
    let collector = || {
        let (replies, drivers) = (Rc::clone(&replies), drivers.clone());
        move |src: &NodeId, dest: &NodeId, is_reply: bool| {
            let is_to_client = dest.is_client() || drivers.contains(dest);
            if is_reply || is_to_client {
                replies.borrow_mut().push(Reply {
                    src: src.clone(),
                    dest: dest.clone(),
                    is_to_client,
                });
            }
        }
    };
    let collect = collector();
    world.watch_connections(move |_, connection, event| {
        if let ConnectionEvent::Sent { from, .. } = *event {
            collect(connection.host(from), connection.host(from.peer()), from == Side::Acceptor);
        }
    });
    if is_tcp_only {
        return replies;
    }
    let collect = collector();
    world.watch(move |event| {
        if event.end == MessageEnd::Sent && (event.dest.is_client() || is_reply(event.body)) {
            collect(event.src, event.dest, true);
        }
    });
    let collect = collector();
    world.watch_datagrams(move |_, datagram, event| {
        if *event == DatagramEvent::Sent {
            collect(&datagram.src, &datagram.dest, false);
        }
    });
    replies
}

fn is_reply(body: &str) -> bool {
    serde_json::from_str::<&RawValue>(body)
        .is_ok_and(|body| Header::parse(body).is_ok_and(|header| header.in_reply_to.is_some()))
}

#[cfg(test)]
mod tests {
    use glomers_check::Value;
    use glomers_world::{ClockKind, Journal};

    use super::*;

    #[test]
    fn a_pause_counts_only_the_replies_to_its_nodes() {
        let plan = Plan::new("echo", 0);
        let mut world = World::new(plan.world_options(ClockKind::Virtual), Journal::hash_only());
        let mut ambush = Ambush::of("pause", &plan, &mut world).expect("pauses wait");
        let pause = Generated { fault: Fault::Pause(vec!["n1".into()]), request: Value::Nil };
        ambush.waiting = Some((pause, Moment::InFlight { is_to_client: false, skip: 1 }));
        let replies = [("n2", "n1"), ("n1", "n2"), ("n1", "c1"), ("lin-kv", "n1"), ("n2", "n1")];
        let is_due = replies.map(|(src, dest)| {
            ambush.replies.borrow_mut().push(Reply {
                src: src.into(),
                dest: dest.into(),
                is_to_client: dest == "c1",
            });
            ambush.observe(&world)
        });
        assert_eq!(is_due, [false, false, false, true, false]);
    }
}
