//! UDP. Each datagram travels on its own, so the rules act on it as they do on a message.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_lockstep::Process;
use glomers_lockstep::frames::Frame;
use glomers_lockstep::net::{self, DatagramError};

use super::machines::MachineIndex;
use super::{Stack, TransportTimer};
use crate::datagram::{Datagram, DatagramEvent};
use crate::ids::HostIndex;
use crate::network::{Decision, DropReason, Route, RuleId};
use crate::records::Payload;

/// The datagrams in flight.
#[derive(Debug, Default)]
pub(super) struct Datagrams {
    next_number: u64,
    /// Each flight has a timer with its key, or is held.
    flights: BTreeMap<u64, Flight>,
    next_key: u64,
    /// The keys of the held flights in order of arrival, each with the rule that holds it.
    held: Vec<(RuleId, u64)>,
    /// The approximate memory that the flights take.
    bytes: usize,
}

/// One copy of a datagram, or the answer to it.
#[derive(Debug)]
struct Flight {
    sent: Rc<Sent>,
    leg: Leg,
}

#[derive(Debug, Clone, Copy)]
enum Leg {
    /// On its way to the receiver.
    Outbound,
    /// A rule has held it, so no rule applies again.
    Held,
    /// ICMP's "port unreachable", on its way back to the sender.
    Refusal,
}

#[derive(Debug)]
struct Sent {
    datagram: Datagram,
    packet: net::Datagram,
    from: MachineIndex,
    to: MachineIndex,
    is_between_nodes: bool,
}

impl Stack<'_> {
    /// Sends a datagram of a host's program, whose thread had the stack `sender`.
    pub(super) fn send_datagram(
        &mut self,
        host: HostIndex,
        mut packet: net::Datagram,
        sender: &[Frame],
    ) {
        let to = self.address_datagram(host, &mut packet);
        let machines = &self.transport.machines;
        let Some((from, to)) = machines.running(host).zip(to) else { return };
        self.records.payload(&Payload {
            time: self.now,
            src: &machines[from].name,
            dest: &machines[to].name,
            connection: None,
            data: &packet.bytes,
            stack: sender,
        });
        let datagram = Datagram::new(
            self.transport.datagrams.next_number,
            (machines[from].name.clone(), packet.source.port()),
            (machines[to].name.clone(), packet.destination.port()),
            &packet.bytes,
        );
        let is_between_nodes = !machines[from].is_exempt && !machines[to].is_exempt;
        let sent = Rc::new(Sent { datagram, packet, from, to, is_between_nodes });
        self.transport.datagrams.next_number += 1;
        self.records.stack(sender);
        self.record_datagram(&sent, DatagramEvent::Sent);
        let decision = self.network.transmit(self.now, sent.route());
        self.follow(&sent, decision);
    }

    /// Handles the timer of a flight.
    pub(super) fn land(&mut self, key: u64) {
        let datagrams = &mut self.transport.datagrams;
        let Some(Flight { sent, leg }) = datagrams.flights.remove(&key) else { return };
        datagrams.bytes -= sent.weight();
        match leg {
            Leg::Outbound => match self.network.segment_holder(self.now, sent.route()) {
                Some(rule) => {
                    let key = self.keep(&sent, Leg::Held);
                    self.transport.datagrams.held.extend(key.map(|key| (rule, key)));
                }
                None => {
                    let decision = self.network.judge(self.now, sent.route());
                    self.follow(&sent, decision);
                }
            },
            Leg::Held => self.deliver_datagram(&sent),
            Leg::Refusal => {
                if self.network.judge(self.now, sent.route().reversed()).dropped.is_none() {
                    let net::Datagram { source, destination, .. } = sent.packet;
                    let destination = self.transport.localhost.alias(source, destination);
                    self.with_machine(sent.from, |it| it.refuse_datagram(source, destination));
                }
            }
        }
    }

    /// Delivers the datagrams that a rule held, in order.
    pub(crate) fn release_datagrams(&mut self, removed: RuleId) {
        let transport = &mut *self.transport;
        for (_, key) in transport.datagrams.held.extract_if(.., |(rule, _)| *rule == removed) {
            transport.new_timers.push((self.now, TransportTimer::Datagram(key)));
        }
    }

    /// Drops, copies, delays or delivers a datagram, as the rules have decided.
    fn follow(&mut self, sent: &Rc<Sent>, Decision { dropped, delay, copies }: Decision) {
        if let Some(reason) = dropped {
            return self.record_datagram(sent, DatagramEvent::Dropped(reason));
        }
        if delay.is_zero() {
            self.deliver_datagram(sent);
        } else {
            self.fly(sent, Leg::Outbound, delay);
        }
        for lag in copies {
            self.fly(sent, Leg::Outbound, delay.saturating_add(lag));
        }
    }

    fn deliver_datagram(&mut self, sent: &Rc<Sent>) {
        if self.transport.machines[sent.to].is_off {
            return self.record_datagram(sent, DatagramEvent::Dropped(DropReason::DeadHost));
        }
        let mut packet = Cow::Borrowed(&sent.packet);
        let source = self.transport.localhost.alias(packet.destination, packet.source);
        if source != packet.source {
            packet.to_mut().source = source;
        }
        match self.with_machine(sent.to, |process| process.deliver_datagram(&packet)) {
            Some(Ok(())) => self.record_datagram(sent, DatagramEvent::Delivered),
            // A machine without a process still answers.
            Some(Err(DatagramError::Refused)) | None => {
                self.record_datagram(sent, DatagramEvent::Refused);
                let answer = self.network.transmit(self.now, sent.route().reversed());
                if answer.dropped.is_none() {
                    self.fly(sent, Leg::Refusal, answer.delay);
                }
            }
            Some(Err(_)) => {
                self.record_datagram(sent, DatagramEvent::Dropped(DropReason::Overflow));
            }
        }
    }

    fn fly(&mut self, sent: &Rc<Sent>, leg: Leg, duration: Duration) {
        if let Some(key) = self.keep(sent, leg) {
            self.transport.new_timers.push((self.now + duration, TransportTimer::Datagram(key)));
        }
    }

    /// Stores a flight and returns its key, unless too much is in flight already.
    fn keep(&mut self, sent: &Rc<Sent>, leg: Leg) -> Option<u64> {
        let datagrams = &mut self.transport.datagrams;
        if datagrams.bytes + sent.weight() > self.records.in_flight_limit_bytes {
            if !matches!(leg, Leg::Refusal) {
                self.record_datagram(sent, DatagramEvent::Dropped(DropReason::Overflow));
            }
            return None;
        }
        datagrams.bytes += sent.weight();
        datagrams.next_key += 1;
        datagrams.flights.insert(datagrams.next_key, Flight { sent: Rc::clone(sent), leg });
        Some(datagrams.next_key)
    }

    /// Calls `act` on the program of a machine, if it has one, and wakes that program.
    fn with_machine<T>(
        &mut self,
        machine: MachineIndex,
        act: impl FnOnce(&mut Process) -> T,
    ) -> Option<T> {
        let host = self.transport.machines[machine].host?;
        let result = act(self.hosts[host.slot()].lockstep_mut()?);
        self.transport.woken.push(host);
        Some(result)
    }

    fn record_datagram(&mut self, sent: &Sent, event: DatagramEvent) {
        self.records.datagram(self.now, &sent.datagram, event);
    }
}

impl Sent {
    fn route(&self) -> Route<'_> {
        let Datagram { src, dest, .. } = &self.datagram;
        Route { src, dest, is_between_nodes: self.is_between_nodes }
    }

    /// The approximate memory that one of its flights takes, in bytes.
    fn weight(&self) -> usize {
        self.packet.bytes.len() + size_of::<Self>()
    }
}
