//! Joins the runner's report on an execution with its traffic. No failure is left out.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use glomers_check::{Operation, OperationKind};
use glomers_launcher::{CaseReport, CaseStatus, Message, SuiteEnd, SuiteReport};
use glomers_node::Time;
use glomers_text::similarity::pattern;
use glomers_text::stable_hash;
use glomers_workloads::test_program::case_name;
use glomers_workloads::test_program::completion::{is_retried, whole};

use super::assertion::Assertion;
use super::hold::Holds;
use super::record::{CaseFailure, CaseRun, Execution, FailureId};
use super::spans::{likely_boundaries_us, shared_spans};
use super::traffic::{ExecutionTraffic, PERSISTENT, TEARDOWN};
use crate::requests::MIN_WAIT;

/// A whole test that times out this long after the faults was not merely slowed by them.
const SLOWED_TEST: Duration = Duration::from_secs(30);

/// How far a likely boundary may be from the true one. A round trip takes twice as long by default.
const MAX_ERROR_US: u64 = 1_900;

/// An execution that has just ended.
pub(super) struct EndedExecution<'a> {
    pub(super) execution: Execution,
    pub(super) completion: &'a Operation,
    pub(super) report: &'a SuiteReport,
    /// When the launcher sent it. The client may notice it a little later.
    pub(super) reported_at: Time,
    pub(super) traffic: ExecutionTraffic<'a>,
    pub(super) holds: &'a Holds,
    /// That of the cluster file.
    pub(super) directory: &'a Path,
    pub(super) now: Time,
    /// Whether an earlier execution has failed.
    pub(super) follows_failure: bool,
    /// Whether more of its processes have crashed than without faults.
    pub(super) has_crashed: bool,
    /// Whether the watchdog has ended it.
    pub(super) is_cut_short: bool,
}

impl EndedExecution<'_> {
    pub(super) fn cases(&self) -> Vec<CaseRun> {
        let reports = &self.report.cases;
        let boundaries = likely_boundaries_us(reports).map(|all| self.likely_times(&all));
        let named = reports.iter().zip(shared_spans(reports)).enumerate();
        let named = named.map(|(index, (report, is_shared))| {
            let Range { start, end } = report.span_us;
            let certain = || self.case(report, self.time(start)..self.time(end), is_shared);
            let Some(boundaries) = &boundaries else { return certain() };
            let (start, end) = (boundaries[index], boundaries[index + 1]);
            let origin = self.traffic.origin;
            CaseRun { likely_period: Some(start.since(origin)..end.since(origin)), ..certain() }
        });
        let mut cases: Vec<CaseRun> = named.chain(self.remainder()).collect();
        self.mark_silent_waits(&mut cases);
        let mut counts = BTreeMap::new();
        for case in &mut cases {
            let count = counts.entry(case.name.clone()).or_default();
            case.occurrence = std::mem::replace(count, *count + 1);
        }
        for (position, failure) in cases.iter_mut().flat_map(|it| &mut it.failures).enumerate() {
            failure.id.position = position;
        }
        if let Some(last) = cases.iter_mut().flat_map(|it| &mut it.failures).max_by_key(|it| it.at)
        {
            last.is_crash = self.has_crashed;
        }
        cases
    }

    /// Most runners end a case that hangs, and report an ordinary failure. The failed request of an
    /// earlier case does not explain why this one waited after the faults, and sent nothing.
    fn mark_silent_waits(&self, cases: &mut [CaseRun]) {
        let (mut previous_end, origin) = (None, self.traffic.origin);
        for case in cases.iter_mut().filter(|case| !case.is_shared) {
            let Some(start) = previous_end.replace(case.period.end) else { continue };
            let calm_since = self.traffic.calm_since.map(|at| at.since(origin).max(start));
            for failure in &mut case.failures {
                let has_waited = calm_since.is_some_and(|at| at + TEARDOWN <= failure.at);
                let is_silent =
                    !self.traffic.contact.is_active(origin + start, origin + failure.at);
                if has_waited && is_silent {
                    (failure.is_unfinished, failure.hangs) = (true, true);
                }
            }
        }
    }

    /// The execution as a case of its own, unless the reported cases account for how it ended.
    fn remainder(&self) -> Option<CaseRun> {
        let SuiteReport { cases, end, .. } = self.report;
        let has = |status| cases.iter().any(|case| case.status == status);
        let is_timeout = self.completion.kind == OperationKind::Info;
        let mut start = self.traffic.start;
        let has_passed = self.completion.is_ok() && !self.has_lost_plan();
        if has(CaseStatus::Unfinished) || has_passed && !cases.is_empty() {
            return None;
        } else if has(CaseStatus::Failed) {
            let last = cases.iter().max_by_key(|case| case.span_us.end)?;
            start = self.time(last.span_us.end);
            // A runner may be told to stop at its first failure.
            let has_bailed = last.status == CaseStatus::Failed
                && self.now < start + MIN_WAIT
                && self.traffic.contact.answers.last() <= Some(&start);
            let is_accounted_for = match end {
                SuiteEnd::Complete => true,
                SuiteEnd::Unplanned => has_bailed || !self.has_lost_plan(),
                SuiteEnd::Truncated => has_bailed,
                SuiteEnd::Killed | SuiteEnd::TimedOut => false,
            };
            if is_accounted_for && !self.has_crashed {
                return None;
            }
        }
        let whole = whole(self.completion);
        let (name, mut text) = (whole.case.to_owned(), whole.message.to_owned());
        if self.completion.is_ok() && !has_passed {
            text += "exited with status 0 before it printed its TAP plan";
        }
        let status = match has_passed {
            true => CaseStatus::Passed,
            false if is_timeout => CaseStatus::Unfinished,
            false => CaseStatus::Failed,
        };
        let messages = vec![Message { summary: text.clone(), text, ..Message::default() }];
        let report = CaseReport { name, status, messages, ..CaseReport::default() };
        Some(self.case(&report, start..self.now, false))
    }

    /// Whether the plan that a sweep has seen the test print is missing.
    fn has_lost_plan(&self) -> bool {
        let rules = self.traffic.rules;
        self.report.end == SuiteEnd::Unplanned && rules.is_lenient && !rules.habits.is_unplanned
    }

    fn case(&self, report: &CaseReport, period: Range<Time>, is_shared: bool) -> CaseRun {
        let (origin, messages) = (self.traffic.origin, self.failure_messages(report, period.end));
        let failures = messages.iter().enumerate().map(|(index, message)| {
            let is_last = index + 1 == messages.len();
            let at = message.at_us.map_or(period.end, |us| self.time(us));
            // The messages of a subtest include those of its parent.
            let start = if at < period.start { self.traffic.start } else { period.start };
            let is_unfinished = is_last && report.status == CaseStatus::Unfinished;
            let text = if message.text.is_empty() { &message.summary } else { &message.text };
            CaseFailure {
                id: FailureId { operation: self.completion.index, position: 0 },
                case: report.name.clone(),
                summary: message.summary.clone(),
                assertion: Assertion::new(text, self.directory),
                is_final: self.execution.is_final,
                text: message.text.clone(),
                at: at.since(origin),
                traffic: self.traffic.of_case(&report.name, start..at, !is_unfinished),
                is_located: !(is_shared || self.traffic.is_concurrent)
                    && (is_last || message.at_us.is_some()),
                is_disturbed: self.is_disturbed(at),
                follows_fault: self.traffic.faulted_at.is_some_and(|fault| fault <= at),
                follows_failure: self.follows_failure,
                is_retried: is_retried(self.completion)
                    || self.execution.is_final && report.status == CaseStatus::Retried,
                is_unfinished,
                hangs: is_unfinished && self.is_long_after_faults(report),
                is_crash: false,
                is_cut_short: is_unfinished && self.is_cut_short,
            }
        });
        let log = report.messages.iter().filter(|_| report.status == CaseStatus::Passed);
        CaseRun {
            name: report.name.clone(),
            occurrence: 0,
            execution: self.execution,
            completion: self.completion.index,
            period: period.start.since(origin)..period.end.since(origin),
            is_shared,
            likely_period: (!is_shared)
                .then(|| period.start.since(origin)..period.end.since(origin)),
            traffic: self.traffic.of_case(&report.name, period.clone(), !messages.is_empty()),
            log_entries: log.filter_map(log_hash).collect(),
            failures: failures.collect(),
        }
    }

    /// The messages of an attempt that has ended at this time, without those that are known to be
    /// mere log entries. Only a sweep can tell those from errors, so a single run takes the last.
    fn failure_messages<'a>(&self, report: &'a CaseReport, end: Time) -> Vec<&'a Message> {
        let rules = self.traffic.rules;
        let is_in_sweep = rules.is_lenient;
        // A rerun is meant for a flaky case, but it would also hide the one fault of a seed.
        let is_tolerated = !(is_in_sweep && self.is_disturbed(end));
        if report.status == CaseStatus::Passed
            || report.status == CaseStatus::Retried && is_tolerated
        {
            return Vec::new();
        }
        let is_log_entry = |message: &Message| {
            log_hash(message).is_some_and(|hash| {
                !is_in_sweep
                    || rules.habits.expected.contains(&hash)
                    || message.at_us.is_some_and(|us| !self.is_disturbed(self.time(us)))
            })
        };
        let mut messages = Vec::from_iter(report.messages.iter().filter(|it| !is_log_entry(it)));
        if messages.is_empty() {
            messages.extend(report.messages.last());
        }
        messages
    }

    fn is_disturbed(&self, time: Time) -> bool {
        self.traffic.disturbed_at.is_some_and(|at| at <= time)
    }

    fn is_long_after_faults(&self, report: &CaseReport) -> bool {
        let wait = if case_name::is_named(&report.name) { PERSISTENT } else { SLOWED_TEST };
        self.traffic.calm_since.is_some_and(|at| at + wait <= self.now)
            && !self.traffic.rules.has_outage
    }

    /// Converts a series of estimates. Most cases end at a reply or an error, so each moves to the
    /// nearest one, and takes the later ones along. Otherwise their errors would add up.
    fn likely_times(&self, estimates_us: &[u64]) -> Vec<Time> {
        let (contact, holds, mut drift_us) = (self.traffic.contact, self.holds, 0);
        let in_report_us = |time| {
            let before_end = holds.own_time(self.reported_at).saturating_sub(holds.own_time(time));
            self.report.elapsed_us.saturating_sub(before_end.as_micros() as u64)
        };
        let outcomes = Vec::from_iter(contact.outcomes().map(|at| (in_report_us(at), at)));
        let convert = |&estimate_us: &u64| {
            let us = estimate_us.saturating_add_signed(drift_us);
            let near = outcomes.iter().filter(|(at_us, _)| at_us.abs_diff(us) <= MAX_ERROR_US);
            let nearest = near.min_by_key(|(at_us, _)| at_us.abs_diff(us));
            let Some(&(at_us, at)) = nearest else { return self.time(us) };
            drift_us = at_us.cast_signed() - estimate_us.cast_signed();
            // An error that arrives during a hold is noticed only afterward.
            holds.resumed(contact.nearest_event(at))
        };
        estimates_us.iter().map(convert).collect()
    }

    /// Converts a time of the report. The launcher may have started the execution late, but has
    /// reported its end at once. Rounding never makes the result late, so a failure does not follow
    /// a call of the same instant.
    fn time(&self, us: u64) -> Time {
        let before_end_us = self.report.elapsed_us.saturating_sub(us);
        let before_end = Duration::from_micros(before_end_us + u64::from(before_end_us > 0));
        self.traffic.contact.nearest_event(self.holds.before(self.reported_at, before_end))
    }
}

/// What identifies an entry of a log in other runs. The entries of a helper all have its caller's
/// position, so the first word counts too.
fn log_hash(message: &Message) -> Option<u32> {
    let position = message.logged_from.as_deref()?;
    let words = pattern(message.summary.strip_prefix(position).unwrap_or(&message.summary));
    Some(stable_hash(&format!("{position} {}", words.split(' ').next().unwrap_or_default())))
}
