//! The connections of a test to its own listeners. The test runs on `n1`.

use glomers_node::sans_io::CrashLoss;
use glomers_world::{ConnectionEvent, HostIndex, Loss, Side};

use super::machines::Machines;
use crate::cluster::in_lockstep;

fn start_test(machines: &mut Machines, commands: &str) -> HostIndex {
    let spec = machines.spec("n1", commands);
    machines.world.add_test_machine("n1".into(), &spec).expect("the peer starts")
}

/// Starts a test that connects to itself. It then forks, so that each end has its own commands.
fn start(machines: &mut Machines, address: &str, server: &str, client: &str) -> HostIndex {
    let commands =
        format!("listen 80 connect {address} 80 fork close accept {server} child {client}");
    start_test(machines, &commands)
}

#[test]
fn the_world_sees_them_and_the_program_sees_its_own_addresses() {
    in_lockstep(|| {
        for (address, peer) in [("127.0.0.1", "127.0.0.1"), ("n1", "127.0.1.1")] {
            let mut machines = Machines::new();
            start(&mut machines, address, "read 5 write 3", "write 5 read 3");
            machines.run_until(100);

            machines.assert_results("n1", "accept", &[(0, peer)]);
            machines.assert_results("n1", "read", &[(0, "ok"), (0, "ok")]);
            let seen = machines.world.connection(0).expect("it is open");
            assert_eq!((seen.initiator.as_str(), seen.acceptor.as_str()), ("n1", "n1"));
            assert_eq!((seen.port, machines.sent_bytes()), (80, 8));
        }
    });
}

#[test]
fn those_of_a_server_stay_within_its_machine() {
    in_lockstep(|| {
        let commands = "listen 80 connect 127.0.0.1 80 write 5 accept read 5";
        let mut machines = Machines::new();
        let spec = machines.spec("n0", commands);
        machines.world.add_machine("n0".into(), &spec, CrashLoss::Nothing).unwrap();
        machines.run_until(100);

        machines.assert_results("n0", "read", &[(0, "ok")]);
        assert_eq!(machines.events(), []);
    });
}

#[test]
fn between_two_processes_only_http_is_seen() {
    in_lockstep(|| {
        let run = |server: &str, client: &str| {
            let mut machines = Machines::new();
            let client = format!("connect 127.0.0.1 80 sleep 5 {client} read 1000000");
            let server = format!("accept send-buffer 8192 {server} write 1000000");
            start_test(&mut machines, &format!("listen 80 fork {server} child {client}"));
            machines.run_until(1_000);
            assert_eq!(machines.results("n1", "read").last().unwrap().1, "ok");
            machines
        };
        assert_eq!(run("read-request", "request").sent_bytes(), 1_000_016);
        assert_eq!(run("read 1 read-request", "write 1 request").events(), []);
    });
}

#[test]
fn a_long_write_passes_a_small_send_buffer() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        start(&mut machines, "127.0.0.1", "read 1000000", "send-buffer 8192 write 1000000");
        machines.run_until(1_000);
        assert_eq!(machines.results("n1", "read")[0].1, "ok");
    });
}

#[test]
fn the_faults_of_the_network_spare_them() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.world.install_rule(Loss { probability: 1.0 });
        start(&mut machines, "127.0.0.1", "read 5", "sleep 200 write 5");
        machines.run_until(100);
        assert_eq!(machines.world.reset_connections(|_, _| true), 0);
        machines.run_until(300);
        machines.assert_results("n1", "read", &[(200, "ok")]);
    });
}

#[test]
fn one_of_them_can_be_held_and_reset() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        start(&mut machines, "127.0.0.1", "sleep 20 write 3 read 1", "read 3 read 1");
        machines.run_until(10);
        let rule = machines.partition();
        machines.world.hold_connection(0, Side::Acceptor, rule);
        machines.run_until(100);
        machines.world.remove_rule(rule);
        machines.run_until(200);
        assert!(machines.world.reset_connection(0));
        machines.run_until(300);

        let expected = [(100, "ok"), (200, "ECONNRESET"), (200, "ECONNRESET")];
        machines.assert_results("n1", "read", &expected);
    });
}

#[test]
fn the_end_of_the_host_ends_them() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let test = start(&mut machines, "127.0.0.1", "", "write 5");
        machines.run_until(100);
        assert!(machines.world.connection(0).is_some());
        machines.world.kill(test);
        assert_eq!(machines.world.connection(0), None);
    });
}

#[test]
fn a_withheld_request_or_close_never_arrives() {
    in_lockstep(|| {
        for client in ["write 5", "close", "linger 0 close", "user-timeout 1000 write 5"] {
            let mut machines = Machines::new();
            let test = start(&mut machines, "127.0.0.1", "read 5", &format!("sleep 20 {client}"));
            machines.run_until(10);
            machines.world.withhold_own_requests(test, &[]);
            machines.run_until(2_000_000);

            machines.assert_results("n1", "read", &[]);
            let held = (20, ConnectionEvent::Held { from: Side::Initiator });
            assert_eq!(machines.events().last(), Some(&held), "{client}");
        }
    });
}

#[test]
fn the_requests_on_a_new_connection_are_withheld_too() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let test = start(&mut machines, "127.0.0.1", "read 5", "write 5");
        machines.world.withhold_own_requests(test, &[]);
        machines.run_until(100);
        machines.assert_results("n1", "write", &[(0, "ok")]);
        machines.assert_results("n1", "read", &[]);
    });
}

#[test]
fn a_host_whose_own_requests_are_withheld_gets_no_reply_but_calls_others() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.start("n0", "listen 80 accept read 7");
        let server = "sleep 20 write 5 connect n0 80 write 7";
        let test = start(&mut machines, "127.0.0.1", server, "sleep 15 write 5 read 5");
        machines.run_until(10);
        machines.world.withhold_own_requests(test, &[]);
        machines.run_until(1_000);

        machines.assert_results("n1", "read", &[]);
        assert_eq!(machines.results("n0", "read")[0].1, "ok");
    });
}
