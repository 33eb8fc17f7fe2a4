//! Which messages reach a restarted node.

use super::*;

fn restart(driver: &mut Driver, name: &str) -> HostIndex {
    driver.end(driver.host(name), Presence::Dead);
    driver.network.add(name.into(), HostRole::Node, EndpointKind::Local, true)
}

#[test]
fn only_messages_from_peers_reach_the_successor_of_their_receiver() {
    let mut driver = Driver::new();
    let predecessor = driver.host("n0");
    for src in ["c0", "lin-kv", "n0", "n1"] {
        driver.send(src, "n0", "{}");
    }
    restart(&mut driver, "n0");
    let src = driver.host("lin-kv");
    let requester = Some(predecessor);
    let reply = Outgoing { src, claimed_src: None, dest: "n0", requester, body: "{}", sent: None };
    driver.network.send(driver.now, reply, &mut driver.trace);
    driver.trace.0.clear();
    driver.drive(20);
    driver.check(
        "0 ms  0 dropped: dead host
        10 ms  1 dropped: dead host
        10 ms  2 dropped: dead host
        10 ms  3 delivered n1 -> n0 {}
        10 ms  4 dropped: dead host",
    );
}

#[test]
fn a_message_from_a_removed_client_never_reaches_the_successor() {
    let mut driver = Driver::new();
    driver.send("c0", "n0", r#"{"type":"init"}"#);
    driver.end(driver.host("c0"), Presence::Removed);
    restart(&mut driver, "n0");
    driver.trace.0.clear();
    driver.drive(1);
    driver.check("0 ms  0 dropped: dead host");
}

#[test]
fn other_clients_wait_while_a_node_is_reserved() {
    let mut driver = Driver::new();
    let node = driver.host("n0");
    let initiator = driver.network.add("c1".into(), HostRole::Client, EndpointKind::Local, true);
    driver.network.reserve(node, initiator);
    driver.send("c0", "n0", "{}");
    driver.send("c1", "n0", "{}");
    driver.trace.0.clear();
    driver.drive(5);
    driver.network.end_reservation(driver.now, node);
    driver.drive(6);
    driver.check(
        "0 ms  1 delivered c1 -> n0 {}
        5 ms  0 delivered c0 -> n0 {}",
    );
}
