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

use crate::linux::kernel::Id;
use crate::linux::kernel::arch::{MAX_WAITERS, SHORTCUT_CALLS, Sysno, patch_call_site};
use crate::linux::kernel::call::Call;
use crate::linux::loader::clock_page::Permits;
use crate::linux::models::futexes::{ANY, Word};
use crate::linux::net::stack::Stack;
use crate::linux::state::request::{Action, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::linux::state::{go_event_loop, spinning};

/// The number of a thread's trapped calls from one site after which the site is patched. Patching
/// costs about as much as five of them.
const CALLS_BEFORE_PATCH: u64 = 16;

/// Writes what the shortcuts of a thread need to know. Call it before the thread resumes.
pub(super) fn permit(tree: &mut Tree, id: Id) {
    let may_use_files = tree.signals.read_from_files == 0;
    let empty_polls = if may_use_files { spinning::empty_polls_left(tree, id) } else { 0 };
    // The first read of the input must be seen: it changes the limits on spinning, and shows how a
    // Go program reads.
    let may_read_input = tree.streams.has_been_read && !go_event_loop::awaits_reader(tree, id);
    // A log must have the results of reads and of `stat`.
    let is_unlogged = !tree.program.logs_calls;
    let Some(page) = &mut tree.page else { return };
    let (thread, machine) = (tree.tasks.thread(id), tree.machine.as_ref());
    page.permit(Permits {
        thread: id,
        process: thread.process,
        waiters: tree
            .futexes
            .private_addresses(tree.tasks.process(id).space, MAX_WAITERS + 1)
            .into_iter(),
        may_wake: !thread.spin.has_looped,
        may_read: may_use_files
            && is_unlogged
            && tree.storage.data_files.awaiting_read.is_empty()
            && !machine.is_some_and(|machine| machine.outside.awaits_read())
            && !tree.net.as_ref().is_some_and(Stack::has_readable_udp),
        may_read_input,
        // A simulated socket may have an error that the kernel does not know.
        may_read_empty: tree.net.is_none(),
        private_prefixes: machine
            .filter(|machine| is_unlogged && !machine.outside.awaits_look())
            .and_then(|machine| machine.paths.private_prefixes),
        may_stat_descriptors: is_unlogged
            && machine.is_some_and(|machine| !machine.may_have_own_descriptors),
        empty_polls,
    });
}

/// Applies what the shortcuts of a thread have recorded. Call it when the thread has stopped.
pub(super) fn apply(tree: &mut Tree, id: Id) {
    let Some(page) = &mut tree.page else { return };
    let wakes = page.take_wakes();
    tree.tasks.thread_mut(id).spin.empty_polls += page.take_empty_polls();
    let space = tree.tasks.process(id).space;
    for word in wakes.into_iter().filter_map(|address| Word::new(space, address, None).ok()) {
        tree.wake(&word, ANY, 1);
    }
}

/// Whether the shared page may answer such a call. Whether it did must not affect the run.
pub(super) fn may_answer(call: &Call) -> bool {
    has_shortcut(call) || matches!(call.name(), "clock_gettime" | "gettimeofday" | "time")
}

fn has_shortcut(call: &Call) -> bool {
    call.is(Sysno::getpid)
        || call.is(Sysno::gettid)
        || call.is(Sysno::futex) && call.int(1) == libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG
        || SHORTCUT_CALLS.contains(&call.number())
}

/// Counts a trapped call that a shortcut could have answered, and patches a frequent site.
pub(super) fn count_call_site(tree: &mut Tree, request: &Request, outcome: &Outcome) {
    let is_answerable = match request.name() {
        "read" => matches!(outcome, Ok(Action::Execute)),
        "epoll_wait" | "epoll_pwait" => request.int(3) == 0,
        _ => has_shortcut(request),
    };
    if !is_answerable || tree.page.is_none() {
        return;
    }
    let sites = &mut tree.tasks.thread_mut(request.id).calls_by_site;
    let count = sites.entry(request.position().instruction()).or_default();
    *count += 1;
    // Try again now and then: after an exec, other code is at this address.
    if *count >= CALLS_BEFORE_PATCH && count.is_power_of_two() {
        let site = request.position().call_instruction();
        let _unpatched_is_slower = patch_call_site(request.memory, site, request.number());
    }
}
