//! What the test and the service do without faults.

use std::collections::{BTreeMap, BTreeSet};

use glomers_protocol::NodeId;

use super::calls::{Call, Calls};
use crate::search::judge::baselines::{Baseline, FixedParts};

/// Where no request is known to be a read, a write is routine if all routes make it, and there are
/// at least this many.
const MIN_ROUTES: usize = 3;

/// A baseline, under the names that it shares with another run.
pub(super) struct Usual<'a> {
    pub(super) calls: Calls<'a>,
    /// The writes that belong to no request: those of an idle service, and the routine ones.
    pub(super) ignored: BTreeSet<String>,
}

impl<'a> Usual<'a> {
    pub(super) fn of(baseline: &'a Baseline, other: &FixedParts, stores: &[NodeId]) -> Self {
        let calls = Calls::new(&baseline.account.exchanges, other, stores);
        let idle =
            calls.of_servers().filter(|call| call.is_commit && call.at() >= baseline.idle_from);
        let ignored = idle.map(|call| &call.name).chain(routine_writes(&calls)).cloned().collect();
        Self { calls, ignored }
    }

    /// The servers' commits in any run, without those that are ignored.
    pub(super) fn commits<'c>(&self, calls: &'c Calls<'c>) -> Vec<&'c Call<'c>> {
        let commits = calls.of_servers().filter(|call| call.is_commit);
        commits.filter(|commit| !self.ignored.contains(&commit.name)).collect()
    }

    /// Those of them that a request causes before its reply.
    pub(super) fn commits_of<'c>(
        &self,
        calls: &'c Calls<'c>,
        call: &Call<'_>,
    ) -> Vec<&'c Call<'c>> {
        let mut commits = calls.commits_of(call);
        commits.retain(|commit| !self.ignored.contains(&commit.name));
        commits
    }

    /// Those for which no request of the test was waiting.
    pub(super) fn background<'c>(&self, calls: &'c Calls<'c>) -> Vec<&'c Call<'c>> {
        let awaited = calls.of_test().flat_map(|call| calls.commits_of(call));
        let awaited = BTreeSet::from_iter(awaited.map(|commit| commit.index));
        self.commits(calls).into_iter().filter(|commit| !awaited.contains(&commit.index)).collect()
    }

    /// Each request of the test with this name, and the one after it.
    pub(super) fn steps(&self, name: &str) -> impl Iterator<Item = (&Call<'a>, Option<&Call<'a>>)> {
        let next = self.calls.of_test().skip(1).map(Some).chain([None]);
        self.calls.of_test().zip(next).filter(move |(call, _)| call.name == name)
    }

    /// The most copies of a request with this name that the test sends in a row.
    pub(super) fn longest_streak(&self, name: &str) -> usize {
        let requests = Vec::from_iter(self.calls.of_test());
        let streaks = requests.chunk_by(|call, next| next.is_copy_of(call));
        streaks.filter(|streak| streak[0].name == name).map(<[_]>::len).max().unwrap_or_default()
    }
}

/// The writes that most reads cause too, such as those of an access log or a rate limit.
fn routine_writes<'c>(calls: &'c Calls<'_>) -> BTreeSet<&'c String> {
    let applications = BTreeSet::from_iter(calls.of_servers().map(|call| &call.request().src));
    let mut routes = BTreeMap::<&str, BTreeSet<&String>>::new();
    for call in calls.of_test().filter(|call| applications.contains(&call.request().dest)) {
        if call.exchange.reply.is_some() {
            let commits = calls.commits_of(call).into_iter();
            routes.entry(&call.name).or_default().extend(commits.map(|commit| &commit.name));
        }
    }
    let (reads, others): (BTreeMap<_, _>, BTreeMap<_, _>) =
        routes.into_iter().partition(|(route, _)| route.starts_with("GET /"));
    let is_routine = |name: &&String| {
        let [in_reads, in_others] = [&reads, &others]
            .map(|routes| routes.values().filter(|own| own.contains(name)).count());
        2 * in_reads > reads.len() || reads.is_empty() && in_others >= others.len().max(MIN_ROUTES)
    };
    others.values().flatten().copied().filter(is_routine).collect()
}
