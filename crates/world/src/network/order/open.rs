//! Messages whose delay is open, and when the next of them arrives.

use std::time::Duration;

use glomers_node::Time;

use super::{DelayBounds, Scheduler, Waiting};
use crate::schedule::{Due, PlanningOrder};

/// The messages whose delay a scheduler decides.
#[derive(Debug)]
pub(super) struct OpenOrder {
    scheduler: Box<dyn Scheduler>,
    bounds: DelayBounds,
    /// In sending order. `open` holds the network's data for each.
    waiting: Vec<Waiting>,
    open: Vec<Open>,
    /// The due time and index of the next message; `None` until the scheduler has been asked.
    next: Option<(Due, usize)>,
    order: PlanningOrder,
}

/// The network's data about a waiting message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Open {
    /// The slot that holds the message.
    pub(super) slot: u32,
    pub(super) sent_at: Time,
    /// The index of its recorded delay.
    pub(super) record: usize,
    /// Whether it must not overtake earlier messages on its link.
    pub(super) keeps_order: bool,
}

impl OpenOrder {
    pub(super) fn new(
        scheduler: Box<dyn Scheduler>,
        bounds: DelayBounds,
        order: PlanningOrder,
    ) -> Self {
        Self { scheduler, bounds, waiting: Vec::new(), open: Vec::new(), next: None, order }
    }

    pub(super) fn includes_clients(&self) -> bool {
        self.scheduler.includes_clients()
    }

    pub(super) fn add(&mut self, message: Waiting, open: Open) {
        self.waiting.push(message);
        self.open.push(open);
        self.next = None;
    }

    /// Asks the scheduler, if anything has changed since it was last asked.
    pub(super) fn settle(&mut self, now: Time) {
        let Some(oldest) = self.open.first().filter(|_| self.next.is_none()) else { return };
        let latest = oldest.sent_at + self.bounds.most;
        let soon = now + self.bounds.least;
        let picked = if latest <= soon { None } else { self.pick() };
        let (time, index) = picked.map_or((latest.max(now), 0), |index| (soon, index));
        self.next = Some((self.order.due(time), index));
    }

    /// Asks the scheduler, showing it only the messages that may arrive now.
    fn pick(&mut self) -> Option<usize> {
        if !self.open.iter().any(|open| open.keeps_order) {
            return self.scheduler.next(&self.waiting);
        }
        let link = |message: &Waiting| (message.src, message.dest);
        let may_arrive = |index: &usize| {
            let earlier = &self.waiting[..*index];
            !self.open[*index].keeps_order
                || earlier.iter().all(|one| link(one) != link(&self.waiting[*index]))
        };
        let indices: Vec<usize> = (0..self.waiting.len()).filter(may_arrive).collect();
        let shown: Vec<Waiting> = indices.iter().map(|index| self.waiting[*index]).collect();
        self.scheduler.next(&shown).map(|index| indices[index])
    }

    /// A delay long enough for a message to arrive after all that are waiting now.
    pub(super) fn longest(&self) -> Duration {
        self.bounds.most + Duration::from_nanos(1)
    }

    pub(super) fn next_due(&self) -> Option<Due> {
        self.next.map(|(due, _)| due)
    }

    /// Takes the message that is due.
    pub(super) fn take(&mut self) -> Option<Open> {
        let (_, index) = self.next.take()?;
        self.waiting.remove(index);
        Some(self.open.remove(index))
    }
}
