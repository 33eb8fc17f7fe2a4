//! The report after the runs of a challenge, and the table after several challenges.

use glomers_check::Validity;
use glomers_plan::expectation::Expectation;
use glomers_platform::shell;
use glomers_protocol::text;
use glomers_verdict::{Failure, WarningKind};
use glomers_workloads::challenges::Challenge;

use super::step::{Failed, Step};
use super::summary::Summary;
use super::{Task, next};
use crate::cli::terminal::verdict::{self, Detail, full, metrics};
use crate::execution::Report;
use crate::text::wrap;

/// The finished runs of one challenge or demonstration.
pub(super) struct Outcome<'a> {
    /// The official tests. There is at least one.
    pub(super) tasks: &'a [Task<'a>],
    /// Those that have passed, with their runs.
    pub(super) passed: &'a [(&'a Task<'a>, Report)],
    /// Whether the command runs no other challenge.
    pub(super) is_single: bool,
}

impl Outcome<'_> {
    fn task(&self) -> &Task<'_> {
        &self.tasks[0]
    }

    fn passes_official_tests(&self) -> bool {
        self.passed.len() == self.tasks.len()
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

    /// The report after a signal, if no stored run was in progress.
    pub(super) fn interruption(&self) -> String {
        let state = match self.passes_official_tests() {
            true => "passes the official test, but its search was interrupted",
            false => "was interrupted",
        };
        format!("{} {state}.\n", self.subject())
    }

    /// Like [`overview_row`], for the step that has failed.
    pub(super) fn failed_row(&self, Failed { step, report, .. }: &Failed) -> String {
        let title = self.task().title;
        match *step {
            Step::Reduced(_) => row(title, report),
            Step::Official(index) => overview_row(&self.tasks[index], report),
            Step::Seed { .. } => row(&format!("{title}, search"), report),
        }
    }

    /// The end of the report on the step that has failed.
    pub(super) fn footer(&self, failed: &Failed) -> String {
        let Failed { step, report, .. } = failed;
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
        if let Step::Reduced(reduction) = step {
            let (name, value) = reduction.option();
            rows.insert(0, ("test", format!("the official one, but with {name} {value}")));
        }
        let last_line = match step {
            Step::Seed { .. } => self.last_line_of_search(failed),
            _ => verdict::last_line(&self.subject(), report),
        };
        format!("{}\n{last_line}\n", verdict::rows(&rows))
    }

    /// Names the conditions that the failure needs, or else its kind. The seed is omitted, because
    /// it is not the one that `--seed` sets.
    fn last_line_of_search(&self, Failed { report, conditions, .. }: &Failed) -> String {
        let but = if self.passes_official_tests() { "passes the official test, but " } else { "" };
        let fails = verdict::colored("fails", Validity::Invalid);
        let how = if conditions.is_empty() {
            let kind = report.conclusion.failure.as_ref().map(Failure::summary);
            format!("its search: {}", text::escape(&kind.unwrap_or_default()))
        } else {
            format!("with {}", conditions.join(" and "))
        };
        format!("{} {but}{fails} {how}.", self.subject())
    }

    /// The challenge's unofficial goal for a metric, and whether the run reaches it.
    fn goal(&self, path: &str, report: &Report) -> Option<String> {
        let goals = self.task().challenge?.goals();
        let goal: Expectation = goals.iter().find(|goal| goal.starts_with(path))?.parse().ok()?;
        let outcome = if goal.is_met_by(report.figure(path)?) { "met" } else { "missed" };
        Some(format!("optional goal {outcome}: {}", goal.limit_in_words()))
    }

    /// The report on a pass, with the metrics and the `summary` of the search.
    pub(super) fn success(
        &self,
        summary: &Summary,
        detail: Detail,
        columns: Option<usize>,
    ) -> String {
        if detail == Detail::Verdict {
            return self.passed.iter().map(|(_, run)| verdict::headline(run, columns)).collect();
        }
        let mut parts = Vec::new();
        for (task, report) in self.passed {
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
        let sentences = summary.to_string();
        if !sentences.is_empty() {
            parts.push(full::paragraph(&sentences, "", "", columns));
        }
        let Task { challenge, program, .. } = self.task();
        if challenge.is_some() && self.task().scored_challenge().is_none() {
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
        parts.extend(self.skipped_runs(summary, columns));
        parts.retain(|part| !part.is_empty());
        parts.join("\n")
    }

    /// The last line of a pass that has skipped much of its search.
    fn skipped_runs(&self, summary: &Summary, columns: Option<usize>) -> Option<String> {
        let (skipped, possible) = summary.much_skipped()?;
        let Task { title, program, is_default_program, .. } = self.task();
        let command = if *is_default_program {
            shell::own(&format!("challenge {title} --full"))
        } else {
            next::with_program(&format!("{title} --full"), program)
        };
        let sentence =
            format!("{skipped} of the search's {possible} runs were skipped. To run all:");
        let fits = columns.is_none_or(|it| wrap::width(&sentence) + wrap::width(&command) < it);
        let separator = if fits { " " } else { "\n  " };
        Some(format!("{sentence}{separator}{}\n", text::escape(&command)))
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

fn row(title: &str, report: &Report) -> String {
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
