//! What the unfinished seeds of a service have shown so far. A sweep that ends early reports it, so
//! that no failure is lost between its run and its verdict.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::mem::take;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use super::{Results, SeedResult};

/// A seed that has had a run, but has no result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfinishedSeed {
    /// Running it again judges its suspects.
    pub seed: u64,
    /// The faults and failures that still need a verdict, in words.
    pub suspects: Vec<String>,
    /// For a batch, the result of the faults that it has cleared.
    pub cleared: Option<SeedResult>,
}

/// The unfinished seeds of a running sweep, on all its threads.
pub struct Backlog {
    seeds: Mutex<BTreeMap<u64, UnfinishedSeed>>,
    admits: Box<dyn Fn(u64) -> bool + Send + Sync>,
    /// The results of single planned faults, from earlier processes.
    judged: BTreeMap<u64, SeedResult>,
}

impl UnfinishedSeed {
    /// It counts until its seed has a result, or gets further in another process.
    pub fn add_to(self, results: &mut Results) {
        let known = results.unfinished.get(&self.seed);
        if known.is_none_or(|known| known.progress() < self.progress()) {
            results.unfinished.insert(self.seed, self);
        }
    }

    /// Only a boot adds suspects.
    fn progress(&self) -> (Option<usize>, Reverse<usize>) {
        let batch = self.cleared.as_ref().and_then(|it| it.service.as_ref()?.batch.as_ref());
        (batch.map(|batch| batch.boots), Reverse(self.suspects.len()))
    }
}

impl Backlog {
    /// A seed starts only if `admits` returns true at that time. Suspects always run, unless they
    /// have an `earlier` result.
    pub fn new(earlier: &Results, admits: impl Fn(u64) -> bool + Send + Sync + 'static) -> Self {
        let planned = earlier.by_seed.values().filter(|result| result.trial().is_some());
        let judged = planned.map(|result| (result.seed, result.clone())).collect();
        Self { seeds: Mutex::default(), admits: Box::new(admits), judged }
    }

    /// Whether ending the sweep now would leave a suspect without a verdict.
    pub fn has_suspects(&self) -> bool {
        self.seeds().values().any(|seed| !seed.suspects.is_empty())
    }

    /// Removes all seeds, and returns them in order.
    pub fn take(&self) -> Vec<UnfinishedSeed> {
        take(&mut *self.seeds()).into_values().collect()
    }

    pub(super) fn admits(&self, seed: u64) -> bool {
        (self.admits)(seed)
    }

    pub(super) fn earlier_result(&self, suspect: u64) -> Option<&SeedResult> {
        self.judged.get(&suspect)
    }

    pub(super) fn update(&self, unfinished: UnfinishedSeed) {
        self.seeds().insert(unfinished.seed, unfinished);
    }

    pub(super) fn remove(&self, seed: u64) {
        self.seeds().remove(&seed);
    }

    fn seeds(&self) -> MutexGuard<'_, BTreeMap<u64, UnfinishedSeed>> {
        self.seeds.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Admits every seed.
impl Default for Backlog {
    fn default() -> Self {
        Self::new(&Results::default(), |_| true)
    }
}
