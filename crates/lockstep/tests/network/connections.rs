//! What the caller can do to a socket, and a real kernel on loopback can't show.

use std::net::SocketAddrV4;
use std::time::Duration;

use glomers_lockstep::net::{ConnectionError, ConnectionId, SocketEvent, WINDOW_BYTES};
use glomers_lockstep::{Notice, Output, Process, StepError};
use nix::sys::resource::{Resource, setrlimit};

use super::{OTHER, OWN, host};
use crate::support::{ran_in_own_process, run, try_run, within_limit};

const PORT_80: SocketAddrV4 = SocketAddrV4::new(OWN, 80);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(OTHER, 4000);

fn start(arguments: &[&str]) -> Process {
    let mut process = Process::start(&host(arguments)).expect("it starts");
    assert_eq!(step(&mut process), "");
    process
}

/// Runs the program if it asks to, and returns what it printed.
fn step(process: &mut Process) -> String {
    let mut output = Output::default();
    if process.deadline_ns() == Some(0) {
        process.step(0, b"", &mut output).expect("it runs");
    }
    String::from_utf8(output.stdout).expect("it is text")
}

/// A client that is blocked in `connect`.
fn connecting() -> (Process, ConnectionId) {
    let mut process = start(&["client"]);
    let events = process.take_socket_events();
    let [
        SocketEvent::Connect { connection, local, remote },
        SocketEvent::KeepAlive { settings: Some(settings), .. },
    ] = events[..]
    else {
        panic!("{events:?}");
    };
    assert_eq!((*local.ip(), remote), (OWN, SocketAddrV4::new(OTHER, 80)));
    assert_eq!((settings.idle, settings.probes), (Duration::from_secs(15), 9));
    assert_eq!(process.deadline_ns(), None);
    (process, connection)
}

fn sent_bytes(process: &mut Process) -> usize {
    let size = |event| if let SocketEvent::Data { bytes, .. } = event { bytes.len() } else { 0 };
    process.take_socket_events().into_iter().map(size).sum()
}

#[test]
fn connect_hangs_until_it_times_out() {
    within_limit(|| {
        let (mut process, connection) = connecting();
        process.fail_connection(connection, ConnectionError::TimedOut);
        assert_eq!(step(&mut process), "connect: Connection timed out\n");
    });
}

#[test]
fn a_writer_waits_for_acknowledgments_and_a_reader_sees_a_timeout() {
    within_limit(|| {
        let (mut process, connection) = connecting();
        process.complete_connect(connection);
        for printed in ["connect: ok\n", "", "", "write: ok\n"] {
            assert_eq!(step(&mut process), printed);
            assert_eq!(sent_bytes(&mut process), WINDOW_BYTES);
            assert_eq!(process.deadline_ns(), None);
            process.acknowledge(connection, WINDOW_BYTES);
        }
        assert_eq!(step(&mut process), "");
        process.fail_connection(connection, ConnectionError::TimedOut);
        assert_eq!(step(&mut process), "read: Connection timed out\n");
        assert_eq!(process.notices(), []);
    });
}

#[test]
fn a_paused_machine_accepts_and_buffers_up_to_its_limits() {
    within_limit(|| {
        let mut process = start(&["server", "0.0.0.0"]);
        process.pause();
        let [first, second] = [(); 2].map(|()| process.accept_connection(PORT_80, CLIENT).unwrap());
        assert_eq!(process.accept_connection(PORT_80, CLIENT), Err(ConnectionError::TimedOut));
        process.deliver(first, &vec![0; 1_000_000]);
        process.deliver_shutdown(first);
        process.fail_connection(second, ConnectionError::Reset);
        let events = process.take_socket_events();
        assert!(matches!(events[..], [SocketEvent::Received { bytes: 1..WINDOW_BYTES, .. }]));

        process.resume();
        assert_eq!(
            step(&mut process),
            "127.0.1.2:4000: 1000000 bytes\n127.0.1.2:4000: Connection reset by peer\n"
        );
    });
}

#[test]
fn a_killed_machine_closes_its_connections_and_refuses_new_ones() {
    within_limit(|| {
        let mut process = start(&["server", "127.0.1.1"]);
        let [accepted, queued] =
            [(); 2].map(|()| process.accept_connection(PORT_80, CLIENT).unwrap());
        step(&mut process);
        process.kill();
        assert_eq!(
            process.take_socket_events(),
            [
                SocketEvent::Shutdown { connection: accepted },
                SocketEvent::Close { connection: accepted },
                SocketEvent::Reset { connection: queued },
            ]
        );
        assert_eq!(process.accept_connection(PORT_80, CLIENT), Err(ConnectionError::Refused));
    });
}

#[test]
fn a_listener_on_localhost_refuses_other_machines() {
    within_limit(|| {
        let mut process = start(&["server", "127.0.0.1"]);
        assert_eq!(process.accept_connection(PORT_80, CLIENT), Err(ConnectionError::Refused));
    });
}

#[test]
fn forgetting_closed_sockets_spares_the_open_ones() {
    within_limit(|| assert_eq!(run(&host(&["churn"])).stdout, "0 failures\n"));
}

#[test]
fn connections_are_refused_near_the_hard_limit_on_descriptors() {
    if ran_in_own_process() {
        return;
    }
    within_limit(|| {
        let program = host(&["server", "0.0.0.0"]);
        setrlimit(Resource::RLIMIT_NOFILE, 40, 100).unwrap();
        let mut process = Process::start(&program).unwrap();
        step(&mut process);
        let mut count = 0;
        while let Ok(connection) = process.accept_connection(PORT_80, CLIENT) {
            process.deliver_shutdown(connection);
            step(&mut process);
            count += 1;
        }
        assert!((50..75).contains(&count), "{count}");
        assert_eq!(process.notices(), [Notice::TooManyConnections]);
    });
}

#[test]
fn the_output_limit_applies_to_trapped_writes() {
    within_limit(|| {
        let result = try_run(&host(&["flood"]).output_limit(3 << 20), &[]);
        assert!(matches!(result, Err(StepError::OutputLimit { .. })), "{:?}", result.err());
    });
}

#[test]
fn a_flood_of_datagrams_takes_bounded_memory_and_is_reported() {
    within_limit(|| {
        for (sent, kept, notices) in
            [("200", 200, vec![]), ("400", 276, vec![Notice::LostDatagram])]
        {
            let mut process = start(&["datagrams", sent]);
            assert_eq!((process.take_datagrams().len(), process.notices()), (kept, &*notices));
        }
    });
}
