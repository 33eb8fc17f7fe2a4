//! `tcp.c` observes the same behavior on the real kernel and on a simulated network.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddrV4;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use glomers_lockstep::net::{ConnectionError, ConnectionId, SocketEvent};
use glomers_lockstep::{Output, Process, Program};

use super::{OTHER, OWN, network};
use crate::support::{SECOND_NS, compile, differences, enter_container, run, within_limit};

const LATENCY_NS: u64 = 100_000;

static SUITE: LazyLock<PathBuf> = LazyLock::new(|| compile("tcp.c", "tcp", &[]));
static ON_KERNEL: LazyLock<String> = LazyLock::new(|| {
    let output = Command::new(&*SUITE).args(["127.0.0.1"; 2]).output().expect("it starts");
    String::from_utf8(output.stdout).expect("it is text")
});

#[track_caller]
fn assert_conforms(simulated: &str) {
    assert!(ON_KERNEL.ends_with("done\n"), "{}", *ON_KERNEL);
    let differences = differences(&ON_KERNEL, simulated);
    assert!(differences.is_empty(), "{differences}");
}

/// A network that returns a machine's connections to that machine, with some latency.
#[derive(Default)]
struct Mirror {
    in_flight: VecDeque<(u64, SocketEvent)>,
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
            let arrival_ns = self.in_flight.front().map(|&(due_ns, _)| due_ns);
            let Some(next_ns) = arrival_ns.into_iter().chain(process.deadline_ns()).min() else {
                break;
            };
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

#[test]
fn connections_within_a_machine_behave_as_on_the_kernel() {
    within_limit(|| {
        let simulated = run(&Program::new(&*SUITE).arguments(["127.0.0.1"; 2]).network(network()));
        assert_conforms(&simulated.stdout);
        assert_eq!(simulated.notices, []);
    });
}

#[test]
fn connections_behave_as_on_the_kernel_in_a_container() {
    within_limit(|| {
        enter_container(false);
        let simulated = run(&Program::new(&*SUITE).arguments(["127.0.0.1"; 2]).network(network()));
        assert_conforms(&simulated.stdout);
    });
}

#[test]
fn connections_between_machines_behave_as_on_the_kernel_and_are_deterministic() {
    within_limit(|| {
        let addresses = [OWN.to_string(), OTHER.to_string()];
        let program = Program::new(&*SUITE).arguments(addresses).network(network());
        let [first, second] = [(); 2].map(|()| Mirror::default().run(&program));
        assert_conforms(&first.0);
        assert!(first.1.len() > 100 && first == second);
    });
}
