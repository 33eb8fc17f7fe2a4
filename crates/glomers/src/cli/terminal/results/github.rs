//! GitHub Actions: an annotation for each run that is not valid, and a summary below the build.
//!
//! Node output may look like a runner command or like Markdown, so every text is escaped for its
//! destination.

use std::collections::BTreeSet;
use std::env;
use std::fmt::Write as _;
use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::Path;

use glomers_check::Validity;
use glomers_diagnosis::additions::{is_central, source_lines};
use glomers_diagnosis::source::SourceLine;
use glomers_protocol::text;
use glomers_store::summary::State;

use super::RunResult;
use crate::cli::terminal::{output, workflow};
use crate::execution::Report;

/// How much of an explanation the summary quotes, in characters. GitHub refuses summaries above a
/// megabyte.
const EXPLANATION_CHARS: usize = 20_000;
/// The maximum number of runs that the summary explains.
const MAX_EXPLAINED: usize = 10;
/// GitHub shows ten annotations of a step.
const MAX_ANNOTATIONS: usize = 10;
const TITLE_CHARS: usize = 200;

/// A message at a line of the project.
#[derive(Debug, Clone)]
pub(crate) struct Annotation {
    validity: Validity,
    title: String,
    line: SourceLine,
    step: String,
}

impl Annotation {
    /// One for each line of the project at which a central step of a run has happened.
    pub(crate) fn of_run(validity: Validity, title: &str, run: &Report) -> Vec<Self> {
        let steps = run.conclusion.trail.iter().flat_map(|trail| trail.key_steps(MAX_ANNOTATIONS));
        let mut annotations = Vec::new();
        for step in steps.filter(|step| is_central(step)) {
            for line in source_lines(step) {
                let title = title.to_owned();
                let step = step.text.clone();
                annotations.push(Self { validity, title, line: line.clone(), step });
            }
        }
        annotations
    }

    fn command(&self) -> String {
        let title = text::excerpt(self.title.as_bytes(), TITLE_CHARS);
        let position = (self.line.file.as_str(), self.line.line);
        workflow::command_at(level(self.validity), position, &title, &text::escape(&self.step))
    }
}

/// Publishes the first annotation of each line. One more is left for the verdict.
pub(crate) fn annotate(annotations: &[Annotation]) {
    if !workflow::is_here() {
        return;
    }
    let mut lines = BTreeSet::new();
    let first = annotations.iter().filter(|it| lines.insert((&it.line.file, it.line.line)));
    for annotation in first.take(MAX_ANNOTATIONS - 1) {
        output::command(&annotation.command());
    }
}

/// Publishes the results if this program runs under GitHub Actions.
pub(super) fn publish(suite: &str, runs: &[RunResult]) {
    if !workflow::is_here() || runs.is_empty() {
        return;
    }
    for run in runs.iter().filter(|run| run.validity != Validity::Valid).take(MAX_ANNOTATIONS) {
        // The runner reads both streams; stdout may hold a document.
        output::command(&annotation(run));
    }
    annotate(&Vec::from_iter(runs.iter().flat_map(|run| run.annotations.clone())));
    add_to_summary(&summary(suite, runs));
}

/// Publishes the verdict and the report of a search, in which text from nodes is already escaped.
pub(crate) fn publish_search(name: &str, validity: Validity, verdict: &str, details: &str) {
    if !workflow::is_here() {
        return;
    }
    if validity != Validity::Valid {
        output::command(&workflow::command(level(validity), name, verdict));
    }
    let report = format!("{verdict}\n\n{}", text::shorten(details, EXPLANATION_CHARS));
    add_to_summary(&format!("### glomers sweep: {}\n\n{}\n", markdown(name), fenced(&report)));
}

fn level(validity: Validity) -> &'static str {
    if validity == Validity::Invalid { "error" } else { "warning" }
}

fn add_to_summary(text: &str) {
    if let Some(path) = env::var_os("GITHUB_STEP_SUMMARY")
        && let Err(error) = append(Path::new(&path), text)
    {
        output::note(&format!("warning: can't write the GitHub job summary: {error}."));
    }
}

fn append(path: &Path, text: &str) -> io::Result<()> {
    OpenOptions::new().append(true).create(true).open(path)?.write_all(text.as_bytes())
}

/// `::error title=…::…`, as a command of the runner.
fn annotation(run: &RunResult) -> String {
    let title = format!("{}, seed {}", run.workload, run.seed);
    let message =
        format!("{}\n{}", text::escape_lines(&run.sentence), text::escape_lines(&run.again));
    workflow::command(level(run.validity), &title, &message)
}

/// A table of all runs, and the explanation of those that are not valid.
fn summary(suite: &str, runs: &[RunResult]) -> String {
    let mut text = format!(
        "### {}\n\n| run | verdict | operations | seed |\n|---|---|---:|---|\n",
        markdown(suite)
    );
    for run in runs {
        let verdict = match run.state {
            State::Finished(Validity::Valid) => "✅ valid".to_owned(),
            State::Finished(Validity::Invalid) => "❌ **invalid**".to_owned(),
            state => format!("⚠️ {}", state.name()),
        };
        let (name, operations) = (markdown(&run.name), text::grouped(run.operations));
        let _ = writeln!(text, "| {name} | {verdict} | {operations} | {} |", run.seed);
    }
    for run in runs.iter().filter(|run| run.validity != Validity::Valid).take(MAX_EXPLAINED) {
        let explanation = text::shorten(&run.explanation, EXPLANATION_CHARS);
        let again = text::escape_lines(&run.again);
        let _ = write!(
            text,
            "\n#### {}\n\n{}\n{}",
            markdown(&run.name),
            fenced(&explanation),
            fenced(&again)
        );
    }
    text + "\n"
}

/// Wraps text in a code block. The fence is longer than any in the text, so nothing inside is read
/// as Markdown.
fn fenced(text: &str) -> String {
    let longest = text.split(|character| character != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}text\n{}\n{fence}\n", text.trim_end())
}

/// Escapes text into one line without Markdown or HTML markup.
fn markdown(text: &str) -> String {
    let mut escaped = String::new();
    for character in text::escape(text).chars() {
        match character {
            '<' => escaped.push_str("&lt;"),
            '&' => escaped.push_str("&amp;"),
            _ if character.is_ascii_punctuation() => escaped.extend(['\\', character]),
            _ => escaped.push(character),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn run(sentence: &str) -> RunResult {
        RunResult {
            name: "echo, seed 7 | <b>".to_owned(),
            workload: "echo".to_owned(),
            seed: 7,
            validity: Validity::Invalid,
            state: State::Finished(Validity::Invalid),
            sentence: sentence.to_owned(),
            findings: Vec::new(),
            operations: 1234,
            real_time: Duration::ZERO,
            explanation: sentence.to_owned(),
            again: "glomers test --seed 7".to_owned(),
            annotations: Vec::new(),
        }
    }

    #[test]
    fn a_node_cannot_write_annotations_of_its_own() {
        let annotation = annotation(&run("100 %\r\n::error::mine\u{1b}[2J"));
        assert_eq!(
            annotation,
            r"::error title=echo%2C seed 7::100 %25\r%0A::error::mine\u{1b}[2J%0Aglomers test --seed 7"
        );
    }

    #[test]
    fn a_summary_escapes_the_output_of_nodes() {
        let summary = summary("glomers test", &[run("```\n</details> ![x](http://y) ````")]);
        assert!(
            summary.contains(r"| echo\, seed 7 \| &lt;b\> | ❌ **invalid** | 1,234 | 7 |"),
            "{summary}"
        );
        assert!(
            summary.contains("`````text\n```\n</details> ![x](http://y) ````\n`````\n"),
            "{summary}"
        );
        assert!(summary.contains("```text\nglomers test --seed 7\n```"), "{summary}");
    }
}
