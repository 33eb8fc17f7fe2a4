//! Finds the message in the output of a failed test. Test runners end with a summary, so the last
//! line is rarely the one to quote.

use std::fmt::Display;

use glomers_protocol::text::shorten;
use glomers_workbench::internal::failed_test;
use glomers_world::LoggedError;

/// How much of a line is quoted.
const LINE_CHARS: usize = 300;
/// How many lines are quoted besides the message.
const CONTEXT_LINES: usize = 3;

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
}
