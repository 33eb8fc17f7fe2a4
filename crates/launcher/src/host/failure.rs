//! Finds the message in the output of a failed test. Test runners end with a summary, so the last
//! line is rarely the one to quote.

use std::fmt::Display;

use glomers_protocol::text::shorten;
use glomers_world::{Frame, LoggedError, StackTrace, printed_frames};

use crate::{FailureStack, failed_test};

/// How much of a line is quoted.
const LINE_CHARS: usize = 300;
/// How many lines are quoted besides the message.
const CONTEXT_LINES: usize = 3;
/// A trace that is followed by more lines than a summary has did not end the test.
const MAX_SUMMARY_LINES: usize = 4;

/// `outcome` and the message on one line, followed by the last lines that name a failed test, or
/// else by those before the message.
pub(super) fn describe(outcome: &dyn Display, output: &[String]) -> String {
    let lines: Vec<&str> = output.iter().map(|it| it.trim()).filter(|it| !it.is_empty()).collect();
    let Some(last) = lines.last() else { return format!("{outcome}, and printed nothing.") };
    let error = LoggedError::last_in(output.join("\n").as_bytes()).map(|error| error.summary);
    let message = marked_message(&lines).or(error.as_deref());
    let message = message.or_else(|| usage_error(&lines)).unwrap_or(last);
    let names_test = |line: &&str| failed_test(line).is_some();
    let mut context: Vec<&str> = lines.iter().copied().filter(names_test).collect();
    if context.is_empty() {
        let end = lines.iter().rposition(|line| line.contains(message));
        context = lines[..end.unwrap_or(lines.len())].to_vec();
    }
    let context = &context[context.len().saturating_sub(CONTEXT_LINES)..];
    let quoted: Vec<_> =
        [&message].into_iter().chain(context).map(|it| shorten(it, LINE_CHARS)).collect();
    format!("{outcome}: {}", quoted.join("\n"))
}

/// The stack of the message that a `description` from [`describe`] quotes.
pub(super) fn stack(description: &str, output: &[String]) -> Option<FailureStack> {
    let summary = description.lines().next()?;
    let frames = frames(summary, &Vec::from_iter(output.iter().map(String::as_str)));
    (!frames.is_empty()).then(|| FailureStack::new(None, summary, frames))
}

fn frames(summary: &str, lines: &[&str]) -> Vec<Frame> {
    if let Some(marked) = lines.iter().rposition(|line| line.starts_with("E  ")) {
        // The section of one failure in pytest.
        let is_title = |line: &&str| line.starts_with('_') && line.contains(char::is_alphanumeric);
        let start = lines[..marked].iter().rposition(is_title).unwrap_or(0);
        let rest = lines[marked..].iter().take_while(|line| !line.starts_with(['-', '=']));
        return printed_frames(&lines[start..marked + rest.count()]);
    }

    let Some((trace, later_count)) = StackTrace::last_in(lines) else { return Vec::new() };
    // The summary may have shortened the error, and escaped parts of it.
    let start = String::from_iter(trace.error.chars().take_while(char::is_ascii).take(60));
    let is_cause = later_count <= MAX_SUMMARY_LINES && summary.contains(start.trim());
    if is_cause { trace.frames } else { Vec::new() }
}

/// The last message of a runner that prints no stack trace: pytest marks its lines with `E`, and Go
/// starts one with a position.
fn marked_message<'a>(lines: &[&'a str]) -> Option<&'a str> {
    let is_marked = |line: &&&str| **line == "E" || line.starts_with("E  ");
    let block = lines.iter().rev().skip_while(|line| !is_marked(line)).take_while(is_marked);
    let has_position =
        |line: &&str| line.split_once(": ").is_some_and(|(start, _)| start.contains("_test.go:"));
    block.last().map(|line| line[1..].trim()).or_else(|| lines.iter().copied().rfind(has_position))
}

/// The line `PROGRAM: error: REASON` that follows the usage of a program.
fn usage_error<'a>(lines: &[&'a str]) -> Option<&'a str> {
    let usage = lines.iter().rposition(|line| line.contains("usage: "))?;
    lines[usage..].iter().copied().find(|line| line.contains(": error: "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_is_quoted_instead_of_the_summary() {
        for (output, expected) in [
            (
                ">  assert a == 1\nE  assert 2 == 1\nE   + where\n\nFAILED a.py::b\n1 failed",
                "failed: assert 2 == 1\nFAILED a.py::b",
            ),
            (
                "--- FAIL: TestA (2s)\n    a_test.go:7: got 2\nFAIL",
                "failed: a_test.go:7: got 2\n--- FAIL: TestA (2s)",
            ),
            (
                "AssertionError: 2 == 1\n    at a (a.js:1)\n\nNode.js v20",
                "failed: AssertionError: 2 == 1",
            ),
            (
                "ERROR: usage: pytest [options]\npytest: error: no option -n\n  rootdir: /app",
                "failed: pytest: error: no option -n\nERROR: usage: pytest [options]",
            ),
            ("db: error: reset\nexpected 1", "failed: expected 1\ndb: error: reset"),
            ("counting\nexpected 1", "failed: expected 1\ncounting"),
            ("\n", "failed, and printed nothing."),
        ] {
            let lines: Vec<String> = output.lines().map(str::to_owned).collect();
            assert_eq!(describe(&"failed", &lines), expected);
        }
    }

    #[test]
    fn only_the_quoted_error_has_a_stack_and_only_if_it_has_ended_the_test() {
        let traceback = "Traceback (most recent call last):\n  File \"t.py\", line 3\nKeyError: 1";
        for (output, expected) in [
            (traceback.to_owned(), &[3][..]),
            (format!("{traceback}\n\n-----\nRan 1 test in 0.1s\n\nFAILED (errors=1)"), &[3]),
            (format!("{traceback}{}", "\nretrying".repeat(5)), &[]),
            (format!("{traceback}\n    a_test.go:7: got 2"), &[]),
            (
                "__ a __\nE   no\n\nt.py:1: A\n__ b __\n> f()\nt.py:5: \n_ _ _\nE   no\n\n\
                 t.py:9: A\n-- Captured stdout --\nu.py:2: up"
                    .to_owned(),
                &[9, 5],
            ),
        ] {
            let lines = Vec::from_iter(output.lines().map(str::to_owned));
            let description = describe(&"failed", &lines);
            let summary = description.lines().next().unwrap();
            let frames = frames(summary, &Vec::from_iter(output.lines()));
            assert_eq!(Vec::from_iter(frames.iter().map(|it| it.line)), expected, "{output}");
        }
    }
}
