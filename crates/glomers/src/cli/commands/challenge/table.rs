//! The report after the runs of a challenge, and the table after several challenges.

use glomers_check::Validity;
use glomers_protocol::text;
use glomers_workbench::plan::expectation::Expectation;
use glomers_workbench::verdict::WarningKind;

use super::search::Searched;
use super::{Task, next};
use crate::cli::terminal::verdict::{self, Detail, full, metrics};
use crate::course::challenges::Challenge;
use crate::execution::Report;
use crate::store::summary::State;
use crate::text::{shell, wrap};

/// The finished runs of one challenge or demonstration.
pub(super) struct Outcome<'a> {
    /// At least one.
    pub(super) runs: &'a [(&'a Task<'a>, Report)],
    /// The challenge's search, if its runs have passed.
    pub(super) searched: Option<&'a Searched>,
    /// Whether the command runs no other challenge.
    pub(super) is_single: bool,
}

impl Outcome<'_> {
    /// Explains the failed run, or lists the metrics if all runs are valid.
    pub(super) fn to_text(&self, detail: Detail, columns: Option<usize>) -> String {
        let reports = self.runs.iter().map(|(_, report)| report);
        let mut reports = reports.chain(match self.searched {
            Some(Searched::Failed(_, report)) => Some(&**report),
            _ => None,
        });
        let failed = reports.find(|report| report.state() != State::Finished(Validity::Valid));
        match failed {
            Some(report) => verdict::failure(report, &self.footer(report), detail, columns),
            None if detail == Detail::Verdict => {
                self.runs.iter().map(|(_, report)| verdict::headline(report, columns)).collect()
            }
            None => self.success(columns),
        }
    }

    fn task(&self) -> &Task<'_> {
        self.runs[0].0
    }

    fn subject(&self) -> String {
        let Task { title, challenge, .. } = self.task();
        match challenge {
            Some(_) if self.task().is_default_program => {
                format!("The bundled solution to challenge {title}")
            }
            Some(_) => format!("Challenge {title}"),
            None => format!("The {title} demo"),
        }
    }

    fn footer(&self, report: &Report) -> String {
        let mut rows = verdict::next::commands(report, self.is_single);
        if let Some(Challenge { number, .. }) = self.task().challenge
            && report.conclusion.validity == Validity::Invalid
        {
            rows.push(("hint", shell::own(&format!("challenge {number} --hint"))));
        }
        // The metrics of a run that is incorrect or incomplete mean nothing.
        if report.conclusion.headline.as_ref().is_some_and(|headline| headline.limit.is_some()) {
            rows.splice(..0, metrics::targets(report).into_iter().map(|text| ("target", text)));
        }
        let last_line = match self.searched {
            Some(Searched::Failed(kind, _)) => {
                let validity = report.conclusion.validity.max(Validity::Unknown);
                let outcome =
                    if validity == Validity::Invalid { "fails" } else { "has no verdict" };
                let outcome = verdict::colored(outcome, validity);
                format!(
                    "{} passes the official test, but {outcome} with {}.",
                    self.subject(),
                    kind.phrase()
                )
            }
            _ => verdict::last_line(&self.subject(), report),
        };
        format!("{}\n{last_line}\n", verdict::rows(&rows))
    }

    /// The challenge's unofficial goal for a metric, and whether the run reaches it.
    fn goal(&self, path: &str, report: &Report) -> Option<String> {
        let goals = self.task().challenge?.goals();
        let goal: Expectation = goals.iter().find(|goal| goal.starts_with(path))?.parse().ok()?;
        let outcome = if goal.is_met_by(report.figure(path)?) { "met" } else { "missed" };
        Some(format!("optional goal {outcome}: {}", goal.limit_in_words()))
    }

    fn success(&self, columns: Option<usize>) -> String {
        let mut parts = Vec::new();
        for (task, report) in self.runs {
            parts.push(match task.challenge.is_none_or(Challenge::is_official) {
                true => full::explanation(report, &verdict::head(report), columns),
                false => without_failed_requests(report, columns),
            });
            let others = task.figures.iter().map(|path| {
                let goal = self.goal(path, report).map(|goal| format!(" ({goal})"));
                metrics::in_words(path, report.figure(path)) + &goal.unwrap_or_default()
            });
            let lines = metrics::targets(report).into_iter().chain(others);
            parts.push(lines.map(|line| full::paragraph(&line, "  ", "    ", columns)).collect());
        }
        if let Some(Searched::Passed(summary)) = self.searched
            && !summary.is_empty()
        {
            parts.push(full::paragraph(summary, "", "", columns));
        }
        let Task { challenge, time_limit, program, .. } = self.task();
        if let (Some(challenge), Some(limit)) = (challenge, time_limit)
            && !challenge.has_time_limit(*limit)
        {
            let note = "only a run with the official time limit counts as solved.";
            parts.push(full::paragraph(note, "note: ", "  ", columns));
        }
        if program.is_bundled && challenge.is_some() && self.is_single {
            let note = "this is an example solution, so it does not count as solved.";
            parts.push(full::paragraph(note, "note: ", "  ", columns));
        }
        let passed = verdict::colored(&format!("{} passed.", self.subject()), Validity::Valid);
        let next = challenge.and_then(Challenge::next_in_course).filter(|_| self.is_single);
        parts.push(match next {
            Some(next) => {
                let command = text::escape(&next::command(next, program)).into_owned();
                let title = format!("{passed} Next is {}, {}:", next.number, next.title);
                format!("{}\n  {command}\n", wrap::hang(&title, "", "", columns))
            }
            None => passed + "\n",
        });
        parts.retain(|part| !part.is_empty());
        parts.join("\n")
    }
}

/// The verdict on a valid run of a consensus challenge. Requests must fail while there is no
/// leader, so warnings about that are left out.
fn without_failed_requests(report: &Report, columns: Option<usize>) -> String {
    use WarningKind::{ErrorReply, FewSucceeded, LateReply, TimeOut};
    let mut warnings = report.conclusion.warnings.clone();
    warnings.retain(|it| !matches!(it.kind, ErrorReply | FewSucceeded | LateReply | TimeOut));
    let parts = [verdict::headline(report, columns), full::warnings(&warnings, columns)];
    parts.join(if warnings.is_empty() { "" } else { "\n" })
}

/// A run's row in the table that follows several challenges.
pub(super) fn overview_row(task: &Task<'_>, report: &Report) -> String {
    let faults = if task.options.contains("--nemesis") { ", with partitions" } else { "" };
    row(&format!("{}{faults}", task.title), report)
}

pub(super) fn row(title: &str, report: &Report) -> String {
    format!("  {title:34}{}\n", painted(report.state().name()))
}

/// A line of a table, with each verdict in its color.
pub(super) fn painted(line: &str) -> String {
    let paint = |word: &str| match word.trim_end_matches(':') {
        "valid" | "solved" => verdict::colored(word, Validity::Valid),
        "invalid" | "failed" => verdict::colored(word, Validity::Invalid),
        "unknown" | "interrupted" => verdict::colored(word, Validity::Unknown),
        _ => word.to_owned(),
    };
    line.split(' ').map(paint).collect::<Vec<_>>().join(" ")
}
