//! Decides whether the failure of a seed counts.
//!
//! A search chooses how long it waits for the nodes, and whether a test runs beside itself. Either
//! choice can fail a correct system. The first run is the evidence, and a control run excuses it
//! only by demonstrating that the choice is to blame.

use glomers_check::{Finding, FindingKind, Validity};

use crate::plan::Plan;
use crate::verdict::Conclusion;

/// The first run with one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Control {
    /// The executions of the test overlap as before, but there are no faults.
    WithoutFaults,
    /// The operations and faults are the same, and the nodes then get more time.
    LongerWait,
}

/// What the judge knows about a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Evidence {
    validity: Validity,
    has_faults: bool,
    /// What more time might bring, if that is all that the run lacks.
    lack: Option<Lack>,
    /// Whether concurrent executions of the test have failed, and no server has.
    fails_in_overlap: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lack {
    /// The nodes did not answer after the faults.
    Answers,
    /// They answered, but some acknowledged work did not show yet.
    Results,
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
    /// The test fails beside itself without faults, so the run says nothing about them.
    Overlap,
}

/// Rules on the first run of a seed, or asks for another of the `allowed` controls.
pub(crate) fn judge(
    first: Evidence,
    controls: &[(Control, Evidence)],
    allowed: &[Control],
) -> Next {
    let result = |control| controls.iter().find(|it| it.0 == control).map(|it| it.1);
    if first.fails_in_overlap && allowed.contains(&Control::WithoutFaults) {
        let calm = if first.has_faults { result(Control::WithoutFaults) } else { Some(first) };
        match calm {
            None => return Next::Run(Control::WithoutFaults),
            Some(calm) if calm.fails_in_overlap => return Next::Done(Ruling::Overlap),
            Some(_) => {}
        }
    }
    let lack = first.lack.filter(|_| allowed.contains(&Control::LongerWait));
    Next::Done(match (lack, result(Control::LongerWait)) {
        (None, _) => Ruling::Stands,
        (Some(_), None) => return Next::Run(Control::LongerWait),
        (Some(Lack::Results), Some(longer)) if longer.validity != Validity::Valid => Ruling::Stands,
        (Some(_), Some(_)) => Ruling::Waited,
    })
}

impl Evidence {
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
        let has_faults = run.facts.account.hits().next().is_some();
        let lack = Lack::of(plan, run, &kinds).filter(|lack| has_faults || *lack == Lack::Results);
        Self { validity: run.validity, has_faults, lack, fails_in_overlap }
    }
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
        // Until the end of the wait, a longer run would be the same.
        let has_waited = account.ended >= account.ready + plan.time_limit + plan.recovery;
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
mod tests {
    use super::Control::{LongerWait, WithoutFaults};
    use super::Ruling::{Overlap, Stands, Waited};
    use super::*;

    const BOTH: &[Control] = &[WithoutFaults, LongerWait];
    const VALID: Evidence = Evidence {
        validity: Validity::Valid,
        has_faults: true,
        lack: None,
        fails_in_overlap: false,
    };
    const UNKNOWN: Evidence = Evidence { validity: Validity::Unknown, ..VALID };
    const WRONG: Evidence = Evidence { validity: Validity::Invalid, ..VALID };
    const MISSING: Evidence = Evidence { lack: Some(Lack::Results), ..WRONG };
    const SILENT: Evidence = Evidence { lack: Some(Lack::Answers), ..WRONG };
    const CLASH: Evidence = Evidence { fails_in_overlap: true, ..WRONG };
    const CALM_CLASH: Evidence = Evidence { has_faults: false, ..CLASH };
    const SLOW_CLASH: Evidence = Evidence { fails_in_overlap: true, ..MISSING };
    const ALL: [Evidence; 8] =
        [VALID, UNKNOWN, WRONG, MISSING, SILENT, CLASH, CALM_CLASH, SLOW_CLASH];

    /// Asserts that the judge asks for exactly these controls, in this order, and then rules so.
    #[track_caller]
    fn check(first: Evidence, controls: &[(Control, Evidence)], ruling: Ruling) {
        for (done, (control, _)) in controls.iter().enumerate() {
            assert_eq!(judge(first, &controls[..done], BOTH), Next::Run(*control));
        }
        assert_eq!(judge(first, controls, BOTH), Next::Done(ruling));
    }

    #[test]
    fn a_control_excuses_a_failure_only_by_demonstrating_the_excuse() {
        check(VALID, &[], Stands);
        check(UNKNOWN, &[], Stands);
        check(WRONG, &[], Stands);

        check(MISSING, &[(LongerWait, VALID)], Waited);
        check(MISSING, &[(LongerWait, MISSING)], Stands);
        check(MISSING, &[(LongerWait, UNKNOWN)], Stands);
        check(SILENT, &[(LongerWait, VALID)], Waited);
        check(SILENT, &[(LongerWait, WRONG)], Waited);

        check(CALM_CLASH, &[], Overlap);
        check(CLASH, &[(WithoutFaults, CALM_CLASH)], Overlap);
        check(CLASH, &[(WithoutFaults, VALID)], Stands);
        check(CLASH, &[(WithoutFaults, UNKNOWN)], Stands);
        check(SLOW_CLASH, &[(WithoutFaults, VALID), (LongerWait, VALID)], Waited);
    }

    #[test]
    fn no_control_changes_a_wrong_answer_or_overrules_the_options() {
        for (calm, longer) in ALL.into_iter().flat_map(|calm| ALL.map(|longer| (calm, longer))) {
            let controls = [(WithoutFaults, calm), (LongerWait, longer)];
            assert_eq!(judge(WRONG, &controls, BOTH), Next::Done(Stands));
            assert_eq!(judge(CLASH, &controls, BOTH) == Next::Done(Stands), !calm.fails_in_overlap);
            for first in ALL {
                assert_eq!(judge(first, &controls, &[]), Next::Done(Stands));
            }
        }
    }
}
