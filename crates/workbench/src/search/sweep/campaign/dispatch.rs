//! Runs the seeds of a campaign. The suspects of a batch precede all later seeds, so that a sweep
//! reports a finding soon, and in the same order on any number of threads.

use std::collections::{BTreeSet, VecDeque};
use std::iter;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

use glomers_check::Validity;

use super::Campaign;
use crate::executor::{ExecuteError, Executor, Job};
use crate::run::CheckedPlan;
use crate::search::judge::Run;
use crate::search::sweep::backlog::{Backlog, UnfinishedSeed};
use crate::search::sweep::batch::BatchSeed;
use crate::search::sweep::seed::Seed;
use crate::search::sweep::{Behavior, SeedResult, Verdict};
use crate::verdict::Conclusion;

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
type Decided<T> = Box<(SeedResult, Option<Box<Run<T>>>)>;

/// How far a seed has come.
enum Task<'a, T> {
    New(u64),
    /// Some of its faults have to run alone, or have just done so.
    Batch(Box<BatchSeed<'a, T>>),
    Done(Decided<T>),
}

impl Campaign {
    /// Runs these seeds, and passes the results to `see` in their order, until it breaks. The
    /// result of a batch follows those of its suspects, whose seeds need not be among `seeds`.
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
        let mut see = |decided: Decided<R::Record>| {
            backlog.remove(decided.0.seed);
            see(decided.0, decided.1.map(|run| *run))
        };
        let mut seeds = seeds.take_while(|seed| backlog.admits(*seed));
        let (mut postponed, mut suspects) = (VecDeque::new(), BTreeSet::new());
        loop {
            let mut new = seeds.by_ref().filter(|seed| !suspects.contains(seed));
            let batch =
                self.run_until_suspects(executor, &mut postponed, &mut new, recorder, &mut see)?;
            let Some(mut batch) = batch else { return Ok(()) };
            let due = batch.take_due().into_iter().map(|(trial, scope)| self.seed_of(trial, scope));
            let mut flow = ControlFlow::Continue(());
            let judge =
                |seed, executor: &Executor<'_>| self.judge_suspect(seed, recorder, executor);
            let ended = executor.for_each(due, judge, |decided| {
                suspects.insert(decided.0.seed);
                batch.explain(&decided.0);
                flow = see(decided);
                flow
            });
            if ended.is_err() || flow.is_break() {
                batch.record_in(backlog);
                return ended;
            }
            postponed.retain(|task| task.single_seed().is_none_or(|it| !suspects.contains(&it)));
            postponed.push_front(Task::Batch(batch));
        }
    }

    /// Runs the `postponed` tasks and then new seeds, until it is the turn of a batch with
    /// suspects. The tasks that other threads have taken by then are postponed, with their
    /// progress.
    fn run_until_suspects<'a, R: Recorder>(
        &'a self,
        executor: &Executor<'_>,
        postponed: &mut VecDeque<Task<'a, R::Record>>,
        seeds: &mut dyn Iterator<Item = u64>,
        recorder: &R,
        see: &mut dyn FnMut(Decided<R::Record>) -> ControlFlow<()>,
    ) -> Result<Option<Box<BatchSeed<'a, R::Record>>>, ExecuteError> {
        let (mut first, mut later, is_paused) = (None, Vec::new(), AtomicBool::new(false));
        // Further batches would only add to the suspects that a budget has to wait for.
        let has_suspects = AtomicBool::new(false);
        let tasks = iter::from_fn(|| match has_suspects.load(Ordering::Relaxed) {
            true => None,
            false => postponed.pop_front().or_else(|| seeds.next().map(Task::New)),
        });
        let work = |task, executor: &Executor<'_>| match is_paused.load(Ordering::Relaxed) {
            true => Ok(task),
            false => self.advance(task, recorder, executor).inspect(|task| {
                has_suspects.fetch_or(matches!(task, Task::Batch(_)), Ordering::Relaxed);
            }),
        };
        executor.for_each(tasks, work, |task| {
            match task {
                Task::Done(decided) if first.is_none() => return see(decided),
                Task::Batch(batch) if first.is_none() => {
                    first = Some(batch);
                    is_paused.store(true, Ordering::Relaxed);
                }
                task => later.push(task),
            }
            ControlFlow::Continue(())
        })?;
        later.into_iter().rev().for_each(|task| postponed.push_front(task));
        Ok(first)
    }

    fn advance<'a, R: Recorder>(
        &'a self,
        task: Task<'a, R::Record>,
        recorder: &R,
        executor: &Executor<'_>,
    ) -> Result<Task<'a, R::Record>, ExecuteError> {
        match task {
            Task::New(seed) if recorder.backlog().admits(seed) => match self.batch(seed)? {
                Some(batch) => self.advance(Task::Batch(Box::new(batch)), recorder, executor),
                None => self.decide(seed, recorder, executor).map(Task::Done),
            },
            // The constant keeps batches out of the playground's download.
            Task::Batch(mut batch) if glomers_world::HAS_SUPERVISOR => {
                let execute = |seed| execute(seed, recorder, executor);
                if batch.advance(&execute, recorder.backlog())? {
                    return Ok(Task::Batch(batch));
                }
                let (result, run) = batch.finish(&execute)?;
                Ok(Task::Done(decided(result, run, recorder)))
            }
            task => Ok(task),
        }
    }

    fn judge_suspect<R: Recorder>(
        &self,
        seed: u64,
        recorder: &R,
        executor: &Executor<'_>,
    ) -> Result<Decided<R::Record>, ExecuteError> {
        if let Some(result) = recorder.backlog().earlier_result(seed) {
            return Ok(decided(result.clone(), None, recorder));
        }
        let (result, run) = self.seed(seed)?.decide(|seed| execute(seed, recorder, executor))?;
        Ok(decided(result, Some(run), recorder))
    }

    /// Runs a seed that belongs to no batch. That of a service is its own suspect once a run fails.
    fn decide<R: Recorder>(
        &self,
        number: u64,
        recorder: &R,
        executor: &Executor<'_>,
    ) -> Result<Decided<R::Record>, ExecuteError> {
        let (seed, backlog) = (self.seed(number)?, recorder.backlog());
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
        Ok(decided(result, Some(run), recorder))
    }
}

impl<T> Task<'_, T> {
    fn single_seed(&self) -> Option<u64> {
        match self {
            Self::New(seed) => Some(*seed),
            Self::Done(decided) => Some(decided.0.seed),
            Self::Batch(_) => None,
        }
    }
}

fn decided<R: Recorder>(
    result: SeedResult,
    run: Option<Run<R::Record>>,
    recorder: &R,
) -> Decided<R::Record> {
    let run = run.filter(|_| recorder.wants(&result)).map(Box::new);
    Box::new((result, run))
}

fn execute<R: Recorder>(
    seed: Seed,
    recorder: &R,
    executor: &Executor<'_>,
) -> Result<Run<(Behavior, R::Record)>, ExecuteError> {
    let mut behavior = Behavior::default();
    let mut run_job = |job: Job<'_>, executor: &Executor<'_>| {
        let run = seed.execute(job, executor)?;
        behavior = run.record;
        Ok(run.conclusion)
    };
    let (conclusion, record) = recorder.record(&seed.plan, &mut run_job, executor)?;
    Ok(Run { plan: seed.plan, conclusion, record: (behavior, record) })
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
