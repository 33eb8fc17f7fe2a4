//! In the end, every node must list each key's committed offset.
//!
//! A client commits the highest offsets of each poll, as part of that operation. A node may keep a
//! key's highest commit or its latest one, so only a later and higher commit rules an offset out.
//!
//! Until the final reads, a node may list a stale offset. With `seq-kv`, that gets a warning.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::{Finding, FindingKind, Process, Subject, Value};
use glomers_protocol::NodeId;
use glomers_text::count;
use glomers_workloads::challenge_checks::{LIST_COMMITS, LISTED_COMMITS};

use super::{Call, Problems, Requirement, json, polled};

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
    /// What the nodes listed before the final reads, for one key each.
    earlier: Vec<Listing>,
    has_stale_reads: bool,
}

struct Listing {
    node: NodeId,
    key: Value,
    offset: Option<i128>,
    invoked: u64,
    completed: u64,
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
            "assign" if completion.is_ok() => {
                *assigned = keys.collect();
                let Some(listed) = completion.get(LISTED_COMMITS) else { return };
                self.earlier.extend(assigned.iter().map(|key| Listing {
                    node: node.clone(),
                    key: key.clone(),
                    offset: listed.get_value(key).and_then(Value::as_int),
                    invoked: invocation.index,
                    completed: completion.index,
                }));
            }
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

    fn observe_stale_reads(&mut self) {
        self.has_stale_reads = true;
    }

    fn judge(&self, problems: &mut Problems) {
        let certain = self.acknowledged.keys().filter(|key| !self.uncertain.contains(key));
        for key in certain {
            for (node, listed) in &self.listed {
                let Some(&(read, offset)) = listed.get(key) else {
                    problems.add_unread(node, key, &format!("`{LIST_COMMITS}`"));
                    continue;
                };
                let Some(commit) = self.contradiction(key, offset, read) else { continue };
                problems.add(FindingKind::WrongCommit, key, || {
                    let sentence = format!(
                        "{} acknowledged `commit_offsets` with offset {} for key {}, but {node}'s \
                         final `{LIST_COMMITS}` returned {}.",
                        commit.node,
                        commit.offset,
                        json(key),
                        describe(offset)
                    );
                    Finding {
                        violating: vec![read],
                        ..Finding::new(sentence, [commit.completed, read])
                    }
                    .about_all([Subject::entry(key, &Value::Nil)])
                });
            }
        }

        if self.has_stale_reads {
            problems.warnings.extend(self.stale_listings());
        }
    }
}

impl Commits {
    /// A warning if a node listed a stale offset before the final reads.
    fn stale_listings(&self) -> Option<Finding> {
        let certain = self.earlier.iter().filter(|it| !self.uncertain.contains(&it.key));
        let mut stale = certain.filter_map(|listing| {
            let commit = self.contradiction(&listing.key, listing.offset, listing.invoked)?;
            (listing.offset.unwrap_or(0) < commit.offset).then_some((listing, commit))
        });
        let (listing, commit) = stale.next()?;

        let sentence = format!(
            "The nodes listed {}. {} acknowledged offset {} for key {}, but {}'s later \
             `{LIST_COMMITS}` returned {}. That is allowed, but a client may then process \
             messages twice.",
            count(1 + stale.count() as u64, "stale committed offset"),
            commit.node,
            commit.offset,
            json(&listing.key),
            listing.node,
            describe(listing.offset)
        );
        Some(Finding::new(sentence, [commit.completed, listing.completed]))
    }

    /// A commit that completed before the operation `read`, and that a node should have listed
    /// instead of `offset`. `None` if `offset` is correct.
    fn contradiction(&self, key: &Value, offset: Option<i128>, read: u64) -> Option<&Commit> {
        let commits = self.acknowledged.get(key)?;
        // For a client, a missing offset means 0.
        let offset = offset.unwrap_or(0);
        let completed = commits.iter().filter(|commit| commit.completed < read);
        let Some(listed) = commits.iter().rfind(|commit| commit.offset == offset) else {
            return completed.max_by_key(|commit| commit.offset);
        };

        // `seq-kv` may apply a repeated write to the past state that already had its value.
        let not_later = commits.iter().filter(|commit| commit.invoked < listed.completed);
        let former: BTreeSet<i128> = not_later.map(|commit| commit.offset).collect();
        let replaces = |commit: &&Commit| {
            let may_act_in_past = self.has_stale_reads && former.contains(&commit.offset);
            listed.completed < commit.invoked && offset < commit.offset && !may_act_in_past
        };
        completed.filter(replaces).max_by_key(|commit| commit.offset)
    }
}

fn describe(offset: Option<i128>) -> String {
    offset.map_or("no offset for it".to_owned(), |it| format!("offset {it}"))
}
