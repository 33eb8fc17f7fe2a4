//! Reads the output of Go's tests, line by line: with `-test.v`, without it, or from `test2json`.
//!
//! Go prints `t.Log` and `t.Error` alike. So in a failed case, every entry after the fault counts
//! as an error, except entries that passing cases also print.
//!
//! - `entries`: what a case has logged;
//! - `test`: a test with its subtests, and which of them count as cases.

mod entries;
mod test;

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use self::test::{Case, State, Test};
use super::GROUP_SEPARATOR;
use super::reports::Reports;
use super::text::{self, indentation};

/// Each event with its marker in text, and its action in JSON.
const EVENTS: [(EventKind, &str, Option<&str>); 7] = [
    (EventKind::Start, "=== RUN ", Some("run")),
    (EventKind::Change(State::Paused), "=== PAUSE ", Some("pause")),
    (EventKind::Change(State::Running), "=== CONT ", Some("cont")),
    (EventKind::Change(State::Passed), "--- PASS: ", Some("pass")),
    (EventKind::Change(State::Failed), "--- FAIL: ", Some("fail")),
    (EventKind::Change(State::Skipped), "--- SKIP: ", Some("skip")),
    (EventKind::Output, "=== NAME ", None),
];
const TIMEOUT: &str = "panic: test timed out";
const ENTRY_INDENTATION: &str = "    ";
/// Longer lines in JSON are split.
const MAX_LINE_BYTES: usize = 64 << 10;

/// The cases in the output so far.
#[derive(Default)]
pub(super) struct Go {
    /// JSON interleaves the packages. Text is read as one package without a name.
    packages: BTreeMap<String, Package>,
}

#[derive(Default)]
struct Package {
    /// The tests that later lines can still be about.
    open: Vec<Test>,
    /// The name of the case that the next lines are about.
    current: String,
    /// The first line of a panic, unless the tests have continued after it.
    panic: Option<String>,
    /// The times at which a buffer delivered lines that were printed earlier.
    late_arrivals_us: BTreeSet<u64>,
    /// The incomplete line at the end of the output in JSON.
    line: String,
    reports: Reports,
}

#[derive(Clone, Copy, PartialEq)]
enum EventKind {
    Start,
    Change(State),
    /// The next lines are about this case.
    Output,
}

#[derive(Clone, Copy)]
struct Event<'a> {
    kind: EventKind,
    name: &'a str,
    seconds: Option<f64>,
}

/// A line of `test2json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct JsonEvent {
    action: String,
    #[serde(default)]
    package: String,
    test: Option<String>,
    elapsed: Option<f64>,
    output: Option<String>,
}

impl Go {
    pub(super) fn read(&mut self, line: &str, now_us: u64) {
        let json = line.starts_with('{').then(|| serde_json::from_str::<JsonEvent>(line).ok());
        match json.flatten() {
            Some(event) => self.package(&event.package).read_json(event, now_us),
            None => self.package("").read_text(line, now_us),
        }
    }

    fn package(&mut self, name: &str) -> &mut Package {
        self.packages.entry(name.to_owned()).or_default()
    }

    pub(super) fn finish(self, now_us: u64) -> Reports {
        let packages = self.packages.into_iter().map(|(name, it)| (name, it.finish(now_us)));
        let packages = Vec::from_iter(packages);
        let mut owners = BTreeMap::<_, BTreeSet<_>>::new();
        for (index, (_, own)) in packages.iter().enumerate() {
            for case in &own.cases {
                owners.entry(case.name.clone()).or_default().insert(index);
            }
        }

        // A name that several packages have gets its package as its group.
        let mut reports = Reports::default();
        for (package, mut own) in packages {
            for case in own.cases.iter_mut().filter(|case| owners[&case.name].len() > 1) {
                case.name = [&package, GROUP_SEPARATOR, &case.name].concat();
            }
            reports.append(own);
        }
        reports
    }
}

impl Package {
    fn read_text(&mut self, line: &str, now_us: u64) {
        match self.find_event(line) {
            Some(event) => self.apply(event, indentation(line), now_us),
            None => self.read_output(line, now_us),
        }
    }

    fn read_json(&mut self, event: JsonEvent, now_us: u64) {
        let known = EVENTS.iter().find(|(.., action)| *action == Some(&event.action));
        if let (Some(&(kind, ..)), Some(name)) = (known, &event.test) {
            self.end_line(now_us);
            self.apply(Event { kind, name, seconds: event.elapsed }, 0, now_us);
        } else if let Some(output) = event.output {
            self.current = event.test.unwrap_or_default();
            for part in output.split_inclusive('\n') {
                self.line.push_str(part);
                if part.ends_with('\n') || self.line.len() > MAX_LINE_BYTES {
                    self.end_line(now_us);
                }
            }
        }
    }

    fn end_line(&mut self, now_us: u64) {
        let line = anstream::adapter::strip_str(&std::mem::take(&mut self.line)).to_string();
        self.read_output(line.trim_end_matches('\n'), now_us);
    }

    /// The event at the end of a line. Output without a newline may precede it.
    fn find_event<'a>(&mut self, line: &'a str) -> Option<Event<'a>> {
        let (kind, (before, after)) =
            EVENTS.iter().find_map(|(kind, marker, _)| Some((*kind, line.rsplit_once(marker)?)))?;
        let mut words = after.split_whitespace();
        let name = words.next()?;
        let seconds = words.next().and_then(|word| word.trim_matches(['(', 's', ')']).parse().ok());
        let is_event = if before.trim().is_empty() {
            // An entry may quote the output of other tests. Go indents only that of subtests.
            !before.starts_with(ENTRY_INDENTATION)
                || self.open.is_empty()
                || self.test(name).is_some()
        } else {
            let is_exact =
                kind == EventKind::Start || seconds.is_some() || self.case(name).is_some();
            is_exact && words.next().is_none() && find_entry(before).is_none()
        };
        is_event.then_some(Event { kind, name, seconds })
    }

    fn apply(&mut self, event: Event<'_>, indentation: usize, now_us: u64) {
        let Event { kind, name, seconds } = event;
        if matches!(kind, EventKind::Start | EventKind::Change(State::Passed)) {
            self.end_panic(now_us);
        }
        if !name.contains('/') && kind != EventKind::Output {
            for test in self.open.extract_if(.., |test| test.has_ended()) {
                test.report(now_us, &mut self.reports);
            }
        }
        name.clone_into(&mut self.current);
        match kind {
            EventKind::Start => self.add(name, Some(now_us)),
            EventKind::Change(_) if self.case(name).is_none_or(|case| case.has_ended()) => {
                self.add(name, None);
            }
            _ => {}
        }
        if let (EventKind::Change(state), Some(case)) = (kind, self.case(name)) {
            let duration_us = seconds.map(|seconds| (seconds * 1e6) as u64);
            case.indentation = indentation;
            case.change(state, duration_us, now_us);
            if case.started_us == Some(now_us) && duration_us > Some(0) {
                self.late_arrivals_us.insert(now_us);
            }
        }
    }

    /// Tests continue after a line that only looks like a panic, or in the next package.
    fn end_panic(&mut self, now_us: u64) {
        if self.is_timed_out() {
            self.report_all(now_us);
        }
        self.panic = None;
    }

    fn is_timed_out(&self) -> bool {
        self.panic.as_ref().is_some_and(|line| line.starts_with(TIMEOUT))
    }

    fn read_output(&mut self, line: &str, now_us: u64) {
        let panic = match line.find(TIMEOUT) {
            Some(start) if !line.starts_with(ENTRY_INDENTATION) => Some(&line[start..]),
            _ => ["panic: ", "fatal error: "].iter().any(|it| line.starts_with(it)).then_some(line),
        };
        if let Some(panic) = panic {
            self.panic = Some(panic.to_owned());
            if self.is_timed_out() {
                return;
            }
        }
        // A timeout lists the running tests, which are unknown without `-test.v`.
        let running = line.strip_prefix("\t\t").and_then(|rest| rest.split_once(" ("));
        if let Some((name, _)) = running.filter(|_| self.is_timed_out()) {
            if self.case(name).is_none_or(|case| case.has_ended()) {
                self.add(name, None);
            }
            return;
        }
        let entry = find_entry(line);
        if let Some(entry) = entry {
            self.leave_subtests(indentation(entry));
        }
        let Some(case) = self.case(&self.current.clone()) else { return };
        match panic.or(entry) {
            Some(entry) => case.begin_entry(entry, now_us),
            None => case.read(line),
        }
    }

    /// Without `-test.v`, only its indentation shows that an entry belongs to a parent again.
    fn leave_subtests(&mut self, indentation: usize) {
        while self.case(&self.current.clone()).is_none_or(|case| case.indentation >= indentation)
            && let Some(end) = self.current.rfind('/')
        {
            self.current.truncate(end);
        }
    }

    fn add(&mut self, name: &str, started_us: Option<u64>) {
        let case = Case::new(name, started_us);
        match self.test(name).filter(|_| name.contains('/')) {
            Some(test) => test.add(case),
            None => self.open.push(Test::new(case)),
        }
    }

    fn test(&mut self, name: &str) -> Option<&mut Test> {
        self.open.iter_mut().rfind(|test| test.includes(name))
    }

    fn case(&mut self, name: &str) -> Option<&mut Case> {
        self.test(name)?.case(name)
    }

    fn report_all(&mut self, now_us: u64) {
        if let Some(panic) = self.panic.as_ref().filter(|_| !self.open.is_empty()) {
            let summary = text::message(&[], &[panic]).summary;
            self.reports.mark_truncated(format!("printed \"{summary}\""));
            if panic.starts_with(TIMEOUT) {
                self.open.iter_mut().for_each(|test| test.time_out(panic, now_us));
            }
        }
        for test in self.open.drain(..) {
            test.report(now_us, &mut self.reports);
        }
    }

    fn finish(mut self, now_us: u64) -> Reports {
        self.end_line(now_us);
        self.report_all(now_us);
        for case in &mut self.reports.cases {
            if self.late_arrivals_us.contains(&case.span_us.start) {
                case.span_us.start = 0;
            }
            for message in &mut case.messages {
                message.at_us.take_if(|at_us| self.late_arrivals_us.contains(at_us));
            }
        }
        self.reports
    }
}

/// The entry that begins in a line, with its indentation. Output without a newline may precede it.
fn find_entry(line: &str) -> Option<&str> {
    let starts = line.match_indices(ENTRY_INDENTATION).map(|(start, _)| start);
    let mut starts = starts.take(if line.starts_with(ENTRY_INDENTATION) { 1 } else { usize::MAX });
    starts.find_map(|start| entries::position(&line[start..]).map(|_| &line[start..]))
}
