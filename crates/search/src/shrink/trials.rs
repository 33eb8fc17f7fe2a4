//! The sequence of runs that a pass tries, assuming that none of them reproduces the failure.

use std::hash::BuildHasher;

use glomers_plan::Plan;
use glomers_run::replay::Replay;
use rustc_hash::{FxBuildHasher, FxHashSet};

use super::Smallest;
use super::passes::{Pass, Position};
use super::scenario::Scenario;

/// Hashes of the changes that were already tried.
#[derive(Default)]
pub(super) struct Tried {
    /// Hashes of the replay texts. Different passes may produce the same replay.
    runs: FxHashSet<u64>,
    /// Hashes of the plans without times. A change that was tried before with other times gets only
    /// one seed.
    timeless: FxHashSet<u64>,
}

impl Tried {
    pub(super) fn extend(&mut self, changes: &[Change]) {
        self.runs.extend(changes.iter().map(|change| change.hash));
        self.timeless.extend(changes.iter().map(|change| change.timeless_hash));
    }
}

/// A change that a pass tries.
pub(super) struct Change {
    /// The hash of the changed run's replay text.
    hash: u64,
    timeless_hash: u64,
    /// The number of the first run that tries it.
    first_run: u64,
    before: Position,
    /// The position of the pass after this change.
    pub(super) after: Position,
}

impl Change {
    /// The changed scenario, with the seed that it had in run number `run`.
    pub(super) fn apply(&self, pass: &Pass, smallest: &Smallest, run: u64) -> Scenario {
        let changed =
            (pass.next)(smallest, &mut self.before.clone()).expect("the pass had this change");
        let mut changed = changed.ending_like(&smallest.scenario);
        changed.plan.seed = self.seed(&changed.plan, run);
        changed
    }

    fn seed(&self, plan: &Plan, run: u64) -> u64 {
        plan.seed.wrapping_add(run - self.first_run)
    }
}

/// The runs of a pass, starting at a position.
pub(super) struct Trials<'a> {
    pass: &'a Pass,
    smallest: &'a Smallest,
    tried: &'a Tried,
    position: Position,
    changes: Vec<Change>,
    hashes: FxHashSet<u64>,
    /// The run with the last change.
    changed: Option<Replay>,
    runs: u64,
    /// How many more seeds the last change gets.
    seeds_left: u64,
    /// Whether the pass has no more changes.
    is_over: bool,
}

impl<'a> Trials<'a> {
    pub(super) fn new(
        pass: &'a Pass,
        smallest: &'a Smallest,
        tried: &'a Tried,
        position: Position,
    ) -> Self {
        let (changes, hashes) = (Vec::new(), FxHashSet::default());
        Self {
            pass,
            smallest,
            tried,
            position,
            changes,
            hashes,
            changed: None,
            runs: 0,
            seeds_left: 0,
            is_over: false,
        }
    }

    /// The changes that were tried in the first `runs` runs.
    pub(super) fn into_tried(mut self, runs: u64) -> Vec<Change> {
        self.changes.retain(|change| change.first_run < runs);
        self.changes
    }

    /// Advances to the next change that has an effect, gives a valid plan, and was not tried
    /// before.
    fn next_change(&mut self) -> Option<Replay> {
        loop {
            let before = self.position;
            let changed = (self.pass.next)(self.smallest, &mut self.position)?;
            let changed = changed.ending_like(&self.smallest.scenario);
            self.position.was_kept = false;
            if changed == self.smallest.scenario {
                continue;
            }
            let Smallest { scenario, run, needs_luck } = self.smallest;
            let is_about_operations =
                || !scenario.with_only(&run.suspects.named).operations.is_empty();
            if changed.operations.is_empty() && is_about_operations() {
                continue;
            }
            // A removal may leave an invalid plan.
            let Ok(replay) = Replay::new(changed.to_plan()) else { continue };
            let hash = FxBuildHasher.hash_one(replay.to_string());
            if self.tried.runs.contains(&hash) || !self.hashes.insert(hash) {
                continue;
            }
            let timeless = serde_json::to_string(&changed.without_times().to_plan());
            let timeless_hash = FxBuildHasher.hash_one(timeless.expect("a plan is JSON"));
            let is_known = self.tried.timeless.contains(&timeless_hash);
            // A large run has so many possible changes that the next one is the better bet.
            let is_retried = !is_known && changed.is_small() && *needs_luck != Some(false);
            self.seeds_left = if is_retried { self.pass.seeds } else { 1 };
            let (first_run, after) = (self.runs, self.position);
            self.changes.push(Change { hash, timeless_hash, first_run, before, after });
            return Some(replay);
        }
    }
}

impl Iterator for Trials<'_> {
    type Item = Plan;

    fn next(&mut self) -> Option<Plan> {
        if !self.is_over && self.seeds_left == 0 {
            self.changed = self.next_change();
            self.is_over = self.changed.is_none();
        }
        let mut plan = self.changed.as_ref()?.plan().clone();
        plan.seed = self.changes.last()?.seed(&plan, self.runs);
        self.runs += 1;
        self.seeds_left -= 1;
        Some(plan)
    }
}
