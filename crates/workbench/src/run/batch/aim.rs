//! Recognizes the targets of one execution's faults in its traffic.

use std::collections::BTreeMap;

use super::cursor::{Cursor, Disturbance};
use crate::plan::batch::{Batch, Target};
use crate::run::requests::{Entry, name};

/// What the nemesis has to do about a request or a reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Order {
    /// The request is the target of the fault with this index.
    Start(usize),
    /// The reply shows that it was not the target after all.
    Withdraw,
}

pub(in crate::run) struct Aim<'a> {
    batch: &'a Batch,
    cursor: Cursor<'a>,
    /// By section.
    waiting: BTreeMap<usize, Waiting<'a>>,
    /// Whether the execution has a single fault, which then waits beyond its section.
    is_single: bool,
    /// The last request that was counted, until its reply.
    counted: Option<Counted<'a>>,
    /// The name of the last request on each connection.
    previous: BTreeMap<Option<u64>, String>,
    faulted_section: Option<usize>,
}

#[derive(Clone, Copy)]
struct Waiting<'a> {
    fault: usize,
    target: &'a Target,
    skip: usize,
}

struct Counted<'a> {
    /// As it was before the request.
    waiting: Waiting<'a>,
    connection: Option<u64>,
    /// How often the receiver had synced.
    syncs: u64,
}

impl<'a> Aim<'a> {
    pub(in crate::run) fn new(batch: &'a Batch, faults: &[usize]) -> Self {
        let mut aim = Self {
            batch,
            cursor: Cursor::new(&batch.sequence),
            waiting: BTreeMap::new(),
            is_single: faults.len() == 1,
            counted: None,
            previous: BTreeMap::new(),
            faulted_section: None,
        };
        for &fault in faults {
            if let Some(target) = &batch.faults[fault].target {
                aim.wait(Waiting { fault, target, skip: target.skip });
            }
        }
        aim
    }

    /// Whether a server may still send a target after the execution.
    pub(in crate::run) fn is_waiting(&self) -> bool {
        self.waiting.values().any(|waiting| waiting.target.case.is_none())
    }

    /// Follows a request of the test. Returns whether the case of the last fault has ended.
    pub(in crate::run) fn follow(&mut self, request: &Entry, failure: Option<Disturbance>) -> bool {
        let disturbance = failure.or(self.faulted_section.map(|_| Disturbance::Fault));
        let has_name = |words: &str| request.has_name(words);
        self.cursor.advance(has_name, disturbance.unwrap_or(Disturbance::None));
        self.faulted_section.take_if(|section| *section < self.cursor.section()).is_some()
    }

    /// Call it for each request and reply, with the number of syncs of the request's receiver.
    pub(in crate::run) fn observe(&mut self, entry: &Entry, syncs: u64) -> Option<Order> {
        if entry.is_reply {
            return self.observe_reply(entry, syncs);
        } else if entry.content.is_preparation {
            return None;
        }
        let previous = self.previous.insert(entry.connection, entry.name.clone());
        let section =
            if self.is_single { *self.waiting.keys().next()? } else { self.cursor.section() };
        let waiting = *self.waiting.get(&section)?;
        if self.cursor.position() < waiting.target.position
            || !waiting.target.matches(entry, previous.as_deref())
        {
            return None;
        }
        self.counted = Some(Counted { waiting, connection: entry.connection, syncs });
        if let Some(skip) = waiting.skip.checked_sub(1) {
            self.wait(Waiting { skip, ..waiting });
            return None;
        }
        self.waiting.remove(&section);
        self.faulted_section = Some(section);
        Some(Order::Start(waiting.fault))
    }

    /// Records that a fault has begun, so that no reply can withdraw it anymore.
    pub(in crate::run) fn confirm(&mut self) {
        self.counted.take_if(|counted| counted.waiting.skip == 0);
    }

    /// A server refuses a script that it does not know yet, and most polls write nothing.
    fn observe_reply(&mut self, reply: &Entry, syncs: u64) -> Option<Order> {
        let counted = self.counted.take_if(|counted| counted.connection == reply.connection)?;
        let is_started = counted.waiting.skip == 0;
        let is_idle = is_started && counted.waiting.target.is_commit && syncs == counted.syncs;
        if !(is_idle || reply.content.is_preparation) {
            return None;
        }
        self.wait(counted.waiting);
        self.faulted_section.take_if(|_| is_started);
        is_started.then_some(Order::Withdraw)
    }

    fn wait(&mut self, waiting: Waiting<'a>) {
        self.waiting.insert(self.batch.sequence.section_at(waiting.target.position), waiting);
    }
}

impl Target {
    /// Whether a request is like it, given the name of the one before it on its connection.
    pub(crate) fn matches(&self, request: &Entry, previous: Option<&str>) -> bool {
        let follows = |words: &String| previous.is_some_and(|name| name::begins_with(name, words));
        (&request.src, &request.dest) == (&self.src, &self.dest)
            && request.has_name(&self.words)
            && self.after.as_ref().is_none_or(follows)
    }
}
