//! The failed runs that a project keeps as tests: `glomers replay` of their folder.

use std::ops::ControlFlow;
use std::path::Path;

use glomers_check::Validity;
use glomers_protocol::text::{count, escape_lines};
use glomers_workbench::executor::{Executor, Job};
use glomers_workbench::regressions::{self, FOLDER, Regression};

use super::recorded::{RecordedArguments, refused};
use crate::cli::args::Sources;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::verdict::Format;
use crate::cli::terminal::{output, verdict};
use crate::store::run_directory::files;
use crate::text::shell;

/// How many failures are stored and explained.
const MAX_STORED: usize = 5;

/// Whether a path is a folder of kept runs, as opposed to a run directory.
pub(crate) fn is_folder(path: &Path) -> bool {
    let is_run = [files::RUN, files::JOURNAL, files::HISTORY_EDN]
        .iter()
        .any(|file| path.join(file).exists());
    path.is_dir() && !is_run
}

/// Repeats all runs of a folder, and stores those that still fail.
pub(super) fn repeat_all(
    recorded: &RecordedArguments,
    sources: &Sources,
) -> Result<ExitStatus, CliError> {
    let folder = &recorded.path;
    let kept = regressions::read(folder).map_err(|error| CliError::Arguments(error.to_string()))?;
    if kept.is_empty() && !folder.ends_with(FOLDER) {
        return Err(refused(
            folder,
            "it is neither the directory of a run nor a folder that `glomers keep` has filled",
        ));
    }
    let settings = recorded.settings(sources)?;
    let executor = settings.executor(None);
    let run = |index: usize, executor: &Executor<'_>| {
        Ok((&kept[index], executor.run(Job::new(kept[index].replay.checked()))?.conclusion))
    };
    let (mut lines, mut failing) = (String::new(), Vec::new());
    let bar = Bar::new("replay", Some(kept.len() as u64), "{pos} of {len} kept runs");
    executor.for_each(0..kept.len(), run, |(regression, conclusion)| {
        bar.advance();
        let path = shell::path(&regression.path);
        lines += &if regressions::fails(&conclusion) {
            failing.push(regression);
            format!("fails   {path}\n")
        } else if conclusion.validity == Validity::Valid {
            format!("passes  {path}\n")
        } else {
            format!("passes  {path}: {}\n", escape_lines(&conclusion.sentence))
        };
        ControlFlow::Continue(())
    })?;
    drop(bar);
    output::print(&lines)?;
    for Regression { path, replay } in failing.iter().take(MAX_STORED) {
        output::print(&format!("\n{}\n", shell::path(path)))?;
        let mut report = settings.record(replay.checked())?;
        executor.check()?;
        // The run is already kept, and usually shrunk. Without a failure, the report does not
        // suggest either again.
        report.conclusion.failure = None;
        verdict::print(&report, Format::Human, verdict::Detail::Screen)?;
    }
    let (all, failed) = (count(kept.len() as u64, "kept run"), failing.len());
    output::print(&format!("\n{all}: {} passed, {failed} failed\n", kept.len() - failed))?;
    Ok(if failing.is_empty() { ExitStatus::Valid } else { ExitStatus::Invalid })
}
