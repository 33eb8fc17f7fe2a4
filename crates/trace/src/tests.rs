//! Compares the reader with naive definitions, on random journals.

use std::collections::BTreeSet;

use glomers_node::{Random, Time};
use glomers_protocol::NodeId;
use glomers_world::journal::{Entry, Extension};
use glomers_world::{Connection, ConnectionEvent, DropReason, HostRole};
use serde_json::{Value, json};

use crate::*;

const SEEDS: u64 = 300;
const HOSTS: [&str; 5] = ["n0", "n1", "n2", "c0", "c1"];

/// Numbers the entries, and spaces them a millisecond apart.
fn journal(entries: impl IntoIterator<Item = Entry>) -> impl Iterator<Item = Record> {
    let time = |sequence| Time::from_ns(sequence * 1_000_000);
    (0..).zip(entries).map(move |(sequence, entry)| Record {
        sequence,
        time: time(sequence),
        entry,
    })
}

fn sent(message: u64, src: &str, dest: &str, body: &Value) -> Entry {
    let (src, dest, body) = (src.into(), dest.into(), body.to_string().into());
    Entry::Sent { message, src, claimed_src: None, dest, body }
}

/// A journal with few hosts and ids, so that ids collide and messages end several times.
fn random_journal(seed: u64) -> Vec<Record> {
    let mut random = Random::derive(seed, "journal");
    let mut below = |limit: usize| random.below(limit as u64) as usize;
    let ids = [json!(null), json!(1), json!(2), json!("1")];
    let reasons = [DropReason::Partition, DropReason::Unread, DropReason::InputClosed];
    let mut count = 0;
    let entries = (0..80).map(|_| match below(if count == 0 { 1 } else { 10 }) {
        0..5 => {
            let body = json!({
                "type": "t",
                "msg_id": ids[below(4)],
                "in_reply_to": ids[below(6) % 4 * below(2)],
            });
            count += 1;
            sent(count as u64 - 1, HOSTS[below(5)], HOSTS[below(5)], &body)
        }
        5..8 => Entry::Delivered { message: below(count) as u64 },
        8 => Entry::Dropped { message: below(count) as u64, reason: reasons[below(3)].clone() },
        _ => Entry::HostPaused { host: HOSTS[below(3)].into() },
    });
    journal(entries).collect()
}

/// The index of the record that sent a message, its sender, its receiver and its body.
fn sending(records: &[Record], number: u64) -> (usize, &NodeId, &NodeId, Value) {
    let found = records.iter().enumerate().find_map(|(index, record)| match &record.entry {
        Entry::Sent { message, src, dest, body, .. } if *message == number => {
            Some((index, src, dest, serde_json::from_str(body).expect("JSON")))
        }
        _ => None,
    });
    found.expect("the message was sent")
}

/// The message that a record ends, and how, judging by all records before it.
fn naive_fate(records: &[Record], index: usize) -> Option<(u64, &'static str)> {
    let (Entry::Delivered { message } | Entry::Dropped { message, .. }) = records[index].entry
    else {
        return None;
    };
    let earlier = (0..index).filter(|earlier| {
        matches!(records[*earlier].entry,
            Entry::Delivered { message: other } | Entry::Dropped { message: other, .. }
                if other == message)
    });
    let earlier: Vec<&str> = earlier.filter_map(|at| Some(naive_fate(records, at)?.1)).collect();
    let count = |prefix| earlier.iter().filter(|fate| fate.starts_with(prefix)).count();
    let fate = match &records[index].entry {
        Entry::Delivered { .. } if earlier.is_empty() => "delivered",
        Entry::Delivered { .. } => "delivered duplicate",
        Entry::Dropped { reason: DropReason::Unread | DropReason::InputClosed, .. }
            if count("delivered") > count("revoked") =>
        {
            "revoked"
        }
        _ if earlier.is_empty() => "dropped",
        _ => "dropped duplicate",
    };
    Some((message, fate))
}

#[test]
fn fates_match_their_definition() {
    let mut seen = BTreeSet::new();
    for seed in 0..SEEDS {
        let records = random_journal(seed);
        let fates = read(records.clone()).map(|event| match event.kind {
            EventKind::Delivered { message, is_duplicate } => Some((
                message.number,
                if is_duplicate { "delivered duplicate" } else { "delivered" },
            )),
            EventKind::Dropped { message, is_duplicate, .. } => {
                Some((message.number, if is_duplicate { "dropped duplicate" } else { "dropped" }))
            }
            EventKind::Revoked { message, .. } => Some((message.number, "revoked")),
            _ => None,
        });
        let expected: Vec<_> = (0..records.len()).map(|at| naive_fate(&records, at)).collect();
        assert_eq!(fates.collect::<Vec<_>>(), expected, "seed {seed}");
        seen.extend(expected.into_iter().flatten().map(|(_, fate)| fate));
    }
    assert_eq!(seen.len(), 5, "only these fates were tested: {seen:?}");
}

/// The latest earlier request that a message answers.
fn naive_request(records: &[Record], reply: u64) -> Option<u64> {
    let (_, responder, requester, body) = sending(records, reply);
    let id = Some(&body["in_reply_to"]).filter(|id| !id.is_null())?;
    (0..reply).rfind(|request| {
        let (_, src, dest, body) = sending(records, *request);
        let is_opposite = src == requester && (dest == responder || src.is_client());
        is_opposite && body["msg_id"] == *id && body["in_reply_to"].is_null()
    })
}

#[test]
fn pairs_match_their_definition() {
    let mut seen = BTreeSet::new();
    for seed in 0..SEEDS {
        let records = random_journal(seed);
        let (mut replies, mut answered) = (Replies::default(), BTreeSet::new());
        for event in read(records.clone()) {
            let found = replies.observe(&event).map(|reply| (reply.request.number, reply.is_first));
            let request = match &event.kind {
                EventKind::Sent(message) => naive_request(&records, message.number),
                _ => None,
            };
            let expected = request.map(|request| (request, answered.insert(request)));
            assert_eq!(found, expected, "seed {seed}, {event:?}");
            assert!(replies.unanswered().all(|open| !answered.contains(&open.number)));
            seen.insert(found.map(|(_, is_first)| is_first));
        }
    }
    assert_eq!(seen.len(), 3, "only these cases were tested: {seen:?}");
}

#[test]
fn vector_clocks_are_the_transitive_closure_of_program_order_and_deliveries() {
    for seed in 0..SEEDS {
        let records = random_journal(seed);
        let host = |index: usize| match &records[index].entry {
            Entry::Sent { src: host, .. } | Entry::HostPaused { host } => Some(host),
            Entry::Delivered { message } => Some(sending(&records, *message).2),
            _ => None,
        };
        let hosts: Vec<_> = (0..records.len()).map(host).collect();
        // For each record, the records that happened before it, and itself.
        let mut pasts: Vec<BTreeSet<usize>> = Vec::new();
        for (index, record) in records.iter().enumerate() {
            let previous = (0..index).rfind(|earlier| hosts[*earlier] == hosts[index]);
            let send = match record.entry {
                Entry::Delivered { message } => Some(sending(&records, message).0),
                _ => None,
            };
            let causes = previous.into_iter().chain(send).flat_map(|cause| &pasts[cause]);
            pasts.push(causes.copied().chain([index]).collect());
        }
        let mut clocks = VectorClocks::default();
        let clocks: Vec<_> =
            read(records.clone()).map(|event| clocks.observe(&event).cloned()).collect();
        let with_host = || (0..records.len()).filter(|index| hosts[*index].is_some());
        for (one, other) in with_host().flat_map(|one| with_host().map(move |other| (one, other))) {
            let [early, late] = [one, other].map(|at| clocks[at].as_ref().expect("it has a host"));
            let is_before = early.iter().all(|(host, count)| late.get(host) >= Some(count));
            assert_eq!(is_before, pasts[other].contains(&one), "seed {seed}: {one} and {other}");
        }
    }
}

#[test]
fn events_before_the_first_operation_are_on_the_clock_of_the_history() {
    let mut bytes = Vec::new();
    operation_record::encode(&Operation::invoke(0, "read", ()).at(7, 2_000_000), &mut bytes);
    let paused = || Entry::HostPaused { host: "n0".into() };
    let request = |number| sent(number, "c0", "n0", &json!({}));
    let entries = [paused(), paused(), paused(), Entry::UserRecord(bytes), request(0), request(1)];
    let times = read(journal(entries.clone())).map(|event| event.position.time.as_ns() / 1_000_000);
    assert_eq!(times.collect::<Vec<_>>(), [0, 0, 1, 2, 3, 4]);
    let invocations = messages(journal(entries)).map(|message| message.invocation);
    assert_eq!(invocations.collect::<Vec<_>>(), [Some(7), None]);
}

#[test]
fn a_connection_event_is_neither_an_operation_nor_a_message() {
    let connection = Connection::new(0, ("n0".into(), 40_000), ("n1".into(), 80));
    let extension = Extension::Connection(connection.clone(), ConnectionEvent::Refused);
    let records = || journal([Entry::UserRecord(extension.encode())]);
    let kinds: Vec<EventKind> = read(records()).map(|event| event.kind).collect();
    let [EventKind::Connection(found, ConnectionEvent::Refused)] = &kinds[..] else {
        panic!("{kinds:?}")
    };
    assert_eq!(**found, connection);
    assert!(records().all(|record| operation_record::read(&record).is_none()));
    assert_eq!(messages(records()).count(), 0);
}

#[test]
fn a_busy_host_forgets_its_old_messages_and_a_quiet_one_keeps_them() {
    const COUNT: u64 = 1_000;
    let body = json!({"type": "t", "padding": "x".repeat(64 << 10)});
    let nodes =
        ["n0", "n1"].map(|host| Entry::HostAdded { host: host.into(), role: HostRole::Node });
    let traffic = (0..COUNT).flat_map(|message| {
        let dest = if message == 0 { "n0" } else { "n1" };
        [sent(message, "c0", dest, &body), Entry::Delivered { message }]
    });
    let unread =
        [0, 1, COUNT - 1].map(|message| Entry::Dropped { message, reason: DropReason::Unread });
    let (mut held, mut lost) = (Vec::new(), Vec::new());
    for event in read(journal(nodes.into_iter().chain(traffic).chain(unread))) {
        if let EventKind::Sent(message) = &event.kind {
            held.retain(|message: &std::sync::Weak<Message>| message.strong_count() > 0);
            held.push(Arc::downgrade(message));
            assert!(held.len() << 16 <= 32 << 20, "{} messages are held", held.len());
        }
        lost.extend(event.loss().map(|(message, _)| message.number));
    }
    assert_eq!(lost, [0, COUNT - 1]);
}
