//! Runs the steps of a challenge, the cheapest first, until one fails. A pass needs every official
//! test and the whole search, whatever their order.

use std::collections::BTreeMap;

use glomers_check::Validity;

use super::search::{Search, SearchResult};
use super::step::{FailedStep, Reduction, Step, Stop, has_violation};
use super::{CommonArguments, Task, override_options};
use crate::cli::args::plan;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::verdict::exit_status;
use crate::execution::{Report, fresh_seed, seeds};
use crate::store::Store;
use crate::store::run_directory::manifest::RunFile;

/// The steps of one challenge or demonstration.
pub(super) struct Schedule<'a> {
    common: &'a CommonArguments,
    /// The official tests. There is at least one.
    tasks: &'a [Task<'a>],
    search: Search,
    /// The valid runs of the official tests, by their index.
    passed: BTreeMap<usize, Report>,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(
        common: &'a CommonArguments,
        tasks: &'a [Task<'a>],
    ) -> Result<Self, CliError> {
        Ok(Self { common, tasks, search: common.search(&tasks[0])?, passed: BTreeMap::new() })
    }

    /// Runs the steps, and records the result in the store. Returns the summary of the search.
    pub(super) fn run(&mut self) -> Result<String, Stop> {
        let result = self.run_steps();
        match &result {
            Ok(summary) => self.record_search(&SearchResult::passed(summary))?,
            Err(Stop::Failed(step, report)) => self.record_failure(*step, report)?,
            Err(Stop::Error(_)) => {}
        }
        result
    }

    /// The official tests that have passed, in their official order.
    pub(super) fn into_passed(self) -> Vec<(&'a Task<'a>, Report)> {
        self.passed.into_iter().map(|(index, report)| (&self.tasks[index], report)).collect()
    }

    fn run_steps(&mut self) -> Result<String, Stop> {
        let last_failure = self.last_failure();
        if let Some(failed) = &last_failure {
            self.retry_seed(failed)?;
        }
        let works = self.run_reduced_tests()?;
        if let Some(FailedStep { step: Step::Official(index), .. }) = last_failure {
            self.run_official_test(index)?;
        }
        // "Fails with late replies" would mislead if the node also failed without them.
        if !works {
            self.run_official_tests()?;
        }
        self.search.run_first_seeds()?;
        // No earlier step has judged a target, so a miss is now the likeliest failure.
        if self.tasks.iter().any(|task| !task.targets.is_empty()) {
            self.run_official_tests()?;
        }
        let summary = self.search.finish()?;
        self.run_official_tests()?;
        Ok(summary)
    }

    /// The program's newest failure of this challenge, unless it has passed a search since.
    fn last_failure(&self) -> Option<FailedStep> {
        let task = &self.tasks[0];
        let challenge = task.scored_challenge()?;
        for run in Store::open(&self.common.store.path).ok()?.runs() {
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

    /// Runs the step again, if it is a seed of the search.
    fn retry_seed(&self, failed: &FailedStep) -> Result<(), Stop> {
        let Step::Seed { stage, seed } = failed.step else { return Ok(()) };
        let result = self.search.run_seed(stage, seed);
        // A new mistake, such as a syntax error, may not need the conditions of that seed.
        if matches!(&result, Err(Stop::Failed(_, report)) if !failed.recurs_in(report)) {
            self.run_reduced_tests()?;
        }
        result
    }

    /// Returns whether a reduced test is valid.
    fn run_reduced_tests(&self) -> Result<bool, Stop> {
        // A fault script needs the whole test. Like the search, a reduced test has virtual time,
        // so that the wait before its final reads takes no real time.
        let challenge = self.tasks[0].scored_challenge();
        let can_reduce = self.search.is_virtual()
            && challenge.is_some_and(|it| it.runs.iter().all(|run| run.script().is_none()));
        Ok(can_reduce
            && (self.run_reduced_test(Reduction::Length)?
                || self.run_reduced_test(Reduction::Rate)?))
    }

    /// Reduces the last official test, which has the most faults. Returns whether the run is valid,
    /// and stores it only if it fails the challenge.
    fn run_reduced_test(&self, reduction: Reduction) -> Result<bool, Stop> {
        let (common, task) = (self.common, self.tasks.last().expect("there is a task"));
        let (name, value) = reduction.option();
        if task.options.split_whitespace().skip_while(|word| *word != name).nth(1) == Some(value) {
            return Ok(false);
        }
        let options = override_options(&task.options, &[(name, Some(value.to_owned()))]);
        let seed = common.seed.unwrap_or_else(fresh_seed);
        let plan = plan::official(&options, &[], None, seed)?;
        let more = ["--virtual".to_owned(), "--seed".to_owned(), seed.to_string()];
        let settings = common.settings(task, common.equivalent("test", &options, None, task, more));
        common.show_command(task, &settings.argv)?;

        let _bar = (!common.noise.quiet).then(|| Bar::new("short test", None, ""));
        let run = seeds::run_one(&settings.executor(None), &task.program, &plan)?;
        let validity = run.conclusion().validity;
        let has_failed = match reduction {
            Reduction::Length => has_violation(run.conclusion()),
            Reduction::Rate => validity == Validity::Invalid,
        };
        if has_failed {
            let report = run.store(&settings.request(&plan))?;
            return Err(Stop::Failed(Step::Reduced(reduction), Box::new(report)));
        }
        Ok(validity == Validity::Valid)
    }

    fn run_official_tests(&mut self) -> Result<(), Stop> {
        (0..self.tasks.len()).try_for_each(|index| self.run_official_test(index))
    }

    /// Does nothing if the test has passed already.
    fn run_official_test(&mut self, index: usize) -> Result<(), Stop> {
        let task = self.tasks.get(index).filter(|_| !self.passed.contains_key(&index));
        let Some(task) = task else { return Ok(()) };
        let report = self.common.run_task(task)?;
        if exit_status(&report) != ExitStatus::Valid {
            return Err(Stop::Failed(Step::Official(index), Box::new(report)));
        }
        self.passed.insert(index, report);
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
