//! The only module that measures real time and CPU time. It detects a thread that runs for long
//! without stopping, or that blocks where the supervisor cannot see it.
//!
//! `waitpid` has no timeout, and only the thread that attached may stop a tracee through `ptrace`.
//! But any thread may send it SIGSTOP. That ends a wait in the kernel and reaches the supervisor as
//! a stop, and the supervisor swallows the signal. This is called a nudge.
#![expect(
    clippy::disallowed_methods,
    reason = "real time is only used to detect programs that never become idle"
)]

use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use nix::libc;
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;

use super::procfs::{deliverable_signals, is_asleep};
use super::ptrace::{self, Status, only};
use super::{Tid, sys};

/// How often a running thread is checked, unless its limit is shorter. Most turns are over long
/// before. A thread that is asleep for this long is blocked.
const TICK: Duration = Duration::from_millis(10);
const SHORTEST_TICK: Duration = Duration::from_micros(100);
/// The kernel updates the CPU time of a running process at least this often.
const CPU_TIME_RESOLUTION: Duration = Duration::from_millis(10);
/// After this long without a thread to watch, the watchdog sleeps until there is one.
const IDLE: Duration = Duration::from_millis(500);

/// Measures real time since its creation, to within a few milliseconds. A finer clock would read
/// the time-stamp counter, which may be trapped in a supervising thread.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stopwatch(Duration);

impl Stopwatch {
    pub(crate) fn start() -> Stopwatch {
        let now = clock_gettime(ClockId::CLOCK_MONOTONIC_COARSE);
        Stopwatch(now.map_or(Duration::ZERO, Duration::from))
    }

    pub(crate) fn elapsed(&self) -> Duration {
        Stopwatch::start().0.saturating_sub(self.0)
    }
}

/// The CPU time of a process with all its threads; zero once it is gone.
pub(crate) fn cpu_time(process: Tid) -> Duration {
    let time = ClockId::pid_cpu_clock_id(Pid::from_raw(process)).and_then(clock_gettime);
    time.map_or(Duration::ZERO, Duration::from)
}

/// The CPU time of the calling thread.
pub(crate) fn own_cpu_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map_or(Duration::ZERO, Duration::from)
}

/// Sleeps briefly, so that other processes can run.
pub(crate) fn sleep_briefly() {
    thread::sleep(Duration::from_micros(50));
}

/// Waits until a running thread stops. Nudges it if it runs for longer than `limit`, if it blocks,
/// or if the interrupt is set.
pub(crate) fn wait(
    process: Tid,
    thread: Tid,
    limit: Duration,
    interrupt: Option<&'static AtomicUsize>,
) -> Status {
    WATCHDOG.with(|watchdog| {
        watchdog.watch(process, thread, limit, interrupt);
        let status = ptrace::wait(thread);
        let _no_nudge = watchdog.shared.nudging.lock();
        watchdog.shared.tracee.store(0, Ordering::Relaxed);
        status
    })
}

/// Whether the thread was blocked in the kernel during the last [`wait`].
pub(crate) fn was_blocked() -> bool {
    WATCHDOG.with(|Watchdog { shared, .. }| {
        shared.blocked_turn.load(Ordering::SeqCst) == shared.turn.load(Ordering::SeqCst)
    })
}

/// Makes a running thread stop and report to the supervisor.
pub(crate) fn nudge(process: Tid, thread: Tid) {
    // SIGSTOP would discard a pending SIGCONT, for which the thread is about to stop anyway.
    if deliverable_signals(process, thread) & only(libc::SIGCONT) == 0 {
        sys::kill_thread(process, thread, libc::SIGSTOP);
    }
}

/// Whether an interrupt has been set.
pub(crate) fn is_set(interrupt: &AtomicUsize) -> bool {
    interrupt.load(Ordering::Relaxed) != 0
}

thread_local! {
    /// One for each thread that supervises, since such a thread runs one tracee at a time.
    static WATCHDOG: Watchdog = Watchdog::start();
}

struct Watchdog {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

/// What is being watched. The turn is written last and read first and last, so that a nudge can be
/// late but never hits a thread that was not watched.
#[derive(Default)]
struct Shared {
    turn: AtomicU64,
    process: AtomicI32,
    /// 0 when nothing is watched.
    tracee: AtomicI32,
    limit_us: AtomicU64,
    interrupt: Mutex<Option<&'static AtomicUsize>>,
    /// Held while a nudge is sent, so that none is sent after its wait has returned.
    nudging: Mutex<()>,
    /// The last turn in which the tracee was found blocked.
    blocked_turn: AtomicU64,
    /// The length of the watchdog's current sleep.
    sleep_us: AtomicU64,
    is_over: AtomicBool,
}

impl Watchdog {
    fn start() -> Watchdog {
        let shared = Arc::new(Shared::default());
        let watched = Arc::clone(&shared);
        let thread =
            thread::Builder::new().name("watchdog".to_owned()).spawn(move || watched.run());
        // Without it a program that spins hangs its supervisor; nothing else changes. Spawning
        // fails only if the machine is out of threads.
        Watchdog { shared, thread: thread.ok() }
    }

    fn watch(
        &self,
        process: Tid,
        tracee: Tid,
        limit: Duration,
        interrupt: Option<&'static AtomicUsize>,
    ) {
        let shared = &*self.shared;
        *shared.interrupt.lock().unwrap_or_else(PoisonError::into_inner) = interrupt;
        shared.process.store(process, Ordering::Relaxed);
        shared.limit_us.store(limit.as_micros() as u64, Ordering::Relaxed);
        let no_nudge = shared.nudging.lock();
        shared.tracee.store(tracee, Ordering::Relaxed);
        shared.turn.fetch_add(1, Ordering::SeqCst);
        drop(no_nudge);
        if shared.sleep_us.load(Ordering::SeqCst) > tick(limit).as_micros() as u64
            && let Some(thread) = &self.thread
        {
            shared.sleep_us.store(0, Ordering::SeqCst);
            thread.thread().unpark();
        }
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        self.shared.is_over.store(true, Ordering::SeqCst);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // The watchdog never panics, and nothing could be done if it did.
            let _result = thread.join();
        }
    }
}

/// How often a thread with this limit is checked.
fn tick(limit: Duration) -> Duration {
    limit.clamp(SHORTEST_TICK, TICK)
}

/// Whether a thread has reached its limit. The time in which it has waited for a CPU doesn't count,
/// unless the limit is too short to measure.
fn has_run_for(limit: Duration, elapsed: Duration, cpu_time: impl FnOnce() -> Duration) -> bool {
    elapsed >= limit && (limit < CPU_TIME_RESOLUTION || cpu_time() >= limit)
}

impl Shared {
    fn run(&self) {
        let (mut last_turn, mut since) = (0, Instant::now());
        let (mut asleep_since, mut cpu_before) = (None, Duration::ZERO);
        while !self.is_over.load(Ordering::SeqCst) {
            let turn = self.turn.load(Ordering::SeqCst);
            let process = self.process.load(Ordering::Relaxed);
            let tracee = self.tracee.load(Ordering::Relaxed);
            let limit = Duration::from_micros(self.limit_us.load(Ordering::Relaxed));
            if turn != last_turn {
                (last_turn, since, asleep_since) = (turn, Instant::now(), None);
                cpu_before = cpu_time(process);
            } else if tracee != 0 {
                asleep_since =
                    is_asleep(process, tracee).then(|| asleep_since.unwrap_or_else(Instant::now));
                let interrupt = *self.interrupt.lock().unwrap_or_else(PoisonError::into_inner);
                let is_blocked = asleep_since.is_some_and(|it: Instant| it.elapsed() >= TICK);
                if is_blocked {
                    self.blocked_turn.store(turn, Ordering::SeqCst);
                }
                let used = || cpu_time(process).saturating_sub(cpu_before);
                let is_late = asleep_since.is_none() && has_run_for(limit, since.elapsed(), used);
                let is_due = is_blocked || is_late || interrupt.is_some_and(is_set);
                if is_due {
                    self.nudge_in(turn, process, tracee);
                }
            }
            let is_idle = tracee == 0 && since.elapsed() > IDLE;
            self.sleep(turn, if is_idle { Duration::MAX } else { tick(limit) });
        }
    }

    /// Nudges a thread, unless its turn is over.
    fn nudge_in(&self, turn: u64, process: Tid, tracee: Tid) {
        let _nudging = self.nudging.lock();
        if self.tracee.load(Ordering::SeqCst) == tracee && self.turn.load(Ordering::SeqCst) == turn
        {
            nudge(process, tracee);
        }
    }

    /// Sleeps until `watch` needs a shorter tick. An endless sleep is skipped if a turn has begun
    /// since `turn`.
    fn sleep(&self, turn: u64, length: Duration) {
        self.sleep_us.store(length.as_micros() as u64, Ordering::SeqCst);
        if length <= TICK || self.turn.load(Ordering::SeqCst) == turn {
            thread::park_timeout(length);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_for_a_cpu_counts_only_toward_a_short_limit() {
        let ms = Duration::from_millis;
        assert!(!has_run_for(ms(20), ms(100), || ms(5)));
        assert!(has_run_for(ms(20), ms(100), || ms(20)));
        assert!(has_run_for(ms(1), ms(1), || ms(0)));
    }
}
