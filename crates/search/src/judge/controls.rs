//! Which control runs a result needs, and which run then has the verdict.
//!
//! A search chooses how long it waits for the nodes, and whether the executions of a test overlap.
//! Each choice can fail a correct system. The first run is the evidence, and a control run excuses
//! it only by demonstrating that the choice is to blame.

use glomers_check::{Finding, FindingKind, Validity};
use glomers_plan::Plan;
use glomers_verdict::Conclusion;
use glomers_verdict::cases::CaseVerdict;
use glomers_verdict::decision::decide;
use glomers_verdict::facts::{End, Part};

/// The first run with one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Control {
    /// The executions of the test overlap as before, but there are no faults.
    WithoutFaults,
    /// The operations and faults are the same, and the nodes then get more time.
    LongerWait,
}

/// A choice of the search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Choice {
    Overlap,
    Wait,
}

/// What the judge knows about a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Evidence {
    validity: Validity,
    has_faults: bool,
    /// What more time might bring, if that is all that the run lacks.
    lack: Option<Lack>,
    /// Whether concurrent executions of the test have failed, and no server has.
    fails_in_overlap: bool,
    /// Whether it is valid, apart from the cases of a test that failed under the faults, and from
    /// the length of a recovery.
    has_recovered: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lack {
    /// The nodes did not answer after the faults.
    Answers,
    /// They answered, but some acknowledged work did not show yet.
    Results,
}

/// The one of these `choices` that is to blame for the first run's result, if any is.
pub(super) fn blame<E>(
    first: Evidence,
    choices: &[Choice],
    mut run: impl FnMut(Control) -> Result<Evidence, E>,
) -> Result<Option<Choice>, E> {
    if first.validity == Validity::Valid {
        return Ok(None);
    }
    if first.fails_in_overlap
        && choices.contains(&Choice::Overlap)
        && (!first.has_faults || run(Control::WithoutFaults)?.fails_in_overlap)
    {
        return Ok(Some(Choice::Overlap));
    }
    let is_too_short = first.lack.is_some()
        && choices.contains(&Choice::Wait)
        && (run(Control::LongerWait)?.has_recovered || first.lack == Some(Lack::Answers));
    Ok(is_too_short.then_some(Choice::Wait))
}

impl Evidence {
    pub(super) fn of(plan: &Plan, run: &Conclusion) -> Self {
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
        let has_faults = run.facts.account.hits().next().is_some();
        Self {
            validity: run.validity,
            has_faults,
            lack: Lack::of(plan, run, &kinds).filter(|lack| has_faults || *lack == Lack::Results),
            fails_in_overlap,
            has_recovered: run.validity == Validity::Valid
                || is_only_about_cases(run)
                || run.failure.is_none() && kinds == [FindingKind::SlowRecovery],
        }
    }
}

/// Whether all that keeps a run from being valid are cases that failed before the recovery.
fn is_only_about_cases(run: &Conclusion) -> bool {
    let results = run.facts.failed_cases();
    let mut failures = results.filter(|it| it.reason.verdict() < CaseVerdict::Accepted).peekable();
    failures.peek().is_some()
        && failures.all(|it| !it.is_final)
        && validity_without_cases(run) == Validity::Valid
}

/// The verdict on the run of a test program, if none of its cases counted.
fn validity_without_cases(run: &Conclusion) -> Validity {
    let mut facts = run.facts.clone();
    facts.checks.retain(|check| check.part != Part::Workload);
    decide(&facts).validity
}

impl Lack {
    fn of(plan: &Plan, run: &Conclusion, kinds: &[FindingKind]) -> Option<Self> {
        // A host that keeps failing to start may only be waiting, as for a lease to expire.
        let has_crash_loop = run.facts.has_failed_restarts();
        let kinds = Vec::from_iter(kinds.iter().map(|kind| match kind {
            FindingKind::NodeExited | FindingKind::NodeKilled if has_crash_loop => {
                FindingKind::Recovery
            }
            _ => *kind,
        }));

        let account = &run.facts.account;
        let is_unanswered = match run.validity {
            Validity::Invalid => kinds.iter().all(|it| *it == FindingKind::Recovery),
            _ => {
                kinds.contains(&FindingKind::Recovery)
                    || run.lacks_final_reads()
                        && (plan.load.is_crash_test
                            || !plan.episodes.is_empty()
                            || plan.cluster.is_some())
            }
        };
        if is_unanswered {
            return Some(Self::Answers);
        }
        if let Some(last) = account.test.cases.last() {
            let has_waited = last.execution.is_final || run.facts.end == End::Complete;
            let is_curable = run.failure.is_none()
                || kinds.iter().all(|it| may_be_late(it) || *it == FindingKind::TestFailed);
            return (has_waited && is_curable && !is_only_about_cases(run))
                .then_some(Self::Results);
        }
        // Until the end of the wait, a longer run would be the same.
        let has_waited = account.has_waited;
        // After an outage, the final execution fails for as long as the service backs off.
        let is_backing_off = plan.test_rules.has_outage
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
