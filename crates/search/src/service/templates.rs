//! Learns which parts of a seed's messages vary, by running its faults with other seeds.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_plan::{FaultScript, Plan};
use glomers_run::CheckedPlan;
use glomers_run::test_host::Assertion;
use glomers_text::Template;
use glomers_verdict::Conclusion;
use glomers_verdict::cases::CaseResult;

use crate::executor::ExecuteError;
use crate::judge::reseeded;

/// A constant message takes one rerun, and most others take two. The rest are for a failure that
/// needs luck. Runs with random faults are much longer than planned ones.
const MAX_PLANNED_RERUNS: u32 = 8;
const MAX_RANDOM_RERUNS: u32 = 4;
/// How many of them give a planned fault a whole new seed. A failure may need the timing of its
/// own run, so the others keep that.
const NEW_SEEDS: u32 = 2;
/// This step makes the durations in a message vary too.
const FAULT_STEP: Duration = Duration::from_millis(1_100);

/// One failure, and its messages in the reruns so far.
struct Comparison<'a> {
    case: &'a str,
    assertion: &'a mut Assertion,
    counterparts: Vec<Template>,
}

/// Gives the failures of a run their templates, and keeps one of those that then are equal.
pub(crate) fn learn_templates(
    results: &mut Vec<CaseResult>,
    plan: &CheckedPlan,
    execute: &dyn Fn(CheckedPlan) -> Result<Conclusion, ExecuteError>,
) -> Result<(), ExecuteError> {
    let mut open = Vec::from_iter(results.iter_mut().filter_map(Comparison::new));
    let is_planned = plan.load.is_planned && plan.nemesis.is_empty();
    let max_reruns = if is_planned { MAX_PLANNED_RERUNS } else { MAX_RANDOM_RERUNS };
    for number in 1..=max_reruns {
        if open.is_empty() {
            break;
        }
        let varied = match is_planned && number <= NEW_SEEDS {
            true => with_new_seed(plan, number),
            false => reseeded(plan, number),
        };
        let rerun = execute(CheckedPlan::new(varied)?)?;
        open.iter_mut().for_each(|comparison| comparison.add(&rerun));
        open.retain(|comparison| !comparison.is_settled());
    }
    let mut seen = BTreeSet::new();
    results.retain(|it| seen.insert((it.reason, it.cause.clone(), it.case.clone(), it.template())));
    Ok(())
}

/// The planned fault, which lasts a little longer, under another seed.
fn with_new_seed(original: &CheckedPlan, number: u32) -> Plan {
    let mut plan =
        Plan { seed: original.seed.wrapping_add(number.into()), ..Plan::clone(original) };
    let mut faults = original.faults().to_vec();
    if let Some(lasts) = faults.iter_mut().rev().find_map(|fault| fault.lasts.as_mut()) {
        *lasts += number * FAULT_STEP;
        plan.time_limit += number * FAULT_STEP;
        plan.nemesis_script = Some(FaultScript::new(faults));
    }
    plan
}

impl<'a> Comparison<'a> {
    fn new(CaseResult { case, assertion, .. }: &'a mut CaseResult) -> Option<Self> {
        Some(Self { case, assertion: assertion.as_mut()?, counterparts: Vec::new() })
    }

    /// Adds the most similar message that the case has reported from the same position.
    fn add(&mut self, rerun: &Conclusion) {
        let own = self.assertion.literal();
        let position = self.assertion.position();
        let failures = rerun.facts.account.test.failures().filter(|it| it.case == self.case);
        let closest = failures
            .map(|failure| &failure.assertion)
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
