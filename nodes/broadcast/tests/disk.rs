//! What a node has on its disk, and what it does without one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::rc::Rc;
use std::time::Duration;

use broadcast::{Broadcast, BroadcastServer, Read, Settings};
use glomers_node::sans_io::CrashLoss;
use glomers_node::testing::Cluster;
use glomers_node::{ErrorCode, Node, Random, RawValue, Router, RpcError, Storage};

/// Two nodes that store values, and their disks.
struct Machines {
    cluster: Cluster,
    disks: Rc<RefCell<BTreeMap<String, Storage>>>,
}

const NODES: [&str; 2] = ["n1", "n2"];

impl Machines {
    fn new() -> Self {
        let mut machines = Self { cluster: Cluster::empty(), disks: Rc::default() };
        machines.cluster.latency(Duration::from_millis(10));
        let start = machines.start();
        machines.cluster.start(&NODES, start);
        machines.cluster.advance(Duration::from_secs(1));
        machines
    }

    /// Starts a node, and notes its disk.
    fn start(&self) -> impl Fn(Node) -> Router<BroadcastServer> + 'static {
        let disks = Rc::clone(&self.disks);
        move |node| {
            disks.borrow_mut().insert(node.id().to_string(), node.storage().clone());
            BroadcastServer::router(node, Settings::LOW_LATENCY)
        }
    }

    fn disk(&self, node: &str) -> Storage {
        self.disks.borrow()[node].clone()
    }

    /// These machines lose power, and start again.
    fn lose_power(&mut self, nodes: &[&str]) {
        for node in nodes {
            self.disk(node).crash(CrashLoss::Unsynced, &mut Random::derive(1, "crash"));
            let start = self.start();
            self.cluster.restart(node, start);
        }
        self.cluster.advance(Duration::from_secs(1));
    }

    fn broadcast(&mut self, node: &str, json: &str) -> Result<(), RpcError> {
        let message = RawValue::from_string(json.to_owned()).expect("the test writes JSON").into();
        self.cluster.call(node, Broadcast { message }).map(drop)
    }

    fn read(&mut self, node: &str) -> Vec<String> {
        let read = self.cluster.call(node, Read {}).expect("the node answers");
        let mut messages: Vec<String> =
            read.messages.iter().map(|value| format!("{value:?}")).collect();
        messages.sort();
        messages
    }
}

#[test]
fn what_was_acknowledged_survives_if_all_machines_lose_power() {
    let mut machines = Machines::new();
    for (round, node) in ["n1", "n2", "n1"].into_iter().enumerate() {
        machines.broadcast(node, &round.to_string()).expect("the disk has room");
        machines.lose_power(&NODES);
    }
    assert_eq!(machines.read("n1"), ["0", "1", "2"]);
    assert_eq!(machines.read("n2"), ["0", "1", "2"]);
}

#[test]
fn a_node_with_a_full_disk_refuses_values_and_passes_on_those_of_others() {
    let mut machines = Machines::new();
    machines.disk("n1").fail_after(0, ErrorKind::StorageFull);
    for _ in 0..2 {
        let error = machines.broadcast("n1", "7").expect_err("there is no room");
        assert_eq!(error.code, ErrorCode::CRASH);
        assert!(error.text.contains("n1 can't store values"), "{}", error.text);
    }
    machines.broadcast("n2", "8").expect("the other disk has room");
    machines.cluster.advance(Duration::from_secs(1));
    assert_eq!(machines.read("n1"), ["8"]);
    assert_eq!(machines.read("n2"), ["8"]);
}

#[test]
fn a_damaged_line_is_named_and_the_file_stays_as_it_is() {
    let mut machines = Machines::new();
    machines.broadcast("n1", "7").expect("the disk has room");
    let disk = machines.disk("n1");
    disk.append("values.jsonl", b"8 9\n").and_then(|()| disk.sync()).expect("the disk has room");
    machines.lose_power(&["n1"]);
    let error =
        machines.broadcast("n1", "10").expect_err("the node does not know what it has stored");
    assert!(error.text.contains("line 2 is corrupt"), "{}", error.text);
    assert_eq!(
        disk.read("values.jsonl").expect("it can be read").as_deref(),
        Some(&b"7\n8 9\n"[..])
    );
    assert_eq!(machines.read("n1"), ["7"], "the other node has it too");
}
