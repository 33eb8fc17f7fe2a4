//! The network of a container, and the limits of socket options.

use std::net::Ipv4Addr;

use glomers_lockstep::Program;
use glomers_lockstep::net::Network;

use crate::support::{Run, compile, run, within_limit};

pub(super) fn network() -> Network {
    let network = Network::new(Ipv4Addr::new(10, 77, 1, 1), "container");
    network.host("db", Ipv4Addr::new(10, 77, 1, 2)).container()
}

fn run_container(arguments: &[&str]) -> Run {
    let program = Program::new(compile("container.c", "container-network", &[]));
    run(&program.arguments(arguments).network(network()))
}

#[test]
fn a_container_has_a_private_address_and_a_default_route() {
    within_limit(|| {
        let run = run_container(&["identity"]);
        let expected = [
            "lo has 127.0.0.1",
            "eth0 has 10.77.1.1",
            "lo has ::1",
            "nameserver 127.0.0.11",
            "00000000000000000000000000000001 01 80 10 80       lo",
            "eth0\t00000000\t01004D0A\t0003\t0\t0\t0\t00000000\t0\t0\t0",
            "eth0\t00004D0A\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0",
        ];
        for line in expected {
            assert!(run.stdout.lines().any(|it| it == line), "{line} in\n{}", run.stdout);
        }
        assert_eq!(run.notices, []);
    });
}

#[test]
fn the_name_server_answers_by_udp_and_by_tcp() {
    within_limit(|| {
        let run = run_container(&["names"]);
        assert_eq!((&*run.stdout, run.notices), ("10.77.1.2\n10.77.1.2\n", vec![]));
    });
}

#[test]
fn a_host_holds_no_ip_socket_of_the_kernel() {
    within_limit(|| {
        let printed = run_container(&["sockets"]).stdout;
        assert_eq!(printed, "8 IP sockets, and 0 that are not Unix sockets\n");
    });
}

#[test]
fn an_option_is_a_limit_only_if_the_program_could_observe_the_difference() {
    within_limit(|| {
        assert_eq!(run_container(&["limits", "0"]).notices, []);
        let notices = run_container(&["limits", "1"]).notices;
        let subjects = ["SO_RCVLOWAT", "SO_TIMESTAMP", "SO_LINGER", "broadcast"];
        assert_eq!(notices.len(), subjects.len(), "{notices:?}");
        for (notice, subject) in notices.iter().zip(subjects) {
            assert!(notice.to_string().contains(subject), "{notices:?}");
        }
    });
}
