//! Queries about the machine's CPUs and memory, and calls that would change the real machine.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::{Error, Result};
use crate::linux::models::machine::statistics::{FREE_MEMORY_KIB, MEMORY_KIB, RESIDENT_KIB};
use crate::linux::state::go_event_loop;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_clock_read;
use crate::linux::state::thread::Thread;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// Records a call that would change the real machine, and returns an ordinary user's error.
pub(super) fn refuse(tree: &mut Tree, call: &str) -> Error {
    tree.notice(Notice::RefusedCall { name: format!("`{call}`") });
    Errno::EPERM.into()
}

/// Records a call that virtual time can't support, and returns its error.
pub(super) fn unsupported(tree: &mut Tree, call: &str, error: Errno) -> Error {
    let how = format!("it called {call}, which virtual time does not support");
    tree.notice(Notice::Differs { how });
    error.into()
}

/// Answers the thread's first CPU, and memory node 0. .NET calls this in a loop, to measure how
/// long it takes.
pub(super) fn getcpu(tree: &mut Tree, request: &mut Request) -> Outcome {
    if let Some(pause) = count_clock_read(tree, request) {
        return Ok(pause);
    }
    let cpu = tree.tasks.thread(request.id).affinity.as_ref().map_or(0, |cpus| cpus[0]);
    for (address, value) in [(request.argument(0), cpu), (request.argument(1), 0)] {
        if address != 0 {
            request.memory.write_i32(address, value as i32)?;
        }
    }
    Ok(Action::Return(0))
}

pub(super) fn get_affinity(tree: &mut Tree, request: &mut Request) -> Outcome {
    go_event_loop::detect(tree, request);
    let (size, count) = (request.argument(1) as u32 as usize, tree.program.cpu_count);
    let mut mask = vec![0_u8; count.div_ceil(64) * 8];
    if size < mask.len() || size % 8 != 0 {
        return Err(Errno::EINVAL.into());
    }
    let cpus = named_thread(tree, request)?.and_then(|thread| thread.affinity.clone());
    for cpu in cpus.unwrap_or_else(|| (0..count).collect()) {
        mask[cpu / 8] |= 1 << (cpu % 8);
    }
    request.memory.write(request.argument(2), &mask).map(|()| Action::Return(mask.len() as i64))
}

/// Only stores the CPUs. All threads keep running on the supervisor's.
pub(super) fn set_affinity(tree: &mut Tree, request: &mut Request) -> Outcome {
    let (size, count) = (request.argument(1) as u32 as usize, tree.program.cpu_count);
    let mask = request.memory.vec(request.argument(2), size.min(count.div_ceil(8)))?;
    let is_set = |cpu: &usize| mask.get(cpu / 8).is_some_and(|byte| byte >> (cpu % 8) & 1 == 1);
    let cpus: Vec<_> = (0..count).filter(is_set).collect();
    let thread = named_thread(tree, request)?;
    if cpus.is_empty() {
        return Err(Errno::EINVAL.into());
    }
    if let Some(thread) = thread {
        thread.affinity = Some(cpus);
    }
    Ok(Action::Return(0))
}

/// The thread in the first argument. `None` if it exists, but does not run in the program.
fn named_thread<'a>(tree: &'a mut Tree, request: &Request) -> Result<Option<&'a mut Thread>> {
    let id = if request.int(0) == 0 { request.id } else { request.int(0) };
    if !tree.tasks.exists(id) {
        return Err(Errno::ESRCH.into());
    }
    let running = tree.tasks.running_id(tree.tasks.tid_of(id));
    Ok(running.map(|id| tree.tasks.thread_mut(id)))
}

/// Overwrites the kernel's statistics, which differ from run to run. Without a private machine, the
/// memory statistics are kept.
pub(super) fn fix_usage(tree: &mut Tree, request: &mut Request, _: &Finish) -> Outcome {
    let (memory, usage) = (request.memory, request.argument(1));
    if request.result() == 0 {
        memory.write_timeval(usage, tree.clock.now_ns)?;
        memory.write_timeval(usage + offset_of!(libc::rusage, ru_stime) as u64, 0)?;
        memory.write_words(usage + offset_of!(libc::rusage, ru_minflt) as u64, [0; 10])?;
        if tree.machine.is_some() {
            let sizes = usage + offset_of!(libc::rusage, ru_maxrss) as u64;
            memory.write_words(sizes, [RESIDENT_KIB, 0, 0, 0])?;
        }
    }
    request.as_executed()
}

pub(super) fn sysinfo(tree: &mut Tree, request: &mut Request) -> Outcome {
    let uptime_s = tree.clock.monotonic_ns() / 1_000_000_000;
    // After the uptime: three load averages, six sizes, the number of processes, two more sizes,
    // and the unit of the sizes.
    let words =
        [uptime_s, 0, 0, 0, MEMORY_KIB << 10, FREE_MEMORY_KIB << 10, 0, 0, 0, 0, 1, 0, 0, 1];
    request.memory.write_words(request.argument(0), words).map(|()| Action::Return(0))
}
