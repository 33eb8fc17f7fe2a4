//! Ends the waits that another machine can end, through a volume that both share.
//!
//! Many calls that release a lock or change a file are not trapped. So any turn on another machine,
//! and the end of one, counts as a possible change.

use nix::libc;

use super::thread::{Resume, Thread};
use super::tree::Tree;
use super::wait::Event;
use crate::linux::kernel::Id;
use crate::linux::models::machine::PrivateMachine;

impl Tree {
    pub(crate) fn has_volumes(&self) -> bool {
        self.machine.as_ref().is_some_and(PrivateMachine::has_volumes)
    }
}

/// Whether another machine has run since the program's last step.
fn may_have_changed(tree: &Tree) -> bool {
    tree.has_volumes() && tree.machine.as_ref().is_some_and(PrivateMachine::has_missed_activity)
}

/// Whether a wait that can't be polled may have ended: one for a lock, a signal or a futex.
pub(crate) fn have_news(tree: &Tree) -> bool {
    let is_refused = |thread: &Thread| matches!(thread.event(), Some(Event::Change));
    may_have_changed(tree)
        && (tree.signals.come_from_files
            || !tree.tasks.find_polled(is_refused).is_empty()
            || changed_futexes(tree).next().is_some())
}

/// Call it before a step. The step itself checks all other waits.
pub(crate) fn wake_futex_waiters(tree: &mut Tree) {
    if may_have_changed(tree) {
        for id in Vec::from_iter(changed_futexes(tree)) {
            tree.futexes.remove(id);
            tree.make_ready(id, Resume::Return(0));
        }
    }
}

/// The threads that wait on a word in shared memory whose value has changed. Another machine's
/// wake-up does not reach this one's queues, and a futex may wake without one.
fn changed_futexes(tree: &Tree) -> impl Iterator<Item = Id> {
    tree.futexes.waiters_in_shared_memory().filter(|&id| {
        tree.tasks.thread(id).request.as_ref().is_some_and(|call| {
            matches!(call.int(1) & libc::FUTEX_CMD_MASK, libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET)
                && call.memory.i32(call.argument(0)).is_ok_and(|value| value != call.int(2))
        })
    })
}
