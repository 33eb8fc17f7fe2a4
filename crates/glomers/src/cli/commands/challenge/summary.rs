//! What became of each run of a search that has found no violation.

use std::collections::BTreeMap;
use std::fmt;

use glomers_protocol::text::{count, escape};
use glomers_workloads::challenges::SweepKind;

/// A pass mentions its skipped runs in its last line if they are at least this fraction.
const MUCH: f64 = 0.25;

/// What became of a seed that has not failed, in the order of the summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Passed,
    NoStall,
    NoVirtualTime,
    OverBudget,
    /// In real time, the official tests have ended before it.
    TooLate,
    Inconclusive,
}

/// The fates of all seeds of a search. It displays as a few sentences.
#[derive(Default)]
pub(super) struct Summary {
    counts: BTreeMap<Fate, BTreeMap<SweepKind, u64>>,
    /// The verdict on the first inconclusive seed, as a sentence.
    first_inconclusive: Option<String>,
}

impl Summary {
    pub(super) fn add(&mut self, fate: Fate, kind: SweepKind, runs: u64) {
        if runs > 0 {
            *self.counts.entry(fate).or_default().entry(kind).or_default() += runs;
        }
    }

    /// Adds a seed that has run, with the `sentence` of its verdict.
    pub(super) fn add_run(&mut self, fate: Fate, kind: SweepKind, sentence: &str) {
        self.add(fate, kind, 1);
        if fate == Fate::Inconclusive && self.first_inconclusive.is_none() {
            self.first_inconclusive = sentence.lines().next().map(str::to_owned);
        }
    }

    /// How many runs were skipped to save time, and of how many possible ones, if that is much.
    pub(super) fn much_skipped(&self) -> Option<(u64, u64)> {
        let mut skipped = 0;
        let mut possible = 0;
        for (fate, runs) in &self.counts {
            let runs: u64 = runs.values().sum();
            if matches!(fate, Fate::OverBudget | Fate::TooLate) {
                skipped += runs;
            }
            if *fate != Fate::NoVirtualTime {
                possible += runs;
            }
        }
        (skipped > 0 && skipped as f64 >= MUCH * possible as f64).then_some((skipped, possible))
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut sentences =
            Vec::from_iter(self.counts.iter().map(|(fate, runs)| fate.sentence(runs)));
        if let Some(sentence) = &self.first_inconclusive {
            sentences.push(format!("The first such run: {}", escape(sentence)));
        }
        formatter.write_str(&sentences.join(" "))
    }
}

impl Fate {
    fn sentence(self, runs: &BTreeMap<SweepKind, u64>) -> String {
        let lead = match self {
            Self::Passed => "The node also passes",
            Self::NoStall => "Not tried, because no thread could be stalled:",
            Self::NoVirtualTime => "Not tried, because this system has no virtual time:",
            Self::OverBudget => "Not tried, because the node used up the search's budget:",
            Self::TooLate => "Not tried, because the official test ended first:",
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_runs_that_more_time_would_allow_count_as_skipped() {
        let mut summary = Summary::default();
        summary.add(Fate::Passed, SweepKind::Overlap, 6);
        summary.add(Fate::NoVirtualTime, SweepKind::Stalls, 8);
        summary.add(Fate::TooLate, SweepKind::Overlap, 1);
        assert_eq!(summary.much_skipped(), None);
        summary.add(Fate::OverBudget, SweepKind::LateReplies, 1);
        assert_eq!(summary.much_skipped(), Some((2, 8)));
    }
}
