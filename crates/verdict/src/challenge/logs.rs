//! Every node's final polls must return every acknowledged message.

use std::collections::BTreeMap;

use glomers_check::{Finding, FindingKind, Subject, Value};
use glomers_protocol::NodeId;

use super::{Call, Problems, Requirement, json, polled, steps};

#[derive(Default)]
pub(super) struct Logs {
    /// By key and offset.
    acknowledged: BTreeMap<(Value, i128), Send>,
    final_polls: BTreeMap<NodeId, FinalPolls>,
}

struct Send {
    node: NodeId,
    operation: u64,
    value: Value,
}

/// One node's polls since its clients went back to the beginning of every log.
#[derive(Default)]
struct FinalPolls {
    /// The first operation that returned each message, by key and offset.
    returned: BTreeMap<(Value, i128), u64>,
    /// The last poll, if it succeeded and returned nothing.
    exhausted: Option<u64>,
}

impl Requirement for Logs {
    fn observe(&mut self, &Call { node, completion, .. }: &Call<'_>) {
        let operation = completion.index;
        if completion.get("seek-to-beginning?").is_some() {
            self.final_polls.entry(node.clone()).or_default();
        }
        if let Some(polls) = self.final_polls.get_mut(node).filter(|_| completion.f == "poll") {
            polls.exhausted = completion.is_ok().then_some(operation);
            for (key, offset) in polled(completion) {
                polls.returned.entry((key.clone(), offset)).or_insert(operation);
                polls.exhausted = None;
            }
        }
        for step in steps(completion).filter(|_| completion.is_ok()) {
            if let [_, key, pair] = step
                && let Some([offset, value]) = pair.as_sequence()
                && let Some(offset) = offset.as_int()
            {
                let send = Send { node: node.clone(), operation, value: value.clone() };
                self.acknowledged.insert((key.clone(), offset), send);
            }
        }
    }

    fn judge(&self, problems: &mut Problems) {
        for (message @ (key, offset), send) in &self.acknowledged {
            for (node, polls) in &self.final_polls {
                // A poll may end anywhere. Only a later message of the key, or a poll without any
                // message, proves that the node lacks this one.
                let proof = match polls.returned.range(message..).next() {
                    Some((next, _)) if next == message => continue,
                    Some(((next_key, _), poll)) if next_key == key => Some(*poll),
                    _ => polls.exhausted,
                };
                let Some(poll) = proof else {
                    problems.add_unread(node, key, "polls");
                    continue;
                };
                problems.add(FindingKind::MissingWrite, key, || {
                    let sentence = format!(
                        "{} acknowledged value {} at offset {offset} of key {}, but {node}'s final \
                         polls never returned it.",
                        send.node,
                        json(&send.value),
                        json(key)
                    );
                    Finding {
                        violating: vec![poll],
                        ..Finding::new(sentence, [send.operation, poll])
                    }
                    .about_all([Subject::entry(key, &send.value)])
                });
            }
        }
    }
}
