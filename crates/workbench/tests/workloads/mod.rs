//! Every workload in simulation, on small nodes: a correct one, and some with known bugs.
//!
//! They share a process, as no real cluster does: that is what makes the good ones so short.

mod counters;
mod edited;
mod files;
mod kafka;
mod late;
mod leases;
mod lin_kv;
mod phases;
mod recovery;
mod regressions;
mod schedules;
mod sets;
mod transactions;
mod unique_ids;
mod warnings;

use std::time::Duration;

use glomers_check::Validity;
use glomers_verdict::{Failure, WarningKind};
use glomers_workbench::{Outcome, Simulation};

/// A short, busy test.
fn busy(workload: &str, seed: u64) -> Simulation {
    Simulation::new(workload)
        .node_count(3)
        .concurrency(6)
        .rate_hz(100.0)
        .time_limit(Duration::from_secs(10))
        .seed(seed)
}

/// The kinds of a run's failure, the most important first.
fn kinds(outcome: &Outcome) -> Vec<&str> {
    outcome.failure.iter().flat_map(Failure::short_kinds).collect()
}

fn warning_kinds(outcome: &Outcome) -> Vec<WarningKind> {
    outcome.warnings.iter().map(|warning| warning.kind).collect()
}

/// Asserts that a run is invalid, and that its findings contain these words.
fn assert_caught(outcome: &Outcome, words: &[&str]) {
    let text = format!("{}\n{}", outcome.sentence, outcome.findings.join("\n"));
    assert_eq!(outcome.validity, Validity::Invalid, "seed {}: {text}", outcome.seed);
    for word in words {
        assert!(text.contains(word), "{word:?} is not in: {text}");
    }
}
