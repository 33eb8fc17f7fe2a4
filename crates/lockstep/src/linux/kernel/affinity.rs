//! The CPUs that the supervising threads may use.

use std::cell::RefCell;
use std::io;
use std::rc::{Rc, Weak};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

use crate::program::Program;

/// The id that refers to the calling thread.
const THIS_THREAD: Pid = Pid::from_raw(0);

/// Binds the calling thread to one CPU.
pub(crate) fn bind_this_thread(cpu: usize) -> io::Result<()> {
    bind(THIS_THREAD.as_raw(), cpu)
}

pub(crate) fn bind(thread: super::Tid, cpu: usize) -> io::Result<()> {
    let mut set = CpuSet::new();
    set.set(cpu)?;
    Ok(sched_setaffinity(Pid::from_raw(thread), &set)?)
}

/// Binds the calling thread to one of the CPUs that it may use. If the system does not list them,
/// or refuses, the thread stays unbound.
pub(crate) fn bind_worker_thread(number: usize) {
    let Ok(allowed) = sched_getaffinity(THIS_THREAD) else { return };
    let cpus: Vec<usize> =
        (0..CpuSet::count()).filter(|cpu| allowed.is_set(*cpu).unwrap_or(false)).collect();
    if let Some(cpu) = cpus.get(number % cpus.len().max(1)) {
        let _unbound_is_slower = bind_this_thread(*cpu);
    }
}

/// The CPU that a supervising thread shares with its programs. Dropping it restores the thread's
/// original affinity.
#[derive(Debug)]
pub(crate) struct SharedCpu {
    pub(crate) number: usize,
    allowed_before: CpuSet,
}

impl SharedCpu {
    /// The CPU that this thread's programs already share, or else the thread's current one. `None`
    /// if the program shares none, or the system refuses.
    pub(crate) fn of(program: &Program) -> Option<Rc<SharedCpu>> {
        program.shares_cpu.then(SharedCpu::of_this_thread)?
    }

    fn of_this_thread() -> Option<Rc<SharedCpu>> {
        thread_local! {
            static SHARED: RefCell<Weak<SharedCpu>> = const { RefCell::new(Weak::new()) };
        }
        SHARED.with_borrow_mut(|shared| {
            shared.upgrade().or_else(|| {
                let allowed_before = sched_getaffinity(THIS_THREAD).ok()?;
                let number = sched_getcpu().ok()?;
                bind_this_thread(number).ok()?;
                let new = Rc::new(SharedCpu { number, allowed_before });
                *shared = Rc::downgrade(&new);
                Some(new)
            })
        })
    }
}

impl Drop for SharedCpu {
    fn drop(&mut self) {
        let _unchanged_is_slower = sched_setaffinity(THIS_THREAD, &self.allowed_before);
    }
}
