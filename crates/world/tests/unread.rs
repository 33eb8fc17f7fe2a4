//! A message that a process never read does not count as delivered.

use std::time::Duration;

use glomers_node::NodeId;
use glomers_world::DropReason;
use glomers_world::journal::{Entry, Record};

use crate::cluster::{Cluster, Echo};
use crate::hostile::with_program;

/// How often a journal says that messages to `n0` were sent, delivered and dropped for this reason.
fn fates(records: &[Record], wanted: &DropReason) -> (usize, usize, usize) {
    let mut numbers = Vec::new();
    let (mut delivered, mut dropped) = (0, 0);
    for record in records {
        match &record.entry {
            Entry::Sent { message, dest, .. } if dest.as_str() == "n0" => numbers.push(*message),
            Entry::Delivered { message } if numbers.contains(message) => delivered += 1,
            Entry::Dropped { message, reason } if numbers.contains(message) => {
                assert_eq!(reason, wanted);
                dropped += 1;
            }
            _ => {}
        }
    }
    (numbers.len(), delivered, dropped)
}

/// Sends a program three messages, of which it reads the first, and waits until it has.
fn with_one_of_three_read(then: &str) -> Cluster {
    let script = format!("read line; echo read >&2; {then}");
    let mut cluster = with_program(&script);
    let client = cluster.world.node(cluster.client).expect("the client lives").clone();
    for echo in 0..3 {
        client.send("n0", &Echo { echo });
    }
    cluster.world.spawn(cluster.client, async {});
    let log = cluster.log_file(&NodeId::from("n0"));
    while std::fs::read(&log).is_ok_and(|log| log.is_empty()) {
        cluster.settle(Duration::from_millis(1));
    }
    cluster
}

#[test]
fn what_a_killed_process_had_not_read_was_not_delivered() {
    let mut cluster = with_one_of_three_read("exec sleep 60");
    assert_eq!(cluster.world.network_statistics().clients.recv_count, 3);
    cluster.world.kill(cluster.nodes[0]);
    assert_eq!(cluster.world.network_statistics().clients.recv_count, 1);
    let (_, records) = cluster.finish();
    assert_eq!(fates(&records, &DropReason::Unread), (3, 3, 2), "two deliveries were taken back");
}

#[test]
fn what_a_process_that_exits_had_not_read_was_not_delivered() {
    let mut cluster = with_one_of_three_read("exit 1");
    let node = cluster.nodes[0];
    cluster.turn_until(|world| !world.is_alive(node));
    assert_eq!(cluster.world.network_statistics().clients.recv_count, 1);
    let (_, records) = cluster.finish();
    assert_eq!(fates(&records, &DropReason::Unread), (3, 3, 2));
}

#[test]
fn what_was_in_the_pipe_when_a_process_closed_it_was_not_delivered() {
    let mut cluster = with_one_of_three_read("exec <&-; exec sleep 60");
    cluster.turn_until(|world| !world.protocol_violations().is_empty());
    assert_eq!(cluster.world.network_statistics().clients.recv_count, 1);
    let (_, records) = cluster.finish();
    assert_eq!(fates(&records, &DropReason::InputClosed), (3, 3, 2));
}

#[test]
fn what_waits_for_room_in_a_pipe_is_not_delivered_yet() {
    let mut cluster = with_program("exec sleep 60");
    let client = cluster.world.node(cluster.client).expect("the client lives").clone();
    for echo in 0..20_000 {
        client.send("n0", &Echo { echo });
    }
    cluster.world.spawn(cluster.client, async {});
    cluster.settle(Duration::from_millis(20));
    let delivered = cluster.world.network_statistics().clients.recv_count;
    assert!((100..20_000).contains(&delivered), "{delivered}");
    cluster.world.kill(cluster.nodes[0]);
    assert_eq!(cluster.world.network_statistics().clients.recv_count, 0);
    let (_, records) = cluster.finish();
    let sent = records.iter().filter(|record| matches!(record.entry, Entry::Sent { .. })).count();
    let dropped =
        records.iter().filter(|record| matches!(record.entry, Entry::Dropped { .. })).count();
    assert_eq!((sent, dropped), (20_000, 20_000));
}
