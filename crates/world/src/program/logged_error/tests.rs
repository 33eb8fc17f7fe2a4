use glomers_lockstep::frames::Frame;

use super::*;
use crate::program::exit::stderr_tail;

/// What each runtime prints when a program crashes, and the expected summary.
const CRASHES: [(&str, &str); 13] = [
    (
        "Traceback (most recent call last):\n  File \"a.py\", line 9, in <module>\n    \
         b[\"ehco\"]\n    ~^^^^^^^^\nKeyError: 'ehco'",
        "KeyError: 'ehco'",
    ),
    (
        "Traceback (most recent call last):\n  File \"a.py\", line 2\nKeyError: 1\n\nDuring \
         handling of the above exception, another exception occurred:\n\nTraceback (most recent \
         call last):\n  File \"a.py\", line 4\nqueue.Empty",
        "queue.Empty",
    ),
    (
        "panic: interface conversion: interface {} is float64, not int\n\ngoroutine 6 \
         [running]:\nmain.main.func1()\n\t/src/main.go:21 +0x1d\ncreated by main.main\n\t\
         /src/main.go:9 +0x5\nexit status 2",
        "panic: interface conversion: interface {} is float64, not int",
    ),
    (
        "panic: runtime error: invalid memory address\n[signal SIGSEGV: segmentation \
         violation]\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:5 +0x2",
        "panic: runtime error: invalid memory address",
    ),
    (
        "fatal error: concurrent map writes\n\ngoroutine 9 [running]:\nmain.add()\n\t/a.go:3",
        "fatal error: concurrent map writes",
    ),
    (
        "/a.js:3\n  body.x.y;\n         ^\n\nTypeError: Cannot read properties of undefined\n    \
         at handle (/a.js:3:10)\n    at Interface.emit (node:events:519:28) {\n  code: \
         'X'\n}\n\nNode.js v22.1.0",
        "TypeError: Cannot read properties of undefined",
    ),
    (
        "Exception in thread \"main\" java.lang.IllegalStateException: no id\n\tat \
         Node.run(Node.java:7)\nCaused by: java.io.IOException: closed\n\tat \
         Node.read(Node.java:3)\n\t... 1 more",
        "java.lang.IllegalStateException: no id",
    ),
    (
        "thread 'main' (12) panicked at src/main.rs:3:5:\nno room\nnote: run with \
         `RUST_BACKTRACE=1` environment variable to display a backtrace",
        "panicked at src/main.rs:3:5: no room",
    ),
    (
        "echo.rb:7:in `handle': undefined method `x' for nil (NoMethodError)\n\tfrom echo.rb:9:in \
         `<main>'",
        "echo.rb:7:in `handle': undefined method `x' for nil (NoMethodError)",
    ),
    (
        "terminate called after throwing an instance of 'std::out_of_range'\n  what():  map::at",
        "terminate called after throwing an instance of 'std::out_of_range': map::at",
    ),
    ("node: a.c:4: main: Assertion `id' failed.", "node: a.c:4: main: Assertion `id' failed."),
    (
        "=================\n==7==ERROR: AddressSanitizer: heap-use-after-free on address \
         0x60\nREAD of size 4 at 0x60 thread T0\n    #0 0x55 in main a.c:5\n\n0x60 is located 0 \
         bytes inside of 4-byte region\nfreed by thread T0 here:\n    #0 0x7f in free\n\nSUMMARY: \
         AddressSanitizer: heap-use-after-free a.c:5 in main\n==7==ABORTING",
        "ERROR: AddressSanitizer: heap-use-after-free on address 0x60",
    ),
    (
        "==================\nWARNING: ThreadSanitizer: data race (pid=7)\n  Write of size 4:\n    \
         #0 add a.c:3\n\nSUMMARY: ThreadSanitizer: data race a.c:3 in add\n==================",
        "WARNING: ThreadSanitizer: data race (pid=7)",
    ),
];

pub(super) fn listed(frames: &[Frame]) -> String {
    let text = |Frame { file, line, function }: &Frame| match function {
        Some(function) => format!("{file}:{line} {function}"),
        None => format!("{file}:{line}"),
    };
    Vec::from_iter(frames.iter().map(text)).join(", ")
}

/// Logged messages whose payloads look like errors.
fn noise(line_count: usize) -> String {
    "2026/01/01 00:00:00 Received {c1 n0 {\"type\":\"error\",\"text\":\"KeyError\"}}\n"
        .repeat(line_count)
}

fn with_virtual_time(log: &str) -> String {
    log.lines().map(|line| format!("[1.500000] {line}\n")).collect()
}

/// The summary of the error that ended a program, as an exit report finds it.
fn fatal(log: &str) -> Option<String> {
    let tail = stderr_tail(log.as_bytes());
    let tail: Vec<&str> = tail.iter().map(String::as_str).collect();
    let error = LoggedError::final_trace(&tail).or_else(|| LoggedError::final_line(&tail));
    error.map(|error| error.summary)
}

#[test]
fn the_crash_of_every_runtime_is_found_in_a_noisy_log() {
    for (crash, summary) in CRASHES {
        for later_count in [0, 3, 100] {
            let log = format!("starting\n{}{crash}\n{}", noise(50), noise(later_count));
            for log in [with_virtual_time(&log), log] {
                let error = LoggedError::last_in(log.as_bytes()).expect(crash);
                assert_eq!(error.summary, summary);
                assert!(error.lines.iter().all(|line| !line.contains("Received")), "{error:?}");
                assert_eq!(fatal(&log).as_deref(), Some(summary), "{later_count} lines later");
            }
        }
    }
}

#[test]
fn the_fatal_line_is_found_before_a_long_stack_dump() {
    let stacks = "\ngoroutine 7 [select]:\nmain.wait()\n\t/a.go:3\n".repeat(200);
    let log = format!("{}fatal error: concurrent map writes\n{stacks}", noise(5));
    assert_eq!(fatal(&log).as_deref(), Some("fatal error: concurrent map writes"));
}

#[test]
fn without_a_recent_trace_the_fatal_line_is_the_last_ordinary_one() {
    let survived = format!("{}\n{}", CRASHES[0].0, "still running\n".repeat(10));
    let log = format!("{survived}2026/01/01 00:00:00 No handler for {{}}\n{}", noise(3));
    assert_eq!(fatal(&log).as_deref(), Some("No handler for {}"));
    assert_eq!(fatal(&noise(3)), None);
}

#[test]
fn a_log_without_a_trace_has_an_error_only_if_a_line_mentions_one() {
    let summary = |log: &str| LoggedError::last_in(log.as_bytes()).map(|error| error.summary);
    assert_eq!(summary(&format!("starting\n  indented\n{}", noise(2))), None);
    let log = format!("ready\n2026/01/01 00:00:00 Exception handling add\n{}", noise(2));
    assert_eq!(summary(&log).as_deref(), Some("Exception handling add"));
}

#[test]
fn a_long_trace_is_cut_and_escaped() {
    let frames = "  again\n".repeat(99);
    let log = format!("Traceback (most recent call last):\n{frames}RecursionError: \u{1b}[2J");
    let error = LoggedError::last_in(log.as_bytes()).expect("it has a traceback");
    assert_eq!(error.summary, "RecursionError: \\u{1b}[2J");
    assert_eq!(error.lines.len(), MAX_LINES);
    assert_eq!((error.lines[1].as_str(), &error.lines[MAX_LINES - 1]), (ELLIPSIS, &error.summary));
}

#[test]
fn a_carriage_return_at_the_end_of_a_line_is_not_quoted() {
    let error =
        LoggedError::final_line(&["BOOT FAILED\r", "no such file\r"]).expect("it has lines");
    assert_eq!(error.lines, ["BOOT FAILED", "no such file"]);
}

#[test]
fn only_the_frames_of_the_user_s_code_are_quoted() {
    let go = "panic: x\n\ngoroutine 6 [running]:\nsort.Slice({0x1, 0x2})\n\
        \t/usr/lib/go/src/sort/slice.go:9 +0x1\nmain.(*log).add({{0x1ddc, 0x2}})\n\
        \t/a/main.go:23 +0x1d\nlib.io/m.Run()\n\t/go/pkg/mod/lib.io/m/node.go:7 +0x2\n\
        created by main.main in goroutine 1\n\t/a/main.go:9 +0x5";
    let runtime = "\tat java.base/java.util.List.get(List.java:1)\n".repeat(20);
    let java = format!("java.lang.Error: x\n{runtime}\tat Log.poll(Log.java:7)");
    let node = format!("Error: x\n    at f (node:fs:1:2)\n    at g ({}/a.js:3:1)", "/é".repeat(40));
    for (log, frame) in [
        (go, "    at /a/main.go:23 in main.(*log).add"),
        (&java, "    at Log.poll(Log.java:7)"),
        (&node, "    at g (…/a.js:3:1)"),
        ("Error: x\n    at f (node:fs:1:2)", "    at f (node:fs:1:2)"),
    ] {
        let error = LoggedError::last_in(log.as_bytes()).expect(log);
        assert_eq!(error.lines[1..], [frame]);
        // An exit report stores the quoted lines, and searches them again.
        assert_eq!(LoggedError::last_in(error.lines.join("\n").as_bytes()), Some(error));
    }
}

#[test]
fn usage_and_introductions_are_not_the_error() {
    let usage = "Usage:\n  server [flags]\n\nFlags:\n  -h  help";
    assert_eq!(fatal(&format!("no such file\n{usage}")).as_deref(), Some("no such file"));
    assert_eq!(fatal(&format!("up\n{usage}\na: error: no -x")).as_deref(), Some("a: error: no -x"));
    let error = LoggedError::last_in(b"Exception handling Message{0x7b}:\nno leader\n");
    assert_eq!(error.expect("it mentions one").lines, ["no leader"]);
}
