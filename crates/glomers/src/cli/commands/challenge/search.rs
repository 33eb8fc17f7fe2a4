//! The search of a challenge under virtual time, and the file that records the result of any
//! search. Only a violation fails it.

use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};

use glomers_search::executor::ExecuteError;
use glomers_search::sweep::backlog::Backlog;
use glomers_search::sweep::{SeedResult, Verdict};
use glomers_workloads::challenges::SweepKind;
use glomers_world::HAS_SUPERVISOR;
use serde::{Deserialize, Serialize};

use super::budget::{Budget, END_OF_SEARCH, allowance};
use super::stage::Stage;
use super::step::{Stop, has_violation, read_json, write_json};
use super::summary::{Fate, Summary};
use crate::cli::error::CliError;
use crate::cli::terminal::search::SearchProgress;
use crate::execution::seeds::UnstoredRun;
use crate::execution::{Report, seeds};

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
pub(super) struct Search<'a> {
    stages: Vec<(&'a Stage, Progress)>,
    summary: Summary,
    pub(super) budget: Budget,
}

/// The seeds that a stage has run. Costs are fractions of the budget.
#[derive(Clone, Copy, Default)]
struct Progress {
    seeds: u64,
    cost: f64,
    /// Whether a single seed has exceeded the stage's allowance.
    is_abandoned: bool,
    /// Whether the stage gets only the budget that the others leave.
    is_deferred: bool,
    /// Whether the stage stalls threads, and the node has none to stall: by its kind, or because
    /// only one thread ran in the first seed.
    lacks_threads: bool,
}

impl<'a> Search<'a> {
    pub(super) fn new(stages: &'a [Stage], budget: Budget) -> Self {
        let stages = stages.iter().map(|stage| (stage, Progress::new(stage))).collect();
        Self { stages, summary: Summary::default(), budget }
    }

    /// Runs a seed out of turn, if the search has it. That changes neither the summary nor, if it
    /// passes, the budget, so the result does not depend on earlier commands.
    pub(super) fn run_seed(&mut self, stage: usize, seed: u64) -> Result<(), Stop> {
        let Some((stage, progress)) = self.stages.get(stage) else { return Ok(()) };
        if progress.lacks_threads || !stage.sweep.seeds.contains(&seed) {
            return Ok(());
        }

        let max_work = self.budget.work_until(END_OF_SEARCH);
        let see = |_: &SeedResult, _: &UnstoredRun| ControlFlow::Continue(());
        match self.budget.exempt(|| sweep(stage, seed..seed + 1, max_work, see))? {
            SweepEnd::Violation(run) => Err(stage.explain(*run, &mut self.budget)),
            SweepEnd::NoViolation | SweepEnd::OverBudget => Ok(()),
        }
    }

    /// Runs one seed of each stage.
    ///
    /// Stalls are deferred if the probe has seen no threads take turns. In an event loop, a stall
    /// is only a delay, and another stage describes such a failure better.
    pub(super) fn run_first_seeds(&mut self) -> Result<(), Stop> {
        for index in 0..self.stages.len() {
            let (stage, progress) = &mut self.stages[index];
            progress.is_deferred =
                stage.sweep.kind == SweepKind::Stalls && !stage.probe()?.has_threads;
            if !progress.is_deferred {
                self.advance(index, 1)?;
            }
        }
        Ok(())
    }

    /// Runs the remaining seeds, and returns the summary.
    pub(super) fn finish(&mut self) -> Result<Summary, Stop> {
        for index in 0..self.stages.len() {
            let stage = self.stages[index].0;
            self.advance(index, stage.seed_count())?;
            let progress = self.stages[index].1;
            if !progress.lacks_threads {
                let skipped = stage.seed_count() - progress.seeds;
                self.summary.add(Fate::OverBudget, stage.sweep.kind, skipped);
            }
        }
        Ok(std::mem::take(&mut self.summary))
    }

    /// Runs a stage until it has had `count` seeds, a violation, or its share of the budget.
    fn advance(&mut self, index: usize, count: u64) -> Result<(), Stop> {
        let stage = self.stages[index].0;
        let later_needs = self.stages[index + 1..].iter().map(|(stage, it)| it.need(stage));
        let spent = self.budget.spent();
        let end = spent + allowance(END_OF_SEARCH - spent, &Vec::from_iter(later_needs));

        let progress = &mut self.stages[index].1;
        let summary = &mut self.summary;
        let ended = if stage.sweep.kind.is_of_task() {
            let unlimited = &mut Budget::start(true);
            self.budget.exempt(|| progress.advance(stage, count, end.max(1.0), unlimited, summary))
        } else {
            progress.advance(stage, count, end, &mut self.budget, summary)
        };
        match ended? {
            SweepEnd::Violation(run) => return Err(stage.explain(*run, &mut self.budget)),
            SweepEnd::OverBudget => progress.is_abandoned = true,
            SweepEnd::NoViolation => {}
        }
        Ok(())
    }
}

impl Progress {
    fn new(stage: &Stage) -> Self {
        // Neither a bundled node nor a program in the playground is a process that can be stalled.
        let can_stall = HAS_SUPERVISOR && !stage.settings.program.is_bundled;
        let lacks_threads = stage.sweep.kind == SweepKind::Stalls && !can_stall;
        Self { lacks_threads, ..Self::default() }
    }

    /// What the remaining seeds will cost. `None` before the first one.
    fn need(self, stage: &Stage) -> Option<f64> {
        if self.is_abandoned || self.is_deferred || self.lacks_threads {
            return Some(0.0);
        }
        (self.seeds > 0).then(|| self.mean_cost() * (stage.seed_count() - self.seeds) as f64)
    }

    fn mean_cost(self) -> f64 {
        self.cost / self.seeds.max(1) as f64
    }

    /// Runs seeds until there have been `count`, or the next one would spend more than `end`.
    fn advance(
        &mut self,
        stage: &Stage,
        count: u64,
        end: f64,
        budget: &mut Budget,
        summary: &mut Summary,
    ) -> Result<SweepEnd, CliError> {
        let is_affordable = budget.spent() + self.mean_cost() < end;
        if self.seeds >= count || self.is_abandoned || self.lacks_threads || !is_affordable {
            return Ok(SweepEnd::NoViolation);
        }

        let kind = stage.sweep.kind;
        let first = stage.sweep.seeds.start;
        let total = Some(stage.seed_count());
        let mut bar = SearchProgress::new(kind.phrase(), "seed", total, stage.is_quiet);
        let max_work = budget.work_until(end);
        let mut spent = budget.spent();
        let ended = sweep(stage, first + self.seeds..first + count, max_work, |result, run| {
            budget.charge(run.work());
            let is_first_with_stalls = kind == SweepKind::Stalls && self.seeds == 0;
            if is_first_with_stalls && !run.conclusion().has_thread_switches() {
                self.lacks_threads = true;
                return ControlFlow::Break(());
            }

            summary.add_run(fate(result), kind, &result.sentence);
            let before = std::mem::replace(&mut spent, budget.spent());
            self.cost += spent - before;
            self.seeds += 1;
            bar.show(self.seeds);
            if spent + self.mean_cost() < end {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        if matches!(ended, SweepEnd::OverBudget) {
            budget.charge(max_work.min(budget.work_until(end)));
        }
        Ok(ended)
    }
}

enum SweepEnd {
    NoViolation,
    Violation(Box<UnstoredRun>),
    /// One seed needed more work than allowed.
    OverBudget,
}

/// Runs seeds of a stage until one has a violation. `see` gets the others.
fn sweep(
    stage: &Stage,
    seeds: Range<u64>,
    max_work: u64,
    mut see: impl FnMut(&SeedResult, &UnstoredRun) -> ControlFlow<()>,
) -> Result<SweepEnd, CliError> {
    let campaign = stage.campaign(stage.probe()?.clone(), Some(max_work))?;
    let executor = stage.executor();
    let backlog = Backlog::default();
    let mut end = SweepEnd::NoViolation;
    let see = |result: SeedResult, run: Option<UnstoredRun>| {
        let run = run.expect("every run is wanted");
        if result.validity == Verdict::Invalid && has_violation(run.conclusion()) {
            end = SweepEnd::Violation(Box::new(run));
            return ControlFlow::Break(());
        }
        see(&result, &run)
    };

    let program = &stage.settings.program;
    match seeds::sweep(&executor, program, &campaign, seeds, &backlog, |_| true, see) {
        Ok(()) => Ok(end),
        Err(ExecuteError::OverBudget) => Ok(SweepEnd::OverBudget),
        Err(error) => Err(error.into()),
    }
}

fn fate(result: &SeedResult) -> Fate {
    match result.validity {
        Verdict::Valid if result.stalls == Some(0) => Fate::NoStall,
        Verdict::Valid => Fate::Passed,
        _ => Fate::Inconclusive,
    }
}

#[cfg(test)]
mod tests {
    use glomers_workloads::challenges;

    use crate::cli::args::plan::official;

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
