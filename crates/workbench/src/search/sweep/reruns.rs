//! Learns which parts of a seed's messages vary, by running its faults with other seeds.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::executor::ExecuteError;
use crate::plan::Plan;
use crate::plan::cases::{Assertion, CaseResult, Template};
use crate::run::nemeses::script;
use crate::run::replay::Replay;
use crate::run::{CheckedPlan, PlanError};
use crate::verdict::Conclusion;

/// How much longer a planned fault lasts in each rerun, so that the times in a message vary too.
/// The last reruns are for a failure that needs the original length. A constant message takes only
/// the first.
const EXTENSIONS_MS: [u64; 4] = [1_100, 2_300, 0, 0];

/// One failure, and its messages in the reruns so far.
struct Comparison<'a> {
    case: &'a str,
    assertion: &'a mut Assertion,
    counterparts: Vec<Template>,
}

/// Gives the failures of a run their templates, and keeps one of those that then are equal.
pub(super) fn learn_templates(
    results: &mut Vec<CaseResult>,
    plan: &CheckedPlan,
    run: &Conclusion,
    execute: &dyn Fn(CheckedPlan) -> Result<Conclusion, ExecuteError>,
) -> Result<(), ExecuteError> {
    let mut open = Vec::from_iter(results.iter_mut().filter_map(Comparison::new));
    for (offset, extension_ms) in (1..).zip(EXTENSIONS_MS) {
        if open.is_empty() {
            break;
        }
        let same_faults = with_same_faults(plan, run, Duration::from_millis(extension_ms))?;
        let rerun = execute(same_faults.with_seed(plan.seed.wrapping_add(offset)))?;
        open.iter_mut().for_each(|comparison| comparison.add(&rerun));
        open.retain(|comparison| !comparison.is_settled());
    }
    let mut seen = BTreeSet::new();
    results.retain(|it| seen.insert((it.reason, it.cause.clone(), it.case.clone(), it.template())));
    Ok(())
}

/// A plan whose faults are those of the run, whatever its seed.
fn with_same_faults(
    plan: &CheckedPlan,
    run: &Conclusion,
    extension: Duration,
) -> Result<CheckedPlan, PlanError> {
    if !plan.load.is_planned || !plan.nemesis.is_empty() {
        let replay = Replay::of_recorded_run(plan, &run.facts.account.test.history, &run.faults)?;
        return Ok(replay.checked().clone());
    }
    let mut faults = plan.faults().to_vec();
    let Some(lasts) = faults.iter_mut().rev().find_map(|fault| fault.lasts.as_mut()) else {
        return Ok(plan.clone());
    };
    *lasts += extension;
    CheckedPlan::new(Plan {
        nemesis_script: Some(script::write(&faults)),
        time_limit: plan.time_limit + extension,
        ..Plan::clone(plan)
    })
}

impl<'a> Comparison<'a> {
    fn new(CaseResult { case, assertion, .. }: &'a mut CaseResult) -> Option<Self> {
        Some(Self { case, assertion: assertion.as_mut()?, counterparts: Vec::new() })
    }

    /// Adds the most similar message that the case has reported from the same position.
    fn add(&mut self, rerun: &Conclusion) {
        let (own, position) = (self.assertion.literal(), self.assertion.position());
        let failures = rerun.facts.account.test.failures().filter(|it| it.result.case == self.case);
        let closest = failures
            .filter_map(|failure| failure.result.assertion.as_ref())
            .filter(|other| other.position() == position)
            .filter_map(|other| own.align(&other.literal()))
            .min();
        self.counterparts.extend(closest.map(|(_, message)| message));
        self.assertion.learned = Some(own.generalize(&self.counterparts)).filter(|it| *it != own);
    }

    /// Whether the failure has recurred, and its template explains all differences.
    fn is_settled(&self) -> bool {
        let template = self.assertion.template();
        !self.counterparts.is_empty() && self.counterparts.iter().all(|it| template.matches(it))
    }
}
