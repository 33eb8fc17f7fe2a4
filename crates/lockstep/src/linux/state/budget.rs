//! Limits the CPU time that a program may use without progress: a second of virtual time, or an
//! answer to another host.
//!
//! A limit per step would miss a loop that waits for a few microseconds now and then, as an
//! allocating loop does in a runtime with a garbage collector. A program that spins without a rest
//! gets no new budget either: what it uses beyond one real CPU carries over to the next second.

use std::time::Duration;

use super::tasks::Tasks;
use super::thread::TracedProcess;
use crate::error::StepError;
use crate::linux::kernel::Id;
use crate::linux::kernel::watchdog::{Stopwatch, cpu_time, own_cpu_time};

/// The length of the window of virtual time to which the budget applies.
const WINDOW: Duration = Duration::from_secs(1);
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
pub(crate) struct Budget {
    pub(crate) limit: Duration,
    /// Whether the program has answered a request since the last check.
    pub(crate) has_answered: bool,
    /// `None` if the next step begins a new window.
    window_start_ns: Option<u64>,
    /// The total CPU time of the program's processes when the window began.
    program_before: Duration,
    /// The total CPU time of the processes that have ended.
    ended: Duration,
    /// The CPU time that has carried over from earlier windows.
    carried: Duration,
    /// The time in this window that breakpoints and single steps have taken.
    forgiven: Duration,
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

impl Budget {
    pub(crate) fn new(limit: Duration) -> Budget {
        let now = Stopwatch::start();
        Budget {
            limit,
            has_answered: false,
            window_start_ns: None,
            program_before: Duration::ZERO,
            ended: Duration::ZERO,
            carried: Duration::ZERO,
            forgiven: Duration::ZERO,
            supervisor: Duration::ZERO,
            supervisor_before_step: None,
            bound: Duration::ZERO,
            since_bound: now,
            step: now,
        }
    }

    pub(crate) fn begin_step(
        &mut self,
        tasks: &Tasks,
        now_ns: u64,
        spinning_since_ns: Option<u64>,
    ) {
        let lasted = self.window_start_ns.map(|start_ns| Duration::from_nanos(now_ns - start_ns));
        if lasted.is_none_or(|lasted| lasted >= WINDOW) {
            let is_restless = spinning_since_ns.is_some_and(|ns| Some(ns) <= self.window_start_ns);
            let carried = match lasted.filter(|_| is_restless) {
                Some(lasted) => self.used(tasks).saturating_sub(lasted),
                None => Duration::ZERO,
            };
            self.window_start_ns = Some(now_ns);
            self.count_from(tasks, carried);
        }
        self.start_stopwatches();
    }

    /// Forgets the CPU time so far, except for `carried`.
    fn count_from(&mut self, tasks: &Tasks, carried: Duration) {
        self.program_before = self.program_cpu_time(tasks);
        (self.supervisor, self.supervisor_before_step) = (Duration::ZERO, None);
        (self.carried, self.bound, self.forgiven) = (carried, carried, Duration::ZERO);
    }

    fn start_stopwatches(&mut self) {
        self.step = Stopwatch::start();
        self.since_bound = self.step;
        self.meter_supervisor(self.bound);
    }

    pub(crate) fn end_step(&mut self) {
        self.supervisor = self.supervisor_cpu_time();
        self.supervisor_before_step = None;
        self.bound += self.since_bound.elapsed();
    }

    /// Does work of the supervisor for which the program is not charged.
    pub(crate) fn exempt<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let Some(metered_from) = &mut self.supervisor_before_step else { return work() };
        let before = own_cpu_time();
        let result = work();
        *metered_from += own_cpu_time().saturating_sub(before);
        result
    }

    /// Like `exempt`, for work in which the program has run too.
    pub(crate) fn forgive(&mut self, real_time: Duration) {
        self.forgiven += real_time;
    }

    /// An upper bound of the CPU time in the window, as of the last step.
    pub(crate) fn bound(&self) -> Duration {
        self.bound
    }

    /// Makes the next step begin with a full budget.
    pub(crate) fn renew(&mut self) {
        self.window_start_ns = None;
    }

    /// Fails if the budget is used up, or if the step has stalled.
    pub(crate) fn check(&mut self, tasks: &Tasks, running: Option<Id>) -> Result<(), StepError> {
        // Renewing costs system calls, so it is skipped while the budget is nearly full.
        if std::mem::take(&mut self.has_answered)
            && self.bound + self.since_bound.elapsed() >= self.limit / UNMETERED_FRACTION
        {
            self.count_from(tasks, Duration::ZERO);
            self.start_stopwatches();
        }
        let is_over_budget = self.remaining(tasks).is_zero();
        let elapsed = self.step.elapsed();
        if !is_over_budget && elapsed <= self.limit.saturating_add(OVERLOAD) {
            return Ok(());
        }
        let cpu_time = self.used(tasks);
        let thread = tasks.describe(running.unwrap_or(tasks.root));
        if !is_over_budget {
            return Err(StepError::Restless { thread, cpu_time, elapsed });
        }
        // The instruction at which the thread stopped is arbitrary. The supervisor's share of the
        // time is a better sign, since the supervisor works only when the program makes a call, or
        // when it probes a thread that has made none for long.
        let activity = match running {
            Some(id) if tasks.threads.get(&id).is_some_and(|it| it.spin.streak.is_some()) => {
                "computing"
            }
            Some(_) if self.supervisor_cpu_time() > cpu_time / 4 => "making system calls",
            Some(_) => "computing",
            None => "waking up from short waits",
        };
        Err(StepError::OverBudget { thread, activity: activity.to_owned(), cpu_time })
    }

    /// The real time that must pass before the budget can be used up. Zero only if it is used up.
    pub(crate) fn remaining(&mut self, tasks: &Tasks) -> Duration {
        let mut bound = self.bound + self.since_bound.elapsed();
        self.meter_supervisor(bound);
        if bound >= self.limit {
            bound = self.used(tasks);
            (self.bound, self.since_bound) = (bound, Stopwatch::start());
        }
        self.limit.saturating_sub(bound)
    }

    /// Records the CPU time of a process that is ending, while the kernel still reports it.
    pub(crate) fn record_ending(&mut self, process: &mut TracedProcess) {
        let total = cpu_time(process.tid).max(process.recorded_cpu_time);
        self.ended += total.saturating_sub(process.recorded_cpu_time);
        process.recorded_cpu_time = total;
    }

    /// Starts to measure the supervisor's CPU time in this step, if the window may come near its
    /// budget.
    fn meter_supervisor(&mut self, bound: Duration) {
        if bound >= self.limit / UNMETERED_FRACTION {
            self.supervisor_before_step.get_or_insert_with(own_cpu_time);
        }
    }

    fn used(&self, tasks: &Tasks) -> Duration {
        let program = self.program_cpu_time(tasks).saturating_sub(self.program_before);
        (self.carried + program + self.supervisor_cpu_time()).saturating_sub(self.forgiven)
    }

    fn supervisor_cpu_time(&self) -> Duration {
        let in_step = self.supervisor_before_step.map(|it| own_cpu_time().saturating_sub(it));
        self.supervisor + in_step.unwrap_or_default()
    }

    /// The CPU time of all processes since the program started.
    fn program_cpu_time(&self, tasks: &Tasks) -> Duration {
        let processes = tasks.processes.values();
        let live = processes.map(|it| cpu_time(it.tid).saturating_sub(it.recorded_cpu_time));
        self.ended + live.sum::<Duration>()
    }
}
