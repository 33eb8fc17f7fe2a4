//! Finds the requests with which a test prepares its data. A fault there says nothing about the
//! service.

use std::collections::BTreeSet;

use glomers_plan::PlannedHost;
use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_protocol::text::list;
use glomers_run::requests::bypass::bypassed_stores;
use glomers_run::requests::{Entry, Exchange, PointKind};
use glomers_run::test_host::CaseRun;
use glomers_wire::commit_name::is_commit;
use glomers_wire::name;

use super::points::causes_sync;
use crate::service::survey::{Owner, Point};

/// The commands of Redis and SQL that delete the data of all clients. They need not cause a sync,
/// and a suite may send them only once, so the traffic has no other sign of them.
const WIPES: [&str; 4] = ["DROP", "FLUSHALL", "FLUSHDB", "TRUNCATE"];
const MAX_LISTED: usize = 5;

/// The requests with which a suite resets data that all its executions share. They have the same
/// values with every seed, so they don't name a schema or a key that belongs to one execution.
pub(crate) struct Flushes<'a> {
    /// One of [`WIPES`], from the test or on its behalf.
    wipes: Vec<&'a Entry>,
    /// The write to a store with which every case begins, and the one with which every case ends.
    hooks: Vec<&'a Entry>,
}

impl<'a> Flushes<'a> {
    /// `entries` and `cases` are those of one run without faults.
    pub(crate) fn find(entries: &'a [Entry], cases: &[CaseRun], with_other_seed: &[Entry]) -> Self {
        let fixed = BTreeSet::from_iter(with_other_seed.iter().map(|it| it.content.fingerprint));
        let is_fixed = |entry: &&Entry| fixed.contains(&entry.content.fingerprint);
        let wipes = entries.iter().filter(|it| is_request(it) && is_wipe(&it.name));
        Self {
            wipes: wipes.filter(is_fixed).collect(),
            hooks: hooks(entries, cases).filter(is_fixed).collect(),
        }
    }

    /// Why executions can't overlap. A request that may have another purpose counts only if the
    /// test `has_clashed` with itself.
    pub(crate) fn prevent_overlap(&self, has_clashed: bool) -> Option<String> {
        let certain = self.wipes.iter().filter(|it| is_test(&it.src));
        let likely = self.wipes.iter().chain(&self.hooks).filter(|_| has_clashed);
        let Entry { dest, name, .. } = certain.chain(likely).next()?;
        Some(format!("the test resets shared data in {dest} with {name:?}"))
    }
}

/// Removes the test's own requests to the `stores` of the code under test. Returns a sentence on
/// the files that have sent them.
pub(crate) fn remove_own_requests(
    hosts: &[PlannedHost],
    baseline: &[Exchange],
    stores: &BTreeSet<NodeId>,
    points: &mut Vec<Point>,
) -> Option<String> {
    let of_project = points.iter().filter(|it| is_test(&it.src) && it.context.owner.is_project());
    // If only test code calls a store, that store is the subject.
    let used = &BTreeSet::from_iter(of_project.map(|point| point.dest.clone())) & stores;
    let bypassed = bypassed_stores(hosts, baseline);
    let is_own = |point: &mut Point| {
        let owner = point.context.owner;
        let is_fixture =
            owner == Owner::Test && used.contains(&point.dest) && !name::is_route(&point.words);
        let is_bypass = owner != Owner::Operation && bypassed.contains(&point.dest);
        is_test(&point.src) && (is_wipe(&point.words) || is_fixture || is_bypass)
    };

    let own = points.extract_if(.., is_own).filter(|point| point.context.owner == Owner::Test);
    let files = BTreeSet::from_iter(own.filter_map(|point| point.context.test_file));
    (!files.is_empty()).then(|| format!("the requests of test code: {}", list(files, MAX_LISTED)))
}

/// The first and the last write from the test to a store, if several cases all have the same one.
fn hooks<'a>(entries: &'a [Entry], cases: &[CaseRun]) -> impl Iterator<Item = &'a Entry> {
    let writes = direct_writes(entries);
    let ends = |case: &CaseRun| {
        let mut own = writes.iter().copied().filter(|write| case.period.contains(&write.at));
        Some([own.clone().next()?, own.next_back()?])
    };
    let cases = cases.iter().filter(|it| it.execution.index == 0 && it.is_named() && !it.is_shared);
    let ends = Vec::from_iter(cases.filter_map(ends));
    (0..2).filter_map(move |side| {
        let (first, others) = ends.split_first().filter(|(_, others)| !others.is_empty())?;
        let fingerprint = first[side].content.fingerprint;
        others.iter().all(|it| it[side].content.fingerprint == fingerprint).then_some(first[side])
    })
}

/// The test's requests that a store syncs. A transaction's last statement stands for its commit.
fn direct_writes(entries: &[Entry]) -> Vec<&Entry> {
    let callers = BTreeSet::from_iter(entries.iter().filter(|it| is_request(it)).map(|it| &it.src));
    let is_direct = |it: &Entry| {
        is_request(it)
            && is_test(&it.src)
            && !callers.contains(&it.dest)
            && !name::is_route(&it.name)
    };
    let statement = |index: usize| {
        entries[..=index].iter().rfind(|it| {
            it.connection == entries[index].connection && is_request(it) && !is_commit(&it.name)
        })
    };
    let writes =
        (0..entries.len()).filter(|&it| is_direct(&entries[it]) && causes_sync(entries, it));
    writes.filter_map(statement).collect()
}

/// A temporary table belongs to one session.
fn is_wipe(request: &str) -> bool {
    !name::begins_with(&request.to_ascii_uppercase(), "DROP TEMPORARY")
        && name::commands(request).any(|it| WIPES.iter().any(|wipe| it.eq_ignore_ascii_case(wipe)))
}

fn is_request(entry: &Entry) -> bool {
    entry.kind == PointKind::Request && !entry.is_reply && !entry.content.is_preparation
}

fn is_test(host: &NodeId) -> bool {
    host.as_str() == TEST
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_removal_of_shared_data_is_a_wipe() {
        assert!(is_wipe("DROP TABLE users") && is_wipe("flushdb"));
        assert!(!is_wipe("drop temporary table") && !is_wipe("DELETE FROM users"));
    }
}
