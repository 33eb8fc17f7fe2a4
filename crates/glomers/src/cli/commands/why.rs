//! `glomers why`: what happened to the operations, values and nodes of a run's findings.

use std::io;
use std::path::Path;

use clap::Args;
use glomers_check::Finding;
use glomers_diagnosis::trail::Trail;
use glomers_report::check::Source;
use glomers_report::why;
use glomers_store::run_directory::files;
use glomers_store::run_directory::manifest::RunFile;

use crate::cli::args::runs::RunArgument;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::{self, full};

/// The maximum number of findings that get a trail.
const MAX_TRAILS: usize = 5;

/// The options of `glomers why`.
#[derive(Debug, Args)]
pub(crate) struct WhyArguments {
    #[command(flatten)]
    run: RunArgument,

    /// Trace this value (JSON or plain text) instead of the findings.
    #[arg(long, value_name = "VALUE", conflicts_with = "operation")]
    value: Option<String>,

    /// Trace the operation with this index in the history.
    #[arg(long, value_name = "NUMBER")]
    operation: Option<u64>,
}

impl WhyArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let directory = &self.run.path;
        let run = RunFile::read(directory).map_err(|error| {
            if !directory.join(files::JOURNAL).exists() && Source::find(directory).is_ok() {
                let reason = format!(
                    "it has operations, but no {} with the messages between nodes: another tool \
                     recorded it. Use `glomers check` to check its history",
                    files::JOURNAL
                );
                return refused(directory, &reason);
            }
            refused(directory, &format!("its {} can't be read: {error}", files::RUN))
        })?;
        let unreadable = |error: io::Error| {
            refused(directory, &format!("its {} can't be read: {error}", files::JOURNAL))
        };
        if let Some(text) = &self.value {
            show(&why::value(directory, &why::parse_value(text)).map_err(unreadable)?)?;
            return Ok(ExitStatus::Valid);
        }
        if let Some(index) = self.operation {
            let trail = why::operation(directory, index).map_err(unreadable)?;
            let trail = trail.ok_or_else(|| {
                refused(
                    directory,
                    &format!("it has no operation {index}; history.txt lists the indices"),
                )
            })?;
            show(&trail)?;
            return Ok(ExitStatus::Valid);
        }
        explain_findings(directory, &run)
            .map_err(unreadable)?
            .iter()
            .try_for_each(|section| output::print(&format!("{section}\n")))?;
        Ok(ExitStatus::Valid)
    }
}

/// The verdict, each finding with its trail, and the warnings, as sections of text.
fn explain_findings(directory: &Path, run: &RunFile) -> io::Result<Vec<String>> {
    let paragraph = |text: &str| full::paragraph(text, "", "", columns());
    let mut sections: Vec<String> = run.sentence.as_deref().map(paragraph).into_iter().collect();
    let headline = why::headline(directory, run);
    let mut explained: Vec<&Finding> = Vec::new();
    let mut first_trail = None;
    let mut stored = why::stored(directory);
    // Among servers, further trails would repeat the same faults and log lines.
    let max_trails = if run.plan.has_tcp() { 1 } else { MAX_TRAILS };
    for (index, finding) in headline.iter().chain(&run.findings).enumerate() {
        // The verdict quotes a stored headline. A recovered one may be worded differently.
        let verdict = run.sentence.as_deref().unwrap_or_default();
        let is_quoted =
            index == 0 && (run.headline.is_some() || verdict.contains(&finding.sentence));
        if !is_quoted && !why::is_hint(finding) {
            sections.push(paragraph(&finding.sentence));
        }
        let is_new =
            explained.iter().all(|other| !glomers_diagnosis::have_one_trail(other, finding));
        if !is_new || !glomers_diagnosis::has_trail(finding) || explained.len() == max_trails {
            continue;
        }
        explained.push(finding);
        if let Some(trail) = why::finding(directory, finding)? {
            let trail = stored.take().unwrap_or(trail);
            sections.push(full::trail(&trail, columns()));
            first_trail.get_or_insert(trail);
        }
        // A trail among servers has the outcomes of its operations.
        if !run.plan.has_tcp() || first_trail.is_none() {
            sections.push(full::calls(&why::excerpt(directory, finding)?, columns()));
        }
    }
    if first_trail.is_none() {
        sections.push(paragraph(
            "No finding of this run has a trail. Use --value or --operation to trace any value or \
             operation.",
        ));
    }
    sections.push(full::warnings(&run.warnings, columns()));
    let hint = why::hint(&run.findings, first_trail.as_ref(), &run.warnings);
    sections.push(full::hint_line(hint, columns()));
    sections.retain(|section| !section.is_empty());
    Ok(sections)
}

fn show(trail: &Trail) -> Result<(), CliError> {
    Ok(output::print(&(full::trail(trail, columns()) + &full::hint_line(trail.hint(), columns())))?)
}

fn columns() -> Option<usize> {
    verdict::columns(&io::stdout())
}

fn refused(directory: &Path, reason: &str) -> CliError {
    CliError::Arguments(format!("can't explain {}: {reason}.", directory.display()))
}
