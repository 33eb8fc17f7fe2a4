//! The search that follows the runs of a challenge, and the file that records its result.

use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use glomers_check::Validity;
use glomers_protocol::text::count;
use glomers_workbench::internal::{Campaign, Limits, ProbeError, Subject, probe};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{Goals, Results, SeedResult, Verdict};
use glomers_world::internal::has_virtual_time;
use serde::{Deserialize, Serialize};

use crate::cli::ExitStatus;
use crate::cli::args::limits;
use crate::cli::commands::test;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::search::SearchProgress;
use crate::cli::terminal::verdict::exit_status;
use crate::course::challenges::{Sweep, SweepKind};
use crate::execution::{Report, Request, seeds};
use crate::platform::atomic_file;
use crate::text::shell;

/// A search stores no valid runs, so its result is a file in the directory of the challenge's first
/// run.
const FILE: &str = "challenge-sweep.json";

/// The result of a search.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SearchResult {
    pub(super) has_passed: bool,
    pub(super) sentence: String,
    /// The name of the failed seed's run, whose directory is beside the first run's.
    pub(super) run: Option<PathBuf>,
}

impl SearchResult {
    pub(super) fn of(searched: &Searched) -> Self {
        match searched {
            Searched::Passed(summary) => {
                Self { has_passed: true, sentence: summary.clone(), run: None }
            }
            Searched::Failed(_, report) => Self {
                has_passed: false,
                sentence: report.conclusion.sentence.clone(),
                run: report.directory.file_name().map(PathBuf::from),
            },
        }
    }

    /// The result in the directory of a challenge's first run, if a search has followed it.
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

/// How a search ended.
pub(super) enum Searched {
    /// It passed, with this summary.
    Passed(String),
    /// This stored run kept it from passing.
    Failed(SweepKind, Box<Report>),
}

/// A sweep of a search, with the options of this command.
pub(super) struct Stage {
    pub(super) sweep: &'static Sweep,
    pub(super) plan: CheckedPlan,
    /// Its `argv` is the equivalent `glomers sweep` command.
    pub(super) settings: Settings,
}

/// Runs the stages until one does not pass. Without virtual time, each gets one seed at most.
pub(super) fn run(stages: &[Stage], is_quiet: bool) -> Result<Searched, CliError> {
    let is_virtual = has_virtual_time();
    let (mut passed, mut omitted) = (Vec::new(), Vec::new());
    for stage @ Stage { sweep: Sweep { kind, seeds, .. }, .. } in stages {
        let (all, campaign) = (seeds.end - seeds.start, stage.campaign(is_virtual)?);
        let (tried, failed) = match (is_virtual, kind) {
            (true, SweepKind::Stalls) if !campaign.subject().has_threads => {
                continue;
            }
            (true, _) => stage.sweep(&campaign, is_quiet)?,
            (false, _) if kind.needs_supervisor() => (0, None),
            (false, _) => (1, stage.run_in_real_time(&campaign, is_quiet)?),
        };
        if let Some(report) = failed {
            return Ok(Searched::Failed(*kind, Box::new(report)));
        }
        let runs =
            |runs| (runs > 0).then(|| format!("{} with {}", count(runs, "run"), kind.phrase()));
        passed.extend(runs(tried));
        omitted.extend(runs(all - tried));
    }
    let reason = match is_virtual {
        true => "Not tried, because no thread could be stalled: ",
        false => "Not tried, because this system has no virtual time: ",
    };
    let parts = [("The node also passes ", passed), (reason, omitted)];
    let parts = parts.iter().filter(|(_, runs)| !runs.is_empty());
    let sentences: Vec<String> =
        parts.map(|(lead, runs)| format!("{lead}{}.", runs.join(", and "))).collect();
    Ok(Searched::Passed(sentences.join(" ")))
}

impl Stage {
    /// The seeds that `glomers sweep` runs with the same options.
    fn campaign(&self, is_virtual: bool) -> Result<Campaign, CliError> {
        let is_set = |name: &str| self.sweep.options.contains(&format!("--{name} "));
        let limits = Limits { is_official: true, ..limits::of_options(&is_set) };
        let executor = self.settings.executor(None);
        let subject = match is_virtual.then(|| probe(&self.plan, &limits, &executor)) {
            Some(Ok(subject)) => subject,
            Some(Err(ProbeError::Execute(error))) => return Err(error.into()),
            None | Some(Err(ProbeError::FailsWithoutFaults(_))) => Subject::default(),
        };
        Campaign::new(self.plan.clone().into_plan(), limits, subject).map_err(CliError::Arguments)
    }

    /// Runs the first seed, and returns its run unless that is valid.
    fn run_in_real_time(
        &self,
        campaign: &Campaign,
        is_quiet: bool,
    ) -> Result<Option<Report>, CliError> {
        let seed = campaign.seed(self.sweep.seeds.start)?;
        let request = Request { clock: test::clock(false), ..self.settings.request(seed.plan()) };
        let report = test::run_on_terminal(&request, is_quiet)?;
        Ok(Some(report).filter(|report| exit_status(report) != ExitStatus::Valid))
    }

    /// Sweeps until a seed is invalid. Returns how many seeds had the stage's condition, and if the
    /// sweep does not pass, the stored run to blame.
    fn sweep(
        &self,
        campaign: &Campaign,
        is_quiet: bool,
    ) -> Result<(u64, Option<Report>), CliError> {
        let Self { sweep: Sweep { kind, seeds, .. }, settings, .. } = self;
        let mut progress =
            SearchProgress::new(kind.phrase(), "seed", Some(seeds.end - seeds.start), is_quiet);
        let (mut results, mut done, mut reason) = (Results::default(), 0, None);
        let see = |mut result: SeedResult, run| {
            done += 1;
            progress.show(done);
            let is_invalid = result.validity == Verdict::Invalid;
            if is_invalid || reason.is_none() {
                reason = run;
            }
            // A solution need not reach its own goals so soon.
            result.goals = Goals::default();
            results.add(&mut result);
            if is_invalid { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let executor = settings.executor(None);
        let is_wanted = |it: &SeedResult| it.validity != Verdict::Valid;
        seeds::sweep(&executor, &settings.program, campaign, seeds.clone(), is_wanted, see)?;
        drop(progress);
        let report = results.report();
        let tried = report.results().iter().filter(|run| run.stalls != Some(0)).count() as u64;
        if report.tally().validity() == Validity::Valid {
            return Ok((tried, None));
        }
        let stored = reason.map(|run| settings.store_seed(run)).transpose()?;
        let problem =
            || CliError::Arguments(format!("the sweep did not pass. {}", report.summary()));
        stored
            .filter(|run| run.conclusion.validity != Validity::Valid)
            .map(|run| (tried, Some(run)))
            .ok_or_else(problem)
    }
}

#[cfg(test)]
mod tests {
    use crate::cli::args::plan::official;
    use crate::course::challenges;

    #[test]
    fn a_search_demands_only_what_its_task_states() {
        for challenge in challenges::course() {
            let task = official(challenge.runs[0].options, &[], None, 0).unwrap();
            for sweep in challenge.search() {
                let plan = official(sweep.options, &[], None, 0).unwrap();
                assert_eq!((&plan.workload, &plan.nodes), (&task.workload, &task.nodes));
                assert!(task.has_faults() || plan.nemesis.iter().all(|name| name == "stall"));
                assert!(!sweep.options.contains("kill") || challenge.number == "7c");
                // Otherwise the same options would give `glomers sweep` its default faults.
                assert!(sweep.options.contains("--nemesis "));
            }
        }
    }
}
