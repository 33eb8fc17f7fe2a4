//! How an end gives up on a connection, with the timeouts of Linux.

use glomers_lockstep::net::{ConnectionError, Tuning};
use glomers_node::Time;

use super::stream::{EndState, Stream};
use super::{Stack, TimerKind};
use crate::connection::{ConnectionEvent, Side};
use crate::model_limit::{Deviation, ModelLimit};

impl Stack<'_> {
    /// Applies new settings of one end.
    pub(super) fn tune(&mut self, stream: &mut Stream, side: Side, tuning: Tuning) {
        let end = stream.end_mut(side);
        (end.tuning, end.expires_at) = (tuning, None);
        self.watch_connect(stream);
        self.watch_user_timeout(stream, side);
        self.update_window(stream, side.peer());
    }

    /// Sets the timer of a `connect` that is pending.
    pub(super) fn watch_connect(&mut self, stream: &Stream) {
        if let Some(deadline) = connect_deadline(stream) {
            self.set_timer(
                deadline.max(self.now),
                stream,
                Side::Initiator,
                TimerKind::ConnectTimeout,
            );
        }
    }

    pub(super) fn check_connect(&mut self, stream: &mut Stream) {
        if connect_deadline(stream).is_some_and(|deadline| deadline <= self.now) {
            self.time_out(stream, Side::Initiator);
        }
    }

    /// Sets the timer for an end's `TCP_USER_TIMEOUT`, if it has data that is not acknowledged.
    pub(super) fn watch_user_timeout(&mut self, stream: &mut Stream, side: Side) {
        if stream.end(side).expires_at.is_none()
            && let Some(deadline) = self.user_deadline(stream, side)
        {
            let at = deadline.max(self.now);
            stream.end_mut(side).expires_at = Some(at);
            self.set_timer(at, stream, side, TimerKind::UserTimeout);
        }
    }

    pub(super) fn check_user_timeout(&mut self, stream: &mut Stream, side: Side) {
        let now = self.now;
        if stream.end_mut(side).expires_at.take_if(|at| *at == now).is_none() {
            return;
        }
        match self.user_deadline(stream, side) {
            Some(deadline) if deadline <= now => self.time_out(stream, side),
            _ => self.watch_user_timeout(stream, side),
        }
    }

    /// When the user timeout of an end's oldest unacknowledged data expires. That data may have
    /// arrived, if only the reverse direction is cut.
    fn user_deadline(&mut self, stream: &Stream, side: Side) -> Option<Time> {
        let end = stream.end(side);
        end.tuning.user_timeout.filter(|_| matches!(end.state, EndState::Open(..)))?;
        let first = end.outgoing.segments.iter().find(|it| it.payload.is_in_sequence());
        let unanswered =
            end.outgoing.unanswered_since.filter(|_| self.is_reverse_cut(stream, side));
        let since = first.map(|segment| segment.sent_at).into_iter().chain(unanswered).min()?;
        Some(since + end.retransmission_timeout())
    }

    /// Records a limit if a program's `close` would be blocked by `SO_LINGER` now.
    pub(super) fn check_linger(&mut self, stream: &Stream, side: Side) {
        let end = stream.end(side);
        if end.tuning.lingers
            && end.state == EndState::Closed
            && end.outgoing.is_held
            && stream.reset_cause.is_none()
            && let Some(host) = self.transport.machines[end.machine].host
        {
            let (host, description) =
                (self.network.endpoint(host), Tuning::LINGER_LIMIT.to_owned());
            let limit =
                ModelLimit::new(host.id.clone(), self.now, Deviation::FailedCall, description);
            self.records.model_limit(host, limit);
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
        let is_expired = match end.tuning.user_timeout {
            Some(timeout) => end.probe_count > 0 && now >= end.last_heard + timeout,
            None => end.probe_count >= settings.probes,
        };
        let next = if end.outgoing.awaits_acknowledgment() {
            // As on Linux, only the retransmission timeout applies while data is in flight.
            now + settings.idle
        } else if now < end.last_heard + settings.idle {
            end.last_heard + settings.idle
        } else if is_expired {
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

/// When a pending `connect` times out.
fn connect_deadline(stream: &Stream) -> Option<Time> {
    let end = stream.end(Side::Initiator);
    matches!(end.state, EndState::Connecting(..))
        .then(|| end.opened_at + end.tuning.connect_timeout)
}
