//! Folds the rows of each stack trace in a log into one row, with its error and its frames.

use std::collections::VecDeque;
use std::iter::Fuse;

use glomers_trace::rows::{Mark, Row, RowKind, log_text};
use glomers_world::{Frame, StackTrace, printed_frames};
use serde_json::Value;

/// A program prints a trace at once, so its lines are within this time of the first one.
const WINDOW_US: i64 = 100_000;
/// The limits of the rows that are read ahead. They cut a longer trace.
const MAX_ROWS: usize = 2_000;
const MAX_BYTES: usize = 4 << 20;
/// The fields in which loggers put a stack trace, in a line of JSON or in an error within it.
const STACK_FIELDS: [&str; 6] =
    ["stack", "stacktrace", "stack_trace", "exception", "exc_info", "traceback"];

/// The rows, with one for each stack trace, at the position of its first line.
pub(super) fn fold(rows: impl Iterator<Item = Row>) -> impl Iterator<Item = Row> {
    Traces { rows: rows.fuse(), ahead: VecDeque::new(), ahead_bytes: 0 }
}

/// Whether [`fold`] has made the row from a stack trace.
pub(super) fn is_trace(row: &Row) -> bool {
    row.kind == RowKind::Log && !row.frames.is_empty()
}

struct Traces<I> {
    rows: Fuse<I>,
    ahead: VecDeque<Row>,
    /// The size of the texts in `ahead`.
    ahead_bytes: usize,
}

impl<I: Iterator<Item = Row>> Iterator for Traces<I> {
    type Item = Row;

    fn next(&mut self) -> Option<Row> {
        let row = self.remove(0).or_else(|| self.rows.next())?;
        if !is_printed(&row) {
            return Some(row);
        }
        if let Some(frames) = frames_in_json(&row.text) {
            return Some(Row { frames, ..row });
        }

        self.read_ahead(&row);
        let Some((trace, indices)) = self.trace_from(&row) else { return Some(row) };
        let error_row =
            trace.error_index.checked_sub(1).map_or(&row, |it| &self.ahead[indices[it]]);
        let mark = error_row.mark;
        for index in indices[..trace.line_count - 1].iter().rev() {
            self.remove(*index);
        }
        let text = [log_text::split_name(&row.text).0, &trace.error].concat();
        Some(Row { text, mark, frames: trace.frames, ..row })
    }
}

impl<I: Iterator<Item = Row>> Traces<I> {
    fn remove(&mut self, index: usize) -> Option<Row> {
        self.ahead.remove(index).inspect(|row| self.ahead_bytes -= row.text.len())
    }

    fn read_ahead(&mut self, first: &Row) {
        while self.ahead.len() < MAX_ROWS
            && self.ahead_bytes < MAX_BYTES
            && self.ahead.back().is_none_or(|last| is_in_window(first, last))
            && let Some(row) = self.rows.next()
        {
            self.ahead_bytes += row.text.len();
            self.ahead.push_back(row);
        }
    }

    /// The trace that begins with a row, and the indices of the later lines of its program.
    fn trace_from(&self, first: &Row) -> Option<(StackTrace, Vec<usize>)> {
        let (name, line) = log_text::split_name(&first.text);
        let rows = self.ahead.iter().enumerate().take_while(|(_, row)| is_in_window(first, row));
        let of_host = rows.filter(|(_, row)| row.host == first.host);
        let of_process = of_host.take_while(|(_, row)| row.kind != RowKind::Exit);
        // What looks like the name of a server may be a level, which only the first line has.
        let mut later = of_process
            .filter(|(_, row)| is_printed(row))
            .map(|(index, row)| (index, log_text::split_name(&row.text)))
            .filter(|(_, (own_name, _))| own_name.is_empty() || *own_name == name)
            .map(|(index, (_, line))| (index, line))
            .peekable();
        if !StackTrace::may_begin(line, later.peek().map(|(_, next)| *next)) {
            return None;
        }

        let (indices, mut lines): (Vec<usize>, Vec<&str>) = later.unzip();
        lines.insert(0, line);
        Some((StackTrace::at_start(&lines)?, indices))
    }
}

/// Whether a program has printed it in this run.
fn is_printed(row: &Row) -> bool {
    row.kind == RowKind::Log && !row.mark.is_some_and(Mark::is_absent)
}

fn is_in_window(first: &Row, row: &Row) -> bool {
    row.time_us <= first.time_us.map(|time_us| time_us.saturating_add(WINDOW_US))
}

fn frames_in_json(text: &str) -> Option<Vec<Frame>> {
    let line = log_text::split_name(text).1;
    if !line.starts_with('{') || !line.contains("\\n") {
        return None;
    }
    let entry: Value = serde_json::from_str(line).ok()?;
    let objects = [&entry, &entry["err"], &entry["error"]];
    let fields = objects.iter().flat_map(|object| STACK_FIELDS.map(|field| &object[field]));
    let stacks = fields.filter_map(Value::as_str).map(|stack| Vec::from_iter(stack.lines()));
    stacks.map(|lines| printed_frames(&lines)).find(|frames| !frames.is_empty())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::time::Duration;

    use glomers_node::Time;

    use super::*;
    use crate::excerpt::Excerpt;
    use crate::step::Importance;

    /// `a: text` is a line of host `a`.
    fn row(time_us: i64, line: &str) -> Row {
        let (host, text) = line.split_once(": ").expect("it has a host");
        let kind = if text == "exits" { RowKind::Exit } else { RowKind::Log };
        Row {
            time_us: Some(time_us),
            sequence: 0,
            ..Row::new(kind, Some(host.into()), text.to_owned())
        }
    }

    fn folded(lines: &[&str], interval_us: i64) -> Vec<String> {
        let rows = (0..).zip(lines).map(|(index, line)| row(index * interval_us, line));
        let text = |row: Row| {
            let frames = row.frames.iter().map(|it| format!(" @ {}:{}", it.file, it.line));
            format!("{}: {}{}", row.host.as_ref().unwrap(), row.text, String::from_iter(frames))
        };
        fold(rows).map(text).collect()
    }

    #[test]
    fn each_program_has_its_own_traces() {
        for (lines, expected) in [
            (
                &[
                    "a: Traceback (most recent call last):",
                    "b: Error: reset",
                    "a:   File \"a.py\", line 9, in f",
                    "b:     at g (/b.js:3:1)",
                    "a: [pool] full",
                    "a: KeyError: 1",
                    "b: up",
                ][..],
                &[
                    "a: KeyError: 1 @ a.py:9",
                    "b: Error: reset @ /b.js:3",
                    "a: [pool] full",
                    "b: up",
                ][..],
            ),
            (
                &["a: [x] Error: 1", "a: [y] Error: 2", "a: [x]     at /x.js:1:1"],
                &["a: [x] Error: 1 @ /x.js:1", "a: [y] Error: 2"],
            ),
            (&["a: [ERROR] failed", "a:     at /a.js:1:1"], &["a: [ERROR] failed @ /a.js:1"]),
            (
                &["a: Error: 1", "a: exits", "a:     at /a.js:1:1"],
                &["a: Error: 1", "a: exits", "a:     at /a.js:1:1"],
            ),
            (
                &[r#"a: {"msg":"no","err":{"stack":"Error\n    at /a.js:1:1"}}"#],
                &[r#"a: {"msg":"no","err":{"stack":"Error\n    at /a.js:1:1"}} @ /a.js:1"#],
            ),
        ] {
            assert_eq!(folded(lines, 1), expected);
        }
    }

    #[test]
    fn the_trace_before_an_exit_is_a_key_step() {
        let excerpt = Excerpt {
            nodes: vec!["a".into()],
            origin: Time::ZERO,
            values: Vec::new(),
            end: None,
            is_about_test: true,
            interruptions: Vec::new(),
            writes: crate::excerpt::WrongWrites::default(),
        };
        let log = "a: WARN slow|a: Error: reset|a:     at /a.js:7:1|a: WARN closing|a: exits";
        let mut rows = (1..).zip(log.split('|')).map(|(time_us, line)| row(time_us, line));
        let steps =
            excerpt.select(&mut rows, Time::ZERO..=Time::ZERO + Duration::from_secs(1)).steps;
        let step = steps.iter().find(|step| !step.frames.is_empty()).expect("it is chosen");
        assert_eq!((step.text.as_str(), step.frames[0].line), ("a logs Error: reset", 7));
        assert_eq!(step.importance(), Importance::Key);
    }

    #[test]
    fn a_much_later_line_is_no_part_of_a_trace() {
        let lines = ["a: Error: 1", "a:     at /a.js:1:1"];
        assert_eq!(folded(&lines, 2 * WINDOW_US), lines);
    }

    #[test]
    fn an_endless_trace_is_cut() {
        let count = Cell::new(0);
        let frames = std::iter::repeat(row(0, "a:     at /a.js:1:1"));
        let rows = [row(0, "a: Error: 1")].into_iter().chain(frames);
        let first = fold(rows.inspect(|_| count.set(count.get() + 1))).next();
        assert!(first.is_some_and(|row| is_trace(&row)));
        assert_eq!(count.get(), MAX_ROWS + 1);
    }
}
