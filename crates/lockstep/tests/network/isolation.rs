//! A simulated machine sees only its own network.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};

use glomers_lockstep::Notice;

use super::{host, plain_host};
use crate::support::{run, within_limit};

fn unsupported(name: &str) -> Notice {
    Notice::UnsupportedCall { name: name.to_owned() }
}

#[test]
fn names_and_interfaces_are_those_of_the_simulated_machine() {
    within_limit(|| {
        let run = run(&host(&["identity"]));
        let expected = [
            "n1",
            "n1 is 127.0.1.1",
            "n2 is 127.0.1.2",
            "localhost is 127.0.0.1",
            "absent.invalid is unknown",
            "lo has 127.0.0.1",
            "eth0 has 127.0.1.1",
            "interface 1 has 127.0.0.1",
            "interface 2 has 127.0.1.1",
        ];
        assert_eq!(run.stdout.lines().collect::<Vec<_>>(), expected);
        assert_eq!((run.end_ns, run.notices), (0, vec![]));
    });
}

#[test]
fn the_table_of_sockets_is_that_of_the_simulated_machine() {
    within_limit(|| {
        let _outside = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let listener = "socket 0: 127.0.0.1, state 10, on port 7000\n";
        let ends = "socket 1: 127.0.0.1, state 1, to port 7000\n\
                    socket 2: 127.0.0.1, state 1, on port 7000\n";
        assert_eq!(run(&host(&["table"])).stdout, [listener, ends, ends].concat());
    });
}

/// The test's own sockets stand for the outside. Each address is a different case on the simulated
/// network: the machine itself, another host, and an unknown address.
#[test]
fn real_sockets_are_unreachable() {
    within_limit(|| {
        for (address, printed) in [
            ([127, 0, 0, 1], "udp: ok\ntcp: Connection refused\n"),
            ([127, 0, 1, 2], "udp: ok\n"),
            ([127, 0, 9, 9], "udp: Network is unreachable\ntcp: Network is unreachable\n"),
        ] {
            let address = Ipv4Addr::from(address);
            let tcp = TcpListener::bind((address, 0)).unwrap();
            let udp = UdpSocket::bind((address, 0)).unwrap();
            let ports =
                [tcp.local_addr(), udp.local_addr()].map(|it| it.unwrap().port().to_string());
            let arguments = ["reach", &address.to_string(), &ports[0], &ports[1]];

            let simulated = run(&host(&arguments));
            assert_eq!((&*simulated.stdout, simulated.notices), (printed, vec![]));
            tcp.set_nonblocking(true).unwrap();
            udp.set_nonblocking(true).unwrap();
            assert_eq!(tcp.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
            assert_eq!(udp.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);

            // Without a simulated network, the same program reaches both.
            assert_eq!(run(&plain_host(&arguments)).stdout, "udp: ok\ntcp: ok\n");
            udp.set_nonblocking(false).unwrap();
            assert_eq!(udp.recv(&mut [0]).unwrap(), 1);
        }
    });
}

#[test]
fn unsupported_calls_fail_and_are_named() {
    within_limit(|| {
        let run = run(&host(&["unsupported"]));
        assert_eq!(run.stdout.lines().filter(|line| !line.ends_with("ok")).count(), 4);
        assert_eq!(
            run.notices,
            [unsupported("socket (family 2, type 3, protocol 1)"), unsupported("send (MSG_OOB)")]
        );
    });
}
