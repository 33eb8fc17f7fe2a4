//! In the end, every node must list each key's committed offset.
//!
//! A client commits the highest offsets of each poll, as part of that operation. A node may keep a
//! key's highest commit or its latest one, so only a later and higher commit rules an offset out.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::{Finding, FindingKind, Process, Subject, Value};
use glomers_protocol::NodeId;

use super::{Call, Problems, Requirement, json, polled};
use crate::workloads::challenge::LIST_COMMITS;

#[derive(Default)]
pub(super) struct Commits {
    /// By key, in the order of their completion.
    acknowledged: BTreeMap<Value, Vec<Commit>>,
    /// The keys that each client polls.
    assigned: BTreeMap<Process, BTreeSet<Value>>,
    /// The keys that may have commits that the history lacks, or lack commits that it implies.
    uncertain: BTreeSet<Value>,
    /// The last final read of each key on each node: the operation, and the offset that it listed.
    listed: BTreeMap<NodeId, BTreeMap<Value, (u64, Option<i128>)>>,
}

struct Commit {
    node: NodeId,
    offset: i128,
    invoked: u64,
    completed: u64,
}

impl Requirement for Commits {
    fn observe(&mut self, &Call { node, invocation, completion }: &Call<'_>) {
        let keys = invocation.value.as_sequence().unwrap_or_default().iter().cloned();
        let assigned = self.assigned.entry(invocation.process).or_default();
        match invocation.f.as_str() {
            LIST_COMMITS => {
                let listed = self.listed.entry(node.clone()).or_default();
                for key in keys.filter(|_| completion.is_ok()) {
                    let offset = completion.value.get_value(&key).and_then(Value::as_int);
                    listed.insert(key, (completion.index, offset));
                }
            }
            // The final polls follow the final reads.
            _ if !self.listed.is_empty() => {}
            "assign" if completion.is_ok() => *assigned = keys.collect(),
            // In a group, a poll succeeds even if its commit fails.
            "subscribe" => self.uncertain.extend(keys),
            "poll" | "txn" if !completion.is_ok() => self.uncertain.extend(assigned.clone()),
            "poll" | "txn" => {
                let (invoked, completed) = (invocation.index, completion.index);
                // Offsets ascend, so the map keeps the highest one of each key.
                for (key, offset) in BTreeMap::from_iter(polled(completion)) {
                    let commit = Commit { node: node.clone(), offset, invoked, completed };
                    self.acknowledged.entry(key.clone()).or_default().push(commit);
                    assigned.insert(key.clone());
                }
            }
            _ => {}
        }
    }

    fn judge(&self, problems: &mut Problems) {
        let certain = self.acknowledged.iter().filter(|(key, _)| !self.uncertain.contains(key));
        for (key, commits) in certain {
            for (node, listed) in &self.listed {
                let Some(&(read, offset)) = listed.get(key) else {
                    problems.add_unread(node, key, &format!("`{LIST_COMMITS}`"));
                    continue;
                };
                // For a client, a missing offset means 0.
                let Some(commit) = contradiction(commits, offset.unwrap_or(0)) else { continue };
                problems.add(FindingKind::WrongCommit, key, || {
                    let sentence = format!(
                        "{} acknowledged `commit_offsets` with offset {} for key {}, but {node}'s \
                         final `{LIST_COMMITS}` returned {}.",
                        commit.node,
                        commit.offset,
                        json(key),
                        offset.map_or("no offset for it".to_owned(), |it| format!("offset {it}"))
                    );
                    Finding::new(sentence, [commit.completed, read])
                        .about_all([Subject::entry(key, &Value::Nil)])
                });
            }
        }
    }
}

/// A commit that a node should have listed instead of `offset`, unless `offset` is correct.
fn contradiction(commits: &[Commit], offset: i128) -> Option<&Commit> {
    let listed = commits.iter().rfind(|commit| commit.offset == offset);
    let replaces = |commit: &&Commit| {
        listed.is_none_or(|listed| listed.completed < commit.invoked && offset < commit.offset)
    };
    commits.iter().filter(replaces).max_by_key(|commit| commit.offset)
}
