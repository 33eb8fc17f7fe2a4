//! A Go test with its subtests, and which of them count as cases.

use super::entries::Entries;
use crate::host::cases::reports::Reports;
use crate::host::cases::text::{self, Block};
use crate::{CaseReport, CaseStatus, Message};

/// Go rounds durations to this.
const RESOLUTION_US: u64 = 10_000;

/// A top-level test and its subtests, in the order in which they started.
pub(super) struct Test(Vec<Case>);

/// A test or a subtest.
#[derive(Default)]
pub(super) struct Case {
    name: String,
    state: State,
    /// When its start was reported, which takes `-test.v`.
    pub(super) started_us: Option<u64>,
    /// When it continued after `t.Parallel`.
    resumed_us: Option<u64>,
    ended_us: Option<u64>,
    /// The indentation of its result.
    pub(super) indentation: usize,
    has_subtests: bool,
    entries: Entries,
    /// What follows its failure besides entries, such as the output of an example.
    trailer: Block,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum State {
    #[default]
    Running,
    Paused,
    /// The next subtest has started, but Go prints no result until the parent ends.
    Returned,
    Passed,
    Failed,
    Skipped,
}

impl Test {
    pub(super) fn new(case: Case) -> Self {
        Self(vec![case])
    }

    /// Whether this name is its own, or that of a subtest.
    pub(super) fn includes(&self, name: &str) -> bool {
        self.0[0].name.split('/').next() == name.split('/').next()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.0[0].has_ended()
    }

    pub(super) fn case(&mut self, name: &str) -> Option<&mut Case> {
        self.0.iter_mut().rfind(|case| case.name == name)
    }

    pub(super) fn add(&mut self, subtest: Case) {
        let parent = self.0.iter().rposition(|case| is_subtest(&subtest.name, &case.name));
        if let Some((parent, later)) = parent.and_then(|index| self.0[index..].split_first_mut()) {
            parent.has_subtests = true;
            for case in later.iter_mut().filter(|case| case.state == State::Running) {
                if case.started_us.is_some() && is_subtest(&case.name, &parent.name) {
                    case.state = State::Returned;
                }
            }
        }
        self.0.push(subtest);
    }

    /// Adds the message of a timeout to the innermost cases that are still running.
    pub(super) fn time_out(&mut self, message: &str, now_us: u64) {
        let mut running: Vec<&str> = Vec::new();
        for case in self.0.iter_mut().rev().filter(|case| case.state == State::Running) {
            if !running.iter().any(|name| is_subtest(name, &case.name)) {
                case.begin_entry(message, now_us);
            }
            running.push(&case.name);
        }
    }

    /// A parent counts as a case only if no subtest explains its status. Otherwise that subtest
    /// gets the parent's entries before its own, because they may be errors as well as logs.
    pub(super) fn report(self, now_us: u64, reports: &mut Reports) {
        // The last one first, so that subtests precede their parents.
        let mut cases: Vec<CaseReport> = Vec::new();
        for case in self.0.into_iter().rev() {
            if !case.has_ended() {
                reports.mark_truncated(format!("printed no result for {}", case.name));
            }
            let Some(status) = case.status() else { continue };
            let explains =
                |it: &&mut CaseReport| it.status == status && is_subtest(&it.name, &case.name);
            if !case.has_subtests {
                cases.push(case.into_report(status, now_us));
            } else if let Some(subtest) = cases.iter_mut().find(explains) {
                subtest.messages.splice(..0, case.entries.into_messages());
            } else if status != CaseStatus::Passed {
                cases.push(case.into_report(status, now_us));
            }
        }
        cases.into_iter().rev().for_each(|case| reports.push(case));
    }
}

impl Case {
    pub(super) fn new(name: &str, started_us: Option<u64>) -> Self {
        Self { name: name.to_owned(), started_us, ..Self::default() }
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(self.state, State::Passed | State::Failed | State::Skipped)
    }

    pub(super) fn change(&mut self, state: State, duration_us: Option<u64>, now_us: u64) {
        self.entries.end();
        self.state = state;
        if state == State::Running {
            self.resumed_us = Some(now_us);
        } else if self.has_ended() {
            // A subtest's result waits for its parent's. A duration excludes parallel subtests.
            let timed = self.resumed_us.or(self.started_us).zip(duration_us);
            let latest_us = timed.filter(|_| !self.has_subtests).map(|(since_us, duration_us)| {
                (since_us + RESOLUTION_US).saturating_add(duration_us)
            });
            self.ended_us = Some(latest_us.unwrap_or(now_us).min(now_us));
            // Nothing shows whether a buffer has delayed such a start.
            self.started_us.take_if(|started_us| *started_us == now_us && duration_us.is_none());
        }
    }

    pub(super) fn begin_entry(&mut self, line: &str, now_us: u64) {
        self.entries.begin(line, (!self.has_ended()).then_some(now_us));
    }

    /// Reads a line that begins no entry.
    pub(super) fn read(&mut self, line: &str) {
        if !self.entries.extend(line) {
            self.entries.read_other(line);
            if self.state == State::Failed {
                self.trailer.push(line);
            }
        }
    }

    /// `None` if it is skipped, or if it was neither running nor has logged anything.
    fn status(&self) -> Option<CaseStatus> {
        match self.state {
            State::Passed => Some(CaseStatus::Passed),
            State::Failed => Some(CaseStatus::Failed),
            State::Skipped => None,
            State::Paused | State::Returned if self.entries.is_empty() => None,
            State::Running | State::Paused | State::Returned => Some(CaseStatus::Unfinished),
        }
    }

    fn into_report(self, status: CaseStatus, now_us: u64) -> CaseReport {
        let mut messages = self.entries.into_messages();
        if status == CaseStatus::Unfinished {
            messages.push(text::unfinished());
        } else if status == CaseStatus::Failed && messages.is_empty() {
            messages.push(self.trailer.into_message(trailer_message));
        }
        let span_us = self.started_us.unwrap_or(0)..self.ended_us.unwrap_or(now_us);
        CaseReport { name: self.name, status, messages, span_us }
    }
}

fn is_subtest(name: &str, parent: &str) -> bool {
    name.strip_prefix(parent).is_some_and(|rest| rest.starts_with('/'))
}

/// The lines before the result of the package.
fn trailer_message(lines: &[&str]) -> Message {
    let end = lines.iter().position(|line| line.starts_with("FAIL"));
    text::message(&lines[..end.unwrap_or(lines.len())], &[])
}
