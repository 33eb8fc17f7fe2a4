//! The one event loop, a turn at a time.

use glomers_node::Time;

use crate::clock::ClockKind;
use crate::ids::HostIndex;
use crate::journal::JournalError;
use crate::network::DropReason;
use crate::program::ExitReport;
use crate::transport::TransportTimer;
use crate::violation::ViolationKind;
use crate::world::World;

/// The result of a turn.
#[derive(Debug)]
pub struct Turn {
    /// Why it ended.
    pub outcome: TurnOutcome,
    /// The nodes that exited on their own during the turn.
    pub exits: Vec<ExitReport>,
}

/// Why a turn ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TurnOutcome {
    /// Something happened: check what it completed, and call again.
    Handled,
    /// Nothing is left to happen before the given time, which is now.
    Reached,
    /// [`WakeHandle::wake`](crate::WakeHandle::wake) was called, or a signal came.
    Woken,
}

/// The scheduled events other than messages, which the network schedules. The actions of processes
/// cannot be scheduled: they come from the operating system.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Timer {
    /// A host that the world steps wants to be woken.
    HostDeadline(HostIndex),
    /// A process closed its stdin a while ago. If it is still running, that is a violation.
    InputClosed(HostIndex),
    /// A process closed its stdout a while ago. If it is still running, that is a violation.
    OutputClosed(HostIndex),
    /// A process printed the beginning of a line a while ago: if nothing has come since, it may
    /// have forgotten the newline.
    LineUnfinished(HostIndex),
    /// A datagram or a segment of a TCP connection is due, or a connection's timeout.
    Transport(TransportTimer),
}

impl World {
    /// Handles the next event, or waits for one until the given time.
    ///
    /// Under virtual time, a turn handles one event. In real time it handles everything that is due
    /// or readable, with one read and few writes per process.
    ///
    /// # Errors
    /// When the journal can no longer be written. The error is returned once; the world continues
    /// without a journal.
    pub fn turn(&mut self, until: Time) -> Result<Turn, JournalError> {
        self.end_storm();
        let outcome = match self.clock.kind() {
            ClockKind::Virtual => self.turn_virtual(until),
            ClockKind::Real => self.turn_real(until),
        };
        self.detect_storm();
        self.records.journal.check()?;
        Ok(Turn { outcome, exits: std::mem::take(&mut self.programs.exits) })
    }

    fn turn_virtual(&mut self, until: Time) -> TurnOutcome {
        // Programs are stepped after all messages of an instant have arrived, so that they get
        // these in one step.
        let now = self.clock.now();
        let has_acted = self.handle_next(now) || self.step_programs() || {
            self.wake_programs_with_news();
            self.handle_next(until)
        };
        if has_acted {
            return TurnOutcome::Handled;
        }
        self.clock.advance(until);
        TurnOutcome::Reached
    }

    /// Handles the next due event, a message or a timer. Returns `false` if none is due by `by`.
    pub(crate) fn handle_next(&mut self, by: Time) -> bool {
        self.network.settle(self.clock.now());
        let (message, timer) = (self.network.next_due(), self.timers.next_due());
        let is_message = match (message, timer) {
            (Some(message), Some(timer)) => message < timer,
            (message, _) => message.is_some(),
        };
        let Some(due) = (if is_message { message } else { timer }) else { return false };
        if due.time > by {
            return false;
        }
        self.clock.advance(due.time);
        if is_message {
            self.deliver_next();
        } else if let Some((due, timer)) = self.timers.pop() {
            match timer {
                Timer::HostDeadline(host) => self.handle_deadline(host, due),
                Timer::InputClosed(host) => {
                    self.abandon_input(host, &DropReason::InputClosed);
                    self.report_closed_stream(host, ViolationKind::InputClosed);
                }
                Timer::OutputClosed(host) => {
                    self.report_closed_stream(host, ViolationKind::OutputClosed);
                }
                Timer::LineUnfinished(host) => self.check_unfinished_line(host),
                Timer::Transport(timer) => {
                    self.with_transport(|stack| stack.handle_timer(timer));
                }
            }
        }
        true
    }

    pub(crate) fn next_due(&self) -> Option<Time> {
        [self.network.next_due(), self.timers.next_due()]
            .into_iter()
            .flatten()
            .min()
            .map(|due| due.time)
    }
}
