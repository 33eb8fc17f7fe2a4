//! The only module that measures real time and CPU time. It detects a thread that computes forever,
//! or that blocks where the supervisor cannot see it.
//!
//! `waitpid` has no timeout, and only the thread that attached may stop a tracee through `ptrace`.
//! But any thread may send it SIGSTOP. That ends a wait in the kernel and reaches the supervisor as
//! a stop, and the supervisor swallows the signal. This is called a nudge.
#![expect(
    clippy::disallowed_methods,
    reason = "real time is only used to detect programs that never become idle"
)]

use std::cell::RefCell;
use std::fs;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use nix::libc;
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;

use super::sys::{self, Tid};

/// How often a running thread is checked. Most turns are over long before.
const TICK: Duration = Duration::from_millis(10);
/// The number of checks without a thread to watch, after which the watchdog sleeps until there is
/// one.
const IDLE_TICKS: u32 = 50;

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

/// Makes this thread's watchdog watch a tracee until the next call, or until it is interrupted.
pub(crate) fn watch(
    process: Tid,
    thread: Tid,
    budget: Duration,
    interrupt: Option<&'static AtomicUsize>,
) {
    WATCHDOG.with_borrow(|watchdog| watchdog.watch(process, thread, budget, interrupt));
}

/// Makes a running thread stop and report to the supervisor.
pub(crate) fn nudge(process: Tid, thread: Tid) {
    sys::kill_thread(process, thread, libc::SIGSTOP);
}

/// Whether an interrupt has been set.
pub(crate) fn is_set(interrupt: &AtomicUsize) -> bool {
    interrupt.load(Ordering::Relaxed) != 0
}

/// Stops watching, because the tracee has stopped.
pub(crate) fn unwatch() {
    WATCHDOG.with_borrow(Watchdog::unwatch);
}

/// Whether a thread sleeps in the kernel where a signal could wake it.
pub(crate) fn is_asleep(process: Tid, thread: Tid) -> bool {
    state(process, thread) == Some(b'S')
}

/// Whether a thread is in a stop, or sleeps in the kernel.
pub(crate) fn is_stopped_or_asleep(process: Tid, thread: Tid) -> bool {
    matches!(state(process, thread), Some(b't' | b'S'))
}

/// Whether a thread has ended and waits to be reaped.
pub(crate) fn is_zombie(process: Tid, thread: Tid) -> bool {
    matches!(state(process, thread), Some(b'Z' | b'X') | None)
}

/// The letter of a thread's state in `/proc`; `None` when it is gone.
fn state(process: Tid, thread: Tid) -> Option<u8> {
    let stat = fs::read(format!("/proc/{process}/task/{thread}/stat")).ok()?;
    // The name, in parentheses, may contain any character.
    let end_of_name = stat.iter().rposition(|&byte| byte == b')')?;
    stat.get(end_of_name + 2).copied()
}

thread_local! {
    /// One for each thread that supervises, since such a thread runs one tracee at a time.
    static WATCHDOG: RefCell<Watchdog> = RefCell::new(Watchdog::start());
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
    budget_ms: AtomicU64,
    interrupt: Mutex<Option<&'static AtomicUsize>>,
    is_sleeping: AtomicBool,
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
        budget: Duration,
        interrupt: Option<&'static AtomicUsize>,
    ) {
        let shared = &*self.shared;
        *shared.interrupt.lock().unwrap_or_else(PoisonError::into_inner) = interrupt;
        shared.process.store(process, Ordering::Relaxed);
        shared.budget_ms.store(budget.as_millis() as u64, Ordering::Relaxed);
        shared.tracee.store(tracee, Ordering::Relaxed);
        shared.turn.fetch_add(1, Ordering::SeqCst);
        if shared.is_sleeping.load(Ordering::SeqCst)
            && let Some(thread) = &self.thread
        {
            thread.thread().unpark();
        }
    }

    fn unwatch(&self) {
        self.shared.tracee.store(0, Ordering::Relaxed);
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

impl Shared {
    fn run(&self) {
        let mut last_turn = 0;
        let mut since = Instant::now();
        let mut ticks_asleep = 0;
        let mut idle_ticks = 0;
        while !self.is_over.load(Ordering::SeqCst) {
            let turn = self.turn.load(Ordering::SeqCst);
            let tracee = self.tracee.load(Ordering::Relaxed);
            if tracee == 0 || turn != last_turn {
                idle_ticks = if tracee == 0 { idle_ticks + 1 } else { 0 };
                (last_turn, since, ticks_asleep) = (turn, Instant::now(), 0);
                if idle_ticks > IDLE_TICKS {
                    self.sleep(turn);
                    idle_ticks = 0;
                } else {
                    thread::park_timeout(TICK);
                }
                continue;
            }
            let process = self.process.load(Ordering::Relaxed);
            let budget = Duration::from_millis(self.budget_ms.load(Ordering::Relaxed));
            ticks_asleep = if is_asleep(process, tracee) { ticks_asleep + 1 } else { 0 };
            let is_over_budget = since.elapsed() > budget;
            let interrupt = *self.interrupt.lock().unwrap_or_else(PoisonError::into_inner);
            let is_over = is_over_budget || interrupt.is_some_and(is_set);
            if (ticks_asleep >= 2 || is_over) && self.turn.load(Ordering::SeqCst) == turn {
                nudge(process, tracee);
            }
            thread::park_timeout(TICK);
        }
    }

    /// Sleeps until `watch` is called, unless it was called since `turn`.
    fn sleep(&self, turn: u64) {
        self.is_sleeping.store(true, Ordering::SeqCst);
        if self.turn.load(Ordering::SeqCst) == turn && !self.is_over.load(Ordering::SeqCst) {
            thread::park();
        }
        self.is_sleeping.store(false, Ordering::SeqCst);
    }
}
