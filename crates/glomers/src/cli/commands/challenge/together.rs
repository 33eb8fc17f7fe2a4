//! Executes the runs of a challenge concurrently in real time, since they mostly wait.
//!
//! The first failure ends all of them. Concurrency must not cause one: the [`Throttle`] ends an
//! overload before requests time out, and a test that may have missed a target because of the other
//! runs is repeated alone.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, Scope};

use glomers_platform::{signals, system};
use glomers_run::cancel::Cancel;
use glomers_search::executor::ExecuteError;

use super::throttle::{Advice, CROWDED, INTERVAL, Throttle};
use crate::cli::error::CliError;

/// A run that may share the machine.
pub(super) trait Run: Sync {
    type Outcome: Send;

    /// Whether a pass needs it. The others are abandoned when all of these have ended.
    fn is_required(&self) -> bool;

    /// Whether it measures its nodes, so that an overload spoils it.
    fn has_targets(&self) -> bool;

    /// Executes it until it ends or is canceled. It sets `is_suspect` once it has seen a failure
    /// that it still has to confirm, and is then required.
    fn execute(&self, cancel: &Cancel, is_suspect: &AtomicBool) -> Self::Outcome;

    /// Whether crowded CPUs, in this many measurements, may have caused a failure.
    fn is_disturbed(&self, outcome: &Self::Outcome, crowded: u32) -> bool;

    /// Removes what an execution has left, because its outcome does not count.
    fn discard(&self, outcome: Self::Outcome);
}

/// Executes `runs`, the most important first, as many at a time as `max_runs` and the measured
/// `contention` allow. `see` gets the index and the outcome of each one that ends, and its first
/// error ends all others.
pub(super) fn run<R: Run, E: From<CliError>>(
    runs: &[R],
    max_runs: usize,
    contention: fn() -> f64,
    mut see: impl FnMut(usize, R::Outcome) -> Result<(), E>,
) -> Result<(), E> {
    system::raise_file_limit();
    let suspects = Vec::from_iter(runs.iter().map(|_| AtomicBool::new(false)));
    let (sender, outcomes) = channel();
    let mut pool = Pool {
        runs,
        suspects: &suspects,
        waiting: (0..runs.len()).collect(),
        running: BTreeMap::new(),
        throttle: Throttle::new(max_runs),
        contention,
        sender,
    };

    let result = thread::scope(|scope| {
        let mut result = Ok(());
        while result.is_ok() && pool.has_required_runs() {
            result = pool.regulate(scope).map_err(E::from);
            if let (Ok(()), Ok((index, outcome))) = (&result, outcomes.recv_timeout(INTERVAL))
                && let Some(outcome) = pool.end(index, outcome)
            {
                result = see(index, outcome);
            }
        }
        pool.running.values().for_each(|running| running.cancel.cancel());
        result
    });

    for (index, outcome) in outcomes.try_iter() {
        runs[index].discard(outcome.unwrap_or_else(|panic| resume_unwind(panic)));
    }
    result
}

/// The runs that have not ended, by their indexes.
struct Pool<'a, R: Run> {
    runs: &'a [R],
    suspects: &'a [AtomicBool],
    waiting: BTreeSet<usize>,
    running: BTreeMap<usize, Running>,
    throttle: Throttle,
    contention: fn() -> f64,
    sender: Sender<(usize, thread::Result<R::Outcome>)>,
}

struct Running {
    cancel: Cancel,
    /// Whether the throttle has canceled it, so that it must start again.
    is_abandoned: bool,
    /// In how many measurements it has shared crowded CPUs with another run.
    crowded: u32,
}

impl<'a, R: Run> Pool<'a, R> {
    fn has_required_runs(&self) -> bool {
        self.waiting.iter().chain(self.running.keys()).any(|&index| self.is_required(index))
    }

    fn is_required(&self, index: usize) -> bool {
        self.runs[index].is_required() || self.suspects[index].load(Ordering::Relaxed)
    }

    /// Measures the contention, and starts or abandons runs.
    fn regulate<'scope>(&mut self, scope: &'scope Scope<'scope, 'a>) -> Result<(), CliError> {
        // A single test gets the machine to itself.
        let has_choice = !self.running.is_empty() && self.running.len() + self.waiting.len() > 1;
        let contention = if has_choice { (self.contention)() } else { 0.0 };
        if contention >= CROWDED && self.running.len() > 1 {
            self.running.values_mut().for_each(|running| running.crowded += 1);
        }

        match self.throttle.advise(self.running.len(), contention) {
            Advice::StartOne => self.start_next(scope)?,
            Advice::Wait => {}
            Advice::Keep(count) => {
                for (position, (&index, running)) in self.running.iter_mut().enumerate() {
                    if position >= count || self.runs[index].has_targets() {
                        running.is_abandoned = true;
                        running.cancel.cancel();
                    }
                }
            }
        }
        Ok(())
    }

    fn start_next<'scope>(&mut self, scope: &'scope Scope<'scope, 'a>) -> Result<(), CliError> {
        // An optional run may accompany a required one, but must not delay it.
        let has_required = self.running.keys().any(|&index| self.is_required(index));
        let mut waiting = self.waiting.iter().copied();
        let Some(index) = waiting.find(|&index| has_required || self.is_required(index)) else {
            return Ok(());
        };

        let run = &self.runs[index];
        let is_suspect = &self.suspects[index];
        let cancel = signals::cancel().child();
        let sender = self.sender.clone();
        let running = Running { cancel: cancel.clone(), is_abandoned: false, crowded: 0 };
        let execute = move || {
            let outcome = catch_unwind(AssertUnwindSafe(|| run.execute(&cancel, is_suspect)));
            sender.send((index, outcome)).expect("the receiver outlives the threads");
        };
        thread::Builder::new().spawn_scoped(scope, execute).map_err(ExecuteError::Thread)?;
        self.waiting.remove(&index);
        self.running.insert(index, running);
        Ok(())
    }

    /// The outcome of a run that has ended, unless the run must start again.
    fn end(&mut self, index: usize, outcome: thread::Result<R::Outcome>) -> Option<R::Outcome> {
        let outcome = outcome.unwrap_or_else(|panic| resume_unwind(panic));
        let Running { is_abandoned, crowded, .. } = self.running.remove(&index).expect("it ran");
        let run = &self.runs[index];
        if !is_abandoned {
            if !run.is_disturbed(&outcome, crowded) {
                return Some(outcome);
            }
            self.throttle.take_turns();
        }
        run.discard(outcome);
        self.waiting.insert(index);
        None
    }
}

#[cfg(test)]
mod tests;
