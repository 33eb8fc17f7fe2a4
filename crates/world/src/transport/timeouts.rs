//! How an end gives up on a connection, with the default timeouts of Linux.

use std::time::Duration;

use glomers_lockstep::net::ConnectionError;
use glomers_node::Time;

use super::stream::{EndState, Stream};
use super::{Stack, TimerKind};
use crate::connection::{ConnectionEvent, Side};

/// The effect of `tcp_syn_retries = 6`.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(127);
/// The effect of `tcp_retries2 = 15`.
pub(super) const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(924_600);

impl Stack<'_> {
    pub(super) fn check_connect(&mut self, stream: &mut Stream) {
        if matches!(stream.end(Side::Initiator).state, EndState::Connecting(..)) {
            self.time_out(stream, Side::Initiator);
        }
    }

    pub(super) fn time_out(&mut self, stream: &mut Stream, side: Side) {
        if stream.end(side).socket().is_some() {
            self.fail(stream, side, ConnectionError::TimedOut, ConnectionEvent::TimedOut { side });
        } else {
            self.forget(stream, side);
        }
    }

    /// Sets the keep-alive timer of an end whose settings have changed, or that has just connected.
    pub(super) fn restart_keep_alive(&mut self, stream: &mut Stream, side: Side) {
        let end = stream.end(side);
        if let Some(settings) = end.keep_alive {
            self.probe_at((end.last_heard + settings.idle).max(self.now), stream, side);
        }
    }

    /// Handles an end's keep-alive timer. A probe and its answer take no time.
    pub(super) fn probe(&mut self, stream: &mut Stream, side: Side) {
        let (now, end) = (self.now, stream.end_mut(side));
        let is_current = end.probe_at.take_if(|at| *at == now).is_some();
        let (true, Some(settings), EndState::Open(..)) = (is_current, end.keep_alive, end.state)
        else {
            return;
        };
        let next = if end.outgoing.awaits_acknowledgment() {
            // As on Linux, only the retransmission timeout applies while data is in flight.
            now + settings.idle
        } else if now < end.last_heard + settings.idle {
            end.last_heard + settings.idle
        } else if end.probe_count >= settings.probes {
            return self.time_out(stream, side);
        } else if !self.is_probe_answered(stream, side) {
            stream.end_mut(side).probe_count += 1;
            now + settings.interval
        } else {
            if stream.end(side.peer()).state == EndState::Forgotten {
                self.send_reset(stream, side.peer());
            }
            stream.end_mut(side).hear(now);
            now + settings.idle
        };
        self.probe_at(next, stream, side);
    }

    fn is_probe_answered(&mut self, stream: &Stream, side: Side) -> bool {
        let route = stream.route(side);
        !self.is_off(stream, side.peer())
            && self.network.lets_through(self.now, route)
            && self.network.lets_through(self.now, route.reversed())
    }

    fn probe_at(&mut self, at: Time, stream: &mut Stream, side: Side) {
        stream.end_mut(side).probe_at = Some(at);
        self.set_timer(at, stream, side, TimerKind::KeepAlive);
    }
}
