//! Skips needless wake-ups of the monitor thread that every Go program has.
//!
//! The monitor looks for processors to take away from blocked threads, sleeps for 20 µs, and
//! repeats until the program has been idle for 10 ms. In real time that costs little, but here each
//! tick would be a step: about 60 for every message.
//!
//! While no other thread runs, all ticks are alike, so the monitor is left asleep for 10 ms at a
//! time. If another thread has a turn meanwhile, the monitor wakes at its next tick, as if it had
//! never missed one.
//!
//! Most programs don't need the monitor, since an idle thread takes over the work of a blocked one.
//! So a monitor that has not woken another thread for some ticks rests for longer, whatever the
//! others do. The Go runtime backs off for the same reason.

use std::ops::RangeInclusive;

use super::request::Request;
use super::thread::{State, Tick};
use super::tree::Tree;
use super::wait::Event;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::Call;

/// The monitor's first tick, which is also its shortest.
pub(super) const SHORTEST_TICK_NS: u64 = 20_000;
const TICK_NS: RangeInclusive<u64> = SHORTEST_TICK_NS..=10_000_000;
/// The number of idle ticks that run before ticks are skipped. The first notes which threads are
/// blocked, the second acts on that.
const IDLE_TICKS: u32 = 2;
/// The number of useless ticks after which the monitor rests. A program that needs the monitor has
/// one useless tick for each useful one, and a few when it becomes idle.
const USELESS_TICKS: u32 = 20;
/// The length of a rest. The extra 10 µs keep the monitor from waking together with a timer of the
/// program.
const REST_NS: u64 = 100_010_000;

/// The tick that a sleep represents, if the thread is a Go monitor.
pub(crate) fn tick(tree: &Tree, request: &Request, length_ns: u64) -> Option<Tick> {
    if !is_monitor(request) || !TICK_NS.contains(&length_ns) {
        return None;
    }
    let turns = tree.counters.turns;
    let mut tick = Tick { began_ns: tree.clock.now_ns, length_ns, turns, idle: 0, useless: 0 };
    if let Some(last) = tree.tasks.thread(request.id).tick {
        if last.turns + 1 == turns {
            tick.idle = last.idle + 1;
        }
        // The monitor also sends signals to threads that have been blocked for long, which has no
        // effect.
        if !tree.scheduler.has_woken {
            tick.useless = last.useless.saturating_add(1);
        }
    }
    Some(tick)
}

/// Makes monitors wake at their next tick if another thread has had a turn since they fell asleep.
pub(crate) fn resume_ticks(tree: &mut Tree) {
    let (now_ns, turns) = (tree.clock.now_ns, tree.counters.turns);
    let is_behind = |tick: Tick| tick.turns < turns && !tick.is_rest();
    for id in tree.tasks.find_polled(|thread| thread.tick.is_some_and(is_behind)) {
        tree.tasks.change_wait(id, |thread| {
            if let Some(tick) = &mut thread.tick
                && let State::Parked(park) = &mut thread.state
                && let (Event::Sleep, Some(deadline)) = (&park.wait.event, &mut park.wait.deadline)
            {
                let ticks = (now_ns - tick.began_ns) / tick.length_ns + 1;
                deadline.ns = tick.began_ns + ticks * tick.length_ns;
                (tick.turns, tick.idle) = (turns, 0);
            }
        });
    }
}

impl Tick {
    /// When the monitor wakes if no other thread runs first.
    pub(crate) fn end_ns(&self) -> u64 {
        let length_ns = match self.idle {
            _ if self.is_rest() => REST_NS,
            0..IDLE_TICKS => self.length_ns,
            _ => *TICK_NS.end(),
        };
        self.began_ns + length_ns
    }

    /// Whether the monitor keeps sleeping when another thread runs.
    fn is_rest(&self) -> bool {
        self.useless >= USELESS_TICKS
    }
}

/// Whether a `nanosleep` comes from `runtime.usleep`. That function keeps the duration at the top
/// of the stack, unlike a program's own sleeps.
pub(super) fn is_monitor(call: &Call) -> bool {
    call.is(Sysno::nanosleep)
        && call.position().is_first_go_variable(call.argument(0))
        && call.argument(1) == 0
}
