//! Messages that were acknowledged and that no poll returned in the end.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::anomaly::Anomaly;
use super::evidence::Evidence;
use super::ledger::{Function, Message};
use crate::final_reads::FailedReads;
use crate::wording::more_remark;
use crate::{Finding, FindingKind, Subject, Value, text};

/// How many messages of each key the results name.
const NAMED_COUNT: usize = 32;

/// Acknowledged messages that were never polled, by key.
pub(super) fn unseen(evidence: &Evidence) -> Option<Anomaly> {
    let ledger = &evidence.ledger;
    let mut by_key: BTreeMap<Value, Vec<(Value, Message)>> = BTreeMap::new();
    for message in 0..ledger.message_count() as Message {
        if evidence.is_acknowledged[message as usize] && !evidence.is_read[message as usize] {
            let (key, value) = ledger.named(message);
            by_key.entry(key).or_default().push((value, message));
        }
    }
    if by_key.is_empty() {
        return None;
    }
    let last =
        ledger.entries().filter(|(_, entry)| entry.is_ok() && entry.function.has_messages()).last();
    let time_ns = last.map(|(_, entry)| entry.ended.time_ns).unwrap_or_default();
    let (mut counts, mut named) = (Vec::new(), Vec::new());
    for (key, messages) in &mut by_key {
        counts.push((key.clone(), Value::from(messages.len())));
        messages.sort();
        messages.truncate(NAMED_COUNT);
        let values = messages.iter().map(|(value, _)| value.clone()).collect();
        named.push((key.clone(), Value::List(values)));
    }
    let total = unseen_count(evidence);
    let polls = ledger.entries().filter(|(_, entry)| entry.is_ok() && entry.is_final_poll());
    // A poll that reached the end of the logs is evidence even if other final polls failed.
    let last_poll = polls.max_by_key(|(_, entry)| ledger.polled(entry).next().is_none());
    let last_poll = last_poll.map(|(_, entry)| entry.ended);
    let first = by_key.values().flatten().map(|(_, message)| *message).min();
    let mut findings = Vec::new();
    if let Some(message) = first
        && let Some(writer) = evidence.writer(message)
    {
        let (key, value) = ledger.named(message);
        let moment = evidence.moment(writer);
        let text = text!(
            "unseen: value {} of key {} was acknowledged by {}, but no poll returned it.",
            &value,
            &key,
            moment.node()
        );
        // The last poll is the evidence that the message is missing.
        let operations = [moment].into_iter().chain(last_poll).map(|moment| moment.index);
        let finding = Finding::of(FindingKind::Unseen, text, operations.collect::<Vec<u64>>())
            .violated_by(Vec::from_iter(last_poll.map(|poll| poll.index)));
        findings.push(finding.about_all([Subject::entry(&key, &value)]));
        findings
            .extend(more_remark(total - 1, ["value was never polled", "values were never polled"]));
    }
    let value = Value::record([
        ("time", Value::from(time_ns)),
        ("unseen", Value::Map(counts)),
        ("messages", Value::Map(named)),
    ]);
    Some(Anomaly { name: "unseen", value, findings })
}

/// The number of acknowledged messages that were never polled.
pub(super) fn unseen_count(evidence: &Evidence) -> usize {
    let flags = evidence.is_acknowledged.iter().zip(&evidence.is_read);
    flags.filter(|(is_acknowledged, is_read)| **is_acknowledged && !**is_read).count()
}

/// The failed final polls that can explain why messages are unseen. There are none if a client
/// that polls all keys reached the end of the logs, which an empty last poll shows.
pub(super) fn failed_final_polls(evidence: &Evidence, has_subscribers: bool) -> FailedReads {
    let ledger = &evidence.ledger;
    let mut failed = FailedReads::default();
    if unseen_count(evidence) == 0 {
        return failed;
    }
    let mut is_at_end = FxHashMap::default();
    for (id, entry) in ledger.entries().filter(|(_, entry)| entry.is_final_poll()) {
        is_at_end.insert(entry.process(), entry.is_ok() && ledger.polled(entry).next().is_none());
        if !entry.is_ok() {
            failed.add(&ledger.operation(id));
        }
    }
    // A client that cannot subscribe never gets to poll.
    if is_at_end.is_empty()
        && let Some((id, entry)) = ledger.entries().last()
        && entry.function == Function::Subscribe
        && !entry.is_ok()
    {
        failed.add(&ledger.operation(id));
    }
    let is_proven = !has_subscribers && is_at_end.values().any(|is_at_end| *is_at_end);
    if is_proven { FailedReads::default() } else { failed }
}
