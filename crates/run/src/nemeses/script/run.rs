//! The execution of a fault script.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_plan::script::{Fault, Start, Statement, Trigger, TriggerEvent};
use glomers_protocol::NodeId;
use glomers_wire::decoder::Decoder;
use glomers_world::{ConnectionEvent, Side, World};

use super::Event;
use crate::CheckedPlan;
use crate::account::Omission;
use crate::nemeses::{FaultContext, InjectionId, REACTION_TIME};
use crate::requests::{Entry, MIN_WAIT, Retries};

/// The next action of a script.
#[derive(Debug, Clone)]
pub(in crate::nemeses) enum Request {
    /// Start the fault of a statement.
    Begin {
        fault: Fault,
        lasts: Option<Duration>,
        /// The statement, as the history shows it.
        text: String,
    },
    /// End this fault.
    End(InjectionId),
    /// End all faults.
    Heal,
}

/// A running script.
#[derive(Default)]
pub(crate) struct ScriptRun {
    /// Pending requests, sorted by time. Ties keep the order in which they were planned.
    planned: Vec<(Time, Request)>,
    waiting: Rc<RefCell<Waiting>>,
    /// The statements that have begun, each with its planned end.
    begun: Vec<(InjectionId, String, Option<Time>)>,
    /// The nodes whose syncs are awaited, each with its count at the last check.
    sync_counts: BTreeMap<NodeId, Option<u64>>,
}

/// The statements that wait for a trigger.
#[derive(Default)]
struct Waiting {
    statements: Vec<(Trigger, Statement)>,
    /// The statements whose trigger has occurred.
    fired: Vec<Statement>,
    /// The statements that fire again if their request is retried.
    repeating: Vec<(Retries, Statement)>,
    /// The connections that a trigger holds until their client gives up: since when, and the text
    /// of the statement.
    held: BTreeMap<u64, (Time, String)>,
    /// The statements whose client has given up.
    given_up: Vec<String>,
}

impl ScriptRun {
    /// Starts a script. Statements that wait for a trigger watch `world` from now on.
    pub(in crate::nemeses) fn start(
        plan: &CheckedPlan,
        world: &mut World,
        decoder: &Decoder,
    ) -> Self {
        let mut run = Self::default();
        plan.faults().iter().for_each(|statement| run.add(statement.clone()));
        if !run.waiting.borrow().statements.is_empty() {
            let waiting = Rc::clone(&run.waiting);
            let start = world.now();
            Event::watch(world, decoder, move |node, event| match event {
                Event::Request(entry) => waiting.borrow_mut().observe_request(start, node, entry),
                _ => waiting.borrow_mut().observe(node, 1, event),
            });
            let waiting = Rc::clone(&run.waiting);
            world.watch_connections(move |now, connection, event| {
                waiting.borrow_mut().observe_connection(now, connection.number, *event);
            });
        }
        run
    }

    fn add(&mut self, statement: Statement) {
        match &statement.start {
            Start::At(after) => self.plan(Time::ZERO + *after, statement),
            Start::When { trigger, .. } => {
                if trigger.event == TriggerEvent::Sync {
                    self.sync_counts.insert(trigger.node.clone(), None);
                }
                self.waiting.borrow_mut().statements.push((trigger.clone(), statement));
            }
        }
    }

    /// Counts the syncs that have begun since the last call.
    pub(in crate::nemeses) fn observe_syncs(&mut self, context: &FaultContext<'_>) {
        for (node, last) in &mut self.sync_counts {
            let index = context.cluster.index_of(node);
            let count = index.map_or(0, |index| context.cluster.sync_count(context.world, index));
            let new = count.saturating_sub(last.replace(count).unwrap_or(count));
            self.waiting.borrow_mut().observe(node, new, Event::Sync);
        }
    }

    /// The statements that have not begun, and why.
    pub(in crate::nemeses) fn not_begun(&self) -> Vec<(String, Omission)> {
        let late = self.planned.iter().filter_map(|(_, request)| match request {
            Request::Begin { text, .. } => Some((text.clone(), Omission::TooLate)),
            Request::End(_) | Request::Heal => None,
        });
        let waiting = self.waiting.borrow();
        let unmet = waiting.statements.iter().map(|(trigger, statement)| {
            (statement.to_string(), Omission::NotTriggered(trigger.node.clone()))
        });
        late.chain(unmet).collect()
    }

    /// Drops everything that is still to come.
    pub(in crate::nemeses) fn cancel(&mut self) {
        *self = Self { begun: std::mem::take(&mut self.begun), ..Self::default() };
    }

    /// The statement that began a fault, and its planned end.
    pub(in crate::nemeses) fn statement_of(&self, id: InjectionId) -> Option<(&str, Option<Time>)> {
        self.begun.iter().rfind(|(begun, ..)| *begun == id).map(|(_, text, end)| (&**text, *end))
    }

    /// When the next request is due. A statement whose trigger has occurred is due at once, so
    /// that it gets scheduled.
    pub(in crate::nemeses) fn due(&self) -> Option<Time> {
        if !self.waiting.borrow().fired.is_empty() {
            return Some(Time::ZERO);
        }
        self.planned.first().map(|(due, _)| *due)
    }

    /// The next request that is due.
    pub(in crate::nemeses) fn next(&mut self, now: Time) -> Option<Request> {
        let fired = std::mem::take(&mut self.waiting.borrow_mut().fired);
        for statement in fired {
            let Start::When { trigger, after } = &statement.start else { continue };
            let after = match trigger.event {
                TriggerEvent::Message(..) => *after,
                TriggerEvent::Log(_) | TriggerEvent::Request { .. } | TriggerEvent::Sync => {
                    REACTION_TIME.max(*after)
                }
            };
            self.plan(now + after, statement);
        }
        let given_up = std::mem::take(&mut self.waiting.borrow_mut().given_up);
        for text in given_up {
            if let Some(&(id, ..)) = self.begun.iter().rfind(|begun| begun.1 == text) {
                self.planned.retain(|(_, it)| !matches!(it, Request::End(other) if *other == id));
                self.insert(now + REACTION_TIME, Request::End(id));
            }
        }
        let is_due = self.planned.first().is_some_and(|(due, _)| *due <= now);
        is_due.then(|| self.planned.remove(0).1)
    }

    /// Records that a fault has begun, and plans its end. A random stall has no statement.
    pub(in crate::nemeses) fn observe_start(
        &mut self,
        id: InjectionId,
        text: Option<String>,
        end: Option<Time>,
    ) {
        self.begun.extend(text.map(|text| (id, text, end)));
        if let Some(end) = end {
            self.insert(end, Request::End(id));
        }
    }

    fn plan(&mut self, due: Time, statement: Statement) {
        let text = statement.to_string();
        let request = match statement.fault {
            Some(fault) => Request::Begin { fault, lasts: statement.lasts, text },
            None => Request::Heal,
        };
        self.insert(due, request);
    }

    fn insert(&mut self, due: Time, request: Request) {
        let index = self.planned.partition_point(|(planned, _)| *planned <= due);
        self.planned.insert(index, (due, request));
    }
}

impl Waiting {
    fn observe_request(&mut self, start: Time, node: &NodeId, entry: &Entry) {
        let known = self.fired.len();
        self.observe(node, 1, Event::Request(entry));
        self.follow_retries(entry, known);
        for statement in &mut self.fired[known..] {
            if let (Some(Fault::Connection(fault)), Some(number)) =
                (&mut statement.fault, entry.connection)
                && fault.number.is_none()
            {
                fault.number = Some(number);
                self.held.insert(number, (start + entry.at, statement.to_string()));
            }
        }
    }

    /// Fires the statements whose request this entry retries. Those from the index `new` on have
    /// just fired for the first time.
    fn follow_retries(&mut self, entry: &Entry, new: usize) {
        let has_retries = |it: &&Statement| match &it.start {
            Start::When { trigger, .. } => trigger.with_retries,
            Start::At(_) => false,
        };
        let first = Vec::from_iter(self.fired[new..].iter().filter(has_retries).cloned());
        self.repeating.retain(|(retries, _)| !retries.end_at(entry));
        for (retries, statement) in &mut self.repeating {
            self.fired.extend(retries.observe(entry).then(|| statement.clone()));
        }
        self.repeating.extend(first.into_iter().map(|statement| (Retries::of(entry), statement)));
    }

    fn observe_connection(&mut self, now: Time, number: u64, event: ConnectionEvent) {
        use ConnectionEvent::{Closed, Reset, Sent};
        let has_acted = matches!(
            event,
            Sent { from: Side::Initiator, .. } | Closed { from: Side::Initiator } | Reset { .. }
        );
        if has_acted && self.held.get(&number).is_some_and(|it| now >= it.0 + MIN_WAIT) {
            self.given_up.extend(self.held.remove(&number).map(|(_, text)| text));
        }
    }

    /// Counts `count` events of a node for each trigger that matches them.
    fn observe(&mut self, node: &NodeId, count: u64, event: Event<'_>) {
        let fired = self.statements.extract_if(.., |(trigger, _)| {
            if trigger.node == *node && event.matches(&trigger.event) {
                trigger.count = trigger.count.saturating_sub(count);
            }
            trigger.count == 0
        });
        self.fired.extend(fired.map(|(_, statement)| statement));
    }
}
