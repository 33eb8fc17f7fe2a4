//! The outcome of a simulated test.

use std::time::Duration;

use glomers_check::{Finding, Operation, Validity, Value};
use glomers_diagnosis::trail::Trail;
use glomers_run::replay::Replay;
use glomers_verdict::perf::Latencies;
use glomers_verdict::{Failure, Warning};

#[cfg(doc)]
use super::Simulation;

/// The result of a simulated test.
#[derive(Debug)]
pub struct Outcome {
    /// The verdict over all checkers.
    pub validity: Validity,
    /// The kind of failure, without the specific values. `None` unless the run is invalid.
    pub failure: Option<Failure>,
    /// The verdict in one sentence.
    pub sentence: String,
    /// The finding that the sentence quotes.
    pub headline: Option<Finding>,
    /// The other findings behind the verdict, the most important first.
    pub findings: Vec<String>,
    /// Warnings, which do not affect the verdict.
    pub warnings: Vec<Warning>,
    /// The results map, as `results.edn` holds it.
    pub results: Value,
    /// Every operation, in order.
    pub history: Vec<Operation>,
    /// The injected faults, as a script for [`Simulation::nemesis_script`].
    pub faults: String,
    /// The replay of the run; see [`Simulation::replay`].
    pub replay: Replay,
    /// The journal, as `run.journal` holds it. Empty for the valid runs of a [`Simulation::sweep`].
    pub journal: Vec<u8>,
    /// A hash over every event: equal for equal runs.
    pub trace_hash: u64,
    /// How long the run took in virtual time.
    pub virtual_time: Duration,
    /// The seed.
    pub seed: u64,
    pub(super) trail: Option<Trail>,
    pub(super) latencies: Latencies,
}

impl Outcome {
    /// Returns the outcome if it is valid.
    ///
    /// # Panics
    /// When it is not, with the sentence, the findings and the seed.
    #[track_caller]
    pub fn assert_valid(&self) -> &Self {
        assert!(self.validity == Validity::Valid, "{}", self.describe());
        self
    }

    /// Returns the outcome if it is invalid, and `text` is the kind of one of its findings, such as
    /// `lost` or `G1c`, or part of a finding's sentence. Kinds are stable, but sentences may be
    /// reworded.
    ///
    /// # Panics
    /// When it is not, with the sentence, the findings and the seed.
    #[track_caller]
    pub fn assert_invalid(&self, text: &str) -> &Self {
        assert!(self.validity == Validity::Invalid, "expected an invalid run: {}", self.describe());
        let is_found = self.sentence.contains(text)
            || self.findings.iter().any(|finding| finding.contains(text));
        let mut kinds = self.failure.iter().flat_map(Failure::short_kinds);
        let has_kind = kinds.any(|kind| kind == text);
        assert!(is_found || has_kind, "no finding matches {text:?}: {}", self.describe());
        self
    }

    /// A metric of the results, by the path that expectations use: `net.servers.msgs-per-op`,
    /// `stable-latency.p50` (in milliseconds). `None` if the results don't have it.
    ///
    /// # Panics
    /// If there is no metric with that name.
    #[track_caller]
    pub fn figure(&self, path: &str) -> Option<f64> {
        match path.parse() {
            Ok(metric) => glomers_verdict::figure(&metric, &self.results, &self.latencies),
            Err(reason) => panic!("{path:?} is not a metric: {reason}"),
        }
    }

    /// The history as `history.edn` holds it.
    pub fn history_edn(&self) -> String {
        self.history.iter().map(|operation| format!("{operation}\n")).collect()
    }

    /// What happened to the subject of the first finding of an invalid run. `None` if the journal
    /// has nothing about it.
    pub fn trail(&self) -> Option<&Trail> {
        self.trail.as_ref()
    }

    /// The verdict with its findings, the seed and the trail.
    pub(super) fn describe(&self) -> String {
        let warnings =
            self.warnings.iter().map(|warning| format!("\nwarning: {}", warning.sentence));
        let warnings: String = warnings.collect();
        let trail = self.trail().map(|trail| format!("\n{trail}")).unwrap_or_default();
        format!(
            "seed {}: {}\n{}{trail}{warnings}",
            self.seed,
            self.sentence,
            self.findings.join("\n")
        )
    }
}
