//! `glomers shrink`: makes a failed run as small as possible.

use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use glomers_check::Validity;
use glomers_diagnosis::trail::Trail;
use glomers_plan::{Plan, PlannedDelay};
use glomers_platform::{atomic_file, shell, system};
use glomers_protocol::text::{count, escape};
use glomers_report::{relations, why};
use glomers_search::executor::{ExecuteError, Executor};
use glomers_search::shrink::{self, Shrinker, Shrunk, TriedRun};
use glomers_store::run_directory::{StoreError, files};
use glomers_text::span::Span;
use glomers_verdict::headline;
use glomers_world::LinkDelay;

use super::recorded::{RecordedArguments, SHRUNK, not_reproduced, record_with_progress, reproduce};
use crate::cli::args::store::StoreArgument;
use crate::cli::args::{Sources, values};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::search::RunProgress;
use crate::cli::terminal::verdict::{Format, full, screen};
use crate::cli::terminal::{output, verdict};
use crate::execution::{Report, TestError};

/// The account of a shrunk run may be longer than a screen, since all its steps matter.
const STORY_ROWS: usize = 60;
/// More explicit delays than this are the record of a run, and not what a shrink has left.
const MAX_DELAYS: usize = 12;

/// The options of `glomers shrink`.
#[derive(Debug, Args)]
pub(crate) struct ShrinkArguments {
    #[command(flatten)]
    recorded: RecordedArguments,

    /// The maximum number of runs.
    #[arg(long, value_name = "NUMBER", default_value_t = shrink::DEFAULT_MAX_RUNS)]
    max_runs: u64,

    /// The replay file to write [default: shrunk.txt in the directory of the shrunk run].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,

    /// How many runs execute in parallel, at most four per CPU [default: one per CPU]. The result
    /// does not depend on it.
    #[arg(short, long, value_name = "NUMBER", value_parser = values::jobs)]
    jobs: Option<NonZero<usize>>,

    #[command(flatten)]
    _store: StoreArgument,
}

impl ShrinkArguments {
    pub(crate) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let (replay, settings) = self.recorded.load(sources)?;
        // `latest` will point to the shrunk run.
        let original = system::canonical(&self.recorded.path).ok().filter(|path| path.is_dir());
        let executor = settings.executor(self.jobs);
        let (replay, first) = reproduce(&replay, "shrink", &executor)?;
        let Some(failure) = first.conclusion.failure.clone() else {
            output::note(&format!(
                "There is nothing to shrink: {}",
                not_reproduced(&first.conclusion)
            ));
            return Ok(ExitStatus::Unknown);
        };
        let first = TriedRun::new(replay.plan(), first.conclusion, &first.history);
        let shrinker = Shrinker::new(first, &replay, &failure, self.max_runs)
            .map_err(|error| CliError::Arguments(error.to_string()))?;
        let (mut shrunk, smallest) = shrink_with_progress(shrinker, &executor)?;
        shrunk.replay =
            shrunk.replay.with_architecture(settings.program.architecture(replay.plan()));
        output::print(&format!("{}\n\n", summary(&shrunk)))?;
        let last_line =
            format!("{} {}\n", headline(Validity::Invalid), escape(smallest.sentence()));
        let choices = choices(&shrunk, smallest.sentence());
        let plan = shrunk.replay.checked();
        let store = || match plan.has_test() {
            true => record_with_progress(plan, "shrink", &settings),
            false => settings.record_shrunk(plan),
        };
        let stored = executor.check().is_ok().then(store);
        let Some(report) = stored.filter(|_| executor.check().is_ok()).transpose()? else {
            // After a signal, the smallest run has no complete directory.
            let run = &self.recorded.path;
            let beside = if run.is_dir() { run } else { run.parent().unwrap_or(run) };
            let out = self.out.clone().unwrap_or_else(|| beside.join(SHRUNK));
            if self.out.is_some() { write_out(&out, &choices) } else { write(&out, &choices) }?;
            output::print(&format!("{}\n{last_line}", next_steps(&out, None)))?;
            return Err(ExecuteError::Canceled.into());
        };
        mark_as_shrunk(&report.directory, &choices, original.as_deref())?;
        print_account(&report, shrunk.replay.plan())?;
        let mut out = report.directory.join(SHRUNK);
        if let Some(requested) = self.out {
            write_out(&requested, &choices)?;
            out = requested;
        }
        output::print(&format!("{}\n{last_line}", next_steps(&out, Some(&report.directory))))?;
        executor.check()?;
        Ok(ExitStatus::Invalid)
    }
}

fn shrink_with_progress(
    shrinker: Shrinker,
    executor: &Executor<'_>,
) -> Result<(Shrunk, TriedRun), ExecuteError> {
    let status = RunProgress::of_stage("shrink", "shrinking");
    shrinker.run(&status.watch(executor.clone()), &mut |progress| {
        status.describe_stage(&format!("{} left", progress.size));
    })
}

/// Prints how the stored run of a shrunk plan has failed, and what else the plan still has.
fn print_account(report: &Report, plan: &Plan) -> Result<(), CliError> {
    let conclusion = &report.conclusion;
    let columns = Format::Human.columns();
    // The warnings about a run this short don't apply to its failure.
    let hint = why::hint(&conclusion.findings, conclusion.trail.as_ref(), &[]);
    for paragraph in [
        screen::events(report, STORY_ROWS, columns),
        describe_faults(plan, conclusion.trail.as_ref()),
        describe_delays(plan),
        full::hint_line(hint, columns),
    ] {
        if !paragraph.is_empty() {
            output::print(&format!("{paragraph}\n"))?;
        }
    }
    Ok(())
}

/// The steps may omit faults, but the failure needs each one that remains.
fn describe_faults(plan: &Plan, trail: Option<&Trail>) -> String {
    let steps = trail.into_iter().flat_map(|trail| &trail.steps);
    let script = plan.nemesis_script.as_ref().map(ToString::to_string).unwrap_or_default();
    let shown = steps.filter(|step| step.is_fault() && step.is_essential()).count();
    if script.lines().count() <= shown {
        return String::new();
    }
    let mut text = "The faults that remain:\n".to_owned();
    for statement in script.lines().take(STORY_ROWS) {
        text += &format!("  {}\n", escape(statement));
    }
    text
}

/// A delay is a choice of the plan, and no event of its run, so the trail has no step for it.
fn describe_delays(plan: &Plan) -> String {
    let delays = plan.delays.as_deref().unwrap_or_default();
    if !(1..=MAX_DELAYS).contains(&delays.len()) {
        return String::new();
    }
    let mut text = "The delays that remain:\n".to_owned();
    for PlannedDelay(LinkDelay { at, src, dest, delay }) in delays {
        let seconds = at.as_secs_f64();
        let delay = Duration::from_micros(delay.as_micros() as u64);
        let step = format!("messages from {src} to {dest} now take {}", Span(delay));
        text += &format!("  {seconds:>6.3} s  {}\n", escape(&step));
    }
    text
}

/// The replay file of a shrunk run with this verdict.
pub(super) fn choices(shrunk: &Shrunk, sentence: &str) -> String {
    shrunk.replay.to_text(&format!("{sentence}\n{}", summary(shrunk)))
}

/// Adds the replay file to a stored run, and links its page to that of the original.
pub(super) fn mark_as_shrunk(
    run: &Path,
    choices: &str,
    original: Option<&Path>,
) -> Result<(), CliError> {
    // `glomers keep` reads the origin of the run from this file.
    write(&run.join(SHRUNK), choices)?;
    if let Some(Err(error)) = original.map(|original| relations::link_shrunk(original, run)) {
        output::note(&format!("warning: can't link the pages of the two runs: {error}"));
    }
    Ok(())
}

/// The page of the smallest run, and the commands that use it.
fn next_steps(replay_file: &Path, run: Option<&Path>) -> String {
    let page = run.map(|run| ("report", shell::path(&run.join(files::REPORT))));
    let commands = [
        ("replay", shell::own(&format!("replay {}", shell::path(replay_file)))),
        ("keep", shell::own(&format!("keep {}", shell::path(run.unwrap_or(replay_file))))),
    ];
    verdict::rows(&Vec::from_iter(page.into_iter().chain(commands)))
}

fn write(path: &Path, text: &str) -> Result<(), CliError> {
    atomic_file::store(path, text).map_err(|error| unwritable(path, error))
}

/// Writes the file of `--out`, which may be a link or a device.
fn write_out(path: &Path, text: &str) -> Result<(), CliError> {
    atomic_file::write(path, text).map_err(|error| unwritable(path, error))
}

fn unwritable(path: &Path, error: std::io::Error) -> CliError {
    CliError::Test(TestError::Store(StoreError::new("write", path, error)))
}

fn summary(Shrunk { before, after, runs, is_minimal, .. }: &Shrunk) -> String {
    let caveat =
        if *is_minimal { "" } else { " Shrinking stopped early: a smaller run may exist." };
    format!("Shrunk to {after} (from {before}) in {}.{caveat}", count(*runs, "run"))
}
