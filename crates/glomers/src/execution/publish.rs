//! The reports of a run that has ended: diagrams and plots.

use glomers_check::Mode;
use glomers_plan::Plan;
use glomers_platform::threads::both;
use glomers_report::pictures::ReportError;
use glomers_report::pictures::cycles::write_cycles;
use glomers_report::pictures::plots::write_plots;
use glomers_store::run_directory::{RunDirectory, StoreError, files};
use glomers_verdict::Conclusion;

use super::history::{Collected, HistoryError, HistoryFollower};
use super::independent;

/// Why a report can't be generated.
#[derive(Debug, thiserror::Error)]
pub enum PublishError {
    /// A file can't be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A picture can't be rendered or written.
    #[error(transparent)]
    Report(#[from] ReportError),
    /// The history can't be written.
    #[error(transparent)]
    History(#[from] HistoryError),
}

/// Writes every report of a run into its directory. The plots are drawn in parallel with the rest.
/// [`Mode::Compat`] adds the files of each key, which scripts for Maelstrom expect.
///
/// # Errors
/// [`PublishError`] for the first report that can't be written. The others are still written.
pub(crate) fn write_reports(
    directory: &RunDirectory,
    conclusion: &Conclusion,
    history: HistoryFollower,
    plan: &Plan,
    mode: Mode,
) -> Result<(), PublishError> {
    let title = format!("{}, seed {}", plan.workload, plan.seed);
    if !conclusion.faults.is_empty() {
        directory.write(files::FAULTS, conclusion.faults.to_string())?;
    }
    // The playground draws the run from its journal, and loads faster without these pictures.
    if cfg!(target_family = "wasm") {
        history.finish()?;
        return Ok(());
    }
    let (plots, written) = both(
        || write_plots(&conclusion.perf, &title, directory.path()),
        || -> Result<(), PublishError> {
            let cycles = write_cycles(&conclusion.results, directory.path());
            write_diagrams(directory, &title, conclusion, history)?;
            if mode == Mode::Compat {
                independent::write(directory, &conclusion.results)?;
            }
            cycles?;
            Ok(())
        },
    );
    written.and(plots.map_err(PublishError::from))
}

fn write_diagrams(
    directory: &RunDirectory,
    title: &str,
    conclusion: &Conclusion,
    history: HistoryFollower,
) -> Result<(), PublishError> {
    let Collected { mut timeline, mut messages } = history.finish()?;
    timeline.set_total(conclusion.counts.invoked);
    messages.set_total(conclusion.statistics.all.msg_count);
    directory
        .replace(files::TIMELINE, |path| timeline.write(title, path).map_err(PublishError::from))?;
    directory
        .replace(files::MESSAGES, |path| messages.write(title, path).map_err(PublishError::from))
}
