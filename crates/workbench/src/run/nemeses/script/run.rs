//! The execution of a fault script.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::{Header, RawValue};
use glomers_world::{MessageEnd, MessageEvent, World};

use super::super::fault::Fault;
use super::{Start, Statement, Trigger};
use crate::run::nemeses::InjectionId;

/// The next action of a script.
#[derive(Debug, Clone)]
pub(in crate::run::nemeses) enum Request {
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
pub(in crate::run::nemeses) struct ScriptRun {
    /// Pending requests, sorted by time. Ties keep the order in which they were planned.
    planned: Vec<(Time, Request)>,
    waiting: Rc<RefCell<Waiting>>,
}

/// The statements that wait for a message.
#[derive(Default)]
struct Waiting {
    statements: Vec<(Trigger, Statement)>,
    /// The statements whose message has been seen.
    fired: Vec<Statement>,
}

impl ScriptRun {
    /// Starts a script. Statements that wait for a message watch the messages of `world` from now
    /// on.
    pub(in crate::run::nemeses) fn start(statements: Vec<Statement>, world: &mut World) -> Self {
        let mut run = Self::default();
        for statement in statements {
            match &statement.start {
                Start::At(after) => run.plan(Time::ZERO + *after, statement),
                Start::When { trigger, .. } => {
                    run.waiting.borrow_mut().statements.push((trigger.clone(), statement));
                }
            }
        }
        if !run.waiting.borrow().statements.is_empty() {
            let waiting = Rc::clone(&run.waiting);
            world.watch(move |event| waiting.borrow_mut().observe(event));
        }
        run
    }

    /// When the next request is due. A statement whose message has been seen is due at once, so
    /// that it gets scheduled.
    pub(in crate::run::nemeses) fn due(&self) -> Option<Time> {
        if !self.waiting.borrow().fired.is_empty() {
            return Some(Time::ZERO);
        }
        self.planned.first().map(|(due, _)| *due)
    }

    /// The next request that is due.
    pub(in crate::run::nemeses) fn next(&mut self, now: Time) -> Option<Request> {
        let fired = std::mem::take(&mut self.waiting.borrow_mut().fired);
        for statement in fired {
            let Start::When { after, .. } = statement.start else { continue };
            self.plan(now + after, statement);
        }
        let is_due = self.planned.first().is_some_and(|(due, _)| *due <= now);
        is_due.then(|| self.planned.remove(0).1)
    }

    /// Plans the end of a fault that has begun.
    pub(in crate::run::nemeses) fn plan_end(&mut self, end: Time, injection: InjectionId) {
        self.insert(end, Request::End(injection));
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
    fn observe(&mut self, event: &MessageEvent<'_>) {
        let node = if event.end == MessageEnd::Sent { event.src } else { event.dest };
        let concerns = |trigger: &Trigger| trigger.node == *node && trigger.end == event.end;
        if !self.statements.iter().any(|(trigger, _)| concerns(trigger)) {
            return;
        }
        let Ok(body) = serde_json::from_str::<&RawValue>(event.body) else { return };
        let Ok(header) = Header::parse(body) else { return };
        let fired = &mut self.fired;
        self.statements.retain_mut(|(trigger, statement)| {
            if !concerns(trigger) || trigger.message_type != header.kind {
                return true;
            }
            trigger.count -= 1;
            if trigger.count == 0 {
                fired.push(statement.clone());
            }
            trigger.count > 0
        });
    }
}
