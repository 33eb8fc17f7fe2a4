//! Names the commits behind a difference in the data. They explain it, and decide nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use glomers_data::patterns::parts;
use glomers_data::{Write, WriteOutcome};
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::requests::Exchange;

use crate::judge::baselines::FixedParts;

/// These commands only read, although their names have a table.
const READS: [&str; 5] = ["GET", "HGET", "HGETALL", "SELECT", "WITH"];

/// The names of the commits of two runs, from the start of an operation on.
pub(super) struct Commits {
    actual: Vec<String>,
    usual: Vec<String>,
    /// Those that precede the operation's reply in either run.
    awaited: Vec<String>,
    tables: Vec<String>,
}

impl Commits {
    /// Each run comes with the period of its operation. If no commit mentions one of the `tables`,
    /// its store does not sync that table, and the operation's requests that do take their place.
    pub(super) fn new(
        runs: &[(&Account, Range<Duration>); 2],
        stores: &[NodeId],
        tables: Vec<String>,
        parts: &FixedParts,
    ) -> Self {
        let requests = runs.each_ref().map(|(run, period)| {
            let mut named = Vec::from_iter(run.exchanges.iter().zip(parts.names(&run.exchanges)));
            named.retain(|(Exchange { request, arrived_at, .. }, _)| {
                request.at >= period.start && arrived_at.is_some() && stores.contains(&request.dest)
            });
            named
        });
        let commits = || requests.iter().flatten().filter(|(it, _)| it.synced_at.is_some());
        let is_unsynced = |table: &&String| !commits().any(|(_, name)| mentions(name, table));
        let unsynced = Vec::from_iter(tables.iter().filter(is_unsynced));
        let is_unsynced_write = |name: &str| {
            !READS.iter().any(|read| has_command(name, read))
                && unsynced.iter().any(|table| mentions(name, table))
        };

        // The second half of the wait has only the writes of an idle service.
        let idle_from = (runs[1].1.end + runs[1].0.ended.saturating_sub(runs[1].0.ready)) / 2;
        let late = requests[1].iter().filter(|(it, _)| it.synced_at > Some(idle_from));
        let idle = BTreeSet::from_iter(late.map(|(_, name)| name));

        let mut names = [Vec::new(), Vec::new()];
        let mut awaited = Vec::new();
        for (side, (_, period)) in runs.iter().enumerate() {
            for (exchange, name) in &requests[side] {
                let is_awaited = period.contains(&exchange.request.at);
                let is_related = tables.iter().any(|table| mentions(name, table));
                // A query that locks the rows of a table causes a sync too.
                let is_commit = exchange.synced_at.is_some() && !(is_related && is_query(name));
                let is_write = is_commit || is_awaited && is_unsynced_write(name);
                if is_write && (!idle.contains(name) || is_awaited && is_related) {
                    names[side].push(name.clone());
                    if is_awaited {
                        awaited.push(name.clone());
                    }
                }
            }
        }
        let [actual, usual] = names;
        Self { actual, usual, awaited, tables }
    }

    /// The first commit of the operation.
    pub(super) fn first(&self) -> Option<&String> {
        self.usual.iter().find(|name| self.awaited.contains(name))
    }

    /// What became of the operation's commits, and of later ones that mention one of the tables.
    pub(super) fn writes(&self) -> Vec<Write> {
        let is_related = |name: &String| self.tables.iter().any(|table| mentions(name, table));
        let is_listed = |name: &&String| is_related(name) || self.awaited.contains(name);
        let mut expected = BTreeMap::<&String, usize>::new();
        for name in &self.usual {
            *expected.entry(name).or_default() += 1;
        }

        let mut writes = Vec::new();
        for name in self.actual.iter().filter(is_listed) {
            let outcome = match expected.get_mut(name) {
                None => WriteOutcome::Added,
                Some(0) => WriteOutcome::Repeated,
                Some(left) => {
                    *left -= 1;
                    WriteOutcome::Committed
                }
            };
            writes.push(Write::new(name, outcome));
        }
        let mut missing = Vec::new();
        for name in self.usual.iter().rev().filter(is_listed) {
            if let Some(left @ 1..) = expected.get_mut(name) {
                *left -= 1;
                missing.push(Write::new(name, WriteOutcome::Missing));
            }
        }
        writes.extend(missing.into_iter().rev());

        // A retry also repeats its harmless writes, and the other writes explain nothing.
        let repeated = writes.iter().filter(|it| it.outcome == WriteOutcome::Repeated);
        let causes = BTreeSet::from_iter(repeated.map(|it| it.name.clone()).filter(is_related));
        if !causes.is_empty() {
            writes.retain(|write| causes.contains(&write.name));
        }

        // Equal lines follow each other, so that a row can count them.
        let order = writes.clone();
        writes.sort_by_key(|write| order.iter().position(|first| first == write));
        writes
    }
}

/// Whether a request only selects from a table. Without `FROM`, it may call a function that writes.
fn is_query(name: &str) -> bool {
    has_command(name, "SELECT") && name.contains('…') && !name.contains(',')
}

fn has_command(name: &str, command: &str) -> bool {
    name.split(' ').next().is_some_and(|first| first.eq_ignore_ascii_case(command))
}

/// Whether the name of a request has the words of a table, without its schema.
fn mentions(name: &str, table: &str) -> bool {
    let table = table.rsplit('.').next().unwrap_or(table);
    let words = Vec::from_iter(parts(table));
    let name = Vec::from_iter(parts(name));
    !words.is_empty() && name.windows(words.len()).any(|window| window == words)
}
