//! Reads the results that an execution has written in JUnit XML.
//!
//! The file shows when a case ran only if the case has a `timestamp`, or if pytest or jest-junit
//! ran the cases one after another, under their default suite name.
//!
//! - `times`: when each case ran.

mod times;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use glomers_world::{Secrets, printed_frames};
use jiff::Timestamp;
use roxmltree::{Document, Node};

pub(super) use self::times::Period;
use self::times::Writer;
use super::reports::Reports;
use super::text::{self, indentation};
use super::{CLASS_SEPARATOR, NESTED_CLASS_SEPARATOR};
use crate::host::clock::time_of_day;
use crate::{CaseReport, CaseStatus, Message};

const FAILURES: [&str; 2] = ["failure", "error"];
/// The attempts before a pass and those after a failure, as Surefire, Gradle and nextest name them.
const EARLIER_ATTEMPTS: [&str; 2] = ["flakyFailure", "flakyError"];
const LATER_ATTEMPTS: [&str; 2] = ["rerunFailure", "rerunError"];
const MAX_FILE_BYTES: u64 = 256 << 20;
/// If the time of day is further from the launcher's stopwatch, it has jumped.
const CLOCK_TOLERANCE_US: u64 = 1_000;

/// The file or the folder of the key `results`.
pub(super) struct Results {
    name: String,
    path: PathBuf,
    /// The files that were there before the execution, with the times of their last change.
    stale: BTreeSet<(SystemTime, PathBuf)>,
    start: Timestamp,
}

impl Results {
    pub(super) fn watch(directory: Option<&Path>, name: String) -> Self {
        let path = directory.unwrap_or(Path::new("")).join(&name);
        Self { stale: files(&path), name, path, start: time_of_day() }
    }

    /// The cases of an execution that has just ended. Removes its files, whose messages would give
    /// the next execution a start that no other run has had.
    pub(super) fn read(self, elapsed_us: u64, secrets: &Secrets) -> Reports {
        let Self { name, path, stale, start } = self;
        let expected_us = start.as_microsecond().saturating_add_unsigned(elapsed_us);
        let is_steady = time_of_day().as_microsecond().abs_diff(expected_us) <= CLOCK_TOLERANCE_US;
        let period = Period { start: is_steady.then_some(start), elapsed_us };
        let (mut reports, mut has_cases) = (Reports::default(), false);
        for (_, file) in files(&path).difference(&stale) {
            match read_file(file).and_then(|xml| Ok(parse(&xml, period, secrets)?)) {
                Ok(found) => {
                    has_cases |= found.is_some();
                    reports.append(found.unwrap_or_default());
                }
                Err(error) => {
                    reports.mark_truncated(format!("its results in {name} can't be read: {error}"));
                }
            }
            let _ = fs::remove_file(file);
        }
        if !has_cases {
            let reason = format!("wrote no test case to {name}, which the key `results` names");
            reports.mark_truncated(reason);
        }
        reports
    }
}

fn files(path: &Path) -> BTreeSet<(SystemTime, PathBuf)> {
    let paths = match fs::read_dir(path) {
        Ok(entries) => entries
            .flatten()
            .map(|entry| entry.path())
            .filter(|it| it.extension().is_some_and(|it| it == "xml"))
            .collect(),
        Err(_) => vec![path.to_owned()],
    };
    paths
        .into_iter()
        .filter_map(|path| Some((path.metadata().ok()?.modified().ok()?, path)))
        .collect()
}

fn read_file(path: &Path) -> Result<String, Box<dyn Error>> {
    if path.metadata()?.len() > MAX_FILE_BYTES {
        return Err(format!("a file exceeds the limit of {} MiB", MAX_FILE_BYTES >> 20).into());
    }
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

/// The attempts in one file. `None` if it has no results, not even a skipped case.
pub(super) fn parse(
    xml: &str,
    period: Period,
    secrets: &Secrets,
) -> Result<Option<Reports>, roxmltree::Error> {
    // Some runners write the escape sequences of colors, which XML forbids.
    let xml = anstream::adapter::strip_str(xml).to_string();
    let document = Document::parse(xml.trim_start())?;
    let root = document.root_element();
    let file = File { root, writer: Writer::of(root), period, secrets };
    let mut reports = Reports::default();
    file.read_cases(&mut reports);
    file.read_suite_failures(&mut reports);
    if has_groups_of_node(root) {
        let advice = "Use `runner = \"node\"`, or the reporter `tap`";
        reports.mark_truncated(format!("Node's JUnit XML omits the failures of groups. {advice}"));
    }
    let has_cases = root.descendants().any(|node| node.has_tag_name("testcase"));
    Ok((has_cases || !reports.cases.is_empty()).then_some(reports))
}

struct File<'a> {
    root: Node<'a, 'a>,
    writer: Option<Writer>,
    period: Period,
    secrets: &'a Secrets,
}

impl File<'_> {
    fn read_cases(&self, reports: &mut Reports) {
        let is_pytest = self.writer == Some(Writer::Pytest);
        let cases = self.period.spans(self.root, self.writer);
        let last_entries = BTreeMap::from_iter(cases.iter().map(|(case, _)| (name(*case), *case)));
        for (case, span_us) in cases {
            let name = name(case);
            if is_pytest && name.is_empty() {
                reports.mark_truncated("pytest was interrupted during a case");
                continue;
            }
            self.read_attempts(case, &EARLIER_ATTEMPTS, reports);
            let mut messages = self.failures(case);
            let status = if is_todo(case) {
                continue;
            } else if !messages.is_empty() {
                CaseStatus::Failed
            } else if has_child(case, "skipped") {
                continue;
            } else if is_pytest && last_entries[&name] != case {
                // Names are unique in pytest. pytest-rerunfailures leaves failed attempts empty.
                messages.push(text::no_message());
                CaseStatus::Retried
            } else {
                CaseStatus::Passed
            };
            let report = CaseReport { name, status, messages, span_us };
            if has_child(case, "failure") {
                reports.push(report);
            } else {
                // pytest lists a failed case again, with an error, if its teardown fails too.
                reports.push_or_extend_failure(report);
            }
            self.read_attempts(case, &LATER_ATTEMPTS, reports);
        }
    }

    fn read_attempts(&self, case: Node<'_, '_>, tags: &'static [&str], reports: &mut Reports) {
        for attempt in children(case, tags) {
            reports.push(CaseReport {
                name: name(case),
                status: CaseStatus::Retried,
                messages: self.messages(attempt),
                span_us: self.period.span(attempt),
            });
        }
    }

    /// A failure outside of any case is reported under the name of its suite.
    fn read_suite_failures(&self, reports: &mut Reports) {
        for suite in self.root.descendants().filter(|it| has_tag(*it, &["testsuite", "testsuites"]))
        {
            let mut messages = self.failures(suite);
            if has_unlisted_failures(suite) {
                messages.push(text::no_message());
            }
            if !messages.is_empty() {
                let name = Some(name(suite)).filter(|name| !name.is_empty());
                reports.push(CaseReport {
                    name: name.unwrap_or_else(|| "testsuite".to_owned()),
                    status: CaseStatus::Failed,
                    messages,
                    span_us: 0..self.period.elapsed_us,
                });
            }
        }
    }

    fn failures(&self, parent: Node<'_, '_>) -> Vec<Message> {
        children(parent, &FAILURES).flat_map(|failure| self.messages(failure)).collect()
    }

    /// The message of an element, and those of the exceptions that Java has attached to it, such as
    /// a failure in `@AfterEach`.
    fn messages(&self, failure: Node<'_, '_>) -> Vec<Message> {
        let body = children(failure, &["stackTrace"]).next().unwrap_or(failure).text();
        let [title, body, kind] = [failure.attribute("message"), body, failure.attribute("type")]
            .map(|text| text::sanitize(text.unwrap_or_default(), self.secrets));
        let summarized = [&title, &body, &kind].into_iter().find(|text| !text.trim().is_empty());
        let summarized = Vec::from_iter(summarized.into_iter().flat_map(|text| text.lines()));
        let mut exceptions = body.split("\n\tSuppressed: ");
        let title = if title.trim().is_empty() && body.trim().is_empty() { &kind } else { &title };
        let own = exceptions.next().unwrap_or("");
        let first = Message {
            frames: printed_frames(&Vec::from_iter(own.lines())),
            ..text::message(&whole_text(title, own), &summarized)
        };
        let suppressed = exceptions.map(|exception| {
            let lines = Vec::from_iter(exception.lines());
            Message { frames: printed_frames(&lines), ..text::message(&lines, &lines) }
        });
        [first].into_iter().chain(suppressed).collect()
    }
}

fn name(element: Node<'_, '_>) -> String {
    let [class, name] =
        ["classname", "name"].map(|key| element.attribute(key).unwrap_or_default().trim());
    let name = name.strip_suffix("()").unwrap_or(name);
    match class {
        _ if class.is_empty() || class == name => name.to_owned(),
        _ if class.contains(CLASS_SEPARATOR) => [class, NESTED_CLASS_SEPARATOR, name].concat(),
        _ => [class, CLASS_SEPARATOR, name].concat(),
    }
}

/// Node.js writes a group as a `testsuite` that has no result of its own. So the failure of a
/// parent or of a hook is lost, if a case has also failed.
fn has_groups_of_node(root: Node<'_, '_>) -> bool {
    let mut comments = root.children().filter(Node::is_comment).filter_map(|it| it.text());
    comments.any(|text| text.trim().starts_with("duration_ms ")) && has_child(root, "testsuite")
}

/// Node.js reports a failure even of a case that is expected to fail.
fn is_todo(case: Node<'_, '_>) -> bool {
    children(case, &["skipped"]).any(|skipped| skipped.attribute("type") == Some("todo"))
}

/// Whether a suite counts failures that no element in it describes or counts.
fn has_unlisted_failures(suite: Node<'_, '_>) -> bool {
    let counts_failures = |node: Node<'_, '_>| {
        let mut counts = ["failures", "errors"].into_iter().filter_map(|key| node.attribute(key));
        counts.any(|count| count.parse().is_ok_and(|count: u64| count > 0))
    };
    let explains = |node| {
        has_tag(node, &FAILURES) || has_tag(node, &EARLIER_ATTEMPTS) || counts_failures(node)
    };
    counts_failures(suite) && !suite.descendants().skip(1).any(explains)
}

/// The attribute `message` of a failure, and what the element's text adds, such as its causes.
fn whole_text<'a>(title: &'a str, body: &'a str) -> Vec<&'a str> {
    // pytest marks the messages among the source code that it quotes.
    let marked = Vec::from_iter(body.lines().filter_map(|line| line.strip_prefix("E   ")));
    let details = if marked.is_empty() { without_python_frames(body) } else { marked };
    let joined = details.join("\n");
    if title.lines().all(|line| joined.contains(line.trim())) {
        return details;
    }
    title.lines().chain(details.into_iter().filter(|line| !title.contains(line.trim()))).collect()
}

/// A frame is a line `File "a.py", line 1`, with the source code that is indented below it.
fn without_python_frames(body: &str) -> Vec<&str> {
    let mut frame_indentation = None;
    let is_kept = |line: &&str| {
        if line.trim_start().starts_with("File \"") && line.contains("\", line ") {
            frame_indentation = Some(indentation(line));
        } else {
            frame_indentation.take_if(|frame| indentation(line) <= *frame);
        }
        frame_indentation.is_none() && !line.ends_with("Traceback (most recent call last):")
    };
    body.lines().filter(is_kept).collect()
}

fn has_tag(node: Node<'_, '_>, tags: &[&str]) -> bool {
    tags.contains(&node.tag_name().name())
}

fn has_child(parent: Node<'_, '_>, tag: &str) -> bool {
    parent.children().any(|child| child.has_tag_name(tag))
}

fn children<'a, 'input>(
    parent: Node<'a, 'input>,
    tags: &'static [&str],
) -> impl Iterator<Item = Node<'a, 'input>> {
    parent.children().filter(|child| has_tag(*child, tags))
}
