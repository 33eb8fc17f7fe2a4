//! Runs a Go program as an event loop on one thread, which saves most of its turns.
//!
//! By default, Go hands each message and each timer from one thread to another, and every handover
//! is a turn. With one processor and a non-blocking standard input, a single thread waits for both
//! in `epoll`, and runs all goroutines. Two more kinds of turns are then avoidable:
//!
//! - The monitor thread is needed only to take the processor from a thread that blocks with it. So
//!   it rests until that happens.
//! - Go rounds the timeout of `epoll` down to milliseconds, and then waits a whole millisecond for
//!   the remainder. Both waits are combined.

use std::fs::File;
use std::io::Read;
use std::mem;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::fstat;

use super::go_monitor::{SHORTEST_TICK_NS, is_monitor};
use super::go_stack::is_called_by;
use super::thread::{GoInput, GoLoop, Park, Runtime, State, Wait};
use super::tree::Tree;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::sys::Tid;
use crate::linux::kernel::{Id, arch};

/// The type and the name of the ELF note with Go's build id, and how far into a file Go's own tools
/// look for it.
const GO_NOTE: &[u8] = b"\x04\0\0\0Go\0\0";
const GO_NOTE_WITHIN_BYTES: u64 = 32 << 10;
/// The function behind `os.Stdin.Read`, which waits in `epoll` if a read would block.
const POLLING_READ: &str = "internal/poll.(*FD).Read";
/// The monitor notes a blocked thread in one tick, and takes its processor in the next.
const TICKS_PER_HANDOVER: u32 = 2;
/// The monitor's other duties, such as a collection every two minutes, can wait this long. The
/// extra 10 µs keep it from waking together with a timer of the program.
const REST_NS: u64 = 1_000_010_000;
const MILLISECOND_NS: u64 = 1_000_000;
/// Shorter timeouts are not extended. A timer without a remainder fires a millisecond late, which
/// must not distort it much.
const SHORTEST_EXTENDED_NS: u64 = 5 * MILLISECOND_NS;

impl Tree {
    /// Finds out whether a thread's process is a Go program, and if so makes it an event loop. Call
    /// it when the thread asks for its CPUs, which Go does before it looks at its standard input.
    pub(crate) fn detect_go(&mut self, id: Id) {
        if !self.program.has_go_event_loop || !matches!(self.runtime(id), Runtime::Unknown) {
            return;
        }
        let is_go = has_go_note(self.thread(id).tid);
        *self.runtime(id) = if is_go { Runtime::Go(GoLoop::default()) } else { Runtime::Other };
        if is_go {
            self.set_input_blocking(id, false);
        }
    }

    /// Call it before a thread executes a program, which expects an ordinary standard input.
    pub(crate) fn leave_go(&mut self, id: Id) {
        if let Runtime::Go(_) = self.runtime(id) {
            self.set_input_blocking(id, true);
        }
    }

    /// Call it when a thread adds its input to an `epoll` set.
    pub(crate) fn register_go_input(&mut self, id: Id) {
        if let Runtime::Go(GoLoop { input: input @ GoInput::Offered, .. }) = self.runtime(id) {
            *input = GoInput::Registered;
            self.set_input_blocking(id, true);
        }
    }

    /// Call it before a thread reads. Only Go's poller hides `EAGAIN` from the program, so a read
    /// by `syscall.Read` or from C leaves the input as it is.
    pub(crate) fn check_go_reader(&mut self, id: Id, registers: &Registers) {
        if registers.argument(0) != 0 || !self.awaits_go_reader(id) {
            return;
        }
        let Runtime::Go(go) = self.runtime(id) else { return };
        if mem::replace(&mut go.input, GoInput::Read) == GoInput::Offered {
            self.set_input_blocking(id, true);
        } else if is_called_by(POLLING_READ, self.thread(id).tid, registers) {
            self.set_input_blocking(id, false);
        }
    }

    /// Whether a thread belongs to an event loop that has not read its input yet.
    pub(super) fn awaits_go_reader(&self, id: Id) -> bool {
        let runtime = &self.processes[&self.thread(id).process].runtime;
        matches!(runtime, Runtime::Go(go) if go.input != GoInput::Read)
    }

    fn set_input_blocking(&self, id: Id, is_blocking: bool) {
        if let Ok(file) = self.copy_descriptor(id, 0)
            && fstat(&file).is_ok_and(|data| self.streams.is_stdin(&data))
        {
            let flags = if is_blocking { OFlag::empty() } else { OFlag::O_NONBLOCK };
            fcntl(&file, FcntlArg::F_SETFL(flags)).expect("a pipe accepts this flag");
        }
    }

    /// The length of a sleep, if the thread is the monitor of an event loop.
    pub(crate) fn monitor_sleep_ns(
        &mut self,
        id: Id,
        registers: &Registers,
        requested_ns: u64,
    ) -> Option<u64> {
        let Runtime::Go(go) = self.runtime(id) else { return None };
        if is_monitor(registers) && requested_ns == SHORTEST_TICK_NS {
            go.monitor.get_or_insert(id);
        }
        (go.monitor == Some(id)).then(|| go.next_sleep_ns())
    }

    /// The timeout of an `epoll` wait, extended if an event loop would only wait again.
    pub(crate) fn epoll_timeout_ns(&mut self, id: Id, registers: &Registers, ns: u64) -> u64 {
        let is_extended = ns >= SHORTEST_EXTENDED_NS
            && is_idle_wait(registers)
            && matches!(self.runtime(id), Runtime::Go(_));
        if is_extended { ns + MILLISECOND_NS } else { ns }
    }

    /// Call it when a thread begins to wait. If the thread holds the processor of an event loop,
    /// the monitor must hand that to another thread.
    pub(crate) fn wake_monitor_if_needed(&mut self, id: Id) {
        let registers = self.thread(id).registers.as_ref();
        let is_idle = registers.is_some_and(is_idle_wait);
        let process = self.processes.get_mut(&self.threads[&id].process);
        let Some(Runtime::Go(go)) = process.map(|process| &mut process.runtime) else { return };
        if is_idle || go.monitor == Some(id) {
            return;
        }
        go.ticks_due = TICKS_PER_HANDOVER;
        if let Some(monitor) = go.monitor.and_then(|monitor| self.threads.get_mut(&monitor))
            && let State::Parked(Park { wait: Wait::Sleep, deadline_ns: Some(deadline_ns), .. }) =
                &mut monitor.state
        {
            *deadline_ns = (*deadline_ns).min(self.now_ns + go.next_sleep_ns());
        }
    }

    fn runtime(&mut self, id: Id) -> &mut Runtime {
        let process = self.thread(id).process;
        &mut self.processes.get_mut(&process).expect("a thread has a process").runtime
    }
}

impl GoLoop {
    fn next_sleep_ns(&mut self) -> u64 {
        let is_needed = self.ticks_due > 0;
        self.ticks_due = self.ticks_due.saturating_sub(1);
        if is_needed { SHORTEST_TICK_NS } else { REST_NS }
    }
}

/// Whether a call is one in which Go's scheduler waits after it has given up its processor.
fn is_idle_wait(registers: &Registers) -> bool {
    match arch::call(registers.call_number()) {
        Some(Call::EpollPwait) => true,
        Some(Call::Futex) => {
            registers.argument(1) as i32 == libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG
        }
        _ => false,
    }
}

fn has_go_note(tid: Tid) -> bool {
    let mut start = Vec::new();
    File::open(format!("/proc/{tid}/exe"))
        .and_then(|file| file.take(GO_NOTE_WITHIN_BYTES).read_to_end(&mut start))
        .is_ok_and(|_| start.windows(GO_NOTE.len()).any(|bytes| bytes == GO_NOTE))
}
