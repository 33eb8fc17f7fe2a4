//! One seed of a regression test's search. Calibration and the test itself judge it alike.

use std::time::Duration;

use glomers_data::data_name;
use glomers_node::Time;
use glomers_plan::Plan;
use glomers_run::CheckedPlan;
use glomers_verdict::Failure;
use glomers_verdict::cases::acceptance::Tracing;
use glomers_verdict::cases::{CaseVerdict, acceptance};

use crate::executor::{ExecuteError, Executor};
use crate::judge::{Baselines, Run, judge_plan};
use crate::sweep::{SeedResult, Verdict};

/// The kind of a kept effect on data that no assertion has proven wrong.
pub(super) const EFFECT: &str = "effect";
/// The start of a kind that names a table or a field of the kept effect.
pub(super) const DATA: &str = "data: ";

/// A seed that has run.
pub(super) struct Seed {
    pub(super) plan: CheckedPlan,
    pub(super) outcome: Outcome,
    pub(super) sentence: String,
    pub(super) virtual_time: Duration,
    /// The first difference of an effect that is not the kept one, and so does not count.
    pub(super) other_effect: Option<String>,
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

/// The result as a sweep would report it.
pub(super) fn without_accepted(result: SeedResult, plan: &Plan) -> SeedResult {
    let Some(file) = &plan.cluster else { return result };
    let tracing = if plan.load.is_planned { Tracing::Done } else { Tracing::Unreliable };
    result.accept(&file.accepted, tracing)
}

/// Leaves out the effects that no assertion has seen, and that lack any of the kept tables and
/// fields. A harmless counter may remain when its row's defect is fixed.
fn without_other_effects(
    result: SeedResult,
    kept: &Failure,
    plan: &Plan,
) -> (SeedResult, Option<String>) {
    let mut names = Vec::from_iter(kept.signs().iter().filter_map(|it| it.strip_prefix(DATA)));
    if names.is_empty() {
        return (result, None);
    }
    let accepted = plan.cluster.as_ref().map_or(&[][..], |file| &file.accepted);
    names.retain(|name| !accepted.iter().any(|entry| entry.covers_data(name)));

    let mut entries = Vec::new();
    let mut first = None;
    for case in result.cases.iter().filter(|case| case.counts() && case.message.is_empty()) {
        let Some(effect) = case.effect() else { continue };
        if !names.iter().all(|kept| effect.names().any(|name| data_name::matches(&name, kept))) {
            entries.push(acceptance::entry_for(&[(case, &case.template())], CaseVerdict::Review));
            first = first.or(effect.differences.first().map(ToString::to_string));
        }
    }
    (result.accept(&entries, Tracing::Done), first)
}

impl Seed {
    pub(super) fn run(
        plan: Plan,
        kept: &Failure,
        baselines: Option<&Baselines>,
        executor: &Executor<'_>,
    ) -> Result<Self, ExecuteError> {
        let seed = plan.seed;
        let judged = judge_plan(plan, baselines, executor)?;
        // A kept test does not record who chose its load.
        let result = without_accepted(SeedResult::of(seed, &judged, false), &judged.run().plan);
        let Run { plan, conclusion: run, .. } = judged.into_run();
        let (result, other_effect) = without_other_effects(result, kept, &plan);
        let kept = &Failure::from(Vec::from_iter(
            kept.signs().iter().filter(|it| !it.starts_with(DATA)).cloned(),
        ));
        let is_missed = plan.load.is_planned && run.facts.account.has_missed_trigger();
        let has_effect = result.cases.iter().any(|case| case.counts() && case.effect().is_some());
        let outcome = match &result.failure {
            _ if has_effect && kept.signs() == [EFFECT] => Outcome::SameFailure,
            Some(failure) if kept.recurs_in(failure) => Outcome::SameFailure,
            Some(_) => Outcome::OtherFailure,
            None if result.validity == Verdict::Valid && is_missed => Outcome::Missed,
            None if result.validity == Verdict::Valid => Outcome::Valid,
            None if result.tested_too_little || run.lacks_final_reads() => Outcome::Inconclusive,
            None => Outcome::Unknown,
        };
        let virtual_time = run.ended_at.since(Time::ZERO);
        let sentence =
            result.omission.filter(|_| outcome == Outcome::Missed).unwrap_or(result.sentence);
        Ok(Self { plan, outcome, sentence, virtual_time, other_effect })
    }
}
