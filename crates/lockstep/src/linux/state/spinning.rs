//! Pauses a thread whose calls show that it never waits, since time would not pass otherwise.

use super::request::{Action, Request};
use super::thread::ThreadSpin;
use super::tree::Tree;
use super::wait::{Event, Wait};
use crate::linux::kernel::Id;
use crate::linux::models::clock::Deadline;
use crate::linux::models::spin::{
    BACKGROUND_LIMITS, Pause, SPIN_LIMITS, STARTUP_LIMITS, SpinLimits,
};
use crate::outcome::Notice;

/// Counts a clock read, a yield or an empty poll, and returns a pause if one is due.
pub(crate) fn count_clock_read(tree: &mut Tree, request: &Request) -> Option<Action> {
    collect_clock_reads(tree);
    let limits = limits(tree, request.id);
    let spin = &mut tree.tasks.thread_mut(request.id).spin;
    let pause = spin.clock.observe(request.position().call_site(), limits);
    grant_clock_reads(tree, request.id);
    Some(paused(tree, pause?))
}

/// Counts a query that a loop may repeat until its answer changes. `subject` tells different
/// queries from one call site apart.
pub(crate) fn count_query(tree: &mut Tree, request: &Request, subject: &[u8]) -> Option<Action> {
    let mix = |hash: u64, &byte: &u8| hash.rotate_left(7).wrapping_mul(31) ^ u64::from(byte);
    let position = request.position();
    let site = (subject.iter().fold(position.instruction(), mix), position.stack());
    let pause = tree.tasks.thread_mut(request.id).spin.queries.observe(site, SPIN_LIMITS)?;
    Some(paused(tree, pause))
}

/// Counts any other trapped call.
pub(crate) fn count_work(tree: &mut Tree) -> Option<Action> {
    let pause = tree.spinning.workload.add(1)?;
    Some(paused(tree, pause))
}

fn paused(tree: &mut Tree, pause: Pause) -> Action {
    Wait::for_event(Event::Pause).retried_at(Some(begin_pause(tree, pause))).into()
}

/// Records a pause, and returns its end.
pub(crate) fn begin_pause(tree: &mut Tree, pause: Pause) -> Deadline {
    tree.counters.pauses += 1;
    if pause.is_notable {
        tree.notice(Notice::LookedAtClockWithoutWaiting);
    }
    tree.clock.after(pause.length_ns)
}

/// Allows the running thread as many reads of the clock page as are certain not to cause a pause.
pub(crate) fn grant_clock_reads(tree: &mut Tree, id: Id) {
    collect_clock_reads(tree);
    let limits = limits(tree, id);
    if let Some(page) = &mut tree.page {
        page.grant(id, &tree.tasks.thread(id).spin.clock, limits);
    }
}

/// Adds the reads of the clock page to those that the supervisor has trapped.
pub(crate) fn collect_clock_reads(tree: &mut Tree) {
    let Some(reader) = tree.page.as_ref().map(|page| page.reader) else { return };
    let limits = limits(tree, reader);
    if let Some(page) = &mut tree.page
        && let Some(thread) = tree.tasks.threads.get_mut(&reader)
    {
        page.count(&mut thread.spin.clock, limits);
    }
}

/// Forgets what a thread has done, when it waits by itself or executes a new program.
pub(crate) fn reset(tree: &mut Tree, id: Id) {
    collect_clock_reads(tree);
    tree.tasks.thread_mut(id).spin = ThreadSpin::default();
    grant_clock_reads(tree, id);
}

/// How many more polls of a thread may find nothing and still return immediately.
///
/// The number is limited for a thread whose wait has just timed out. If it keeps polling, its
/// program waits until the clock is past the deadline, not at it, and would spin until then.
pub(crate) fn empty_polls_left(tree: &Tree, id: Id) -> u64 {
    let thread = tree.tasks.thread(id);
    if thread.expired_at_ns == Some(tree.clock.now_ns) {
        tree.program.polls_after_timeout.saturating_sub(thread.spin.empty_polls)
    } else {
        u64::MAX
    }
}

fn limits(tree: &Tree, id: Id) -> SpinLimits {
    match tree.streams.has_been_read {
        false => STARTUP_LIMITS,
        true if tree.tasks.processes.contains_key(&id) => SPIN_LIMITS,
        true => BACKGROUND_LIMITS,
    }
}
