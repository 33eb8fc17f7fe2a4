//! Calls that create, name or wait for threads and processes.

use nix::errno::Errno;
use nix::libc;

use super::machine::refuse;
use crate::linux::kernel::poll::is_non_blocking;
use crate::linux::kernel::ptrace::SignalInfo;
use crate::linux::kernel::{Id, Result, optional, procfs};
use crate::linux::loader::filter::Condition;
use crate::linux::state::jobs::{self, Children};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::signals::as_seen;
use crate::linux::state::spinning::count_query;
use crate::linux::state::tasks::PARENT_ID;
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};

/// The flag that would hide a new thread from the supervisor.
const UNTRACED: u64 = libc::CLONE_UNTRACED as u64;
/// The size of the kernel's `struct rusage`. That of musl is larger.
const USAGE_BYTES: usize = 144;
/// The status of `wait4` for a child that has continued.
const CONTINUED: i32 = 0xffff;
pub(super) const DUMPABLE_REQUESTS: [Condition; 2] =
    [Condition::equal(0, libc::PR_SET_DUMPABLE), Condition::equal(0, libc::PR_GET_DUMPABLE)];

pub(super) fn clone(_: &mut Tree, request: &mut Request) -> Outcome {
    let flags = request.argument(0);
    request.replace_argument(0, flags & !UNTRACED);
    Ok(Action::finish())
}

pub(super) fn clone3(_: &mut Tree, request: &mut Request) -> Outcome {
    let flags = request.memory.u64(request.argument(0))?;
    if flags & UNTRACED != 0 {
        request.memory.write_words(request.argument(0), [flags & !UNTRACED])?;
    }
    Ok(Action::finish())
}

pub(super) fn set_tid_address(tree: &mut Tree, request: &mut Request) -> Outcome {
    tree.tasks.thread_mut(request.id).clear_tid = request.argument(0);
    Ok(Action::finish())
}

/// A process that is not dumpable would deny the supervisor access, so the kernel never learns it.
pub(super) fn dumpable(tree: &mut Tree, request: &mut Request) -> Outcome {
    let is_dumpable = &mut tree.tasks.process_mut(request.id).is_dumpable;
    match (request.int(0), request.argument(1)) {
        (libc::PR_GET_DUMPABLE, _) => return Ok(Action::Return((*is_dumpable).into())),
        (_, value @ (0 | 1)) => *is_dumpable = value == 1,
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(Action::Return(0))
}

/// Gives the kernel its own ids in these arguments.
pub(super) fn translate(tree: &Tree, request: &mut Request, arguments: &[usize]) -> Outcome {
    for &index in arguments {
        let (id, tid) = (request.int(index), tree.tasks.tid_of(request.int(index)));
        if tid != id {
            request.replace_argument(index, tid as u64);
        }
    }
    Ok(Action::Execute)
}

pub(super) fn getpgid(tree: &mut Tree, request: &mut Request) -> Outcome {
    translate(tree, request, &[0]).map(|_| Action::finish())
}

pub(super) fn setpgid(tree: &mut Tree, request: &mut Request) -> Outcome {
    if request.int(1) > 0 {
        let group = tree.tasks.group_of(request.int(1));
        request.replace_argument(1, group as u64);
    }
    translate(tree, request, &[0])
}

/// The first argument says whether the second is a process, a group or a user, counting from
/// `first_kind`.
pub(super) fn priority(tree: &mut Tree, request: &mut Request, first_kind: i32) -> Outcome {
    match request.int(0).wrapping_sub(first_kind) {
        0 => return translate(tree, request, &[1]),
        1 => {
            let group = tree.tasks.group_of(request.int(1));
            request.replace_argument(1, group as u64);
        }
        2 if request.name().contains("set") => return Err(refuse(tree, request.name())),
        _ => {}
    }
    Ok(Action::Execute)
}

pub(super) fn return_id(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    Ok(Action::Return(tree.tasks.id_of(request.result())))
}

pub(super) fn getppid(tree: &mut Tree, request: &mut Request) -> Outcome {
    Ok(count_query(tree, request, &[]).unwrap_or(Action::finish()))
}

/// The supervisor adopts orphans, which see the id of `init` instead.
pub(super) fn return_parent(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let parent = tree.tasks.relative_of(request.id, request.result());
    let is_root = tree.tasks.thread(request.id).process == tree.tasks.root;
    Ok(Action::Return(if parent == PARENT_ID.into() && !is_root { 1 } else { parent }))
}

/// Makes the call with `WNOHANG`. Its result determines whether the thread must wait.
pub(super) fn wait4(tree: &mut Tree, request: &mut Request) -> Outcome {
    let child = tree.tasks.child_tid_of(request.int(0));
    request.replace_argument(0, child as u64);
    Ok(without_hanging(tree, request, 2).unwrap_or(Action::finish()))
}

pub(super) fn waited4(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let children = match tree.tasks.tid_of(request.int(0)) {
        -1 => Children::All,
        group @ ..=0 => Children::Group(-group),
        child => Children::One(child),
    };
    if request.result() == 0
        && let Some(change) = jobs::take_change(tree, request.id, children, request.int(2))
    {
        let is_stop = change.code == libc::CLD_STOPPED;
        let status = if is_stop { libc::W_STOPCODE(change.value as i32) } else { CONTINUED };
        if request.argument(1) != 0 {
            request.memory.write_i32(request.argument(1), status)?;
        }
        return reaped(tree, request, 3).map(|()| Action::Return(change.source.into()));
    }
    if request.result() == 0 && !request.has_flag(2, libc::WNOHANG) {
        return Ok(Wait::for_event(Event::Child).restartable().into());
    }
    let child = tree.tasks.id_of(request.result());
    if child > 0 {
        if let Some(status) = tree.tasks.status_of(child as Id).filter(|_| request.argument(1) != 0)
        {
            request.memory.write_i32(request.argument(1), status)?;
        }
        reaped(tree, request, 3)?;
    }
    Ok(Action::Return(child))
}

pub(super) fn waitid(tree: &mut Tree, request: &mut Request) -> Outcome {
    let id = request.int(1);
    match request.int(0) as libc::idtype_t {
        libc::P_PID => request.replace_argument(1, tree.tasks.child_tid_of(id) as u64),
        libc::P_PGID => request.replace_argument(1, tree.tasks.group_of(id) as u64),
        _ => {}
    }
    // Only the information says whether a child was found.
    let info = match request.argument(2) {
        0 => request.borrow(&[0; size_of::<SignalInfo>()])?,
        address => address,
    };
    request.replace_argument(2, info);
    Ok(without_hanging(tree, request, 3).unwrap_or(Action::finish_with(info)))
}

pub(super) fn waited_id(tree: &mut Tree, request: &mut Request, info: &Finish) -> Outcome {
    if request.result() != 0 {
        return request.as_executed();
    }
    let found = SignalInfo::from_words(request.memory.words(info.number)?);
    if found.source != 0 {
        // The kernel leaves the times as they were.
        let mut seen = as_seen(tree, request.id, found);
        seen.times = found.times;
        request.memory.write_words(info.number, seen.to_words())?;
        reaped(tree, request, 4)?;
    } else if let Some(change) = stop_or_continuation(tree, request)? {
        request.memory.write_words(info.number, change.to_words())?;
        reaped(tree, request, 4)?;
    } else if !request.has_flag(3, libc::WNOHANG) {
        let is_descriptor = request.int(0) as libc::idtype_t == libc::P_PIDFD;
        if is_descriptor && is_non_blocking(&tree.tasks.copy(request, request.int(1))?) {
            return Err(Errno::EAGAIN.into());
        }
        return Ok(Wait::for_event(Event::Child).restartable().into());
    }
    request.as_executed()
}

/// The change of a living child that a `waitid` asks for, if there is one.
fn stop_or_continuation(tree: &mut Tree, request: &Request) -> Result<Option<SignalInfo>> {
    if !request.has_flag(3, libc::WSTOPPED | libc::WCONTINUED) {
        return Ok(None);
    }
    let children = match (request.int(0) as libc::idtype_t, request.int(1)) {
        (libc::P_PID, id) => Children::One(tree.tasks.tid_of(id)),
        (libc::P_PGID, id) => Children::Group(tree.tasks.group_of(id)),
        (libc::P_PIDFD, descriptor) => {
            let tid = procfs::process_of(&tree.tasks.copy(request, descriptor)?);
            Children::One(tid.ok_or(Errno::EBADF)?)
        }
        _ => Children::All,
    };
    Ok(jobs::take_change(tree, request.id, children, request.int(3)))
}

/// Adds `WNOHANG` to the flags. Returns a pause if the program keeps polling with that flag.
fn without_hanging(tree: &mut Tree, request: &mut Request, flags: usize) -> Option<Action> {
    let old = request.argument(flags);
    request.replace_argument(flags, old | libc::WNOHANG as u64);
    request.has_flag(flags, libc::WNOHANG).then(|| count_query(tree, request, &[]))?
}

/// Clears the child's resource usage, which differs from run to run.
fn reaped(tree: &mut Tree, request: &Request, usage: usize) -> Result<()> {
    tree.tasks.forget_reaped();
    optional(request.memory.write(request.argument(usage), &[0; USAGE_BYTES])).map(drop)
}
