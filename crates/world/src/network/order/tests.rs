use glomers_node::NodeId;

use super::{Latency, *};
use crate::network::{EndpointKind, LinkOrder, NetworkOptions, Outgoing, Sent};
use crate::schedule::PlanningOrder;

/// A trace that ignores all events.
struct NullTrace;

impl Trace for NullTrace {
    fn sent(&mut self, _: Time, _: &crate::network::Message<'_>) {}
    fn delivered(&mut self, _: Time, _: &crate::network::Message<'_>) {}
    fn dropped(&mut self, _: Time, _: u64, _: &crate::network::DropReason) {}
    fn overflowed(&mut self, _: Time, _: &crate::network::Endpoint, _: &crate::network::Endpoint) {}
}

/// Four hosts that occasionally send to each other, and forward half of what they receive. Returns
/// the arrival time of each message, and all delays.
fn run(seed: u64, links: LinkOrder, order: DeliveryOrder) -> (Vec<(u64, Time)>, Vec<LinkDelay>) {
    let options = NetworkOptions {
        seed,
        latency: Latency::constant_ms(3.0),
        links,
        max_scheduling_delay: Duration::from_micros(100),
        arrives_at_once: false,
        in_flight_limit_bytes: 1 << 20,
    };
    let mut network = Network::new(options, PlanningOrder::default());
    let hosts: Vec<HostIndex> = (0..4)
        .map(|number| {
            let id = NodeId::from(format!("n{number}"));
            network.add(id, HostRole::Node, EndpointKind::Local, true)
        })
        .collect();
    network.set_order(Time::ZERO, order);
    let mut random = Random::derive(seed, "what is sent");
    let mut send = |network: &mut Network, now: Time, src: HostIndex| {
        let dest = format!("n{}", random.below(4));
        let outgoing = Outgoing {
            src,
            claimed_src: None,
            dest: &dest,
            requester: None,
            body: "{}",
            sent: None,
        };
        assert!(matches!(network.send(now, outgoing, &mut NullTrace), Sent::Accepted));
    };
    let mut arrivals = Vec::new();
    let mut to_send = (0..100).map(|number| Time::from_ns(number * 700_000 + 1)).peekable();
    let mut now = Time::ZERO;
    loop {
        network.settle(now);
        let due = network.next_due().map(|due| due.time);
        match (due, to_send.peek().copied()) {
            (Some(due), at) if at.is_none_or(|at| due < at) => {
                assert!(due >= now, "time does not run backwards");
                now = due;
                let (arrival, _) = network.arrive(now, &mut NullTrace).expect("every host lives");
                arrivals.push((arrival.number, now));
                if arrival.number % 2 == 0 {
                    send(&mut network, now, arrival.dest);
                }
            }
            (_, Some(at)) => {
                now = at;
                to_send.next();
                send(&mut network, now, hosts[arrivals.len() % 4]);
            }
            (_, None) => return (arrivals, network.take_delays().expect("there are few")),
        }
    }
}

fn orders(seed: u64) -> [DeliveryOrder; 3] {
    let latency = Latency::constant_ms(3.0);
    [DeliveryOrder::Drawn, DeliveryOrder::pct(seed, latency), DeliveryOrder::pos(seed, latency)]
}

#[test]
fn every_order_is_reproduced_from_its_delays() {
    for seed in 0..50 {
        for (number, order) in orders(seed).into_iter().enumerate() {
            let links = if seed % 2 == 0 { LinkOrder::Unordered } else { LinkOrder::Ordered };
            let (arrivals, delays) = run(seed, links, order);
            assert_eq!(arrivals.len(), delays.len());
            let (again, same_delays) = run(seed, links, DeliveryOrder::Given(delays.clone()));
            assert!(again == arrivals && same_delays == delays, "seed {seed}, order {number}");
        }
    }
}

#[test]
fn nothing_is_held_back_for_more_than_twice_the_mean_latency() {
    for seed in 0..50 {
        for order in orders(seed).into_iter().skip(1) {
            let (_, delays) = run(seed, LinkOrder::Unordered, order);
            let longest = delays.iter().map(|entry| entry.delay).max().expect("messages were sent");
            // Messages that reach their maximum delay together arrive one after the other.
            assert!(longest <= Duration::from_millis(7), "seed {seed}: {longest:?}");
            assert!(longest > Duration::from_millis(1), "seed {seed}: nothing was ever late");
        }
    }
}

#[test]
fn a_connection_keeps_its_order_under_every_scheduler() {
    for seed in 0..50 {
        for order in orders(seed) {
            let (_, delays) = run(seed, LinkOrder::Ordered, order);
            for (index, later) in delays.iter().enumerate() {
                let mut earlier = delays[..index]
                    .iter()
                    .filter(|one| (&one.src, &one.dest) == (&later.src, &later.dest));
                assert!(
                    later.src == later.dest
                        || earlier.all(|one| one.at + one.delay <= later.at + later.delay)
                );
            }
        }
    }
}

#[test]
fn a_given_delay_holds_until_the_next_entry_of_its_link() {
    let entry = |at_ms, delay_ms| LinkDelay {
        at: Duration::from_millis(at_ms),
        src: "n0".into(),
        dest: "n1".into(),
        delay: Duration::from_millis(delay_ms),
    };
    let mut delays = GivenDelays::new(vec![entry(5, 50), entry(2, 20), entry(5, 51), entry(9, 90)]);
    let mut next = |at_ms, dest: &str| {
        delays
            .next(Duration::from_millis(at_ms), &"n0".into(), &dest.into())
            .map(|delay| delay.as_millis())
    };
    assert_eq!((next(1, "n1"), next(3, "n1"), next(3, "n2")), (None, Some(20), None));
    // Two messages sent at the same instant each use one entry, and a third reuses the last.
    assert_eq!([(); 3].map(|()| next(5, "n1")), [Some(50), Some(51), Some(51)]);
    assert_eq!(next(100, "n1"), Some(90));
}
