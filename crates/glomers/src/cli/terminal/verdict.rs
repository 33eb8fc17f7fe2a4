//! The report at the end of a run. It answers four questions, in this order: did the run pass, what
//! went wrong, how did it happen, and what to do next.
//!
//! - `screen` selects what fits on one screen, and [`full`] prints everything;
//! - [`next`] suggests commands, and [`metrics`] formats measurements.

pub(crate) mod full;
pub(crate) mod metrics;
pub(crate) mod next;
pub(crate) mod screen;
mod steps;

use std::io;

use anstyle::{AnsiColor, Style};
use clap::ValueEnum;
use glomers_check::{Validity, Value, edn};
use glomers_platform::tty::Stream;
use glomers_protocol::text;
use glomers_run::Ending;
use glomers_store::summary::State;
use glomers_verdict::Failure;

pub(crate) use self::full::item;
use super::output;
use crate::cli::error::OutputError;
use crate::cli::exit::ExitStatus;
use crate::execution::Report;
use crate::text::wrap;

/// `--format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// A human-readable report.
    Human,
    /// The results as EDN, with Maelstrom's keys.
    Edn,
    /// The results as JSON, with the same keys.
    Json,
    /// JUnit XML, for CI servers.
    Junit,
}

impl Format {
    /// Prints human-readable text: on stdout, or on stderr if stdout holds a document.
    pub(crate) fn print_prose(self, text: &str) -> Result<(), OutputError> {
        match self {
            Self::Human => output::print(text)?,
            _ if text.is_empty() => {}
            Self::Edn | Self::Json | Self::Junit => output::note(text.trim_end()),
        }
        Ok(())
    }

    /// The width of the stream that [`Self::print_prose`] writes to; see [`columns`].
    pub(crate) fn columns(self) -> Option<usize> {
        if self == Self::Human { columns(&io::stdout()) } else { columns(&io::stderr()) }
    }

    /// Prints a results map, if this format is EDN or JSON.
    pub(crate) fn print_map(self, map: &Value) -> Result<(), OutputError> {
        match self {
            Self::Edn => output::print_document(&format!("{}\n", edn::pretty(map))),
            Self::Json => output::print_document(&format!("{}\n", map.to_json_pretty())),
            Self::Human | Self::Junit => Ok(()),
        }
    }
}

/// How much of a report is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Only the verdict: `--quiet`.
    Verdict,
    /// As much as fits on one screen.
    Screen,
    /// Every finding, step and warning: `--verbose`.
    Full,
}

impl Detail {
    pub(crate) fn new(is_quiet: bool, is_verbose: bool) -> Self {
        match (is_quiet, is_verbose) {
            (true, _) => Self::Verdict,
            (false, false) => Self::Screen,
            (false, true) => Self::Full,
        }
    }
}

/// A row at the end of a report: a label, and a value or a command.
pub(crate) type Row = (&'static str, String);

/// Lines longer than this are hard to read, in characters.
const MAX_COLUMNS: usize = 120;

/// The exit status of a run.
pub(crate) fn exit_status(report: &Report) -> ExitStatus {
    let conclusion = &report.conclusion;
    match conclusion.ending {
        Ending::Interrupted { signal } => ExitStatus::Interrupted { signal },
        // Maelstrom fails with an internal error if a node died or did not answer init.
        _ if conclusion.is_aborted => ExitStatus::Internal,
        _ => ExitStatus::of(conclusion.validity),
    }
}

/// Prints the results of a run, which must be the last one that the command stores.
pub(crate) fn print(report: &Report, format: Format, detail: Detail) -> Result<(), OutputError> {
    print_one_of(report, format, detail, true)
}

/// Prints the results of a run. `is_last` says whether `store/latest` will keep pointing to it.
pub(crate) fn print_one_of(
    report: &Report,
    format: Format,
    detail: Detail,
    is_last: bool,
) -> Result<(), OutputError> {
    match format {
        Format::Edn | Format::Json => format.print_map(&report.conclusion.results),
        // JUnit has one document for all runs, which is printed at the end.
        Format::Human | Format::Junit => {
            let next = next::commands(report, is_last);
            format.print_prose(&of_test(report, detail, next, format.columns()))
        }
    }
}

/// Prints the run of a regression test that has failed, like that of any other test.
pub(crate) fn print_regression(
    report: &Report,
    origin: next::Origin,
    is_last: bool,
) -> Result<(), OutputError> {
    let next = next::commands_for(report, origin, is_last);
    output::print(&of_test(report, Detail::Screen, next, Format::Human.columns()))
}

/// The width at which text is wrapped. `None` for a file or a pipe, which gets whole lines.
pub(crate) fn columns(stream: &impl Stream) -> Option<usize> {
    output::columns(stream).map(|columns| columns.clamp(40, MAX_COLUMNS))
}

/// The report of `glomers test`. Scripts search its output for `:valid?` and `trace hash`.
fn of_test(report: &Report, detail: Detail, mut next: Vec<Row>, columns: Option<usize>) -> String {
    if detail == Detail::Verdict {
        return headline(report, columns);
    }
    if report.state() == State::Finished(Validity::Valid) {
        let explanation = full::explanation(report, &head(report), columns);
        return format!("{explanation}\n{}", rows(&metrics::of_test(report)));
    }
    match detail {
        Detail::Full => next.extend(metrics::of_test(report)),
        _ => next.extend(metrics::trace_hash(report)),
    }
    let validity = report.conclusion.validity.to_value();
    let for_scripts = columns.is_none().then(|| format!(" (:valid? {validity})"));
    let last_line = last_line("The test", report) + &for_scripts.unwrap_or_default();
    failure(report, &format!("{}\n{last_line}\n", rows(&next)), detail, columns)
}

/// The report of a run that is not valid, with `footer` at its end.
pub(crate) fn failure(
    report: &Report,
    footer: &str,
    detail: Detail,
    columns: Option<usize>,
) -> String {
    let head = head(report);
    let explanation = match detail {
        Detail::Verdict => return headline(report, columns),
        Detail::Screen => screen::explanation(report, &head, footer, columns),
        Detail::Full => full::explanation(report, &head, columns),
    };
    format!("{explanation}\n{footer}")
}

/// The verdict and its sentence.
pub(crate) fn headline(report: &Report, columns: Option<usize>) -> String {
    full::paragraph(&report.conclusion.sentence, &head(report), "", columns)
}

/// The verdict in two or three words, in color, followed by a space.
pub(crate) fn head(report: &Report) -> String {
    let validity = match (&report.conclusion.ending, report.conclusion.validity) {
        (Ending::Interrupted { .. }, Validity::Valid) => Validity::Unknown,
        (_, validity) => validity,
    };
    colored(glomers_verdict::headline(validity), validity) + " "
}

/// The last line of the report of a run that is not valid. `subject` is `Challenge 3c`, for
/// instance.
pub(crate) fn last_line(subject: &str, report: &Report) -> String {
    let (outcome, validity) = match (report.conclusion.validity, report.state()) {
        (Validity::Invalid, _) => ("failed", Validity::Invalid),
        (_, State::Interrupted) => ("was interrupted", Validity::Unknown),
        _ => ("was inconclusive", Validity::Unknown),
    };
    let outcome = colored(&format!("{subject} {outcome}"), validity);
    let reason = report.conclusion.failure.as_ref().map(Failure::summary);
    let reason = reason.map(|reason| format!(": {}", text::escape(&reason)));
    format!("{outcome} with seed {}{}.", report.seed, reason.unwrap_or_default())
}

/// Bold text in the color of a verdict.
pub(crate) fn colored(words: &str, validity: Validity) -> String {
    let color = match validity {
        Validity::Valid => AnsiColor::Green,
        Validity::Unknown => AnsiColor::Yellow,
        Validity::Invalid => AnsiColor::Red,
    };
    let style = Style::new().bold().fg_color(Some(color.into()));
    format!("{style}{words}{style:#}")
}

/// Rows with their values in one column. A value stays on one line, so that it can be copied.
pub(crate) fn rows(rows: &[Row]) -> String {
    let width = rows.iter().map(|(label, _)| wrap::width(label)).max().unwrap_or_default();
    let row = |(label, value): &Row| format!("  {label:width$}  {}\n", text::escape(value));
    rows.iter().map(row).collect()
}
