//! Runs the seeds of a prepared sweep, and collects their results.

use std::collections::BTreeSet;
use std::fs;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::time::Duration;

use glomers_platform::{shell, signals};
use glomers_run::CheckedPlan;
use glomers_run::cancel::Cancel;
use glomers_search::executor::ExecuteError;
use glomers_search::sweep::acceptance::Acceptance;
use glomers_search::sweep::backlog::Backlog;
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::{Results, SeedResult, Verdict};
use glomers_store::sweep_file::shard::Shard;
use glomers_store::sweep_file::{Header, SweepFile, SweepFileError, TestIdentity};
use glomers_verdict::Failure;

use super::budget::{Budget, Deadline, Expiry};
use super::examples::{Example, Examples};
use super::progress::Progress;
use super::{SweepArguments, is_interrupted};
use crate::cli::error::CliError;
use crate::cli::settings::Settings;
use crate::cli::terminal::output;
use crate::execution::caches;
use crate::execution::seeds::{self, UnstoredRun};

/// A sweep gives up on a cluster that does not start in this many seeds. Each may take seconds.
const MAX_FAILED_STARTS: u32 = 3;
/// A sweep exceeds its budget by at most this many seeds, rather than give no verdict.
const MAX_AWAITED_SEEDS: u64 = 2;

/// What all seeds of a sweep share.
pub(super) struct Test {
    pub(super) plan: CheckedPlan,
    pub(super) campaign: Campaign,
    pub(super) settings: Settings,
    /// The accepted failures, which `plan` does not have.
    pub(super) acceptance: Acceptance,
    /// For the file of `--out`.
    pub(super) identity: Option<TestIdentity>,
    pub(super) shard: Shard,
    /// Whether two runs of one plan have differed in the probe.
    pub(super) is_nondeterministic: bool,
}

/// The seeds that have run.
#[derive(Default)]
pub(super) struct Swept {
    pub(super) results: Results,
    /// How many of the results are new, and not from the file of `--out`.
    pub(super) done: u64,
    pub(super) examples: Examples,
    /// Why a finding could not be stored. The sweep continues without its run.
    pub(super) store_error: Option<CliError>,
    pub(super) expiry: Option<Expiry>,
}

impl SweepArguments {
    /// The seeds that a verdict on all shards needs. With a budget, those are the first pass.
    fn required_seeds(&self, test: &Test) -> Range<u64> {
        let Range { start, end } = self.seeds;
        start..if self.budget.is_some() {
            test.campaign.first_pass().clamp(start, end)
        } else {
            end
        }
    }

    /// The last seed that a verdict needs, if so few are missing that a budget waits for them.
    fn last_seed_of_short_pass(&self, test: &Test, results: &Results) -> Option<u64> {
        let missing = results.missing(self.required_seeds(test));
        let is_short = test.shard.count_in(&missing) <= MAX_AWAITED_SEEDS;
        if is_short { test.shard.seeds_in(&missing).last() } else { None }
    }

    fn open_file(&self, test: &Test) -> Result<(Option<SweepFile>, Results), CliError> {
        let (Some(path), Some(identity)) = (&self.out, &test.identity) else {
            return Ok((None, Results::default()));
        };
        let argv = &test.settings.argv;
        let mut header = Header::new(identity, &test.campaign, &self.required_seeds(test), argv);
        (header.shard, header.is_unfinished) = (test.shard, self.budget.is_some());
        let here = std::env::current_dir().unwrap_or_default();
        let cluster = test.plan.cluster.as_ref();
        header.cluster = cluster.map(|it| it.path.strip_prefix(here).unwrap_or(&it.path).into());
        let (file, results) = SweepFile::open(path, header, identity)?;
        Ok((Some(file), results))
    }

    /// `pace` is the expected time per seed.
    pub(super) fn run_seeds(
        &self,
        test: &Test,
        budget: Option<Budget>,
        pace: Option<Duration>,
    ) -> Result<Swept, CliError> {
        let Test { plan, campaign, settings, acceptance, shard, .. } = test;
        let (file, results) = self.open_file(test)?;
        let missing = results.missing(self.seeds.clone());
        let workload = self.shows_seeds(plan).then_some(plan.workload.as_str());
        let first_seed = shard.seeds_in(&missing).next();
        let awaited_seed = self.last_seed_of_short_pass(test, &results).or(first_seed);
        let backlog = Arc::new(Backlog::new(move |seed| {
            Some(seed) <= awaited_seed || budget.is_none_or(|budget| !budget.left().is_zero())
        }));
        let mut collector = Collector {
            arguments: self,
            test,
            swept: Swept::resume(results, acceptance),
            file: Ok(file),
            progress: Progress::new(workload, shard.count_in(&missing), budget, pace, self.quiet),
            invalid: 0,
            announced: BTreeSet::new(),
            failed_starts: plan.host_kind().has_servers().then_some(0),
            awaited_seed,
            backlog: Arc::clone(&backlog),
            budget,
            deadline: None,
            runs: signals::cancel().child(),
        };
        let executor =
            collector.progress.watch(settings.executor(self.jobs).until(&collector.runs));
        let seeds = shard.seeds_in(&missing);
        let ended = if self.out.is_some() && plan.cluster.is_none() {
            campaign.run(&executor, seeds, |result| collector.see(result, None))
        } else {
            let only_seed = self.seed;
            let is_wanted = |result: &SeedResult| {
                only_seed == Some(result.seed) || Examples::is_notable(&acceptance.filter(result))
            };
            let see = |result, run| collector.see(result, run);
            // Creating the store during a run would change the modification time of the project's
            // directory, which Python's imports react to.
            let is_store_new = fs::create_dir(&settings.store).is_ok();
            let program = &settings.program;
            let ended = seeds::sweep(&executor, program, campaign, seeds, &backlog, is_wanted, see);
            if is_store_new && self.shard.is_none() {
                // This fails unless it is still empty.
                let _ = fs::remove_dir(&settings.store);
            }
            ended
        };
        if caches::ledger().is_some_and(|ledger| ledger.is_spoiled()) {
            collector.file?.map(SweepFile::retract).transpose()?;
            return Err(ExecuteError::SpoiledCache.into());
        }
        collector.finish(is_interrupted(ended)?)
    }
}

impl Swept {
    /// Begins with the results of a file, whose findings are not stored again.
    fn resume(results: Results, acceptance: &Acceptance) -> Self {
        let mut examples = Examples::default();
        for result in results.clone().report().results() {
            examples.add(&acceptance.filter(result), None);
        }
        Self { results, examples, ..Self::default() }
    }
}

/// Receives the results of a sweep, and decides when it ends.
struct Collector<'a> {
    arguments: &'a SweepArguments,
    test: &'a Test,
    swept: Swept,
    /// The file of `--out`, until a write fails.
    file: Result<Option<SweepFile>, SweepFileError>,
    progress: Progress,
    /// How many of the new results are invalid.
    invalid: u64,
    /// The identities of the failures that the progress has shown.
    announced: BTreeSet<String>,
    /// Counts the seeds of a cluster until one of them reaches its first operation.
    failed_starts: Option<u32>,
    /// No budget ends the sweep before this seed or a finding.
    awaited_seed: Option<u64>,
    backlog: Arc<Backlog>,
    budget: Option<Budget>,
    /// Set after that, so that repeated short budgets make progress.
    deadline: Option<Deadline>,
    runs: Cancel,
}

impl Collector<'_> {
    fn see(&mut self, mut unfiltered: SeedResult, run: Option<UnstoredRun>) -> ControlFlow<()> {
        let result = self.test.acceptance.filter(&unfiltered);
        self.swept.results.add(&mut unfiltered);
        if let Ok(Some(file)) = &mut self.file
            && let Err(error) = file.add(&unfiltered)
        {
            self.file = Err(error);
        }
        self.count(&result);
        let has_progress = self.awaited_seed == Some(result.seed) || Examples::is_finding(&result);
        if has_progress && self.deadline.is_none() {
            self.deadline = self.budget.map(|budget| budget.enforce(&self.runs, &self.backlog));
        }
        let has_accepted_case = result.cases != unfiltered.cases;
        let run = run.map(|run| Example::Unstored { run: Box::new(run), has_accepted_case });
        self.add_example(&result, run);
        self.progress.show(self.swept.done, self.invalid);
        let is_over = self.file.is_err()
            || (self.deadline.is_some() && self.budget.is_some_and(|it| it.is_over(&self.backlog)))
            || (self.invalid > 0 && self.arguments.stop_at_first)
            || self.failed_starts == Some(MAX_FAILED_STARTS);
        if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn count(&mut self, result: &SeedResult) {
        self.swept.done += 1;
        self.invalid += u64::from(result.validity == Verdict::Invalid);
        self.failed_starts = self.failed_starts.filter(|_| result.operations == 0).map(|it| it + 1);
    }

    /// Announces and stores the seed at once, if its row or failure is new.
    fn add_example(&mut self, result: &SeedResult, run: Option<Example>) {
        let (Test { settings, acceptance, .. }, seed) = (self.test, result.seed);
        let is_first = run.is_some() && self.swept.examples.add(result, run);
        let failure = result.failure.as_ref().map(Failure::identity);
        if failure.is_some_and(|failure| self.announced.insert(failure)) || is_first {
            self.progress.announce(result);
        }
        if !is_first {
            return;
        }
        match self.swept.examples.store_now(seed, settings, acceptance) {
            Ok(Some(path)) => self.progress.announce_stored(seed, &path),
            Ok(None) => {}
            Err(error) => {
                self.progress.warn_unstored(seed, &error);
                self.swept.store_error = Some(error);
            }
        }
    }

    fn expiry(&self, has_abandoned_seed: bool) -> Option<Expiry> {
        let total_overrun = self.budget.filter(|budget| budget.left().is_zero())?.overrun();
        let overrun = self.deadline.as_ref()?.overrun;
        let shows_seeds = self.arguments.shows_seeds(&self.test.plan);
        Some(Expiry { overrun, total_overrun, has_abandoned_seed, shows_seeds })
    }

    fn finish(mut self, is_canceled: bool) -> Result<Swept, CliError> {
        // Any other sweep that ends early is not valid, and its report must not depend on timing.
        let is_timed = self.budget.is_some() || signals::cancel().is_canceled();
        let abandoned = if is_timed { self.backlog.take() } else { Vec::new() };
        let expiry = self.expiry(is_canceled || !abandoned.is_empty());
        if let Some(mut file) = self.file? {
            abandoned.iter().try_for_each(|seed| file.add_abandoned(seed))?;
            if !signals::cancel().is_canceled() {
                file.finish()?;
            }
        }
        for seed in abandoned {
            seed.add_to(&mut self.swept.results);
        }
        if self.failed_starts == Some(MAX_FAILED_STARTS) {
            output::note(&format!(
                "The sweep stopped, because its first {MAX_FAILED_STARTS} seeds ran no operation. \
                 To see the servers' logs, run `{}` with the same cluster.",
                shell::own("test")
            ));
        }
        Ok(Swept { expiry, ..self.swept })
    }
}
