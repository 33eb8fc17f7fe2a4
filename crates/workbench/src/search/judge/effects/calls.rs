//! The requests of a run, under names that other runs share.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use glomers_protocol::NodeId;

use crate::plan::cluster_file::TEST;
use crate::run::account::Account;
use crate::run::nemeses::REACTION_TIME;
use crate::run::requests::{Entry, Exchange, MIN_WAIT, Status};
use crate::search::judge::baselines::FixedParts;

/// Each read of a clock advances it, so a snapshot takes a few microseconds. MariaDB shows a commit
/// as soon as it arrives.
const SNAPSHOT_LEAD: Duration = Duration::from_micros(100);

/// In the order in which they were sent.
pub(super) struct Calls<'a>(Vec<Call<'a>>);

pub(super) struct Call<'a> {
    pub(super) name: String,
    pub(super) exchange: &'a Exchange,
    /// Its position in its run.
    pub(super) index: usize,
    /// Whether a store with the key `state` has synced it.
    pub(super) is_commit: bool,
}

/// How often each name occurs.
#[derive(PartialEq, Eq)]
pub(super) struct Counts<'a>(BTreeMap<&'a str, usize>);

impl<'a> Calls<'a> {
    pub(super) fn new(exchanges: &'a [Exchange], parts: &FixedParts, stores: &[NodeId]) -> Self {
        let named = exchanges.iter().zip(parts.names(exchanges)).enumerate();
        let calls = named.map(|(index, (exchange, name))| {
            let is_commit = exchange.synced_at.is_some() && stores.contains(&exchange.request.dest);
            Call { name, exchange, index, is_commit }
        });
        Self(calls.collect())
    }

    pub(super) fn of_test(&self) -> impl DoubleEndedIterator<Item = &Call<'a>> + Clone {
        self.0.iter().filter(|call| call.is_of_test())
    }

    pub(super) fn of_servers(&self) -> impl Iterator<Item = &Call<'a>> + Clone {
        self.0.iter().filter(|call| !call.is_of_test())
    }

    /// The commits that a request's receiver makes before it replies, itself or through the hosts
    /// that it calls. Without a sure end, all count until the test's next request.
    pub(super) fn commits_of(&self, call: &Call<'_>) -> Vec<&Call<'a>> {
        let following = &self.0[call.index + 1..];
        let end = match call.exchange.reply.filter(|reply| reply.status != Status::Other) {
            Some(reply) => reply.sent_at,
            None => following.iter().find(|next| next.is_of_test()).map_or(Duration::MAX, Call::at),
        };
        let (mut hosts, mut commits) = (vec![&call.request().dest], Vec::new());
        for later in following.iter().take_while(|later| later.at() <= end) {
            let Entry { src, dest, .. } = later.request();
            if hosts.contains(&src) {
                hosts.extend((!hosts.contains(&dest)).then_some(dest));
                commits.extend(later.is_commit.then_some(later));
            }
        }
        commits
    }
}

impl<'a> Call<'a> {
    pub(super) fn request(&self) -> &'a Entry {
        &self.exchange.request
    }

    /// When it was sent.
    pub(super) fn at(&self) -> Duration {
        self.request().at
    }

    /// Whether its sender has received a reply other than a refusal.
    pub(super) fn is_served(&self) -> bool {
        self.exchange.status().is_some_and(|status| status != Status::Refusal)
    }

    /// Whether both have the same content.
    pub(super) fn is_copy_of(&self, other: &Call<'_>) -> bool {
        self.exchange.digest == other.exchange.digest
    }

    /// From just before a commit's arrival until just after it is done.
    pub(super) fn period(&self) -> RangeInclusive<Duration> {
        let Exchange { arrived_at, synced_at, reply, .. } = *self.exchange;
        let start = arrived_at.unwrap_or(self.at());
        let end = reply.map_or(synced_at.unwrap_or(start) + MIN_WAIT, |reply| reply.sent_at);
        start.saturating_sub(SNAPSHOT_LEAD)..=end + REACTION_TIME
    }

    /// Whether a replay has it at the same times.
    pub(super) fn recurs_in(&self, replay: &Account) -> bool {
        let key = |exchange: &Exchange| {
            let Exchange { request, arrived_at, reply, .. } = exchange;
            (request.connection, *arrived_at, reply.map(|reply| reply.sent_at))
        };
        replay.exchanges.iter().any(|other| key(other) == key(self.exchange))
    }

    fn is_of_test(&self) -> bool {
        self.request().src.as_str() == TEST
    }
}

impl<'a> Counts<'a> {
    pub(super) fn of(calls: &[&'a Call<'_>]) -> Self {
        let mut counts = BTreeMap::new();
        for call in calls {
            *counts.entry(call.name.as_str()).or_default() += 1;
        }
        Self(counts)
    }

    pub(super) fn get(&self, name: &str) -> usize {
        self.0.get(name).copied().unwrap_or_default()
    }
}
