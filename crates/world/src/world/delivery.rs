//! Connects hosts and the network: passes sent messages to the network, and hands arrivals to their
//! hosts.

use std::borrow::Cow;

use glomers_node::sans_io::{Input, SentBody};
use glomers_node::{RawValue, Time};

use crate::host::Host;
use crate::ids::{HostIndex, HostRole};
use crate::network::{Arrival, Outgoing, Sent};
use crate::services::Request;
use crate::violation::ViolationKind;
use crate::world::World;
use crate::world::turn::Timer;

/// No host has the name to which a message was sent.
pub(crate) struct UnknownDestination;

/// A body, in parsed form if the sender's line was parsed already.
#[derive(Clone, Copy)]
pub(crate) enum BodyText<'a> {
    Parsed(&'a RawValue),
    Text(&'a str),
}

impl<'a> BodyText<'a> {
    fn as_str(self) -> &'a str {
        match self {
            Self::Parsed(body) => body.get(),
            Self::Text(body) => body,
        }
    }

    fn parsed(self) -> &'a RawValue {
        match self {
            Self::Parsed(body) => body,
            Self::Text(text) => serde_json::from_str(text)
                .unwrap_or_else(|error| unreachable!("{text:?} was written as JSON: {error}")),
        }
    }
}

impl World {
    /// Sends a message from a host. If nothing delays it, it is delivered before this returns.
    pub(crate) fn send(
        &mut self,
        src: HostIndex,
        claimed_src: Option<&str>,
        dest: &str,
        requester: Option<HostIndex>,
        body: BodyText<'_>,
        sent: Option<&SentBody>,
    ) -> Result<(), UnknownDestination> {
        let header = sent.filter(|_| !self.options.passes_payloads).map(SentBody::without_payload);
        let sent = header.as_ref().or(sent);
        let outgoing = Outgoing { src, claimed_src, dest, requester, body: body.as_str(), sent };
        match self.network.send(self.clock.now(), outgoing, &mut self.records) {
            Sent::UnknownDestination => Err(UnknownDestination),
            Sent::Accepted => Ok(()),
            Sent::Arrived(arrival) => {
                self.hand_over(&arrival, body);
                Ok(())
            }
        }
    }

    /// Hands over the message that is due next, which is now.
    pub(crate) fn deliver_next(&mut self) {
        let Some((arrival, body)) = self.network.arrive(self.clock.now(), &mut self.records) else {
            return;
        };
        self.hand_over(&arrival, BodyText::Text(&body));
        self.network.recycle(body);
    }

    /// Steps a local host whose deadline has come, or that was given a task.
    pub(crate) fn tick(&mut self, host: HostIndex) {
        let now = self.clock.now();
        if let Host::Local(core) = &mut self.hosts[host.slot()] {
            core.step(now, Input::Tick, &mut self.outputs);
            self.send_outputs(host);
        }
    }

    /// Wakes a host that the world steps. A local host runs at once, a program once nothing else is
    /// due at this time.
    pub(crate) fn wake(&mut self, host: HostIndex) {
        match &self.hosts[host.slot()] {
            Host::Local(_) => self.tick(host),
            Host::Program(_) => self.mark_ready(host),
            Host::Gone => {}
        }
    }

    /// Wakes a host for the deadline for which it was armed, unless that is stale.
    pub(crate) fn handle_deadline(&mut self, host: HostIndex, due: Time) {
        let armed = &mut self.armed[host.slot()];
        if *armed != Some(due) {
            return;
        }
        *armed = None;
        if self.network.endpoint(host).is_paused {
            // Resuming wakes the host, and its step arms it again.
            return;
        }
        if self.hosts[host.slot()].deadline().is_some_and(|deadline| deadline <= self.clock.now()) {
            self.wake(host);
        } else {
            self.arm(host);
        }
    }

    /// Schedules the wake-up of a host that the world steps, unless one is already scheduled as
    /// early. A wake-up that comes too early arms the next one, so a deadline that moves with every
    /// message adds no timers.
    pub(crate) fn arm(&mut self, host: HostIndex) {
        let Some(deadline) = self.hosts[host.slot()].deadline() else { return };
        let armed = &mut self.armed[host.slot()];
        if armed.is_none_or(|armed| deadline < armed) {
            *armed = Some(deadline);
            self.timers.plan(deadline, Timer::HostDeadline(host));
        }
    }

    fn hand_over(&mut self, arrival: &Arrival, body: BodyText<'_>) {
        match &self.hosts[arrival.dest.slot()] {
            Host::Local(_) => self.hand_to_local(arrival, body),
            Host::Program(_) => self.hand_to_program(arrival, body.as_str()),
            Host::Gone => unreachable!("the network delivers to hosts that are alive"),
        }
    }

    fn hand_to_local(&mut self, arrival: &Arrival, body: BodyText<'_>) {
        let now = self.clock.now();
        self.network.delivered(now, arrival, body.as_str(), &mut self.records);
        let (src, dest) = (self.network.src_name(arrival), self.network.endpoint(arrival.dest));
        let Host::Local(core) = &mut self.hosts[arrival.dest.slot()] else { return };
        let dest_id = dest.id.as_str();
        let body = if arrival.sent.is_some() { body } else { BodyText::Parsed(body.parsed()) };
        let input = match &arrival.sent {
            Some(sent) => Input::Sent { src, body: body.as_str(), sent },
            None => Input::Message { src, dest: dest_id, body: body.parsed() },
        };
        if dest.role != HostRole::Service {
            core.step(now, input, &mut self.outputs);
            return self.send_outputs(arrival.dest);
        }
        let is_usual = arrival.sent.as_ref().is_some_and(SentBody::is_request);
        match if is_usual { Request::Usual } else { Request::read(body.parsed()) } {
            Request::Usual => {
                core.step(now, input, &mut self.outputs);
                self.send_replies(arrival, |reply| Cow::Borrowed(reply));
            }
            Request::Unusual(request) => {
                let input = Input::Message { src, dest: dest_id, body: &request.body };
                core.step(now, input, &mut self.outputs);
                self.send_replies(arrival, |reply| Cow::Owned(request.restore(reply)));
            }
            Request::Unanswerable(reason) => {
                let kind = ViolationKind::unanswerable_request(dest_id, reason);
                self.violation(arrival.src, kind);
            }
        }
    }

    /// Sends a service's replies to a request. An undeliverable reply is the requester's fault.
    fn send_replies(&mut self, request: &Arrival, restore: impl Fn(&str) -> Cow<'_, str>) {
        let mut outputs = std::mem::take(&mut self.outputs);
        for output in outputs.iter() {
            let body = restore(output.body);
            // The parsed header has the stand-in id, so the receiver must read a restored id from
            // the text.
            let known = output.sent.filter(|_| matches!(body, Cow::Borrowed(_)));
            let (dest, body) = (output.dest.as_str(), BodyText::Text(&body));
            let sent = self.send(request.dest, None, dest, Some(request.src), body, known);
            if let Err(UnknownDestination) = sent {
                let service = self.id(request.dest).to_string();
                let reason = format!("its `src` is \"{}\", and no host has that name", output.dest);
                self.violation(request.src, ViolationKind::unanswerable_request(&service, &reason));
            }
        }
        outputs.clear();
        self.outputs = outputs;
        self.arm(request.dest);
    }

    /// Sends the outputs of a local host's step.
    fn send_outputs(&mut self, host: HostIndex) {
        self.collect_reports(host);
        self.arm(host);
        if self.outputs.is_empty() {
            return;
        }
        let mut outputs = std::mem::take(&mut self.outputs);
        for output in outputs.iter() {
            let body = BodyText::Text(output.body);
            let sent = self.send(host, None, output.dest.as_str(), None, body, output.sent);
            if let Err(UnknownDestination) = sent {
                self.violation(host, ViolationKind::unknown_destination(output.dest.as_str()));
            }
        }
        outputs.clear();
        self.outputs = outputs;
    }

    pub(crate) fn violation(&mut self, host: HostIndex, kind: ViolationKind) {
        let endpoint = self.network.endpoint(host);
        self.records.violation(self.clock.now(), endpoint, kind, None);
    }
}
