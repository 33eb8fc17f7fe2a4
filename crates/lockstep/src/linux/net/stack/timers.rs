//! The timeouts that the caller can't apply: those of a connection within the machine, of a closed
//! window, and of a deferred `accept`. A connection has one at most.

use std::collections::BTreeMap;
use std::time::Duration;

use nix::errno::Errno;

use super::Stack;
use crate::linux::net::socket::{Phase, Route};
use crate::net::{ConnectionId, SocketEvent, Tuning};

#[derive(Debug, Clone, Default)]
pub(super) struct Timers(BTreeMap<ConnectionId, Timer>);

#[derive(Debug, Clone)]
struct Timer {
    length: Duration,
    /// `None` until the next step, because the time is unknown when something arrives.
    start_ns: Option<u64>,
}

impl Timer {
    fn deadline_ns(&self) -> Option<u64> {
        Some(self.start_ns?.saturating_add(self.length.as_nanos() as u64))
    }
}

impl Stack {
    /// When the next timer needs a step. One that has not started needs it `now_ns`.
    pub(crate) fn deadline_ns(&self, now_ns: u64) -> Option<u64> {
        self.timers.0.values().map(|timer| timer.deadline_ns().unwrap_or(now_ns).max(now_ns)).min()
    }

    /// Starts a connection's timer, or changes the length of the one that runs.
    pub(super) fn set_timer(&mut self, id: ConnectionId, length: Duration) {
        self.timers.0.entry(id).or_insert(Timer { length, start_ns: None }).length = length;
    }

    pub(super) fn cancel_timer(&mut self, id: ConnectionId) {
        self.timers.0.remove(&id);
    }

    /// Runs the user timeout of an established connection while its data is backed up.
    pub(super) fn watch_window(&mut self, id: ConnectionId) {
        let established = self.connections.get(&id).filter(|it| it.phase == Phase::Established);
        let Some(connection) = established else { return };
        match connection.tuning.user_timeout.filter(|_| connection.is_backed_up()) {
            Some(timeout) => self.set_timer(id, Tuning::MIN_RTO + timeout),
            None => self.cancel_timer(id),
        }
    }

    /// Starts the new timers, and fires those that are due.
    pub(crate) fn advance(&mut self, now_ns: u64) {
        let mut due = Vec::new();
        self.timers.0.retain(|&id, timer| {
            timer.start_ns.get_or_insert(now_ns);
            let is_due = timer.deadline_ns() <= Some(now_ns);
            due.extend(is_due.then_some(id));
            !is_due && self.connections.contains_key(&id)
        });
        for id in due {
            let Some(connection) = self.connections.get(&id) else { continue };
            match (connection.phase, connection.route) {
                (Phase::Deferred(listener), _) => self.reveal(id, listener),
                (_, Route::Loopback(None)) => self.fail(id, Errno::ETIMEDOUT),
                (_, route) => {
                    self.emit(route, SocketEvent::TimedOut { connection: id });
                    self.fail(id, Errno::ETIMEDOUT);
                }
            }
            self.run_loopback();
        }
    }
}
