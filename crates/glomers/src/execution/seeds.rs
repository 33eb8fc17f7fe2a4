//! Records the seeds of a sweep in temporary directories, so that a failed one can be stored
//! without running it again. `real_time` does the same on a system without virtual time.

pub(crate) mod real_time;

use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;

use glomers_plan::Plan;
use glomers_platform::clock::Stopwatch;
use glomers_platform::scratch::Scratch;
use glomers_run::{CheckedPlan, Event, RunError};
use glomers_search::executor::{ExecuteError, Executor, Hosted, Job, Nodes};
use glomers_search::judge::{Run, judge_replay};
use glomers_search::sweep::SeedResult;
use glomers_search::sweep::backlog::Backlog;
use glomers_search::sweep::campaign::{Campaign, Recorder, RunJob};
use glomers_store::run_directory::log::Log;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_store::run_directory::{StoreError, files, stacks, timeline};
use glomers_verdict::Conclusion;
use glomers_world::{ClockKind, Journal};

use super::caches::{self, Disks};
use super::history::HistoryFollower;
use super::virtual_run::ProgramNodes;
use super::{Concluded, Report, Request, TestError, leftovers, virtual_run};

/// Like [`Campaign::run`], but `see` also gets the run of each seed whose result `is_wanted`.
/// `executor` must host `program`.
pub(crate) fn sweep(
    executor: &Executor<'_>,
    program: &NodeProgram,
    campaign: &Campaign,
    seeds: impl IntoIterator<Item = u64>,
    backlog: &Backlog,
    is_wanted: impl Fn(&SeedResult) -> bool + Sync,
    mut see: impl FnMut(SeedResult, Option<UnstoredRun>) -> ControlFlow<()>,
) -> Result<(), ExecuteError> {
    let recorder = FileRecorder { program, backlog, is_wanted: &is_wanted };
    campaign.run_recorded(executor, &mut seeds.into_iter(), &recorder, &mut |result, run| {
        let run = run.map(|run| UnstoredRun { seed: result.seed, run });
        see(result, run)
    })
}

/// Runs a plan as it is, without control runs. `executor` must host `program`.
pub(crate) fn run_one(
    executor: &Executor<'_>,
    program: &NodeProgram,
    plan: &CheckedPlan,
) -> Result<UnstoredRun, ExecuteError> {
    let run: RunJob<'_> = &mut |job, executor| Ok(executor.run(job)?.conclusion);
    let (conclusion, record) = record(program, plan, ClockKind::Virtual, run, executor)?;
    Ok(UnstoredRun { seed: plan.seed, run: Run { plan: plan.clone(), conclusion, record } })
}

struct FileRecorder<'a> {
    program: &'a NodeProgram,
    backlog: &'a Backlog,
    is_wanted: &'a (dyn Fn(&SeedResult) -> bool + Sync),
}

/// A finished run, whose files are removed when this is dropped.
pub(crate) struct UnstoredRun {
    /// Its number in the sweep.
    pub(crate) seed: u64,
    run: Run<Recording>,
}

struct Recording {
    real_time: Duration,
    /// The files of earlier runs that the nodes had open.
    leftovers: Vec<PathBuf>,
    /// The lines of the workbench's log.
    events: Vec<String>,
    /// The journal, the payloads and the nodes' logs.
    output: Scratch,
}

impl UnstoredRun {
    pub(crate) fn work(&self) -> u64 {
        self.run.conclusion.work()
    }

    pub(crate) fn conclusion(&self) -> &Conclusion {
        &self.run.conclusion
    }

    pub(crate) fn plan(&self) -> &CheckedPlan {
        &self.run.plan
    }

    /// The same run with the verdict that a replay of it gets, which may take control runs.
    pub(crate) fn judged(mut self, executor: &Executor<'_>) -> Result<Self, ExecuteError> {
        self.run.conclusion = judge_replay(&self.run.plan, self.run.conclusion, executor)?;
        Ok(self)
    }

    /// Writes the run directory that [`run`](super::run) would write. `request` must have the
    /// run's plan.
    pub(crate) fn store(self, request: &Request<'_>) -> Result<Report, TestError> {
        let Recording { real_time, leftovers, events, output } = self.run.record;
        let ledger = caches::ledger();
        let concluded = Concluded { conclusion: self.run.conclusion, real_time, leftovers, ledger };
        super::in_new_directory(request, |directory, file| {
            let mut log = Log::create(directory)?;
            log.write(&request.announcement())?;
            events.iter().try_for_each(|line| log.write(line))?;
            let output = output.path();
            let unreadable = |error| StoreError::new("read", output, error);
            for entry in fs::read_dir(output).map_err(unreadable)? {
                let name = entry.map_err(unreadable)?.file_name();
                let target = match name == files::JOURNAL || name == files::PAYLOADS {
                    true => directory.path().join(&name),
                    false => directory.file(files::NODE_LOGS).join(&name),
                };
                fs::copy(output.join(name), &target)
                    .map_err(|error| StoreError::new("write", target, error))?;
            }
            let history = HistoryFollower::start(directory, request.history_limit);
            super::write_results(request, directory, file, concluded, history, log)
        })
    }
}

impl Recorder for FileRecorder<'_> {
    type Record = Recording;

    fn wants(&self, result: &SeedResult) -> bool {
        (self.is_wanted)(result)
    }

    fn backlog(&self) -> &Backlog {
        self.backlog
    }

    fn record(
        &self,
        plan: &CheckedPlan,
        run: RunJob<'_>,
        executor: &Executor<'_>,
    ) -> Result<(Conclusion, Recording), ExecuteError> {
        record(self.program, plan, ClockKind::Virtual, run, executor)
    }
}

/// Makes a job that writes to temporary directories, and passes it to `run`.
fn record(
    program: &NodeProgram,
    plan: &CheckedPlan,
    clock: ClockKind,
    run: RunJob<'_>,
    executor: &Executor<'_>,
) -> Result<(Conclusion, Recording), ExecuteError> {
    let disks = virtual_run::disks(plan)?;
    let output = virtual_run::scratch_directory(plan)?;
    let mut events = Vec::new();
    let mut leftovers = Vec::<PathBuf>::new();
    let mut observe = |event: &Event<'_>| {
        events.push(event.to_string());
        // The nodes still run, and have their files open.
        if matches!(event, Event::TearingDown) && !program.is_bundled && disks.cache().is_none() {
            leftovers = leftovers::find(disks.path());
        }
    };
    let nodes = LoggedNodes { program, clock, disks: &disks, logs: output.path() };
    let stopwatch = Stopwatch::start();
    let job = recorded_job(plan, clock, output.path())?.on_event(&mut observe);
    let conclusion = run(job, &executor.with_nodes(&nodes))?;
    Ok((conclusion, Recording { real_time: stopwatch.elapsed(), leftovers, events, output }))
}

/// Runs a plan, and keeps its timeline in a new directory. Leaves none if the run has no result.
pub(super) fn record_in(
    output: &Path,
    plan: &CheckedPlan,
    program: &NodeProgram,
    executor: &Executor<'_>,
) -> Option<Conclusion> {
    let (disks, logs) = (Disks::new().ok()?, output.join(files::NODE_LOGS));
    fs::create_dir(output).and_then(|()| fs::create_dir(&logs)).ok()?;
    let clock = ClockKind::Virtual;
    let nodes = LoggedNodes { program, clock, disks: &disks, logs: &logs };
    let run = recorded_job(plan, clock, output).and_then(|mut job| {
        let recorder = job.world().record_stacks();
        Ok((executor.with_nodes(&nodes).run(job)?.conclusion, recorder.take()))
    });
    // The comparison is optional, and reads logs on either clock.
    let _ = match &run {
        Ok((_, senders)) => stacks::write(output, senders).and(timeline::restamp_logs(output)),
        Err(_) => fs::remove_dir_all(output),
    };
    Some(run.ok()?.0)
}

/// A job that writes its journal and its payloads to `output`.
fn recorded_job<'a>(
    plan: &'a CheckedPlan,
    clock: ClockKind,
    output: &Path,
) -> Result<Job<'a>, ExecuteError> {
    let journal = Journal::to_file(&output.join(files::JOURNAL)).map_err(RunError::from)?;
    let mut job = Job::on_clock(plan, journal, clock);
    if plan.has_tcp() {
        timeline::capture(job.world(), output);
    }
    Ok(job)
}

/// Nodes whose logs outlive their run.
struct LoggedNodes<'a> {
    program: &'a NodeProgram,
    clock: ClockKind,
    disks: &'a Disks,
    logs: &'a Path,
}

impl Nodes for LoggedNodes<'_> {
    fn host(&self, plan: &Plan) -> Result<Hosted, RunError> {
        let Self { program, clock, disks, logs } = *self;
        let hosting = virtual_run::hosting_on(clock, program, plan, disks.path(), logs)?;
        Ok(Hosted { hosting, cache: disks.cache(), guard: Box::new(()) })
    }

    fn host_from_boot(&self, plan: &Plan) -> Result<Hosted, RunError> {
        ProgramNodes(self.program).host_from_boot(plan)
    }
}
