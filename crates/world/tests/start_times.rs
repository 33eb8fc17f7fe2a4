//! Programs under virtual time start at different instants, so their clocks are usable as seeds.

use std::collections::BTreeSet;
use std::time::{Instant, SystemTime};

use glomers_node::NodeId;
use glomers_world::{Journal, WorldOptions};

use crate::cluster::{Cluster, in_lockstep, role_command, simulated};

/// What a program reads when it starts.
#[derive(Debug, PartialEq, Eq)]
struct Clocks {
    unix_ms: u64,
    monotonic: String,
}

/// Starts three nodes, and restarts all three at the same instant after they have exited.
fn clocks_at_start(staggers_starts: bool, seed: u64) -> Vec<Clocks> {
    let options = WorldOptions { staggers_starts, ..simulated(seed) };
    let mut cluster = Cluster::without_nodes(options, Journal::hash_only());
    for _ in 0..2 {
        let script = role_command("start_times::child_process_clock");
        let hosts = ["n0", "n1", "n2"].map(|id| cluster.add_program(NodeId::from(id), &script));
        cluster.turn_until(|world| hosts.iter().all(|host| !world.is_alive(*host)));
    }
    let clocks = cluster.exits.iter().map(|exit| {
        let line = exit.stderr_tail.last().expect("it logs its clocks");
        let [_, unix_ms, monotonic] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        Clocks { unix_ms: unix_ms.parse().expect(line), monotonic: monotonic.to_owned() }
    });
    clocks.collect()
}

#[test]
fn every_start_has_its_own_clock_readings_which_depend_only_on_the_seed() {
    in_lockstep(|| {
        let [first, again, other] = [1, 1, 2].map(|seed| clocks_at_start(true, seed));
        assert_eq!(first, again);
        assert_ne!(first[0].unix_ms / 1000, other[0].unix_ms / 1000);
        let all = || first.iter().chain(&other);
        assert_eq!(all().map(|clocks| clocks.unix_ms).collect::<BTreeSet<_>>().len(), 12);
        assert_eq!(all().map(|clocks| &clocks.monotonic).collect::<BTreeSet<_>>().len(), 12);
    });
}

#[test]
fn simultaneous_starts_are_at_the_first_instant_of_2026() {
    in_lockstep(|| {
        for clocks in &clocks_at_start(false, 1)[..3] {
            assert_eq!(clocks.unix_ms, 1_767_225_600_000);
        }
    });
}

#[test]
#[ignore = "not a test: other tests run it as a child process"]
#[expect(clippy::disallowed_methods, reason = "it reports its clocks")]
fn child_process_clock() {
    if !crate::cluster::is_child_process() {
        return;
    }
    let unix_time = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    eprintln!("{} {:?}", unix_time.expect("it is after 1970").as_millis(), Instant::now());
}
