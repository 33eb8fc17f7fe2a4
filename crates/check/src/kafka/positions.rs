//! Finds polls and sends that skip messages, go backward, or repeat an offset.

use rustc_hash::FxHashMap;

use super::anomaly::Anomaly;
use super::evidence::Evidence;
use super::ledger::{Entry, EntryId, Function, Message};
use crate::interner::KeyId;
use crate::sort::CompactSort;
use crate::txn::{Case, Cases};
use crate::{Mode, OperationKind, Process, Subject, Text, Value, text};

/// How many jumps the results show: the most severe ones.
const SHOWN_COUNT: usize = 8;

/// How many skipped messages the results list.
const SKIPPED_LIMIT: usize = 1000;

/// A step between two messages of a key that are not consecutive in the log.
#[derive(Clone, Copy)]
struct Jump {
    /// The operations that polled or sent the two; the same one for a jump within it.
    operations: (EntryId, EntryId),
    messages: (Message, Message),
    /// How many positions it moves forward; zero or less counts as backward.
    delta: i64,
}

/// Jumps, split by direction.
#[derive(Default)]
struct Jumps {
    ahead: Vec<Jump>,
    back: Vec<Jump>,
}

impl Jumps {
    fn note(
        &mut self,
        evidence: &Evidence,
        operations: (EntryId, EntryId),
        messages: (Message, Message),
    ) {
        let (Some(from), Some(to)) =
            (evidence.logs.position(messages.0), evidence.logs.position(messages.1))
        else {
            return;
        };
        let delta = i64::from(to) - i64::from(from);
        let jump = Jump { operations, messages, delta };
        if delta > 1 {
            self.ahead.push(jump);
        } else if delta < 1 {
            self.back.push(jump);
        }
    }
}

/// The differences between the four kinds of jump in the results.
struct Kind {
    name: &'static str,
    verb: &'static str,
    is_external: bool,
    leads_ahead: bool,
}

/// Jumps within the polls of one operation, and within its sends.
pub(super) fn internal(evidence: &Evidence) -> Vec<Anomaly> {
    let ledger = &evidence.ledger;
    let (mut polls, mut sends) = (Jumps::default(), Jumps::default());
    // The last message of each key that the current operation polled or sent.
    let mut last: FxHashMap<KeyId, Message> = FxHashMap::default();
    for (id, entry) in ledger.entries() {
        last.clear();
        for (key, polled) in ledger.batches(entry) {
            if polled.is_empty() || ledger.is_rebalanced(entry, key) {
                continue;
            }
            let mut earlier = last.get(&key).copied();
            for polled in polled {
                if let Some(earlier) = earlier.replace(polled.message) {
                    polls.note(evidence, (id, id), (earlier, polled.message));
                }
            }
            last.extend(earlier.map(|message| (key, message)));
        }
        if entry.function != Function::Transaction {
            continue;
        }
        last.clear();
        for (message, _) in ledger.sends(entry) {
            if let Some(earlier) = last.insert(ledger.names.key_of(message), message) {
                sends.note(evidence, (id, id), (earlier, message));
            }
        }
    }
    let kind = |name, verb, leads_ahead| Kind { name, verb, is_external: false, leads_ahead };
    [
        found(evidence, &kind("int-poll-skip", "returned", true), polls.ahead),
        found(evidence, &kind("int-nonmonotonic-poll", "returned", false), polls.back),
        found(evidence, &kind("int-send-skip", "appended", true), sends.ahead),
        found(evidence, &kind("int-nonmonotonic-send", "appended", false), sends.back),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Where a process left off.
#[derive(Default)]
struct Position {
    polled: FxHashMap<KeyId, (EntryId, Option<Message>)>,
    sent: FxHashMap<KeyId, (EntryId, Message)>,
}

/// Jumps between successive polls of one process, and between its successive sends.
///
/// Upstream forgets a process's poll position in a key when a poll returns nothing for that key,
/// and its send position when it is assigned other keys. Strict mode remembers both.
pub(super) fn external(evidence: &Evidence, mode: Mode) -> Vec<Anomaly> {
    let (mut polls, mut sends) = (Jumps::default(), Jumps::default());
    let mut positions: FxHashMap<Process, Position> = FxHashMap::default();
    for (id, entry) in evidence.ledger.entries() {
        let position = positions.entry(entry.process()).or_default();
        match entry.function {
            Function::Assign | Function::Subscribe => position.keep_assigned(evidence, entry, mode),
            Function::Send | Function::Poll | Function::Transaction => {
                position.note_polls(evidence, (id, entry), mode, &mut polls);
                position.note_sends(evidence, (id, entry), &mut sends);
            }
        }
    }
    let kind = |name, verb, leads_ahead| Kind { name, verb, is_external: true, leads_ahead };
    [
        found(evidence, &kind("poll-skip", "returned", true), polls.ahead),
        found(evidence, &kind("nonmonotonic-poll", "returned", false), polls.back),
        found(evidence, &kind("nonmonotonic-send", "appended", false), sends.back),
    ]
    .into_iter()
    .flatten()
    .collect()
}

impl Position {
    fn keep_assigned(&mut self, evidence: &Evidence, entry: &Entry, mode: Mode) {
        if entry.kind == OperationKind::Fail {
            return;
        }
        let ledger = &evidence.ledger;
        if mode == Mode::Strict && ledger.seeks_to_beginning(entry) {
            self.polled.clear();
            return;
        }
        self.polled =
            ledger.assigned(entry).filter_map(|key| self.polled.remove_entry(&key)).collect();
        if mode == Mode::Compat {
            self.sent =
                ledger.assigned(entry).filter_map(|key| self.sent.remove_entry(&key)).collect();
        }
    }

    fn note_polls(
        &mut self,
        evidence: &Evidence,
        (id, entry): (EntryId, &Entry),
        mode: Mode,
        jumps: &mut Jumps,
    ) {
        for (key, polled) in evidence.ledger.batches(entry) {
            let earlier = self.polled.get(&key).copied();
            let continues_itself =
                earlier.is_some_and(|(earlier, message)| earlier == id && message.is_some());
            if let (Some(first), Some((operation, Some(last)))) = (polled.first(), earlier)
                && !continues_itself
            {
                jumps.note(evidence, (operation, id), (last, first.message));
            }
            let last = polled.last().map(|polled| polled.message);
            let forgets = mode == Mode::Compat && !continues_itself;
            if entry.is_ok() && (last.is_some() || forgets) {
                self.polled.insert(key, (id, last));
            }
        }
    }

    fn note_sends(
        &mut self,
        evidence: &Evidence,
        (id, entry): (EntryId, &Entry),
        jumps: &mut Jumps,
    ) {
        if entry.kind == OperationKind::Fail {
            return;
        }
        for (message, _) in evidence.ledger.sends(entry) {
            let key = evidence.ledger.names.key_of(message);
            if let Some((operation, last)) = self.sent.insert(key, (id, message))
                && operation != id
            {
                jumps.note(evidence, (operation, id), (last, message));
            }
        }
    }
}

fn found(evidence: &Evidence, kind: &Kind, mut jumps: Vec<Jump>) -> Option<Anomaly> {
    jumps.compact_sort_by_key(|jump| jump.delta);
    if kind.leads_ahead {
        // The jumps that skip the most come last.
        let most_severe = jumps.len().saturating_sub(SHOWN_COUNT);
        jumps.rotate_left(most_severe);
    }
    let mut cases = Cases::up_to(SHOWN_COUNT);
    jumps.iter().for_each(|jump| cases.add(|| case(evidence, kind, jump)));
    Anomaly::new(kind.name, cases)
}

fn case(evidence: &Evidence, kind: &Kind, jump: &Jump) -> Case {
    let ledger = &evidence.ledger;
    let (from, to) = jump.messages;
    let ((key, from_value), (_, to_value)) = (ledger.named(from), ledger.named(to));
    let skipped = if kind.leads_ahead { skipped(evidence, jump) } else { Vec::new() };
    let values = ("values", Value::Vector(vec![from_value.clone(), to_value.clone()]));
    let of = |id| ledger.operation(id).to_tagged_value();
    let mut entries = vec![("key", key.clone())];
    if !(kind.leads_ahead && kind.is_external) {
        entries.push(values);
    }
    entries.push(("delta", jump.delta.into()));
    if kind.leads_ahead {
        entries.push(("skipped", Value::List(skipped.clone())));
    }
    let (earlier, later) = jump.operations;
    entries.push(if kind.is_external {
        ("ops", Value::Vector(vec![of(earlier), of(later)]))
    } else {
        ("op", of(later))
    });
    Case {
        value: Value::record(entries),
        text: sentence(evidence, kind, jump, (&key, &from_value, &to_value), &skipped),
        operations: witness(evidence, jump),
        violating: vec![evidence.moment(later).index],
        // A skipped message explains more than its neighbors.
        subjects: skipped
            .first()
            .into_iter()
            .chain([&from_value, &to_value])
            .map(|value| Subject::entry(&key, value))
            .collect(),
    }
}

/// The operations of a jump, and those that reported the offsets which make it one.
fn witness(evidence: &Evidence, jump: &Jump) -> Vec<u64> {
    let logs = &evidence.logs;
    let [from, to] = [jump.messages.0, jump.messages.1].map(|message| logs.position(message));
    let skipped = from.filter(|_| jump.delta > 1).map(|from| from + 1);
    let slots = [from, to, skipped].into_iter().flatten();
    evidence.witness(
        vec![jump.operations.0, jump.operations.1],
        slots.map(|slot| (logs.messages(slot)[0], slot)),
    )
}

/// The messages between the two, as the log has them.
fn skipped(evidence: &Evidence, jump: &Jump) -> Vec<Value> {
    let logs = &evidence.logs;
    let (Some(from), Some(to)) = (logs.position(jump.messages.0), logs.position(jump.messages.1))
    else {
        return Vec::new();
    };
    let between = (from + 1..to).take(SKIPPED_LIMIT);
    between.map(|slot| evidence.ledger.names.element_value(logs.messages(slot)[0])).collect()
}

fn sentence(
    evidence: &Evidence,
    kind: &Kind,
    jump: &Jump,
    (key, from, to): (&Value, &Value, &Value),
    skipped: &[Value],
) -> Text {
    let located = |value: &Value, message| match evidence.logs.position(message) {
        Some(slot) => text!("value {} at offset {}", value, evidence.logs.offset(slot).to_string()),
        None => text!("value {}", value),
    };
    let skipping = match skipped {
        [] => Text::default(),
        [one] => text!(", skipping value {}", one),
        _ => format!(", skipping {} values", jump.delta - 1).into(),
    };
    text!(
        "{} {} {} of key {} after {}{}{}.",
        evidence.describe(jump.operations.1),
        kind.verb,
        located(to, jump.messages.1),
        key,
        if kind.is_external { "the same client's " } else { "" },
        located(from, jump.messages.0),
        skipping
    )
}
