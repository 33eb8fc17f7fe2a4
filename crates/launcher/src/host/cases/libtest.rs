//! Reads the output of Rust's own test harness, line by line.
//!
//! With one thread, it prints `test NAME ... ` before a case and the result after it. With several,
//! it prints the whole line at the end. The messages follow after the last case.

use std::collections::BTreeMap;
use std::ops::Range;

use glomers_world::printed_frames;

use super::reports::Reports;
use super::text::{self, Block};
use crate::{CaseReport, CaseStatus, Message};

#[derive(Default)]
pub(super) struct Libtest {
    /// The program that is running. `cargo test` runs several.
    program: Option<Program>,
    reports: Reports,
}

#[derive(Default)]
struct Program {
    start_us: u64,
    cases: Vec<Case>,
    /// Whether a case was announced before its result.
    is_sequential: bool,
    /// What each case has printed, and the one that the next lines belong to.
    outputs: BTreeMap<String, Block>,
    current: Option<String>,
}

struct Case {
    name: String,
    status: CaseStatus,
    span_us: Range<u64>,
}

impl Libtest {
    /// `arrival_us` lasts from the line's first byte to its last.
    pub(super) fn read(&mut self, line: &str, arrival_us: Range<u64>) {
        if is_opening(line) {
            self.end_program(arrival_us.start, false);
            self.program = Some(Program { start_us: arrival_us.end, ..Program::default() });
        } else if line.starts_with("test result: ") {
            self.end_program(arrival_us.end, true);
        } else if let Some(program) = &mut self.program {
            program.read(line, arrival_us);
        }
    }

    pub(super) fn finish(mut self, now_us: u64) -> Reports {
        self.end_program(now_us, false);
        self.reports
    }

    fn end_program(&mut self, now_us: u64, has_summary: bool) {
        let Some(mut program) = self.program.take().filter(|it| !it.cases.is_empty()) else {
            return;
        };
        if !has_summary {
            self.reports.mark_truncated("ended before its line `test result`");
        }

        for Case { name, status, mut span_us } in program.cases {
            let output = program.outputs.remove(&name).unwrap_or_default();
            let messages = match status {
                CaseStatus::Passed => Vec::new(),
                CaseStatus::Unfinished => {
                    span_us.end = now_us;
                    vec![text::unfinished()]
                }
                CaseStatus::Failed | CaseStatus::Retried => vec![output.into_message(message)],
            };
            if !program.is_sequential {
                span_us.start = program.start_us;
            }
            self.reports.push(CaseReport { name, status, messages, span_us });
        }
    }
}

impl Program {
    fn read(&mut self, line: &str, arrival_us: Range<u64>) {
        let title = line.strip_prefix("---- ").and_then(|rest| rest.strip_suffix(" stdout ----"));
        if let Some(name) = title {
            self.current = Some(name.to_owned());
        } else if matches!(line, "failures:" | "successes:") {
            self.current = None;
        } else if let Some((name, rest)) = announcement(line).filter(|_| self.current.is_none()) {
            let name = name.to_owned();
            let span_us = arrival_us.clone();
            self.current = Some(name.clone());
            self.cases.push(Case { name, status: CaseStatus::Unfinished, span_us });
            self.read(rest, arrival_us.clone());
            self.is_sequential |= self.is_in_case() || !arrival_us.is_empty();
        } else if !self.end_case(line, arrival_us.end)
            && let Some(name) = &self.current
        {
            self.outputs.entry(name.clone()).or_default().push(line);
        }
    }

    fn is_in_case(&self) -> bool {
        self.cases.last().is_some_and(|case| case.status == CaseStatus::Unfinished)
    }

    /// Returns whether the line is the result of the running case.
    fn end_case(&mut self, line: &str, now_us: u64) -> bool {
        if !self.is_in_case() {
            return false;
        }
        // A duration or a reason may follow the result.
        let status = match line.split([',', '<', '(']).next().unwrap_or_default().trim() {
            "ok" => Some(CaseStatus::Passed),
            "FAILED" => Some(CaseStatus::Failed),
            "ignored" => None,
            _ => return false,
        };

        let case = self.cases.pop().expect("it is running");
        let span_us = case.span_us.start..now_us;
        self.cases.extend(status.map(|status| Case { status, span_us, ..case }));
        self.current = None;
        true
    }
}

/// `running 2 tests`.
fn is_opening(line: &str) -> bool {
    let count = line.strip_prefix("running ").and_then(|rest| rest.split_once(' '));
    count.is_some_and(|(count, rest)| {
        count.parse::<u64>().is_ok() && matches!(rest, "test" | "tests")
    })
}

/// The name in `test NAME ... `, and the rest of the line.
fn announcement(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.strip_prefix("test ")?.split_once(" ...")?;
    Some((name.trim_end_matches(" - should panic"), rest.trim_start()))
}

/// The last panic or error in the output of a case. The line that announces a panic has the ID of
/// its thread, which varies, so only its position is kept.
fn message(lines: &[&str]) -> Message {
    let is_panic = |line: &str| line.starts_with("thread '") && line.contains(" panicked at ");
    let start = lines.iter().rposition(|line| is_panic(line) || line.starts_with("Error: "));
    let panic = start.filter(|start| is_panic(lines[*start]));
    let frames = panic.map(|start| printed_frames(&lines[start..])).unwrap_or_default();

    let lines = lines[start.unwrap_or(0)..].iter().copied();
    let lines =
        lines.take_while(|line| *line != "stack backtrace:" && !line.starts_with("note: run with"));
    let lines = Vec::from_iter(lines.map(|line| match line.split_once(" panicked at ") {
        Some((_, position)) if is_panic(line) => position,
        _ => line,
    }));
    Message { frames, ..text::message(&lines, &lines) }
}
