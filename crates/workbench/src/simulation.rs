//! A test of a node under virtual time: the nodes run inside this process, nothing waits, and the
//! same seed gives a byte-identical run.
//!
//! ```
//! use glomers_workbench::{Simulation, seeds};
//! # use glomers_node::{Node, Router, RpcError, protocol::{Body, Request}};
//! # use serde::{Deserialize, Serialize};
//! # #[derive(Clone, Serialize, Deserialize)] struct Echo { echo: String }
//! # #[derive(Clone, Serialize, Deserialize)] struct EchoOk { echo: String }
//! # impl Body for Echo { const TYPE: &'static str = "echo"; }
//! # impl Body for EchoOk { const TYPE: &'static str = "echo_ok"; }
//! # impl Request for Echo { type Reply = EchoOk; }
//! # struct EchoServer;
//! # impl EchoServer {
//! #     fn router(_: Node) -> Router<Self> { Router::new(Self).on(Self::echo) }
//! #     async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
//! #         Ok(EchoOk { echo: request.echo })
//! #     }
//! # }
//! let simulation = Simulation::new("echo").node_count(3);
//! for outcome in simulation.sweep(seeds(5), EchoServer::router) {
//!     outcome.assert_valid();
//! }
//! simulation.seed(7).assert_deterministic(EchoServer::router);
//! ```

mod options;
mod orders;
mod outcome;

use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::rc::Rc;

use glomers_check::{Finding, Mode, RemarkKind, Validity};
use glomers_node::{Node, Router, Time};
use glomers_plan::Plan;
use glomers_run::cluster::Hosting;
use glomers_run::replay::Replay;
use glomers_run::{CheckedPlan, PlanError, registry};
use glomers_search::executor::{ExecuteError, Executor, Finished, Job};
use glomers_search::judge::Policy;
use glomers_search::regressions;
use glomers_search::shrink::{self, Shrinker, Shrunk};
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::limits::Limits;
use glomers_search::sweep::{Report, Results, Swarm};
use glomers_world::Journal;
use glomers_world::journal::{JournalReader, Record};

pub use self::outcome::Outcome;

/// A test that has not run yet. Its defaults are those of `glomers test`, with seed 0.
#[derive(Debug, Clone)]
#[must_use = "a simulation does nothing until it is run"]
pub struct Simulation {
    plan: Plan,
    settings: Vec<(String, String)>,
    mode: Mode,
    /// Whether the test has set the recovery time.
    fixes_recovery: bool,
}

/// The seeds for a test with many runs. The environment variable `GLOMERS_FIRST_SEED` sets the
/// first (default 0), and `GLOMERS_SEEDS` sets how many (default `default_count`).
///
/// # Panics
/// If either variable is not a number.
#[track_caller]
pub fn seeds(default_count: u64) -> Range<u64> {
    let number = |name, default| {
        std::env::var(name).map_or(default, |text| {
            text.parse().unwrap_or_else(|_| panic!("{name} is {text:?}, which is not a number"))
        })
    };
    let first: u64 = number("GLOMERS_FIRST_SEED", 0);
    first..first.saturating_add(number("GLOMERS_SEEDS", default_count))
}

/// The records of a journal that was kept in memory.
pub fn records(journal: &[u8]) -> impl Iterator<Item = Record> {
    JournalReader::new(journal).map(|record| record.expect("a journal in memory is complete"))
}

/// The nodes that `start` makes, for an [`Executor`].
fn in_process<S: 'static>(
    start: impl Fn(Node) -> Router<S> + Clone + 'static,
) -> impl Fn() -> Hosting {
    move || Hosting::in_process(start.clone())
}

/// The sentence of a finding, labeled if it is only a hint.
fn sentence(finding: Finding) -> String {
    match finding.remark {
        Some(RemarkKind::Hint) => format!("hint: {}", finding.sentence),
        _ => finding.sentence,
    }
}

/// A simulation starts no process, writes no file and is never canceled, so only a lack of threads
/// can fail it.
#[track_caller]
fn or_panic<T>(result: Result<T, ExecuteError>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("this simulation can't be run: {error}"),
    }
}

impl Simulation {
    /// Runs the test on nodes created by `start`, which replaces the node's program.
    ///
    /// # Panics
    /// If the test is misconfigured: an unknown workload, fault or setting, or a number out of
    /// range. The message is the same as on the command line.
    #[track_caller]
    pub fn run<S: 'static>(&self, start: impl Fn(Node) -> Router<S> + 'static) -> Outcome {
        self.run_into(Journal::in_memory(), start)
    }

    #[track_caller]
    fn run_into<S: 'static>(
        &self,
        journal: Journal,
        start: impl Fn(Node) -> Router<S> + 'static,
    ) -> Outcome {
        let plan = self.checked_plan();
        let start = Rc::new(start);
        let nodes = in_process(move |node| start(node));
        let job = Job::with_journal(&plan, journal).with_history();
        let Finished { mut conclusion, history } =
            or_panic(Executor::new(&nodes, self.mode).run(job));
        let journal = conclusion.journal.take().unwrap_or_default();
        conclusion.explain(|| records(&journal), self.mode);
        Outcome {
            validity: conclusion.validity,
            failure: conclusion.failure,
            sentence: conclusion.sentence,
            headline: conclusion.headline,
            findings: conclusion.findings.into_iter().map(sentence).collect(),
            warnings: conclusion.warnings,
            results: conclusion.results,
            replay: Replay::of_recorded_run(&plan, &history, &conclusion.faults)
                .unwrap_or_else(|error| panic!("this run can't be replayed: {error}")),
            history,
            faults: conclusion.faults.to_string(),
            journal,
            trail: conclusion.trail,
            trace_hash: conclusion.trace_hash,
            virtual_time: conclusion.ended_at.since(Time::ZERO),
            seed: plan.seed,
            latencies: conclusion.perf.summary().ok,
        }
    }

    /// Runs the test, and if it is invalid, makes the run smaller as long as it fails in the same
    /// way. `None` if it is not invalid.
    ///
    /// Takes up to [`shrink::DEFAULT_MAX_RUNS`] runs, most of them much shorter than the first.
    ///
    /// # Panics
    /// If the test is misconfigured, as with [`Simulation::run`], or if nondeterministic nodes keep
    /// the run from repeating its failure.
    #[track_caller]
    pub fn shrink<S: 'static>(
        &self,
        start: impl Fn(Node) -> Router<S> + Clone + 'static,
    ) -> Option<Shrunk> {
        let outcome = self.run(start.clone());
        let failure = outcome.failure?;
        let nodes = in_process(start);
        let executor = Executor::new(&nodes, self.mode);
        let first =
            or_panic(shrink::try_plan(outcome.replay.plan().clone(), Policy::default(), &executor));
        let shrinker = Shrinker::new(first, &outcome.replay, &failure, shrink::DEFAULT_MAX_RUNS)
            .unwrap_or_else(|error| panic!("seed {}: {error}", outcome.seed));
        Some(or_panic(shrinker.run(&executor, &mut |_| {})).0)
    }

    /// Runs the test once for each seed, as the iterator is advanced. Valid runs keep no journal;
    /// the others are run a second time to record one.
    pub fn sweep<S: 'static>(
        &self,
        seeds: Range<u64>,
        start: impl Fn(Node) -> Router<S> + Clone + 'static,
    ) -> impl Iterator<Item = Outcome> {
        let simulation = self.clone();
        seeds.map(move |seed| {
            let simulation = simulation.clone().seed(seed);
            let outcome = simulation.run_into(Journal::hash_only(), start.clone());
            if outcome.validity == Validity::Valid {
                outcome
            } else {
                simulation.run(start.clone())
            }
        })
    }

    /// Runs the test once for each seed, on all CPUs. Each seed chooses its own nodes, clients,
    /// faults, latencies and rates, within the bounds that this simulation sets; see
    /// [`Swarm`]. The report groups the failures. Without a
    /// [recovery time](Self::recovery_time), a seed whose results are only late is valid.
    ///
    /// # Panics
    /// If the test is misconfigured, as with [`Simulation::run`].
    #[track_caller]
    pub fn swarm<S: 'static>(
        &self,
        seeds: Range<u64>,
        start: impl Fn(Node) -> Router<S> + Clone + Send + Sync + 'static,
    ) -> Report {
        let (plan, nodes, mut results) =
            (self.checked_plan(), in_process(start), Results::default());
        let executor = Executor::parallel(&nodes, self.mode, None);
        let limits = Limits { fixes_recovery: self.fixes_recovery, ..Limits::only(Swarm::ALL) };
        or_panic(Campaign::unprobed(plan.into_plan(), limits).run(
            &executor,
            seeds,
            |mut result| {
                results.add(&mut result);
                ControlFlow::Continue(())
            },
        ));
        results.report()
    }

    /// Runs the test twice, and returns the outcome.
    ///
    /// # Panics
    /// When the runs differ, with the first operation at which they do.
    #[track_caller]
    pub fn assert_deterministic<S: 'static>(
        &self,
        start: impl Fn(Node) -> Router<S> + Clone + 'static,
    ) -> Outcome {
        let (one, other) = (self.run(start.clone()), self.run(start));
        let difference = one.history.iter().zip(&other.history).find(|(one, other)| one != other);
        assert!(difference.is_none(), "two runs with seed {} differ: {difference:?}", one.seed);
        assert_eq!(one.history.len(), other.history.len(), "one run is longer than the other");
        assert_eq!(
            one.trace_hash, other.trace_hash,
            "the operations are equal, but other events are not"
        );
        assert!(one.journal == other.journal, "the events are equal, but the journals are not");
        one
    }

    /// Runs the regression tests that `glomers keep` has written to a folder, on nodes created by
    /// `start`. A missing folder counts as empty.
    ///
    /// # Panics
    /// If one of them still fails or is inconclusive, or a file can't be read.
    #[track_caller]
    pub fn assert_no_regression<S: 'static>(
        folder: impl AsRef<Path>,
        start: impl Fn(Node) -> Router<S> + Clone + 'static,
    ) {
        let folder = folder.as_ref();
        let kept = if folder.exists() { regressions::read(folder) } else { Ok(Vec::new()) };
        let nodes = in_process(start.clone());
        for test in kept.unwrap_or_else(|error| panic!("{error}")) {
            let result = or_panic(test.run(&Executor::new(&nodes, Mode::Strict)));
            let path = test.path.display();
            match result.validity {
                Validity::Valid => {}
                Validity::Unknown => panic!("{path} is inconclusive. {}", result.sentence),
                Validity::Invalid => {
                    let plan = test.plan_of(&result).into_plan();
                    let outcome =
                        Self { plan, ..Self::replay(&test.replay.to_string()) }.run(start);
                    let fails = match result.is_other_failure {
                        true => "has another kind of failure than the kept one",
                        false => "still fails",
                    };
                    panic!("{path} {fails}, {}", outcome.describe());
                }
            }
        }
    }

    #[track_caller]
    fn checked_plan(&self) -> CheckedPlan {
        self.plan().unwrap_or_else(|error| panic!("this simulation can't be run: {error}"))
    }

    fn plan(&self) -> Result<CheckedPlan, PlanError> {
        let mut plan = self.plan.clone();
        // Report an unknown workload first, so that its options are not blamed.
        glomers_workloads::of(&plan)?;
        for (name, value) in &self.settings {
            plan.settings.set(registry::find_setting(name, &plan)?, value)?;
        }
        CheckedPlan::new(plan)
    }
}

#[cfg(test)]
mod tests;
