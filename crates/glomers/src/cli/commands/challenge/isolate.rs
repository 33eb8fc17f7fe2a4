//! Shrinks a failure of the search until its report shows the fault that matters.
//!
//! Fewer operations would not improve the report, which lists only those that prove the violation.

use glomers_platform::signals;
use glomers_protocol::text::count;
use glomers_run::CheckedPlan;
use glomers_search::executor::{Executor, Job};
use glomers_search::shrink::brief::shrink_briefly;
use glomers_search::shrink::{Shrinker, TriedRun};
use glomers_verdict::WarningKind;

use super::budget::{Budget, END_OF_SHRINKING};
use crate::cli::commands::recorded::{of_directory, read_run_file};
use crate::cli::commands::shrink;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::execution::Report;

/// Bisection finds one fault among hundreds in fewer runs. The user is waiting for the report.
const MAX_RUNS: u64 = 40;

/// A smaller stored run to report in place of `found`, and its plan.
pub(super) fn isolate_fault(
    found: &mut Report,
    settings: &Settings,
    executor: &Executor<'_>,
    budget: &mut Budget,
) -> Result<Option<(Report, CheckedPlan)>, CliError> {
    let can_shrink = budget.spent() < END_OF_SHRINKING;
    let Some(failure) = found.conclusion.failure.clone().filter(|_| can_shrink) else {
        return Ok(None);
    };

    let bar = Bar::new("shrink", None, "");
    let replay = of_directory(&found.directory, &read_run_file(&found.directory)?)?;
    let first = executor.run(Job::new(replay.checked()).with_history())?;
    budget.charge(first.conclusion.work());
    let first = TriedRun::new(replay.plan(), first.conclusion, &first.history);
    let Ok(shrinker) = Shrinker::new(first, &replay, &failure, MAX_RUNS) else {
        found.conclusion.add_explanation(
            "A replay did not fail in the same way, so this run is not shrunk. The node may depend \
             on something that virtual time does not control.",
        );
        return Ok(None);
    };

    // The shrinker counts its own work, and is stopped here if the CPU time runs out first.
    let max_work = budget.work_until(END_OF_SHRINKING);
    let stop = signals::cancel().child();
    let limited = executor.clone().until(&stop);
    let (mut shrunk, work) = shrink_briefly(shrinker, max_work, &limited, &mut |progress| {
        bar.show(0, format!("{} left after {}", progress.size, count(progress.runs, "run")));
        if budget.spent() >= END_OF_SHRINKING {
            stop.cancel();
        }
    })?;
    budget.charge(work);
    executor.check()?;
    if shrunk.after == shrunk.before {
        return Ok(None);
    }

    shrunk.replay = shrunk.replay.with_architecture(settings.program.architecture(replay.plan()));
    let mut small = settings.record_shrunk(shrunk.replay.checked())?;
    executor.check()?;
    if small.conclusion.failure.is_none() {
        return Ok(None);
    }
    let choices = shrink::choices(&shrunk, &small.conclusion.sentence);
    shrink::mark_as_shrunk(&small.directory, &choices, Some(&found.directory))?;
    // These are advice for the author of a fault script.
    small.conclusion.warnings.retain(|warning| warning.kind != WarningKind::IdleFault);
    Ok(Some((small, shrunk.replay.checked().clone())))
}
