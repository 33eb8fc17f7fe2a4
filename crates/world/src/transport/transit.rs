//! When a segment arrives. Segments never overtake each other, so whatever stops the first one
//! stops the whole direction.

use std::time::Duration;

use glomers_lockstep::net::Tuning;
use glomers_node::Time;

use super::stream::{EndState, Payload, Segment, Stream};
use super::{Stack, TimerKind};
use crate::connection::{ConnectionEvent, Side};
use crate::network::{MIN_SEGMENT_LATENCY, Passage, RuleId};

/// Linux's first retransmission timeout (RTO) for data on a fast network. It doubles with each
/// retransmission.
const MIN_RTO: Duration = Tuning::MIN_RTO;
/// Its first RTO during the handshake.
const HANDSHAKE_RTO: Duration = Duration::from_secs(1);
const MAX_RTO: Duration = Duration::from_secs(120);

impl Stack<'_> {
    pub(super) fn send(&mut self, stream: &mut Stream, from: Side, payload: Payload) {
        self.send_after_gap(stream, from, payload, Duration::ZERO);
    }

    /// Sends a segment that arrives at least `gap` after the previous one.
    pub(super) fn send_after_gap(
        &mut self,
        stream: &mut Stream,
        from: Side,
        payload: Payload,
        gap: Duration,
    ) {
        let latency = self.network.transmit_segment(self.now, stream.route(from));
        let segments = &mut stream.queue(from).segments;
        let previous = segments.back().filter(|previous| !previous.is_lost);
        let earliest = previous.map_or(self.now, |previous| previous.due + gap);
        let due = earliest.max(self.now + latency.unwrap_or_else(|| rto(&payload, 0)));
        segments.push_back(Segment { payload, sent_at: self.now, due, is_lost: latency.is_none() });
        if segments.len() == 1 {
            self.wake_at(due, stream, from);
        }
        self.watch_user_timeout(stream, from);
    }

    /// Delivers the segments of one direction that are due, as far as they can pass.
    pub(super) fn advance(&mut self, stream: &mut Stream, from: Side) {
        let now = self.now;
        if stream.queue(from).wake_at.take_if(|at| *at == now).is_none() {
            return;
        }
        while let Some(&Segment { due, is_lost, .. }) = stream.queue(from).segments.front() {
            if due > now {
                return self.wake_at(due, stream, from);
            }
            if is_lost {
                if !self.gives_up(stream, from) {
                    self.retransmit(stream, from);
                }
                continue;
            }
            match self.passage(stream, from) {
                Passage::Open if self.is_withheld(stream, from) => {
                    self.withhold_first(stream, from);
                }
                Passage::Open => self.deliver_first(stream, from),
                Passage::Delayed(delay) => stream.queue(from).segments[0].due = now + delay,
                Passage::Lost => self.lose_first(stream, from),
                Passage::Cut if self.gives_up(stream, from) => {}
                Passage::Cut => return self.hold(stream, from),
            }
        }
    }

    /// Retries every direction that is held or waits for a retransmission, because a rule was
    /// removed or a machine has power again. Real TCP would wait for its next retransmission.
    pub(crate) fn retry_all(&mut self, removed: Option<RuleId>) {
        let at = self.now + MIN_SEGMENT_LATENCY;
        self.update_all(|stack, stream| {
            for from in Side::BOTH {
                if stream.queue(from).unanswered_since.is_some()
                    && !stack.is_reverse_cut(stream, from)
                {
                    stream.queue(from).unanswered_since = None;
                }
                let queue = stream.queue(from);
                queue.holder.take_if(|holder| Some(*holder) == removed);
                if let Some(first) = queue.segments.front_mut()
                    && (first.is_lost || queue.is_held)
                {
                    first.due = if first.is_lost { first.due.min(at) } else { first.due };
                    stack.wake_at(at, stream, from);
                }
            }
        });
    }

    /// Makes one end's machine forget the connection. Segments that are stuck are never
    /// retransmitted, but those on their way may still arrive.
    pub(super) fn forget(&mut self, stream: &mut Stream, side: Side) {
        self.set_state(stream, side, EndState::Forgotten);
        if stream.queue(side).is_held && stream.queue(side).holder.is_none() {
            self.discard(stream, side);
        }
    }

    /// Whether a partition stops the acknowledgments for what `from` sends.
    pub(super) fn is_reverse_cut(&mut self, stream: &Stream, from: Side) -> bool {
        self.network.passage(self.now, stream.route(from.peer())) == Passage::Cut
    }

    pub(super) fn is_off(&self, stream: &Stream, side: Side) -> bool {
        self.transport.machines[stream.end(side).machine].is_off
    }

    /// What happens to the first segment, which is due.
    fn passage(&mut self, stream: &mut Stream, from: Side) -> Passage {
        let now = self.now;
        let first = &stream.end(from).outgoing.segments[0];
        let (sent_at, is_in_sequence) = (first.sent_at, first.payload.is_in_sequence());
        let (is_syn, is_reset) = (first.payload == Payload::Syn, first.payload == Payload::Reset);
        // A rule that holds only the next message should not be spent on flow control.
        if stream.queue(from).holder.is_none() && (is_in_sequence || is_syn) {
            stream.queue(from).holder = self.network.segment_holder(now, stream.route(from));
        }
        if stream.queue(from).holder.is_some()
            || self.is_off(stream, from.peer())
            || (is_reset && self.is_off(stream, from))
        {
            return Passage::Cut;
        }
        let passage = self.network.passage(now, stream.route(from));
        let needs_answer = passage == Passage::Open && (is_in_sequence || is_syn);
        if !needs_answer || !self.is_reverse_cut(stream, from) {
            return passage;
        }
        // Only the reverse direction is cut. A handshake can't complete, and a sender of data stops
        // at its first timeout, after which it only retransmits what has already arrived.
        let since = *stream.queue(from).unanswered_since.get_or_insert(now);
        if is_syn || sent_at > since + MIN_RTO { Passage::Cut } else { Passage::Open }
    }

    fn deliver_first(&mut self, stream: &mut Stream, from: Side) {
        self.release(stream, from);
        let Some(segment) = stream.queue(from).segments.pop_front() else { return };
        if let Err(payload) = self.receive(stream, from.peer(), segment.payload) {
            stream.queue(from).segments.push_front(Segment { payload, ..segment });
            return self.lose_first(stream, from);
        }
        stream.queue(from).retransmissions = 0;
    }

    fn lose_first(&self, stream: &mut Stream, from: Side) {
        let queue = stream.queue(from);
        let first = &mut queue.segments[0];
        (first.is_lost, first.due) = (true, self.now + rto(&first.payload, queue.retransmissions));
    }

    /// Sends all lost segments again.
    fn retransmit(&mut self, stream: &mut Stream, from: Side) {
        let queue = stream.queue(from);
        queue.retransmissions += 1;
        let (count, mut segments) = (queue.retransmissions, std::mem::take(&mut queue.segments));
        for segment in segments.iter_mut().filter(|segment| segment.is_lost) {
            let latency = self.network.transmit_segment(self.now, stream.route(from));
            segment.is_lost = latency.is_none();
            segment.due = self.now + latency.unwrap_or_else(|| rto(&segment.payload, count));
        }
        stream.queue(from).segments = segments;
    }

    /// Drops the first segment, which did not get through, if its sender no longer retransmits.
    fn gives_up(&mut self, stream: &mut Stream, from: Side) -> bool {
        let end = stream.end(from);
        let first = &end.outgoing.segments[0];
        // The other end would ask for a lost reset again, by retransmitting its own segment.
        if matches!(first.payload, Payload::Reset | Payload::Refusal) {
            return false;
        }
        if first.payload.is_in_sequence()
            && self.now >= first.sent_at + end.retransmission_timeout()
        {
            self.time_out(stream, from);
        } else if end.state != EndState::Forgotten || end.outgoing.holder.is_some() {
            return false;
        }
        self.discard(stream, from);
        true
    }

    /// Drops all segments of a direction except a reset.
    fn discard(&mut self, stream: &mut Stream, from: Side) {
        let queue = stream.queue(from);
        let is_awaited = queue.segments.iter().any(|segment| segment.payload == Payload::SynAck);
        queue.segments.retain(|segment| segment.payload == Payload::Reset);
        if is_awaited {
            self.send_reset(stream, from);
        }
    }

    fn hold(&mut self, stream: &mut Stream, from: Side) {
        if !std::mem::replace(&mut stream.queue(from).is_held, true) {
            self.record(stream, ConnectionEvent::Held { from });
        }
        self.check_linger(stream, from);
        let end = stream.end(from);
        let deadline = end.outgoing.segments[0].sent_at + end.retransmission_timeout();
        if deadline > self.now {
            self.wake_at(deadline, stream, from);
        }
    }

    fn release(&mut self, stream: &mut Stream, from: Side) {
        if std::mem::take(&mut stream.queue(from).is_held) {
            self.record(stream, ConnectionEvent::Released { from });
        }
    }

    /// Sets a direction's timer, unless an earlier one is set.
    fn wake_at(&mut self, at: Time, stream: &mut Stream, from: Side) {
        let wake_at = &mut stream.queue(from).wake_at;
        if wake_at.is_none_or(|set| at < set) {
            *wake_at = Some(at);
            self.set_timer(at, stream, from, TimerKind::Transit);
        }
    }
}

/// How long a sender waits for an acknowledgment after this many retransmissions.
fn rto(payload: &Payload, retransmissions: u32) -> Duration {
    let is_handshake = matches!(payload, Payload::Syn | Payload::SynAck | Payload::Refusal);
    let first = if is_handshake { HANDSHAKE_RTO } else { MIN_RTO };
    first.saturating_mul(2_u32.saturating_pow(retransmissions)).min(MAX_RTO)
}
