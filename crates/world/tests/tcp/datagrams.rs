//! What each fault does to UDP. `n1` sends numbered datagrams to `n0`.

use std::io::ErrorKind;
use std::net::UdpSocket;
use std::time::Duration;

use glomers_node::sans_io::CrashLoss;
use glomers_world::{Duplication, Hold, Loss, NetworkStatistics, Reordering, Rule};

use super::machines::{Machines, to_acceptor};
use crate::cluster::in_lockstep;

const DELAY: Duration = Duration::from_millis(20);

/// Starts both machines. `n1` continues with its commands at 100 ms.
fn start(seed: u64, commands: &str) -> Machines {
    let mut machines = Machines::with(seed, false);
    machines.start("n0", "receive 53");
    machines.start("n1", &format!("connect-udp n0 53 sleep 100 {commands}"));
    machines
}

/// Sends the numbers below 100 under a rule.
fn send_under(seed: u64, rule: impl Rule + 'static) -> Machines {
    let mut machines = start(seed, "send 100");
    machines.world.install_rule(rule);
    machines.run_until(10_000);
    machines
}

fn received(machines: &Machines) -> Vec<u64> {
    let results = machines.results("n0", "datagram");
    results.iter().map(|(_, text)| text.parse().expect("it is a number")).collect()
}

/// The datagrams that were sent, delivered, refused and dropped.
fn totals(machines: &Machines) -> [u64; 4] {
    let statistics = machines.world.datagram_statistics();
    [statistics.sent, statistics.delivered, statistics.refused, statistics.dropped]
}

#[test]
fn a_datagram_takes_the_latency_of_its_link() {
    in_lockstep(|| {
        let mut machines = start(1, "send 2");
        machines.run_until(200);
        machines.assert_results("n0", "datagram", &[(110, "0"), (111, "1")]);
        assert_eq!(totals(&machines), [2, 2, 0, 0]);
        assert_eq!(machines.world.network_statistics(), NetworkStatistics::default());
        assert_eq!(machines.world.model_limits(), []);
    });
}

#[test]
fn a_lost_datagram_is_not_retransmitted() {
    in_lockstep(|| {
        let machines = send_under(1, Loss { probability: 0.3 });
        let count = received(&machines).len() as u64;
        assert!((50..90).contains(&count), "{count}");
        assert_eq!(totals(&machines), [100, count, 0, 100 - count]);
    });
}

#[test]
fn a_duplicate_reaches_the_program() {
    in_lockstep(|| {
        let mut numbers = received(&send_under(1, Duplication { probability: 1.0, lag: DELAY }));
        numbers.sort_unstable();
        assert_eq!(numbers, (0..100).flat_map(|number| [number; 2]).collect::<Vec<_>>());
    });
}

#[test]
fn datagrams_overtake_each_other() {
    in_lockstep(|| {
        let mut numbers = received(&send_under(1, Reordering { probability: 0.5, delay: DELAY }));
        assert!(!numbers.is_sorted(), "{numbers:?}");
        numbers.sort_unstable();
        assert_eq!(numbers, (0..100).collect::<Vec<_>>());
    });
}

#[test]
fn a_partition_drops_datagrams_and_a_hold_delays_them() {
    in_lockstep(|| {
        let mut machines = start(1, "send 2 sleep 1000 send 2 sleep 1000 send 1");
        let partition = machines.partition();
        machines.run_until(1_000);
        machines.world.remove_rule(partition);
        let hold = machines.world.install_rule(Hold::once(to_acceptor()));
        machines.run_until(3_000);
        assert_eq!(received(&machines), [3, 4]);
        machines.world.remove_rule(hold);
        machines.run_until(4_000);
        assert_eq!(received(&machines), [3, 4, 2]);
        assert_eq!(totals(&machines), [5, 3, 0, 2]);
    });
}

#[test]
fn a_killed_receiver_refuses_datagrams_unless_it_has_no_power() {
    in_lockstep(|| {
        let cases: [(_, &[(u64, &str)], _); 2] = [
            (CrashLoss::Nothing, &[(120, "ECONNREFUSED")], [1, 0, 1, 0]),
            (CrashLoss::Unsynced, &[], [1, 0, 0, 1]),
        ];
        for (loss, reads, expected) in cases {
            let mut machines = Machines::new();
            let receiver = machines.start_with("n0", "receive 53", loss);
            machines.start("n1", "connect-udp n0 53 sleep 100 send 1 read 1");
            machines.run_until(50);
            machines.world.kill(receiver);
            machines.run_until(1_000);
            machines.assert_results("n1", "read", reads);
            assert_eq!(totals(&machines), expected);
        }
    });
}

#[test]
fn a_paused_machine_buffers_datagrams_until_its_socket_is_full() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let receiver = machines.start("n0", "receive 53");
        machines.start("n1", "connect-udp n0 53 sleep 100 send 400");
        machines.run_until(50);
        machines.world.pause(receiver);
        machines.run_until(1_000);
        assert!(received(&machines).is_empty());
        machines.world.resume(receiver);
        machines.run_until(2_000);
        let count = received(&machines).len() as u64;
        assert!((200..400).contains(&count), "{count}");
        assert_eq!(totals(&machines), [400, count, 0, 400 - count]);
    });
}

#[test]
fn no_datagram_reaches_a_real_socket_at_the_same_address() {
    in_lockstep(|| {
        let real = UdpSocket::bind("127.0.1.0:0").unwrap();
        real.set_nonblocking(true).unwrap();
        let port = real.local_addr().unwrap().port();
        let mut machines = Machines::new();
        machines.start("n0", &format!("receive {port}"));
        machines.start("n1", &format!("connect-udp n0 {port} send 3"));
        machines.run_until(100);
        assert_eq!(received(&machines), [0, 1, 2]);
        assert_eq!(real.recv(&mut [0; 8]).unwrap_err().kind(), ErrorKind::WouldBlock);
    });
}

#[test]
fn the_seed_determines_the_fate_of_each_datagram() {
    in_lockstep(|| {
        let run = |seed| {
            let machines = send_under(seed, Loss { probability: 0.3 });
            (machines.world.trace_hash(), received(&machines))
        };
        let (first, other) = (run(1), run(2));
        assert_eq!(first, run(1));
        assert!(first.0 != other.0 && first.1 != other.1);
    });
}
