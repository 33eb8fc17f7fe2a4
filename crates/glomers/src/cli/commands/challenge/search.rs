//! The search of a challenge, and the file that records its result. Only a violation fails it.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};

use glomers_protocol::text::{count, escape};
use glomers_workbench::executor::ExecuteError;
use glomers_workbench::internal::{Backlog, Campaign, Limits, ProbeError, Subject, probe};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{SeedResult, Verdict};
use glomers_world::internal::has_virtual_time;
use serde::{Deserialize, Serialize};

use super::isolate::isolate_fault;
use super::step::{Step, Stop, has_violation, read_json, write_json};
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

/// A search stores no valid runs, so its result is a file in the directory of the challenge's first
/// official test.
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
    pub(super) fn passed(summary: &str) -> Self {
        Self { has_passed: true, sentence: summary.to_owned(), run: None }
    }

    pub(super) fn failed(report: &Report) -> Self {
        Self {
            has_passed: false,
            sentence: report.conclusion.sentence.clone(),
            run: report.directory.file_name().map(PathBuf::from),
        }
    }

    /// The result in the directory of an official test, if its command has ended a search.
    pub(super) fn read(directory: &Path) -> Option<Self> {
        read_json(&directory.join(FILE))
    }

    pub(super) fn write(&self, directory: &Path) -> Result<(), CliError> {
        write_json(&directory.join(FILE), self)
    }
}

/// A search in progress.
pub(super) struct Search {
    stages: Vec<(Stage, Progress)>,
    is_virtual: bool,
}

/// A sweep of a search, with the options of this command.
pub(super) struct Stage {
    pub(super) index: usize,
    pub(super) sweep: &'static Sweep,
    pub(super) plan: CheckedPlan,
    /// Its `argv` is the equivalent `glomers sweep` command.
    pub(super) settings: Settings,
    pub(super) jobs: Option<NonZero<usize>>,
    pub(super) is_quiet: bool,
    /// The result of its probe, which runs at most once.
    pub(super) subject: OnceCell<Subject>,
}

/// The seeds that a stage has run.
#[derive(Default)]
struct Progress {
    fates: Vec<Fate>,
    /// The verdict on the first inconclusive seed, as a sentence.
    first_inconclusive: Option<String>,
    work: u64,
    /// The estimated work of the next seed.
    next_work: u64,
}

/// What became of a seed that has not failed, in the order of the summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Passed,
    NoStall,
    NoVirtualTime,
    OverBudget,
    Inconclusive,
}

impl Search {
    pub(super) fn new(stages: Vec<Stage>) -> Self {
        Self {
            is_virtual: !stages.is_empty() && has_virtual_time(),
            stages: stages.into_iter().map(|stage| (stage, Progress::default())).collect(),
        }
    }

    /// Whether it has any run under virtual time.
    pub(super) fn is_virtual(&self) -> bool {
        self.is_virtual
    }

    /// Runs a seed out of turn, if the search has it. This changes neither the budget nor the
    /// summary.
    pub(super) fn run_seed(&self, stage: usize, seed: u64) -> Result<(), Stop> {
        match self.stages.get(stage) {
            Some((stage, _)) if self.is_virtual && stage.sweep.seeds.contains(&seed) => {
                stage.run(seed..seed + 1, stage.sweep.budget, &mut Progress::default())
            }
            _ => Ok(()),
        }
    }

    /// Runs one seed of each stage. Without virtual time, no others follow.
    pub(super) fn run_first_seeds(&mut self) -> Result<(), Stop> {
        for (stage, progress) in &mut self.stages {
            let Sweep { seeds, budget, kind, .. } = stage.sweep;
            if self.is_virtual {
                stage.run(seeds.start..seeds.start + 1, *budget, progress)?;
            } else if !kind.needs_supervisor() {
                stage.run_in_real_time(seeds.start, progress)?;
            }
        }
        Ok(())
    }

    /// Runs the remaining seeds, and returns the summary.
    pub(super) fn finish(&mut self) -> Result<String, Stop> {
        let mut unspent = 0;
        for (stage, progress) in &mut self.stages {
            let seeds = &stage.sweep.seeds;
            if !self.is_virtual {
                progress.fates.resize(seeds.clone().count(), Fate::NoVirtualTime);
            } else if stage.applies()? {
                // A stage also gets what earlier ones have left.
                let budget = stage.sweep.budget.saturating_add(unspent);
                stage.run(
                    seeds.start + progress.fates.len() as u64..seeds.end,
                    budget,
                    progress,
                )?;
                progress.fates.resize(seeds.clone().count(), Fate::OverBudget);
                unspent = progress.unspent(budget);
            }
        }
        Ok(self.summary())
    }

    fn summary(&self) -> String {
        let mut counts = BTreeMap::<_, BTreeMap<_, _>>::new();
        for (stage, progress) in &self.stages {
            for fate in &progress.fates {
                *counts.entry(*fate).or_default().entry(stage.sweep.kind).or_default() += 1;
            }
        }
        let reason = self.stages.iter().find_map(|(_, it)| it.first_inconclusive.as_deref());
        let reason = reason.map(|sentence| format!("The first such run: {}", escape(sentence)));
        let sentences = counts.iter().map(|(fate, runs)| fate.sentence(runs));
        Vec::from_iter(sentences.chain(reason)).join(" ")
    }
}

impl Progress {
    fn add(&mut self, fate: Fate, sentence: &str, work: u64) {
        if fate == Fate::Inconclusive && self.first_inconclusive.is_none() {
            self.first_inconclusive = sentence.lines().next().map(str::to_owned);
        }
        self.fates.push(fate);
        self.work += work;
        self.next_work = work;
    }

    /// A seed that exceeds the budget spends all of it.
    fn unspent(&self, budget: u64) -> u64 {
        if self.next_work > budget { 0 } else { budget.saturating_sub(self.work) }
    }

    fn can_continue(&self, budget: u64) -> bool {
        self.next_work <= self.unspent(budget)
    }
}

impl Fate {
    fn of(result: &SeedResult) -> Self {
        match result.validity {
            Verdict::Valid if result.stalls == Some(0) => Self::NoStall,
            Verdict::Valid => Self::Passed,
            _ => Self::Inconclusive,
        }
    }

    fn sentence(self, runs: &BTreeMap<SweepKind, u64>) -> String {
        let lead = match self {
            Self::Passed => "The node also passes",
            Self::NoStall => "Not tried, because no thread could be stalled:",
            Self::NoVirtualTime => "Not tried, because this system has no virtual time:",
            Self::OverBudget => {
                "Not tried, because the node's system calls and messages used up the search's \
                 budget:"
            }
            Self::Inconclusive => "Not tried in full, because a check was inconclusive:",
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
    fn limits(&self) -> Limits {
        let is_set = |name: &str| self.sweep.options.contains(&format!("--{name} "));
        Limits { is_official: true, ..limits::of_options(&is_set) }
    }

    fn probe(&self) -> Result<&Subject, ExecuteError> {
        if let Some(subject) = self.subject.get() {
            return Ok(subject);
        }
        let subject = match probe(&self.plan, &self.limits(), &self.settings.executor(None)) {
            Ok(subject) => subject,
            Err(ProbeError::FailsWithoutFaults(_) | ProbeError::State(_)) => Subject::default(),
            Err(ProbeError::Execute(error)) => return Err(error),
        };
        Ok(self.subject.get_or_init(|| subject))
    }

    fn applies(&self) -> Result<bool, ExecuteError> {
        Ok(self.sweep.kind != SweepKind::Stalls || self.probe()?.has_threads)
    }

    /// The seeds that `glomers sweep` runs with the same options.
    fn campaign(&self, subject: Subject, max_work: Option<u64>) -> Result<Campaign, CliError> {
        let limits = Limits { max_work, ..self.limits() };
        Campaign::new(self.plan.clone().into_plan(), limits, subject).map_err(CliError::Arguments)
    }

    fn run_in_real_time(&self, seed: u64, progress: &mut Progress) -> Result<(), Stop> {
        let run = self.campaign(Subject::default(), None)?.seed(seed)?;
        let request = Request { clock: test::clock(false), ..self.settings.request(run.plan()) };
        let report = test::run_on_terminal(&request, self.is_quiet)?;
        let fate = match exit_status(&report) {
            ExitStatus::Valid => Fate::Passed,
            ExitStatus::Interrupted { .. } => return Err(ExecuteError::Canceled.into()),
            _ if has_violation(&report.conclusion) => return Err(self.failure(seed, report)),
            _ => Fate::Inconclusive,
        };
        progress.add(fate, &report.conclusion.sentence, 0);
        Ok(())
    }

    /// Runs these seeds until one has a violation, or the stage has spent `budget`.
    fn run(&self, seeds: Range<u64>, budget: u64, progress: &mut Progress) -> Result<(), Stop> {
        if seeds.is_empty() || !progress.can_continue(budget) || !self.applies()? {
            return Ok(());
        }
        let Self { sweep: Sweep { kind, seeds: all, .. }, settings, .. } = self;
        let campaign = self.campaign(self.probe()?.clone(), Some(budget))?;
        let total = Some(all.end - all.start);
        let mut bar = SearchProgress::new(kind.phrase(), "seed", total, self.is_quiet);
        let mut failed = None;
        let see = |result: SeedResult, run: Option<UnstoredRun>| {
            let work = run.as_ref().map_or(0, UnstoredRun::work);
            let is_invalid = result.validity == Verdict::Invalid;
            failed = run.filter(|run| is_invalid && has_violation(run.conclusion()));
            if failed.is_some() {
                return ControlFlow::Break(());
            }
            progress.add(Fate::of(&result), &result.sentence, work);
            bar.show(progress.fates.len() as u64);
            match progress.can_continue(budget) {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        };
        let executor = settings.executor(self.jobs);
        let (program, backlog) = (&settings.program, Backlog::default());
        match seeds::sweep(&executor, program, &campaign, seeds, &backlog, |_| true, see) {
            Err(ExecuteError::OverBudget) => progress.next_work = budget.saturating_add(1),
            ended => ended?,
        }
        drop(bar);
        let Some(run) = failed else { return Ok(()) };
        let seed = run.seed;
        let found = settings.store_seed(run)?;
        let report = match kind.has_many_faults() {
            true => isolate_fault(found, settings, &executor)?,
            false => found,
        };
        Err(self.failure(seed, report))
    }

    fn failure(&self, seed: u64, report: Report) -> Stop {
        Stop::Failed(Step::Seed { stage: self.index, seed }, Box::new(report))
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
                let only_delays = plan.nemesis.iter().all(|name| name == "stall" || name == "late");
                assert!(task.has_faults() || only_delays);
                assert!(!sweep.options.contains("kill") || challenge.number == "7c");
                // Otherwise the same options would give `glomers sweep` its default faults.
                assert!(sweep.options.contains("--nemesis "));
            }
        }
    }
}
