//! Tells a thread that spins because it is never preempted from one that is in an endless loop.
//!
//! A runtime may wait for another thread in a loop without system calls. On a real machine that
//! loop ends at once, but here the other thread never gets its turn. Once such a thread has used up
//! the budget, the run is over, so it may be preempted although that is not deterministic.

use std::time::Duration;

use super::Tree;
use crate::error::StepError;
use crate::linux::supervisor::thread::{Resume, State, Wait};
use crate::outcome::Output;

/// How often a thread is preempted before its loop counts as endless.
const PREEMPTIONS: usize = 8;
/// How long a preempted thread stays stopped.
const PAUSE_NS: u64 = 10_000_000;
/// After a preemption, the program must run for this long within this budget.
const TRIAL_NS: u64 = 50_000_000;
const TRIAL_BUDGET: Duration = Duration::from_millis(100);

impl Tree {
    /// Preempts the thread that exceeded the budget without making a call. Describes it if the
    /// program then runs normally. The program must be killed afterwards.
    pub(crate) fn preempt_spinning_thread(&mut self) -> Option<String> {
        let spinner = self.spinner.take()?;
        // A thread that is alone waits for no other one.
        let description = (self.threads.len() > 1).then(|| self.describe(spinner))?;
        self.program.budget = TRIAL_BUDGET;
        let mut running = spinner;
        for _ in 0..PREEMPTIONS {
            if !matches!(self.threads.get(&running)?.state, State::Ready(Resume::Go)) {
                return None;
            }
            self.ready.retain(|&other| other != running);
            self.park(running, Wait::CounterPause, Some(self.now_ns + PAUSE_NS), None);
            match self.run_trial() {
                Ok(()) => return Some(description),
                Err(_) => running = self.spinner.take()?,
            }
        }
        None
    }

    fn run_trial(&mut self) -> Result<(), StepError> {
        let end_ns = self.now_ns + TRIAL_NS;
        let mut next_ns = Some(self.now_ns);
        while let Some(now_ns) = next_ns.filter(|&next_ns| next_ns <= end_ns) {
            self.step(now_ns.max(self.now_ns), &[], &mut Output::default())?;
            next_ns = self.deadline_ns();
        }
        Ok(())
    }
}
