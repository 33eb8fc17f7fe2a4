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

use std::mem;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::fstat;

use super::go_monitor::{SHORTEST_TICK_NS, is_monitor};
use super::request::Request;
use super::thread::{GoInput, GoLoop, Runtime};
use super::tree::Tree;
use super::wait::Event;
use crate::linux::kernel::Id;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::code::is_called_by_go_function;
use crate::linux::kernel::elf::is_go_program;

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

/// Makes the program's first process an event loop if it is a Go program. Call it when a thread
/// asks for its CPUs, which Go does before it looks at its standard input. A child shares that
/// input with its parent, which must not find it changed.
pub(crate) fn detect(tree: &mut Tree, request: &Request) {
    let is_first = tree.tasks.thread(request.id).process == tree.tasks.root;
    let runtime = &mut tree.tasks.process_mut(request.id).runtime;
    if tree.program.has_go_event_loop && is_first && matches!(runtime, Runtime::Unknown) {
        let is_go = is_go_program(request.tid());
        *runtime = if is_go { Runtime::Go(GoLoop::default()) } else { Runtime::Other };
        if is_go {
            set_input_blocking(tree, request, false);
        }
    }
}

/// Call it before a thread executes a program, which expects an ordinary standard input.
pub(crate) fn leave(tree: &mut Tree, request: &Request) {
    if event_loop(tree, request.id).is_some() {
        set_input_blocking(tree, request, true);
    }
}

/// Call it when a thread adds its input to an `epoll` set.
pub(crate) fn register_input(tree: &mut Tree, request: &Request) {
    if let Some(GoLoop { input: input @ GoInput::Offered, .. }) = event_loop(tree, request.id) {
        *input = GoInput::Registered;
        set_input_blocking(tree, request, true);
    }
}

/// Call it before a thread reads its input. Only Go's poller hides `EAGAIN` from the program, so a
/// read by `syscall.Read` or from C leaves the input as it is.
pub(crate) fn check_reader(tree: &mut Tree, request: &Request) {
    match event_loop(tree, request.id).map(|go| mem::replace(&mut go.input, GoInput::Read)) {
        Some(GoInput::Offered) => set_input_blocking(tree, request, true),
        Some(GoInput::Registered)
            if is_called_by_go_function(POLLING_READ, request.tid(), request.position()) =>
        {
            set_input_blocking(tree, request, false);
        }
        _ => {}
    }
}

/// Whether a thread belongs to an event loop that has not read its input yet.
pub(crate) fn awaits_reader(tree: &Tree, id: Id) -> bool {
    matches!(&tree.tasks.process(id).runtime, Runtime::Go(go) if go.input != GoInput::Read)
}

/// The length of a sleep, if the thread is the monitor of an event loop.
pub(crate) fn monitor_sleep_ns(tree: &mut Tree, request: &Request, wanted_ns: u64) -> Option<u64> {
    let go = event_loop(tree, request.id)?;
    if is_monitor(request) && wanted_ns == SHORTEST_TICK_NS {
        go.monitor.get_or_insert(request.id);
    }
    (go.monitor == Some(request.id)).then(|| go.next_sleep_ns())
}

/// The timeout of an `epoll` wait, extended if an event loop would only wait again.
pub(crate) fn epoll_timeout_ns(tree: &mut Tree, request: &Request, ns: u64) -> u64 {
    let is_extended = ns >= SHORTEST_EXTENDED_NS
        && is_idle_wait(request)
        && event_loop(tree, request.id).is_some();
    if is_extended { ns + MILLISECOND_NS } else { ns }
}

/// Call it when a thread has begun to wait. If the thread holds the processor of an event loop, the
/// monitor must take that away.
pub(crate) fn wake_monitor_if_needed(tree: &mut Tree, id: Id) {
    let is_idle = tree.tasks.thread(id).request.as_ref().is_some_and(|it| is_idle_wait(it));
    let Some(go) = event_loop(tree, id).filter(|go| !is_idle && go.monitor != Some(id)) else {
        return;
    };
    go.ticks_due = TICKS_PER_HANDOVER;
    let Some(monitor) = go.monitor.filter(|it| tree.tasks.threads.contains_key(it)) else { return };
    let shortened = tree.tasks.change_wait(monitor, |thread| {
        let sleep = thread.park_mut().filter(|park| matches!(park.wait.event, Event::Sleep))?;
        let deadline = sleep.wait.deadline.as_mut()?;
        deadline.ns = deadline.ns.min(tree.clock.now_ns + SHORTEST_TICK_NS);
        Some(())
    });
    if shortened.is_some() {
        // That sleep is the first of the ticks.
        event_loop(tree, id).map(GoLoop::next_sleep_ns);
    }
}

fn event_loop(tree: &mut Tree, id: Id) -> Option<&mut GoLoop> {
    if let Runtime::Go(go) = &mut tree.tasks.process_mut(id).runtime { Some(go) } else { None }
}

fn set_input_blocking(tree: &Tree, request: &Request, is_blocking: bool) {
    if let Ok(file) = tree.tasks.copy(request, libc::STDIN_FILENO)
        && fstat(&file).is_ok_and(|data| tree.streams.is_stdin(&data))
    {
        let flags = if is_blocking { OFlag::empty() } else { OFlag::O_NONBLOCK };
        fcntl(&file, FcntlArg::F_SETFL(flags)).expect("a pipe accepts this flag");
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
fn is_idle_wait(call: &Call) -> bool {
    call.is(Sysno::epoll_pwait)
        || call.is(Sysno::futex) && call.int(1) == libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG
}
