//! Stops a thread that runs in a loop without trapped calls, so that others run and time passes.
//!
//! The watchdog interrupts such a thread at an arbitrary moment. If the thread keeps returning to
//! the same state, that moment has no effect: it is stopped at an instruction that the seed
//! chooses, and the run is deterministic. Any other loop can't be told from a long computation. It
//! is preempted only after much CPU time, and a notice says that the run may not repeat.

use std::time::Duration;

use super::flow::{Flow, Handled};
use super::probe::{Probe, Shape};
use crate::error::StepError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::ptrace::{self, Until};
use crate::linux::kernel::watchdog::cpu_time;
use crate::linux::kernel::{Id, Result};
use crate::linux::models::rng::Rng;
use crate::linux::state::thread::{Resume, Streak};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};
use crate::linux::state::{go_event_loop, spinning};
use crate::outcome::Notice;

/// How long a thread runs before its first probe: normally, and if its program has just spun.
const FIRST_INTERVAL: Duration = Duration::from_millis(20);
const EAGER_INTERVAL: Duration = Duration::from_micros(200);
const EAGER_FOR_NS: u64 = 1_000_000_000;
/// Each probe that finds no loop doubles the first interval, up to this many times. A program that
/// computes in bursts then skips the shortest probes, and the next one proves all that they would.
const MAX_DOUBLINGS: u32 = 2;
/// A probe may execute one instruction per this much of the thread's own CPU time. A step takes
/// 10 to 50 µs.
const CPU_TIME_PER_STEP: Duration = Duration::from_micros(300);
const STEPS: std::ops::RangeInclusive<usize> = 48..=50_000;
/// The fractions of the budget after which a tight loop, and any other code, is preempted.
const TIGHT_FRACTION: u32 = 100;
const OTHER_FRACTION: u32 = 5;
/// A preempted thread runs at real speed at first, and at half of that after this much CPU time.
const SLOWDOWN: Duration = Duration::from_millis(250);
/// A cycle may hold a lock that another thread needs, so it is moved on after a pause, which grows.
const FIRST_PAUSE_NS: u64 = 100_000;
const LONGEST_PAUSE_NS: u64 = 100_000_000;
/// What stopping a loop costs, in trapped calls.
const CALLS_PER_STOP: u32 = 50;

/// How long a thread may run before it is examined.
pub(super) fn probe_interval(tree: &Tree, id: Id) -> Duration {
    let has_spun =
        tree.spinning.looped_at_ns.is_some_and(|ns| tree.clock.now_ns - ns < EAGER_FOR_NS);
    match tree.tasks.thread(id).spin.streak {
        Some(Streak { cpu_time, preempted_at: Some(_), .. }) => (cpu_time / 16).max(EAGER_INTERVAL),
        Some(Streak { cpu_time, .. }) => {
            cpu_time.min(tree.program.budget / OTHER_FRACTION / 4).max(EAGER_INTERVAL)
        }
        None if has_spun => EAGER_INTERVAL,
        None => FIRST_INTERVAL * (1 << tree.spinning.fruitless_probes.min(MAX_DOUBLINGS)),
    }
}

/// Handles a thread that the watchdog has interrupted outside a call.
pub(super) fn examine(tree: &mut Tree, id: Id) -> Handled {
    let (process, tid) = tree.tasks.tids(id);
    let first_interval = probe_interval(tree, id);
    let mut streak = match tree.tasks.thread(id).spin.streak {
        Some(old) => Streak {
            cpu_time: old.cpu_time + cpu_time(process).saturating_sub(old.resumed_at),
            ..old
        },
        None => Streak { cpu_time: first_interval, resumed_at: Duration::ZERO, preempted_at: None },
    };
    let affordable = if streak.preempted_at.is_some() {
        0
    } else {
        streak.cpu_time.div_duration_f64(CPU_TIME_PER_STEP) as usize
    };
    let limit = affordable.max(tree.spinning.longest_loop + 1).clamp(*STEPS.start(), *STEPS.end());
    let rng = &mut tree.spinning.rng;
    let (shape, probe) = Probe::run(process, tid, |probe| find_and_settle(probe, limit, rng))?;
    super::shortcuts::apply(tree, id);
    spinning::collect_clock_reads(tree);
    streak.resumed_at = cpu_time(process);
    tree.tasks.thread_mut(id).spin.streak = Some(streak);
    if let Some(status) = probe.report {
        return Ok(Flow::Reported(status));
    }
    let pause_ns = if let Shape::Cycle(states) = &shape {
        tree.spinning.longest_loop = tree.spinning.longest_loop.max(states.len());
        if is_alone(tree, id) {
            tree.make_ready(id, Resume::Continue);
            return Err(StepError::EndlessLoop { thread: tree.tasks.describe(id) }.into());
        }
        let spin = &mut tree.tasks.thread_mut(id).spin;
        (spin.streak, spin.quiet_stops) = (None, spin.quiet_stops.saturating_add(1));
        (FIRST_PAUSE_NS << (2 * (spin.quiet_stops - 1).min(10))).min(LONGEST_PAUSE_NS)
    } else if must_preempt(tree, id, &shape, &streak) {
        tree.spinning.has_preempted = true;
        tree.notice(Notice::Preempted { thread: tree.tasks.describe(id) });
        tree.tasks.thread_mut(id).spin.streak =
            Some(Streak { preempted_at: Some(streak.cpu_time), ..streak });
        // One pause ends many loops. Their runs usually repeat, since its length is not measured.
        streak.preempted_at.map_or(FIRST_PAUSE_NS, |preempted_at| {
            let slice = (streak.cpu_time - preempted_at).max(EAGER_INTERVAL);
            slice.mul_f64(1.0 + streak.cpu_time.div_duration_f64(SLOWDOWN)).as_nanos() as u64
        })
    } else {
        tree.spinning.fruitless_probes = tree.spinning.fruitless_probes.saturating_add(1);
        ptrace::resume(tid, Until::Trap)?;
        return Ok(Flow::Runs(id));
    };
    tree.counters.loop_stops += 1;
    tree.spinning.fruitless_probes = 0;
    tree.spinning.looped_at_ns = Some(tree.clock.now_ns);
    tree.tasks.thread_mut(id).spin.has_looped = true;
    let wait = match tree.spinning.workload.add(CALLS_PER_STOP) {
        // Loops that keep changing each other's memory would hold the clock still.
        Some(pause) => {
            Wait::for_event(Event::Pause).retried_at(Some(spinning::begin_pause(tree, pause)))
        }
        None => Wait::for_event(Event::Spin(probe.watched()))
            .retried_at(Some(tree.clock.after(pause_ns))),
    };
    park(tree, id, wait);
    Ok(Flow::Stopped)
}

/// Parks a thread that is not in a call.
pub(super) fn park(tree: &mut Tree, id: Id, wait: Wait) {
    tree.park(id, wait);
    go_event_loop::wake_monitor_if_needed(tree, id);
}

/// Finds the shape of a loop. A cycle is left at a random one of its states, which does not depend
/// on where the probe began.
fn find_and_settle(probe: &mut Probe, limit: usize, rng: &mut Rng) -> Result<Shape> {
    let shape = probe.find_shape(limit)?;
    let Shape::Cycle(states) = &shape else { return Ok(shape) };
    let mut sorted: Vec<(&Registers, usize)> = states.iter().zip(0..).collect();
    sorted.sort_unstable();
    // Only registers that occur once identify a state.
    let unique: Vec<_> =
        sorted.chunk_by(|one, other| one.0 == other.0).filter(|it| it.len() == 1).collect();
    if unique.is_empty() {
        return Ok(Shape::Tight { reads_constant_memory: true });
    }
    for _ in 0..unique[rng.below(unique.len())][0].1 {
        if !probe.step()? {
            break;
        }
    }
    Ok(shape)
}

/// Whether nothing but this thread can ever run again.
fn is_alone(tree: &Tree, id: Id) -> bool {
    let mut others = tree.tasks.threads.iter().filter(|&(&other, it)| other != id && it.is_alive());
    tree.timers.deadline_ns().is_none()
        && !tree.signals.needs_check
        && !tree.signals.come_from_files
        && others.all(|(_, thread)| {
            let waits_for_program = matches!(
                thread.event(),
                Some(
                    Event::Futex | Event::Child | Event::Sleep | Event::Signal(_) | Event::Vfork(_)
                )
            );
            waits_for_program
                && thread.deadline_ns().is_none()
                && thread.park().is_some_and(|it| it.signals == 0)
        })
}

/// Whether a thread may be waiting for something that can't happen while it runs.
fn must_preempt(tree: &Tree, id: Id, shape: &Shape, streak: &Streak) -> bool {
    let (may_poll_memory, may_poll_clock) =
        (!is_alone(tree, id), tree.tasks.thread(id).spin.clock.is_in_loop());
    let is_suspect = match *shape {
        Shape::Tight { reads_constant_memory } => {
            may_poll_clock || reads_constant_memory && may_poll_memory
        }
        _ => false,
    };
    // Once the run is not repeatable, waiting gains nothing.
    let threshold = match (is_suspect, tree.spinning.has_preempted) {
        (true, true) => Duration::ZERO,
        (true, false) | (false, true) => tree.program.budget / TIGHT_FRACTION,
        (false, false) => tree.program.budget / OTHER_FRACTION,
    };
    let may_wait = match *shape {
        Shape::Tight { .. } => is_suspect,
        _ => may_poll_memory || may_poll_clock,
    };
    may_wait && (streak.preempted_at.is_some() || streak.cpu_time >= threshold)
}
