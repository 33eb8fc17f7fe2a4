//! TCP and UDP between programs under virtual time.
//!
//! Lockstep gives each program its sockets, and reports what the program does with them. This
//! module is everything between two sockets. It models what a program can observe of TCP on Linux,
//! not the packets: each direction of a connection is a queue, whose first segment waits until the
//! network's rules let it pass.
//!
//! - `machines`: addresses and host names; `localhost`: the published ports.
//! - `misses`: the attempts that have reached no machine.
//! - `stream`: the state of one connection; `loopback`: those of a test to its own listeners.
//! - `sending`: turns a program's calls into segments; `transit`: when a segment passes;
//!   `receiving`: hands segments to sockets.
//! - `timeouts`: how an end gives up; `failures`: kills, power failures and injected resets.
//! - `datagrams`: UDP.

mod datagrams;
mod failures;
mod localhost;
mod loopback;
mod machines;
mod misses;
mod receiving;
mod sending;
mod stream;
mod timeouts;
mod transit;

use std::collections::BTreeMap;

use glomers_lockstep::Process;
use glomers_lockstep::net::ConnectionId;
use glomers_node::{NodeId, Random, Time};

use self::datagrams::Datagrams;
pub use self::localhost::PublishedPort;
use self::localhost::{Attempt, Localhost};
use self::machines::Machines;
pub use self::machines::{MAX_TCP_NODES, client_name, machine_of_client, node_address};
use self::misses::Misses;
use self::stream::{EndState, Stream};
use crate::connection::{ConnectionEvent, Side};
use crate::host::Host;
use crate::ids::HostIndex;
use crate::machine::MachineModel;
use crate::network::Network;
use crate::records::Records;

/// The probabilities of splitting a write, of which each seed chooses one.
const SPLIT_PROBABILITIES: [f64; 3] = [0.0, 0.01, 0.1];

/// The options of [`World::enable_tcp`](crate::World::enable_tcp).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TcpOptions {
    /// Every node that will run, including those that join later. Its index here determines a
    /// node's [address](node_address).
    pub nodes: Vec<NodeId>,
    /// Whether the seed may split a write into pieces that arrive at different times.
    pub splits_data: bool,
    /// Whether the traffic of the machines' clients bypasses the network's rules.
    pub exempts_clients: bool,
    /// The node for which `localhost` leads to the other nodes' ports, unless it serves the port.
    pub test: Option<NodeId>,
    /// The nodes that `localhost` prefers, in this order, if several serve a port.
    pub localhost: Vec<NodeId>,
}

impl TcpOptions {
    /// Options for these nodes, with splitting, and without rules for clients.
    pub fn new(nodes: Vec<NodeId>) -> Self {
        Self { nodes, splits_data: true, exempts_clients: true, test: None, localhost: Vec::new() }
    }
}

/// The machines of a world, and the connections and datagrams between them.
#[derive(Debug)]
pub(crate) struct Transport {
    pub(crate) machines: Machines,
    pub(crate) localhost: Localhost,
    misses: Misses,
    /// The connections that have a socket at one end at least, by number.
    streams: BTreeMap<u64, Box<Stream>>,
    next_number: u64,
    /// The connection and side of each socket.
    sockets: BTreeMap<(HostIndex, ConnectionId), (u64, Side)>,
    split_probability: f64,
    split_random: Random,
    datagrams: Datagrams,
    /// The timers that the world has yet to schedule.
    pub(crate) new_timers: Vec<(Time, TransportTimer)>,
    /// The hosts whose sockets have changed, and that the world has yet to wake.
    pub(crate) woken: Vec<HostIndex>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum TransportTimer {
    Connection(ConnectionTimer),
    /// The datagram with this key is due.
    Datagram(u64),
    /// A host learns that no machine serves the port that it has tried.
    Refusal(HostIndex, Attempt),
}

/// A timer of one side of a connection. It has no effect if it has become obsolete.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectionTimer {
    number: u64,
    side: Side,
    kind: TimerKind,
}

#[derive(Debug, Clone, Copy)]
enum TimerKind {
    /// The first segment that the side has sent may be able to pass.
    Transit,
    ConnectTimeout,
    UserTimeout,
    KeepAlive,
}

/// [`Transport`] with the parts of the world that it acts on.
pub(crate) struct Stack<'a> {
    pub(crate) now: Time,
    pub(crate) transport: &'a mut Transport,
    pub(crate) network: &'a mut Network,
    pub(crate) records: &'a mut Records,
    pub(crate) hosts: &'a mut [Host],
}

impl Transport {
    pub(crate) fn new(options: &TcpOptions, model: MachineModel, mut split_random: Random) -> Self {
        let chosen = split_random.choose(&SPLIT_PROBABILITIES).filter(|_| options.splits_data);
        Self {
            machines: Machines::new(
                &options.nodes,
                options.exempts_clients,
                model,
                options.test.as_ref(),
            ),
            localhost: Localhost::new(options.localhost.clone()),
            misses: Misses::new(),
            streams: BTreeMap::new(),
            next_number: 0,
            sockets: BTreeMap::new(),
            split_probability: chosen.copied().unwrap_or(0.0),
            split_random,
            datagrams: Datagrams::default(),
            new_timers: Vec::new(),
            woken: Vec::new(),
        }
    }
}

impl Stack<'_> {
    pub(crate) fn handle_timer(&mut self, timer: TransportTimer) {
        let ConnectionTimer { number, side, kind } = match timer {
            TransportTimer::Connection(timer) => timer,
            TransportTimer::Datagram(key) => return self.land(key),
            TransportTimer::Refusal(host, attempt) => return self.report_refusal(host, attempt),
        };
        self.update(number, |stack, stream| match kind {
            TimerKind::Transit => stack.advance(stream, side),
            TimerKind::ConnectTimeout => stack.check_connect(stream),
            TimerKind::UserTimeout => stack.check_user_timeout(stream, side),
            TimerKind::KeepAlive => stack.probe(stream, side),
        });
    }

    /// Applies `change` to a connection, if it exists, and forgets the connection once neither end
    /// has a socket.
    fn update(&mut self, number: u64, change: impl FnOnce(&mut Self, &mut Stream)) {
        let Some(mut stream) = self.transport.streams.remove(&number) else { return };
        change(self, &mut stream);
        if Side::BOTH.iter().any(|side| stream.end(*side).socket().is_some()) {
            self.transport.streams.insert(number, stream);
        } else if let Some(cause) = stream.unrecorded_reset() {
            self.record(&stream, ConnectionEvent::Reset { cause });
        }
    }

    fn update_all(&mut self, mut change: impl FnMut(&mut Self, &mut Stream)) {
        let numbers: Vec<u64> = self.transport.streams.keys().copied().collect();
        for number in numbers {
            self.update(number, &mut change);
        }
    }

    fn set_state(&mut self, stream: &mut Stream, side: Side, state: EndState) {
        if let Some(socket) = stream.end(side).socket() {
            self.transport.sockets.remove(&socket);
        }
        stream.end_mut(side).state = state;
        if let Some(socket) = stream.end(side).socket() {
            self.transport.sockets.insert(socket, (stream.connection.number, side));
        }
    }

    /// Calls `act` on the socket at one end, if there is one, and wakes its program.
    fn with_socket(
        &mut self,
        stream: &Stream,
        side: Side,
        act: impl FnOnce(&mut Process, ConnectionId),
    ) {
        if let Some((host, id)) = stream.end(side).socket()
            && let Some(process) = self.hosts[host.slot()].lockstep_mut()
        {
            act(process, id);
            self.transport.woken.push(host);
        }
    }

    fn set_timer(&mut self, at: Time, stream: &Stream, side: Side, kind: TimerKind) {
        let timer = ConnectionTimer { number: stream.connection.number, side, kind };
        self.transport.new_timers.push((at, TransportTimer::Connection(timer)));
    }

    fn record(&mut self, stream: &Stream, event: ConnectionEvent) {
        self.records.connection(self.now, &stream.connection, event);
    }
}
