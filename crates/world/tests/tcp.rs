//! TCP through the simulated network, as small C programs observe it. `n1` connects to `n0`.

mod datagrams;
mod faults;
mod loopback;
mod machines;
mod options;
#[cfg(test)]
mod stacks;

use std::collections::BTreeSet;
use std::fs;

use glomers_node::Router;
use glomers_node::sans_io::{CoreOptions, CrashLoss, NodeCore};
use glomers_world::journal::{Entry, JournalReader};
use glomers_world::{ConnectionEvent, HostRole, Loss, NetworkStatistics, ResetCause, Side};

use self::machines::Machines;
use crate::cluster::{Echo, in_lockstep};

#[test]
fn data_takes_the_latency_of_its_link() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("host-name read 5 write 3 read 1", "write 5 read 3 close");
        machines.assert_results("n0", "accept", &[(10, "127.0.1.1")]);
        machines.assert_results("n0", "host-name", &[(10, "n0")]);
        machines.assert_results("n1", "connect", &[(20, "ok")]);
        machines.assert_results("n1", "read", &[(40, "ok")]);
        machines.assert_results("n0", "read", &[(30, "ok"), (50, "EOF")]);
        let statistics = machines.world.connection_statistics();
        assert_eq!((statistics.opened, statistics.bytes, statistics.reset), (1, 8, 0));
        assert_eq!(machines.world.network_statistics(), NetworkStatistics::default());
        assert_eq!(machines.world.traffic().senders, []);
    });
}

#[test]
fn a_closed_port_and_a_machine_without_a_process_refuse() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.start("n1", "connect n0 80 sleep 100 connect 127.0.1.0 81");
        machines.run_until(50);
        machines.start("n0", "listen 80");
        machines.run_until(200);
        machines.assert_results("n1", "connect", &[(20, "ECONNREFUSED"), (140, "ECONNREFUSED")]);
        assert_eq!(machines.world.connection_statistics().refused, 2);
    });
}

#[test]
fn data_for_a_closed_socket_causes_a_reset() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("close", "read 1 write 1 sleep 30 write 1");
        machines.assert_results("n1", "read", &[(20, "EOF")]);
        let writes = machines.results("n1", "write");
        assert!(matches!(&*writes[1].1, "EPIPE" | "ECONNRESET"), "{writes:?}");
        let cause = ResetCause::Aborted(Side::Acceptor);
        assert_eq!(machines.events().last(), Some(&(40, ConnectionEvent::Reset { cause })));
    });
}

#[test]
fn a_writer_blocks_until_its_peer_reads() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.connect("sleep 5000 read 3000000", "write 3000000");
        machines.run_until(4_000);
        machines.assert_results("n1", "write", &[]);
        assert!(machines.sent_bytes() < 1 << 20, "{} bytes", machines.sent_bytes());
        machines.run_until(10_000);
        assert_eq!(machines.results("n0", "read")[0].1, "ok");
        let journal = machines.world.finish().unwrap().journal.unwrap();
        assert!(journal.len() < 30_000, "the journal has {} bytes", journal.len());
    });
}

#[test]
fn some_seeds_split_writes_and_none_changes_the_stream() {
    in_lockstep(|| {
        let read_count = |seed, splits_data| {
            let mut machines = Machines::with(seed, splits_data);
            machines.connect("read 2500 count-reads", "trickle 50 50");
            assert_eq!(machines.results("n0", "read")[0].1, "ok");
            machines.results("n0", "count-reads")[0].1.parse::<u32>().unwrap()
        };
        let counts: Vec<u32> = (0..10).map(|seed| read_count(seed, true)).collect();
        assert_eq!(counts.iter().min(), Some(&50), "{counts:?}");
        let seed = counts.iter().position(|count| *count > 50).expect("a seed splits a write");
        assert_eq!(read_count(seed as u64, false), 50);
    });
}

#[test]
fn the_trace_hash_depends_on_the_seed_and_the_bytes_alone() {
    in_lockstep(|| {
        let hash = |seed, salt: u8| {
            let mut machines = Machines::with(seed, true);
            machines.world.install_rule(Loss { probability: 0.2 });
            let salt = format!("salt {salt}");
            machines.connect(&format!("{salt} read 600"), &format!("{salt} trickle 20 30"));
            machines.run_until(100_000);
            assert_eq!(machines.results("n0", "read")[0].1, "ok");
            machines.world.trace_hash()
        };
        assert_eq!(hash(1, 0), hash(1, 0));
        assert_eq!(BTreeSet::from([hash(1, 0), hash(2, 0), hash(1, 1)]).len(), 3);
    });
}

#[test]
fn a_machine_logs_its_stdout_and_its_exit_closes_its_connections() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let mut spec =
            machines.spec("n0", "variable COLOR print hi listen 80 accept write 2 exit 3");
        spec.variables.push(("COLOR".into(), "green".into()));
        machines.world.add_machine("n0".into(), &spec, CrashLoss::Unsynced).unwrap();
        machines.start("n1", "connect n0 80 read 2 read 1");
        machines.run_until(100);
        machines.assert_results("n0", "variable", &[(0, "green")]);
        machines.assert_results("n1", "read", &[(20, "ok"), (20, "EOF")]);
        let log = fs::read_to_string(&spec.process.log_file).unwrap();
        assert!(log.contains("[0.000000] hi\n"), "{log}");
        let [exit] = &machines.exits[..] else { panic!("{:?}", machines.exits) };
        assert!(exit.node == *"n0" && exit.status.to_string().contains('3'), "{exit:?}");
        assert!(machines.world.protocol_violations().is_empty());
    });
}

#[test]
fn a_machine_inherits_few_variables_and_its_client_all() {
    let Ok(package) = std::env::var("CARGO_PKG_NAME") else {
        return crate::requirements::skip("the test was not started by Cargo");
    };
    in_lockstep(|| {
        let mut machines = Machines::new();
        machines.start("n0", "variable CARGO_PKG_NAME variable PATH");
        let spec = machines.spec("n0-client", "variable CARGO_PKG_NAME");
        machines.world.add_machine_client(&"n0".into(), &spec).unwrap();
        machines.run_until(1);
        let path = std::env::var("PATH").unwrap();
        machines.assert_results("n0", "variable", &[(0, "unset"), (0, path.as_str())]);
        machines.assert_results("n0-client", "variable", &[(0, package.as_str())]);
    });
}

#[test]
fn a_client_answers_for_its_machine_and_is_spared_by_faults() {
    in_lockstep(|| {
        let mut machines = Machines::new();
        let machine = machines.start("n0", "listen 80 accept");
        let spec = machines.spec("n0-client", "connect n0 80 read 1 answer");
        machines.world.add_machine_client(&"n0".into(), &spec).unwrap();
        machines.world.install_rule(Loss { probability: 1.0 });
        machines.run_until(100);
        machines.assert_results("n0", "accept", &[(10, "127.0.2.0")]);
        machines.world.kill(machine);

        let options = CoreOptions::new(machines.world.random("c0"));
        let core = NodeCore::started(options, "c0".into(), Vec::new(), |_| Router::new(()));
        let node = core.node().clone();
        let asker = machines.world.add_local("c0".into(), HostRole::Client, core);
        machines.world.spawn(asker, async move {
            node.rpc("n0", Echo { echo: 1 }).await.expect("the client answers");
        });
        machines.run_until(200);
        machines.assert_results("n0-client", "read", &[(110, "EOF")]);
        machines.assert_results("n0-client", "answer", &[(110, "n0")]);
        assert_eq!(machines.world.notes(), []);
        let journal = machines.world.finish().unwrap().journal.unwrap();
        let links =
            JournalReader::new(&journal[..]).filter_map(|record| match record.unwrap().entry {
                Entry::Sent { src, dest, claimed_src: None, .. } => Some(format!("{src} {dest}")),
                _ => None,
            });
        assert_eq!(links.collect::<Vec<_>>(), ["c0 n0", "n0 c0"]);
    });
}

#[test]
fn a_machine_that_was_not_declared_does_not_start() {
    let mut machines = Machines::new();
    let spec = machines.spec("n2", "");
    let error = machines.world.add_machine("n2".into(), &spec, CrashLoss::Nothing).unwrap_err();
    assert!(error.to_string().contains("no address"), "{error}");
}
