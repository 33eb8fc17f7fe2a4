//! Which failures of a batch have recurred in a run that was judged.

use glomers_check::Validity;

use crate::plan::cases::{CaseResult, Reason, Ruling};
use crate::run::test_host::CaseFailure;
use crate::search::judge::{Run, validity_without_cases};
use crate::search::sweep::SeedResult;
use crate::search::sweep::problems::{self, Problem};
use crate::similarity::{pattern, signature};
use crate::verdict::Conclusion;

/// The failures of the judged runs of one batch.
#[derive(Default)]
pub(super) struct Explained {
    cases: Vec<CaseResult>,
    problems: Vec<Problem>,
}

impl Explained {
    pub(super) fn add(&mut self, result: &SeedResult) {
        let failed = result.cases.iter().filter(|case| case.reason != Reason::Passed);
        self.cases.extend(failed.cloned());
        self.problems.extend_from_slice(&result.problems);
    }

    /// Adds the failures of a case if their messages are proven to report a failed request, and
    /// have had no other ruling. The judge does the same within one run. Returns the case's result.
    pub(super) fn excuse(&mut self, failures: &[CaseResult]) -> Option<CaseResult> {
        let is_honest = |failure: &CaseResult| {
            let message = signature(&failure.message);
            let mut same =
                self.cases.iter().filter(|it| signature(&it.message) == message).peekable();
            same.peek().is_some() && same.all(|known| known.reason == Reason::FailedRequest)
        };
        if !failures.iter().all(is_honest) {
            return None;
        }
        let excused = |it: &CaseResult| CaseResult {
            reason: Reason::FailedRequest,
            assertion: None,
            ..it.clone()
        };
        self.cases.extend(failures.iter().map(excused));
        failures.first().map(excused)
    }

    /// Whether a failure counts, and no judged run has had it. Leftovers vary with the faults that
    /// have left them, and a bug's message with the data of earlier executions.
    pub(super) fn lacks(&self, CaseFailure { result, .. }: &CaseFailure) -> bool {
        let is_same = |known: &CaseResult| match known.reason {
            Reason::Leftovers | Reason::MaybeLeftovers if known.is_final || !result.is_final => {
                true
            }
            _ if known.counts() => {
                known.is_of_same_assertion(result)
                    || pattern(&known.message) == pattern(&result.message)
            }
            _ => known.is_like(result),
        };
        result.counts() && !self.cases.iter().filter(|it| it.case == result.case).any(is_same)
    }

    /// Whether a boot has any failure that no judged run has had.
    pub(super) fn lacks_any(&self, run: &Conclusion) -> bool {
        let test = &run.facts.account.test;
        let cases = Vec::from_iter(test.failures().map(|failure| failure.result.clone()));
        let is_new = |own: &Problem| {
            !self.problems.iter().any(|it| (&it.kinds, &it.server) == (&own.kinds, &own.server))
        };
        test.failures().any(|failure| self.lacks(failure))
            || (validity_without_cases(run) != Validity::Valid || cases.is_empty())
                && problems::of(run, &cases).iter().any(is_new)
    }

    /// Leaves the judge only the failures of a boot that are new.
    pub(super) fn set_aside<T>(&self, mut run: Run<T>) -> Run<T> {
        let failures = run.conclusion.facts.account.test.failures();
        let known = failures.filter(|failure| failure.result.counts() && !self.lacks(failure));
        let rulings = Vec::from_iter(known.map(|it| Ruling::new(it.id, Reason::JudgedAlone)));
        if !rulings.is_empty() {
            run.conclusion.add_rulings(&run.plan, rulings);
        }
        run
    }
}
