//! Ordered links: a prefix of the sent messages gets through, however the connection ends.

use std::collections::BTreeMap;

use glomers_protocol::Disconnected;

use super::*;

fn with_connections() -> Driver {
    with_connections_of(Driver::new())
}

fn with_connections_of(mut driver: Driver) -> Driver {
    driver.network.options.links = LinkOrder::OrderedNotify;
    let announcer =
        driver.network.add("network".into(), HostRole::Service, EndpointKind::Local, true);
    driver.network.announce_breaks_as(announcer);
    driver
}

#[test]
fn a_cut_breaks_the_connection_and_both_ends_are_notified() {
    let mut driver = with_connections();
    driver.send("n0", "n1", "1");
    driver.drive(10);
    let cut =
        driver.network.install_rule(Box::new(Partition::directed([("n0".into(), "n1".into())])));
    driver.send("n0", "n1", "2");
    driver.drive(12);
    driver.send("n0", "n1", "3");
    driver.drive(22);
    driver.network.remove_rule(cut);
    driver.send("n0", "n1", "4");
    driver.drive(120);
    driver.send("n0", "n1", "5");
    driver.drive(130);
    driver.check(
        r#"  0 ms  0 sent n0 -> n1 1
            10 ms  0 delivered n0 -> n1 1
            10 ms  1 sent n0 -> n1 2
            12 ms  2 sent n0 -> n1 3
            20 ms  1 dropped: partition
            20 ms  3 sent network -> n0 {"type":"disconnected","peer":"n1"}
            20 ms  4 sent network -> n1 {"type":"disconnected","peer":"n0"}
            22 ms  2 dropped: disconnected
            22 ms  5 sent n0 -> n1 4
            32 ms  5 dropped: disconnected
           120 ms  3 delivered network -> n0 {"type":"disconnected","peer":"n1"}
           120 ms  4 delivered network -> n1 {"type":"disconnected","peer":"n0"}
           120 ms  6 sent n0 -> n1 5
           130 ms  6 delivered n0 -> n1 5"#,
    );
}

#[test]
fn a_connection_needs_both_directions_and_an_unused_end_is_not_notified() {
    let mut driver = with_connections();
    driver.network.install_rule(Box::new(Partition::directed([("n1".into(), "n0".into())])));
    driver.send("n0", "n1", "1");
    driver.drive(200);
    driver.check(
        r#"  0 ms  0 sent n0 -> n1 1
            10 ms  0 dropped: partition
            10 ms  1 sent network -> n0 {"type":"disconnected","peer":"n1"}
           110 ms  1 delivered network -> n0 {"type":"disconnected","peer":"n1"}"#,
    );
}

#[test]
fn a_kill_breaks_the_connections_of_the_node() {
    let mut driver = with_connections();
    let dying = driver.host("n1");
    driver.send("n1", "n0", "1");
    driver.drive(10);
    driver.send("n1", "n0", "2");
    driver.end(dying, Presence::Dead);
    driver.network.add("n1".into(), HostRole::Node, EndpointKind::Local, true);
    driver.drive(110);
    driver.send("n0", "n1", "3");
    driver.drive(120);
    driver.check(
        r#"  0 ms  0 sent n1 -> n0 1
            10 ms  0 delivered n1 -> n0 1
            10 ms  1 sent n1 -> n0 2
            10 ms  2 sent network -> n0 {"type":"disconnected","peer":"n1"}
            20 ms  1 dropped: disconnected
           110 ms  2 delivered network -> n0 {"type":"disconnected","peer":"n1"}
           110 ms  3 sent n0 -> n1 3
           120 ms  3 delivered n0 -> n1 3"#,
    );
}

/// Delays messages at delivery.
struct HoldUp;

impl Rule for HoldUp {
    fn name(&self) -> &'static str {
        "hold-up"
    }

    fn description(&self) -> String {
        "messages are held up just before they arrive".to_owned()
    }

    fn on_deliver(&mut self, _packet: &Packet<'_>, random: &mut Random) -> Verdict {
        if random.chance(0.5) { Verdict::Delay(Duration::from_millis(10)) } else { Verdict::Pass }
    }
}

/// Checks each message as a node receives it. The nodes send numbers: 1, 2, 3, … to each peer.
#[derive(Default)]
struct Witness {
    /// By receiving host and sender: the last number received, and whether the receiver was
    /// notified of a break since.
    received: BTreeMap<(HostIndex, NodeId), (u64, bool)>,
    /// By sending host and receiver: the numbers that have not arrived, since the sender was last
    /// notified of a break.
    missing: BTreeMap<(HostIndex, NodeId), Vec<u64>>,
    delivered_count: usize,
    break_count: usize,
}

impl Trace for Witness {
    fn sent(&mut self, _now: Time, message: &Message<'_>) {
        if let (Ok(number), Addressee::Host(dest)) = (message.body.parse(), message.dest) {
            self.missing.entry((message.src.host, dest.id.clone())).or_default().push(number);
        }
    }

    fn delivered(&mut self, _now: Time, message: &Message<'_>) {
        let Addressee::Host(dest) = message.dest else { unreachable!("it has arrived") };
        let Ok(number) = message.body.parse::<u64>() else {
            let Disconnected { peer } =
                serde_json::from_str(message.body).expect("the network says nothing else");
            self.break_count += 1;
            self.missing.remove(&(dest.host, peer.clone()));
            if let Some((_, is_broken)) = self.received.get_mut(&(dest.host, peer)) {
                *is_broken = true;
            }
            return;
        };
        self.delivered_count += 1;
        if let Some(missing) = self.missing.get_mut(&(message.src.host, dest.id.clone())) {
            missing.retain(|other| *other != number);
        }
        let former = self.received.insert((dest.host, message.src.id.clone()), (number, false));
        if let Some((former, is_broken)) = former {
            let follows = if is_broken { number > former } else { number == former + 1 };
            assert!(follows, "{} got {number} from {} after {former}", dest.id, message.src.id);
        }
    }

    fn dropped(&mut self, _now: Time, _number: u64, _reason: &DropReason) {}

    fn overflowed(&mut self, _now: Time, _src: &Endpoint, _dest: &Endpoint) {}
}

fn drive(network: &mut Network, until: Time, witness: &mut Witness) {
    while let Some(due) = network.next_due().filter(|due| due.time <= until) {
        if let Some((arrival, body)) = network.arrive(due.time, witness) {
            network.delivered(due.time, &arrival, &body, witness);
            network.recycle(body);
        }
    }
}

/// Sends numbers between three nodes under every kind of fault.
fn run_under_faults(seed: u64) -> Witness {
    let mut random = Random::derive(seed, "trouble");
    let Driver { mut network, .. } = with_connections_of(Driver::with_seed(seed));
    network.options.max_scheduling_delay = Duration::from_micros(100);
    network.options.latency =
        Latency { mean_ms: 10.0, distribution: LatencyDistribution::Exponential };
    let names = ["n0", "n1", "n2"].map(NodeId::from);
    network.add(names[2].clone(), HostRole::Node, EndpointKind::Local, true);
    let mut witness = Witness::default();
    let mut now = Time::ZERO;
    let mut last_sent: BTreeMap<(&NodeId, &NodeId), u64> = BTreeMap::new();
    let mut rules = Vec::new();
    for _ in 0..400 {
        now += Duration::from_nanos(random.below(8_000_000));
        drive(&mut network, now, &mut witness);
        let index = random.below(3) as usize;
        let (name, peer) = (&names[index], &names[(index + 1 + random.below(2) as usize) % 3]);
        let host = network.find(name.as_str()).expect("it was added");
        let (is_alive, is_paused) =
            (network.endpoint(host).is_alive(), network.endpoint(host).is_paused);
        let lag = Duration::from_millis(50);
        match random.below(40) {
            0 => rules.push(network.install_rule(Box::new(Loss { probability: 0.1 }))),
            1 => rules.push(network.install_rule(Box::new(Duplication { probability: 0.1, lag }))),
            2 => rules
                .push(network.install_rule(Box::new(Reordering { probability: 0.3, delay: lag }))),
            3 => rules.push(network.install_rule(Box::new(HoldUp))),
            4 => {
                let cut = Partition::directed([(name.clone(), peer.clone())]);
                rules.push(network.install_rule(Box::new(cut)));
            }
            5..9 if !rules.is_empty() => {
                network.remove_rule(rules.swap_remove(random.below(rules.len() as u64) as usize));
            }
            9 if is_alive => {
                network.end(now, host, Presence::Dead, &mut witness);
                // A dead sender can't be notified.
                witness.missing.retain(|(sender, _), _| *sender != host);
            }
            10..13 if !is_alive => {
                network.add(name.clone(), HostRole::Node, EndpointKind::Local, true);
            }
            13 => drop(network.pause(host)),
            14..17 => drop(network.resume(now, host)),
            _ if is_alive && !is_paused => {
                let number = last_sent.entry((name, peer)).or_default();
                *number += 1;
                let body = number.to_string();
                let outgoing = Outgoing {
                    src: host,
                    claimed_src: None,
                    dest: peer.as_str(),
                    requester: None,
                    body: &body,
                    sent: None,
                };
                network.send(now, outgoing, &mut witness);
            }
            _ => {}
        }
    }
    for rule in rules {
        network.remove_rule(rule);
    }
    for name in &names {
        let host = network.find(name.as_str()).expect("it was added");
        network.resume(now, host);
    }
    drive(&mut network, now + Duration::from_secs(60), &mut witness);
    witness
}

#[test]
fn a_node_always_receives_prefixes_and_is_notified_of_every_loss() {
    let (mut delivered_count, mut break_count) = (0, 0);
    for seed in 0..100 {
        let witness = run_under_faults(seed);
        let silent: Vec<_> =
            witness.missing.iter().filter(|(_, numbers)| !numbers.is_empty()).collect();
        assert!(silent.is_empty(), "seed {seed}: lost without a word: {silent:?}");
        delivered_count += witness.delivered_count;
        break_count += witness.break_count;
    }
    assert!(delivered_count > 2_000 && break_count > 1_000, "{delivered_count}, {break_count}");
}
