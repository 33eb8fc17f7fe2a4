//! Chromium, for all the visits of a test.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::{Value, json};

use super::VISIT;

/// A browser, until it is dropped. It takes a second to start, so a test has one.
pub(crate) struct Browser {
    child: Child,
    visits: Option<ChildStdin>,
    answers: BufReader<ChildStdout>,
}

/// What to do with a page.
#[derive(Clone, Copy)]
pub(crate) struct Visit<'a> {
    /// An expression that holds when the page is ready.
    pub(crate) until: &'a str,
    /// An expression to evaluate once the page is ready.
    pub(crate) then: &'a str,
    pub(crate) width: u32,
    pub(crate) is_dark: bool,
    /// A file with a script to run before.
    pub(crate) script: Option<&'a str>,
}

impl Browser {
    pub(crate) fn start() -> Self {
        let mut child = Command::new("node")
            .args(["--experimental-websocket", "--no-warnings"])
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/drive.mjs"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("node starts");
        let visits = child.stdin.take();
        let answers = BufReader::new(child.stdout.take().expect("it is piped"));
        Self { child, visits, answers }
    }

    /// Evaluates an expression on a page. Panics if the page logged an error.
    pub(crate) fn visit(&mut self, address: &str, visit: Visit<'_>) -> Value {
        self.ask(address, visit, false)
    }

    /// Visits a page, calls `meanwhile`, and waits until `then` holds on the page, which may have
    /// loaded itself again.
    pub(crate) fn stay(
        &mut self,
        address: &str,
        until: &str,
        meanwhile: impl FnOnce(),
        then: &str,
    ) {
        self.ask(address, Visit { until, ..VISIT }, true);
        meanwhile();
        self.ask("", Visit { until: then, ..VISIT }, false);
    }

    fn ask(&mut self, address: &str, visit: Visit<'_>, stays: bool) -> Value {
        let Visit { until, then, width, is_dark, script } = visit;
        let wanted = json!({
            "url": address,
            "until": until,
            "then": then,
            "width": width,
            "dark": is_dark,
            "script": script,
            "stay": stays,
        });
        writeln!(self.visits.as_mut().expect("it is open"), "{wanted}")
            .expect("the browser listens");
        let mut line = String::new();
        self.answers.read_line(&mut line).expect("the browser answers");
        let answer: Value = serde_json::from_str(&line)
            .unwrap_or_else(|_| panic!("no answer for {address}: {line:?}"));
        assert_eq!(
            (&answer["error"], &answer["complaints"]),
            (&Value::Null, &json!([])),
            "{address}"
        );
        answer["value"].clone()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // It exits at the end of its input.
        self.visits = None;
        let _ = self.child.wait();
    }
}
