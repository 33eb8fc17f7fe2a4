//! Runs the steps of a challenge until one fails: under virtual time the cheapest first, and in
//! real time together. A pass needs every official test and the search, whatever their order.

use std::collections::BTreeMap;
use std::num::NonZero;
use std::path::Path;
use std::thread;

use glomers_check::Validity;
use glomers_platform::{clock, shell, signals};
use glomers_run::CheckedPlan;
use glomers_search::executor::ExecuteError;
use glomers_search::sweep::probe::Subject;
use glomers_store::Store;
use glomers_store::run_directory::RunDirectory;
use glomers_store::run_directory::manifest::RunFile;
use glomers_world::{ClockKind, has_virtual_time};

use super::budget::Budget;
use super::real_time::{Display, Outcome, RealTimeRun};
use super::search::{Search, SearchResult};
use super::stage::Stage;
use super::step::{Failed, FailedStep, Reduction, Step, Stop, has_violation};
use super::summary::{Fate, Summary};
use super::{CommonArguments, Task, override_options, together};
use crate::cli::args::plan;
use crate::cli::commands::test;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::Settings;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::verdict::exit_status;
use crate::execution::{Hooks, Report, Request, TestError, fresh_seed, seeds};

/// Each run in real time has its own processes, which take memory even while they wait.
const MAX_RUNS_PER_CPU: usize = 4;

/// The steps of one challenge or demonstration.
pub(super) struct Schedule<'a> {
    common: &'a CommonArguments,
    /// The official tests. There is at least one.
    tasks: &'a [Task<'a>],
    /// The valid runs of the official tests, by their index.
    passed: BTreeMap<usize, Report>,
    /// That step runs early, since it is likely to fail again.
    last_failure: Option<FailedStep>,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(common: &'a CommonArguments, tasks: &'a [Task<'a>]) -> Self {
        let last_failure = last_failure(&common.store.path, &tasks[0]);
        Self { common, tasks, passed: BTreeMap::new(), last_failure }
    }

    /// Runs the steps, and records the result in the store. Returns the summary of the search.
    pub(super) fn run(&mut self) -> Result<Summary, Stop> {
        let stages = self.common.stages(&self.tasks[0])?;
        let result = if stages.is_empty() {
            self.run_official_tests().map(|()| Summary::default())
        } else if has_virtual_time() {
            self.run_with_virtual_time(&stages)
        } else {
            self.run_without_virtual_time(&stages)
        };

        match &result {
            Ok(summary) => self.record_search(&SearchResult::passed(&summary.to_string()))?,
            Err(Stop::Failed(failed)) => self.record_failure(failed.step, &failed.report)?,
            Err(Stop::Error(_)) => {}
        }
        result
    }

    /// The official tests that have passed, in their official order.
    pub(super) fn into_passed(self) -> Vec<(&'a Task<'a>, Report)> {
        self.passed.into_iter().map(|(index, report)| (&self.tasks[index], report)).collect()
    }

    fn run_with_virtual_time(&mut self, stages: &[Stage]) -> Result<Summary, Stop> {
        let mut search = Search::new(stages, Budget::start(self.tasks[0].runs_whole_search));
        if let Some(failed) = &self.last_failure {
            self.retry_seed(failed, &mut search)?;
        }

        // If the node serves too little even in a reduced test, only the official one can judge it.
        let works = self.run_reduced_tests(&mut search.budget)?;
        if !works || matches!(self.last_failure, Some(FailedStep { step: Step::Official(_), .. })) {
            search.budget.exempt(|| self.run_official_tests())?;
        }

        search.run_first_seeds()?;
        // No earlier step has judged a target, so a miss is now the likeliest failure.
        if self.tasks.iter().any(|task| !task.targets.is_empty()) {
            search.budget.exempt(|| self.run_official_tests())?;
        }
        let summary = search.finish()?;
        self.run_official_tests()?;
        Ok(summary)
    }

    /// A pass needs the official tests, and the first seed of each stage that works in real time.
    /// The other runs use the time that those take.
    fn run_without_virtual_time(&mut self, stages: &[Stage]) -> Result<Summary, Stop> {
        if self.common.is_virtual {
            // This says why there is no virtual time.
            self.run_official_tests()?;
        }
        let mut runs = self.official_runs()?;
        if let Some((plan, settings)) = self.reduced_test(Reduction::Length, ClockKind::Real)? {
            let step = Step::Reduced(Reduction::Length);
            let display = Display::default();
            runs.push(RealTimeRun { step, plan, settings, is_required: false, display });
        }
        runs.extend(self.seeds_in_real_time(stages)?);

        let mut summary = Summary::default();
        let mut untried = Vec::from_iter(stages.iter().map(Stage::seed_count));
        self.run_together(&runs, |stage, fate, sentence| {
            summary.add_run(fate, stages[stage].sweep.kind, sentence);
            untried[stage] -= 1;
        })?;
        for (stage, count) in stages.iter().zip(untried) {
            let kind = stage.sweep.kind;
            let fate = if kind.needs_supervisor() { Fate::NoVirtualTime } else { Fate::TooLate };
            summary.add(fate, kind, count);
        }
        Ok(summary)
    }

    /// Runs the step again, if it is a seed of the search.
    fn retry_seed(&self, earlier: &FailedStep, search: &mut Search<'_>) -> Result<(), Stop> {
        let Step::Seed { stage, seed } = earlier.step else { return Ok(()) };
        let result = search.run_seed(stage, seed);
        // A new mistake, such as a syntax error, has a simpler report in a reduced test.
        if matches!(&result, Err(Stop::Failed(failed)) if !earlier.recurs_in(&failed.report)) {
            self.run_reduced_tests(&mut search.budget)?;
        }
        result
    }

    /// Returns whether a reduced test is valid. Like the search, these have virtual time, so that
    /// the wait before their final reads takes no real time. A run is stored only if it fails.
    fn run_reduced_tests(&self, budget: &mut Budget) -> Result<bool, Stop> {
        for reduction in [Reduction::Length, Reduction::Rate] {
            let Some((plan, settings)) = self.reduced_test(reduction, ClockKind::Virtual)? else {
                continue;
            };
            let _bar = (!self.common.noise.quiet).then(|| Bar::new("short test", None, ""));
            let run = seeds::run_one(&settings.executor(None), &settings.program, &plan)?;
            budget.charge(run.work());

            let validity = run.conclusion().validity;
            let has_failed = match reduction {
                Reduction::Length => has_violation(run.conclusion()),
                Reduction::Rate => validity == Validity::Invalid,
            };
            if has_failed {
                let report = run.store(&settings.request(&plan))?;
                return Err(Failed::new(Step::Reduced(reduction), report).into());
            }
            if validity == Validity::Valid {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reduces the last official test, which has the most faults. `None` if it can't be reduced.
    fn reduced_test(
        &self,
        reduction: Reduction,
        clock: ClockKind,
    ) -> Result<Option<(CheckedPlan, Settings)>, CliError> {
        let task = self.tasks.last().expect("there is a task");
        let Some(challenge) = task.scored_challenge() else { return Ok(None) };
        let (name, value) = reduction.option();
        let official = task.options.split_whitespace().skip_while(|word| *word != name).nth(1);
        // A fault script needs the whole test.
        if official == Some(value) || challenge.runs.iter().any(|run| run.script().is_some()) {
            return Ok(None);
        }

        let options = override_options(&task.options, &[(name, Some(value.to_owned()))]);
        Ok(Some(self.test(task, &options, &[], clock)?))
    }

    /// The plan and the settings of a test with these options. Shows its command if asked to.
    fn test(
        &self,
        task: &Task<'_>,
        options: &str,
        targets: &[&str],
        clock: ClockKind,
    ) -> Result<(CheckedPlan, Settings), CliError> {
        let common = self.common;
        let mut options = options.to_owned();
        let mut more = Vec::new();
        match clock {
            ClockKind::Virtual => more.push("--virtual".to_owned()),
            ClockKind::Real if task.challenge.is_some() => options += " --fail-fast",
            ClockKind::Real => {}
        }
        for target in targets {
            more.extend(["--expect".to_owned(), (*target).to_owned()]);
        }
        let seed = common.seed.unwrap_or_else(fresh_seed);
        more.extend(["--seed".to_owned(), seed.to_string()]);

        let time_limit = task.time_limit.filter(|_| task.scored_challenge().is_none());
        let plan = plan::official(&options, targets, time_limit, seed)?;
        let argv = common.equivalent("test", &options, time_limit, task, more);
        common.show_command(task, &argv)?;
        Ok((plan, common.settings(task, argv)))
    }

    /// Runs those that have not passed yet.
    fn run_official_tests(&mut self) -> Result<(), Stop> {
        if test::clock(self.common.is_virtual) == ClockKind::Real {
            return self.run_together(&self.official_runs()?, |_, _, _| {});
        }

        let noise = &self.common.noise;
        for (index, task) in self.remaining_tests() {
            let (plan, settings) =
                self.test(task, &task.options, task.targets, ClockKind::Virtual)?;
            let request = Request {
                show_operations: noise.verbose,
                log_stderr: task.log_stderr,
                ..settings.request(&plan)
            };
            let report = test::run_on_terminal(&request, noise.quiet, Hooks::default())?;
            self.add_official(index, report)?;
        }
        Ok(())
    }

    fn has_failed(&self, step: Step) -> bool {
        self.last_failure.as_ref().is_some_and(|failed| failed.step == step)
    }

    /// The official tests that have not passed yet, with their indexes.
    fn remaining_tests(&self) -> Vec<(usize, &'a Task<'a>)> {
        let mut tests = Vec::from_iter(self.tasks.iter().enumerate());
        tests.retain(|(index, _)| !self.passed.contains_key(index));
        tests.sort_by_key(|(index, _)| !self.has_failed(Step::Official(*index)));
        tests
    }

    fn add_official(&mut self, index: usize, report: Report) -> Result<(), Stop> {
        if exit_status(&report) != ExitStatus::Valid {
            return Err(Failed::new(Step::Official(index), report).into());
        }
        self.passed.insert(index, report);
        Ok(())
    }

    /// The remaining official tests in real time. The terminal shows only the first.
    fn official_runs(&self) -> Result<Vec<RealTimeRun>, CliError> {
        let mut runs = Vec::new();
        let noise = &self.common.noise;
        for (index, task) in self.remaining_tests() {
            let (plan, settings) = self.test(task, &task.options, task.targets, ClockKind::Real)?;
            let display = Display {
                progress: !noise.quiet && runs.is_empty(),
                operations: noise.verbose,
                stderr: task.log_stderr,
            };
            let step = Step::Official(index);
            runs.push(RealTimeRun { step, plan, settings, is_required: true, display });
        }
        Ok(runs)
    }

    /// The seed that failed last time, and then the seeds of all stages in turn.
    fn seeds_in_real_time(&self, stages: &[Stage]) -> Result<Vec<RealTimeRun>, CliError> {
        let display = Display { progress: !self.common.noise.quiet, ..Display::default() };
        let mut runs = Vec::new();
        for stage in stages.iter().filter(|stage| !stage.sweep.kind.needs_supervisor()) {
            let campaign = stage.campaign(Subject::default(), None)?;
            for (turn, seed) in stage.sweep.seeds.clone().enumerate() {
                let step = Step::Seed { stage: stage.index, seed };
                let argv = shell::with_seeds(&stage.settings.argv, seed);
                let settings = Settings { argv, ..stage.settings.clone() };
                let plan = campaign.seed(seed)?.plan().clone();
                let has_failed = self.has_failed(step);
                let is_required = turn == 0 || has_failed || self.tasks[0].runs_whole_search;
                let run = RealTimeRun { step, plan, settings, is_required, display };
                runs.push(((!has_failed, turn), run));
            }
        }
        runs.sort_by_key(|(order, _)| *order);
        Ok(runs.into_iter().map(|(_, run)| run).collect())
    }

    /// `see_seed` gets the stage, the fate and the verdict of each seed that ends without failing.
    fn run_together(
        &mut self,
        runs: &[RealTimeRun],
        mut see_seed: impl FnMut(usize, Fate, &str),
    ) -> Result<(), Stop> {
        let cpus = thread::available_parallelism().map_or(1, NonZero::get);
        let jobs = self.tasks[0].jobs.map_or(usize::MAX, NonZero::get);
        let max_runs = jobs.min(cpus * MAX_RUNS_PER_CPU);
        let result = together::run(runs, max_runs, clock::cpu_contention, |index, outcome| {
            let real = &runs[index];
            // After a signal, an official test that was running has the better report.
            if outcome.is_err() && signals::cancel().is_canceled() {
                return Ok(());
            }
            match (real.step, outcome?) {
                (Step::Official(index), Outcome::Stored(report)) => {
                    self.add_official(index, *report)?;
                }
                (step, Outcome::Unstored(run)) if has_violation(run.conclusion()) => {
                    let plan = run.plan().clone();
                    return Err(Failed::new(step, run.store(&real.request(&plan))?).into());
                }
                (Step::Seed { stage, .. }, Outcome::Unstored(run)) => {
                    let is_valid = run.conclusion().validity == Validity::Valid;
                    let fate = if is_valid { Fate::Passed } else { Fate::Inconclusive };
                    see_seed(stage, fate, &run.conclusion().sentence);
                }
                _ => {}
            }
            Ok(())
        });

        // A run that was discarded may have taken the links of the store.
        let newest = match &result {
            Err(Stop::Failed(failed)) => Some(&failed.report),
            _ => self.passed.values().next_back(),
        };
        if let Some(directory) = newest.and_then(|report| RunDirectory::at(&report.directory)) {
            directory.relink().map_err(TestError::from)?;
        }
        result?;
        if signals::cancel().is_canceled() {
            return Err(ExecuteError::Canceled.into());
        }
        Ok(())
    }

    fn record_search(&self, result: &SearchResult) -> Result<(), CliError> {
        match self.passed.get(&0) {
            Some(first) if !self.tasks[0].search.is_empty() => result.write(&first.directory),
            _ => Ok(()),
        }
    }

    fn record_failure(&self, step: Step, report: &Report) -> Result<(), CliError> {
        if matches!(step, Step::Seed { .. }) {
            self.record_search(&SearchResult::failed(report))?;
        }
        let scored = self.tasks[0].scored_challenge().zip(report.conclusion.failure.clone());
        let Some((challenge, failure)) = scored else { return Ok(()) };
        FailedStep { challenge: challenge.number.to_owned(), step, failure }
            .write(&report.directory)
    }
}

/// The program's newest failure of a task's challenge, unless it has passed a search since.
fn last_failure(store: &Path, task: &Task<'_>) -> Option<FailedStep> {
    let challenge = task.scored_challenge()?;
    for run in Store::open(store).ok()?.runs() {
        let directory = &run.directory;
        let failed = FailedStep::read(directory).filter(|it| it.challenge == challenge.number);
        let has_passed = SearchResult::read(directory).is_some_and(|it| it.has_passed);
        if (failed.is_some() || has_passed)
            && RunFile::read(directory).is_ok_and(|run| run.program == task.program)
        {
            return failed;
        }
    }
    None
}
