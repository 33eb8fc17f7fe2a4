//! Regression tests: a folder of failed runs, which pass once the bug is fixed.
//!
//! An exact replay stops reaching its bug after almost any change of the nodes' timing. So a test
//! continues with a search: further seeds of the random test that found the bug.
//!
//! - `seed`: runs and judges one seed of a search;
//! - `kept_fault`: a planned fault needs no luck, so it is aimed again instead;
//! - `calibration`: chooses the length and the number of seeds.

mod calibration;
pub mod kept_fault;
mod seed;

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use glomers_check::{CompactSort, Finding, FindingKind, Operation, Validity};
use glomers_data::Effect;
use glomers_plan::Plan;
use glomers_protocol::ErrorCode;
use glomers_run::CheckedPlan;
use glomers_run::replay::{Replay, ReplayError};
use glomers_verdict::cases::CaseResult;
use glomers_verdict::{Conclusion, Failure};
use glomers_world::Latency;

pub use self::calibration::Calibration;
use self::kept_fault::{KeptFault, Targets};
use self::seed::{DATA, EFFECT, Outcome, Seed, without_accepted};
use crate::executor::progress::Task;
use crate::executor::{ExecuteError, Executor, Finished, Job};
use crate::judge::{Baselines, Policy, Run, judge};
use crate::service::baseline::ProbeError;
use crate::service::profile::TestProfile;
use crate::shorter::later_seeds;
use crate::sweep::{SeedResult, Verdict};

/// The folder's name in a project.
pub const FOLDER: &str = "regressions";
/// The file extension of replays. Other files in the folder are ignored.
const EXTENSION: &str = "txt";
/// A run of this length and rate leaves time for an election, and gives the leader operations of
/// every kind.
const CONTROL_TIME: Duration = Duration::from_secs(20);
const CONTROL_HZ_PER_NODE: f64 = 5.0;

/// A regression test.
#[derive(Debug, Clone)]
pub struct Regression {
    /// Its file.
    pub path: PathBuf,
    /// Its replay.
    pub replay: Replay,
}

/// The result of a regression test.
#[derive(Debug, Clone, PartialEq)]
pub struct RegressionResult {
    /// Valid if the test passed, invalid if the bug is still there, and unknown if the run was
    /// inconclusive.
    pub validity: Validity,
    /// The verdict on the run, in one sentence.
    pub sentence: String,
    /// The seed of the search that decided the result, or `None` if the exact replay did.
    pub seed: Option<u64>,
    /// Whether the test failed, but not with the kind of failure that was kept.
    pub is_other_failure: bool,
    /// The plan of the run that decided the result, unless that is the replay.
    plan: Option<Box<Plan>>,
}

/// No number in the plan of a run is NaN.
impl Eq for RegressionResult {}

impl RegressionResult {
    fn new(validity: Validity, sentence: String) -> Self {
        Self { validity, sentence, seed: None, is_other_failure: false, plan: None }
    }

    fn of_seed(Seed { plan, outcome, sentence, .. }: Seed) -> Self {
        let validity = match outcome {
            Outcome::SameFailure | Outcome::OtherFailure => Validity::Invalid,
            Outcome::Unknown | Outcome::Inconclusive | Outcome::Missed => Validity::Unknown,
            Outcome::Valid => Validity::Valid,
        };
        let is_other_failure = outcome == Outcome::OtherFailure;
        let (seed, plan) = (Some(plan.seed), Some(Box::new(plan.into_plan())));
        Self { validity, sentence, seed, is_other_failure, plan }
    }
}

impl Regression {
    /// Runs the exact replay, and then the search, if the test has one. For a fault that a sweep
    /// has aimed at a request, tries that fault at the present requests instead.
    ///
    /// # Errors
    /// As [`Executor::for_each`].
    pub fn run(&self, executor: &Executor<'_>) -> Result<RegressionResult, ExecuteError> {
        let fault = KeptFault::of(&self.replay);
        let plan = fault.as_ref().map_or(self.replay.plan(), KeptFault::plan);
        // The constant keeps the probe out of the playground's download.
        if !(glomers_world::HAS_SUPERVISOR && plan.test_rules.is_lenient) {
            return self.replay_and_search(executor);
        }
        let profile = match TestProfile::learn(plan, executor) {
            Ok(profile) => profile,
            Err(ProbeError::Execute(error)) => return Err(error),
            Err(ProbeError::State(reason)) => {
                return Ok(RegressionResult::new(Validity::Unknown, reason));
            }
            Err(ProbeError::FailsWithoutFaults(plan)) => {
                let seed = Seed::run(plan.into_plan(), &self.failure(), None, executor)?;
                return Ok(RegressionResult::of_seed(seed));
            }
        };
        if let Some(fault) = &fault {
            return self.try_fault(fault, &profile, executor);
        }
        let replay = Replay::new(profile.applied_to(plan.clone()))?
            .with_origin(self.replay.origin().map(|origin| profile.applied_to(origin)))
            .with_search(self.replay.search().cloned());
        Self { path: self.path.clone(), replay }.replay_and_search(executor)
    }

    /// The kind of the kept failure.
    fn failure(&self) -> Failure {
        self.replay.search().map(|search| Failure::of(&search.failure)).unwrap_or_default()
    }

    fn try_fault(
        &self,
        fault: &KeptFault,
        profile: &TestProfile,
        executor: &Executor<'_>,
    ) -> Result<RegressionResult, ExecuteError> {
        let Targets { base, plans, events, missing_case } = fault.targets(profile, executor)?;
        let tried = plans.len();
        let tasks = (1..).zip(plans).map(|(number, (plan, location))| {
            let label = Some(format!("fault {number} of {tried}"));
            (Task { label, action: "injecting it".to_owned(), location: Some(location) }, plan)
        });
        let decisive = search_among(tasks, &self.failure(), Some(&Baselines::new(base)), executor)?;
        let remark = decisive.as_ref().and_then(|seed| seed.other_effect.clone());
        let result = decisive.map(RegressionResult::of_seed);
        let (validity, sentence) = match (result, missing_case) {
            (Some(result), _) if result.validity != Validity::Valid => return Ok(result),
            (_, Some(case)) => (
                Validity::Unknown,
                format!(
                    "The case {case} is gone. If it has a new name, change the name in this file."
                ),
            ),
            (None, None) => (Validity::Unknown, format!("There are no {fault} anymore.")),
            (Some(_), None) => {
                let remark =
                    remark.map(|it| format!(" Another effect remains: {it}.")).unwrap_or_default();
                (
                    Validity::Valid,
                    format!("Tried the fault at {tried} of {events} {fault}.{remark}"),
                )
            }
        };
        Ok(RegressionResult::new(validity, sentence))
    }

    fn replay_and_search(&self, executor: &Executor<'_>) -> Result<RegressionResult, ExecuteError> {
        let (mut exact, failure) = self.replay_exactly(executor)?;
        let (Some(origin), Some(search)) = (self.replay.origin(), self.replay.search()) else {
            return Ok(exact);
        };
        let kept = self.failure();
        if exact.validity == Validity::Invalid {
            exact.is_other_failure = !failure.is_some_and(|failure| kept.recurs_in(&failure));
            return Ok(exact);
        }
        let tasks =
            (1..).zip(later_seeds(&origin, search.seeds)).map(|(number, plan): (u64, _)| {
                let label = Some(format!("attempt {number} of {}", search.seeds));
                (
                    Task { label, action: "searching for the failure".to_owned(), location: None },
                    plan,
                )
            });
        let decisive = search_among(tasks, &kept, None, executor)?;
        let decisive = decisive.filter(|seed| seed.outcome != Outcome::Valid);
        Ok(decisive.map_or(exact, RegressionResult::of_seed))
    }

    /// The plan of the run that decided a result of this test.
    pub fn plan_of(&self, result: &RegressionResult) -> CheckedPlan {
        result.plan.as_deref().map_or_else(|| self.replay.checked().clone(), CheckedPlan::or_panic)
    }

    /// Runs the replay, and also returns how it failed.
    ///
    /// A shrunk run has few operations, and correct nodes may fail all of them: because of its
    /// faults, or because they now reach a follower that refuses them. Such a run passes only if
    /// the nodes serve operations without faults or delays. Nodes that never reply, or that refuse
    /// everything, therefore can't pass.
    fn replay_exactly(
        &self,
        executor: &Executor<'_>,
    ) -> Result<(RegressionResult, Option<Failure>), ExecuteError> {
        let execute = |plan| {
            let Finished { conclusion, history } = executor.run(Job::new(&plan).with_history())?;
            Ok(Run { plan, conclusion, record: history })
        };
        let (first, policy) =
            (execute(self.replay.checked().clone())?, Policy::of_replay(&self.replay));
        let judged = judge(first, policy, &execute)?;
        let reported = without_accepted(SeedResult::of(0, &judged, false), &judged.run().plan);
        let Run { plan, conclusion, record: history } = judged.into_run();
        let finished = Finished { conclusion, history };
        let (is_turned_away, run) = (is_turned_away(&finished), finished.conclusion);
        let failure = kept_failure(&run);
        let result = |validity, sentence| {
            let plan = (plan != *self.replay.checked()).then(|| Box::new(plan.clone().into_plan()));
            let result = RegressionResult { plan, ..RegressionResult::new(validity, sentence) };
            Ok((result, failure.clone()))
        };
        if reported.validity == Verdict::Valid {
            return result(Validity::Valid, reported.sentence);
        }
        if passes(&run) {
            return result(Validity::Valid, run.sentence);
        }
        let validity = if fails(&run) { Validity::Invalid } else { Validity::Unknown };
        // These failures come after the faults, which therefore don't excuse them.
        let is_unrecovered = run.lacks_final_reads()
            || run.all_findings().any(|finding| finding.is(FindingKind::Recovery));
        let is_starved = plan.has_faults()
            && (run.is_inconclusive() || self.is_left_to_seeds(&run))
            && !run.is_aborted;
        if is_unrecovered || !(is_starved || is_turned_away) {
            return result(validity, run.sentence);
        }
        let control = self.run_without_faults(executor)?;
        match validity {
            _ if passes(&control) => result(Validity::Valid, run.sentence),
            Validity::Invalid => result(validity, run.sentence),
            _ => result(validity, format!("Even without faults: {}", control.sentence)),
        }
    }

    /// Whether a replay only lacks successes, and the seeds will decide. Nodes that restart slowly
    /// may serve nothing before a replay ends, but a seed waits for them.
    fn is_left_to_seeds(&self, run: &Conclusion) -> bool {
        let is_lack = |kind| matches!(kind, FindingKind::Stats | FindingKind::MostlyRefused);
        let mut kinds = run.all_findings().filter_map(Finding::kind).peekable();
        kinds.peek().is_some()
            && kinds.all(is_lack)
            && self.replay.origin().is_some()
            && self
                .replay
                .search()
                .is_some_and(|search| search.seeds > 0 && !self.failure().kinds().any(is_lack))
    }

    /// Replays the operations without faults. If they only reach followers, runs the workload's own
    /// operations on all nodes instead.
    fn run_without_faults(&self, executor: &Executor<'_>) -> Result<Conclusion, ExecuteError> {
        let run = |plan| executor.run(Job::new(&CheckedPlan::new(plan)?).with_history());
        let calm = Plan {
            nemesis_script: None,
            delays: None,
            latency: Latency::NONE,
            ..self.replay.plan().clone()
        };
        let finished = run(calm.clone())?;
        if !is_turned_away(&finished) {
            return Ok(finished.conclusion);
        }
        let count = calm.nodes.len();
        let on_all_nodes = Plan {
            operations: None,
            concurrency: 2 * count,
            rate_hz: CONTROL_HZ_PER_NODE * count as f64,
            time_limit: CONTROL_TIME,
            ..calm
        };
        Ok(run(on_all_nodes)?.conclusion)
    }
}

/// Runs plans until one has the kept failure, and returns the run with the gravest outcome.
fn search_among(
    plans: impl IntoIterator<Item = (Task, Plan)>,
    kept: &Failure,
    baselines: Option<&Baselines>,
    executor: &Executor<'_>,
) -> Result<Option<Seed>, ExecuteError> {
    let mut decisive: Option<Seed> = None;
    let run = |(task, plan), executor: &Executor<'_>| {
        Seed::run(plan, kept, baselines, &executor.for_task(task))
    };
    executor.for_each(plans, run, |seed| {
        let is_found = seed.outcome == Outcome::SameFailure;
        let rank = |seed: &Seed| (seed.outcome, seed.other_effect.is_none());
        if decisive.as_ref().is_none_or(|known| rank(&seed) < rank(known)) {
            decisive = Some(seed);
        }
        if is_found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(decisive)
}

/// Whether nothing is wrong with a run, except that nodes refused operations as temporarily
/// unavailable.
fn is_turned_away(Finished { conclusion, history, .. }: &Finished) -> bool {
    let is_unavailable = |operation: &&Operation| {
        operation.error_name() == ErrorCode::TEMPORARILY_UNAVAILABLE.name()
    };
    let (unavailable, counts) = (history.iter().filter(is_unavailable).count(), conclusion.counts);
    let failure = conclusion.failure.as_ref().or(conclusion.excused.as_ref());
    unavailable > 0
        && counts.ok + counts.refused + unavailable as u64 == counts.invoked
        && !conclusion.is_aborted
        && failure.is_none_or(|failure| failure.kinds().eq([FindingKind::Stats]))
}

/// Why the regressions in a folder can't be loaded.
#[derive(Debug, thiserror::Error)]
pub enum RegressionError {
    /// The folder or a file can't be read.
    #[error("can't read {}: {source}", path.display())]
    Unreadable {
        /// The folder or file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// A file is not a valid replay.
    #[error("{} is not a regression test: {source}", path.display())]
    NoReplay {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        source: ReplayError,
    },
}

/// Reads the runs in a folder, sorted by file name.
///
/// # Errors
/// If the folder or one of the files can't be read.
pub fn read(folder: &Path) -> Result<Vec<Regression>, RegressionError> {
    let unreadable = |path: &Path| {
        let path = path.to_owned();
        |source| RegressionError::Unreadable { path, source }
    };
    let entries = fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<fs::DirEntry>>>);
    let mut paths: Vec<PathBuf> =
        entries.map_err(unreadable(folder))?.into_iter().map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == EXTENSION));
    paths.sort();
    let read = |path: PathBuf| {
        let text = fs::read_to_string(&path).map_err(unreadable(&path))?;
        match text.parse() {
            Ok(replay) => Ok(Regression { path, replay }),
            Err(source) => Err(RegressionError::NoReplay { path, source }),
        }
    };
    paths.into_iter().map(read).collect()
}

/// Whether a replayed run shows that its bug is still there. An inconclusive run does not, because
/// correct nodes may fail it too. That does not make it pass: see [`Regression::run`].
pub fn fails(conclusion: &Conclusion) -> bool {
    conclusion.is_aborted || (kept_failure(conclusion).is_some() && !conclusion.is_inconclusive())
}

/// An effect on data that needs review counts as a failure, since keeping it declares it a bug. Its
/// tables and fields tell it from the other effects of the same fault.
pub fn kept_failure(run: &Conclusion) -> Option<Failure> {
    let results = counted_results(run);
    let effect = results.iter().find_map(CaseResult::effect);
    let failure = run.failure.clone().or_else(|| effect.map(|_| Failure::of(&[EFFECT])))?;
    let Some(effect) = effect.filter(|effect| !effect.differences.is_empty()) else {
        return Some(failure);
    };
    let data = effect.names().map(|name| format!("{DATA}{name}"));
    Some(Failure::from(Vec::from_iter(failure.signs().iter().cloned().chain(data))))
}

/// What to call the finding of a test program's run, the best title first: its effect on the data,
/// its case, and its message. They are untrusted text.
pub fn finding_titles(run: &Conclusion) -> Vec<String> {
    let mut results = counted_results(run);
    results.compact_sort_by_key(|result| result.reason.verdict());

    let effects = results.iter().filter_map(CaseResult::effect);
    let mut titles = Vec::from_iter(effects.map(Effect::headline));
    for result in results {
        if result.is_named() {
            // The path of its file would leave no room for the name of the case.
            let name = result.case.rsplit("::").next().unwrap_or_default();
            titles.push(name.to_owned());
        }
        titles.push(result.message.clone());
    }
    titles
}

/// The failed cases and the effects on data that are wrong or need review.
fn counted_results(run: &Conclusion) -> Vec<CaseResult> {
    run.facts.failed_cases().chain(run.facts.unseen_effects()).filter(CaseResult::counts).collect()
}

/// Whether a run is valid, or served all its operations but is too short for the checker.
fn passes(conclusion: &Conclusion) -> bool {
    let counts = conclusion.counts;
    let is_served = counts.ok + counts.refused == counts.invoked;
    match conclusion.validity {
        Validity::Valid => true,
        Validity::Unknown => is_served && conclusion.is_inconclusive(),
        Validity::Invalid => false,
    }
}
