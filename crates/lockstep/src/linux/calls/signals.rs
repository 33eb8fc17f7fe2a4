//! Signals: which parked thread a signal interrupts, and the calls that wait for one.

use std::fs;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::libc;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_timespec, read_u64};
use crate::linux::kernel::sys::{Status, Until};
use crate::linux::kernel::{Id, sys, watchdog};
use crate::linux::supervisor::thread::{Action, After, CallResult, Resume, Saved, State, Wait};
use crate::linux::supervisor::tree::Tree;

impl Tree {
    pub(crate) fn signal_suspend(&mut self, id: Id, registers: &Registers) -> CallResult {
        let mask = read_u64(self.thread(id).tid, registers.argument(0))?;
        Ok(Action::Park { wait: Wait::Signal { set: 0 }, deadline_ns: None, mask: Some(mask) })
    }

    pub(crate) fn signal_timed_wait(&mut self, id: Id, registers: &Registers) -> CallResult {
        let tid = self.thread(id).tid;
        let set = read_u64(tid, registers.argument(0))?;
        let deadline_ns = match registers.argument(2) {
            0 => None,
            address => Some(self.now_ns.saturating_add(read_timespec(tid, address)?)),
        };
        // One may be pending already.
        self.has_new_signals = true;
        Ok(Action::park(Wait::Signal { set }, deadline_ns))
    }

    /// `signalfd`.
    pub(crate) fn signal_file(&mut self, id: Id, registers: &Registers) -> CallResult {
        self.read_signals |= read_u64(self.thread(id).tid, registers.argument(1))?;
        Ok(Action::Execute)
    }

    /// Whether a signalfd, or an `epoll` that watches one, has a signal for a stopped thread.
    /// `None` if polling the file gives the right answer.
    ///
    /// While a signal is pending, such a file must not be polled here: the kernel would answer for
    /// the supervisor's own signals, and an `epoll` would forget the event.
    pub(super) fn has_signal(&self, id: Id, file: &OwnedFd) -> Option<bool> {
        let pending = self.signals_to_read(id);
        if pending == 0 { None } else { self.reads_any_of(id, file, pending) }
    }

    /// A stopped thread's pending signals for which the program has created a signalfd, as a set.
    pub(super) fn signals_to_read(&self, id: Id) -> u64 {
        if self.read_signals == 0 {
            return 0;
        }
        let [of_thread, of_process] = sys::pending_signals(self.thread(id).tid).unwrap_or_default();
        (of_thread | of_process) & self.read_signals
    }

    /// Whether a file is a signalfd for one of these signals, or an `epoll` that watches one.
    /// `None` for any other file that is not a signalfd.
    fn reads_any_of(&self, id: Id, file: &OwnedFd, signals: u64) -> Option<bool> {
        let about = fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).ok()?;
        if let Some(mask) = about.lines().find_map(|line| line.strip_prefix("sigmask:")) {
            return Some(u64::from_str_radix(mask.trim(), 16).ok()? & signals != 0);
        }
        let watched = about.lines().filter_map(|line| {
            let descriptor = line.strip_prefix("tfd:")?.split_ascii_whitespace().next()?;
            self.copy_descriptor(id, descriptor.parse().ok()?).ok()
        });
        watched.filter_map(|file| self.reads_any_of(id, &file, signals)).find(|&is_read| is_read)
    }

    /// Finds the parked threads that have a signal waiting for them. A signal sent to a process
    /// interrupts one thread of it, the first that does not block it, as in the kernel.
    pub(crate) fn check_signals(&mut self) {
        for thread in self.threads.values_mut() {
            if let State::Parked(park) = &mut thread.state {
                park.is_without_signals = false;
            }
        }
        let mut taken = Vec::new();
        let ids = self.threads.keys().copied().collect::<Vec<_>>();
        for id in ids {
            let thread = self.thread(id);
            let State::Parked(park) = &thread.state else { continue };
            let process = thread.process;
            let wanted = match &park.wait {
                Wait::Vfork(_) | Wait::Sync => continue,
                Wait::Signal { set } => *set,
                _ => 0,
            };
            let Ok([of_thread, of_process]) = sys::pending_signals(thread.tid) else { continue };
            let of_process = if taken.contains(&process) { 0 } else { of_process };
            if of_thread | of_process == 0 {
                continue;
            }
            let Ok(blocked) = park.mask.map_or_else(|| sys::blocked_signals(thread.tid), Ok) else {
                continue;
            };
            let unblocked = !blocked | wanted;
            if (of_thread | of_process) & unblocked == 0 {
                continue;
            }
            if of_thread & unblocked == 0 {
                taken.push(process);
            }
            let resume = match park.wait {
                Wait::Child | Wait::Refusal => Resume::InterruptAfterCall,
                // The call does not wait, so the kernel would complete it, with the real time.
                Wait::Pause => Resume::Again,
                _ => Resume::Interrupt,
            };
            let deadline_ns = park.deadline_ns;
            self.keep_deadline(id, deadline_ns);
            self.make_ready(id, resume);
        }
    }

    /// A call that sends a signal, to the ids in its arguments.
    pub(crate) fn sends_signal(
        &mut self,
        id: Id,
        registers: &mut Registers,
        arguments: &[usize],
    ) -> CallResult {
        let original = Saved::of(registers);
        let is_kill = (1..=2).any(|argument| registers.argument(argument) as i32 == libc::SIGKILL);
        self.translate(registers, arguments);
        registers.store(self.thread(id).tid)?;
        Ok(Action::ExecuteThen(After::SignalSent { original, is_kill }))
    }

    /// Finds the processes that a SIGKILL from `killer` ended, and reaps them.
    pub(crate) fn collect_killed(&mut self, killer: Id) {
        for process in
            self.processes.keys().copied().filter(|&process| process != killer).collect::<Vec<_>>()
        {
            if self.processes.contains_key(&process) && self.is_killed(process) {
                self.end_process(process);
            }
        }
    }

    /// Whether a process is dying, although none of its threads has the turn.
    fn is_killed(&mut self, process: Id) -> bool {
        let tid = self.processes[&process].tid;
        let is_in_kernel = self
            .threads
            .get(&process)
            .is_some_and(|first| matches!(first.state, State::InKernel { .. }));
        // It may move from one stage of dying to the next between two checks, so check for the
        // first stage twice.
        for _ in 0..2 {
            match sys::try_wait(tid) {
                Some(Status::Ended { .. } | Status::Unknown) => return true,
                Some(Status::Ending) => {
                    let _gone = sys::resume(tid, Until::Trap, 0);
                    return true;
                }
                Some(status) => self.on_kernel_return(process, status),
                // Every thread that is not in the kernel is stopped.
                None if !is_in_kernel && !watchdog::is_stopped_or_asleep(tid, tid) => return true,
                None => {}
            }
        }
        let sigkill = 1 << (libc::SIGKILL - 1);
        is_in_kernel && Signals::of(tid, tid).is_none_or(|signals| signals.pending & sigkill != 0)
    }

    /// Whether the program handles a signal.
    pub(crate) fn is_caught(&self, id: Id, signal: i32) -> bool {
        let (process, tid) = self.tids(id);
        Signals::of(process, tid).is_some_and(|signals| signals.caught & (1 << (signal - 1)) != 0)
    }

    /// Sends a signal from a timer to a process, or to one of its threads.
    pub(crate) fn send_from_timer(
        &mut self,
        process: Id,
        thread: Option<Id>,
        info: Option<sys::SignalInfo>,
    ) {
        let Some(leader) = self.processes.get(&process).map(|process| process.tid) else { return };
        let tid = thread.and_then(|id| self.threads.get(&id)).map(|thread| thread.tid);
        match info {
            Some(info) => info.send(leader, tid),
            None => sys::kill(leader, libc::SIGALRM),
        }
        self.has_new_signals = true;
    }
}

/// Signals of a thread, as sets in which bit 0 is signal 1.
struct Signals {
    /// Sent to the thread or its process, and not delivered yet.
    pending: u64,
    caught: u64,
}

impl Signals {
    /// Reads them from `/proc`, which is slow, but works for a thread that is not stopped.
    fn of(process: i32, thread: i32) -> Option<Signals> {
        let status = fs::read_to_string(format!("/proc/{process}/task/{thread}/status")).ok()?;
        let set = |name: &str| {
            let line = status.lines().find_map(|line| line.strip_prefix(name))?;
            u64::from_str_radix(line.trim(), 16).ok()
        };
        Some(Signals { pending: set("SigPnd:")? | set("ShdPnd:")?, caught: set("SigCgt:")? })
    }
}
