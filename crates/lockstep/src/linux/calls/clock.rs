//! Calls that read or set a clock, or sleep.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc;

use super::machine::{refuse, unsupported};
use crate::linux::kernel::Result;
use crate::linux::kernel::call::Call;
use crate::linux::loader::filter::Condition;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::spinning::count_clock_read;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Ending, Event, Wait};
use crate::linux::state::{go_event_loop, go_monitor};

/// The length of a tick of `times`, matching `sysconf(_SC_CLK_TCK)` on every Linux.
const NS_PER_TICK: u64 = 10_000_000;
/// A negative clock has the complement of a thread's or process's id above this many bits.
const CLOCK_KIND_BITS: u32 = 3;
pub(super) const CLOCK_OF_TASK: [Condition; 1] = [Condition::masked(0, 1 << 31, 1 << 31)];

/// Answers a clock read, unless the thread must pause first.
fn read(tree: &mut Tree, request: &Request, answer: impl FnOnce(&Tree) -> Result<u64>) -> Outcome {
    match count_clock_read(tree, request) {
        Some(pause) => Ok(pause),
        None => Ok(Action::Return(answer(tree)? as i64)),
    }
}

pub(super) fn clock_gettime(tree: &mut Tree, request: &mut Request) -> Outcome {
    read(tree, request, |tree| {
        let ns = tree.read_clock(request.int(0))?;
        request.memory.write_timespec(request.argument(1), ns).map(|()| 0)
    })
}

/// `clock_getres` for the clock of a thread or process. The C library finds out this way whether
/// that exists.
pub(super) fn cpu_clock_resolution(tree: &mut Tree, request: &mut Request) -> Outcome {
    /// The kind of clock that has a descriptor in place of the id.
    const OF_DEVICE: i32 = 3;
    let (id, kind) = (!(request.int(0) >> CLOCK_KIND_BITS), request.int(0) & 7);
    if kind != OF_DEVICE {
        request.replace_argument(0, (!tree.tasks.tid_of(id) << CLOCK_KIND_BITS | kind) as u64);
    }
    Ok(Action::Execute)
}

pub(super) fn gettimeofday(tree: &mut Tree, request: &mut Request) -> Outcome {
    read(tree, request, |tree| {
        let [time, zone] = [request.argument(0), request.argument(1)];
        if time != 0 {
            request.memory.write_timeval(time, tree.clock.unix_time_ns())?;
        }
        if zone != 0 {
            request.memory.write_words(zone, [0])?;
        }
        Ok(0)
    })
}

pub(super) fn time(tree: &mut Tree, request: &mut Request) -> Outcome {
    read(tree, request, |tree| {
        let seconds = tree.clock.unix_time_ns() / 1_000_000_000;
        if request.argument(0) != 0 {
            request.memory.write_words(request.argument(0), [seconds])?;
        }
        Ok(seconds)
    })
}

pub(super) fn times(tree: &mut Tree, request: &mut Request) -> Outcome {
    read(tree, request, |tree| {
        if request.argument(0) != 0 {
            let own_ticks = tree.clock.now_ns / NS_PER_TICK;
            request.memory.write_words(request.argument(0), [own_ticks, 0, 0, 0])?;
        }
        Ok(tree.clock.monotonic_ns() / NS_PER_TICK)
    })
}

pub(super) fn clock_settime(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.int(0) != libc::CLOCK_REALTIME {
        return Err(Errno::EINVAL.into());
    }
    set_time_of_day(tree, request.memory.timespec(request.argument(1))?)
}

pub(super) fn settimeofday(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.argument(1) != 0 && request.memory.u64(request.argument(1))? != 0 {
        return Err(unsupported(tree, "`settimeofday` (to set a time zone)", Errno::EPERM));
    }
    match request.argument(0) {
        0 => Ok(Action::Return(0)),
        address => set_time_of_day(tree, request.memory.timeval(address)?),
    }
}

/// Sets the program's own clock. Any user may, so that the run does not depend on the user.
fn set_time_of_day(tree: &mut Tree, ns: u64) -> Outcome {
    let ns = i64::try_from(ns).map_err(|_| Errno::EINVAL)?;
    tree.jump(|clock| {
        let forward_ns = ns.wrapping_sub(clock.unix_time_ns() as i64);
        clock.own_offset_ns = clock.own_offset_ns.saturating_add(forward_ns);
    });
    Ok(Action::Return(0))
}

/// Reports a clock that is synchronized, and refuses to adjust it.
pub(super) fn adjtimex(tree: &mut Tree, request: &Request, argument: usize) -> Outcome {
    let (memory, address) = (request.memory, request.argument(argument));
    if !matches!(memory.u32(address)?, 0 | libc::ADJ_OFFSET_SS_READ) {
        return Err(refuse(tree, request.name()));
    }
    memory.write(address, &[0; size_of::<libc::timex>()])?;
    let field = |offset: usize| address + offset as u64;
    memory.write_timeval(field(offset_of!(libc::timex, time)), tree.clock.unix_time_ns())?;
    memory.write_words(field(offset_of!(libc::timex, tick)), [NS_PER_TICK / 1000])?;
    Ok(Action::Return(libc::TIME_OK.into()))
}

pub(super) fn clock_adjtime(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.int(0) != libc::CLOCK_REALTIME {
        tree.clock.read(request.int(0))?;
        return Err(Errno::EOPNOTSUPP.into());
    }
    adjtimex(tree, request, 1)
}

pub(super) fn nanosleep(tree: &mut Tree, request: &mut Request) -> Outcome {
    let length_ns = request.memory.timespec(request.argument(0))?;
    let in_event_loop = go_event_loop::monitor_sleep_ns(tree, request, length_ns);
    let tick = go_monitor::tick(tree, request, length_ns).filter(|_| in_event_loop.is_none());
    tree.tasks.thread_mut(request.id).tick = tick;
    let of_tick = tick.map(|tick| tick.end_ns() - tick.began_ns);
    let deadline = tree.clock.after(in_event_loop.or(of_tick).unwrap_or(length_ns));
    let wait = Wait::for_event(Event::Sleep).until(Some(tree.until(request.id, deadline)), 0);
    Ok(wait.writing_back(|call, ending| write_remaining(call, 1, ending)).into())
}

pub(super) fn clock_nanosleep(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (clock, flags) = (request.int(0), request.int(1));
    tree.clock.check_for_timer(clock)?;
    let deadline =
        tree.clock.deadline(clock, flags, request.memory.timespec(request.argument(2))?)?;
    tree.tasks.thread_mut(request.id).tick = None;
    let wait = Wait::for_event(Event::Sleep).until(Some(tree.until(request.id, deadline)), 0);
    if flags & libc::TIMER_ABSTIME != 0 {
        return Ok(wait.into());
    }
    Ok(wait.writing_back(|call, ending| write_remaining(call, 3, ending)).into())
}

fn write_remaining(call: &Call, argument: usize, ending: Ending) -> Result<()> {
    match (call.argument(argument), ending) {
        (0, _) | (_, Ending::Timeout) => Ok(()),
        (address, Ending::Interruption { remaining_ns }) => {
            call.memory.write_timespec(address, remaining_ns)
        }
    }
}

pub(super) fn sched_yield(tree: &mut Tree, request: &mut Request) -> Outcome {
    Ok(count_clock_read(tree, request).unwrap_or(Action::Yield))
}
