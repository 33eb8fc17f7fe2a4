//! Programs whose TCP and UDP go through the world: ordinary nodes, machines with servers, and the
//! clients of those machines.

use std::io;
use std::net::SocketAddrV4;

use glomers_lockstep::Process;
use glomers_lockstep::host::Miss;
use glomers_lockstep::net::Network;
use glomers_node::sans_io::CrashLoss;
use glomers_node::{NodeId, Time};

use crate::connection::{Connection, ConnectionEvent, Side};
use crate::datagram::{Datagram, DatagramEvent, DatagramStatistics};
use crate::ids::HostIndex;
use crate::lockstep::Purpose;
use crate::network::{ConnectionStatistics, RuleId};
use crate::program::{HostSpec, SpawnError};
use crate::records::Payload;
use crate::transport::{MAX_TCP_NODES, PublishedPort, Stack, TcpOptions, Transport, client_name};
use crate::world::World;
use crate::world::turn::Timer;

impl World {
    /// Gives each program that starts from now on under virtual time an address and a host name.
    /// Its TCP connections and UDP datagrams then go through this world's latency, rules and
    /// journal, and it can reach nothing outside the world. Only the first call has an effect.
    /// The addresses depend on the [machine model](Self::set_machine_model) at that time.
    ///
    /// - A cut link holds data until it heals, and makes `connect` hang. A lost segment is
    ///   retransmitted. Timeouts and keep-alive work as on Linux.
    /// - A kill closes the host's sockets. If it also discards unsynced data, it is a power
    ///   failure: the machine answers nothing until its restart.
    /// - A sender blocks when 256 KiB are in flight, or as much as its `SO_SNDBUF` allows.
    /// - Rules drop, delay and copy datagrams as they do messages.
    #[expect(clippy::needless_pass_by_value, reason = "the signature is released")]
    pub fn enable_tcp(&mut self, options: TcpOptions) {
        let random = self.random("tcp splits");
        let model = self.programs.machine;
        self.transport.get_or_insert_with(|| Box::new(Transport::new(&options, model, random)));
    }

    /// Like [`add_lockstep`](Self::add_lockstep), for a node that consists of ordinary servers
    /// and knows nothing about messages. Both its stdout and its stderr go to its log. It inherits
    /// only the variables `PATH`, `HOME`, `LD_LIBRARY_PATH` and `JAVA_HOME`, and its `LANG` is
    /// `C.UTF-8`.
    ///
    /// # Errors
    /// If the program can't be started, or [`enable_tcp`](Self::enable_tcp) was given no node of
    /// that name.
    pub fn add_machine(
        &mut self,
        id: NodeId,
        spec: &HostSpec,
        kill_loss: CrashLoss,
    ) -> Result<HostIndex, SpawnError> {
        self.start_lockstep(id, spec, kill_loss, Purpose::Machine)
    }

    /// Like [`add_machine`](Self::add_machine), for a program whose stdout has messages.
    pub fn add_test_machine(
        &mut self,
        id: NodeId,
        spec: &HostSpec,
    ) -> Result<HostIndex, SpawnError> {
        self.start_lockstep(id, spec, CrashLoss::Nothing, Purpose::Test)
    }

    /// Starts the client of the machine `node`: an ordinary program, which receives all messages
    /// for `node` and sends its own under that name.
    ///
    /// It runs on a host of its own, named by [`client_name`], so it outlives the machine's kills.
    /// Its connections have latency, but [by default](TcpOptions::exempts_clients) no rule applies
    /// to them.
    ///
    /// # Errors
    /// If the program can't be started, or [`enable_tcp`](Self::enable_tcp) was given no node of
    /// that name.
    pub fn add_machine_client(
        &mut self,
        node: &NodeId,
        spec: &HostSpec,
    ) -> Result<HostIndex, SpawnError> {
        let host =
            self.start_lockstep(client_name(node), spec, CrashLoss::Nothing, Purpose::Client)?;
        self.network.set_alias(host, node.clone());
        Ok(host)
    }

    /// Writes a line to the standard input of a machine, whose messages may go to its client. The
    /// journal does not record it.
    pub fn write_to_console(&mut self, host: HostIndex, line: &str) {
        if let Some(program) = self.hosts[host.slot()].program_mut() {
            program.console.extend(line.bytes().chain([b'\n']));
            self.mark_ready(host);
        }
    }

    /// The addresses on which a host listens for simulated TCP connections, in ascending order.
    pub fn listeners(&self, host: HostIndex) -> Vec<SocketAddrV4> {
        self.hosts[host.slot()].lockstep().map(Process::listeners).unwrap_or_default()
    }

    /// Resets each open connection between two hosts for which `select(initiator, acceptor)` is
    /// true, at both ends at once. Returns the number of connections.
    pub fn reset_connections(&mut self, mut select: impl FnMut(&NodeId, &NodeId) -> bool) -> usize {
        let select = |it: &Connection| !it.is_loopback() && select(&it.initiator, &it.acceptor);
        self.with_transport(|stack| stack.reset(select)).unwrap_or(0)
    }

    /// Adds a watcher, which is called for each event of each connection between two hosts.
    pub fn watch_connections(
        &mut self,
        watcher: impl FnMut(Time, &Connection, &ConnectionEvent) + 'static,
    ) {
        self.records.connection_watchers.push(Box::new(watcher));
    }

    /// Adds a watcher, which is called for the data of each write and each datagram.
    pub fn watch_payloads(&mut self, watcher: impl FnMut(&Payload<'_>) + 'static) {
        self.records.payload_watchers.push(Box::new(watcher));
    }

    /// The totals over all connections. They don't count as messages.
    pub fn connection_statistics(&self) -> ConnectionStatistics {
        self.records.connection_statistics
    }

    /// Adds a watcher, which is called for each event of each datagram between two hosts.
    pub fn watch_datagrams(
        &mut self,
        watcher: impl FnMut(Time, &Datagram, &DatagramEvent) + 'static,
    ) {
        self.records.datagram_watchers.push(Box::new(watcher));
    }

    /// The totals over all datagrams. They don't count as messages.
    pub fn datagram_statistics(&self) -> DatagramStatistics {
        self.records.datagram_statistics
    }

    /// Whether [`enable_tcp`](Self::enable_tcp) was called.
    pub fn has_tcp(&self) -> bool {
        self.transport.is_some()
    }

    /// The network of a program that is about to start; `None` if it uses the real machine's.
    pub(crate) fn network_of(
        &self,
        id: &NodeId,
        purpose: Purpose,
    ) -> Result<Option<Network>, SpawnError> {
        let reason = match &self.transport {
            None if purpose != Purpose::Machine => return Ok(None),
            None => "a machine needs a world with TCP enabled".to_owned(),
            Some(transport) => match transport.machines.network_of(id) {
                Some(network) => {
                    let ports = transport.localhost.declared.iter().map(|it| it.port);
                    return Ok(Some(network.published_ports(ports.collect())));
                }
                None => format!(
                    "it has no address on the simulated network, which is limited to the first \
                     {MAX_TCP_NODES} nodes that were declared at the start"
                ),
            },
        };
        Err(SpawnError::System { node: id.clone(), source: io::Error::other(reason) })
    }

    /// Acts on the sockets, if TCP is enabled. Then schedules their timers, and wakes the
    /// programs whose sockets have changed.
    pub(crate) fn with_transport<T>(&mut self, act: impl FnOnce(&mut Stack<'_>) -> T) -> Option<T> {
        let mut stack = Stack {
            now: self.clock.now(),
            transport: self.transport.as_deref_mut()?,
            network: &mut self.network,
            records: &mut self.records,
            hosts: &mut self.hosts,
        };
        let result = act(&mut stack);
        let mut woken = Vec::new();
        while let Some(host) = stack.transport.woken.pop() {
            // A paused program takes no step, but its machine still buffers and acknowledges data.
            if stack.network.endpoint(host).is_paused {
                stack.collect(host);
            }
            woken.push(host);
        }
        for (at, timer) in stack.transport.new_timers.drain(..) {
            self.timers.plan(at, Timer::Transport(timer));
        }
        for host in woken {
            self.mark_ready(host);
        }
        Some(result)
    }

    /// The connection with this number, unless both of its ends are gone.
    pub fn connection(&mut self, number: u64) -> Option<Connection> {
        self.with_transport(|stack| stack.connection(number))?
    }

    /// How many of a machine's processes have died by a signal such as SIGSEGV or SIGABRT.
    pub fn crash_count(&self, host: HostIndex) -> u64 {
        self.hosts[host.slot()].lockstep().map_or(0, |process| process.counters().crashes)
    }

    /// Resets one connection at both ends. Returns whether it was open.
    pub fn reset_connection(&mut self, number: u64) -> bool {
        self.with_transport(|stack| stack.reset(|it| it.number == number)) == Some(1)
    }

    /// Holds what one side of a connection sends, until `rule` is removed.
    pub fn hold_connection(&mut self, number: u64, from: Side, rule: RuleId) {
        self.with_transport(|stack| stack.hold_until(number, from, rule));
    }

    /// From now on, nothing arrives on the connections of `host` to itself: no request or reply,
    /// even if it is in flight, and no close or reset. New connections are still established. Only
    /// a test has such connections. Those to the `spared_ports` keep working.
    pub fn withhold_own_requests(&mut self, host: HostIndex, spared_ports: &[u16]) {
        self.with_transport(|stack| stack.withhold_own_requests(host, spared_ports));
    }

    /// Declares the ports of `localhost` for the machines that start from now on.
    pub fn publish_ports(&mut self, ports: Vec<PublishedPort>) {
        if let Some(transport) = &mut self.transport {
            transport.localhost.declared = ports;
        }
    }

    /// The latest attempts to reach a server that have failed without any traffic, in their order.
    pub fn misses(&mut self) -> Vec<(Time, NodeId, Miss)> {
        self.with_transport(|stack| stack.misses()).unwrap_or_default()
    }
}
