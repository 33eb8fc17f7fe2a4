//! Reads TAP and the output of Go's tests, line by line, among whatever else the test prints.

use std::collections::BTreeSet;

use glomers_workbench::internal::CaseReport;

use super::message;

/// How many lines are kept for each case.
const MAX_LINES: usize = 2_000;
const GO_RESOLUTION_US: u64 = 10_000;

/// The cases in the output so far.
#[derive(Default)]
pub(in crate::execution::launcher) struct Printed {
    /// The time of the next lines.
    pub(in crate::execution::launcher) now_us: u64,
    cases: Vec<Case>,
    /// The case that the next lines are about.
    current: Option<usize>,
    /// The two latest times at which results arrived. A buffer delivers several at once.
    result_times_us: [u64; 2],
    /// Whether a version or a plan has shown that the output is TAP.
    is_tap: bool,
}

#[derive(Default)]
struct Case {
    name: String,
    /// The indentation of a result in TAP.
    indent: Option<usize>,
    /// `None` if it is skipped, or has not ended.
    is_ok: Option<bool>,
    span_us: (u64, u64),
    lines: Vec<String>,
}

impl Printed {
    pub(in crate::execution::launcher) fn read(&mut self, line: &str) {
        let line = anstream::adapter::strip_str(line).to_string();
        let text = line.trim();
        let is_plan = text.strip_prefix("1..").is_some_and(|it| it.starts_with(char::is_numeric));
        if is_plan || text.starts_with("TAP version") || text.starts_with("# Subtest") {
            (self.is_tap, self.current) = (true, None);
        } else if self.read_go(text).or_else(|| self.read_tap(&line)).is_none()
            && let Some(case) = self.current.map(|index| &mut self.cases[index])
            && case.lines.len() < MAX_LINES
        {
            case.lines.push(line);
        }
    }

    /// `=== RUN   TestA`, or `--- FAIL: TestA (0.01s)`.
    fn read_go(&mut self, text: &str) -> Option<()> {
        let mut words = text.split_whitespace();
        let (event, name) = ((words.next()?, words.next()?), words.next()?);
        if !matches!(event, ("===", "RUN" | "CONT" | "NAME") | ("---", "PASS:" | "FAIL:" | "SKIP:"))
        {
            return None;
        }
        let known = self.cases.iter().rposition(|it| it.name == name).filter(|_| event.1 != "RUN");
        let index = known.unwrap_or_else(|| {
            let start_us = if event.1 == "RUN" { self.now_us } else { 0 };
            self.cases.push(Case {
                name: name.to_owned(),
                span_us: (start_us, self.now_us),
                ..Case::default()
            });
            self.cases.len() - 1
        });
        if let ("---", result @ ("PASS:" | "FAIL:")) = event {
            let case = &mut self.cases[index];
            let seconds = words.next().and_then(|it| it.trim_matches(['(', 's', ')']).parse().ok());
            let took_us = (seconds.unwrap_or(f64::MAX) * 1e6) as u64;
            // The result of a subtest waits for its parent's, and a buffer also delays the start.
            let end_us = case.span_us.1.saturating_add(took_us).saturating_add(GO_RESOLUTION_US);
            let is_buffered = case.span_us.0 == self.now_us && took_us > 0;
            case.span_us = (if is_buffered { 0 } else { case.span_us.0 }, end_us.min(self.now_us));
            case.is_ok = Some(result == "PASS:");
        } else if event.1 == "CONT" {
            self.cases[index].span_us.1 = self.now_us;
        }
        self.current = Some(index);
        Some(())
    }

    /// `not ok 3 - name # TODO`.
    fn read_tap(&mut self, line: &str) -> Option<()> {
        let text = line.trim_start();
        let rest = text.strip_prefix("not ").unwrap_or(text).strip_prefix("ok");
        let rest = rest.filter(|it| it.is_empty() || it.starts_with(' '))?.trim();
        let description = rest.trim_start_matches(char::is_numeric);
        let (name, directive) = description.split_once(" # ").unwrap_or((description, ""));
        let is_left_out =
            ["skip", "todo"].iter().any(|it| directive.to_lowercase().starts_with(it));
        let name = name.trim().trim_start_matches("- ").replace(r"\#", "#");
        if self.result_times_us[1] < self.now_us {
            self.result_times_us = [self.result_times_us[1], self.now_us];
        }
        self.current = Some(self.cases.len());
        self.cases.push(Case {
            name: if name.is_empty() { format!("case {}", self.cases.len() + 1) } else { name },
            indent: Some(line.len() - text.len()),
            is_ok: (!is_left_out).then(|| text.starts_with("ok")),
            span_us: self.result_times_us.into(),
            lines: Vec::new(),
        });
        Some(())
    }

    /// The cases that have ended. A group of subtests counts only if it has failed by itself.
    pub(in crate::execution::launcher) fn finish(self) -> Vec<CaseReport> {
        let report = |(index, case): (usize, &Case)| {
            let is_ok = case.is_ok.filter(|_| self.is_tap || case.indent.is_none())?;
            let prefix = format!("{}/", case.name);
            let earlier = self.cases[..index].iter().rev().take_while(|it| it.indent > case.indent);
            let later = self.cases[index..].iter().filter(|it| it.name.starts_with(&prefix));
            let children: Vec<&Case> =
                if case.indent.is_some() { earlier.collect() } else { later.collect() };
            let counts = children.iter().all(|child| !is_ok && child.is_ok != Some(false));
            let entries = go_entries(&case.lines);
            let failure = (!is_ok).then(|| match case.indent {
                Some(_) => tap_message(&case.lines),
                None => message(entries.last().map(String::as_str)),
            });
            counts.then(|| CaseReport {
                name: case.name.clone(),
                failure,
                entries,
                span_us: case.span_us,
            })
        };
        let mut reports: Vec<_> = self.cases.iter().enumerate().filter_map(report).collect();
        // Mocha reports a case again for each further error.
        reports.dedup_by(|later, first| later.name == first.name && first.failure.is_some());
        reports
    }
}

/// The key `error` or `message` of a block of YAML, or else the comments or indented lines.
fn tap_message(lines: &[String]) -> String {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let keyed = lines.iter().enumerate().find_map(|(index, line)| {
        let value = ["error:", "message:"].iter().find_map(|key| line.trim().strip_prefix(key))?;
        let block = lines[index + 1..]
            .iter()
            .take_while(|it| it.trim().is_empty() || indent(it) > indent(line));
        let value = value.trim().trim_start_matches(['|', '>', '-']).trim_matches('\'');
        Some(message([value].into_iter().chain(block.map(String::as_str))))
    });
    keyed.filter(|_| lines[0].trim() == "---").unwrap_or_else(|| {
        let own = lines.iter().take_while(|it| it.is_empty() || it.starts_with([' ', '#']));
        let own: Vec<&str> = own
            .map(|line| line.trim_start_matches([' ', '#']))
            .filter(|it| !it.is_empty())
            .collect();
        // Mocha prints the message, and then the stack, which begins with the message again.
        let stack =
            own.iter().skip(1).position(|line| line.ends_with(own[0])).map_or(0, |it| it + 1);
        message(own[stack..].iter().copied().take_while(|line| !line.starts_with("tests ")))
    })
}

/// What a case has logged first at each position.
fn go_entries(lines: &[String]) -> Vec<String> {
    let is_entry = |line: &str| {
        line.starts_with("panic: ")
            || line.starts_with("    ")
                && line
                    .split_whitespace()
                    .next()
                    .is_some_and(|it| it.contains(".go:") && it.ends_with(':'))
    };
    let entry = |start: usize| {
        let rest =
            lines[start + 1..].iter().take_while(|it| it.starts_with("     ") && !is_entry(it));
        // Testify prints a stack before the error, and the name of the test after it.
        let rest = rest.map(|line| line.trim()).take_while(|it| !it.starts_with("Test:"));
        let rest = rest.filter(|it| !it.starts_with("Error Trace:") && !it.starts_with('/'));
        message([&*lines[start]].into_iter().chain(rest.map(|it| it.trim_start_matches("Error:"))))
    };
    let mut positions = BTreeSet::new();
    let is_new = |index: &usize| positions.insert(lines[*index].split_whitespace().next());
    (0..lines.len()).filter(|index| is_entry(&lines[*index])).filter(is_new).map(entry).collect()
}
