//! Late: single messages between nodes and services take far longer than the others.
//!
//! Each late message is a fault of its own, so a shrink can remove all but the one that matters. A
//! statement must begin before its message is sent. So a random message only chooses the link, and
//! the fault delays the next one on it.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Value;
use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_plan::script::{Fault, NthMessage, Start, Statement};
use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;
use glomers_world::{MessageEnd, MessageEvent, World, services};

use super::{Definition, FaultContext, Nemesis, REACTION_TIME, Step};

pub(crate) const DEFINITION: Definition = Definition {
    name: "late",
    doc: "delays single messages between nodes, and to or from built-in services",
    explanation: "\
A few messages arrive far later than the others. Each of them is recorded as a fault of its own, so
`glomers shrink` finds the one that matters. `--nemesis-interval` does not apply, and the traffic of
sockets is not affected.

It finds timeouts that nothing catches, retries of requests that have succeeded, and reads that
overtake an unfinished write.",
    settings: &[&PROBABILITY, &DELAY],
    build: None,
};

const PROBABILITY: Setting = Setting {
    name: "nemesis-late-probability",
    doc: "The probability that a message is late",
    default: "0.02",
    kind: SettingKind::Fraction,
};

const DELAY: Setting = Setting {
    name: "nemesis-late-delay",
    doc: "The maximum delay",
    default: "2000",
    kind: SettingKind::Milliseconds,
};

/// Every active fault inspects every message, so a flood must not start more than this many.
const MAX_ACTIVE: usize = 100;

/// Chooses the late messages of a run.
pub(super) struct LateMessages {
    nodes: Vec<NodeId>,
    random: Random,
    probability: f64,
    max_delay: Duration,
    /// The time from a message to the fault that it causes. If a shrink makes that message a little
    /// later, the fault still spares it.
    margin: Duration,
    /// The links on which a fault is about to begin, in the order of their times.
    chosen: VecDeque<(Time, NthMessage)>,
}

impl LateMessages {
    /// Watches the traffic until the result is dropped.
    pub(super) fn start(plan: &Plan, world: &mut World) -> Rc<RefCell<Self>> {
        let half_latency = Duration::from_secs_f64(plan.latency.mean_ms / 1e3) / 2;
        let this = Rc::new(RefCell::new(Self {
            nodes: plan.nodes.clone(),
            random: Random::derive(plan.seed, "late messages"),
            probability: plan.settings.fraction(&PROBABILITY),
            max_delay: plan.settings.duration(&DELAY),
            margin: half_latency.max(REACTION_TIME),
            chosen: VecDeque::new(),
        }));
        let (watcher, origin, first) = (Rc::downgrade(&this), world.now(), plan.nemesis_delay);
        world.watch(move |message| {
            let elapsed = message.time.since(origin);
            if let Some(this) = watcher.upgrade().filter(|_| elapsed >= first) {
                this.borrow_mut().observe(Time::ZERO + elapsed, message);
            }
        });
        this
    }

    pub(super) fn due(&self) -> Option<Time> {
        self.chosen.front().map(|(due, _)| *due)
    }

    fn observe(&mut self, now: Time, &MessageEvent { end, src, dest, .. }: &MessageEvent<'_>) {
        let is_server =
            |host: &NodeId| self.nodes.contains(host) || services::find(host.as_str()).is_some();
        let is_eligible = end == MessageEnd::Sent && is_server(src) && is_server(dest);
        if is_eligible && self.random.chance(self.probability) {
            let next = NthMessage { src: src.clone(), dest: dest.clone(), position: 1 };
            self.chosen.push_back((now + self.margin, next));
        }
    }

    /// The next message that is due, and its delay in whole milliseconds.
    fn take_due(&mut self, now: Time) -> Option<(NthMessage, Duration)> {
        self.due().filter(|due| *due <= now)?;
        let (_, message) = self.chosen.pop_front()?;
        let delay_ms = self.max_delay.mul_f64(self.random.f64()).as_millis() as u64 + 1;
        Some((message, Duration::from_millis(delay_ms)))
    }
}

impl Nemesis {
    /// Begins the fault of a late message, if one is due. The fault lasts as long as its delay.
    pub(super) fn delay_message(
        &mut self,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        let late = self.late_messages.as_ref()?;
        if self.active.len() >= MAX_ACTIVE {
            late.borrow_mut().chosen.clear();
        }
        let (message, delay) = late.borrow_mut().take_due(now)?;
        let fault = Fault::OneMessage { message, delay: Some(delay) };
        let start = Start::At(now.since(Time::ZERO));
        let statement = Statement { start, lasts: Some(delay), fault: Some(fault.clone()) };
        let request = Value::string(statement.to_string());
        let (id, step) = self.begin(DEFINITION.name, fault, request, now, context);
        self.script.observe_start(id, None, Some(now + delay));
        Some(step)
    }
}
