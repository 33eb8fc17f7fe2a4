//! Keeps the watchdog's nudges from changing a run.
//!
//! A nudge is a signal, and a pending signal makes some calls restart or return early. The thread
//! of such a call stops again at the call's end. Until then it is nudged only if it blocks or must
//! be killed, and a nudge that arrived after its trap is discarded before the call begins.

use std::time::Duration;

use super::loops;
use crate::linux::kernel::arch::Sysno;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::ptrace::{self, Status};
use crate::linux::kernel::{Id, Result, watchdog};
use crate::linux::state::tree::Tree;

/// With random nudges, one wait in this many gets a nudge at each [`Moment`].
const WAITS_PER_NUDGE: usize = 16;

/// When a thread gets a random nudge.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Moment {
    AfterResume,
    AtEachTick,
    AfterStop,
}

/// Waits until a running thread stops.
pub(super) fn wait(tree: &mut Tree, id: Id) -> Status {
    let ((process, tid), interrupt) = (tree.tasks.tids(id), tree.program.interrupt);
    let budget = tree.budget.remaining(&tree.tasks);
    if tree.tasks.thread(id).request.is_some() {
        return watchdog::wait(process, tid, budget, interrupt);
    }
    let moment = random_moment(tree);
    if moment == Some(Moment::AfterResume) {
        watchdog::nudge(process, tid);
    }
    let limit = match moment {
        Some(Moment::AtEachTick) => Duration::ZERO,
        _ => budget.min(loops::probe_interval(tree, id)),
    };
    let status = watchdog::wait(process, tid, limit, interrupt);
    if moment == Some(Moment::AfterStop) {
        watchdog::nudge(process, tid);
    }
    status
}

fn random_moment(tree: &mut Tree) -> Option<Moment> {
    let choice = tree.random_nudges.as_mut()?.below(WAITS_PER_NUDGE);
    // Otherwise the probes after these nudges would grow, and take most of a test's time.
    tree.spinning.fruitless_probes = 0;
    [Moment::AfterResume, Moment::AtEachTick, Moment::AfterStop].get(choice).copied()
}

/// Discards the pending nudge of a thread that is trapped at a call.
pub(super) fn discard(call: &Call) -> Result<()> {
    if ptrace::has_pending_nudge(call.tid())? {
        // The thread takes the signal between this call and its own, and the injector drops it.
        call.inject(|injector| injector.call(Sysno::getpid, &[]))?;
    }
    Ok(())
}
