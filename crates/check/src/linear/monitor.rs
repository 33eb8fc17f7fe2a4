//! Decision procedures for the histories that need no search.

use std::fmt::Debug;

/// Decides histories of one object in polynomial time, where it can.
///
/// Deciding linearizability is NP-complete in general, but for many objects it is easy when no
/// value is written (or enqueued, or appended) twice, since every value that is seen then
/// identifies the operation that it came from.
pub trait Monitor<A>: Debug + Send {
    /// Whether the monitor can still decide the history if it includes this action. After the first
    /// `false` the monitor is not called again, and the search takes over.
    fn admits(&mut self, action: &A) -> bool;

    /// Whether these calls are linearizable. `None` if only a search can decide it.
    ///
    /// The calls are sorted by their beginning. All events (beginnings and ends) have distinct
    /// numbers. A call without an end may be left out of the order, or placed anywhere after its
    /// beginning.
    fn is_linearizable(&self, calls: &[Timed<'_, A>]) -> Option<bool>;

    /// The action of each call as if the values that `writes` wrote had never existed, or `None`
    /// for a call of which nothing remains. Every linearizable subset of the calls must stay
    /// linearizable. Returns `None` if the monitor cannot do this.
    fn erase(&self, _calls: &[Timed<'_, A>], _writes: &[&A]) -> Option<Vec<Option<A>>> {
        None
    }
}

/// An action with its interval.
#[derive(Debug)]
pub struct Timed<'a, A> {
    /// What the call did and saw.
    pub action: &'a A,
    /// The number of the event with which it began.
    pub begin: u64,
    /// The number of the event with which it ended, if it did.
    pub end: Option<u64>,
}

impl<A> Clone for Timed<'_, A> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<A> Copy for Timed<'_, A> {}

/// The end event of a call that never ends.
pub(super) const NEVER: u64 = u64::MAX;

impl<A> Timed<'_, A> {
    /// The number of the event with which it ended, or one that is after all others.
    pub(super) fn end_or_never(&self) -> u64 {
        self.end.unwrap_or(NEVER)
    }
}
