//! What `shrink`, `replay` and `keep` share: their options, and reading a recorded run.

mod comparison;

use std::fmt::Display;
use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use clap::Args;
use glomers_check::Operation;
use glomers_plan::{ClusterFile, FaultScript};
use glomers_platform::{shell, system};
use glomers_protocol::text::{count, escape, escape_lines};
use glomers_run::nemeses::script;
use glomers_run::replay::Replay;
use glomers_run::replay::triggers::with_triggers;
use glomers_run::{CheckedPlan, PlanError};
use glomers_search::executor::{ExecuteError, Executor, Finished, Job};
use glomers_search::judge::judge_replay;
use glomers_search::regressions::fails;
use glomers_store::project::relocation::{Relocation, is_lost};
use glomers_store::run_directory::journal::Journal;
use glomers_store::run_directory::manifest::{NodeProgram, RunFile};
use glomers_store::run_directory::{files, reading};
use glomers_verdict::Conclusion;

pub(super) use self::comparison::Original;
use crate::cli::args::program::{self, NodeArguments};
use crate::cli::args::{CacheArgument, ModeArgument, Sources};
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::cli::terminal::search::RunProgress;
use crate::cli::{bundled, cluster};
use crate::execution::{Report, seeds};

/// The replay file in the directory of a shrunk run.
pub(super) const SHRUNK: &str = "shrunk.txt";
/// The maximum size of a fault script or a replay file in a run's directory.
const MAX_TEXT_BYTES: u64 = 16 << 20;
/// The maximum number of seeds that are tried to reproduce a failure.
const SEEDS: u64 = 10;

/// A recorded run, and what to change about it.
#[derive(Debug, Args)]
pub(super) struct RecordedArguments {
    /// A run directory, its path in the store, or a replay file. `glomers replay` also takes a
    /// folder of regression tests.
    #[arg(id = "run", value_name = "RUN", default_value = "store/latest")]
    pub(super) path: PathBuf,

    /// The program that every node runs [default: the program of the recorded run].
    #[arg(long, value_name = "FILE")]
    bin: Option<PathBuf>,

    /// The cluster file to test [default: the cluster of the recorded run].
    #[arg(long, value_name = "FILE", conflicts_with = "bin")]
    cluster: Option<PathBuf>,

    #[command(flatten)]
    mode: ModeArgument,

    #[command(flatten)]
    _cache: CacheArgument,

    #[command(flatten)]
    node: NodeArguments,
}

impl RecordedArguments {
    /// The replay of the run, ready to execute, and its settings. Warns if it may differ from the
    /// recorded run.
    pub(super) fn load(&self, sources: &Sources) -> Result<(Replay, Settings), CliError> {
        let (replay, settings) = self.load_quietly(sources)?;
        Original::of(self, &replay, &settings.program).warn_of_changes();
        Ok((replay, settings))
    }

    /// Like [`load`](Self::load), without the warning.
    pub(super) fn load_quietly(&self, sources: &Sources) -> Result<(Replay, Settings), CliError> {
        let mut replay = self.replay()?;
        if self.bin.is_some() && replay.plan().host_kind().has_servers() {
            let reason = "it tests a cluster, so it takes --cluster instead of --bin";
            return Err(cannot_replay(&self.path, reason));
        }
        if let Some(file) = self.cluster_of(&replay, &self.path)? {
            replay = replay.with_cluster(file.clone())?;
            replay = replay.with_cluster(cluster::prepare(file, replay.plan(), false)?)?;
        }
        let settings = self.settings(sources, replay.plan().cluster.as_ref())?;
        Ok((replay, settings))
    }

    /// The cluster file on which to run a replay that was read from `path`, if there is one.
    pub(super) fn cluster_of(
        &self,
        replay: &Replay,
        path: &Path,
    ) -> Result<Option<ClusterFile>, CliError> {
        let recorded = replay.plan().cluster.clone().map(|mut file| {
            let moved = self.relocate(&cluster::as_program(&file), "--cluster");
            (file.path, file.arguments) = (moved.program, moved.arguments);
            file
        });
        let (recorded, typed) = (recorded.as_ref(), &self.node.arguments);
        let arguments = recorded.filter(|_| typed.is_empty()).map_or(typed, |it| &it.arguments);
        match (&self.cluster, recorded) {
            (Some(file), _) => cluster::read(file, arguments).map(Some),
            (None, Some(recorded)) => {
                cluster::of_recording(recorded, path.parent().unwrap_or(path), arguments).map(Some)
            }
            (None, None) => Ok(None),
        }
    }

    /// The directory of the run, or the one that contains the replay file.
    fn directory(&self) -> &Path {
        self.path.parent().filter(|_| !self.path.is_dir()).unwrap_or(&self.path)
    }

    /// Where the project of a recorded program is now.
    fn relocation(&self, recorded: &NodeProgram) -> Relocation {
        if !system::HAS_PROCESSES || recorded.is_built_in() {
            return Relocation::default();
        }
        let chosen = self.cluster.as_deref().or(self.bin.as_deref());
        Relocation::find(self.directory(), recorded, chosen)
    }

    /// A recorded program in the present checkout. Says which that is, or else suggests `option`.
    fn relocate(&self, recorded: &NodeProgram, option: &str) -> NodeProgram {
        if recorded.is_built_in() {
            let program = system::this_program().unwrap_or_else(|_| recorded.program.clone());
            return NodeProgram { program, ..recorded.clone() };
        }
        let relocation = self.relocation(recorded);
        let moved = relocation.program(recorded);
        if self.cluster.is_none() && is_lost(&moved.program) {
            output::note(&escape(&format!(
                "warning: {} does not exist. Run this command in a checkout of the project, or \
                 pass the file with {option}.",
                shell::path(&moved.program)
            )));
        } else if relocation.has_moved() {
            let [from, to] = [&relocation.from, &relocation.to].map(|root| root.display());
            output::note(&escape(&format!("Using the project in {to} instead of {from}")));
        }
        moved
    }

    /// The run's own program and mode, as changed by the options. A replay file has neither, unless
    /// it is in the directory of a run. A cluster file takes the role of the program.
    pub(super) fn settings(
        &self,
        sources: &Sources,
        cluster: Option<&ClusterFile>,
    ) -> Result<Settings, CliError> {
        let run = RunFile::read(self.directory()).ok();
        let mode = self.mode.or(RunFile::read_mode(self.directory()));
        let arguments = &self.node.arguments;
        let program = match (cluster, &self.bin, run) {
            (Some(file), ..) => cluster::as_program(file),
            (None, Some(path), _) => program::resolve(path, arguments)?,
            (None, None, Some(run)) => {
                let recorded = self.relocate(&run.program, "--bin");
                program::warn_if_stale(&recorded);
                match arguments.is_empty() {
                    true => recorded,
                    false => bundled::with_arguments(recorded, arguments),
                }
            }
            (None, None, None) => {
                let reason = "it does not record the nodes' program; pass it with --bin";
                return Err(cannot_replay(&self.path, reason));
            }
        };
        let store = sources.value("store").map_or(sources.project_store.clone(), PathBuf::from);
        Ok(Settings { program, mode, store, argv: sources.to_argv() })
    }

    /// The replay of the run: its operations, faults and delays.
    fn replay(&self) -> Result<Replay, CliError> {
        let path = &self.path;
        if path.is_dir() {
            let replay = of_directory(path, &read_run_file(path)?)?
                .with_architecture(RunFile::read_architecture(path).as_deref());
            let shrunk = reading::read_text(&path.join(SHRUNK), MAX_TEXT_BYTES).unwrap_or_default();
            return Ok(match shrunk.parse() {
                Ok(shrunk) => replay.with_origin_of(&shrunk),
                Err(_) => replay,
            });
        }
        let text = fs::read_to_string(path).map_err(|error| cannot_replay(path, error))?;
        text.parse::<Replay>().map_err(|error| cannot_replay(path, error))
    }
}

/// Why a replay may differ from its recorded run, as the end of a sentence.
pub(super) fn reason_to_differ(replay: &Replay, program: &NodeProgram) -> Option<String> {
    match (replay.architecture(), program.architecture(replay.plan())) {
        (Some(recorded), Some(here)) if recorded != here => Some(format!(
            "because the recording is from {}, and this machine is {here}",
            escape(recorded)
        )),
        _ if replay.is_outdated() => {
            Some("because the recording is from an earlier version of Glomers".to_owned())
        }
        _ => None,
    }
}

pub(super) fn read_run_file(path: &Path) -> Result<RunFile, CliError> {
    RunFile::read(path).map_err(|error| {
        let file = files::RUN;
        cannot_replay(path, format!("it is not a run directory: {file} can't be read ({error})"))
    })
}

/// Replays the run under virtual time with new seeds until it fails, or else returns the first
/// attempt. In real time the seed does not determine the order of messages, so the run's own seed
/// may not reproduce the failure. The returned replay has the seed that was used.
pub(crate) fn reproduce(
    recorded: &Replay,
    command: &str,
    executor: &Executor<'_>,
) -> Result<(Replay, Finished), ExecuteError> {
    let executor =
        &RunProgress::of_stage(command, "reproducing the failure").watch(executor.clone());
    let attempt = |offset: u64, executor: &Executor<'_>| {
        let replay = recorded.with_seed(recorded.plan().seed.wrapping_add(offset));
        let mut run = executor.run(Job::new(replay.checked()).with_history())?;
        run.conclusion = judge_replay(replay.checked(), run.conclusion, executor)?;
        Ok((replay, run))
    };
    let mut result = attempt(0, executor)?;
    if !fails(&result.1.conclusion) {
        executor.for_each(1..SEEDS, attempt, |(replay, run)| {
            if !fails(&run.conclusion) {
                return ControlFlow::Continue(());
            }
            result = (replay, run);
            ControlFlow::Break(())
        })?;
    }
    Ok(result)
}

/// Like [`Settings::record`], but shows each control run that the verdict on a service needs.
pub(super) fn record_with_progress(
    plan: &CheckedPlan,
    command: &str,
    settings: &Settings,
) -> Result<Report, CliError> {
    if !plan.has_test() {
        return settings.record(plan);
    }
    let executor =
        RunProgress::of_stage(command, "recording the run").watch(settings.executor(None));
    let run = seeds::run_one(&executor, &settings.program, plan)?.judged(&executor)?;
    Ok(run.store(&settings.request(plan))?)
}

/// Explains that the failure could not be reproduced.
pub(crate) fn not_reproduced(first: &Conclusion) -> String {
    format!(
        "the run did not fail in {SEEDS} replays with different seeds. The first replay: {}",
        escape_lines(&first.sentence)
    )
}

/// The replay of a stored run: its plan, the operations of its journal and its faults.
pub(super) fn of_directory(path: &Path, run: &RunFile) -> Result<Replay, CliError> {
    // The run may come from another program with a workload of its own.
    let plan = CheckedPlan::new(run.plan.clone()).map_err(|error| cannot_replay(path, error))?;
    let (history, damage) =
        open_journal(path)?.read(|journal| journal.operations().collect::<Vec<Operation>>());
    // A kill truncates the journal. The operations before that point can still be replayed.
    if let Some(damage) = damage {
        if history.is_empty() {
            return Err(cannot_replay(path, damage));
        }
        let entries = count(history.len() as u64, "entry");
        output::note(&escape_lines(&format!(
            "warning: {damage}. Replaying the {entries} of the history before that point."
        )));
    }
    let faults = reading::read_text(&path.join(files::FAULTS), MAX_TEXT_BYTES).unwrap_or_default();
    // A killed run never wrote its faults, but its history has them.
    let faults = match faults.is_empty() {
        true => script::of_history(&plan, &history),
        false => FaultScript::from_text(faults),
    };
    let replay = Replay::of_recorded_run(&plan, &history, &faults);
    replay.and_then(|replay| with_triggers(replay, &plan, &history)).map_err(|error| match error {
        // Users are invited to edit this file.
        PlanError::Script(error) => {
            let advice = "`glomers explain nemesis-script` describes the syntax";
            cannot_replay(path, format!("{}, {error}. {advice}", files::FAULTS))
        }
        error => cannot_replay(path, error),
    })
}

pub(super) fn open_journal(directory: &Path) -> Result<Journal, CliError> {
    Journal::open(directory).map_err(|error| {
        cannot_replay(directory, format!("its {} can't be read: {error}", files::JOURNAL))
    })
}

pub(crate) fn cannot_replay(path: &Path, reason: impl Display) -> CliError {
    let reason = reason.to_string();
    let reason = reason.trim_end_matches('.');
    CliError::Arguments(format!("can't replay {}: {reason}.", path.display()))
}
