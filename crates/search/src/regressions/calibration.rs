//! Chooses the search of a regression test, by measuring it on the broken nodes.
//!
//! After any change of timing, each seed is in effect a new random run. So if a seed finds the bug
//! with probability `p`, then `n` seeds miss it with probability `(1 - p)^n`.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_plan::{KillStorage, Plan};
use glomers_run::nemeses;
use glomers_run::replay::{Replay, Search};
use glomers_verdict::Failure;

use super::kept_fault::KeptFault;
use super::seed::{Outcome, Seed};
use crate::executor::{ExecuteError, Executor};
use crate::shorter::{later_seeds, shortened};
use crate::sweep::campaign::Campaign;
use crate::sweep::limits::{Limits, Swarm};

/// A measurement ends after this many hits, which give the rate within a factor of two.
const ENOUGH_HITS: u64 = 8;

/// A shortened test is given up once it has used this many seeds per hit.
const MAX_SEEDS_PER_HIT: u64 = 6;
/// The search gets enough seeds to find the bug with this probability.
const TARGET: f64 = 0.99;
/// The shortest test. It leaves time for a few elections, also after their timeout has changed.
const MIN_LENGTH_S: u64 = 4;
/// The least time limit of a test that is derived from a replay.
const MIN_DERIVED_LENGTH: Duration = Duration::from_secs(10);

/// A regression test, and how its search did on the broken nodes.
#[derive(Debug, Clone)]
pub struct Calibration {
    /// The test. It has a search unless there were no hits.
    pub replay: Replay,
    /// How many seeds were tried.
    pub tried: u64,
    /// How many of them failed like the replay.
    pub hits: u64,
    /// The verdict on the first seed that failed in another way.
    pub other_failure: Option<String>,
    /// The time limit of each seed of the search.
    pub time_limit: Duration,
    /// The virtual time of all runs of the calibration.
    spent: Duration,
    /// The virtual time of a seed that runs to its end.
    seed_length: Duration,
}

impl Calibration {
    /// Finds the shortest version of the replay's origin that often shows `failure`, and measures
    /// its hit rate. Neither a measurement nor the search gets more than `max_seeds`. `progress`
    /// is called after each run. A fault that is aimed at a request needs no measurement.
    ///
    /// # Errors
    /// As [`Executor::for_each`].
    pub fn measure(
        replay: &Replay,
        failure: &Failure,
        max_seeds: u64,
        executor: &Executor<'_>,
        progress: &mut dyn FnMut(&Self),
    ) -> Result<Self, ExecuteError> {
        let mut this = Self {
            replay: replay.clone().with_search(None),
            tried: 0,
            hits: 0,
            other_failure: None,
            time_limit: Duration::ZERO,
            spent: Duration::ZERO,
            seed_length: Duration::ZERO,
        };
        if let Some(fault) = KeptFault::of(replay) {
            let occurrences = fault.count_occurrences(executor)?;
            let search = Search { seeds: 1, failure: failure.signs().to_vec(), occurrences };
            return Ok(Self {
                replay: this.replay.with_search(Some(search)),
                tried: 1,
                hits: 1,
                ..this
            });
        }
        let run = |plan, executor: &Executor<'_>| Seed::run(plan, failure, None, executor);
        let mut origin = replay.origin();
        if origin.is_none() {
            executor.for_each(derived_tests(replay, max_seeds), run, |seed| {
                this.count(&seed);
                progress(&this);
                origin = (this.hits > 0).then(|| seed.plan.into_plan());
                stop_if(origin.is_some())
            })?;
        }
        let Some(origin) = origin else { return Ok(this) };
        let mut tests = shorter_tests(&origin, failure);
        let shorter_count = tests.len();
        tests.push(origin);
        for (index, test) in tests.into_iter().enumerate() {
            let is_given_up = |this: &Self| {
                index < shorter_count && this.tried >= MAX_SEEDS_PER_HIT * (this.hits + 1)
            };
            (this.tried, this.hits, this.other_failure) = (0, 0, None);
            (this.time_limit, this.seed_length) = (test.time_limit, test.time_limit);
            executor.for_each(later_seeds(&test, max_seeds), run, |seed| {
                this.count(&seed);
                progress(&this);
                stop_if(this.hits == ENOUGH_HITS || is_given_up(&this))
            })?;
            if this.hits > 0 && !is_given_up(&this) {
                let seeds = seeds_needed(this.hits, this.tried).min(max_seeds);
                let search = Search { seeds, failure: failure.signs().to_vec(), occurrences: None };
                this.replay = this.replay.with_origin(Some(test)).with_search(Some(search));
                break;
            }
        }
        Ok(this)
    }

    /// A cautious estimate of the probability that the search finds the bug after a change that
    /// leaves the hit rate as it is.
    pub fn reliability(&self) -> f64 {
        1.0 - (1.0 - lowest_rate(self.hits, self.tried)).powf(self.replay.search_seeds() as f64)
    }

    /// About how long the search takes on fixed nodes, if the calibration took `elapsed`.
    pub fn cost(&self, elapsed: Duration) -> Duration {
        let searched = self.seed_length.as_secs_f64() * self.replay.search_seeds() as f64;
        elapsed.mul_f64(searched / self.spent.max(self.seed_length).as_secs_f64().max(1e-9))
    }

    fn count(&mut self, seed: &Seed) {
        self.tried += 1;
        self.hits += u64::from(seed.outcome == Outcome::SameFailure);
        self.spent += seed.virtual_time;
        self.seed_length = self.seed_length.max(seed.virtual_time);
        if seed.outcome == Outcome::OtherFailure {
            self.other_failure.get_or_insert_with(|| seed.sentence.clone());
        }
    }
}

/// Versions of a test with a sixth and with half of its length. They keep its calm period, without
/// which nodes that never recover would pass.
fn shorter_tests(test: &Plan, failure: &Failure) -> Vec<Plan> {
    let (length_s, liveness) =
        (test.time_limit.saturating_sub(test.liveness).as_secs(), test.liveness);
    let limits_s = BTreeSet::from([6, 2].map(|divisor| MIN_LENGTH_S.max(length_s / divisor)));
    let limits = limits_s.range(..=length_s / 2).copied().map(Duration::from_secs);
    let tests = limits.filter_map(|limit| shortened(test, limit, failure));
    tests.map(|test| Plan { time_limit: test.time_limit + liveness, liveness, ..test }).collect()
}

fn stop_if(is_done: bool) -> ControlFlow<()> {
    if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// For a replay without an origin: the seeds of a sweep with the replay's kinds of faults.
fn derived_tests(replay: &Replay, count: u64) -> impl Iterator<Item = Plan> {
    let plan = replay.checked();
    let names = plan.faults().iter().filter_map(|statement| Some(statement.fault.as_ref()?.name()));
    // Random kills may hit all nodes, and no program survives the loss of every disk.
    let is_fatal = |name| name == "kill" && plan.nemesis_kill_storage == KillStorage::Lost;
    let names: BTreeSet<&str> =
        names.filter(|&name| nemeses::find(name).is_some() && !is_fatal(name)).collect();
    let test = Plan {
        nemesis: names.into_iter().map(str::to_owned).collect(),
        nemesis_script: None,
        operations: None,
        delays: None,
        time_limit: plan.time_limit.max(MIN_DERIVED_LENGTH),
        liveness: Duration::ZERO,
        ..replay.plan().clone()
    };
    let swarm = Swarm { nodes: false, latency: false, ..Swarm::ALL };
    let campaign = Campaign::unprobed(test, Limits::only(swarm));
    (0..count).map(move |seed| campaign.plan(seed).0)
}

fn seeds_needed(hits: u64, tried: u64) -> u64 {
    ((1.0 - TARGET).ln() / (1.0 - lowest_rate(hits, tried)).ln()).ceil() as u64
}

/// The lower end of Wilson's score interval for the hit rate, at a one-sided confidence of 95%.
fn lowest_rate(hits: u64, tried: u64) -> f64 {
    const Z: f64 = 1.645;
    let (hits, tried) = (hits as f64, tried.max(1) as f64);
    let spread = Z * (hits * (tried - hits) / tried + Z * Z / 4.0).sqrt();
    ((hits + Z * Z / 2.0 - spread) / (tried + Z * Z)).max(0.0)
}

#[cfg(test)]
mod tests {
    use glomers_node::Random;

    use super::*;

    #[test]
    fn only_long_tests_of_safety_are_shortened() {
        let limits_s = |length_s, kind: &str| -> Vec<u64> {
            let test = Plan { time_limit: Duration::from_secs(length_s), ..Plan::new("g-set", 0) };
            let tests = shorter_tests(&test, &Failure::of(&[kind]));
            tests.iter().map(|test| test.time_limit.as_secs()).collect()
        };
        assert_eq!(limits_s(60, "workload: lost"), [10, 30]);
        assert_eq!(limits_s(9, "node-exited"), [4]);
        assert!(limits_s(7, "workload: lost").is_empty());
        for kind in ["recovery", "availability", "limit: latency.p99<20"] {
            assert!(limits_s(60, kind).is_empty(), "{kind}");
        }
    }

    #[test]
    fn a_shorter_test_still_checks_that_the_nodes_recover() {
        let [time_limit, liveness] = [70, 10].map(Duration::from_secs);
        let test = Plan { time_limit, liveness, ..Plan::new("lin-kv", 0) };
        let tests = shorter_tests(&test, &Failure::of(&["node-exited"]));
        let lengths = tests.iter().map(|it| (it.time_limit.as_secs(), it.liveness.as_secs()));
        assert_eq!(Vec::from_iter(lengths), [(20, 10), (40, 10)]);
    }

    #[test]
    fn calibrated_searches_miss_at_most_once_in_a_hundred() {
        const CASES: u32 = 1_000;
        let mut random = Random::derive(1, "calibration");
        for rate in [0.02, 0.1, 0.3, 0.6, 0.9] {
            let miss_probability = |_| {
                let (mut hits, mut tried) = (0, 0);
                while hits < ENOUGH_HITS {
                    tried += 1;
                    hits += u64::from(random.chance(rate));
                }
                (1.0 - rate).powf(seeds_needed(hits, tried) as f64)
            };
            let mean = (0..CASES).map(miss_probability).sum::<f64>() / f64::from(CASES);
            assert!(mean < 1.0 - TARGET, "{mean} at a hit rate of {rate}");
        }
        assert_eq!([8, 16, 80].map(|tried| seeds_needed(8, tried)), [4, 13, 79]);
    }
}
