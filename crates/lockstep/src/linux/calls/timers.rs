//! Calls that create, set and read timers.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::fstat;

use super::machine::unsupported;
use crate::linux::kernel::Result;
use crate::linux::kernel::arch::Sysno;
use crate::linux::models::timers::{Key, Notification, Setting, Timer};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;

const NS_PER_S: u64 = 1_000_000_000;

fn alarm_timer<'a>(tree: &'a mut Tree, request: &Request) -> &'a mut Timer {
    let key = Key::Alarm { process: tree.tasks.thread(request.id).process };
    let signal = Notification { signal: libc::SIGALRM, thread: None, value: 0 };
    tree.timers.add(key, libc::CLOCK_MONOTONIC, Some(signal))
}

/// Sets the alarm, and returns its previous setting.
fn set_alarm(tree: &mut Tree, request: &Request, new: Setting) -> Setting {
    let (now_ns, next) = (tree.clock.now_ns, tree.clock.after(new.value_ns));
    let (timer, is_armed) = (alarm_timer(tree, request), new.value_ns > 0);
    let old = timer.setting(now_ns);
    timer.set(is_armed.then_some(next), if is_armed { new.interval_ns } else { 0 }, None);
    old
}

pub(super) fn alarm(tree: &mut Tree, request: &mut Request) -> Outcome {
    let value_ns = u64::from(request.argument(0) as u32) * NS_PER_S;
    let old_ns = set_alarm(tree, request, Setting { value_ns, interval_ns: 0 }).value_ns;
    // Linux rounds to the nearest second, but not down to 0.
    let seconds = (old_ns.saturating_add(NS_PER_S / 2) / NS_PER_S).max((old_ns > 0).into());
    Ok(Action::Return(seconds as i64))
}

/// Whether a call is about the alarm. The other interval timers measure CPU time, and never fire.
fn is_alarm(request: &Request) -> Result<bool> {
    match request.int(0) {
        libc::ITIMER_REAL => Ok(true),
        libc::ITIMER_VIRTUAL | libc::ITIMER_PROF => Ok(false),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn setitimer(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (memory, address) = (request.memory, request.argument(1));
    let new = match address {
        0 => Setting::default(),
        _ => Setting {
            interval_ns: memory.timeval(address)?,
            value_ns: memory.timeval(address + 16)?,
        },
    };
    let old = if is_alarm(request)? { set_alarm(tree, request, new) } else { Setting::default() };
    if request.argument(2) == 0 { Ok(Action::Return(0)) } else { write_itimerval(request, 2, old) }
}

pub(super) fn getitimer(tree: &mut Tree, request: &mut Request) -> Outcome {
    let now_ns = tree.clock.now_ns;
    let setting = is_alarm(request)?.then(|| alarm_timer(tree, request).setting(now_ns));
    write_itimerval(request, 1, setting.unwrap_or_default())
}

fn write_itimerval(request: &Request, argument: usize, setting: Setting) -> Outcome {
    let address = request.argument(argument);
    request.memory.write_timeval(address, setting.interval_ns)?;
    request.memory.write_timeval(address + 16, setting.value_ns.next_multiple_of(1000))?;
    Ok(Action::Return(0))
}

pub(super) fn timer_create(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (process, clock) = (tree.tasks.thread(request.id).process, request.int(0));
    tree.clock.check_for_timer(clock)?;
    let number = tree.timers.next_number(process);
    let notification = match request.argument(1) {
        0 => Some(Notification { signal: libc::SIGALRM, thread: None, value: number as u64 }),
        address => {
            // struct sigevent: the value, the signal, how to notify, and the target thread.
            let [value, signal_and_kind, target] = request.memory.words(address)?;
            let (signal, kind) = (signal_and_kind as i32, (signal_and_kind >> 32) as i32);
            let is_own =
                tree.tasks.threads.get(&(target as i32)).is_some_and(|it| it.process == process);
            match (kind, signal) {
                (libc::SIGEV_NONE, _) => None,
                (libc::SIGEV_SIGNAL | libc::SIGEV_THREAD, 1..=64) => {
                    Some(Notification { signal, thread: None, value })
                }
                (libc::SIGEV_THREAD_ID, 1..=64) if is_own => {
                    Some(Notification { signal, thread: Some(target as i32), value })
                }
                _ => return Err(Errno::EINVAL.into()),
            }
        }
    };
    request.memory.write_i32(request.argument(2), number)?;
    tree.timers.add(Key::Posix { process, number }, clock, notification);
    Ok(Action::Return(0))
}

fn posix_key(tree: &Tree, request: &Request) -> Key {
    Key::Posix { process: tree.tasks.thread(request.id).process, number: request.int(0) }
}

pub(super) fn timer_settime(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.argument(2) == 0 {
        return Err(Errno::EINVAL.into());
    }
    set(tree, request, posix_key(tree, request), None)
}

pub(super) fn timer_gettime(tree: &mut Tree, request: &mut Request) -> Outcome {
    get(tree, request, posix_key(tree, request))
}

pub(super) fn timer_getoverrun(tree: &mut Tree, request: &mut Request) -> Outcome {
    let key = posix_key(tree, request);
    Ok(Action::Return(tree.timers.get(key).ok_or(Errno::EINVAL)?.overrun as i64))
}

pub(super) fn timer_delete(tree: &mut Tree, request: &mut Request) -> Outcome {
    let key = posix_key(tree, request);
    tree.timers.get(key).ok_or(Errno::EINVAL)?;
    tree.timers.remove(|other| other == key);
    Ok(Action::Return(0))
}

/// Makes the kernel create an eventfd instead, which has the same flags.
pub(super) fn timerfd_create(tree: &mut Tree, request: &mut Request) -> Outcome {
    use libc::{CLOCK_BOOTTIME, CLOCK_MONOTONIC, CLOCK_REALTIME};
    if matches!(request.int(0), libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM) {
        return Err(unsupported(tree, "`timerfd_create` (for an alarm clock)", Errno::EPERM));
    }
    if !matches!(request.int(0), CLOCK_REALTIME | CLOCK_MONOTONIC | CLOCK_BOOTTIME)
        || request.has_flag(1, !(libc::TFD_NONBLOCK | libc::TFD_CLOEXEC))
    {
        return Err(Errno::EINVAL.into());
    }
    request.replace(Sysno::eventfd2, &[0]);
    Ok(Action::finish())
}

pub(super) fn created_timerfd(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    if let Some(key) = claim_key(tree, request)? {
        tree.timers.add(key, request.int(0), None);
    }
    request.as_executed()
}

pub(super) fn eventfd(tree: &mut Tree, _: &mut Request) -> Outcome {
    Ok(if tree.timers.has_files() { Action::finish() } else { Action::Execute })
}

pub(super) fn created_eventfd(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    claim_key(tree, request)?;
    request.as_executed()
}

/// The key of a new eventfd. A timer that has the same key must have been closed.
fn claim_key(tree: &mut Tree, request: &Request) -> Result<Option<Key>> {
    let Ok(descriptor @ 0..) = i32::try_from(request.result()) else { return Ok(None) };
    let key = Key::of_file(&tree.tasks.copy(request, descriptor)?);
    tree.timers.remove(|other| Some(other) == key);
    Ok(key)
}

/// Whether a descriptor is a timer.
pub(super) fn is_timer(tree: &mut Tree, request: &Request, descriptor: i32) -> bool {
    tree.timers.has_files()
        && tree.tasks.copy(request, descriptor).is_ok_and(|file| {
            // Describing a file is slow, and only one without a type can be an eventfd.
            fstat(&file).is_ok_and(|status| status.st_mode & libc::S_IFMT == 0)
                && Key::of_file(&file).is_some_and(|key| tree.timers.get(key).is_some())
        })
}

pub(super) fn timerfd_settime(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.has_flag(1, !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET)) {
        return Err(Errno::EINVAL.into());
    }
    let file = tree.tasks.copy(request, request.int(0))?;
    set(tree, request, Key::of_file(&file).ok_or(Errno::EINVAL)?, Some(file))
}

pub(super) fn timerfd_gettime(tree: &mut Tree, request: &mut Request) -> Outcome {
    let key = Key::of_file(&tree.tasks.copy(request, request.int(0))?);
    get(tree, request, key.ok_or(Errno::EINVAL)?)
}

/// The arguments after the timer are the flags, the new setting and the old one.
fn set(tree: &mut Tree, request: &Request, key: Key, file: Option<OwnedFd>) -> Outcome {
    let (memory, address, now_ns) = (request.memory, request.argument(2), tree.clock.now_ns);
    let (interval_ns, value_ns) = (memory.timespec(address)?, memory.timespec(address + 16)?);
    let clock = tree.timers.get(key).ok_or(Errno::EINVAL)?.clock;
    let deadline = tree.clock.deadline(clock, request.int(1), value_ns)?;
    let next = (value_ns > 0).then(|| {
        // A periodic timer counts its expirations from the time in the past.
        if interval_ns > 0 { deadline } else { tree.until(request.id, deadline) }
    });
    let is_absolute = request.has_flag(1, libc::TIMER_ABSTIME);
    let at_start_ns = tree.clock.read(clock)?.saturating_sub(now_ns);
    let timer = tree.timers.get(key).ok_or(Errno::EINVAL)?;
    let old = timer.setting(now_ns);
    let keeps_interval = next.is_some() || file.is_some();
    timer.is_canceled_by_jump = file.is_some()
        && clock == libc::CLOCK_REALTIME
        && is_absolute
        && request.has_flag(1, libc::TFD_TIMER_CANCEL_ON_SET);
    timer.set(next, if keeps_interval { interval_ns } else { 0 }, file);
    if is_absolute && interval_ns > 0 {
        timer.backdate(at_start_ns.saturating_sub(value_ns));
    }
    if request.argument(3) == 0 { Ok(Action::Return(0)) } else { write_itimerspec(request, 3, old) }
}

fn get(tree: &mut Tree, request: &Request, key: Key) -> Outcome {
    let now_ns = tree.clock.now_ns;
    write_itimerspec(request, 1, tree.timers.get(key).ok_or(Errno::EINVAL)?.setting(now_ns))
}

fn write_itimerspec(request: &Request, argument: usize, setting: Setting) -> Outcome {
    request.memory.write_timespec(request.argument(argument), setting.interval_ns)?;
    request.memory.write_timespec(request.argument(argument) + 16, setting.value_ns)?;
    Ok(Action::Return(0))
}
