//! Anomalies in the contents of the logs, and in which messages were polled at all.

use std::collections::BTreeMap;

use super::anomaly::{Anomaly, SHOWN_LIMIT};
use super::evidence::Evidence;
use super::ledger::{EntryId, Function, Message};
use crate::interner::KeyId;
use crate::sort::CompactSort;
use crate::txn::{Case, Cases};
use crate::{Subject, Text, Value, text};

/// How many duplicates, and how many offsets with several messages, the results show.
const SHOWN_COUNT: usize = 32;

/// How many offsets or messages the results list per case. A node that repeats messages could
/// otherwise produce unbounded lists.
const NAMED_LIMIT: usize = 1000;

/// The operations behind two contradictory claims that a message is at an offset.
struct Claims {
    /// The operation that made each claim, in words.
    sources: [Text; 2],
    operations: Vec<u64>,
}

impl Claims {
    fn new(evidence: &Evidence, claims: [(Message, i64); 2]) -> Self {
        let ids = claims.map(|(message, offset)| {
            evidence.reporter(message, offset).expect("the logs contain only reported offsets")
        });
        let mut operations = ids.map(|id| evidence.moment(id).index).to_vec();
        operations.sort_unstable();
        operations.dedup();
        Self { sources: ids.map(|id| evidence.describe(id)), operations }
    }
}

/// Messages that appear at several offsets.
pub(super) fn duplicates(evidence: &Evidence) -> Option<Anomaly> {
    let logs = &evidence.logs;
    let several = |message: &Message| {
        logs.first_seen(*message)
            .zip(logs.last_seen(*message))
            .is_some_and(|(first, last)| first < last)
    };
    let messages = 0..evidence.ledger.message_count() as Message;
    let mut offsets: BTreeMap<Message, Vec<i64>> =
        messages.filter(several).map(|message| (message, Vec::new())).collect();
    if !offsets.is_empty() {
        for slot in 0..logs.slot_count() {
            for message in logs.messages(slot) {
                if let Some(offsets) = offsets.get_mut(message) {
                    offsets.push(logs.offset(slot));
                }
            }
        }
    }
    let mut found: Vec<(Message, Vec<i64>)> = offsets.into_iter().collect();
    found.compact_sort_by_key(|(_, offsets)| offsets.len());
    let mut cases = Cases::up_to(SHOWN_COUNT);
    for (message, offsets) in found {
        cases.add(|| {
            let (key, value) = evidence.ledger.named(message);
            let claims = Claims::new(evidence, [(message, offsets[0]), (message, offsets[1])]);
            let (count, [one, other]) = (offsets.len(), &claims.sources);
            Case {
                text: text!(
                    "value {} of key {} is at offset {} in {}, but at offset {} in {}.",
                    &value,
                    &key,
                    offsets[0].to_string(),
                    one,
                    offsets[1].to_string(),
                    other
                ),
                violating: claims.operations.clone(),
                operations: claims.operations,
                subjects: vec![Subject::entry(&key, &value)],
                value: Value::record([
                    ("key", key),
                    ("value", value),
                    ("count", count.into()),
                    ("offsets", offsets.into_iter().take(NAMED_LIMIT).collect::<Vec<i64>>().into()),
                ]),
            }
        });
    }
    Anomaly::new("duplicate", cases)
}

/// Offsets at which there are several messages.
pub(super) fn inconsistent_offsets(evidence: &Evidence) -> Option<Anomaly> {
    let logs = &evidence.logs;
    let mut found: Vec<u32> =
        (0..logs.slot_count()).filter(|&slot| logs.messages(slot).len() > 1).collect();
    found.compact_sort_by_key(|&slot| logs.messages(slot).len());
    let case = |slot| {
        let messages = logs.messages(slot);
        let key_id = evidence.ledger.names.key_of(messages[0]);
        let key = evidence.ledger.names.key_value(key_id);
        let offset = logs.offset(slot);
        let mut values: Vec<Value> =
            messages.iter().map(|&message| evidence.ledger.names.element_value(message)).collect();
        values.sort();
        values.truncate(NAMED_LIMIT);
        let claims = Claims::new(evidence, [(messages[0], offset), (messages[1], offset)]);
        let value = |index: usize| evidence.ledger.names.element_value(messages[index]);
        Case {
            text: text!(
                "offset {offset} of key {} holds value {} in {}, but value {} in {}.",
                &key,
                &value(0),
                &claims.sources[0],
                &value(1),
                &claims.sources[1]
            ),
            violating: claims.operations.clone(),
            operations: claims.operations,
            subjects: values.iter().map(|value| Subject::entry(&key, value)).collect(),
            value: Value::record([
                ("key", key),
                ("offset", offset.into()),
                ("index", logs.index(key_id, slot).into()),
                ("values", Value::Set(values)),
            ]),
        }
    };
    let mut cases = Cases::up_to(SHOWN_COUNT);
    found.into_iter().for_each(|slot| cases.add(|| case(slot)));
    Anomaly::new("inconsistent-offsets", cases)
}

/// Polls of messages whose send failed.
pub(super) fn aborted_reads(evidence: &Evidence) -> Option<Anomaly> {
    let ledger = &evidence.ledger;
    let case = |reader, message| {
        let (key, value) = ledger.named(message);
        let writer = evidence.writer(message);
        let index = writer.map(|id| evidence.moment(id).index);
        Case {
            text: text!(
                "{} returned value {} of key {}, but its send failed.",
                evidence.describe(reader),
                &value,
                &key
            ),
            operations: index.into_iter().chain([evidence.moment(reader).index]).collect(),
            violating: vec![evidence.moment(reader).index],
            subjects: vec![Subject::entry(&key, &value)],
            value: Value::record([
                ("key", key),
                ("value", value),
                ("writer", writer.map(|id| ledger.operation(id).to_tagged_value()).into()),
                ("reader", ledger.operation(reader).to_tagged_value()),
            ]),
        }
    };
    let mut cases = Cases::up_to(SHOWN_LIMIT);
    for (id, entry) in ledger.entries().filter(|(_, entry)| entry.is_ok()) {
        for polled in
            ledger.polled(entry).filter(|polled| evidence.is_refused[polled.message as usize])
        {
            cases.add(|| case(id, polled.message));
        }
    }
    Anomaly::new("G1a", cases)
}

/// Transactions that polled what they themselves sent. Kafka shows a transaction's messages when it
/// has committed.
pub(super) fn precommitted_reads(evidence: &Evidence) -> Option<Anomaly> {
    let ledger = &evidence.ledger;
    let case = |id, message| {
        let (key, value) = ledger.named(message);
        let moment = evidence.moment(id);
        Case {
            text: text!(
                "{} polled value {} of key {}, which it had sent but not yet committed.",
                evidence.describe(id),
                &value,
                &key
            ),
            operations: vec![moment.index],
            violating: vec![moment.index],
            subjects: vec![Subject::entry(&key, &value)],
            value: Value::record([
                ("op", ledger.operation(id).to_tagged_value()),
                ("key", key),
                ("value", value),
            ]),
        }
    };
    let mut cases = Cases::up_to(SHOWN_LIMIT);
    for (id, entry) in ledger.entries().filter(|(_, entry)| entry.function == Function::Transaction)
    {
        let mut sent: Vec<Message> = ledger.sends(entry).map(|(message, _)| message).collect();
        sent.sort_unstable();
        let mut keys: Vec<KeyId> = Vec::new();
        for polled in ledger.polled(entry) {
            let key = ledger.names.key_of(polled.message);
            if sent.binary_search(&polled.message).is_ok() && !keys.contains(&key) {
                keys.push(key);
                cases.add(|| case(id, polled.message));
            }
        }
    }
    Anomaly::new("precommitted-read", cases)
}

/// Messages that were never polled, although a later one of the same key was.
pub(super) fn lost_writes(evidence: &Evidence) -> Option<Anomaly> {
    let (ledger, logs) = (&evidence.ledger, &evidence.logs);
    let case = |key, message, bound, writer, first: Option<EntryId>, reader: Option<EntryId>| {
        let (key_value, value) = ledger.named(message);
        let index = |slot: u32| Value::from(logs.index(key, slot));
        let offset = logs.first_seen(message).map(|slot| logs.offset(slot)).unwrap_or_default();
        // The poll that went furthest is the evidence, unless an earlier one passed the message.
        let poll =
            first.or_else(|| logs.messages(bound).iter().find_map(|it| evidence.reader(*it)));
        let poll = poll.expect("a message in the last slot was polled");
        let located = |message| Some((message, logs.last_seen(message)?));
        let polled = ledger.polled(ledger.entry(poll)).map(|polled| polled.message);
        let of_key = polled.filter(|&polled| ledger.names.key_of(polled) == key);
        let furthest = of_key.filter_map(located).max_by_key(|(_, slot)| *slot);
        let last = logs.offset(furthest.map_or(bound, |(_, slot)| slot));
        let beyond = text!("{} reached offset {last}", evidence.describe(poll));
        Case {
            text: text!(
                "value {} at offset {offset} of key {} was never polled, although {}.",
                &value,
                &key_value,
                beyond
            ),
            operations: evidence
                .witness(vec![writer, poll], located(message).into_iter().chain(furthest)),
            violating: vec![evidence.moment(poll).index],
            subjects: vec![Subject::entry(&key_value, &value)],
            value: Value::record([
                ("key", key_value),
                ("value", value),
                ("index", logs.first_seen(message).map(index).into()),
                ("max-read-index", index(bound)),
                ("writer", ledger.operation(writer).to_tagged_value()),
                ("max-read", reader.map(|id| ledger.operation(id).to_tagged_value()).into()),
            ]),
        }
    };
    let mut cases = Cases::up_to(SHOWN_LIMIT);
    // For each key, the highest slot at which a polled message first appears.
    let mut bounds: Vec<Option<u32>> = vec![None; ledger.key_count()];
    for message in
        (0..ledger.message_count() as Message).filter(|&message| evidence.is_read[message as usize])
    {
        let bound = &mut bounds[ledger.names.key_of(message) as usize];
        *bound = (*bound).max(logs.first_seen(message));
    }
    for (key, bound) in bounds.iter().enumerate() {
        let Some(bound) = *bound else { continue };
        let key = key as KeyId;
        let last_at = |slot: u32| {
            let messages = logs.messages(slot).iter().copied();
            messages.filter(move |&message| logs.last_seen(message) == Some(slot))
        };
        // Any message in that slot shows how far the key was polled.
        let reader = last_at(bound).next().and_then(|message| evidence.reader(message));
        // For each slot, the first operation that polled a message beyond it: that one skipped the
        // lost message.
        let slots = logs.slots_of(key).start..=bound;
        let mut first = None;
        let mut beyond: Vec<Option<EntryId>> = Vec::new();
        for slot in slots.clone().rev() {
            beyond.push(first);
            first = last_at(slot).filter_map(|message| evidence.reader(message)).chain(first).min();
        }
        beyond.reverse();
        for (slot, first) in slots.zip(beyond) {
            for message in last_at(slot).filter(|&message| !evidence.is_read[message as usize]) {
                let Some(writer) = evidence.writer(message).filter(|&id| evidence.has_happened(id))
                else {
                    continue;
                };
                cases.add(|| case(key, message, bound, writer, first.or(reader), reader));
            }
        }
    }
    Anomaly::new("lost-write", cases)
}

/// Messages that were polled but never sent.
pub(super) fn unsent_reads(evidence: &Evidence) -> Option<Anomaly> {
    let ledger = &evidence.ledger;
    let mut cases = Cases::up_to(SHOWN_LIMIT);
    for message in
        (0..ledger.message_count() as Message).filter(|&message| evidence.writer(message).is_none())
    {
        let Some(reader) = evidence.reader(message) else { continue };
        cases.add(|| {
            let (key, value) = ledger.named(message);
            let moment = evidence.moment(reader);
            Case {
                text: text!(
                    "{} returned value {}, which no client sent to key {}.",
                    evidence.describe(reader),
                    &value,
                    &key
                ),
                operations: vec![moment.index],
                violating: vec![moment.index],
                subjects: vec![Subject::entry(&key, &value)],
                value: Value::record([
                    ("key", key),
                    ("value", value),
                    ("reader", ledger.operation(reader).to_tagged_value()),
                ]),
            }
        });
    }
    Anomaly::new("unsent-read", cases)
}
