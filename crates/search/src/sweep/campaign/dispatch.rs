//! Runs the seeds of a campaign.

use std::ops::ControlFlow;

use glomers_check::Validity;
use glomers_run::CheckedPlan;
use glomers_verdict::Conclusion;

use super::Campaign;
use crate::executor::progress::{Task, location};
use crate::executor::{ExecuteError, Executor, Job};
use crate::judge::Run;
use crate::service::trial::Trial;
use crate::sweep::backlog::{Backlog, UnfinishedSeed};
use crate::sweep::seed::Seed;
use crate::sweep::{SeedResult, Verdict};

/// Runs the job of a seed.
pub type RunJob<'a> = &'a mut dyn FnMut(Job<'_>, &Executor<'_>) -> Result<Conclusion, ExecuteError>;

/// Records the runs of a sweep.
pub trait Recorder: Sync {
    /// What it keeps of one run.
    type Record: Send;

    /// Makes a job of the plan, and passes it to `run`.
    ///
    /// # Errors
    /// As [`Executor::run`].
    fn record(
        &self,
        plan: &CheckedPlan,
        run: RunJob<'_>,
        executor: &Executor<'_>,
    ) -> Result<(Conclusion, Self::Record), ExecuteError>;

    /// Whether the run behind a result is worth keeping.
    fn wants(&self, result: &SeedResult) -> bool;

    /// Where the sweep keeps its unfinished seeds.
    fn backlog(&self) -> &Backlog;
}

struct NoRecorder(Backlog);

/// A result, and its run if the recorder wants it.
type Decided<T> = (SeedResult, Option<Run<T>>);

impl Campaign {
    /// Runs these seeds, and passes the results to `see` in their order, until it breaks.
    ///
    /// # Errors
    /// As [`Executor::for_each`].
    pub fn run(
        &self,
        executor: &Executor<'_>,
        seeds: impl IntoIterator<Item = u64>,
        mut see: impl FnMut(SeedResult) -> ControlFlow<()>,
    ) -> Result<(), ExecuteError> {
        let recorder = NoRecorder(Backlog::default());
        self.run_recorded(executor, &mut seeds.into_iter(), &recorder, &mut |it, _| see(it))
    }

    /// The same, but `see` also gets the runs that the recorder wants.
    ///
    /// # Errors
    /// As [`Executor::for_each`].
    pub fn run_recorded<R: Recorder>(
        &self,
        executor: &Executor<'_>,
        seeds: &mut dyn Iterator<Item = u64>,
        recorder: &R,
        see: &mut dyn FnMut(SeedResult, Option<Run<R::Record>>) -> ControlFlow<()>,
    ) -> Result<(), ExecuteError> {
        let backlog = recorder.backlog();
        let seeds = seeds.take_while(|seed| backlog.admits(*seed));
        // A thread may take a seed long before it begins.
        let decide = |seed, executor: &Executor<'_>| {
            backlog.admits(seed).then(|| self.decide(seed, recorder, executor)).transpose()
        };
        executor.for_each(seeds, decide, |decided| {
            let Some((result, run)) = decided else { return ControlFlow::Continue(()) };
            backlog.remove(result.seed);
            see(result, run)
        })
    }

    /// Runs a seed. That of a service is a suspect from its first failed run until its verdict.
    fn decide<R: Recorder>(
        &self,
        number: u64,
        recorder: &R,
        executor: &Executor<'_>,
    ) -> Result<Decided<R::Record>, ExecuteError> {
        let (seed, backlog) = (self.seed(number)?, recorder.backlog());
        let executor = &executor.for_task(self.task(&seed));
        let description = seed.plan.has_test().then(|| match seed.variation.as_str() {
            "" => "a failed run".to_owned(),
            variation => format!("a failed run: {variation}"),
        });
        let suspect = || {
            if let Some(description) = &description {
                let suspects = vec![description.clone()];
                backlog.update(UnfinishedSeed { seed: number, suspects, cleared: None });
            }
        };
        let (result, run) = seed.decide(|seed| {
            let run = execute(seed, recorder, executor)?;
            if run.conclusion.validity != Validity::Valid {
                suspect();
            }
            Ok(run)
        })?;
        // The result may have to wait for an earlier seed.
        match result.validity {
            Verdict::Valid => backlog.remove(number),
            Verdict::Invalid | Verdict::Unknown => suspect(),
        }
        let run = recorder.wants(&result).then_some(run);
        Ok((result, run))
    }

    /// What a seed tries, in the words of the progress.
    fn task(&self, seed: &Seed) -> Task {
        if self.probe_seeds.contains(&seed.number) {
            let action = "replaying an earlier failure".to_owned();
            return Task { label: None, action, location: None };
        }

        // The planned faults have the first positions.
        let number = self.position(seed.number) + 1;
        let planned = self.size.trials as u64;
        let label = if number <= planned {
            format!("fault {number} of {planned}")
        } else {
            format!("extra attempt {}", number - planned)
        };
        let Some(Trial { action, point, .. }) = &seed.trial else {
            return Task { label: Some(label), action: "random faults".to_owned(), location: None };
        };
        let location = point.as_ref().map(|point| location(point.kind, &point.src, &point.dest));
        Task { label: Some(label), action: action.to_string(), location }
    }
}

fn execute<R: Recorder>(
    seed: Seed,
    recorder: &R,
    executor: &Executor<'_>,
) -> Result<Run<R::Record>, ExecuteError> {
    let mut run_job = |job: Job<'_>, executor: &Executor<'_>| {
        Ok(executor.run(job.within(seed.max_work))?.conclusion)
    };
    let (conclusion, record) = recorder.record(&seed.plan, &mut run_job, executor)?;
    Ok(Run { plan: seed.plan, conclusion, record })
}

impl Recorder for NoRecorder {
    type Record = ();

    fn record(
        &self,
        plan: &CheckedPlan,
        run: RunJob<'_>,
        executor: &Executor<'_>,
    ) -> Result<(Conclusion, ()), ExecuteError> {
        Ok((run(Job::new(plan), executor)?, ()))
    }

    fn wants(&self, _: &SeedResult) -> bool {
        false
    }

    fn backlog(&self) -> &Backlog {
        &self.0
    }
}
