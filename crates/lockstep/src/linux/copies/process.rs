//! Freezes one process, and makes a copy of it.

use std::collections::BTreeMap;
use std::fs;

use nix::libc;

use super::descriptors::Descriptors;
use super::memory::{SavedMemory, SharedMemory};
use super::open_files::{Collector, Reopened};
use super::threads::{self, SavedThread};
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::copying::{Refusal, Restorer, require};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::ptrace::{self, SignalInfo};
use crate::linux::kernel::{Id, Result, Tid, affinity, procfs, sys};
use crate::linux::loader::inbox::Inbox;
use crate::linux::state::tree::Tree;

const THREAD: i32 = libc::CLONE_VM
    | libc::CLONE_FS
    | libc::CLONE_FILES
    | libc::CLONE_SIGHAND
    | libc::CLONE_THREAD
    | libc::CLONE_SYSVSEM;

pub(super) struct FrozenProcess {
    fork: Fork,
    /// The first thread comes first.
    threads: Vec<SavedThread>,
    memory: SavedMemory,
    descriptors: Descriptors,
    /// The signals that any of its threads may take.
    signals: Vec<SignalInfo>,
    pub(super) death_signal: i32,
}

/// A child of the supervisor that never runs. It is killed when this is dropped.
struct Fork(Tid);

/// The threads and processes of a copy that no tree has yet. They are killed when this is dropped.
#[derive(Default)]
pub(super) struct Unfinished(Vec<Tid>);

pub(super) fn freeze_all(
    tree: &Tree,
    collector: &mut Collector<'_>,
) -> std::result::Result<BTreeMap<Id, FrozenProcess>, Refusal> {
    let inbox = Inbox::new(supervisor_thread())?;
    let mut frozen = BTreeMap::new();
    for &id in tree.tasks.processes.keys() {
        frozen.insert(id, FrozenProcess::of(tree, id, &inbox, collector)?);
    }
    // A mapping of a file without a name is renewed only if a descriptor leads to it.
    let mut shared = SharedMemory::default();
    for process in frozen.values_mut() {
        let mut fork = process.injector();
        process.memory.detach(tree, &mut fork, &mut shared, collector)?;
    }
    shared.check().map(|()| frozen)
}

impl FrozenProcess {
    fn of(
        tree: &Tree,
        id: Id,
        inbox: &Inbox,
        collector: &mut Collector<'_>,
    ) -> std::result::Result<FrozenProcess, Refusal> {
        let process = &tree.tasks.processes[&id];
        // Its own filter might kill it for a call that it has not made.
        let filters =
            |tid| procfs::field(&procfs::status(tid, tid), "Seccomp_filters")?.parse::<u32>().ok();
        let known =
            filters(supervisor_thread()).map(|count| count + 1 + u32::from(process.traps_output));
        require(filters(process.tid) <= known, "it has a seccomp filter of its own")?;
        let threads = threads::save_all(tree, id)?;
        let memory = SavedMemory::of(process.tid)?;

        let call = tree.tasks.thread(id).request.as_ref().expect("each thread waits in a call");
        let [is_subreaper, death_signal] = call.inject(|injector| {
            Ok([
                option(injector, libc::PR_GET_CHILD_SUBREAPER)?,
                option(injector, libc::PR_GET_PDEATHSIG)?,
            ])
        })?;
        require(is_subreaper == 0, "one of its processes adopts orphans")?;
        let fork = call.inject(|injector| memory.with_all_inherited(injector, Fork::of))?;
        let mut injector = Injector::of_new(fork.0, *call.position());
        // Signals for the original's group must not reach it.
        injector.call(Sysno::setpgid, &[0, 0])?;
        let descriptors = Descriptors::take(process.tid, &mut injector, inbox, collector)?;
        let signals = threads::pending_signals(tree, process.tid, true)?;
        Ok(FrozenProcess { fork, threads, memory, descriptors, signals, death_signal })
    }

    /// Creates the threads of a copy, which has no descriptors yet.
    pub(super) fn fork(
        &self,
        cpu: Option<usize>,
        restorer: &mut Restorer,
        unfinished: &mut Unfinished,
    ) -> Result<Vec<Injector>> {
        let _unbound_is_slower = cpu.map(|cpu| affinity::bind(self.fork.0, cpu));
        let mut threads = vec![unfinished.spawn(&mut self.injector(), libc::CLONE_PARENT)?];
        for saved in &self.threads[1..] {
            let thread = unfinished.spawn(&mut threads[0], THREAD)?;
            threads.push(thread.with_registers(saved.registers));
        }
        let tids = self.threads.iter().zip(&threads).map(|(old, new)| (old.tid, new.tid()));
        restorer.tids.extend(tids);
        Ok(threads)
    }

    /// Gives a copy its descriptors and its shared memory.
    pub(super) fn equip(
        &self,
        copy: &mut Injector,
        inbox: &Inbox,
        open: &Reopened<'_>,
        restorer: &mut Restorer,
    ) -> Result<()> {
        let mapped = self.memory.mapped_files();
        self.descriptors.install(copy, inbox, open, restorer, &mapped, |copy, restorer, first| {
            self.memory.attach(copy, restorer, first)
        })
    }

    /// Stops each thread of a copy at the call of its original.
    pub(super) fn finish(&self, threads: &mut [Injector]) -> Result<()> {
        if self.death_signal != 0 {
            let request = [libc::PR_SET_PDEATHSIG, self.death_signal].map(|it| it as u64);
            threads[0].call(Sysno::prctl, &request)?;
        }
        let process = threads[0].tid();
        for info in &self.signals {
            let arguments = |address| [process as u64, info.signal as u64, address];
            threads[0].call_with(Sysno::rt_sigqueueinfo, &info.to_bytes(), arguments)?;
        }
        let first = &self.threads[0];
        self.threads.iter().zip(threads).try_for_each(|(old, new)| old.restore(first, process, new))
    }

    /// The memory that no earlier template has.
    pub(super) fn added_bytes(&self) -> usize {
        self.memory.private_bytes
    }

    pub(super) fn measure_bytes(&self) -> usize {
        let text = fs::read_to_string(format!("/proc/{}/smaps_rollup", self.fork.0));
        let text = text.unwrap_or_default() + &procfs::status(self.fork.0, self.fork.0);
        let sizes = ["Pss_Anon", "SwapPss", "VmPTE"].map(|name| procfs::size_field(&text, name));
        sizes.into_iter().flatten().sum()
    }

    fn injector(&self) -> Injector {
        Injector::of_new(self.fork.0, self.threads[0].registers)
    }
}

impl Fork {
    /// Forks through a helper that ends at once and sends no signal, so the original has no child.
    fn of(original: &mut Injector) -> Result<Fork> {
        let mut helper = original.spawn(libc::CLONE_VM | libc::CLONE_FILES)?;
        let fork = helper.spawn(libc::SIGCHLD).map(|fork| Fork(fork.tid()));
        ptrace::end(helper.tid());
        original.call(Sysno::wait4, &[helper.tid() as u64, 0, libc::__WALL as u64])?;
        fork
    }
}

impl Drop for Fork {
    fn drop(&mut self) {
        ptrace::end(self.0);
    }
}

impl Unfinished {
    pub(super) fn spawn(&mut self, creator: &mut Injector, flags: i32) -> Result<Injector> {
        creator.spawn(flags).inspect(|new| self.0.push(new.tid()))
    }

    /// Kills one of the processes.
    pub(super) fn end(&mut self, tid: Tid) {
        self.0.retain(|&other| other != tid);
        ptrace::end(tid);
    }

    pub(super) fn release(mut self) {
        self.0.clear();
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        self.0.iter().for_each(|&tid| sys::kill(tid, libc::SIGKILL));
        // The end of a first thread is reported after that of all others.
        for &tid in self.0.iter().rev() {
            ptrace::wait_for_end(tid);
        }
    }
}

/// The value of an option that `prctl` writes to memory.
fn option(injector: &mut Injector, request: i32) -> Result<i32> {
    let value = injector.call_with(Sysno::prctl, &[0; 4], |address| [request as u64, address])?;
    Ok(value.first_chunk().copied().map_or(0, i32::from_ne_bytes))
}

fn supervisor_thread() -> Tid {
    nix::unistd::gettid().as_raw()
}
