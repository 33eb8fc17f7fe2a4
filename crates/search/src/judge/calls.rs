//! The rulings on a case whose marked calls have met a planned fault.
//!
//! The marks say what the code under test has told the test, and the data says what it has done. If
//! both are right, an assertion only shows that the test expected no fault, and needs no
//! experiment.

use std::time::Duration;

use glomers_data::{DataCheck, Gap};
use glomers_plan::Plan;
use glomers_plan::test::Aim;
use glomers_run::account::Account;
use glomers_run::requests::Exchange;
use glomers_run::test_host::{CaseFailure, CaseRun};
use glomers_text::similarity::signature;
use glomers_verdict::cases::{Cause, Reason, Ruling};
use glomers_wire::mark::CallEnd;

use super::baselines::{Baselines, observing, without_fault};
use super::effects::case_at;
use super::runs::Runs;
use crate::executor::ExecuteError;

/// What the calls of that case have done since the fault.
#[derive(Debug)]
pub(super) struct Calls<'a> {
    case: &'a CaseRun,
    is_background: bool,
    /// Whether the data was compared in full, and has no anomaly.
    has_right_data: bool,
    /// When the first one returned the error of its connection.
    interrupted_at: Option<Duration>,
    /// When the first one failed in any way, although it does not without the fault.
    failed_at: Option<Duration>,
    /// Another error of the call whose request was lost.
    other_error: Option<&'a str>,
    /// Whether the test has called a failed function more often than without the fault. It may then
    /// assert that a retry is safe.
    is_retried: bool,
}

/// Whether a run has a planned fault, and a call has failed otherwise than by its connection.
pub(super) fn has_other_error(plan: &Plan, run: &Account) -> bool {
    let mut ends = run.exchanges.iter().map(|it| &it.call_end);
    plan.test_rules.aim.is_some()
        && run.test.failures().next().is_some()
        && ends.any(|end| matches!(end, Some(CallEnd::Failed(_))))
}

impl<'a> Calls<'a> {
    /// `None` unless the case that the fault has met at `start` has failed, and has marked calls.
    /// `right_data` is the comparison, if that has found no anomaly.
    pub(super) fn after(
        start: Duration,
        plan: &Plan,
        run: &'a Account,
        right_data: Option<&DataCheck>,
        baselines: &Baselines,
        runs: &mut Runs<'_>,
    ) -> Result<Option<Self>, ExecuteError> {
        let case = case_at(run, start).filter(|case| case.has_failed());
        let Some((aim, case)) = plan.test_rules.aim.as_ref().zip(case) else { return Ok(None) };
        if calls_of(case, run).is_empty() {
            return Ok(None);
        }
        let usual =
            baselines.run(without_fault(&observing(plan, case.execution.index + 1), &[]), runs)?;
        let usual = case_at(&usual, start).map(|case| calls_of(case, &usual)).unwrap_or_default();
        Ok(Some(Self::new(start, aim, case, run, &usual, right_data)))
    }

    fn new(
        start: Duration,
        aim: &Aim,
        case: &'a CaseRun,
        run: &'a Account,
        usual: &[&Exchange],
        right_data: Option<&DataCheck>,
    ) -> Self {
        let calls = calls_of(case, run);
        let is_same = |one: &Exchange, other: &Exchange| one.request.name == other.request.name;
        let has_failed = |(index, call): &(usize, &&Exchange)| {
            let is_expected = usual.get(*index).is_some_and(|it| it.call_end == call.call_end);
            call.call_end != Some(CallEnd::Returned) && end(call) >= start && !is_expected
        };
        let failed = Vec::from_iter(calls.iter().enumerate().filter(has_failed).map(|it| *it.1));
        let count = |all: &[&Exchange], call| all.iter().filter(|it| is_same(it, call)).count();

        let has_lost_request = |call: &Exchange| {
            let mut sent =
                run.exchanges.iter().filter(|it| (call.request.at..start).contains(&it.request.at));
            sent.any(|it| it.arrived_at.is_none() && it.request.dest != call.request.src)
        };
        let other_error = match failed.first() {
            Some(call @ Exchange { call_end: Some(CallEnd::Failed(error)), .. })
                if has_lost_request(call) =>
            {
                Some(error.as_str())
            }
            _ => None,
        };
        let mut interrupted =
            failed.iter().filter(|it| it.call_end == Some(CallEnd::LostConnection));
        // A short wait can't hide the write of a call.
        let is_whole =
            |it: &DataCheck| it.is_read && it.gaps.iter().all(|it| *it == Gap::ShortWait);
        Self {
            case,
            is_background: aim.is_background,
            has_right_data: right_data.is_some_and(is_whole),
            interrupted_at: interrupted.next().map(|call| end(call)),
            failed_at: failed.first().map(|call| end(call)),
            other_error,
            is_retried: failed.iter().any(|call| count(&calls, call) > count(usual, call)),
        }
    }

    /// Whether a failure gets a row even if it would otherwise count as an interruption.
    pub(super) fn lists(&self, failure: &CaseFailure) -> bool {
        self.rule(failure).is_some_and(|ruling| ruling.reason == Reason::OtherError)
    }

    /// The ruling on a failure. The `experiment` only runs if the calls and the data leave it open.
    pub(super) fn rule_or(
        &self,
        failure: &CaseFailure,
        experiment: impl FnOnce() -> Result<Ruling, ExecuteError>,
    ) -> Result<Ruling, ExecuteError> {
        if let Some(ruling) = self.rule(failure) {
            return Ok(ruling);
        }
        let ruling = experiment()?;
        if ruling.reason == Reason::Continued && self.has_reported(failure) {
            return Ok(Ruling::new(failure.id, Reason::FailedRequest));
        }
        Ok(ruling)
    }

    fn rule(&self, failure: &CaseFailure) -> Option<Ruling> {
        if !self.case.failures.contains(failure) || failure.hangs || failure.traffic.is_refused {
            return None;
        }
        let has_failed = self.failed_at.is_some_and(|at| at <= failure.at);
        if let Some(error) = self.other_error.filter(|_| has_failed) {
            let cause = Some(Cause::Error(signature(error)));
            return Some(Ruling { cause, ..Ruling::new(failure.id, Reason::OtherError) });
        }

        let may_be_lost_work = self.is_background && !has_failed;
        (self.has_right_data && !may_be_lost_work && !self.is_retried)
            .then(|| Ruling::new(failure.id, Reason::RightData))
    }

    /// Whether a call had told the test of the fault before this failure.
    fn has_reported(&self, failure: &CaseFailure) -> bool {
        self.case.failures.contains(failure)
            && self.interrupted_at.is_some_and(|at| at <= failure.at)
    }
}

fn calls_of<'a>(case: &CaseRun, run: &'a Account) -> Vec<&'a Exchange> {
    let is_own = |it: &&Exchange| case.period.start <= end(it) && it.request.at < case.period.end;
    run.exchanges.iter().filter(|it| it.request.is_call()).filter(is_own).collect()
}

fn end(call: &Exchange) -> Duration {
    call.reply.map_or(Duration::MAX, |reply| reply.sent_at)
}

#[cfg(test)]
mod tests {
    use glomers_run::requests::samples::{call, request};
    use glomers_run::test_host::samples::failed_case;

    use super::*;

    const FAULT: Duration = Duration::from_millis(1_500);

    /// A call whose one request has met the fault, and the failure of its case after it.
    struct Scenario {
        end: CallEnd,
        has_arrived: bool,
        is_repeated: bool,
        is_background: bool,
        data: Option<DataCheck>,
    }

    impl Scenario {
        fn ending(end: CallEnd) -> Self {
            let data = Some(DataCheck { is_read: true, ..DataCheck::default() });
            Self { end, has_arrived: true, is_repeated: false, is_background: false, data }
        }

        fn reason(self) -> Option<Reason> {
            let usual = call("pay()", 0..2);
            let mut sent = request("INCR", 1);
            sent.arrived_at.take_if(|_| !self.has_arrived);
            let mut exchanges = vec![Exchange { call_end: Some(self.end), ..usual.clone() }, sent];
            exchanges.extend(self.is_repeated.then(|| call("pay()", 3..4)));

            let run = Account { exchanges, ..Account::default() };
            let case = failed_case("a", Duration::ZERO..Duration::from_secs(5));
            let aim = Aim { is_background: self.is_background, ..Aim::default() };
            let calls = Calls::new(FAULT, &aim, &case, &run, &[&usual], self.data.as_ref());
            calls.rule(&case.failures[0]).map(|ruling| ruling.reason)
        }
    }

    #[test]
    fn an_assertion_is_folded_only_if_the_data_is_known_to_be_right() {
        let lost = || Scenario::ending(CallEnd::LostConnection);
        assert_eq!(lost().reason(), Some(Reason::RightData));
        assert_eq!(Scenario::ending(CallEnd::Returned).reason(), Some(Reason::RightData));

        let in_part = DataCheck { is_read: true, ..DataCheck::omitted(Gap::Unseen) };
        assert_eq!(Scenario { data: Some(in_part), ..lost() }.reason(), None);
        assert_eq!(Scenario { data: None, ..lost() }.reason(), None);
        assert_eq!(Scenario { is_repeated: true, ..lost() }.reason(), None);
    }

    #[test]
    fn background_work_may_be_lost_unless_a_call_has_failed() {
        let reason = |end| Scenario { is_background: true, ..Scenario::ending(end) }.reason();
        assert_eq!(reason(CallEnd::Returned), None);
        assert_eq!(reason(CallEnd::LostConnection), Some(Reason::RightData));
    }

    #[test]
    fn another_error_is_listed_only_after_a_lost_request() {
        let conflict = || Scenario::ending(CallEnd::Failed("exists".to_owned()));
        assert_eq!(
            Scenario { has_arrived: false, ..conflict() }.reason(),
            Some(Reason::OtherError)
        );
        assert_eq!(conflict().reason(), Some(Reason::RightData));
    }
}
