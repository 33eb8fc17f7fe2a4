//! Which messages each rule affects, and that rules neither shift nor hide each other.

use super::*;

fn packet<'a>(src: &'a NodeId, dest: &'a NodeId, dest_role: HostRole) -> Packet<'a> {
    Packet {
        message: 0,
        src,
        src_role: HostRole::Node,
        dest,
        dest_role,
        body: "{}",
        now: Time::ZERO,
    }
}

fn nodes(names: &[&str]) -> Vec<NodeId> {
    names.iter().map(|name| NodeId::from(*name)).collect()
}

/// The link from n0 to n1, without the way back.
fn one_way() -> Links {
    Links::directed([("n0".into(), "n1".into())])
}

/// A rule's verdicts on a message from n0 to n1, one from n1 to n0, and one from n0 to a service
/// called n1.
fn verdicts(rule: &mut dyn Rule) -> [Verdict; 3] {
    let (left, right) = (NodeId::from("n0"), NodeId::from("n1"));
    let mut random = Random::derive(0, "rule");
    let packets = [
        packet(&left, &right, HostRole::Node),
        packet(&right, &left, HostRole::Node),
        packet(&left, &right, HostRole::Service),
    ];
    packets.map(|packet| match rule.on_send(&packet, &mut random) {
        Verdict::Pass => rule.on_deliver(&packet, &mut random),
        verdict => verdict,
    })
}

#[test]
fn rules_on_links_are_directed_and_spare_services() {
    let cut = Verdict::Drop(DropReason::Partition);
    let mut partition = Partition::directed([("n0".into(), "n1".into())]);
    assert_eq!(verdicts(&mut partition), [cut, Verdict::Pass, Verdict::Pass]);
    let mut flakiness = Flakiness { links: one_way(), probability: 1.0 };
    assert_eq!(
        verdicts(&mut flakiness),
        [Verdict::Drop(DropReason::Loss), Verdict::Pass, Verdict::Pass]
    );
    let delay = Duration::from_millis(250);
    let mut slowness = Slowness { links: one_way(), delay };
    assert_eq!(verdicts(&mut slowness), [Verdict::Delay(delay), Verdict::Pass, Verdict::Pass]);
}

#[test]
fn rules_on_the_whole_network_spare_services() {
    let rules: [Box<dyn Rule>; 3] = [
        Box::new(Loss { probability: 1.0 }),
        Box::new(Duplication { probability: 1.0, lag: Duration::from_millis(1) }),
        Box::new(Reordering { probability: 1.0, delay: Duration::from_millis(1) }),
    ];
    for mut rule in rules {
        let [there, back, service] = verdicts(rule.as_mut());
        assert!(there != Verdict::Pass && back != Verdict::Pass, "{}", rule.description());
        assert_eq!(service, Verdict::Pass, "{}", rule.description());
    }
}

#[test]
fn a_probability_is_how_often_it_happens() {
    let (left, right) = (NodeId::from("n0"), NodeId::from("n1"));
    let packet = packet(&left, &right, HostRole::Node);
    let delay = Duration::from_millis(100);
    let rules: [Box<dyn Rule>; 4] = [
        Box::new(Loss { probability: 0.3 }),
        Box::new(Flakiness { links: one_way(), probability: 0.3 }),
        Box::new(Duplication { probability: 0.3, lag: delay }),
        Box::new(Reordering { probability: 0.3, delay }),
    ];
    for mut rule in rules {
        let mut random = Random::derive(1, "rule");
        let verdicts: Vec<Verdict> =
            (0..10_000).map(|_| rule.on_send(&packet, &mut random)).collect();
        let affected = verdicts.iter().filter(|verdict| **verdict != Verdict::Pass).count();
        assert!((2_800..3_200).contains(&affected), "{}: {affected}", rule.description());
        let within = |verdict: &Verdict| match verdict {
            Verdict::Delay(lag) | Verdict::Duplicate(lag) => *lag <= delay,
            Verdict::Pass | Verdict::Drop(_) => true,
        };
        assert!(verdicts.iter().all(within), "{}", rule.description());
    }
}

#[test]
fn a_partition_is_described_by_its_groups() {
    let between = |groups: &[Vec<NodeId>]| Partition::between(groups).description();
    let range = |numbers: std::ops::Range<u32>| -> Vec<NodeId> {
        numbers.map(|number| NodeId::from(format!("n{number}"))).collect()
    };
    for (groups, expected) in [
        (vec![nodes(&["n0", "n2", "n3"]), nodes(&["n1"])], "n1 is cut off from n0, n2 and n3"),
        (vec![range(9..11), range(0..3)], "n9 and n10 are cut off from n0, n1 and n2"),
        (vec![range(0..24), range(24..25)], "n24 is cut off from 24 other nodes"),
        (
            vec![range(0..12), range(12..25)],
            "n0, n1, n2 and 9 more are cut off from 13 other nodes",
        ),
        (vec![range(0..1), range(1..2), range(2..3)], "the links n0–n1, n0–n2 and n1–n2 are cut"),
        (vec![range(0..5), range(5..10), range(10..25)], "175 links among 25 nodes are cut"),
        (vec![], "no link is cut"),
    ] {
        assert_eq!(between(&groups), expected);
    }
}

#[test]
fn one_way_links_are_described_with_their_direction() {
    let cut = |links: &[(&str, &str)]| {
        let pairs = links.iter().map(|(src, dest)| (NodeId::from(*src), NodeId::from(*dest)));
        Partition::directed(pairs).description()
    };
    assert_eq!(cut(&[("n0", "n2"), ("n1", "n2")]), "n0 and n1 cannot send to n2");
    assert_eq!(cut(&[("n0", "n1"), ("n1", "n2")]), "the links n0→n1 and n1→n2 are cut");
    assert_eq!(
        cut(&[("n0", "n1"), ("n1", "n0"), ("n2", "n1")]),
        "the links n0–n1 and n2→n1 are cut"
    );
}

#[test]
fn other_rules_are_described_with_their_strength() {
    let delay = Duration::from_millis(200);
    let around = Links::around(&nodes(&["n1", "n2"]), &nodes(&["n0", "n1", "n2"]));
    let rules: [(&dyn Rule, &str); 5] = [
        (&Loss { probability: 0.07 }, "7% of messages between nodes are lost"),
        (
            &Flakiness { links: one_way(), probability: 0.7 },
            "70% of messages are lost from n0 to n1",
        ),
        (
            &Slowness { links: around, delay },
            "messages are delayed by 200 ms to and from n1 and n2",
        ),
        (
            &Duplication { probability: 0.2, lag: delay },
            "20% of messages between nodes arrive twice, up to 200 ms apart",
        ),
        (
            &Reordering { probability: 0.2, delay },
            "20% of messages between nodes are delayed by up to 200 ms",
        ),
    ];
    for (rule, expected) in rules {
        assert_eq!(rule.description(), expected);
    }
}

#[test]
fn an_exempt_message_passes_and_other_messages_keep_their_fate() {
    let (left, right) = (NodeId::from("n0"), NodeId::from("n1"));
    let lost = |exempt: Option<u64>| -> Vec<u64> {
        let mut rules = Rules::default();
        rules.install(Box::new(Loss { probability: 0.5 }), 3);
        exempt.into_iter().for_each(|message| rules.exempt(message));
        let packet = |message| Packet { message, ..packet(&left, &right, HostRole::Node) };
        (0..64).filter(|message| rules.on_send(&packet(*message)).dropped.is_some()).collect()
    };
    let all = lost(None);
    assert_eq!(lost(Some(all[0])), all[1..]);
}

#[test]
fn removing_one_rule_does_not_affect_the_choices_of_another() {
    let (left, right) = (NodeId::from("n0"), NodeId::from("n1"));
    let packet = packet(&left, &right, HostRole::Node);
    let losses =
        |rules: &mut Rules| (0..64).map(|_| rules.on_send(&packet).dropped).collect::<Vec<_>>();
    let loss = || Box::new(Loss { probability: 0.5 });
    let mut alone = Rules::default();
    alone.install(loss(), 3);
    let mut beside = Rules::default();
    let reordering =
        beside.install(Box::new(Reordering { probability: 0.5, delay: Duration::from_secs(1) }), 3);
    beside.install(loss(), 3);
    assert_eq!(losses(&mut alone), losses(&mut beside));
    assert!(beside.remove(reordering));
    assert_eq!(losses(&mut alone), losses(&mut beside));
}

#[test]
fn verdicts_add_up_and_a_loss_outweighs_all() {
    let (left, right) = (NodeId::from("n0"), NodeId::from("n1"));
    let packet = packet(&left, &right, HostRole::Node);
    let delay = Duration::from_millis(250);
    let mut rules = Rules::default();
    for _ in 0..2 {
        rules.install(Box::new(Slowness { links: one_way(), delay }), 0);
    }
    rules.install(Box::new(Duplication { probability: 1.0, lag: Duration::ZERO }), 0);
    let expected = Decision { dropped: None, delay: 2 * delay, copies: vec![Duration::ZERO] };
    assert_eq!(rules.on_send(&packet), expected);
    rules.install(Box::new(Loss { probability: 1.0 }), 0);
    assert_eq!(rules.on_send(&packet).dropped, Some(DropReason::Loss));
}
