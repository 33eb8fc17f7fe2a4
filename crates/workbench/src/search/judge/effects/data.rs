//! What some commits have changed, according to the snapshots around them.
//!
//! A store's data is a multiset of records, so an update removes one record and adds another. Other
//! changes, such as heartbeats and expiries, fall between the snapshots of two commits. Only the
//! last snapshot shows them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_protocol::NodeId;

use super::calls::Call;
use crate::plan::cases::Flaw;
use crate::plan::service::PointKind;
use crate::run::account::{Account, Record, Snapshot};

/// A record of one store.
pub(super) type Key = (NodeId, Record);

#[derive(Debug, Default)]
pub(super) struct Data {
    /// For each store, in the order of time.
    steps: Vec<Step>,
    /// The sorted records of each store's last snapshot.
    last: BTreeMap<NodeId, Vec<Record>>,
}

/// The difference between two consecutive snapshots.
#[derive(Debug)]
struct Step {
    /// The positions of the commits between them.
    commits: Vec<usize>,
    changes: BTreeMap<Key, Copies>,
}

/// How often a record occurs.
#[derive(Debug, Clone, Copy)]
struct Copies {
    before: usize,
    after: usize,
}

/// When and where the snapshots for these commits are due.
pub(super) fn snapshot_times(commits: &[&Call<'_>], run: &Account) -> BTreeSet<(Duration, NodeId)> {
    let (mut times, mut last_ends) = (BTreeSet::new(), BTreeMap::new());
    for commit in commits {
        let (store, (start, end)) = (&commit.request().dest, commit.period().into_inner());
        // One snapshot serves two commits, if nothing can have happened between them.
        let is_known = last_ends.insert(store, end).is_some_and(|since| {
            let mut syncs = run.requests.iter().filter(|entry| entry.kind == PointKind::Sync);
            !syncs.any(|sync| sync.dest == *store && (since..=start).contains(&sync.at))
                && run.hits().all(|it| it.end < run.ready + since || run.ready + start < it.start)
        });
        times.extend((!is_known).then(|| (start, store.clone())));
        times.insert((end, store.clone()));
    }
    times
}

impl Data {
    pub(super) fn new(commits: &[&Call<'_>], snapshots: &[Snapshot]) -> Result<Self, Flaw> {
        let (mut data, mut times) = (Self::default(), BTreeMap::new());
        for Snapshot { host, at, records } in snapshots {
            let since = times.insert(host, *at).unwrap_or(Duration::MAX);
            let is_between = |&position: &usize| {
                let (start, end) = commits[position].period().into_inner();
                commits[position].request().dest == *host && start < *at && since < end
            };
            data.add(host, (0..commits.len()).filter(is_between).collect(), records.clone()?);
        }
        let is_complete = (0..commits.len()).all(|commit| data.steps_of(commit).next().is_some());
        if is_complete { Ok(data) } else { Err(Flaw::StateFailed) }
    }

    /// Adds the next snapshot of a store, which follows the commits at these positions.
    pub(super) fn add(&mut self, store: &NodeId, commits: Vec<usize>, records: Vec<Record>) {
        if let Some(old) = self.last.get(store).filter(|_| !commits.is_empty()) {
            let changes = old.iter().chain(&records).filter_map(|&record| {
                let (before, after) = (copies(old, record), copies(&records, record));
                (before != after).then(|| ((store.clone(), record), Copies { before, after }))
            });
            self.steps.push(Step { commits, changes: changes.collect() });
        }
        self.last.insert(store.clone(), records);
    }

    pub(super) fn has_changed(&self, store: &NodeId) -> bool {
        self.steps.iter().flat_map(|step| step.changes.keys()).any(|(host, _)| host == store)
    }

    /// The records that a commit has added or removed.
    pub(super) fn changed_by(&self, commit: usize) -> BTreeSet<&Key> {
        self.steps_of(commit).flat_map(|step| step.changes.keys()).collect()
    }

    /// Those records, with their earlier and later versions: all that a chain of commits links to
    /// them.
    pub(super) fn versions(&self, commit: usize) -> BTreeSet<&Key> {
        let (mut linked, mut others) = (self.changed_by(commit), Vec::from_iter(&self.steps));
        while let Some(position) =
            others.iter().position(|step| step.changes.keys().any(|key| linked.contains(key)))
        {
            linked.extend(others.swap_remove(position).changes.keys());
        }
        linked
    }

    /// How many copies of a record the commits have added in total.
    pub(super) fn net(&self, key: &Key) -> isize {
        self.net_before(usize::MAX, key)
    }

    /// The same for the commits before a position.
    pub(super) fn net_before(&self, commit: usize, key: &Key) -> isize {
        let steps = self.steps.iter().filter(|step| step.commits[0] < commit);
        let changes = steps.filter_map(|step| step.changes.get(key));
        changes.map(|copies| copies.after.cast_signed() - copies.before.cast_signed()).sum()
    }

    /// How many copies of a record the last snapshot has.
    pub(super) fn at_end(&self, (store, record): &Key) -> usize {
        self.last.get(store).map_or(0, |records| copies(records, *record))
    }

    /// Whether a record is in the end as it was before these commits.
    pub(super) fn is_restored(&self, key: &Key) -> bool {
        let first = self.steps.iter().find_map(|step| step.changes.get(key));
        first.is_none_or(|copies| copies.before == self.at_end(key))
    }

    fn steps_of(&self, commit: usize) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(move |step| step.commits.contains(&commit))
    }
}

fn copies(sorted: &[Record], record: Record) -> usize {
    sorted.partition_point(|other| *other <= record)
        - sorted.partition_point(|other| *other < record)
}
