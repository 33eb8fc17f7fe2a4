//! Reads the source positions that runtimes and test runners print.

use glomers_lockstep::frames::Frame;
use percent_encoding::percent_decode_str;

use super::frames::is_library;
use super::{is_indented, is_traceback_start};

/// How many frames of a stack are kept, besides those of known libraries.
const MAX_FRAMES: usize = 64;
/// A frame with a longer file or function is not one that a runtime has printed.
const MAX_NAME_BYTES: usize = 512;

/// The frames in the text of one error, the innermost first. Those of known libraries are omitted,
/// unless the error has no others.
pub fn printed_frames(lines: &[&str]) -> Vec<Frame> {
    let first = lines.iter().find(|line| !line.trim().is_empty()).copied().unwrap_or_default();
    let frames = if is_traceback_start(first) || python_frame(first).is_some() {
        of_python(lines)
    } else if lines.iter().any(|line| line.starts_with("E   ")) {
        of_pytest(lines)
    } else if let Some(start) = lines.iter().position(|it| it.trim().starts_with("Error Trace:")) {
        of_testify(&lines[start..])
    } else if let Some(panic) = rust_panic(first) {
        of_rust(panic, lines)
    } else if (1..lines.len()).any(|index| go_frame(lines[index - 1], lines[index]).is_some()) {
        of_go(lines)
    } else {
        of_exception(lines)
    };
    own_frames(frames)
}

/// The frame at `file:line` or `file:line:column`.
pub fn frame_at(position: &str) -> Option<Frame> {
    let (start, last) = position.rsplit_once(':')?;
    let last: u32 = last.parse().ok()?;
    let before_column =
        start.rsplit_once(':').and_then(|(file, it)| Some((file, it.parse().ok()?)));
    let (file, line) = before_column.unwrap_or((start, last));
    frame(file, line)
}

/// Whether Python continues with another exception after this line: the one that replaces the
/// previous one, or the first one of a group.
pub(super) fn is_python_link(line: &str) -> bool {
    ["During handling of the above exception", "The above exception was the direct cause", "+-+-"]
        .iter()
        .any(|start| line.trim_start().starts_with(start))
}

/// A line without the margin that Python draws beside a group of exceptions.
pub(super) fn without_margin(line: &str) -> &str {
    line.trim_start().strip_prefix("| ").unwrap_or(line)
}

/// The two lines of a call in Go: `main.credit(0x1)` and `/app/main.go:11 +0x25`.
pub(super) fn go_frame(call: &str, position: &str) -> Option<Frame> {
    let position = Some(position).filter(|line| is_indented(line))?.trim();
    let position = position.split_once(" +0x").map_or(position, |(position, _)| position);
    let frame = frame_at(position).filter(|it| it.file.ends_with(".go"))?;
    let call = call.trim();
    let function =
        call.strip_suffix(')').and_then(|it| it.rsplit_once('(')).map_or(call, |it| it.0);
    (!position.starts_with("at ")).then(|| in_function(frame, function))
}

/// A frame of JavaScript, Java, .NET or Ruby.
pub(super) fn call_frame(line: &str) -> Option<Frame> {
    let line = line.trim();
    if let Some(call) = line.strip_prefix("❯ ") {
        // Vitest prints no parentheses.
        let (function, position) = call.rsplit_once(' ').unwrap_or(("", call));
        return Some(in_function(frame_at(position)?, function));
    }
    let Some(call) = line.strip_prefix("at ") else {
        return ruby_frame(line.trim_start_matches("from ").trim_start_matches("# "));
    };
    ruby_frame(call)
        .or_else(|| dotnet_frame(call))
        .or_else(|| java_frame(call))
        .or_else(|| javascript_frame(call))
}

/// Whether a line has the form of a frame, even if it has no position: `at f (<anonymous>)`.
pub(super) fn is_call(line: &str) -> bool {
    let words = line.trim();
    let is_listed = is_indented(line) && words.starts_with("at ") && words.contains(['(', '<']);
    is_listed || call_frame(line).is_some()
}

/// The traceback of the exception that was raised last. A message may quote further ones.
fn of_python(lines: &[&str]) -> Vec<Frame> {
    let start = lines.iter().rposition(|line| is_python_link(line)).unwrap_or(0);
    let lines = lines[start..].iter().map(|line| without_margin(line));
    let lines = lines.skip_while(|line| python_frame(line).is_none());
    let traceback = lines.take_while(|line| is_indented(line) || python_frame(line).is_some());
    let mut frames = Vec::from_iter(traceback.filter_map(python_frame));
    frames.reverse();
    frames
}

/// `File "/app/worker.py", line 9, in credit`.
fn python_frame(line: &str) -> Option<Frame> {
    let (file, rest) = line.trim().strip_prefix("File \"")?.split_once("\", line ")?;
    let (number, function) = rest.split_once(", in ").unwrap_or((rest, ""));
    Some(in_function(frame(file, number.parse().ok()?)?, function))
}

/// Pytest's own styles have `test_a.py:7: in test_b`, or `test_a.py:7: AssertionError`.
fn of_pytest(lines: &[&str]) -> Vec<Frame> {
    let start = lines.iter().rposition(|line| is_python_link(line)).unwrap_or(0);
    let parse = |line: &&str| {
        let line = line.trim_end();
        let (position, rest) = line.split_once(": ").or(line.strip_suffix(':').zip(Some("")))?;
        let frame = frame_at(position).filter(|it| !it.file.contains(char::is_whitespace))?;
        Some(in_function(frame, rest.strip_prefix("in ").unwrap_or_default()))
    };
    lines[start..].iter().rev().filter_map(parse).collect()
}

/// Older versions print no folders, so the file of a library can't be told from the project's.
fn of_testify(lines: &[&str]) -> Vec<Frame> {
    let positions = lines.iter().map(|line| line.trim().trim_start_matches("Error Trace:").trim());
    let is_identified = |it: &Frame| it.file.starts_with('/') || it.file.ends_with("_test.go");
    positions.map_while(frame_at).filter(is_identified).collect()
}

/// `thread 'main' panicked at src/main.rs:3:5:`.
fn rust_panic(line: &str) -> Option<Frame> {
    frame_at(line.split_once("panicked at ")?.1.trim_end().strip_suffix(':')?)
}

/// A backtrace has the position of its panic again, if the program has debug information.
fn of_rust(panic: Frame, lines: &[&str]) -> Vec<Frame> {
    let start = lines.iter().position(|line| *line == "stack backtrace:").unwrap_or(lines.len());
    let parse = |pair: &[&str]| {
        let (_, function) = pair[0].split_once(": ")?;
        Some(in_function(frame_at(pair[1].trim().strip_prefix("at ")?)?, function))
    };
    let mut frames = Vec::from_iter(lines[start..].windows(2).filter_map(parse));

    // A panic's path begins at the workspace, and those of the backtrace at the directory.
    let is_panic = |it: &Frame| {
        it.line == panic.line && (panic.file.ends_with(&it.file) || it.file.ends_with(&panic.file))
    };
    let Some(index) = frames.iter().position(is_panic) else { return vec![panic] };
    frames.drain(..index);
    if frames[0].file.len() < panic.file.len() {
        frames[0].file = panic.file;
    }
    frames
}

/// The first goroutine, without the deferred calls that have handled its panic.
fn of_go(lines: &[&str]) -> Vec<Frame> {
    let mut frames = Vec::new();
    let pairs = lines.windows(2).skip_while(|pair| go_frame(pair[0], pair[1]).is_none());
    for pair in pairs.step_by(2) {
        let Some(frame) = go_frame(pair[0], pair[1]) else { break };
        let function = frame.function.as_deref().unwrap_or_default();
        if function.starts_with("created by ") {
            break;
        } else if matches!(function, "panic" | "runtime.gopanic") {
            frames.clear();
        } else if !is_in_go_library(&frame.file, function) {
            frames.push(frame);
        }
    }
    frames
}

/// After `-trimpath`, the folder of a standard package is only its name, such as `testing`. The
/// project may have such a folder too.
fn is_in_go_library(file: &str, function: &str) -> bool {
    let package = function.split('.').next().unwrap_or(function);
    let folder = file.rsplit_once('/').map_or("", |(folder, _)| folder);
    folder == package
}

/// The first stack of JavaScript, Java, .NET or Ruby, after those of its causes. Any other stack
/// belongs to another error.
fn of_exception(lines: &[&str]) -> Vec<Frame> {
    let mut stacks = vec![Vec::new()];
    let mut has_stack = false;
    let mut has_ended = false;
    for line in lines {
        let words = line.trim();
        let is_cause = ["Caused by:", "[cause]:", "cause:"].iter().any(|it| words.starts_with(it));
        if words.starts_with("Suppressed:") {
            break;
        } else if is_cause {
            stacks.insert(0, Vec::new());
            (has_stack, has_ended) = (false, false);
        } else if is_call(line) && !has_ended {
            stacks[0].extend(call_frame(line));
            has_stack = true;
        } else if !words.starts_with("... ") {
            has_ended = has_stack;
        }
    }
    stacks.concat()
}

/// ``worker.rb:2:in `credit'``. In the first line of an error, its message follows.
fn ruby_frame(call: &str) -> Option<Frame> {
    let (position, rest) = call.split_once(":in ")?;
    let function = rest.strip_prefix(['`', '\''])?.split('\'').next()?;
    let frame = frame_at(position).filter(|it| !it.file.contains(": "))?;
    Some(in_function(frame, function))
}

/// `Shop.Worker.Credit(Int32 id) in /app/Worker.cs:line 7`.
fn dotnet_frame(call: &str) -> Option<Frame> {
    let (signature, position) = call.split_once(") in ")?;
    let (file, number) = position.rsplit_once(":line ")?;
    Some(in_function(frame(file, number.parse().ok()?)?, signature.split('(').next()?))
}

/// `app//com.shop.Worker.credit(Worker.java:7)`, whose file is `com/shop/Worker.java`.
fn java_frame(call: &str) -> Option<Frame> {
    let (name, rest) = call.split_once('(').filter(|(name, _)| !name.contains(' '))?;
    let Frame { file, line, .. } = frame_at(rest.split_once(')')?.0)?;
    let mut parts = Vec::from_iter(name.rsplit('/').next()?.split('.'));
    let function = parts.split_off(parts.len().checked_sub(2)?).join(".");
    parts.push(&file);
    Some(in_function(frame(&parts.join("/"), line)?, &function))
}

/// `async credit (/app/worker.js:7:9)`, or only the position.
fn javascript_frame(call: &str) -> Option<Frame> {
    let call = call.trim_end_matches(" {").trim_start_matches("async ");
    let named = call.strip_suffix(')').and_then(|call| call.split_once(" ("));
    let (function, position) = named.unwrap_or(("", call));
    // `eval at f (a.js:1:2), <anonymous>:3:4` is no position in a file.
    let frame = frame_at(position).filter(|it| !it.file.starts_with("eval at "))?;
    // Jest names an anonymous function after the one that it calls: `Object.toBe`.
    let is_anonymous = function.ends_with("<anonymous>") || function.starts_with("Object.");
    Some(if is_anonymous { frame } else { in_function(frame, function) })
}

/// Rejects texts such as the time in `at 12:30`.
fn frame(file: &str, line: u32) -> Option<Frame> {
    let file = match file.strip_prefix("file://") {
        Some(path) => percent_decode_str(path).decode_utf8_lossy(),
        None => file.trim_start_matches("./").into(),
    };
    let is_file = file.contains(['.', '/', '<']) || file.starts_with("node:");
    let is_valid = is_file && line > 0 && file.len() <= MAX_NAME_BYTES;
    is_valid.then(|| Frame { file: file.into_owned(), line, function: None })
}

fn in_function(frame: Frame, function: &str) -> Frame {
    let is_valid = (1..=MAX_NAME_BYTES).contains(&function.len());
    Frame { function: is_valid.then(|| function.to_owned()), ..frame }
}

fn own_frames(frames: Vec<Frame>) -> Vec<Frame> {
    /// The files of runtimes and runners that have no absolute path.
    const BUILT_IN: [&str; 6] = ["<", "node:", "java/", "jdk/", "com/sun/", "org/junit/"];
    let is_own = |frame: &&Frame| {
        !BUILT_IN.iter().any(|start| frame.file.starts_with(start))
            && !is_library(&format!("/{}", frame.file))
    };

    // Recursion repeats positions, and so do the causes of an error. In Ruby, a built-in method has
    // the position of its caller, whose frame follows.
    let mut own: Vec<Frame> = Vec::new();
    for frame in frames.iter().filter(is_own) {
        match own.iter().position(|it| (&it.file, it.line) == (&frame.file, frame.line)) {
            Some(index) if frame.file.ends_with(".rb") => own[index] = frame.clone(),
            None if own.len() < MAX_FRAMES => own.push(frame.clone()),
            _ => {}
        }
    }
    if own.is_empty() { frames.into_iter().take(1).collect() } else { own }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::logged_error::tests::listed;

    /// The real output of the runners is in the launcher's tests.
    #[test]
    fn only_the_frames_of_the_error_itself_are_read() {
        for (text, expected) in [
            (
                "Traceback (most recent call last):\n  File \"t.py\", line 2, in t\n    f()\n\
                 AssertionError: 500\nTraceback (most recent call last):\n  File \"a.py\", line 9",
                "t.py:2 t",
            ),
            (
                "t.py:3: in t\n    f()\n.venv/lib/python3.11/site-packages/a.py:1: in f\n    g()\n\
                 a.py:7: in g\n    assert x\nE   assert 0\nE   b.py:1: no",
                "a.py:7 g, t.py:3 t",
            ),
            (
                "Error: a\n    at f (/a b/a.js:1:2)\n    at new Promise (<anonymous>)\n    \
                 at async /a.js:5:1\nError: b\n    at g (/b.js:3:4)",
                "/a b/a.js:1 f, /a.js:5",
            ),
            (
                "a.B: x\n\tat app//a.b.C$D.lambda$f$0(C.kt:3) ~[a.jar:1]\n\tSuppressed: a.B\n\
                 \t\tat a.E.g(E.java:4)",
                "a/b/C.kt:3 C$D.lambda$f$0",
            ),
            ("System.Exception: x\n   at A.B.F(Int32 i) in /a/B.cs:line 7", "/a/B.cs:7 A.B.F"),
            ("Failure/Error: x\n# ./spec/a.rb:5:in 'A#f'", "spec/a.rb:5 A#f"),
            ("failed\nshop/db.Save\n\t/app/db/save.go:7", "/app/db/save.go:7 shop/db.Save"),
            ("Error Trace:\tsuite.go:3\n\t\ta_test.go:7\nError:\t/b.go:1", "a_test.go:7"),
            ("thread 'a' panicked at src/a.rs:3:5:\n  at b.rs:1", "src/a.rs:3"),
            ("Error: x\n    at f (node:net:1:2)\n    at g (node:net:3:4)", "node:net:1 f"),
            ("Error: x\n    at f (file:///a%20b/%C3%A4.mjs:1:2)", "/a b/ä.mjs:1 f"),
            ("late\n  at 12:30\n  at least 2\nuser.balance:20: 2", ""),
        ] {
            let frames = printed_frames(&Vec::from_iter(text.lines()));
            assert_eq!(listed(&frames), expected, "{text}");
        }
    }

    #[test]
    fn a_deep_stack_is_cut() {
        let lines = Vec::from_iter((1..1_000).map(|line| format!("  at f (/a.js:{line}:1)")));
        let frames = printed_frames(&Vec::from_iter(lines.iter().map(String::as_str)));
        assert_eq!((frames.len(), frames[0].line), (MAX_FRAMES, 1));
    }
}
