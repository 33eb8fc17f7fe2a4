//! The search that follows the runs of a challenge, and the file that records its result.

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZero;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use glomers_check::Validity;
use glomers_protocol::text::count;
use glomers_workbench::executor::ExecuteError;
use glomers_workbench::internal::{Backlog, Campaign, Limits, ProbeError, Subject, probe};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{SeedResult, Verdict};
use glomers_workbench::verdict::Tally;
use glomers_world::internal::has_virtual_time;
use serde::{Deserialize, Serialize};

use super::confirm::confirm;
use crate::cli::ExitStatus;
use crate::cli::args::limits;
use crate::cli::commands::test;
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::search::SearchProgress;
use crate::cli::terminal::verdict::exit_status;
use crate::course::challenges::{Sweep, SweepKind};
use crate::execution::seeds::UnstoredRun;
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
    pub(super) jobs: Option<NonZero<usize>>,
}

/// What became of a seed that has not failed, in the order of the summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Passed,
    Inconclusive,
    NoStall,
    NoVirtualTime,
    OverBudget,
}

/// The fate of each seed of a stage, or the stored run that keeps the stage from passing.
type Swept = Result<Vec<Fate>, Box<Report>>;

/// Runs the stages until one does not pass. Without virtual time, each gets one seed at most.
pub(super) fn run(stages: &[Stage], is_quiet: bool) -> Result<Searched, CliError> {
    let is_virtual = has_virtual_time();
    let untried = if is_virtual { Fate::OverBudget } else { Fate::NoVirtualTime };
    let (mut counts, mut budget) = (BTreeMap::<_, BTreeMap<_, _>>::new(), 0);
    for stage @ Stage { sweep: sweep @ Sweep { kind, seeds, .. }, .. } in stages {
        // A stage also gets what earlier ones have left.
        budget = sweep.budget.saturating_add(budget);
        let campaign = stage.campaign(is_virtual, budget)?;
        let swept = match (is_virtual, kind) {
            (true, SweepKind::Stalls) if !campaign.subject().has_threads => continue,
            (true, _) => stage.sweep(&campaign, &mut budget, is_quiet)?,
            (false, _) if kind.needs_supervisor() => Ok(Vec::new()),
            (false, _) => stage.run_in_real_time(&campaign, is_quiet)?,
        };
        let mut fates = match swept {
            Ok(fates) => fates,
            Err(report) => return Ok(Searched::Failed(*kind, report)),
        };
        fates.resize(seeds.clone().count(), untried);
        for fate in fates {
            *counts.entry(fate).or_default().entry(*kind).or_default() += 1;
        }
    }
    let sentences = counts.iter().map(|(fate, runs)| fate.sentence(runs));
    Ok(Searched::Passed(Vec::from_iter(sentences).join(" ")))
}

impl Fate {
    fn sentence(self, runs: &BTreeMap<SweepKind, u64>) -> String {
        let lead = match self {
            Self::Passed => "The node also passes",
            Self::Inconclusive => "Inconclusive, because too few requests succeeded:",
            Self::NoStall => "Not tried, because no thread could be stalled:",
            Self::NoVirtualTime => "Not tried, because this system has no virtual time:",
            Self::OverBudget => {
                "Not tried, because the node's system calls and messages used up the search's \
                 budget:"
            }
        };
        let runs = runs
            .iter()
            .map(|(kind, runs)| format!("{} with {}", count(*runs, "run"), kind.phrase()));
        let mut runs = Vec::from_iter(runs);
        if let [_, .., last] = &mut runs[..] {
            last.insert_str(0, "and ");
        }
        format!("{lead} {}.", runs.join(", "))
    }
}

impl Stage {
    /// The seeds that `glomers sweep` runs with the same options.
    fn campaign(&self, is_virtual: bool, max_work: u64) -> Result<Campaign, CliError> {
        let is_set = |name: &str| self.sweep.options.contains(&format!("--{name} "));
        let limits =
            Limits { is_official: true, max_work: Some(max_work), ..limits::of_options(&is_set) };
        let executor = self.settings.executor(None);
        let subject = match is_virtual.then(|| probe(&self.plan, &limits, &executor)) {
            Some(Ok(subject)) => subject,
            Some(Err(ProbeError::Execute(error))) => return Err(error.into()),
            None | Some(Err(ProbeError::FailsWithoutFaults(_))) => Subject::default(),
        };
        Campaign::new(self.plan.clone().into_plan(), limits, subject).map_err(CliError::Arguments)
    }

    /// Runs the first seed.
    fn run_in_real_time(&self, campaign: &Campaign, is_quiet: bool) -> Result<Swept, CliError> {
        let seed = campaign.seed(self.sweep.seeds.start)?;
        let request = Request { clock: test::clock(false), ..self.settings.request(seed.plan()) };
        let report = test::run_on_terminal(&request, is_quiet)?;
        Ok(match exit_status(&report) {
            ExitStatus::Valid => Ok(vec![Fate::Passed]),
            _ => Err(Box::new(report)),
        })
    }

    /// Sweeps until a seed is invalid, or the budget is spent.
    fn sweep(
        &self,
        campaign: &Campaign,
        budget: &mut u64,
        is_quiet: bool,
    ) -> Result<Swept, CliError> {
        let Self { sweep: Sweep { kind, seeds, .. }, settings, .. } = self;
        let mut progress =
            SearchProgress::new(kind.phrase(), "seed", Some(seeds.end - seeds.start), is_quiet);
        let (mut fates, mut tally, mut reason) = (Vec::new(), Tally::default(), None);
        let see = |result: SeedResult, run: Option<UnstoredRun>| {
            let work = run.as_ref().map_or(0, UnstoredRun::work);
            *budget = budget.saturating_sub(work);
            match result.validity {
                Verdict::Valid => {
                    tally.valid += 1;
                    fates.push(if result.stalls == Some(0) { Fate::NoStall } else { Fate::Passed });
                }
                Verdict::Invalid => {
                    (tally.invalid, reason) = (1, run);
                    return ControlFlow::Break(());
                }
                // No task demands that requests succeed while replies are late.
                _ if result.tested_too_little && *kind == SweepKind::LateReplies => {
                    fates.push(Fate::Inconclusive);
                }
                _ => {
                    tally.inconclusive += u64::from(result.tested_too_little);
                    tally.unknown += u64::from(!result.tested_too_little);
                    fates.push(Fate::Inconclusive);
                    reason = reason.take().or(run);
                }
            }
            progress.show(result.seed + 1 - seeds.start);
            // The next seed would cost about as much.
            if *budget < work { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let executor = settings.executor(self.jobs);
        let (program, backlog) = (&settings.program, Backlog::default());
        match seeds::sweep(&executor, program, campaign, seeds.clone(), &backlog, |_| true, see) {
            Err(ExecuteError::OverBudget) => *budget = 0,
            ended => ended?,
        }
        drop(progress);
        let Some(run) = reason.filter(|_| tally.validity() != Validity::Valid) else {
            return Ok(Ok(fates));
        };
        let stored = settings.store_seed(run)?;
        if stored.conclusion.validity == Validity::Valid {
            return Err(CliError::Arguments(format!("the sweep did not pass: {tally}.")));
        }
        Ok(Err(Box::new(confirm(stored, settings, &executor)?)))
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
