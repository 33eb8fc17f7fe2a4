//! Repeats a failed run from a boot. That audits the cache, and reads the stacks of the threads
//! that have sent requests or stalled. The other runs of a search, which no report explains, pay
//! for neither.

use std::path::Path;

use glomers_check::Validity;
use glomers_run::CheckedPlan;
use glomers_search::executor::{ExecuteError, Executor, Job};
use glomers_store::run_directory::files;
use glomers_verdict::Conclusion;
use glomers_world::cache::Ledger;
use glomers_world::{HAS_SUPERVISOR, Stacks};

use super::TestError;

/// Returns the stacks of a stored run under virtual time, if its report can use them. Call it after
/// the run without faults. `ledger` is that of the caches, if one may have shortened the run.
pub(super) fn repeat(
    directory: &Path,
    plan: &CheckedPlan,
    conclusion: &Conclusion,
    ledger: Option<Ledger>,
    executor: &Executor<'_>,
) -> Result<Option<Stacks>, TestError> {
    let has_senders = plan.has_test() && !has_no_source_lines(directory);
    let needs_stacks = conclusion.trail.is_some() && (has_senders || conclusion.has_stalls());
    let ledger = ledger.filter(|_| conclusion.validity != Validity::Valid);
    if !HAS_SUPERVISOR || !needs_stacks && ledger.is_none() {
        return Ok(None);
    }
    let mut job = Job::new(plan);
    let recorder = needs_stacks.then(|| job.world().record_stacks());
    let repeated = match ledger {
        Some(ledger) => executor.audit(job, conclusion, &ledger),
        None => executor.run_from_boot(job),
    };
    match repeated {
        // In any other run, the same numbers would be those of other records.
        Ok(run) if run.conclusion.trace_hash == conclusion.trace_hash => {
            Ok(recorder.map(|recorder| recorder.take()))
        }
        Err(ExecuteError::SpoiledCache) => Err(TestError::SpoiledCache),
        _ => Ok(None),
    }
}

/// Whether the same programs have shown no stack in the run without faults, as those of Java and
/// Node.js do.
fn has_no_source_lines(directory: &Path) -> bool {
    let without_faults = directory.join(files::WITHOUT_FAULTS);
    without_faults.exists() && !without_faults.join(files::STACKS).exists()
}
