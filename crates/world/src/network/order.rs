//! Decides the order in which messages between nodes and services arrive. No other module does.
//!
//! A [`DeliveryOrder`] sets the delay of each message. It samples a latency when the message is
//! sent, takes one from a list of [`LinkDelay`]s, or leaves the delay open. In the last case a
//! [`Scheduler`] looks at all messages in flight after each change, and picks the next to arrive.
//! In every case the resulting delays are recorded as a list, which reproduces the same order.

mod given;
mod open;
mod pct;
mod pos;

use std::time::Duration;

use glomers_node::{NodeId, Random, Time};

use self::given::GivenDelays;
pub use self::given::LinkDelay;
use self::open::{Open, OpenOrder};
use self::pct::Pct;
use self::pos::Pos;
use super::{Arrival, Latency, Network, Route, Trace};
use crate::ids::{HostIndex, HostRole};
use crate::schedule::Due;

/// The delay of a message that nothing holds back. Not zero, so that two nodes that answer each
/// other forever don't stop the clock.
const STEP: Duration = Duration::from_micros(10);

/// The time that a TCP segment takes even without latency. It takes up to twice as long, at random.
pub(crate) const MIN_SEGMENT_LATENCY: Duration = Duration::from_micros(100);

/// The delay recorded for a message that is still in flight when the run ends.
const UNTIL_THE_END: Duration = Duration::from_secs(3600);
/// The maximum number of recorded delays. A run with more messages can't be replayed from its
/// delays.
const MAX_RECORDED: usize = 20_000;

/// How the delay of each message between nodes and services is chosen.
#[derive(Debug, Default)]
pub enum DeliveryOrder {
    /// Sampled from the latency distribution, independently for each message.
    #[default]
    Drawn,
    /// Taken from a list: a message gets the delay of the last entry for its link that began before
    /// it was sent. Without such an entry the delay is minimal.
    Given(Vec<LinkDelay>),
    /// A scheduler, which may hold back a message within these bounds.
    Scheduled(Box<dyn Scheduler>, DelayBounds),
}

/// The bounds of a delay that a scheduler chooses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DelayBounds {
    /// The delay of a message that is picked at once.
    pub least: Duration,
    /// The delay after which a message arrives even if it was not picked.
    pub most: Duration,
}

/// A message in flight whose delay is not yet decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Waiting {
    /// The message's number: the lower was sent first.
    pub message: u64,
    /// The sender.
    pub src: HostIndex,
    /// The host to which it was sent.
    pub dest: HostIndex,
    /// The role of that host.
    pub dest_role: HostRole,
}

/// Picks the message that arrives next.
pub trait Scheduler: std::fmt::Debug {
    /// Returns the index in `waiting` of the next message to arrive. `waiting` is in sending order
    /// and never empty. `None` lets time pass until a message is sent or one reaches its maximum
    /// delay.
    ///
    /// Called again after each event in which a message arrived or was sent.
    fn next(&mut self, waiting: &[Waiting]) -> Option<usize>;

    /// Whether it also decides about messages from and to clients. Most should not: latency there
    /// hides anomalies.
    fn includes_clients(&self) -> bool {
        false
    }
}

impl DeliveryOrder {
    /// Priority scheduling that delays few messages, but those for a long time. Burckhardt,
    /// Kothari, Musuvathi and Nagarakatte, "A Randomized Scheduler with Probabilistic Guarantees of
    /// Finding Bugs" (ASPLOS 2010), with links in place of threads.
    ///
    /// A message takes up to twice the mean latency.
    pub fn pct(seed: u64, latency: Latency) -> Self {
        Self::Scheduled(Box::new(Pct::new(Random::derive(seed, "pct"))), DelayBounds::of(latency))
    }

    /// Each message has a random priority, which changes when another message overtakes it to the
    /// same host. Yuan, Yang and Gu, "Partial Order Aware Concurrency Sampling" (CAV 2018).
    ///
    /// A message takes up to twice the mean latency.
    pub fn pos(seed: u64, latency: Latency) -> Self {
        Self::Scheduled(Box::new(Pos::new(Random::derive(seed, "pos"))), DelayBounds::of(latency))
    }
}

impl DelayBounds {
    /// The bounds of a uniform latency with this mean. Even without latency, hosts notice messages
    /// at different times.
    fn of(latency: Latency) -> Self {
        const WITHOUT_LATENCY: Duration = Duration::from_micros(100);
        // The cast saturates.
        let twice_the_mean = Duration::from_nanos((latency.mean_ms * 2e6) as u64);
        Self { least: STEP, most: twice_the_mean.max(WITHOUT_LATENCY) }
    }
}

/// The active delivery order, and the delays that it has produced.
#[derive(Debug, Default)]
pub(super) struct ActiveOrder {
    kind: Kind,
    began: Time,
    /// The delays of messages, in the order in which they were sent.
    delays: Vec<LinkDelay>,
    /// The number of messages, recorded or not.
    count: usize,
}

#[derive(Debug, Default)]
enum Kind {
    #[default]
    Drawn,
    Given(GivenDelays),
    Open(OpenOrder),
}

/// A message's delay, as far as it is decided at sending. Rules may add to it.
#[derive(Debug, Clone, Copy)]
pub(super) enum Transit {
    /// This long, plus the time that the receiver takes to notice it.
    For(Duration),
    /// For exactly this long.
    Exactly(Duration),
    /// Until it is picked.
    Open,
}

impl ActiveOrder {
    /// Records a delay, and returns the index of the record.
    fn record(&mut self, now: Time, src: &NodeId, dest: &NodeId, delay: Duration) -> usize {
        if self.count < MAX_RECORDED {
            let (src, dest) = (src.clone(), dest.clone());
            self.delays.push(LinkDelay { at: now.since(self.began), src, dest, delay });
        }
        self.count += 1;
        self.count - 1
    }
}

impl Transit {
    pub(super) fn latency(self) -> Duration {
        match self {
            Self::For(latency) | Self::Exactly(latency) => latency,
            Self::Open => Duration::ZERO,
        }
    }
}

impl Network {
    /// Replaces the delivery order. Messages already in flight keep their arrival times.
    pub(crate) fn set_order(&mut self, now: Time, order: DeliveryOrder) {
        let kind = match order {
            DeliveryOrder::Drawn => Kind::Drawn,
            DeliveryOrder::Given(delays) => Kind::Given(GivenDelays::new(delays)),
            DeliveryOrder::Scheduled(scheduler, bounds) => {
                Kind::Open(OpenOrder::new(scheduler, bounds, self.arrivals.order()))
            }
        };
        self.order = ActiveOrder { kind, began: now, ..ActiveOrder::default() };
    }

    /// The delay of each message between nodes and services since the order was set; `None` if
    /// there were too many to record.
    pub(crate) fn take_delays(&mut self) -> Option<Vec<LinkDelay>> {
        let delays = std::mem::take(&mut self.order.delays);
        (self.order.count <= MAX_RECORDED).then_some(delays)
    }

    /// Lets the scheduler, if any, pick the next message. Call this before asking what is due.
    pub(crate) fn settle(&mut self, now: Time) {
        if let Kind::Open(order) = &mut self.order.kind {
            order.settle(now);
        }
    }

    /// When the next message that the scheduler controls is due.
    pub(super) fn next_open(&self) -> Option<Due> {
        match &self.order.kind {
            Kind::Open(order) => order.next_due(),
            Kind::Drawn | Kind::Given(_) => None,
        }
    }

    /// Takes the slot of the message that is due next.
    pub(super) fn pop(&mut self, now: Time) -> Option<u32> {
        let (open, planned) = (self.next_open(), self.arrivals.next_due());
        if let Kind::Open(order) = &mut self.order.kind
            && open.is_some_and(|open| planned.is_none_or(|planned| open < planned))
        {
            let Open { slot, sent_at, record, .. } = order.take()?;
            if let Some(entry) = self.order.delays.get_mut(record) {
                entry.delay = now.since(sent_at);
            }
            return Some(slot);
        }
        self.arrivals.pop().map(|(_, slot)| slot)
    }

    /// The delay of a message sent now.
    pub(super) fn transit(&mut self, now: Time, src: HostIndex, dest: HostIndex) -> Transit {
        let is_between_servers = self.is_between_servers(src, dest);
        match &mut self.order.kind {
            Kind::Open(order) if is_between_servers || order.includes_clients() => Transit::Open,
            Kind::Given(delays) => {
                let (src, dest) = (&self.endpoints.get(src).id, &self.endpoints.get(dest).id);
                match delays.next(now.since(self.order.began), src, dest) {
                    Some(delay) => Transit::Exactly(delay),
                    None if is_between_servers => Transit::Exactly(STEP),
                    None => Transit::For(Duration::ZERO),
                }
            }
            Kind::Drawn if is_between_servers => {
                Transit::For(self.options.latency.sample(&mut self.latency_random))
            }
            Kind::Drawn | Kind::Open(_) => Transit::For(Duration::ZERO),
        }
    }

    /// The latency of a TCP segment sent now. A scheduler does not control segments.
    pub(super) fn segment_latency(&mut self, now: Time, route: Route<'_>) -> Duration {
        if route.src == route.dest {
            return MIN_SEGMENT_LATENCY;
        }
        let sample = |random: &mut Random| {
            let base = MIN_SEGMENT_LATENCY.mul_f64(1.0 + random.f64());
            base.saturating_add(self.options.latency.sample(random))
        };
        if !route.is_between_nodes {
            return sample(&mut self.client_random);
        }
        let latency = match &mut self.order.kind {
            Kind::Given(delays) => {
                let given = delays.next(now.since(self.order.began), route.src, route.dest);
                given.unwrap_or_default().max(MIN_SEGMENT_LATENCY)
            }
            Kind::Drawn | Kind::Open(_) => sample(&mut self.latency_random),
        };
        self.order.record(now, route.src, route.dest, latency);
        latency
    }

    /// Puts a message in flight. `held_up` is the delay that rules add.
    pub(super) fn start(
        &mut self,
        now: Time,
        transit: Transit,
        held_up: Duration,
        arrival: Arrival,
        body: &str,
        trace: &mut impl Trace,
    ) {
        // Always consume the random number, so that this message's delay doesn't affect when other
        // messages are noticed.
        let noticed_after = self.random_scheduling_delay(arrival.dest);
        let (src, dest) = (arrival.src, arrival.dest);
        let delay = match (transit, &self.order.kind) {
            (Transit::Open, Kind::Open(_)) if held_up.is_zero() => {
                return self.leave_open(now, arrival, body, trace);
            }
            // It must not overtake earlier messages on its connection.
            (Transit::Open, Kind::Open(order)) if arrival.connection.is_some() => order.longest(),
            (Transit::Open, _) => Duration::ZERO,
            (Transit::For(latency), _) => latency + noticed_after,
            (Transit::Exactly(latency), _) => latency,
        };
        let earliest = now + held_up + delay;
        let due = self.keep_order(&arrival, earliest);
        self.plan_for(now, due, arrival, body, trace);
        if !self.options.arrives_at_once && self.is_between_servers(src, dest) {
            self.record(now, src, dest, delay + due.since(earliest));
        }
    }

    /// Puts a message in flight and leaves its delay to the scheduler.
    fn leave_open(&mut self, now: Time, arrival: Arrival, body: &str, trace: &mut impl Trace) {
        let Arrival { number, src, dest, connection, .. } = arrival;
        let Some(slot) = self.keep(now, arrival, body, trace) else { return };
        let record = self.record(now, src, dest, UNTIL_THE_END);
        let waiting =
            Waiting { message: number, src, dest, dest_role: self.endpoints.get(dest).role };
        if let Kind::Open(order) = &mut self.order.kind {
            order.add(
                waiting,
                Open { slot, sent_at: now, record, keeps_order: connection.is_some() },
            );
        }
    }

    /// Records a message's delay, and returns the index of the record.
    fn record(&mut self, now: Time, src: HostIndex, dest: HostIndex, delay: Duration) -> usize {
        self.order.record(now, &self.endpoints.get(src).id, &self.endpoints.get(dest).id, delay)
    }

    fn is_between_servers(&self, src: HostIndex, dest: HostIndex) -> bool {
        [src, dest].iter().all(|host| self.endpoints.get(*host).role != HostRole::Client)
    }
}

#[cfg(test)]
mod tests;
