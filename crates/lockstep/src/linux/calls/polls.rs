//! Waiting until a file is ready: `poll`, `select` and `epoll`.

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::fstat;

use super::timers::is_timer;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::poll::READABLE;
use crate::linux::kernel::{Result, optional};
use crate::linux::state::go_event_loop;
use crate::linux::state::readiness::is_any_ready;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::{count_clock_read, empty_polls_left};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Awaited, Ending, Event, SignalMask, Wait};
use crate::outcome::Notice;

/// The kernel's default limit on descriptors. It rejects a call with more.
const MAX_POLLED: u64 = 1 << 20;
/// The maximum number of descriptors of one wait that the supervisor keeps copies of.
const MAX_KEPT: usize = 4;
const POLL_ENTRY_BYTES: usize = 8;

pub(super) fn poll(tree: &mut Tree, request: &mut Request) -> Outcome {
    wait_for_entries(tree, request, timeout_from_ms(request.int(2)), None)
}

pub(super) fn ppoll(tree: &mut Tree, request: &mut Request) -> Outcome {
    let timeout_ns = request.memory.optional_timespec(request.argument(2))?;
    if request.argument(3) != 0 && request.argument(4) != size_of::<u64>() as u64 {
        return Err(Errno::EINVAL.into());
    }
    let mask = SignalMask::at(request, request.argument(3))?;
    let action = wait_for_entries(tree, request, timeout_ns, mask)?;
    Ok(with_time_left(tree, request, action, timeout_ns))
}

fn wait_for_entries(
    tree: &mut Tree,
    request: &Request,
    timeout_ns: Option<u64>,
    mask: Option<SignalMask>,
) -> Outcome {
    let count = u64::from(request.argument(1) as u32);
    if request.is_ready || count > MAX_POLLED {
        return Ok(Action::Execute);
    }
    // struct pollfd: the descriptor, the wanted events, and those that occurred.
    let entries = request.memory.word_list(request.argument(0), count as usize)?;
    let files = entries.into_iter().filter(|&entry| entry as i32 >= 0).map(|entry| {
        Awaited::Descriptor(entry as i32, (entry >> 32) as i16 | libc::POLLHUP | libc::POLLERR)
    });
    wait_for_files(tree, request, files.collect(), timeout_ns, |wait| {
        wait.masked(mask).writing_back(|call, ending| {
            let length = call.argument(1) as u32 as usize * POLL_ENTRY_BYTES;
            let mut entries = call.memory.vec(call.argument(0), length)?;
            entries.chunks_exact_mut(POLL_ENTRY_BYTES).for_each(|entry| entry[6..].fill(0));
            call.memory.write(call.argument(0), &entries)?;
            if call.is(Sysno::ppoll) { write_timeout(call, remaining_ns(ending)) } else { Ok(()) }
        })
    })
}

pub(super) fn select(tree: &mut Tree, request: &mut Request) -> Outcome {
    let address = request.argument(4);
    let time = (address != 0).then(|| request.memory.words::<2>(address)).transpose()?;
    if time.is_some_and(|time| time.iter().any(|&part| (part as i64) < 0)) {
        return Err(Errno::EINVAL.into());
    }
    // Unlike other calls, it accepts more than a second of microseconds.
    let to_ns =
        |[s, us]: [u64; 2]| s.saturating_mul(1_000_000).saturating_add(us).saturating_mul(1000);
    wait_for_sets(tree, request, time.map(to_ns), None)
}

pub(super) fn pselect(tree: &mut Tree, request: &mut Request) -> Outcome {
    let timeout_ns = request.memory.optional_timespec(request.argument(4))?;
    let mask = match request.argument(5) {
        0 => None,
        // A pointer to the mask, and its size.
        address => SignalMask::at(request, request.memory.u64(address)?)?,
    };
    wait_for_sets(tree, request, timeout_ns, mask)
}

fn wait_for_sets(
    tree: &mut Tree,
    request: &Request,
    timeout_ns: Option<u64>,
    mask: Option<SignalMask>,
) -> Outcome {
    let count = u64::try_from(request.int(0)).map_err(|_| Errno::EINVAL)?.min(MAX_POLLED);
    let mut files = Vec::new();
    for (set, events) in (1..).zip([READABLE, libc::POLLOUT | libc::POLLERR, libc::POLLPRI]) {
        if request.argument(set) != 0 {
            let words =
                request.memory.word_list(request.argument(set), count.div_ceil(64) as usize)?;
            let members = (0..count).filter(|it| words[*it as usize / 64] >> (it % 64) & 1 == 1);
            files.extend(members.map(|descriptor| Awaited::Descriptor(descriptor as i32, events)));
        }
    }
    let action = wait_for_files(tree, request, files, timeout_ns, |wait| {
        wait.masked(mask).writing_back(|call, ending| {
            let empty = vec![0; (call.int(0) as u64).min(MAX_POLLED).div_ceil(64) as usize * 8];
            let sets = (1..=3).map(|set| call.argument(set));
            let mut cleared = sets.filter(|&set| set != 0 && ending == Ending::Timeout);
            cleared.try_for_each(|set| call.memory.write(set, &empty))?;
            write_timeout(call, remaining_ns(ending))
        })
    })?;
    Ok(with_time_left(tree, request, action, timeout_ns))
}

/// The kernel would leave the real remaining time in the timeout of a call that it executes.
fn with_time_left(
    tree: &Tree,
    request: &Request,
    action: Action,
    timeout_ns: Option<u64>,
) -> Action {
    let after_wait = request.deadline.map(|it| it.ns.saturating_sub(tree.clock.now_ns));
    match (action, timeout_ns) {
        (Action::Execute, Some(ns @ 1..)) => Action::finish_with(after_wait.unwrap_or(ns)),
        (action, _) => action,
    }
}

pub(super) fn write_time_left(_: &mut Tree, request: &mut Request, left: &Finish) -> Outcome {
    write_timeout(request, left.number)?;
    request.as_executed()
}

fn remaining_ns(ending: Ending) -> u64 {
    if let Ending::Interruption { remaining_ns } = ending { remaining_ns } else { 0 }
}

/// As in the kernel, a timeout in read-only memory stays unchanged.
fn write_timeout(call: &Call, ns: u64) -> Result<()> {
    let address = call.argument(if call.is(Sysno::ppoll) { 2 } else { 4 });
    let written = if call.is(Sysno::ppoll) || call.is(Sysno::pselect6) {
        call.memory.write_timespec(address, ns)
    } else {
        call.memory.write_timeval(address, ns)
    };
    optional(written).map(drop)
}

pub(super) fn epoll_wait(tree: &mut Tree, request: &Request, mask_address: u64) -> Outcome {
    let timeout_ns = timeout_from_ms(request.int(3));
    let timeout_ns = timeout_ns.map(|ns| go_event_loop::epoll_timeout_ns(tree, request, ns));
    wait_for_epoll(tree, request, timeout_ns, mask_address)
}

pub(super) fn epoll_pwait2(tree: &mut Tree, request: &mut Request) -> Outcome {
    let timeout_ns = request.memory.optional_timespec(request.argument(3))?;
    wait_for_epoll(tree, request, timeout_ns, request.argument(4))
}

fn wait_for_epoll(
    tree: &mut Tree,
    request: &Request,
    timeout_ns: Option<u64>,
    mask: u64,
) -> Outcome {
    if request.is_ready || request.int(2) <= 0 {
        return Ok(Action::Execute);
    }
    let (mask, epoll) = (SignalMask::at(request, mask)?, tree.tasks.copy(request, request.int(0))?);
    let checked = &mut tree.tasks.thread_mut(request.id).epoll;
    if *checked != Some(request.int(0))
        && matches!(fstat(&epoll)?.st_mode & libc::S_IFMT, libc::S_IFIFO | libc::S_IFSOCK)
    {
        return Err(Errno::EINVAL.into());
    }
    *checked = Some(request.int(0));
    let files = vec![Awaited::Copy(epoll, READABLE)];
    wait_for_files(tree, request, files, timeout_ns, |wait| wait.masked(mask))
}

pub(super) fn watch_input(tree: &mut Tree, request: &mut Request) -> Outcome {
    go_event_loop::register_input(tree, request);
    Ok(Action::Execute)
}

/// Lets the kernel execute the call if it would return immediately, and waits otherwise.
fn wait_for_files(
    tree: &mut Tree,
    request: &Request,
    files: Vec<Awaited>,
    mut timeout_ns: Option<u64>,
    adjust: impl FnOnce(Wait) -> Wait,
) -> Outcome {
    if request.is_ready {
        return Ok(Action::Execute);
    }
    report_writable_timer(tree, request, &files);
    let files = with_copies(tree, request, files);
    if is_any_ready(tree, request, &files) {
        return Ok(Action::Execute);
    }
    if timeout_ns == Some(0) {
        if empty_polls_left(tree, request.id) > 0 {
            tree.tasks.thread_mut(request.id).spin.empty_polls += 1;
            // An empty `poll` or `select` looks for signals, but `epoll_wait` does not.
            let is_epoll = request.name().starts_with("epoll");
            let action = if is_epoll { Action::Execute } else { Action::ExecuteUndisturbed };
            return Ok(count_clock_read(tree, request).unwrap_or(action));
        }
        timeout_ns = Some(tree.overtime_ns(request.id));
    }
    let wait = Wait::for_event(Event::Files(files));
    Ok(adjust(wait.until(timeout_ns.map(|ns| tree.clock.after(ns)), 0)).into())
}

/// A timer descriptor is really an eventfd, which is writable.
fn report_writable_timer(tree: &mut Tree, request: &Request, files: &[Awaited]) {
    let is_wrong = |file: &Awaited| {
        matches!(*file, Awaited::Descriptor(descriptor, events)
            if events & libc::POLLOUT != 0 && is_timer(tree, request, descriptor))
    };
    if files.iter().any(is_wrong) {
        let how = "it polled a timer descriptor for writing; virtual time reports it as writable, \
                   but Linux never does";
        tree.notice(Notice::WrongResult { how: how.to_owned() });
    }
}

/// Replaces a few descriptors with copies, if no other thread can close them during the wait.
/// Each check of the wait would otherwise cost new copies.
fn with_copies(tree: &Tree, request: &Request, files: Vec<Awaited>) -> Vec<Awaited> {
    let process = tree.tasks.thread(request.id).process;
    let is_alone =
        || tree.tasks.threads.values().filter(|it| it.process == process).nth(1).is_none();
    let has_descriptor = files.iter().any(|file| matches!(file, Awaited::Descriptor(..)));
    if !has_descriptor || files.len() > MAX_KEPT || !is_alone() {
        return files;
    }
    let copy = |file| match file {
        Awaited::Descriptor(descriptor, events) => {
            tree.tasks.copy(request, descriptor).map_or(file, |it| Awaited::Copy(it, events))
        }
        file => file,
    };
    files.into_iter().map(copy).collect()
}

/// Converts a timeout in milliseconds. A negative one is infinite, and becomes `None`.
fn timeout_from_ms(ms: i32) -> Option<u64> {
    u64::try_from(ms).ok().map(|ms| ms * 1_000_000)
}
