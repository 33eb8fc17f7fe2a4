//! Decides whether the result of a seed counts.
//!
//! A search chooses how long it waits for the nodes, and whether the runs of a test overlap. Each
//! choice can fail a correct system. The first run is the evidence, and a control run excuses it
//! only by demonstrating that the choice is to blame.

use glomers_check::{Finding, FindingKind, Validity};

use super::inquiry;
use crate::plan::Plan;
use crate::plan::cases::Fate;
use crate::plan::service::TestRule;
use crate::run::nemeses::KILL;
use crate::verdict::decision::decide;
use crate::verdict::facts::{End, Part};
use crate::verdict::{Conclusion, Sufficiency};

/// The first run with one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Control {
    /// The executions of the test overlap as before, but there are no faults.
    WithoutFaults,
    /// The operations and faults are the same, and the nodes then get more time.
    LongerWait,
    /// The open cases of a test have the fates that their [inquiry] finds.
    Ruled,
    /// Kills keep unsynced data. This explains a failure, and never excuses it.
    WithPower,
}

/// How a seed must change, because its run has not tested what it should.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    /// The fault never fired, so it is aimed at a request of this seed.
    Aim,
    /// The test fails concurrently with itself without faults, so it runs alone.
    Serialize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    Run(Control),
    Done(Ruling),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ruling {
    /// The first run has the verdict.
    Stands,
    /// The first run ended too soon, so the longer one has the verdict.
    Waited,
    /// The seed is run and judged again.
    Again(Change),
}

/// The choices of the search that are still open to question.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Suspects<'a> {
    pub(crate) wait: bool,
    pub(crate) overlap: bool,
    pub(crate) power: bool,
    /// Whether it has planned the fault.
    pub(crate) aim: bool,
    /// No change is ordered twice.
    pub(crate) changes: &'a [Change],
}

/// What the judge knows about a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Evidence {
    pub(super) validity: Validity,
    has_faults: bool,
    has_kills: bool,
    has_missed_trigger: bool,
    /// What more time might bring, if that is all that the run lacks.
    lack: Option<Lack>,
    /// Whether concurrent executions of the test have failed, and no server has.
    fails_in_overlap: bool,
    /// Whether it is valid, apart from the cases of a test that failed under the faults.
    has_recovered: bool,
    has_open_cases: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lack {
    /// The nodes did not answer after the faults.
    Answers,
    /// They answered, but some acknowledged work did not show yet.
    Results,
}

/// Rules on the first run of a seed, or asks for another control.
pub(crate) fn judge(first: Evidence, controls: &[(Control, Evidence)], open: Suspects<'_>) -> Next {
    let result = |control| controls.iter().find(|it| it.0 == control).map(|it| it.1).ok_or(control);
    rule(first, result, open).map_or_else(Next::Run, Next::Done)
}

/// Fails with the first control whose `result` is missing.
fn rule(
    first: Evidence,
    result: impl Fn(Control) -> Result<Evidence, Control>,
    open: Suspects<'_>,
) -> Result<Ruling, Control> {
    use Change::{Aim, Serialize};
    let is_new = |change| !open.changes.contains(&change);
    if first.validity == Validity::Valid {
        let is_missed = first.has_missed_trigger && open.aim && is_new(Aim);
        return Ok(if is_missed { Ruling::Again(Aim) } else { Ruling::Stands });
    }
    if first.fails_in_overlap
        && open.overlap
        && is_new(Serialize)
        && (!first.has_faults || result(Control::WithoutFaults)?.fails_in_overlap)
    {
        return Ok(Ruling::Again(Serialize));
    }
    let (mut ruling, mut decisive) = (Ruling::Stands, first);
    if first.lack.is_some() && open.wait {
        let longer = result(Control::LongerWait)?;
        if first.yields_to(longer) {
            (ruling, decisive) = (Ruling::Waited, longer);
        }
    }
    if decisive.has_open_cases {
        decisive = result(Control::Ruled)?;
    }
    if decisive.validity != Validity::Valid && decisive.has_kills && open.power {
        result(Control::WithPower)?;
    }
    Ok(ruling)
}

/// Whether a run left too little to check, so that it is neither valid nor invalid. Unless the
/// search has varied the load, a valid run may be as short as the user likes.
pub(crate) fn is_inconclusive(run: &Conclusion, is_varied: bool) -> bool {
    run.sufficiency != Sufficiency::Sufficient && (is_varied || run.validity != Validity::Valid)
}

impl Evidence {
    /// Whether the run with a longer wait has the verdict instead of this one.
    pub(super) fn yields_to(self, longer: Self) -> bool {
        self.lack == Some(Lack::Answers) || longer.has_recovered
    }

    /// The same run, with no failure that its kills would have to explain.
    pub(super) fn without_kills(self) -> Self {
        Self { has_kills: false, ..self }
    }

    pub(crate) fn of(plan: &Plan, run: &Conclusion) -> Self {
        use FindingKind::{CheckFailed, TestConnectionError, TestFailed, TestTimeout};
        let kinds: Vec<FindingKind> = match (&run.failure, run.validity) {
            (Some(failure), _) => failure.kinds().collect(),
            (None, Validity::Valid) => Vec::new(),
            (None, _) => run.all_findings().filter_map(Finding::kind).collect(),
        };
        let is_of_run = |it: &_| matches!(it, TestFailed | TestConnectionError | TestTimeout);
        let fails_in_overlap = plan.concurrency > 1
            && kinds.iter().any(is_of_run)
            && (run.failure.is_none()
                || kinds.iter().all(|it| is_of_run(it) || *it == CheckFailed));
        let account = &run.facts.account;
        let has_faults = account.hits().next().is_some();
        Self {
            validity: run.validity,
            has_faults,
            has_kills: account.hits().any(|fault| fault.name == KILL),
            has_missed_trigger: account.has_missed_trigger(),
            lack: Lack::of(plan, run, &kinds).filter(|lack| has_faults || *lack == Lack::Results),
            fails_in_overlap,
            has_recovered: run.validity == Validity::Valid || is_only_about_cases(run),
            has_open_cases: account.test.cases.iter().any(|case| inquiry::is_open(plan, case)),
        }
    }
}

/// Whether all that keeps a run from being valid are cases that failed before the recovery.
fn is_only_about_cases(run: &Conclusion) -> bool {
    let results = run.facts.account.test.cases.iter().map(|case| &case.result);
    let mut failures = results.filter(|it| it.ground.fate() < Fate::Accepted).peekable();
    failures.peek().is_some()
        && failures.all(|it| !it.is_final)
        && validity_without_cases(run) == Validity::Valid
}

/// The verdict on the run of a test program, if none of its cases counted.
pub(super) fn validity_without_cases(run: &Conclusion) -> Validity {
    let mut facts = run.facts.clone();
    facts.checks.retain(|check| check.part != Part::Workload);
    decide(&facts).validity
}

impl Lack {
    fn of(plan: &Plan, run: &Conclusion, kinds: &[FindingKind]) -> Option<Self> {
        let account = &run.facts.account;
        let is_unanswered = match run.validity {
            Validity::Invalid => kinds.iter().all(|it| *it == FindingKind::Recovery),
            _ => {
                kinds.contains(&FindingKind::Recovery)
                    || run.lacks_final_reads()
                        && (plan.load.is_crash_test || plan.cluster.is_some())
            }
        };
        if is_unanswered {
            return Some(Self::Answers);
        }
        if let Some(last) = account.test.cases.last() {
            let has_waited = last.result.is_final || run.facts.end == End::Complete;
            let is_curable = run.failure.is_none()
                || kinds.iter().all(|it| may_be_late(it) || *it == FindingKind::TestFailed);
            return (has_waited && is_curable && !is_only_about_cases(run))
                .then_some(Self::Results);
        }
        // Until the end of the wait, a longer run would be the same.
        let has_waited = account.ended >= account.ready + plan.time_limit + plan.recovery;
        // After an outage, the final execution fails for as long as the service backs off.
        let is_backing_off = plan.test_rules.contains(&TestRule::Outage)
            && (run.failure.is_none()
                || kinds.iter().all(|it| may_be_late(it) || *it == FindingKind::TestFailed));
        if has_waited && is_backing_off {
            return Some(Self::Answers);
        }
        (has_waited && !kinds.is_empty() && kinds.iter().all(may_be_late)).then_some(Self::Results)
    }
}

/// Whether a final operation that comes too soon can cause such a finding. If an earlier operation
/// has caused it, the longer run has it too.
fn may_be_late(kind: &FindingKind) -> bool {
    use FindingKind::{
        CheckFailed, Diverged, Lost, MissingWrite, Recovery, TestConnectionError, TestTimeout,
        Unseen, WrongRead,
    };
    matches!(kind, Diverged | Lost | MissingWrite | Recovery | Unseen | WrongRead)
        || matches!(kind, CheckFailed | TestConnectionError | TestTimeout)
}

#[cfg(test)]
mod tests;
