//! Waiting until a file is ready: `poll`, `select` and `epoll`.
//!
//! The supervisor polls a copy of the descriptor without blocking. If it isn't ready, the thread
//! stays stopped before its call, and the supervisor polls again after another thread has had a
//! turn or new input has arrived. So these calls never block in the kernel.

use std::ops::Range;
use std::os::fd::{AsFd, OwnedFd};

use nix::libc;
use nix::poll::{PollFd, PollFlags};

use super::clock::SHORTEST_WAIT_NS;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::memory::{read_timespec, read_timeval, read_u64};
use crate::linux::kernel::poll::poll_now;
use crate::linux::kernel::watchdog::is_asleep;
use crate::linux::kernel::{CallError, Id, arch, sys};
use crate::linux::supervisor::thread::{
    Action, Awaited, CallResult, KeptDeadline, Park, Resume, State, Wait,
};
use crate::linux::supervisor::tree::Tree;

/// The maximum number of descriptors in one `poll` or `select`: the kernel's default limit on
/// descriptors.
const MAX_POLLED: u64 = 1 << 20;
/// The maximum number of descriptors of one wait that the supervisor keeps copies of.
const MAX_KEPT: usize = 4;

impl Tree {
    pub(crate) fn poll(&mut self, id: Id, registers: &Registers) -> CallResult {
        let timeout = timeout_from_ms(registers.argument(2));
        self.wait_for_polled(id, registers, timeout, None)
    }

    pub(crate) fn ppoll(&mut self, id: Id, registers: &Registers) -> CallResult {
        let tid = self.thread(id).tid;
        let timeout = optional(registers.argument(2), |address| read_timespec(tid, address))?;
        let mask = optional(registers.argument(3), |address| Ok(read_u64(tid, address)?))?;
        self.wait_for_polled(id, registers, timeout, mask)
    }

    fn wait_for_polled(
        &mut self,
        id: Id,
        registers: &Registers,
        timeout_ns: Option<u64>,
        mask: Option<u64>,
    ) -> CallResult {
        let tid = self.thread(id).tid;
        let [address, count] = [registers.argument(0), registers.argument(1)];
        if count > MAX_POLLED {
            return Ok(Action::Execute);
        }
        let mut files = Vec::with_capacity(count as usize);
        for index in 0..count {
            // struct pollfd: an int, and two shorts.
            let entry = read_u64(tid, address + 8 * index)?;
            let (descriptor, events) = (entry as u32 as i32, (entry >> 32) as u16 as i16);
            if descriptor >= 0 {
                files.push(Awaited::Descriptor(descriptor, events));
            }
        }
        Ok(self.wait_for_files(id, registers, files, timeout_ns, mask))
    }

    pub(crate) fn select(&mut self, id: Id, registers: &Registers, is_pselect: bool) -> CallResult {
        let tid = self.thread(id).tid;
        let read_timeout = if is_pselect { read_timespec } else { read_timeval };
        let timeout = optional(registers.argument(4), |address| read_timeout(tid, address))?;
        let mask = match registers.argument(5) {
            0 => None,
            _ if !is_pselect => None,
            // A pointer to the mask, and its size.
            address => optional(read_u64(tid, address)?, |mask| Ok(read_u64(tid, mask)?))?,
        };
        let count = registers.argument(0);
        if count > MAX_POLLED {
            return Ok(Action::Execute);
        }
        let mut files = Vec::new();
        for (argument, events) in [(1, libc::POLLIN), (2, libc::POLLOUT), (3, libc::POLLPRI)] {
            let set = registers.argument(argument);
            if set == 0 {
                continue;
            }
            for word in 0..count.div_ceil(64) {
                let bits = read_u64(tid, set + 8 * word)?;
                let members =
                    (0..64).filter(|bit| bits & (1 << bit) != 0).map(|bit| word * 64 + bit);
                let members = members.filter(|&descriptor| descriptor < count);
                files.extend(
                    members.map(|descriptor| Awaited::Descriptor(descriptor as i32, events)),
                );
            }
        }
        Ok(self.wait_for_files(id, registers, files, timeout, mask))
    }

    pub(crate) fn epoll_wait(
        &mut self,
        id: Id,
        registers: &Registers,
        mask_address: u64,
    ) -> CallResult {
        let tid = self.thread(id).tid;
        let timeout = timeout_from_ms(registers.argument(3))
            .map(|timeout_ns| self.epoll_timeout_ns(id, registers, timeout_ns));
        let mask = optional(mask_address, |address| Ok(read_u64(tid, address)?))?;
        Ok(self.wait_for_epoll(id, registers, timeout, mask))
    }

    pub(crate) fn epoll_pwait2(&mut self, id: Id, registers: &Registers) -> CallResult {
        let tid = self.thread(id).tid;
        let timeout = optional(registers.argument(3), |address| read_timespec(tid, address))?;
        let mask = optional(registers.argument(4), |address| Ok(read_u64(tid, address)?))?;
        Ok(self.wait_for_epoll(id, registers, timeout, mask))
    }

    fn wait_for_epoll(
        &mut self,
        id: Id,
        registers: &Registers,
        timeout_ns: Option<u64>,
        mask: Option<u64>,
    ) -> Action {
        match self.copy_descriptor(id, registers.argument(0) as i32) {
            Ok(epoll) => {
                let files = vec![Awaited::Copy(epoll, libc::POLLIN)];
                self.wait_for_files(id, registers, files, timeout_ns, mask)
            }
            // Let the kernel report the error.
            Err(_) => Action::Execute,
        }
    }

    /// Executes the call if it would return immediately, and parks the thread otherwise.
    fn wait_for_files(
        &mut self,
        id: Id,
        registers: &Registers,
        files: Vec<Awaited>,
        timeout_ns: Option<u64>,
        mask: Option<u64>,
    ) -> Action {
        if self.is_any_ready(id, &files) {
            return Action::Execute;
        }
        if timeout_ns == Some(0) {
            if self.empty_polls_left(id) == 0 {
                let deadline_ns = Some(self.now_ns + SHORTEST_WAIT_NS);
                return Action::Park { wait: Wait::Files(files), deadline_ns, mask };
            }
            self.thread_mut(id).empty_polls += 1;
            return self.pause_if_spinning(id, registers).unwrap_or(Action::Execute);
        }
        let deadline_ns = timeout_ns.map(|timeout_ns| self.now_ns.saturating_add(timeout_ns));
        Action::Park { wait: Wait::Files(self.with_copies(id, files)), deadline_ns, mask }
    }

    /// Replaces a few descriptors with copies, if no other thread can close them during the wait.
    /// A server has processes that wait for long beside busy ones, which would otherwise cost
    /// new copies after each turn.
    fn with_copies(&self, id: Id, files: Vec<Awaited>) -> Vec<Awaited> {
        let process = self.thread(id).process;
        let is_alone = || self.threads.values().filter(|it| it.process == process).count() == 1;
        // A read that waits for one descriptor is recognized by its `Awaited::Descriptor`.
        if self.net.is_none() || !(2..=MAX_KEPT).contains(&files.len()) || !is_alone() {
            return files;
        }
        let copy = |file| match file {
            Awaited::Descriptor(descriptor, events) => {
                self.copy_descriptor(id, descriptor).map_or(file, |it| Awaited::Copy(it, events))
            }
            file => file,
        };
        files.into_iter().map(copy).collect()
    }

    /// How many more polls of a thread may find nothing and still return immediately.
    ///
    /// The number is limited for a thread whose wait has just timed out. If it keeps polling, its
    /// program waits until the clock is past the deadline, not at it, and would spin until then.
    pub(crate) fn empty_polls_left(&self, id: Id) -> u64 {
        let thread = self.thread(id);
        if thread.expired_at_ns == Some(self.now_ns) {
            self.program.polls_after_timeout.saturating_sub(thread.empty_polls)
        } else {
            u64::MAX
        }
    }

    /// Writes are not trapped, but a private machine sees every call that takes a path.
    pub(crate) fn may_have_written(&self) -> bool {
        self.file_creations() != Some(0)
    }

    pub(crate) fn file_creations(&self) -> Option<u64> {
        self.machine.as_ref().map(|machine| machine.modifications)
    }

    /// Whether the program, which is idle, would run if it were stepped now.
    pub(crate) fn has_news(&self) -> bool {
        self.exit.is_none()
            && self.threads.iter().any(|(&id, thread)| match &thread.state {
                State::Parked(Park { wait: Wait::Files(files), .. }) => {
                    self.is_any_ready(id, files)
                }
                State::InKernel { .. } => {
                    let (process, tid) = self.tids(id);
                    !is_asleep(process, tid)
                }
                _ => false,
            })
    }

    fn is_any_ready(&self, id: Id, files: &[Awaited]) -> bool {
        files.iter().any(|file| match file {
            // A closed descriptor counts as ready, so that the call fails.
            &Awaited::Descriptor(descriptor, events) => self
                .copy_descriptor(id, descriptor)
                .map_or(true, |file| self.has_event(id, &file, events)),
            Awaited::Copy(file, events) => self.has_event(id, file, *events),
            Awaited::Input => self.streams.has_input(),
        })
    }

    /// Whether a file has one of these events for a thread.
    pub(super) fn has_event(&self, id: Id, file: &OwnedFd, events: i16) -> bool {
        if let Some(has_signal) = self.has_signal(id, file) {
            return has_signal && events & libc::POLLIN != 0;
        }
        let mut polled = [PollFd::new(file.as_fd(), PollFlags::from_bits_retain(events))];
        poll_now(&mut polled).map_or(true, |count| count > 0)
    }

    /// The result of a wait for files that timed out. Writes to the program's memory what the
    /// kernel would have written.
    pub(crate) fn expire_file_wait(&self, id: Id, registers: &Registers) -> i64 {
        let tid = self.thread(id).tid;
        let result = match arch::call(registers.call_number()) {
            Some(Call::Poll | Call::Ppoll) => {
                (0..registers.argument(1).min(MAX_POLLED)).try_for_each(|index| {
                    // The last two bytes of an entry: the events that occurred.
                    sys::write_memory(tid, registers.argument(0) + 8 * index + 6, &[0; 2])
                })
            }
            Some(Call::Select | Call::Pselect) => {
                let bytes =
                    vec![0; registers.argument(0).min(MAX_POLLED).div_ceil(64) as usize * 8];
                let sets =
                    (1..=3).map(|argument| registers.argument(argument)).filter(|&set| set != 0);
                // The remaining timeout.
                let clear = |address| sys::write_memory(tid, address, &[0; 16]);
                sets.into_iter()
                    .try_for_each(|set| sys::write_memory(tid, set, &bytes))
                    .and(clear(registers.argument(4)))
            }
            Some(Call::UseQueue { .. }) => return -i64::from(libc::ETIMEDOUT),
            Some(Call::Read | Call::Readv | Call::Receive { .. }) => {
                return -i64::from(libc::EAGAIN);
            }
            _ => Ok(()),
        };
        result.map_or(-i64::from(libc::EFAULT), |()| 0)
    }

    /// Polls the files that threads wait for, if anything may have changed since the last poll.
    /// Returns false if none is ready.
    pub(crate) fn poll_awaited_files(&mut self) -> bool {
        let turn = self.turn;
        let waiting = self.threads.iter().filter_map(|(&id, thread)| match &thread.state {
            State::Parked(Park { wait: Wait::Files(_), checked_at_turn, .. })
                if *checked_at_turn < turn =>
            {
                Some(id)
            }
            _ => None,
        });
        let waiting = waiting.collect::<Vec<_>>();
        let polled = self.poll_copies(&waiting);
        let mut ready = Vec::new();
        for (id, is_ready) in waiting.into_iter().zip(polled) {
            let State::Parked(park) = &self.thread(id).state else { continue };
            let Wait::Files(files) = &park.wait else { continue };
            if is_ready.unwrap_or_else(|| self.is_any_ready(id, files)) {
                ready.push((id, park.deadline_ns));
            } else if let State::Parked(park) = &mut self.thread_mut(id).state {
                park.checked_at_turn = turn;
            }
        }
        // A single thread is sure to find the data that the poll saw. With several, another may
        // take it first.
        if let [(id, _)] = ready[..] {
            self.make_ready(id, Resume::Go);
            return true;
        }
        for &(id, deadline_ns) in &ready {
            self.keep_deadline(id, deadline_ns);
            self.make_ready(id, Resume::Again);
        }
        !ready.is_empty()
    }

    /// Whether each of these parked threads is ready, from one call for all of them. `None` for a
    /// thread that waits for anything but copies, or that has a signal for a signalfd.
    fn poll_copies(&mut self, waiting: &[Id]) -> Vec<Option<bool>> {
        for &id in waiting {
            let is_known = !self.has_new_signals
                && matches!(&self.thread(id).state, State::Parked(park) if park.is_without_signals);
            let is_without_signals = is_known || self.signals_to_read(id) == 0;
            if let State::Parked(park) = &mut self.thread_mut(id).state {
                park.is_without_signals = is_without_signals;
            }
        }
        let mut polled = Vec::new();
        let mut add_copies = |id: &Id| {
            let State::Parked(Park { wait: Wait::Files(files), is_without_signals: true, .. }) =
                &self.threads[id].state
            else {
                return None;
            };
            let start = polled.len();
            for file in files {
                let Awaited::Copy(file, events) = file else { return None };
                polled.push(PollFd::new(file.as_fd(), PollFlags::from_bits_retain(*events)));
            }
            Some(start..polled.len())
        };
        let ranges = waiting.iter().map(&mut add_copies).collect::<Vec<_>>();
        let is_polled = polled.is_empty() || poll_now(&mut polled).is_ok();
        let has_event = |file: &PollFd<'_>| file.any().unwrap_or(true);
        let is_ready = |range: Option<Range<usize>>| {
            range.filter(|_| is_polled).map(|range| polled[range].iter().any(has_event))
        };
        ranges.into_iter().map(is_ready).collect()
    }

    /// Remembers the deadline of a stopped thread, in case it has to wait again.
    pub(crate) fn keep_deadline(&mut self, id: Id, deadline_ns: Option<u64>) {
        let thread = self.thread_mut(id);
        thread.kept = Registers::of(thread.tid)
            .ok()
            .map(|registers| KeptDeadline { number: registers.call_number(), deadline_ns });
    }

    /// A copy of a descriptor of the thread's process. Don't keep it, since it holds the file open.
    pub(crate) fn copy_descriptor(&self, id: Id, descriptor: i32) -> std::io::Result<OwnedFd> {
        let thread = self.thread(id);
        match &self.inbox {
            Some(inbox) => inbox.ask(thread.tid, descriptor),
            None => sys::duplicate_from(self.processes[&thread.process].pidfd.as_fd(), descriptor),
        }
    }
}

pub(super) fn optional<T>(
    address: u64,
    read: impl FnOnce(u64) -> Result<T, CallError>,
) -> Result<Option<T>, CallError> {
    if address == 0 { Ok(None) } else { read(address).map(Some) }
}

/// Converts a timeout in milliseconds. A negative one is infinite, and becomes `None`.
fn timeout_from_ms(argument: u64) -> Option<u64> {
    u64::try_from(argument as i32).ok().map(|ms| ms * 1_000_000)
}
