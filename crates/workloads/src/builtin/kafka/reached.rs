//! The highest known offset of each log, from what clients sent and polled.

use std::collections::BTreeMap;

use glomers_check::{Operation, Value};

/// The highest offset of each key.
pub(super) type Offsets = BTreeMap<String, i64>;

/// The offsets that an operation sent messages to and polled up to.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Reached {
    pub(super) sent: Offsets,
    pub(super) polled: Offsets,
}

/// What all clients together have sent and polled.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The highest known offset of each key.
    pub(super) highest: Offsets,
    /// The keys with messages that were sent but not polled, with the highest sent and polled
    /// offsets of each.
    pub(super) unseen: Reached,
}

impl Progress {
    /// Processes the completion of an operation.
    pub(super) fn observe(&mut self, operation: &Operation) {
        let Reached { sent, polled } = Reached::by(operation);
        for (offsets, unseen) in [(sent, &mut self.unseen.sent), (polled, &mut self.unseen.polled)]
        {
            for (key, offset) in offsets {
                raise_to(unseen, &key, Some(offset));
                raise_to(&mut self.highest, &key, Some(offset));
            }
        }
        // Where polls have caught up, nothing is unseen.
        let Reached { sent, polled } = &mut self.unseen;
        sent.retain(|key, sent| polled.get(key).is_none_or(|polled| polled < sent));
        polled.retain(|key, _| sent.contains_key(key));
    }
}

impl Reached {
    /// The offsets that a successful operation reached. Empty for any other operation.
    pub(super) fn by(operation: &Operation) -> Self {
        let mut reached = Self::default();
        if !operation.is_ok() || !matches!(operation.f.as_str(), "send" | "poll" | "txn") {
            return reached;
        }
        for step in operation.value.as_sequence().unwrap_or_default() {
            match step.as_sequence() {
                Some([f, Value::String(key), pair]) if f.as_keyword() == Some("send") => {
                    raise_to(&mut reached.sent, key, offset(pair));
                }
                Some([f, batches]) if f.as_keyword() == Some("poll") => {
                    for (key, offset) in highest(batches) {
                        raise_to(&mut reached.polled, &key, Some(offset));
                    }
                }
                _ => {}
            }
        }
        reached
    }
}

/// The highest offset of each key for which a poll returned messages.
pub(super) fn highest(batches: &Value) -> Offsets {
    let highest = |(key, batch): &(Value, Value)| {
        let offset = batch.as_sequence()?.iter().filter_map(offset).max()?;
        Some((key.as_str()?.to_owned(), offset))
    };
    batches.as_map().unwrap_or_default().iter().filter_map(highest).collect()
}

/// Raises the offset of a key to `offset`, if that is higher.
fn raise_to(offsets: &mut Offsets, key: &str, offset: Option<i64>) {
    let Some(offset) = offset else { return };
    let highest = offsets.entry(key.to_owned()).or_insert(offset);
    *highest = offset.max(*highest);
}

/// The offset of a pair of an offset and a message.
fn offset(pair: &Value) -> Option<i64> {
    i64::try_from(pair.as_sequence()?.first()?.as_int()?).ok()
}
