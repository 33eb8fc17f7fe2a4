//! The key steps of a trail as lines for one screen, with their source code.

use glomers_check::CompactSort;
use glomers_diagnosis::additions::{is_central, source_lines};
use glomers_diagnosis::trail::{Step, Trail};
use glomers_protocol::text;
use glomers_report::why::Call;

use super::full;
use crate::text::wrap::{self, PAGE_COLUMNS};

/// A longer route, such as one to many nodes, does not widen the column of routes.
const ROUTE_COLUMNS: usize = 20;

/// Escaped text after a label. It wraps within its own column.
pub(super) struct Line {
    pub(super) label: String,
    pub(super) words: String,
}

/// The ways to show at most `limit` steps, the longest first. Source code gives way to the central
/// steps, but not to the others.
pub(super) fn versions(trail: &Trail, limit: usize) -> Vec<Vec<Line>> {
    let steps = trail.key_steps(limit);
    // The line of a request is the one to change, so that of an assertion is omitted first.
    let mut located = steps.clone();
    located.retain(|step| is_central(step) && !source_lines(step).is_empty());
    located.compact_sort_by_key(|step| step.is_witness());

    let mut versions = vec![lines(trail, &steps, &steps, usize::MAX)];
    versions.push(lines(trail, &steps, &located, usize::MAX));
    if steps.iter().all(|step| is_central(step)) {
        for count in (1..located.len()).rev() {
            versions.push(lines(trail, &steps, &located[..count], usize::MAX));
        }
        // The first one loses its caller, then its text, and then its position.
        let first = &located[..located.len().min(1)];
        versions.extend([2, 1, 0].map(|rows| lines(trail, &steps, first, rows)));
    }
    versions
}

/// The rows that the central steps of a trail take, with their source code.
pub(super) fn central_height(trail: &Trail) -> usize {
    let steps = trail.key_steps(trail.steps.iter().filter(|step| is_central(step)).count());
    lines(trail, &steps, &steps, usize::MAX).len()
}

/// The first operations of a finding that has no trail.
pub(super) fn of_calls(calls: &[Call], limit: usize) -> Vec<Line> {
    calls
        .iter()
        .take(limit)
        .map(|call| Line::new(time(call.time_ns()), &call.to_string()))
        .collect()
}

/// The row that counts the operations of the proof and the faults that are not shown.
pub(super) fn omitted(trail: &Trail, shown: &[&Step]) -> Option<String> {
    let count = |is_counted: fn(&Step) -> bool, noun| {
        let all = trail.steps.iter().filter(|step| is_counted(step)).count();
        let rest = all - shown.iter().filter(|step| is_counted(step)).count();
        (rest > 0).then(|| text::count(rest as u64, noun))
    };
    let parts = [count(Step::is_witness, "more operation"), count(Step::is_fault, "more fault")];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    (!parts.is_empty()).then(|| format!("… and {} in the details", parts.join(" and ")))
}

/// The lines of `steps`. Those that are `located` have at most `source_rows` of source code. The
/// routes form a column, which is part of the label.
fn lines(trail: &Trail, steps: &[&Step], located: &[&Step], source_rows: usize) -> Vec<Line> {
    let route =
        |step: &Step| step.route().map(|route| text::escape(&route.to_string()).into_owned());
    let widths = steps.iter().filter_map(|step| Some(wrap::width(&route(step)?)));
    let width = widths.filter(|width| *width <= ROUTE_COLUMNS).max().unwrap_or_default();
    let time_width = steps.last().map_or(0, |last| time(last.time.as_ns()).len());

    let mut lines = Vec::new();
    let mut quoted = Vec::new();
    for step in steps {
        let time = format!("{:>time_width$}", time(step.time.as_ns()));
        let summary = step.summary();
        lines.push(match route(step) {
            Some(route) if wrap::width(&route) <= width => {
                Line::new(format!("{time}{route:width$}  "), &summary.to_string())
            }
            Some(route) => Line::new(time, &format!("{route}  {summary}")),
            None => Line::new(time, &summary.to_string()),
        });
        if located.contains(step) {
            for (depth, words) in full::source_rows(step, &mut quoted).into_iter().take(source_rows)
            {
                lines.push(Line::new(" ".repeat(time_width + depth), &words));
            }
        }
    }
    lines.extend(omitted(trail, steps).map(|rest| Line::new(" ".repeat(time(0).len()), &rest)));
    lines
}

impl Line {
    fn new(label: String, words: &str) -> Self {
        Self { label, words: text::escape(words).into_owned() }
    }

    pub(super) fn indent(&self) -> String {
        " ".repeat(wrap::width(&self.label))
    }

    /// The rows that it takes at 80 columns.
    pub(super) fn height(&self) -> usize {
        wrap::height(&wrap::hang(&self.words, &self.label, &self.indent(), Some(PAGE_COLUMNS)))
    }
}

fn time(time_ns: u64) -> String {
    format!("  {:>6.3} s  ", time_ns as f64 / 1e9)
}
