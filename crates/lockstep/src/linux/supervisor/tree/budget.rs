//! Limits the CPU time that a program may use per second of virtual time.
//!
//! A limit per step would miss a loop that waits for a few microseconds now and then, as an
//! allocating loop does in a runtime with a garbage collector.

use std::time::Duration;

use super::Tree;
use crate::error::StepError;
use crate::linux::kernel::Id;
use crate::linux::kernel::watchdog::{Stopwatch, cpu_time, is_set, own_cpu_time};

/// The length of the window of virtual time to which the budget applies.
const WINDOW_NS: u64 = 1_000_000_000;
/// How far a step's real time may exceed the budget. A busy machine slows a program down, which is
/// not the program's fault.
const OVERLOAD: Duration = Duration::from_secs(120);
/// The supervisor's CPU time is measured only after steps have taken this fraction of the budget.
/// Most windows never get that far, which saves two system calls per step.
const UNMETERED_FRACTION: u32 = 20;

/// The CPU time used in the current window.
///
/// Measuring it costs system calls for every process. Only one thread runs at a time, so the real
/// time spent in steps is a cheap upper bound, and CPU time is measured only when that bound
/// exceeds the budget.
#[derive(Debug)]
pub(super) struct Usage {
    window_end_ns: u64,
    /// The total CPU time of the program's processes when the window began.
    program_before: Duration,
    /// The total CPU time of the processes that have ended.
    ended: Duration,
    /// The supervisor's CPU time in the window's finished steps. It counts, because a program that
    /// makes system calls forever mostly keeps the supervisor busy.
    supervisor: Duration,
    /// The supervising thread's CPU clock when metering began in the current step, if it has.
    supervisor_before_step: Option<Duration>,
    /// An upper bound of the window's CPU time when `since_bound` was started.
    bound: Duration,
    since_bound: Stopwatch,
    step: Stopwatch,
}

impl Default for Usage {
    fn default() -> Self {
        let now = Stopwatch::start();
        Self {
            window_end_ns: 0,
            program_before: Duration::ZERO,
            ended: Duration::ZERO,
            supervisor: Duration::ZERO,
            supervisor_before_step: None,
            bound: Duration::ZERO,
            since_bound: now,
            step: now,
        }
    }
}

impl Tree {
    /// Runs a step, and charges its CPU time to the current window.
    pub(super) fn run_metered(&mut self) -> Result<(), StepError> {
        if self.now_ns >= self.usage.window_end_ns {
            self.usage.window_end_ns = self.now_ns.saturating_add(WINDOW_NS);
            self.usage.program_before = self.program_cpu_time();
            (self.usage.supervisor, self.usage.bound) = (Duration::ZERO, Duration::ZERO);
        }
        self.usage.step = Stopwatch::start();
        self.usage.since_bound = self.usage.step;
        self.meter_supervisor(self.usage.bound);

        let result = self.run_until_idle();

        self.usage.supervisor = self.supervisor_cpu_time();
        self.usage.supervisor_before_step = None;
        self.usage.bound += self.usage.since_bound.elapsed();
        if let Err(StepError::OverBudget { .. }) = result {
            // A caller that steps the program again grants it a new budget.
            self.usage.window_end_ns = 0;
        }
        result
    }

    /// Fails if the budget is used up, if the step has stalled, or if it was interrupted.
    pub(crate) fn check_budget(&mut self, running: Option<Id>) -> Result<(), StepError> {
        if self.program.interrupt.is_some_and(is_set) {
            return Err(StepError::Interrupted);
        }
        let is_over_budget = self.remaining_budget().is_zero();
        let elapsed = self.usage.step.elapsed();
        if !is_over_budget && elapsed <= self.program.budget.saturating_add(OVERLOAD) {
            return Ok(());
        }
        let cpu_time = self.window_cpu_time();
        let thread = self.describe(running.unwrap_or(self.root));
        if !is_over_budget {
            return Err(StepError::Restless { thread, cpu_time, elapsed });
        }
        // The instruction at which the thread stopped is arbitrary. The supervisor's share of the
        // time is a better sign, since the supervisor works only when the program makes a call.
        let activity = match running {
            Some(_) if self.supervisor_cpu_time() > cpu_time / 4 => "making system calls",
            Some(_) => "computing",
            None => "waking up from short waits",
        };
        Err(StepError::OverBudget { thread, activity: activity.to_owned(), cpu_time })
    }

    /// The real time that must pass before the budget can be used up. Zero only if it is used up.
    pub(crate) fn remaining_budget(&mut self) -> Duration {
        let mut bound = self.usage.bound + self.usage.since_bound.elapsed();
        self.meter_supervisor(bound);
        if bound >= self.program.budget {
            bound = self.window_cpu_time();
            (self.usage.bound, self.usage.since_bound) = (bound, Stopwatch::start());
        }
        self.program.budget.saturating_sub(bound)
    }

    /// Starts to measure the supervisor's CPU time in this step, if the window may come near its
    /// budget.
    fn meter_supervisor(&mut self, bound: Duration) {
        if bound >= self.program.budget / UNMETERED_FRACTION {
            self.usage.supervisor_before_step.get_or_insert_with(own_cpu_time);
        }
    }

    /// Records the CPU time of a process that is ending, while the kernel still reports it.
    pub(crate) fn record_cpu_time(&mut self, process: Id) {
        if let Some(process) = self.processes.get_mut(&process) {
            let total = cpu_time(process.tid).max(process.recorded_cpu_time);
            self.usage.ended += total.saturating_sub(process.recorded_cpu_time);
            process.recorded_cpu_time = total;
        }
    }

    fn window_cpu_time(&self) -> Duration {
        self.program_cpu_time().saturating_sub(self.usage.program_before)
            + self.supervisor_cpu_time()
    }

    fn supervisor_cpu_time(&self) -> Duration {
        let before = self.usage.supervisor_before_step;
        let in_step = before.map(|before| own_cpu_time().saturating_sub(before));
        self.usage.supervisor + in_step.unwrap_or_default()
    }

    /// The CPU time of all processes since the program started.
    fn program_cpu_time(&self) -> Duration {
        let processes = self.processes.values();
        let live = processes.map(|it| cpu_time(it.tid).saturating_sub(it.recorded_cpu_time));
        self.usage.ended + live.sum::<Duration>()
    }
}
