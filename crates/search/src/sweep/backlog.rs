//! What the unfinished seeds of a service have shown so far. A sweep that ends early reports it, so
//! that no failure is lost between its run and its verdict.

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
    /// In the files of generation 6, the result of the faults that a batch has cleared.
    pub cleared: Option<SeedResult>,
}

/// The unfinished seeds of a running sweep, on all its threads.
pub struct Backlog {
    seeds: Mutex<BTreeMap<u64, UnfinishedSeed>>,
    admits: Box<dyn Fn(u64) -> bool + Send + Sync>,
}

impl UnfinishedSeed {
    /// It counts until its seed has a result.
    pub fn add_to(self, results: &mut Results) {
        results.unfinished.insert(self.seed, self);
    }
}

impl Backlog {
    /// A seed starts only if `admits` returns true at that time.
    pub fn new(admits: impl Fn(u64) -> bool + Send + Sync + 'static) -> Self {
        Self { seeds: Mutex::default(), admits: Box::new(admits) }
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
        Self::new(|_| true)
    }
}
