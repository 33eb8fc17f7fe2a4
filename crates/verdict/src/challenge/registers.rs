//! Writes to registers must take effect, in the same order on every node.
//!
//! The order of two nodes' writes is the nodes' choice, since they can't coordinate during a
//! partition. So a write counts as overwritten only by a later write on the same node, or by a
//! transaction that read it first, as Maelstrom also assumes. With several nodes, a read may miss
//! other transactions' writes until the final reads.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::txn::Anomaly;
use glomers_check::{Finding, FindingKind, Subject, Value};
use glomers_protocol::NodeId;

use super::{Call, Problems, Requirement, json, steps};

#[derive(Default)]
pub(super) struct Registers {
    by_key: BTreeMap<Value, Register>,
    /// The nodes that received a transaction, and those that received a final read.
    nodes: BTreeSet<NodeId>,
    readers: BTreeSet<NodeId>,
}

#[derive(Default)]
struct Register {
    /// Each has a different value.
    writes: Vec<Access>,
    reads: Vec<Access>,
    final_reads: BTreeMap<NodeId, Access>,
}

/// A micro-operation.
struct Access {
    node: NodeId,
    value: Value,
    /// The history indices of its transaction, and its position in the transaction.
    invoked: u64,
    completed: u64,
    position: usize,
    is_acknowledged: bool,
}

impl Requirement for Registers {
    fn observe(&mut self, call: &Call<'_>) {
        let Call { node, invocation, completion } = *call;
        self.nodes.insert(node.clone());
        self.readers.extend(call.is_final().then(|| node.clone()));
        for (position, step) in steps(completion).enumerate() {
            let [f, key, value] = step else { continue };
            let access = Access {
                node: node.clone(),
                value: value.clone(),
                invoked: invocation.index,
                completed: completion.index,
                position,
                is_acknowledged: completion.is_ok(),
            };
            let register = self.by_key.entry(key.clone()).or_default();
            if f.as_keyword() == Some("w") {
                register.writes.push(access);
            } else if completion.is_ok() && call.is_final() {
                register.final_reads.insert(node.clone(), access);
            } else if completion.is_ok() {
                register.reads.push(access);
            }
        }
    }

    fn judge(&self, problems: &mut Problems) {
        for (key, register) in self.by_key.iter().filter(|(_, it)| !it.writes.is_empty()) {
            register.judge_reads(key, self.nodes.len() == 1, problems);
            register.judge_final_reads(key, &self.readers, problems);
            register.judge_agreement(key, problems);
        }
        self.judge_winners(problems);
    }
}

impl Registers {
    /// Finds two transactions of which each has the final value of a key that both wrote.
    fn judge_winners(&self, problems: &mut Problems) {
        let mut wins = BTreeMap::new();
        for (key, register) in &self.by_key {
            let Some(read) = register.final_reads.values().next() else { continue };
            let Some(winner) = register.source(read).filter(|write| write.is_acknowledged) else {
                continue;
            };
            for loser in register.writes.iter().filter(|write| write.invoked != winner.invoked) {
                wins.insert((winner.invoked, loser.invoked), (key, read));
                let Some((other_key, other_read)) = wins.get(&(loser.invoked, winner.invoked))
                else {
                    continue;
                };
                problems.add(FindingKind::Anomaly(Anomaly::G0), key, || {
                    let (first, second) = (json(other_key), json(key));
                    let sentence = format!(
                        "G0 (dirty write): two transactions both wrote keys {first} and {second}. \
                         In the end, key {first} has value {} from one of them (on {}), but key \
                         {second} has value {} from the other (on {}).",
                        json(&other_read.value),
                        loser.node,
                        json(&read.value),
                        winner.node
                    );
                    citing(sentence, [winner, loser], &[read, other_read]).about_all([
                        Subject::entry(other_key, &other_read.value),
                        Subject::entry(key, &read.value),
                    ])
                });
            }
        }
    }
}

impl Register {
    fn judge_reads(&self, key: &Value, is_single_node: bool, problems: &mut Problems) {
        for read in &self.reads {
            let is_due = |write: &Access| is_single_node || write.invoked == read.invoked;
            if let Some(write) = self.source(read).filter(|write| read.precedes(write)) {
                problems.add(FindingKind::Anomaly(Anomaly::FUTURE_READ), key, || {
                    let sentence = format!(
                        "{}'s read of key {} returned {} before that value was written.",
                        read.node,
                        json(key),
                        json(&read.value)
                    );
                    citing(sentence, [write], &[read]).about_all([Subject::entry(key, &read.value)])
                });
            } else if let Some(missed) = self.missed_by(read, is_due) {
                problems.add(FindingKind::Stale, key, || self.explain(key, "read", read, missed));
            }
        }
    }

    fn judge_final_reads(&self, key: &Value, readers: &BTreeSet<NodeId>, problems: &mut Problems) {
        for node in readers {
            let Some(read) = self.final_reads.get(node) else {
                problems.add_unread(node, key, "read");
                continue;
            };
            if let Some(missed) = self.missed_by(read, |_| true) {
                let finding = || self.explain(key, "final read", read, missed);
                problems.add(FindingKind::MissingWrite, key, finding);
            }
        }
    }

    fn judge_agreement(&self, key: &Value, problems: &mut Problems) {
        let mut reads = self.final_reads.values();
        let Some(first) = reads.next() else { return };
        let Some(other) = reads.find(|read| read.value != first.value) else { return };
        problems.add(FindingKind::Diverged, key, || {
            let returned = |read: &Access| {
                let origin = self.source(read).map(|it| format!(" (written on {})", it.node));
                format!("{} returned {}", read.node, json(&read.value))
                    + &origin.unwrap_or_default()
            };
            let sentence = format!(
                "The final reads of key {} disagree: {}, but {}.",
                json(key),
                returned(first),
                returned(other)
            );
            let reads = [first, other];
            citing(sentence, reads.iter().filter_map(|read| self.source(read)), &reads)
                .about_all(reads.map(|read| Subject::entry(key, &read.value)))
        });
    }

    /// The write whose value a read returned.
    fn source(&self, read: &Access) -> Option<&Access> {
        self.writes.iter().find(|write| write.value == read.value)
    }

    /// The last write that `is_due`, and that had replaced a read's value before the read.
    fn missed_by(&self, read: &Access, is_due: impl Fn(&Access) -> bool) -> Option<&Access> {
        let source = self.source(read);
        let replaces = |write: &Access| match source {
            Some(source) if source.node == write.node => source.precedes(write),
            Some(source) => self.reads.iter().any(|seen| {
                seen.invoked == write.invoked && seen.precedes(write) && seen.value == source.value
            }),
            None => read.value.is_nil(),
        };
        self.writes.iter().rfind(|write| write.precedes(read) && is_due(write) && replaces(write))
    }

    fn explain(&self, key: &Value, name: &str, read: &Access, missed: &Access) -> Finding {
        let (source, value) = (self.source(read), json(&missed.value));
        let contradiction = match source {
            _ if missed.invoked == read.invoked => {
                format!("the same transaction had already written {value}")
            }
            Some(source) if source.invoked == missed.invoked => {
                format!("the transaction that wrote this value then wrote {value}")
            }
            Some(source) if source.node != missed.node => {
                format!(
                    "a transaction on {} had read this value and then written {value}",
                    missed.node
                )
            }
            Some(_) => format!("{} had acknowledged a later write of {value}", missed.node),
            None => format!("{} had acknowledged a write of {value}", missed.node),
        };
        let sentence = format!(
            "{}'s {name} of key {} returned {}, but {contradiction}.",
            read.node,
            json(key),
            json(&read.value)
        );
        citing(sentence, source.into_iter().chain([missed]), &[read])
            .about_all([Subject::entry(key, &missed.value)])
    }
}

impl Access {
    /// Whether it is certain to have been executed before `other`.
    fn precedes(&self, other: &Self) -> bool {
        let is_earlier_step = self.invoked == other.invoked && self.position < other.position;
        self.is_acknowledged && (is_earlier_step || self.completed < other.invoked)
    }
}

/// A finding about wrong reads, with the writes that prove it.
fn citing<'a>(
    sentence: String,
    writes: impl IntoIterator<Item = &'a Access>,
    reads: &[&Access],
) -> Finding {
    let violating = Vec::from_iter(reads.iter().map(|read| read.completed));
    let mut operations = Vec::from_iter(writes.into_iter().map(|write| write.completed));
    operations.extend(&violating);
    Finding { violating, ..Finding::new(sentence, operations) }
}
