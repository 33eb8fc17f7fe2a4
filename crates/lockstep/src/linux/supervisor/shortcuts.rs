//! Lets a thread make frequent calls without stopping, if they don't end its turn.
//!
//! | call | the shortcut |
//! |---|---|
//! | `getpid`, `gettid` | reads the id from the shared page |
//! | a private `FUTEX_WAKE` | looks for a waiter in the page, and records the wake-up there |
//! | `read` | reads if that can't block, and records an empty read as a clock read |
//! | `stat`, `fstat` | asks the kernel, unless a private machine may change the answer |
//! | `epoll_wait` with a timeout of 0 | polls, and records an empty poll as a clock read |
//!
//! Before a thread resumes, the supervisor writes what its shortcuts need to know. When the thread
//! stops, the supervisor first applies what they recorded. No other thread runs in between, so the
//! run is the same as if each call had been trapped. In any other case a shortcut declines, and the
//! call is trapped. A call site gets its shortcut once a thread has used it often. Programs with a
//! signalfd take no shortcuts for reads and polls.

use nix::libc;

use super::thread::{Action, FutexKey, Park, State, Wait};
use super::tree::Tree;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::{Id, arch};
use crate::linux::loader::clock_page::Permits;
use crate::linux::loader::shortcuts::install;

/// The number of a thread's trapped calls from one site after which the site is patched. Patching
/// costs about as much as five of them.
const CALLS_BEFORE_PATCH: u64 = 16;

impl Tree {
    /// Writes what the shortcuts of a thread need to know. Call it before the thread resumes.
    pub(super) fn permit_shortcuts(&mut self, id: Id) {
        let may_use_files = self.may_skip_file_calls();
        let empty_polls = if may_use_files { self.empty_polls_left(id) } else { 0 };
        // The first read of the input must be seen: it changes the limits on spinning, and shows
        // how a Go program reads.
        let may_read_input = self.has_read_input && !self.awaits_go_reader(id);
        let Some(page) = &mut self.clock_page else { return };
        let thread = &self.threads[&id];
        // The thread's next call must be seen, since it discards a kept deadline.
        if !self.has_shortcuts || thread.kept.is_some() {
            return page.revoke_permits();
        }
        let own_memory = self.processes[&thread.process].memory;
        let waiters = self.threads.values().filter_map(|other| match other.state {
            State::Parked(Park {
                wait: Wait::Futex { key: FutexKey::Private { memory, address }, .. },
                sequence,
                ..
            }) if memory == own_memory => Some((sequence, address)),
            _ => None,
        });
        let mut waiters = waiters.collect::<Vec<_>>();
        waiters.sort_unstable();
        let machine = self.machine.as_ref();
        page.permit(Permits {
            thread: id,
            process: thread.process,
            waiters: waiters.into_iter().map(|(_, address)| address),
            may_read: may_use_files,
            may_read_input,
            // A simulated socket may have an error that the kernel does not know.
            may_read_empty: self.net.is_none(),
            private_prefixes: machine.and_then(|machine| machine.paths.private_prefixes),
            may_stat_descriptors: machine.is_some_and(|machine| !machine.may_have_own_descriptors),
            empty_polls,
        });
    }

    /// Whether the kernel alone knows the result of a read or a poll that doesn't block.
    fn may_skip_file_calls(&self) -> bool {
        self.read_signals == 0
    }

    /// Applies what the shortcuts of a thread have recorded. Call it when the thread has stopped.
    pub(super) fn apply_shortcuts(&mut self, id: Id) {
        let Some(page) = &mut self.clock_page else { return };
        let (wakes, empty_polls) = (page.take_wakes(), page.take_empty_polls());
        let thread = self.thread_mut(id);
        thread.empty_polls += empty_polls;
        let process = thread.process;
        let memory = self.processes[&process].memory;
        for address in wakes {
            self.wake(FutexKey::Private { memory, address }, 1, u32::MAX);
        }
    }

    /// Counts a trapped call that a shortcut could have answered, and patches a frequent site.
    pub(super) fn count_call_site(&mut self, id: Id, registers: &Registers, action: &Action) {
        let has_shortcut = match arch::call(registers.call_number()) {
            Some(Call::Getpid | Call::Gettid) => true,
            Some(Call::Futex) => {
                registers.argument(1) as i32 == libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG
            }
            None => arch::SHORTCUT_CALLS.contains(&registers.call_number()),
            _ if !self.may_skip_file_calls() => false,
            Some(Call::Read) => matches!(action, Action::Execute),
            Some(Call::EpollWait | Call::EpollPwait) => registers.argument(3) as i32 == 0,
            _ => false,
        };
        if !has_shortcut || self.clock_page.is_none() {
            return;
        }
        let thread = self.thread_mut(id);
        let count = thread.calls_by_site.entry(registers.instruction()).or_default();
        *count += 1;
        // Try again now and then: after an exec, other code is at this address.
        if *count >= CALLS_BEFORE_PATCH && count.is_power_of_two() {
            let _unpatched_is_slower = install(thread.tid, registers);
        }
    }
}
