//! Published ports: `localhost` leads a test to the one machine that serves a port, and every
//! machine to those that are [declared](PublishedPort).
//!
//! A machine serves a port from the time that it first listens there, also while it is down. After
//! the translation here, the traffic is the same as if the test had used that machine's name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

use glomers_lockstep::Process;
use glomers_lockstep::host::Miss;
use glomers_lockstep::net::{ConnectionError, ConnectionId, Datagram, Port, ServedPorts};
use glomers_node::NodeId;
use glomers_protocol::text::list;

use super::machines::MachineIndex;
use super::{Stack, TransportTimer};
use crate::ids::HostIndex;
use crate::model_limit::{Deviation, ModelLimit};
use crate::network::MIN_SEGMENT_LATENCY;

/// How many hosts a message lists.
const MAX_LISTED: usize = 4;

/// A TCP port of `localhost` that leads every machine to one of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublishedPort {
    /// The port of `localhost`.
    pub port: u16,
    /// The machine that it leads to.
    pub node: NodeId,
    /// The port there.
    pub target: u16,
}

#[derive(Debug, Default)]
pub(crate) struct Localhost {
    pub(crate) declared: Vec<PublishedPort>,
    preferred: Vec<NodeId>,
    /// A port keeps the machine that it first led to.
    published: BTreeMap<Port, MachineIndex>,
    /// The real source and destination of the datagrams that were sent to `localhost`.
    flows: BTreeSet<(SocketAddrV4, SocketAddrV4)>,
}

/// Traffic that has no machine to go to.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Attempt {
    Connection(ConnectionId),
    /// A datagram's source and destination.
    Datagram(SocketAddrV4, SocketAddrV4),
}

impl Localhost {
    pub(super) fn new(preferred: Vec<NodeId>) -> Self {
        Self { preferred, ..Self::default() }
    }

    /// The address by which the socket at `local` knows `remote`.
    pub(super) fn alias(&self, local: SocketAddrV4, remote: SocketAddrV4) -> SocketAddrV4 {
        match self.flows.contains(&(local, remote)) {
            true => SocketAddrV4::new(Ipv4Addr::LOCALHOST, remote.port()),
            false => remote,
        }
    }
}

impl Stack<'_> {
    /// The machine and the port that a host's connection to an address reaches.
    pub(super) fn acceptor(
        &mut self,
        host: HostIndex,
        remote: SocketAddrV4,
    ) -> Option<(MachineIndex, u16)> {
        let is_localhost = *remote.ip() == Ipv4Addr::LOCALHOST;
        let mut declared = self.transport.localhost.declared.iter().filter(|_| is_localhost);
        if let Some(PublishedPort { node, target, .. }) =
            declared.find(|it| it.port == remote.port())
        {
            return Some((self.transport.machines.named(node)?, *target));
        }
        Some((self.destination(host, *remote.ip(), Port::Tcp(remote.port()))?, remote.port()))
    }

    /// The machine that a host reaches at a port of an address.
    fn destination(
        &mut self,
        host: HostIndex,
        address: Ipv4Addr,
        port: Port,
    ) -> Option<MachineIndex> {
        if address != Ipv4Addr::LOCALHOST {
            return self.transport.machines.at(address);
        }
        let known = self.transport.localhost.published.get(&port).copied();
        known.or_else(|| self.publish(host, port))
    }

    /// Addresses a datagram to the machine that it reaches. Refuses it if there is none.
    pub(super) fn address_datagram(
        &mut self,
        host: HostIndex,
        packet: &mut Datagram,
    ) -> Option<MachineIndex> {
        let Datagram { source, destination, .. } = *packet;
        let Some(to) = self.destination(host, *destination.ip(), Port::Udp(destination.port()))
        else {
            self.refuse(host, Attempt::Datagram(source, destination));
            return None;
        };
        packet.destination.set_ip(self.transport.machines[to].address);
        let (flows, flow) = (&mut self.transport.localhost.flows, (source, packet.destination));
        if packet.destination == destination {
            flows.remove(&flow);
        } else {
            flows.insert(flow);
        }
        Some(to)
    }

    /// Refuses an attempt. That takes a moment, so time passes for a program that keeps trying.
    pub(super) fn refuse(&mut self, host: HostIndex, attempt: Attempt) {
        let timer = TransportTimer::Refusal(host, attempt);
        self.transport.new_timers.push((self.now + MIN_SEGMENT_LATENCY, timer));
    }

    pub(super) fn report_refusal(&mut self, host: HostIndex, attempt: Attempt) {
        let Some(process) = self.hosts[host.slot()].lockstep_mut() else { return };
        match attempt {
            Attempt::Connection(id) => process.fail_connection(id, ConnectionError::Refused),
            Attempt::Datagram(source, destination) => process.refuse_datagram(source, destination),
        }
        self.transport.woken.push(host);
    }

    /// The ports that a machine's hosts have served so far.
    pub(super) fn served_ports(&self, index: MachineIndex) -> ServedPorts {
        let machine = &self.transport.machines[index];
        let process = machine.host.and_then(|host| self.hosts[host.slot()].lockstep());
        let mut ports = process.map(Process::served_ports).unwrap_or_default();
        for (&port, &was_reachable) in &machine.served_ports {
            *ports.entry(port).or_default() |= was_reachable;
        }
        ports
    }

    /// Chooses the machine for a port. If the port is served only at loopback addresses, one of
    /// those machines gets the traffic, and explains why it refuses it.
    fn publish(&mut self, test: HostIndex, port: Port) -> Option<MachineIndex> {
        let machines = &self.transport.machines;
        let others = machines.indices().filter(|&index| machines[index].host != Some(test));
        let (reachable, unreachable): (Vec<_>, Vec<_>) = others
            .filter_map(|index| Some((index, *self.served_ports(index).get(&port)?)))
            .partition(|&(_, is_reachable)| is_reachable);
        let preferred =
            self.transport.localhost.preferred.iter().find_map(|name| {
                reachable.iter().find(|&&(index, _)| machines[index].name == *name)
            });
        match (preferred, &reachable[..]) {
            (Some(&(index, _)), _) | (None, &[(index, _)]) => {
                self.transport.localhost.published.insert(port, index);
                Some(index)
            }
            (None, []) => {
                if let (Port::Tcp(port), []) = (port, &unreachable[..]) {
                    self.record_miss(test, Miss::ClosedPort(port));
                }
                unreachable.first().map(|&(index, _)| index)
            }
            (None, [(first, _), ..]) => {
                let (Port::Tcp(number) | Port::Udp(number)) = port;
                let names = reachable.iter().map(|&(index, _)| machines[index].name.to_string());
                let description = format!(
                    "it could not reach localhost:{number}, because {} listen on that port. Use \
                     a host's name, or choose one with `localhost = [\"{}\"]` in [test]",
                    list(names, MAX_LISTED),
                    machines[*first].name,
                );
                let host = self.network.endpoint(test);
                let limit =
                    ModelLimit::new(host.id.clone(), self.now, Deviation::LostTraffic, description);
                self.records.model_limit(host, limit);
                None
            }
        }
    }
}
