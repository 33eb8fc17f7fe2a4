//! Deals the faults of a batch to the executions of the test, and deals a fault again if it has
//! missed its case.
//!
//! - `aim`: when a fault starts; `cursor`: which case is running.

mod aim;
mod cursor;

use std::collections::BTreeSet;
use std::time::Duration;

pub(super) use self::aim::{Aim, Order};
pub(super) use self::cursor::Disturbance;
use super::test_host::{CaseRun, TestRecord};
use crate::plan::batch::Batch;

/// The dead connections of a pool may spoil one execution, but not two in a row.
const MAX_SPOILED_EXECUTIONS: usize = 2;

/// What became of the faults of a batch. They are known by their indices.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BatchRecord {
    pub(crate) attempts: Vec<Attempt>,
    /// These have missed although nothing had disturbed their execution.
    pub(crate) unreachable: BTreeSet<usize>,
}

/// One injection of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Attempt {
    pub(crate) fault: usize,
    pub(crate) execution: usize,
    /// Counted from the first operation.
    pub(crate) start: Duration,
    /// Whether all of it has happened, in its own case, and no other fault has met that case.
    pub(crate) is_hit: bool,
}

impl BatchRecord {
    pub(crate) fn attempts_in(&self, execution: usize) -> &[Attempt] {
        let index = |limit| self.attempts.partition_point(|attempt| attempt.execution < limit);
        &self.attempts[index(execution)..index(execution + 1)]
    }
}

impl Attempt {
    /// The case that it was aimed at, if it has met that.
    pub(crate) fn case<'a>(&self, batch: &Batch, test: &'a TestRecord) -> Option<&'a CaseRun> {
        let (name, cases) = (batch.case_of(self.fault)?, test.cases_of(self.execution));
        cases.iter().find(|case| case.name == name && case.may_run_at(self.start))
    }
}

pub(super) struct Dealer<'a> {
    batch: &'a Batch,
    /// Whether each case of an execution gets a fault.
    is_per_case: bool,
    /// The likeliest comes first.
    pending: BTreeSet<usize>,
    spoiled_executions: usize,
}

impl<'a> Dealer<'a> {
    pub(super) fn new(batch: &'a Batch, is_per_case: bool) -> Self {
        let pending = (0..batch.faults.len()).collect();
        Self { batch, is_per_case, pending, spoiled_executions: 0 }
    }

    /// The faults of the next execution, if there is one.
    pub(super) fn deal(&self) -> Option<Vec<usize>> {
        let mut sections = BTreeSet::new();
        let pending = self.pending.iter().copied();
        let faults = Vec::from_iter(pending.filter(|&fault| sections.insert(self.section(fault))));
        (!faults.is_empty() && self.spoiled_executions < MAX_SPOILED_EXECUTIONS).then_some(faults)
    }

    /// Checks the `attempts` of an execution. Returns those of its `faults` that are unreachable.
    pub(super) fn settle(
        &mut self,
        execution: usize,
        mut faults: Vec<usize>,
        attempts: &mut [Attempt],
        test: &TestRecord,
    ) -> Vec<usize> {
        self.check(attempts, test);
        for hit in attempts.iter().filter(|attempt| attempt.is_hit) {
            self.pending.remove(&hit.fault);
            self.spoiled_executions = 0;
        }
        let start = attempts.first().map_or(Duration::MAX, |first| first.start);
        let failures = test.cases_of(execution).iter().flat_map(|case| &case.failures);
        let earlier = Vec::from_iter(failures.filter(|failure| failure.at < start));
        if earlier.iter().any(|failure| failure.result.counts()) {
            self.spoiled_executions = MAX_SPOILED_EXECUTIONS;
        } else if earlier.is_empty() {
            let undisturbed = attempts.first().map_or(usize::MAX, |it| self.section(it.fault));
            faults
                .retain(|fault| self.section(*fault) <= undisturbed && self.pending.remove(fault));
            return faults;
        } else if !attempts.iter().any(|attempt| attempt.is_hit) {
            self.spoiled_executions += 1;
        }
        Vec::new()
    }

    fn check(&self, attempts: &mut [Attempt], test: &TestRecord) {
        let strays = attempts.iter().filter(|attempt| attempt.case(self.batch, test).is_none());
        let strays = Vec::from_iter(strays.map(|stray| stray.start));
        let is_spared = |case: &CaseRun| !strays.iter().any(|stray| case.may_run_at(*stray));
        for attempt in attempts.iter_mut().filter(|it| self.batch.case_of(it.fault).is_some()) {
            attempt.is_hit &= attempt.case(self.batch, test).is_some_and(is_spared);
        }
    }

    fn section(&self, fault: usize) -> usize {
        let target = self.batch.faults[fault].target.as_ref().filter(|_| self.is_per_case);
        target.map_or(0, |target| self.batch.sequence.section_at(target.position))
    }
}
