//! Stops a thread that runs in a loop without trapped calls, so that others run and time passes.
//!
//! The watchdog interrupts such a thread at an arbitrary moment. If the thread keeps returning to
//! the same state, that moment has no effect: it is stopped at an instruction that the seed
//! chooses, and the run is deterministic. Any other loop is left to [`preemption`], and a notice
//! then says that the run may not repeat.

use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use super::flow::{Flow, Handled};
use super::preemption::{self, Polling, SLICE};
use super::probe::{Probe, Shape};
use crate::error::StepError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::ptrace::{self, Until};
use crate::linux::kernel::watchdog::cpu_time;
use crate::linux::kernel::{Id, Result};
use crate::linux::models::rng::Rng;
use crate::linux::state::thread::{PreemptedLoop, Resume, Streak};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait, Watched};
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
const STEPS: RangeInclusive<usize> = 48..=50_000;
/// A loop may hold a lock that another thread needs, so it is moved on after a pause, which grows.
const FIRST_PAUSE_NS: u64 = 100_000;
const LONGEST_PAUSE_NS: u64 = 100_000_000;
/// What stopping a loop costs, in trapped calls.
const CALLS_PER_STOP: u32 = 50;

/// How long a thread may run before it is examined.
pub(super) fn probe_interval(tree: &Tree, id: Id) -> Duration {
    let has_spun =
        tree.spinning.looped_at_ns.is_some_and(|ns| tree.clock.now_ns - ns < EAGER_FOR_NS);
    match tree.tasks.thread(id).spin.streak {
        Some(Streak { preempted_in: Some(_), .. }) => SLICE,
        Some(Streak { cpu_time, .. }) => {
            // Probes are slow, so the last one before a preemption does not closely follow another.
            let left = preemption::allowance(tree).checked_sub(cpu_time);
            left.filter(|&left| left < 4 * cpu_time).unwrap_or(cpu_time).max(EAGER_INTERVAL)
        }
        None if has_spun => EAGER_INTERVAL,
        None => FIRST_INTERVAL * (1 << tree.spinning.fruitless_probes.min(MAX_DOUBLINGS)),
    }
}

/// Handles a thread that the watchdog has interrupted outside a call.
pub(super) fn examine(tree: &mut Tree, id: Id) -> Handled {
    let (process, tid) = tree.tasks.tids(id);
    let (used, preempted_in) = match tree.tasks.thread_mut(id).spin.streak.take() {
        Some(old) => {
            (old.cpu_time + cpu_time(process).saturating_sub(old.resumed_at), old.preempted_in)
        }
        None => (probe_interval(tree, id), None),
    };
    let affordable = used.div_duration_f64(CPU_TIME_PER_STEP) as usize;
    let limit = affordable.max(tree.spinning.longest_loop + 1).clamp(*STEPS.start(), *STEPS.end());
    let (shape, probe) = Probe::run(tree.tasks.process_mut(id), tid, |probe| match preempted_in {
        // One instruction shows whether the thread has left its loop.
        Some(_) => probe.find_shape(1).map(|_| Shape::Unknown),
        None => find_and_settle(probe, limit, &mut tree.spinning.rng),
    })?;
    super::shortcuts::apply(tree, id);
    spinning::collect_clock_reads(tree);
    if let Some(status) = probe.report {
        set_streak(tree, id, used, preempted_in);
        return Ok(Flow::Reported(status));
    }
    if let Shape::Cycle(states) = &shape {
        tree.spinning.longest_loop = tree.spinning.longest_loop.max(states.len());
        return stop_cycle(tree, id, &probe.memory());
    }
    let clock = tree.tasks.thread(id).spin.clock.is_in_loop();
    let polling = Polling { memory: !is_alone(tree, id), clock };
    let has_left = |it: &PreemptedLoop| {
        it.known.as_ref().is_some_and(|known| !probe.code().is_subset(&known.code))
    };
    let due = match preempted_in {
        _ if !polling.explains(&shape) => None,
        Some(preempted) if has_left(&preempted) => None,
        // On a busy machine, the thread may not have had its slice yet.
        Some(_) if used < SLICE => return resume(tree, id, used, preempted_in),
        Some(preempted) => Some(preempted),
        None => preemption::decide(tree, &probe, &shape, used),
    };
    let Some(preempted) = due else {
        tree.spinning.fruitless_probes = tree.spinning.fruitless_probes.saturating_add(1);
        return resume(tree, id, used, None);
    };
    preempt(tree, id, preempted);
    Ok(Flow::Stopped)
}

fn set_streak(tree: &mut Tree, id: Id, used: Duration, preempted_in: Option<PreemptedLoop>) {
    let resumed_at = cpu_time(tree.tasks.process(id).tid);
    tree.tasks.thread_mut(id).spin.streak =
        Some(Streak { cpu_time: used, resumed_at, preempted_in });
}

fn resume(tree: &mut Tree, id: Id, used: Duration, preempted_in: Option<PreemptedLoop>) -> Handled {
    set_streak(tree, id, used, preempted_in);
    ptrace::resume(tree.tasks.thread(id).tid, Until::Trap)?;
    Ok(Flow::Runs(id))
}

/// Call it before a thread's turn, so that its streak does not count the turns of other threads.
pub(super) fn begin_turn(tree: &mut Tree, id: Id) {
    if let Some(streak) = tree.tasks.thread_mut(id).spin.streak.take() {
        set_streak(tree, id, streak.cpu_time, streak.preempted_in);
    }
}

fn stop_cycle(tree: &mut Tree, id: Id, memory: &[Range<u64>]) -> Handled {
    if is_alone(tree, id) {
        tree.make_ready(id, Resume::Continue);
        return Err(StepError::EndlessLoop { thread: tree.tasks.describe(id) }.into());
    }
    pause(tree, id, memory, exponential_pause_ns);
    Ok(Flow::Stopped)
}

fn preempt(tree: &mut Tree, id: Id, preempted: PreemptedLoop) {
    tree.spinning.has_preempted = true;
    tree.notice(Notice::Preempted { thread: tree.tasks.describe(id) });
    let may_compute = tree.program.features.allows_long_computations;
    let length_ns = if may_compute { linear_pause_ns } else { exponential_pause_ns };
    pause(tree, id, &preempted.memory, length_ns);
    set_streak(tree, id, Duration::ZERO, Some(preempted));
}

fn linear_pause_ns(earlier_stops: u32) -> u64 {
    FIRST_PAUSE_NS * (u64::from(earlier_stops) + 1)
}

fn exponential_pause_ns(earlier_stops: u32) -> u64 {
    FIRST_PAUSE_NS << (2 * earlier_stops.min(10))
}

/// Stops a thread in its loop for some time, or until this memory changes.
fn pause(tree: &mut Tree, id: Id, memory: &[Range<u64>], length_ns: fn(u32) -> u64) {
    tree.counters.loop_stops += 1;
    tree.spinning.fruitless_probes = 0;
    tree.spinning.looped_at_ns = Some(tree.clock.now_ns);
    let thread = tree.tasks.thread_mut(id);
    let length_ns = length_ns(thread.spin.quiet_stops).min(LONGEST_PAUSE_NS);
    thread.spin.has_looped = true;
    thread.spin.quiet_stops = thread.spin.quiet_stops.saturating_add(1);
    let tid = thread.tid;
    let watch = |range: &Range<u64>| {
        let content = Memory(tid).vec(range.start, (range.end - range.start) as usize).ok()?;
        Some(Watched { address: range.start, content })
    };
    let wait = match tree.spinning.workload.add(CALLS_PER_STOP) {
        // Loops that keep changing each other's memory would hold the clock still.
        Some(pause) => {
            Wait::for_event(Event::Pause).retried_at(Some(spinning::begin_pause(tree, pause)))
        }
        None => Wait::for_event(Event::Spin(memory.iter().filter_map(watch).collect()))
            .retried_at(Some(tree.clock.after(length_ns))),
    };
    park(tree, id, wait);
}

/// Parks a thread that is not in a call.
pub(super) fn park(tree: &mut Tree, id: Id, wait: Wait) {
    tree.park(id, wait);
    go_event_loop::wake_monitor_if_needed(tree, id);
}

/// Finds the shape of a loop. A cycle is left at a random one of its states, which does not depend
/// on where the probe began.
fn find_and_settle(probe: &mut Probe, limit: usize, rng: &mut Rng) -> Result<Shape> {
    let shape = preemption::find_shape(probe, limit)?;
    let Shape::Cycle(states) = &shape else { return Ok(shape) };
    let mut sorted: Vec<(&Registers, usize)> = states.iter().zip(0..).collect();
    sorted.sort_unstable();
    // Only registers that occur once identify a state.
    let unique: Vec<_> =
        sorted.chunk_by(|one, other| one.0 == other.0).filter(|it| it.len() == 1).collect();
    if unique.is_empty() {
        return Ok(Shape::Tight { reads_constant_memory: true, steps: states.len() });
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
        && !tree.has_volumes()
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
