//! Replays a failed run to read the stacks of the threads that have sent requests or stalled. The
//! other runs of a search, which no report explains, then don't pay for them.

use std::io;
use std::path::Path;

use glomers_run::CheckedPlan;
use glomers_search::executor::{Executor, Job};
use glomers_store::run_directory::{files, stacks};
use glomers_verdict::Conclusion;
use glomers_world::HAS_SUPERVISOR;

/// Adds its stacks to the directory of a run under virtual time, if its report can use them. Call
/// it after the run without faults.
pub(super) fn add_stacks(
    directory: &Path,
    plan: &CheckedPlan,
    conclusion: &Conclusion,
    executor: &Executor<'_>,
) -> io::Result<()> {
    let has_senders = plan.has_test() && !has_no_source_lines(directory);
    let is_useful = conclusion.trail.is_some() && (has_senders || conclusion.has_stalls());
    if !HAS_SUPERVISOR || !is_useful {
        return Ok(());
    }
    let mut job = Job::new(plan);
    let recorder = job.world().record_stacks();
    match executor.run(job) {
        // In any other run, the same numbers would be those of other records.
        Ok(replay) if replay.conclusion.trace_hash == conclusion.trace_hash => {
            stacks::write(directory, &recorder.take())
        }
        _ => Ok(()),
    }
}

/// Whether the same programs have shown no stack in the run without faults, as those of Java and
/// Node.js do.
fn has_no_source_lines(directory: &Path) -> bool {
    let without_faults = directory.join(files::WITHOUT_FAULTS);
    without_faults.exists() && !without_faults.join(files::STACKS).exists()
}
