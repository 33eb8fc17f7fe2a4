//! Queries about the machine's CPUs and memory, and calls that would change the real machine.

use std::mem::offset_of;

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::Error;
use crate::linux::models::machine::statistics::{FREE_MEMORY_KIB, MEMORY_KIB, RESIDENT_KIB};
use crate::linux::state::go_event_loop;
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::spinning::count_clock_read;
use crate::linux::state::tree::Tree;
use crate::outcome::Notice;

/// Records a call that would change the real machine, and returns an ordinary user's error.
pub(super) fn refuse(tree: &mut Tree, call: &str) -> Error {
    tree.notice(Notice::RefusedCall { name: format!("`{call}`") });
    Errno::EPERM.into()
}

pub(super) fn lack(_: &mut Tree, _: &mut Request) -> Outcome {
    Err(Errno::ENOSYS.into())
}

/// Always answers CPU 0 and memory node 0. .NET calls this in a loop, to measure how long it takes.
pub(super) fn getcpu(tree: &mut Tree, request: &mut Request) -> Outcome {
    if let Some(pause) = count_clock_read(tree, request) {
        return Ok(pause);
    }
    for address in [request.argument(0), request.argument(1)].into_iter().filter(|&it| it != 0) {
        request.memory.write_i32(address, 0)?;
    }
    Ok(Action::Return(0))
}

/// Reports that the thread may run on all of the program's configured CPUs.
pub(super) fn get_affinity(tree: &mut Tree, request: &mut Request) -> Outcome {
    go_event_loop::detect(tree, request);
    let (size, count) = (request.argument(1) as u32 as usize, tree.program.cpu_count);
    let mut mask = vec![0_u8; count.div_ceil(64) * 8];
    if size < mask.len() || size % 8 != 0 {
        return Err(Errno::EINVAL.into());
    }
    (0..count).for_each(|cpu| mask[cpu / 8] |= 1 << (cpu % 8));
    request.memory.write(request.argument(2), &mask).map(|()| Action::Return(mask.len() as i64))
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
