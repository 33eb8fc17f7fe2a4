//! Locates each point in the test's sequence of requests, so that a batch can aim at it.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::plan::batch::{Sequence, Target};
use crate::plan::cluster_file::TEST;
use crate::plan::service::{Point, PointKind};
use crate::run::account::Account;
use crate::run::requests::Entry;
use crate::run::test_host::{CaseRun, likely_case};
use crate::search::points::{Vocabulary, is_executed};

/// The first execution of a run without faults.
pub(super) struct Reference<'a> {
    pub(super) sequence: Sequence,
    /// The case of each section.
    cases: Vec<Option<&'a CaseRun>>,
    steps: Vec<Step<'a>>,
}

/// A request of any host, or a sync.
struct Step<'a> {
    entry: &'a Entry,
    position: usize,
    /// The name of the request before it on its connection.
    previous: Option<&'a str>,
}

impl<'a> Reference<'a> {
    pub(super) fn new(Account { requests, test, .. }: &'a Account, words: &Vocabulary<'_>) -> Self {
        let end = test.cases_of(1).first().map_or(Duration::MAX, |case| case.execution.start);
        let (mut sequence, mut cases, mut steps) = (Sequence::default(), Vec::new(), Vec::new());
        let (mut names, mut latest) = (BTreeMap::new(), BTreeMap::new());
        let executed = (0..requests.len()).filter(|&index| is_executed(requests, index));
        for entry in executed.map(|index| &requests[index]).take_while(|entry| entry.at < end) {
            let is_request = entry.kind != PointKind::Sync;
            if is_request && entry.src.as_str() == TEST {
                let case = likely_case(test.cases_of(0), entry.at);
                if cases.last() != Some(&case) {
                    cases.push(case);
                    sequence.section_starts.push(sequence.requests.len());
                }
                let name = names.entry(words.words(entry)).or_insert_with_key(|name| {
                    sequence.names.push(name.clone());
                    sequence.names.len() - 1
                });
                sequence.requests.push(*name);
            }
            let previous = is_request.then(|| latest.insert(entry.connection, &*entry.name));
            let position = sequence.requests.len();
            steps.push(Step { entry, position, previous: previous.flatten() });
        }
        Self { sequence, cases, steps }
    }

    /// The request of a point's planned occurrence. `None` if the execution does not have it.
    pub(super) fn target(&self, point: &Point) -> Option<Target> {
        let (_, at) = point.occurrences[point.planned_occurrence()];
        let mut target = Target {
            src: point.src.clone(),
            dest: point.dest.clone(),
            words: point.words.clone(),
            after: point.context.after.clone(),
            position: 0,
            skip: 0,
            case: None,
            is_commit: false,
            earlier_syncs: 0,
        };
        let until = &self.steps[..self.steps.partition_point(|step| step.entry.at <= at)];
        until.last().filter(|last| last.entry.at == at && point.after_kill_of.is_none())?;
        let index = until.iter().rposition(|step| step.is_like(&target))?;
        let (own, later) = (&self.steps[index], &self.steps[index + 1..]);
        (target.position, target.skip) = self.anchor(index, &target);

        let section = self.cases.get(self.sequence.section_at(own.position)).copied().flatten();
        let is_of_section = |name: &String| section.is_some_and(|case| case.name == *name);
        target.case = point.context.case.clone().filter(is_of_section);
        let is_sync =
            |step: &&Step<'_>| step.entry.kind == PointKind::Sync && step.entry.dest == point.dest;
        let next = later.iter().find(|step| step.entry.connection == own.entry.connection);
        target.is_commit = point.causes_sync && next.as_ref().is_some_and(is_sync);
        target.earlier_syncs =
            later.iter().take_while(|step| step.entry.at < at).filter(is_sync).count() as u64;
        Some(target)
    }

    /// The earliest position that tells a step from those like it, and how many of them remain. A
    /// worker's request may come a few polls sooner in another execution.
    fn anchor(&self, index: usize, target: &Target) -> (usize, usize) {
        let own = self.steps[index].position;
        let start = self.sequence.section_starts.get(self.sequence.section_at(own)).unwrap_or(&0);
        let earlier = self.steps[..index].iter().rev();
        let earlier = earlier.take_while(|step| step.position > *start || step.position == own);
        let alike = earlier.filter(|step| step.is_like(target)).map(|step| step.position);
        let position = own.min(1 + alike.clone().next().unwrap_or(*start));
        (position, alike.take_while(|other| *other == own).count())
    }
}

impl Step<'_> {
    fn is_like(&self, target: &Target) -> bool {
        self.entry.kind != PointKind::Sync && target.matches(self.entry, self.previous)
    }
}
