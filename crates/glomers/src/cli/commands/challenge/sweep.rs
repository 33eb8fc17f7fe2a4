//! The sweep that follows the runs of a challenge, and the file that records its result.

use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use glomers_check::Validity;
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{Results, Swarm, Verdict};
use serde::{Deserialize, Serialize};

use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::search::SearchProgress;
use crate::course::challenges::Sweep;
use crate::execution::{Report, seeds};
use crate::platform::atomic_file;
use crate::text::shell;

/// A sweep stores no valid runs, so its result is a file in the directory of the challenge's first
/// run.
const FILE: &str = "challenge-sweep.json";

/// What `glomers sweep` varies if its options set only the number of nodes and the faults.
const SWARM: Swarm = Swarm { nodes: false, ..Swarm::ALL };

/// The result of a sweep.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SweepResult {
    pub(super) has_passed: bool,
    pub(super) sentence: String,
    /// The name of the failed seed's run, whose directory is beside the first run's.
    pub(super) run: Option<PathBuf>,
}

impl SweepResult {
    pub(super) fn of(swept: &Swept) -> Self {
        match swept {
            Swept::Passed(summary) => {
                Self { has_passed: true, sentence: summary.clone(), run: None }
            }
            Swept::Failed(report) => Self {
                has_passed: false,
                sentence: report.conclusion.sentence.clone(),
                run: report.directory.file_name().map(PathBuf::from),
            },
        }
    }

    /// The result in the directory of a challenge's first run, if a sweep has followed that run.
    pub(super) fn read(directory: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(directory.join(FILE)).ok()?).ok()
    }

    pub(super) fn write(&self, directory: &Path) -> Result<(), CliError> {
        let path = directory.join(FILE);
        let text = serde_json::to_string(self).map_err(std::io::Error::other);
        text.and_then(|text| atomic_file::store(&path, &text)).map_err(|error| {
            CliError::Arguments(format!("can't write {}: {error}", shell::path(&path)))
        })
    }
}

/// How a sweep ended.
pub(super) enum Swept {
    /// It passed, with this summary.
    Passed(String),
    /// This stored run kept it from passing.
    Failed(Box<Report>),
}

/// Sweeps until a seed is invalid. If the sweep does not pass, stores the run that is the reason.
/// `settings.argv` is the equivalent `glomers sweep` command.
pub(super) fn run(
    sweep: &Sweep,
    plan: &CheckedPlan,
    settings: &Settings,
    is_quiet: bool,
) -> Result<Swept, CliError> {
    let count = sweep.seeds.end - sweep.seeds.start;
    let mut progress = SearchProgress::new(&plan.workload, "seed", Some(count), is_quiet);
    let (mut results, mut done) = (Results::default(), 0);
    let (executor, mut reason) = (settings.executor(None), None);
    seeds::sweep(
        &executor,
        &settings.program,
        (plan, SWARM),
        sweep.seeds.clone(),
        |mut result, run| {
            done += 1;
            progress.show(done);
            let is_invalid = result.validity == Verdict::Invalid;
            if is_invalid || reason.is_none() {
                reason = run;
            }
            results.add(&mut result);
            if is_invalid { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        },
    )?;
    drop(progress);
    let report = results.report();
    if report.tally().validity() == Validity::Valid {
        return Ok(Swept::Passed(report.summary()));
    }
    let stored = reason.map(|run| settings.store_seed(run)).transpose()?;
    let Some(stored) = stored.filter(|run| run.conclusion.validity != Validity::Valid) else {
        let problem = format!("the sweep did not pass. {}", report.summary());
        return Err(CliError::Arguments(problem));
    };
    Ok(Swept::Failed(Box::new(stored)))
}
