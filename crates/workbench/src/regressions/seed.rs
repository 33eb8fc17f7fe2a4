//! One seed of a regression test's search. Calibration and the test itself judge it alike.

use std::time::Duration;

use glomers_node::Time;

use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::Plan;
use crate::run::CheckedPlan;
use crate::run::requests::Entry;
use crate::search::controls::{Choices, Settled};
use crate::search::sweep::{SeedResult, Verdict};
use crate::verdict::Failure;

/// A seed that has run.
pub(super) struct Seed {
    pub(super) plan: CheckedPlan,
    pub(super) outcome: Outcome,
    pub(super) sentence: String,
    pub(super) virtual_time: Duration,
    /// The requests of a run that has missed its fault.
    pub(super) requests: Vec<Entry>,
}

/// What a seed says about a kept failure. A search has the first of these that any seed has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    SameFailure,
    OtherFailure,
    /// The run has no verdict.
    Unknown,
    Valid,
    /// The faults left too little to check, which also happens to correct nodes.
    Inconclusive,
    /// The request at which its fault was aimed never occurred.
    Missed,
}

impl Seed {
    pub(super) fn run(
        plan: Plan,
        kept: &Failure,
        executor: &Executor<'_>,
    ) -> Result<Self, ExecuteError> {
        let run = |plan: &CheckedPlan| Ok(executor.run(Job::new(plan))?.conclusion);
        let Settled { plan, run, .. } =
            Choices::of(&plan).settle(&CheckedPlan::new(plan)?, run, |run| run)?;
        let is_missed = plan.load.is_planned && run.facts.account.has_missed_trigger();
        // A kept test does not record who chose its load.
        let result = SeedResult::of(plan.seed, &run, false);
        let outcome = match &result.failure {
            Some(failure) if kept.recurs_in(failure) => Outcome::SameFailure,
            Some(_) => Outcome::OtherFailure,
            None if result.validity == Verdict::Valid && is_missed => Outcome::Missed,
            None if result.validity == Verdict::Valid => Outcome::Valid,
            // Before revision 6, a long tail of latencies could fail the final reads.
            None if result.tested_too_little || run.lacks_final_reads() => Outcome::Inconclusive,
            None => Outcome::Unknown,
        };
        let virtual_time = run.ended_at.since(Time::ZERO);
        let (sentence, requests) = match outcome {
            Outcome::Missed => (result.omission.unwrap_or_default(), run.facts.account.requests),
            _ => (result.sentence, Vec::new()),
        };
        Ok(Self { plan, outcome, sentence, virtual_time, requests })
    }
}
