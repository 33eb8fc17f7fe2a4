//! Shrinks a failure of the search until its report shows the fault that matters.
//!
//! Fewer operations would not improve the report, which lists only those that prove the violation.

use glomers_protocol::text::count;
use glomers_workbench::executor::{Executor, Job};
use glomers_workbench::internal::shrink_briefly;
use glomers_workbench::search::shrink::{Shrinker, TriedRun};
use glomers_workbench::verdict::WarningKind;

use crate::cli::commands::recorded::{of_directory, read_run_file};
use crate::cli::commands::shrink;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::execution::Report;

/// Starting a node can cost more than its counted work shows.
const MAX_RUNS: u64 = 40;

/// The stored run to report in place of `found`.
pub(super) fn isolate_fault(
    mut found: Report,
    settings: &Settings,
    executor: &Executor<'_>,
) -> Result<Report, CliError> {
    match shrunk_run(&mut found, settings, executor) {
        // A signal ends the shrink, but the failure is proven already.
        Err(_) if executor.check().is_err() => Ok(found),
        shrunk => Ok(shrunk?.unwrap_or(found)),
    }
}

fn shrunk_run(
    found: &mut Report,
    settings: &Settings,
    executor: &Executor<'_>,
) -> Result<Option<Report>, CliError> {
    // In the playground, each run would take seconds.
    let failure = found.conclusion.failure.clone().filter(|_| glomers_world::HAS_SUPERVISOR);
    let Some(failure) = failure else { return Ok(None) };
    let bar = Bar::new("shrink", None, "");
    let replay = of_directory(&found.directory, &read_run_file(&found.directory)?)?;
    let first = executor.run(Job::new(replay.checked()).with_history())?;
    let first = TriedRun::new(replay.plan(), first.conclusion, &first.history);
    let Ok(shrinker) = Shrinker::new(first, &replay, &failure, MAX_RUNS) else {
        found.conclusion.add_explanation(
            "A replay did not fail in the same way, so this run is not shrunk. The node may depend \
             on something that virtual time does not control.",
        );
        return Ok(None);
    };
    let mut shrunk = shrink_briefly(shrinker, executor, &mut |progress| {
        bar.show(0, format!("{} left after {}", progress.size, count(progress.runs, "run")));
    })?;
    if shrunk.after == shrunk.before {
        return Ok(None);
    }
    shrunk.replay = shrunk.replay.with_architecture(settings.program.architecture(replay.plan()));
    let mut small = settings.record(shrunk.replay.checked())?;
    executor.check()?;
    if small.conclusion.failure.is_none() {
        return Ok(None);
    }
    let choices = shrink::choices(&shrunk, &small.conclusion.sentence);
    shrink::mark_as_shrunk(&small.directory, &choices, Some(&found.directory))?;
    // These are advice for the author of a fault script.
    small.conclusion.warnings.retain(|warning| warning.kind != WarningKind::IdleFault);
    Ok(Some(small))
}
