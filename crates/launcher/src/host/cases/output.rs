//! Reads the cases in a test's output, in whichever format it has.
//!
//! A built-in runner may execute several programs, such as the packages of a Go module. It prints a
//! line before and after each of these *suites*, whose name then becomes the group of its cases.

use std::collections::VecDeque;
use std::mem;
use std::ops::Range;

use super::go::Go;
use super::libtest::Libtest;
use super::reports::Reports;
use super::tap::Tap;
use super::text;
use crate::{CaseReport, CaseStatus};

/// The suite's name follows the first, and its exit status the second.
const SUITE_BEGIN: &str = "=== SUITE BEGIN ";
const SUITE_END: &str = "=== SUITE END ";
/// Precedes the name of a case that the key `tests` selects in the current suite.
const SUITE_EXPECTS: &str = "=== SUITE EXPECTS ";
/// Go prints this before the name of a skipped test, which is not among the reports.
const GO_SKIP: &str = "--- SKIP: ";
/// How many of its last lines are the message of a suite that fails outside its cases.
const QUOTED_LINES: usize = 5;

#[derive(Default)]
pub(super) struct Output {
    formats: Formats,
    suite: Option<Suite>,
    /// The cases of the suites that have ended.
    reports: Reports,
}

#[derive(Default)]
struct Formats {
    tap: Tap,
    go: Go,
    libtest: Libtest,
}

struct Suite {
    name: String,
    start_us: u64,
    last_lines: VecDeque<String>,
    /// The cases that it must have, without those that it has skipped.
    expected: Vec<String>,
}

impl Output {
    /// `arrival_us` lasts from the line's first byte to its last.
    pub(super) fn read(&mut self, line: &str, arrival_us: Range<u64>) {
        let now_us = arrival_us.end;
        if let Some(name) = line.strip_prefix(SUITE_BEGIN) {
            self.end_suite(None, now_us);
            let name = name.to_owned();
            let last_lines = VecDeque::new();
            self.suite = Some(Suite { name, start_us: now_us, last_lines, expected: Vec::new() });
            return;
        }
        if let Some(status) = line.strip_prefix(SUITE_END) {
            return self.end_suite(Some(status).filter(|status| *status != "0"), now_us);
        }

        if let Some(Suite { expected, .. }) = &mut self.suite {
            if let Some(name) = line.strip_prefix(SUITE_EXPECTS) {
                return expected.push(name.to_owned());
            }
            let skipped =
                line.trim_start().strip_prefix(GO_SKIP).and_then(|it| it.split(' ').next());
            expected.retain(|name| !skipped.is_some_and(|skipped| are_related(name, skipped)));
        }

        self.formats.tap.read(line, now_us);
        self.formats.go.read(line, now_us);
        self.formats.libtest.read(line, arrival_us);
        if let Some(Suite { last_lines, .. }) = self.suite.as_mut().filter(|_| !line.is_empty()) {
            if last_lines.len() == QUOTED_LINES {
                last_lines.pop_front();
            }
            last_lines.push_back(line.to_owned());
        }
    }

    pub(super) fn finish(mut self, now_us: u64) -> Reports {
        self.end_suite(None, now_us);
        self.reports
    }

    /// A failed case of another suite must not explain the status with which this one has failed.
    fn end_suite(&mut self, error_status: Option<&str>, now_us: u64) {
        let mut reports = mem::take(&mut self.formats).finish(now_us);
        if let Some(Suite { name, start_us, last_lines, expected }) = self.suite.take() {
            // After a failure, a case may be missing only because it was not reached.
            if error_status.is_none() {
                add_missing_cases(&mut reports, expected, now_us);
            }
            reports.qualify(&name);
            add_go_folder(&mut reports, &name);
            let is_explained = reports.cases.iter().any(|case| case.status != CaseStatus::Passed);
            if let Some(status) = error_status.filter(|_| !is_explained) {
                let outcome = format!("exited with status {status}:");
                let lines =
                    Vec::from_iter([&outcome].into_iter().chain(&last_lines).map(String::as_str));
                let last_end_us = reports.cases.iter().map(|case| case.span_us.end).max();
                reports.push(CaseReport {
                    name,
                    status: CaseStatus::Failed,
                    messages: vec![text::message(&lines, &lines)],
                    span_us: last_end_us.unwrap_or(start_us)..now_us,
                });
            }
        }
        self.reports.append(reports);
    }
}

/// A name that selects nothing becomes a failed case.
fn add_missing_cases(reports: &mut Reports, expected: Vec<String>, now_us: u64) {
    const MESSAGE: &[&str] = &["`tests` has this name, but no such case has run"];
    for name in expected {
        if !reports.cases.iter().any(|case| is_within(&case.name, &name)) {
            reports.push(CaseReport {
                name,
                status: CaseStatus::Failed,
                messages: vec![text::message(MESSAGE, MESSAGE)],
                span_us: now_us..now_us,
            });
        }
    }
}

fn are_related(one: &str, other: &str) -> bool {
    is_within(one, other) || is_within(other, one)
}

/// Whether a case is the given test, or one of its subtests in Go.
fn is_within(case: &str, test: &str) -> bool {
    case.strip_prefix(test).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Go prints the names of its files without their folder, after which their suite is named. A name
/// without a slash may instead be that of the module, whose folder is unknown.
fn add_go_folder(reports: &mut Reports, suite: &str) {
    let messages = reports.cases.iter_mut().flat_map(|case| &mut case.messages);
    for frame in messages.flat_map(|message| &mut message.frames) {
        if suite.contains('/') && frame.file.ends_with("_test.go") && !frame.file.contains('/') {
            frame.file = format!("{suite}/{}", frame.file);
        }
    }
}

impl Formats {
    fn finish(self, now_us: u64) -> Reports {
        let mut reports = self.go.finish(now_us);
        reports.append(self.libtest.finish(now_us));
        if self.tap.is_declared() || self.tap.has_first_result() && reports.cases.is_empty() {
            reports.append(self.tap.finish(now_us));
        }
        reports
    }
}
