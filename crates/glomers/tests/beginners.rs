//! The most common mistakes in nodes, and what Glomers reports for each: real programs in
//! Python, Go and Rust, each with one bug. A reader must be able to look up each report in
//! `docs/src/troubleshooting.md`.

use std::fs;
use std::path::Path;
use std::sync::Mutex;

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, compile, has_virtual_time};

/// The number of concurrent runs. Most of them wait for a timeout.
const PARALLEL_RUNS: usize = 8;

/// A correct node, in which each Python program below replaces one function.
const PYTHON: &str = r#"#!/usr/bin/env python3
import json, sys, threading, time

node_id = None

def write(text):
    sys.stdout.write(text + "\n")
    sys.stdout.flush()

def send(dest, body):
    write(json.dumps({"src": node_id, "dest": dest, "body": body}))

def reply(request, body):
    body["in_reply_to"] = request["body"]["msg_id"]
    send(request["src"], body)

def init(request):
    reply(request, {"type": "init_ok"})

def handle(request):
    reply(request, {"type": "echo_ok", "echo": request["body"]["echo"]})

def main():
    global node_id
    for line in sys.stdin:
        request = json.loads(line)
        if request["body"]["type"] == "init":
            node_id = request["body"]["node_id"]
            init(request)
        else:
            handle(request)

"#;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Language {
    Python,
    Go,
    Rust,
}

/// A bug and the expected output.
struct Case {
    bug: &'static str,
    language: Language,
    /// `-w` and what differs from the usual options.
    options: &'static str,
    program: &'static str,
    /// Phrases that the full report contains.
    expected: &'static [&'static str],
}

const fn python(
    bug: &'static str,
    options: &'static str,
    program: &'static str,
    expected: &'static [&'static str],
) -> Case {
    Case { bug, language: Language::Python, options, program, expected }
}

const CASES: &[Case] = &[
    python(
        "debug output on stdout",
        "echo",
        "def handle(r):\n    print('got', r['body']['echo'])\n    reply(r, {'type': 'echo_ok', \
         'echo': r['body']['echo']})",
        &["printed a line that is not a message", "log to stderr"],
    ),
    python(
        "stdout is not flushed",
        "echo",
        "def write(text):\n    sys.stdout.write(text + '\\n')",
        &["did not answer its init message within 10 s", "flush"],
    ),
    python(
        "no newline after a message",
        "echo",
        "def write(text):\n    sys.stdout.write(text)\n    sys.stdout.flush()",
        &["did not answer its init message within 10 s"],
    ),
    python(
        "`in_reply_to` is missing",
        "echo",
        "def handle(r):\n    send(r['src'], {'type': 'echo_ok', 'echo': r['body']['echo']})",
        &["had no `in_reply_to`, which must be the request's `msg_id`", "timed out"],
    ),
    python(
        "`in_reply_to` is a string",
        "echo",
        "def handle(r):\n    send(r['src'], {'type': 'echo_ok', 'echo': r['body']['echo'], \
         'in_reply_to': str(r['body']['msg_id'])})",
        &["had an `in_reply_to` that is not an integer", "`in_reply_to` was \"1\""],
    ),
    python(
        "`in_reply_to` is a fraction",
        "echo",
        "def handle(r):\n    send(r['src'], {'type': 'echo_ok', 'echo': r['body']['echo'], \
         'in_reply_to': float(r['body']['msg_id'])})",
        &["had an `in_reply_to` that is not an integer", "was 1.0"],
    ),
    python(
        "`in_reply_to` is the node's own counter",
        "echo",
        "count = 1000\ndef handle(r):\n    global count\n    count += 1\n    send(r['src'], \
         {'type': 'echo_ok', 'echo': r['body']['echo'], 'in_reply_to': count})",
        &["had an `in_reply_to` that matches no request of the client", "was 1001"],
    ),
    python(
        "the reply has no `type`",
        "echo",
        "def handle(r):\n    reply(r, {'echo': r['body']['echo']})",
        &["had no `type`"],
    ),
    python(
        "the reply's type is misspelled",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'echo_okay', 'echo': r['body']['echo']})",
        &["`type` should be \"echo_ok\", but is \"echo_okay\""],
    ),
    python(
        "a field has another name",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'echo_ok', 'text': r['body']['echo']})",
        &["`text` is not a key of this reply; `echo` is missing"],
    ),
    python(
        "a request is answered twice",
        "echo",
        "def handle(r):\n    for _ in range(2):\n        reply(r, {'type': 'echo_ok', 'echo': \
         r['body']['echo']})",
        &["arrived after the request had been answered"],
    ),
    python(
        "the reply goes to an unknown name",
        "echo",
        "def handle(r):\n    send('client', {'type': 'echo_ok', 'echo': r['body']['echo'], \
         'in_reply_to': r['body']['msg_id']})",
        &["sent a message to \"client\", but no node, client or built-in service has that name"],
    ),
    python(
        "`src` is another node's id",
        "echo",
        "def send(dest, body):\n    write(json.dumps({'src': node_id if body['type'] == 'init_ok' \
         else 'n9', 'dest': dest, 'body': body}))",
        &["\"n9\""],
    ),
    python(
        "init is answered before the id is stored",
        "echo",
        "def send(dest, body):\n    write(json.dumps({'src': None, 'dest': dest, 'body': body}))",
        &["`src` is missing"],
    ),
    python(
        "init is answered twice",
        "echo",
        "def init(r):\n    reply(r, {'type': 'init_ok'})\n    reply(r, {'type': 'init_ok'})",
        &["replied to `init` twice"],
    ),
    python(
        "init is not answered",
        "echo",
        "def init(r):\n    pass",
        &["did not answer its init message within 10 s", "flushes stdout"],
    ),
    python(
        "init is answered with another type",
        "echo",
        "def init(r):\n    reply(r, {'type': 'init_okay'})",
        &["answered its init message with type \"init_okay\" instead of \"init_ok\""],
    ),
    python(
        "topology is not answered",
        "broadcast",
        "def handle(r):\n    pass",
        &["did not reply correctly to its \"topology\" message", "no usable reply within 5 s"],
    ),
    python(
        "an exception ends the node",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'echo_ok', 'echo': r['body']['ecko']})",
        &["exited with status 1", "KeyError: 'ecko'"],
    ),
    python(
        "an exception is answered with error 13",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'error', 'code': 13, 'text': \"KeyError: 'ecko'\"})",
        &["`echo` requests failed with error 13 (crash)", "KeyError: 'ecko'", "handler crashed"],
    ),
    python(
        "no handler for a type",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'error', 'code': 10, 'text': 'what is echo?'})",
        &["`echo` requests failed with error 10 (not-supported)", "what is echo?"],
    ),
    python(
        "the node is never ready",
        "lin-kv",
        "def handle(r):\n    reply(r, {'type': 'error', 'code': 11, 'text': 'no leader yet'})",
        &["failed with error 11 (temporarily-unavailable)", "no leader yet"],
    ),
    python(
        "an error's code is a string",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'error', 'code': '11', 'text': 'later'})",
        &["an error needs an integer `code`"],
    ),
    python(
        "the node ends after its first message",
        "echo",
        "def init(r):\n    reply(r, {'type': 'init_ok'})\n    time.sleep(0.2)\n    sys.exit(0)",
        &["exited with status 0"],
    ),
    python(
        "a number is sent as a string",
        "g-counter",
        "def handle(r):\n    reply(r, {'type': 'add_ok'} if r['body']['type'] == 'add' else \
         {'type': 'read_ok', 'value': '0'})",
        &["`value` should be an integer, but is \"0\""],
    ),
    python(
        "a set is sent as an object",
        "g-set",
        "def handle(r):\n    reply(r, {'type': 'add_ok'} if r['body']['type'] == 'add' else \
         {'type': 'read_ok', 'value': {'1': True}})",
        &["`value` should be [any JSON value, …], but is {\"1\":true}"],
    ),
    python(
        "each node counts its ids from 1",
        "unique-ids --node-count 2",
        "count = 0\ndef handle(r):\n    global count\n    count += 1\n    reply(r, {'type': \
         'generate_ok', 'id': count})",
        &["both generated id"],
    ),
    python(
        "a handler sleeps in the reading loop",
        "echo --time-limit 7 --rate 2",
        "def handle(r):\n    time.sleep(5.5)\n    reply(r, {'type': 'echo_ok', 'echo': \
         r['body']['echo']})",
        &["arrived after the request had timed out", "delays every later message"],
    ),
    python(
        "a handler waits for a reply that only the reading loop could give it",
        "echo",
        "def handle(r):\n    threading.Event().wait()",
        &["timed out: no usable reply from n0 within 5 s"],
    ),
    python(
        "the thread that reads has died",
        "echo",
        "def handle(r):\n    raise ValueError('bad request')\nreading = main\ndef main():\n    \
         threading.Thread(target=reading).start()\n    threading.Event().wait()",
        &["timed out: no usable reply from n0 within 5 s"],
    ),
    // In real time, a busy machine may not pass on so much before the client's timeout.
    python(
        "a reply carries a whole state",
        "echo --rate 2 --virtual",
        "def handle(r):\n    reply(r, {'type': 'echo_ok', 'echo': 'x' * (17 << 20)})",
        &["printed a line longer than 16 MiB"],
    ),
    python(
        "a reply is megabytes long and wrong",
        "echo --rate 2 --virtual",
        "def handle(r):\n    reply(r, {'type': 'echo_okay', 'echo': 'x' * (3 << 20)})",
        &["`type` should be \"echo_ok\"", "bytes)"],
    ),
    python(
        "bytes that are not UTF-8",
        "echo",
        "def handle(r):\n    sys.stdout.buffer.write(b'\\xff\\xfe\\n')\n    \
         sys.stdout.buffer.flush()",
        &["printed a line that is not valid UTF-8"],
    ),
    python(
        "a byte order mark",
        "echo",
        "def write(text):\n    sys.stdout.buffer.write(('\\ufeff' + text + '\\n').encode())\n    \
         sys.stdout.buffer.flush()",
        &["not JSON at column 1"],
    ),
    python(
        "JSON over several lines",
        "echo",
        "def send(dest, body):\n    write(json.dumps({'src': node_id, 'dest': dest, 'body': body}, \
         indent=1))",
        &["printed a line that is not a message", "on a single line"],
    ),
    python(
        "NaN in JSON",
        "echo",
        "def handle(r):\n    reply(r, {'type': 'echo_ok', 'echo': float('nan')})",
        &["not JSON at column"],
    ),
    python(
        "a reserved key twice",
        "echo",
        "def handle(r):\n    \
         n = r['body']['msg_id']\n    \
         write('{\"src\":\"n0\",\"dest\":\"%s\",\"body\":{\"type\":\"echo_ok\",\
         \"in_reply_to\":%d,\"in_reply_to\":%d}}' \
         % (r['src'], n, n))",
        &["had a duplicate or malformed `type`, `msg_id` or `in_reply_to`"],
    ),
    python(
        "lines end with CR LF (which is allowed)",
        "echo",
        "def write(text):\n    sys.stdout.write(text + '\\r\\n')\n    sys.stdout.flush()",
        &["all of them ok"],
    ),
    Case {
        bug: "Go: a `bufio.Writer` is not flushed",
        language: Language::Go,
        options: "echo",
        program: r#"package main

import ("bufio"; "fmt"; "os")

func main() {
	in, out := bufio.NewScanner(os.Stdin), bufio.NewWriter(os.Stdout)
	for in.Scan() {
		fmt.Fprintln(out, `{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}`)
	}
}
"#,
        expected: &["did not answer its init message within 10 s", "flush"],
    },
    Case {
        bug: "Go: `fmt.Println` for debugging",
        language: Language::Go,
        options: "echo",
        program: r#"package main

import ("bufio"; "fmt"; "os")

func main() {
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		fmt.Println("received", in.Text())
		fmt.Println(`{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}`)
	}
}
"#,
        expected: &["printed a line that is not a message", "log to stderr"],
    },
    Case {
        bug: "Go: a nil map is written to",
        language: Language::Go,
        options: "echo",
        program: r#"package main

import ("bufio"; "fmt"; "os")

func main() {
	in := bufio.NewScanner(os.Stdin)
	in.Scan()
	fmt.Println(`{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}`)
	var seen map[string]bool
	for in.Scan() {
		seen[in.Text()] = true
	}
}
"#,
        expected: &["exited with status 2", "assignment to entry in nil map"],
    },
    Case {
        bug: "Rust: `unwrap` on `None`",
        language: Language::Rust,
        options: "echo",
        program: r##"fn main() {
    for (number, line) in std::io::stdin().lines().enumerate() {
        let line = line.unwrap();
        if number == 0 {
            println!(r#"{{"src":"n0","dest":"c0","body":{{"type":"init_ok","in_reply_to":1}}}}"#);
        } else {
            line.find("no such key").unwrap();
        }
    }
}
"##,
        expected: &["exited with status 101", "called `Option::unwrap()` on a `None` value"],
    },
    Case {
        bug: "Rust: `print!` without a newline",
        language: Language::Rust,
        options: "echo",
        program: r##"fn main() {
    for line in std::io::stdin().lines() {
        let _ = line;
        print!(r#"{{"src":"n0","dest":"c0","body":{{"type":"init_ok","in_reply_to":1}}}}"#);
    }
}
"##,
        expected: &["did not answer its init message within 10 s"],
    },
];

/// Writes or builds a program, and returns its name.
fn build(case: &Case, sandbox: &Sandbox) -> &'static str {
    let (source, line) = match case.language {
        Language::Python => {
            sandbox.write_program("node.py", &format!("{PYTHON}{}\n\nmain()\n", case.program));
            return "node.py";
        }
        Language::Go => ("node.go", "go build -o node node.go"),
        Language::Rust => ("node.rs", "rustc --edition 2024 -o node node.rs"),
    };
    fs::write(sandbox.path().join(source), case.program).expect("writable");
    compile(sandbox.path(), line);
    "node"
}

/// Runs a program. If its report lacks something, returns a description of the problem.
fn check(case: &Case) -> Option<String> {
    let sandbox = Sandbox::new();
    let usual = "--node-count 1 --time-limit 1 --rate 20 --recovery-time 0";
    let line = format!("test -v --bin ./{} {usual} -w {}", build(case, &sandbox), case.options);
    let ended = sandbox.run(sandbox.command(line).env_remove("PYTHONUNBUFFERED"));
    let mut missing: Vec<&str> = case.expected.to_vec();
    missing.retain(|phrase| !ended.stdout.contains(phrase));
    if ended.code != Some(0) && !is_documented(&ended.stdout) {
        missing.push("any phrase of troubleshooting.md");
    }
    let is_short = ended.stdout.len() < 64 << 10;
    (!missing.is_empty() || !is_short)
        .then(|| format!("{}: {missing:?} is not in\n{}\n{}", case.bug, ended.stdout, ended.stderr))
}

#[test]
#[ignore = "needs Python and Go"]
fn every_bug_is_reported_and_documented() {
    let languages = [
        (Language::Python, "python3", "--version"),
        (Language::Go, "go", "version"),
        (Language::Rust, "rustc", "--version"),
    ];
    let missing =
        languages.map(|(language, compiler, probe)| (language, !is_installed(compiler, probe)));
    let cases = CASES.iter().filter(|case| !missing.contains(&(case.language, true)));
    let cases = cases.filter(|case| !case.options.contains("--virtual") || has_virtual_time());
    let (cases, failures) = (Mutex::new(cases), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..PARALLEL_RUNS {
            scope.spawn(|| {
                while let Some(case) = { cases.lock().expect("no run panics").next() } {
                    let missing = check(case);
                    failures.lock().expect("no run panics").extend(missing);
                }
            });
        }
    });
    let failures = failures.into_inner().expect("no run panics");
    assert!(
        failures.is_empty(),
        "{} of {}:\n\n{}",
        failures.len(),
        CASES.len(),
        failures.join("\n\n")
    );
}

#[test]
fn a_warning_that_the_verdict_quotes_is_not_repeated() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    let reply = r#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":0}}"#;
    sandbox.write_program("node", &format!("#!/bin/sh\nread line\necho '{reply}'\nread line\n"));
    let ended = sandbox.glomers("test -w echo --bin ./node --node-count 1 --virtual");
    let report = &ended.expect_code(1).stdout;
    assert_eq!(report.matches("matches no request").count(), 1, "{report}");
}

/// Whether the first column of a table in the book has a phrase of this report.
fn is_documented(report: &str) -> bool {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/troubleshooting.md");
    let page = fs::read_to_string(page).expect("the page exists");
    let mut phrases = page.lines().filter_map(|row| row.strip_prefix("| ")?.split(" | ").next());
    phrases.any(|phrase| report.contains(phrase))
}
