//! What a thread has in the kernel, besides the memory and the files of its process.

use nix::libc;

use crate::linux::kernel::arch::{FURTHER_REGISTER_SETS, Registers, Sysno};
use crate::linux::kernel::copying::{Refusal, require};
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::ptrace::{self, RegisterSet, SignalInfo, Signals, only};
use crate::linux::kernel::{self, Id, Tid, procfs, sys};
use crate::linux::state::tasks::supervisor;
use crate::linux::state::thread::Thread;
use crate::linux::state::tree::Tree;

/// The lines of a thread's status that it gets from the first thread of its copy.
const INHERITED: [&str; 6] = ["Uid", "Gid", "Groups", "CapEff", "CapPrm", "Seccomp_filters"];
/// The size of `stack_t`, and the offset of its flags.
const STACK_BYTES: usize = 24;
const STACK_FLAGS_AT: usize = 8;
/// The size of `struct robust_list_head`.
const ROBUST_LIST_BYTES: u64 = 24;

pub(super) struct SavedThread {
    pub(super) tid: Tid,
    /// At its trapped call.
    pub(super) registers: Registers,
    further_registers: Vec<RegisterSet>,
    name: String,
    blocked: Signals,
    signals: Vec<SignalInfo>,
    /// The stack of its signal handlers.
    signal_stack: Vec<u8>,
    robust_list: Option<u64>,
    clear_tid: u64,
}

/// The threads of a process. The first one has the lowest id.
pub(super) fn save_all(tree: &Tree, process: Id) -> Result<Vec<SavedThread>, Refusal> {
    let leader = tree.tasks.processes[&process].tid;
    let first = procfs::status(leader, leader);
    let save = |id| {
        let thread = tree.tasks.thread(id);
        let status = procfs::status(leader, thread.tid);
        let is_inherited =
            |name: &&str| procfs::field(&status, name) == procfs::field(&first, name);
        require(INHERITED.iter().all(is_inherited), "its threads have different privileges")?;
        SavedThread::of(tree, thread, procfs::thread_name(leader, thread.tid))
    };
    tree.tasks.threads_of(process).into_iter().map(save).collect()
}

/// The queue of a thread or of its process, with the senders as the program will see them.
pub(super) fn pending_signals(
    tree: &Tree,
    tid: Tid,
    is_of_process: bool,
) -> Result<Vec<SignalInfo>, Refusal> {
    let mut queue = ptrace::queued_signals(tid, is_of_process)?;
    queue.retain(|info| !info.is_nudge());
    for info in &mut queue {
        // These can't wait while a copy is made, or are an event of an `epoll`.
        let urgent = only(libc::SIGSTOP) | only(libc::SIGKILL) | tree.signals.read_from_files;
        require(only(info.signal) & urgent == 0, "it has not taken a signal")?;
        if let Some(sender) = info.sender().filter(|&sender| sender != supervisor()) {
            info.source = tree.tasks.id_of(sender.into()) as Id;
        }
    }
    Ok(queue)
}

impl SavedThread {
    fn of(tree: &Tree, thread: &Thread, name: String) -> Result<SavedThread, Refusal> {
        let (tid, call) = (thread.tid, thread.request.as_ref().expect("it waits in a call"));
        let signals = pending_signals(tree, tid, false)?;
        let mut signal_stack = call.inject(|injector| {
            injector.call_with(Sysno::sigaltstack, &[0; STACK_BYTES], |address| [0, address])
        })?;
        signal_stack[STACK_FLAGS_AT] &= !(libc::SS_ONSTACK as u8);
        let sets = FURTHER_REGISTER_SETS.into_iter().map(|set| RegisterSet::of(tid, set));
        Ok(SavedThread {
            tid,
            registers: *call.position(),
            further_registers: sets.collect::<Result<_, _>>()?,
            name,
            blocked: ptrace::blocked_signals(tid)?,
            signals,
            signal_stack,
            robust_list: sys::robust_list(tid),
            clear_tid: thread.clear_tid,
        })
    }

    /// Makes a new thread equal to this one. It has the name of the `first` thread.
    pub(super) fn restore(
        &self,
        first: &SavedThread,
        process: Tid,
        new: &mut Injector,
    ) -> kernel::Result<()> {
        let tid = new.tid();
        if self.name != first.name {
            let name = [self.name.as_bytes(), &[0]].concat();
            new.call_with(Sysno::prctl, &name, |address| [libc::PR_SET_NAME as u64, address])?;
        }
        if self.signal_stack[STACK_FLAGS_AT] & libc::SS_DISABLE as u8 == 0 {
            new.call_with(Sysno::sigaltstack, &self.signal_stack, |address| [address, 0])?;
        }
        if let Some(head) = self.robust_list {
            new.call(Sysno::set_robust_list, &[head, ROBUST_LIST_BYTES])?;
        }
        if self.clear_tid != 0 {
            new.call(Sysno::set_tid_address, &[self.clear_tid])?;
        }
        // Only a thread itself may queue a signal in the name of the kernel or of another sender.
        for info in &self.signals {
            let arguments = |address| [process as u64, tid as u64, info.signal as u64, address];
            new.call_with(Sysno::rt_tgsigqueueinfo, &info.to_bytes(), arguments)?;
        }
        new.trap_at(&self.registers)?;
        self.further_registers.iter().try_for_each(|set| set.store(tid))?;
        ptrace::block_signals(tid, self.blocked)
    }
}
