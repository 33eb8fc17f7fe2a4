//! Compares the writes of a service under a fault with those without it.
//!
//! A write is repeated or missing only if both its count and the data say so. The count alone would
//! accuse idempotent retries and compensations, and the data alone each new identifier.

use std::iter;

use super::data::{Data, Key};
use crate::plan::cases::{Effect, Extent, Write, WriteOutcome};

/// The commits of one run, from the test's request until the service has recovered.
pub(super) struct Writes<'a> {
    pub(super) commits: Vec<Commit<'a>>,
    /// Without the data, each commit counts as a lasting change.
    pub(super) data: Option<Data>,
}

#[derive(Clone, Copy)]
pub(super) struct Commit<'a> {
    pub(super) name: &'a str,
    /// Whether the application has made it while it served the request.
    pub(super) is_of_request: bool,
}

/// How the test's request has ended under the fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    /// As without the fault.
    Usual,
    Failure,
    /// Other requests were in progress, and any of them may have failed.
    Unknown,
}

pub(super) struct Comparison<'a> {
    /// The name of the test's last request before the fault.
    pub(super) request: &'a str,
    pub(super) answer: Answer,
    pub(super) expected: Writes<'a>,
    pub(super) actual: Writes<'a>,
}

impl<'a> Comparison<'a> {
    /// `None` if the request took effect once, or not at all after a failure.
    pub(super) fn effect(&self) -> Option<Effect> {
        let mut writes = self.committed();
        let has_remains = (0..self.actual.commits.len()).any(|position| self.remains(position));
        if self.answer == Answer::Usual || self.answer == Answer::Failure && has_remains {
            writes.extend(self.missing().map(|name| Write::new(name, WriteOutcome::Missing)));
        }
        let find = |outcome| writes.iter().find(|write| write.outcome == outcome);
        let first = find(WriteOutcome::Repeated).or(find(WriteOutcome::Missing))?;
        let is_of_request = self.has_disturbed_request();
        let extent = match first.outcome {
            WriteOutcome::Repeated => Extent::Twice,
            _ if is_of_request && has_remains => Extent::Part,
            _ => Extent::None,
        };
        let operation = if is_of_request { self.request } else { &first.name }.to_owned();
        if !is_of_request && extent == Extent::Twice {
            // The other commits may be those of other jobs.
            writes.retain(|write| write.outcome != WriteOutcome::Committed);
            writes.insert(0, Write::new(&operation, WriteOutcome::Committed));
        }
        let is_acknowledged =
            is_of_request && extent != Extent::Twice && self.answer == Answer::Usual;
        Some(Effect { operation, extent, is_acknowledged, writes })
    }

    /// Whether a commit has done some of the request's usual work, which nothing has undone. After
    /// a reconnection, the statements of a transaction may be commits of their own.
    fn remains(&self, position: usize) -> bool {
        let (expected, actual) = (&self.expected, &self.actual);
        let Commit { name, is_of_request } = actual.commits[position];
        let has_usual_name = expected.positions(name).any(|other| expected.has_changed(other));
        let is_usual_result = |key: &Key| expected.data.iter().any(|usual| usual.net(key) > 0);
        is_of_request
            && actual.any_version(position, |data, key| {
                !data.is_restored(key) && (has_usual_name || is_usual_result(key))
            })
    }

    /// Whether the request's own commits differ. Otherwise the fault has hit a worker, whose job
    /// may be from any earlier request.
    fn has_disturbed_request(&self) -> bool {
        let own = |writes: &Writes<'a>| {
            let own = writes.commits.iter().filter(|commit| commit.is_of_request);
            Vec::from_iter(own.map(|commit| commit.name))
        };
        self.answer != Answer::Unknown && own(&self.expected) != own(&self.actual)
    }

    /// The commits under the fault of which something lasts.
    fn committed(&self) -> Vec<Write> {
        let (expected, actual) = (&self.expected, &self.actual);
        let write = |position: usize| {
            let name = actual.commits[position].name;
            let outcome = match expected.positions(name).count() {
                0 => WriteOutcome::Added,
                usual if self.is_repeated(position, usual) => WriteOutcome::Repeated,
                _ => WriteOutcome::Committed,
            };
            Write::new(name, outcome)
        };
        (0..actual.commits.len()).filter(|&position| actual.lasts(position)).map(write).collect()
    }

    /// Whether a commit exceeds the `usual` count of its name, and makes a difference. It does so
    /// even if its record expires before the end, unless the service always removes that record.
    fn is_repeated(&self, position: usize, usual: usize) -> bool {
        let (expected, actual) = (&self.expected, &self.actual);
        let name = actual.commits[position].name;
        let earlier =
            actual.positions(name).filter(|&other| other < position && actual.lasts(other));
        let usually_lasts = expected.positions(name).any(|other| expected.lasts(other));
        let differs = |data: &Data, key: &Key| {
            expected.data.as_ref().is_none_or(|usual| {
                data.at_end(key) != usual.at_end(key)
                    || usually_lasts && data.net(key) != usual.net(key)
            })
        };
        earlier.count() >= usual && actual.lasts(position) && actual.any_version(position, differs)
    }

    /// The commits that have not happened, and whose result has not come about in another way.
    fn missing(&self) -> impl Iterator<Item = &'a str> {
        let (expected, actual) = (&self.expected, &self.actual);
        let differs = |data: &Data, key: &Key| {
            actual.data.as_ref().is_none_or(|actual| data.at_end(key) != actual.at_end(key))
        };
        let is_missing = move |&(position, commit): &(usize, &Commit<'_>)| {
            let first_missing =
                expected.positions(commit.name).nth(actual.positions(commit.name).count());
            first_missing.is_some_and(|first| first <= position)
                && expected.any_version(position, differs)
        };
        iter::zip(0.., &expected.commits).filter(is_missing).map(|(_, commit)| commit.name)
    }
}

impl Writes<'_> {
    fn positions(&self, name: &str) -> impl Iterator<Item = usize> {
        (0..self.commits.len()).filter(move |&position| self.commits[position].name == name)
    }

    fn has_changed(&self, position: usize) -> bool {
        self.data.as_ref().is_none_or(|data| !data.changed_by(position).is_empty())
    }

    /// Whether the other commits leave anything of this one. They don't of a lock, or of a job in a
    /// queue.
    fn lasts(&self, position: usize) -> bool {
        self.any_version(position, |data, key| data.net(key) != 0)
    }

    fn any_version(&self, position: usize, holds: impl Fn(&Data, &Key) -> bool) -> bool {
        self.data
            .as_ref()
            .is_none_or(|data| data.versions(position).iter().any(|key| holds(data, key)))
    }
}

#[cfg(test)]
mod tests;
