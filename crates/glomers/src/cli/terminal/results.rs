//! The results of several runs: a human-readable summary, a JUnit report for CI servers, and
//! annotations for GitHub.

pub(crate) mod github;

use std::time::Duration;

use glomers_check::{Finding, Validity};
use glomers_platform::shell;
use glomers_protocol::text;
use glomers_report::junit::Case;
use glomers_store::summary::State;

use self::github::Annotation;
use super::output;
use super::verdict::{Format, full};
use crate::cli::error::CliError;
use crate::execution::Report;

/// The verdict of each run, in order.
#[derive(Debug, Default)]
pub(crate) struct RunResults {
    runs: Vec<RunResult>,
}

/// The data of one run that the combined reports need.
#[derive(Debug)]
pub(crate) struct RunResult {
    pub(crate) name: String,
    pub(crate) workload: String,
    pub(crate) seed: u64,
    pub(crate) validity: Validity,
    /// The verdict in a word, or `interrupted`.
    pub(crate) state: State,
    pub(crate) sentence: String,
    pub(crate) findings: Vec<Finding>,
    pub(crate) operations: u64,
    pub(crate) real_time: Duration,
    /// The verdict with its full explanation, as on a terminal without colors.
    pub(crate) explanation: String,
    /// The command that reproduces the run.
    pub(crate) again: String,
    /// The lines of the project that its explanation names.
    pub(crate) annotations: Vec<Annotation>,
}

impl RunResults {
    pub(crate) fn add(&mut self, name: &str, report: &Report) {
        let conclusion = &report.conclusion;
        self.runs.push(RunResult {
            name: name.to_owned(),
            workload: report.workload.clone(),
            seed: report.seed,
            validity: conclusion.validity,
            state: report.state(),
            sentence: conclusion.sentence.clone(),
            findings: conclusion.findings.clone(),
            operations: conclusion.counts.invoked,
            real_time: report.real_time,
            explanation: anstream::adapter::strip_str(&full::explanation(report, "", None))
                .to_string(),
            again: shell::command_line(&report.argv),
            annotations: Annotation::of_run(conclusion.validity, &conclusion.sentence, report),
        });
    }

    /// How many runs were valid, and the seed and sentence of each that was not.
    pub(crate) fn summary(&self) -> String {
        let count = |state| self.runs.iter().filter(|run| run.state == state).count();
        let interrupted = match count(State::Interrupted) {
            0 => String::new(),
            number => format!(", {number} interrupted"),
        };
        let mut text = format!(
            "\n{}: {} valid, {} invalid, {} unknown{interrupted}\n",
            text::count(self.runs.len() as u64, "run"),
            count(State::Finished(Validity::Valid)),
            count(State::Finished(Validity::Invalid)),
            count(State::Finished(Validity::Unknown))
        );
        for run in self.runs.iter().filter(|run| run.validity != Validity::Valid) {
            let sentence = text::escape_lines(run.sentence.lines().next().unwrap_or_default());
            text.push_str(&format!("  seed {}: {}: {sentence}\n", run.seed, run.state.name()));
        }
        text
    }

    /// Publishes all runs to other programs: JUnit on stdout if that is the format, and annotations
    /// under GitHub Actions.
    pub(crate) fn publish(&self, suite: &str, format: Format) -> Result<(), CliError> {
        github::publish(suite, &self.runs);
        if format != Format::Junit {
            return Ok(());
        }
        let cases = self.runs.iter().map(|run| Case {
            name: &run.name,
            class: &run.workload,
            validity: run.validity,
            sentence: &run.sentence,
            findings: &run.findings,
            output: if run.validity == Validity::Valid { "" } else { &run.explanation },
            time: Some(run.real_time),
        });
        output::print_junit(suite, cases)
    }
}
