//! Finds the stack traces in a log that is read from its start.

use glomers_lockstep::frames::Frame;

use super::positions::{go_frame, is_call, is_python_link, printed_frames, without_margin};
use super::{headline, is_indented, is_trace_filler, is_traceback_start, mentions_error};

/// How many lines the message of an error may have before its stack, or before the next error.
const MAX_MESSAGE_LINES: usize = 24;

/// An error with its stack.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StackTrace {
    /// The line that names the error, such as `KeyError: 'gossip'`.
    pub error: String,
    /// The index of that line.
    pub error_index: usize,
    /// How many lines the trace has, with those that its runtime prints after it.
    pub line_count: usize,
    /// At least one, as from [`printed_frames`].
    pub frames: Vec<Frame>,
}

impl StackTrace {
    /// Whether a trace may begin with these two lines. This test is cheap.
    pub fn may_begin(line: &str, next: Option<&str>) -> bool {
        let precedes_stack = next.is_some_and(|next| is_call(next) || is_goroutine(next));
        is_traceback_start(line)
            || !is_trace_filler(line)
                && (precedes_stack || is_exception(line) || headline(line, next).is_some())
    }

    /// The trace with which the lines begin.
    pub fn at_start(lines: &[&str]) -> Option<Self> {
        let first = *lines.first()?;
        let next = lines.get(1).copied();
        if !Self::may_begin(first, next) {
            return None;
        }

        let (error, error_index, line_count) = if is_traceback_start(first) {
            let (index, line_count) = python_extent(lines)?;
            (without_margin(lines[index]).to_owned(), index, line_count)
        } else {
            let (error, own_count) = headline(first, next).unwrap_or((first.to_owned(), 1));
            let stack = stack_start(lines).unwrap_or(own_count);
            (error, 0, stack_end(lines, stack))
        };
        let frames = printed_frames(&lines[..line_count]);
        (!frames.is_empty()).then_some(Self { error, error_index, line_count, frames })
    }

    /// The last trace in the lines, and how many other lines follow it.
    pub fn last_in(lines: &[&str]) -> Option<(Self, usize)> {
        let mut last = None;
        let mut index = 0;
        while index < lines.len() {
            let Some(trace) = Self::at_start(&lines[index..]) else {
                index += 1;
                continue;
            };
            index += trace.line_count;
            last = Some((trace, index));
        }
        let (trace, end) = last?;
        Some((trace, lines[end..].iter().filter(|line| !is_trace_filler(line)).count()))
    }
}

/// The index of the last error in a chain of tracebacks, and the number of their lines.
fn python_extent(lines: &[&str]) -> Option<(usize, usize)> {
    let is_error = |line: &str| !is_indented(without_margin(line)) && !is_traceback_start(line);
    let mut start = 0;
    loop {
        let error = (start + 1..lines.len()).find(|index| is_error(lines[*index]))?;
        let mut message = (error + 1..lines.len()).take(MAX_MESSAGE_LINES);
        let next = message.find(|index| is_traceback_start(lines[*index]));
        let is_linked = |next: &usize| lines[error..*next].iter().any(|line| is_python_link(line));
        match next.filter(is_linked) {
            Some(next) => start = next,
            None => {
                let is_rest = |line: &&&str| is_indented(line) && !is_group_start(line);
                return Some((
                    error,
                    error + 1 + lines[error + 1..].iter().take_while(is_rest).count(),
                ));
            }
        }
    }
}

fn is_group_start(line: &str) -> bool {
    line.trim_start().starts_with("+ Exception Group Traceback")
}

/// The index of the first line after a message that may have several, if a stack follows it.
fn stack_start(lines: &[&str]) -> Option<usize> {
    for (index, line) in lines.iter().enumerate().skip(1).take(MAX_MESSAGE_LINES) {
        if is_call(line) || is_goroutine(line) || *line == "stack backtrace:" {
            return Some(index);
        }
        let is_next_error = !is_indented(line)
            && (mentions_error(line) || headline(line, None).is_some() || is_traceback_start(line));
        if is_next_error {
            break;
        }
    }
    None
}

/// The index of the first line that no longer belongs to a stack.
fn stack_end(lines: &[&str], start: usize) -> usize {
    let continues = |index: &usize| {
        let line = lines[*index];
        let next = lines.get(index + 1).copied().unwrap_or_default();
        // The first line of an error in Ruby also has a position.
        let is_frame = is_call(line) && headline(line, None).is_none();
        let is_heading =
            is_goroutine(line) || line.starts_with("Caused by") || line == "stack backtrace:";
        !is_group_start(line)
            && (is_trace_filler(line) || is_frame || is_heading || go_frame(line, next).is_some())
    };
    start + (start..lines.len()).take_while(continues).count()
}

/// `TypeError: …` or `java.io.IOException`.
fn is_exception(line: &str) -> bool {
    let name = line.split([':', ' ']).next().unwrap_or_default();
    name.ends_with("Error") || name.ends_with("Exception")
}

fn is_goroutine(line: &str) -> bool {
    line.starts_with("goroutine ") && line.ends_with("]:")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::logged_error::tests::listed;

    /// Each trace with its frames, and the lines between them.
    fn fold(log: &str) -> Vec<String> {
        let lines = Vec::from_iter(log.lines());
        let mut rest = &lines[..];
        let mut folded = Vec::new();
        while let Some(line) = rest.first() {
            let trace = StackTrace::at_start(rest);
            rest = &rest[trace.as_ref().map_or(1, |trace| trace.line_count)..];
            match trace {
                Some(trace) => folded.push(format!("{} @ {}", trace.error, listed(&trace.frames))),
                None if is_trace_filler(line) => {}
                None => folded.push((*line).to_owned()),
            }
        }
        folded
    }

    #[test]
    fn the_crash_of_a_real_program_is_one_trace() {
        for (sample, expected) in [
            (
                include_str!("samples/python-chain.txt"),
                &[
                    "RuntimeError: no job @ /app/chain.py:8 main, /app/chain.py:9 <module>",
                    "[SQL: select 1]",
                ][..],
            ),
            (include_str!("samples/python-group.txt"), &["KeyError: 'job' @ /app/group.py:3 work"]),
            (
                include_str!("samples/node.txt"),
                &[
                    "file:///app/cause.mjs:5",
                    "TypeError: no credit @ /app/cause.mjs:2 query, /app/cause.mjs:5 credit, \
                     /app/cause.mjs:7",
                ],
            ),
            (
                include_str!("samples/java.txt"),
                &["java.lang.IllegalStateException: no credit @ com/shop/Worker.java:3 \
                     Worker.query, com/shop/Worker.java:5 Worker.main"],
            ),
            (
                include_str!("samples/go.txt"),
                &[
                    "recovered: assignment to entry in nil map @ /app/main.go:11 \
                     main.(*ledger).credit, /app/main.go:14 main.handle, /app/main.go:18 main.main",
                    "panic: assignment to entry in nil map @ /app/main.go:11 \
                     main.(*ledger).credit, /app/main.go:19 main.main.func1",
                ],
            ),
            (
                include_str!("samples/ruby.txt"),
                &["worker.rb:2:in `Integer': invalid value for Integer(): \"x\" (ArgumentError) \
                     @ worker.rb:2 credit, worker.rb:4 <main>"],
            ),
            (
                include_str!("samples/rust.txt"),
                &["panicked at main.rs:1:26: called `Option::unwrap()` on a `None` value @ \
                     main.rs:1 main::credit, main.rs:2 main::main"],
            ),
        ] {
            assert_eq!(fold(sample), expected);
            let twice = fold(&format!("up\n{sample}{sample}down"));
            assert_eq!(twice, [&["up"], expected, expected, &["down"]].concat());
        }
    }

    #[test]
    fn an_error_without_a_stack_does_not_take_that_of_the_next_one() {
        assert_eq!(
            fold("Error: a\nTypeError: b\n    at f (/a.js:1:2)"),
            ["Error: a", "TypeError: b @ /a.js:1 f"]
        );
        assert_eq!(
            fold("Error: a\nup\nfailed: Error: b\n    at f (/a.js:1:2)"),
            ["Error: a", "up", "failed: Error: b @ /a.js:1 f"]
        );
    }
}
