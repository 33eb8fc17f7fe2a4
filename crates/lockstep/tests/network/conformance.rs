//! C programs observe the same behavior on the real kernel and on a simulated network.

use std::collections::{BTreeMap, VecDeque};
use std::net::{Ipv6Addr, SocketAddrV4, UdpSocket};
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use glomers_lockstep::net::{ConnectionError, ConnectionId, Datagram, DatagramError, SocketEvent};
use glomers_lockstep::{Output, Process, Program};

use super::{OTHER, OWN, container, network};
use crate::requirements::skip;
use crate::support::{
    SECOND_NS, compile, differences, enter_container, output_of, run, within_limit,
};

const LATENCY_NS: u64 = 100_000;

static TCP: LazyLock<Suite> = LazyLock::new(|| Suite::new("tcp"));
static UDP: LazyLock<Suite> = LazyLock::new(|| Suite::new("udp"));

/// A test program, and what it prints on the real kernel.
struct Suite {
    file: PathBuf,
    on_kernel: String,
}

impl Suite {
    fn new(name: &str) -> Suite {
        let file = compile(&format!("{name}.c"), name, &[]);
        let output = output_of(Command::new(&file).args(["127.0.0.1"; 2])).expect("it starts");
        Suite { file, on_kernel: String::from_utf8(output.stdout).expect("it is text") }
    }

    #[track_caller]
    fn assert_conforms(&self, simulated: &str) {
        assert!(self.on_kernel.ends_with("done\n"), "{}", self.on_kernel);
        let differences = differences(&self.on_kernel, simulated);
        assert!(differences.is_empty(), "{differences}");
    }

    #[track_caller]
    fn check_within_a_machine(&self) {
        let program = Program::new(&self.file).arguments(["127.0.0.1"; 2]).network(network());
        let simulated = run(&program);
        self.assert_conforms(&simulated.stdout);
        assert_eq!(simulated.notices, []);
    }

    #[track_caller]
    fn check_between_machines(&self) {
        let addresses = [OWN.to_string(), OTHER.to_string()];
        let program = Program::new(&self.file).arguments(addresses).network(network());
        let [first, second] = [(); 2].map(|()| Mirror::default().run(&program));
        self.assert_conforms(&first.0);
        assert!(first.1.len() > 100 && first == second);
    }
}

/// A network that returns a machine's traffic to that machine, with some latency.
#[derive(Default)]
struct Mirror {
    in_flight: VecDeque<(u64, SocketEvent)>,
    datagrams: VecDeque<(u64, Datagram)>,
    peers: BTreeMap<ConnectionId, ConnectionId>,
    ended: Vec<ConnectionId>,
}

impl Mirror {
    /// Runs a program to its end. Returns its output, and a summary of each event.
    fn run(mut self, program: &Program) -> (String, Vec<String>) {
        let mut process = Process::start(program).expect("it starts");
        let (mut output, mut trace, mut now_ns) = (Output::default(), Vec::new(), 0);
        while process.exit_status().is_none() && now_ns < 100 * SECOND_NS {
            while self.in_flight.front().is_some_and(|&(due_ns, _)| due_ns <= now_ns) {
                let (_, event) = self.in_flight.pop_front().expect("it is there");
                self.deliver(&mut process, event, now_ns);
            }
            while self.datagrams.front().is_some_and(|&(due_ns, _)| due_ns <= now_ns) {
                reflect(&mut process, self.datagrams.pop_front().expect("it is there").1);
            }
            process.step(now_ns, b"", &mut output).expect("it runs");
            for event in process.take_socket_events() {
                trace.push(match &event {
                    SocketEvent::Data { connection, bytes } => {
                        format!("{now_ns} {connection:?} {}", bytes.len())
                    }
                    event => format!("{now_ns} {event:?}"),
                });
                self.in_flight.push_back((now_ns + LATENCY_NS, event));
            }
            for datagram in process.take_datagrams() {
                trace.push(format!("{now_ns} {} {}", datagram.source, datagram.bytes.len()));
                self.datagrams.push_back((now_ns + LATENCY_NS, datagram));
            }
            let event_ns = self.in_flight.front().map(|&(due_ns, _)| due_ns);
            let datagram_ns = self.datagrams.front().map(|&(due_ns, _)| due_ns);
            let times = [event_ns, datagram_ns, process.deadline_ns()];
            let Some(next_ns) = times.into_iter().flatten().min() else { break };
            now_ns = next_ns;
        }
        assert_eq!(process.notices(), []);
        (String::from_utf8(output.stdout).expect("it is text"), trace)
    }

    fn deliver(&mut self, process: &mut Process, event: SocketEvent, now_ns: u64) {
        let sender = event.connection();
        let peer = self.peers.get(&sender).copied().filter(|peer| !self.ended.contains(peer));
        if let SocketEvent::Close { .. } | SocketEvent::Reset { .. } = event {
            self.ended.push(sender);
        }
        match (event, peer) {
            (event @ SocketEvent::Connect { local, remote, .. }, _) => {
                if self.ended.contains(&sender) {
                    return;
                }
                let source = SocketAddrV4::new(OTHER, local.port());
                match process.accept_connection(SocketAddrV4::new(OWN, remote.port()), source) {
                    Ok(accepted) => {
                        self.peers.extend([(sender, accepted), (accepted, sender)]);
                        process.complete_connect(sender);
                    }
                    Err(ConnectionError::TimedOut) => {
                        self.in_flight.push_back((now_ns + LATENCY_NS, event));
                    }
                    Err(error) => process.fail_connection(sender, error),
                }
            }
            (SocketEvent::Data { .. }, None) => {
                process.fail_connection(sender, ConnectionError::Reset);
            }
            (SocketEvent::Data { bytes, .. }, Some(peer)) => process.deliver(peer, &bytes),
            (SocketEvent::Received { bytes, .. }, Some(peer)) => process.acknowledge(peer, bytes),
            (SocketEvent::Shutdown { .. }, Some(peer)) => process.deliver_shutdown(peer),
            (SocketEvent::Reset { .. }, Some(peer)) => {
                process.fail_connection(peer, ConnectionError::Reset);
            }
            _ => {}
        }
    }
}

/// Returns a datagram to the machine that sent it, as if another had sent it.
fn reflect(process: &mut Process, Datagram { source, destination, bytes, .. }: Datagram) {
    let from = SocketAddrV4::new(OTHER, source.port());
    let to = SocketAddrV4::new(OWN, destination.port());
    if process.deliver_datagram(&Datagram::new(from, to, bytes)) == Err(DatagramError::Refused) {
        process.refuse_datagram(source, destination);
    }
}

#[test]
fn connections_within_a_machine_behave_as_on_the_kernel() {
    within_limit(|| TCP.check_within_a_machine());
}

#[test]
fn connections_between_machines_behave_as_on_the_kernel_and_are_deterministic() {
    within_limit(|| TCP.check_between_machines());
}

#[test]
fn datagrams_within_a_machine_behave_as_on_the_kernel() {
    within_limit(|| UDP.check_within_a_machine());
}

#[test]
fn datagrams_between_machines_behave_as_on_the_kernel_and_are_deterministic() {
    within_limit(|| UDP.check_between_machines());
}

#[test]
fn options_behave_as_on_the_kernel() {
    within_limit(|| Suite::new("socket_options").check_within_a_machine());
}

#[test]
fn dual_stack_sockets_behave_as_on_the_kernel() {
    if UdpSocket::bind((Ipv6Addr::LOCALHOST, 0)).is_err() {
        return skip("the machine has no IPv6 on loopback");
    }
    within_limit(|| {
        let suite = Suite::new("ipv6");
        let simulated = run(&Program::new(&suite.file).network(container::network()));
        suite.assert_conforms(&simulated.stdout);
        assert_eq!(simulated.notices, []);
    });
}

#[test]
fn sockets_behave_as_on_the_kernel_in_a_container() {
    within_limit(|| {
        enter_container(false);
        for suite in [&TCP, &UDP] {
            let program = Program::new(&suite.file).arguments(["127.0.0.1"; 2]).network(network());
            suite.assert_conforms(&run(&program).stdout);
        }
    });
}
