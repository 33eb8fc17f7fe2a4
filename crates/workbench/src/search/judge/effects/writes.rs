//! Names the commits behind a difference in the data. They explain it, and decide nothing.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use glomers_protocol::NodeId;

use super::records::parts;
use crate::plan::cases::{Write, WriteOutcome};
use crate::run::account::Account;
use crate::search::judge::baselines::FixedParts;

/// The names of the commits of two runs, from the start of an operation on.
pub(super) struct Commits {
    actual: Vec<String>,
    usual: Vec<String>,
    /// Those that precede the operation's reply in either run.
    awaited: Vec<String>,
}

impl Commits {
    /// Each run comes with the period of its operation.
    pub(super) fn new(
        runs: [(&Account, Range<Duration>); 2],
        stores: &[NodeId],
        parts: &FixedParts,
    ) -> Self {
        let mut awaited = Vec::new();
        let [actual, usual] = runs.map(|(run, period)| {
            let mut names = Vec::new();
            for (exchange, name) in run.exchanges.iter().zip(parts.names(&run.exchanges)) {
                let request = &exchange.request;
                let is_commit = exchange.synced_at.is_some() && stores.contains(&request.dest);
                if is_commit && period.contains(&request.at) {
                    awaited.push(name.clone());
                }
                if is_commit && request.at >= period.start {
                    names.push(name);
                }
            }
            names
        });
        Self { actual, usual, awaited }
    }

    /// The first commit of the operation.
    pub(super) fn first(&self) -> Option<&String> {
        self.usual.iter().find(|name| self.awaited.contains(name))
    }

    /// What became of the operation's commits, and of later ones that mention one of these tables.
    pub(super) fn writes(&self, tables: &[&str]) -> Vec<Write> {
        let is_related = |name: &String| tables.iter().any(|table| mentions(name, table));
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

        // A retry also repeats its harmless writes.
        let is_repeated = |write: &Write| write.outcome == WriteOutcome::Repeated;
        if writes.iter().any(|write| is_repeated(write) && is_related(&write.name)) {
            writes.retain(|write| !is_repeated(write) || is_related(&write.name));
        }
        writes
    }
}

/// Whether the name of a request has the words of a table, without its schema.
fn mentions(name: &str, table: &str) -> bool {
    let table = table.rsplit('.').next().unwrap_or(table);
    let (words, name) = (Vec::from_iter(parts(table)), Vec::from_iter(parts(name)));
    !words.is_empty() && name.windows(words.len()).any(|window| window == words)
}
