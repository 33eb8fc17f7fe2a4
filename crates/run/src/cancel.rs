//! Cancellation of runs and searches.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use glomers_check::Interrupt;

/// A request to abandon runs whose results are no longer needed. Clones share their state.
///
/// ```
/// use glomers_run::cancel::Cancel;
/// let search = Cancel::default();
/// let (one, other) = (search.child(), search.child());
/// one.cancel();
/// assert!(!search.is_canceled() && !other.is_canceled());
/// search.cancel();
/// assert!(other.is_canceled());
/// ```
#[derive(Debug, Clone, Default)]
pub struct Cancel(Arc<State>);

#[derive(Debug, Default)]
struct State {
    is_canceled: AtomicBool,
    checkers: Interrupt,
    signal: Option<&'static AtomicUsize>,
    children: Mutex<Vec<Weak<State>>>,
}

impl Cancel {
    /// Also counts as canceled once a signal handler has stored its number in `signal`. That
    /// interrupts even a node's program that is computing; a checker's search ends only with
    /// [`cancel`](Self::cancel).
    pub fn on_signal(signal: &'static AtomicUsize) -> Self {
        Self(Arc::new(State { signal: Some(signal), ..State::default() }))
    }

    /// A token that is canceled with this one, and can also be canceled on its own.
    #[must_use]
    pub fn child(&self) -> Self {
        let child = Self(Arc::new(State { signal: self.0.signal, ..State::default() }));
        let mut children = self.children();
        children.retain(|child| child.strong_count() > 0);
        children.push(Arc::downgrade(&child.0));
        if self.is_canceled() {
            child.cancel();
        }
        child
    }

    /// Cancels this token and its descendants, permanently.
    pub fn cancel(&self) {
        self.0.is_canceled.store(true, Ordering::SeqCst);
        self.children().iter().filter_map(Weak::upgrade).for_each(|child| Self(child).cancel());
        // After the flag, so that the verdict of an interrupted checker is always discarded.
        self.0.checkers.raise();
    }

    /// Whether it was canceled, directly, through an ancestor or by a signal.
    pub fn is_canceled(&self) -> bool {
        self.0.is_canceled.load(Ordering::SeqCst) || self.signal().is_some()
    }

    /// The number of the signal that canceled it.
    pub fn signal(&self) -> Option<u8> {
        u8::try_from(self.0.signal?.load(Ordering::Relaxed)).ok().filter(|number| *number > 0)
    }

    /// The signal's number, for the watchdog of programs under virtual time.
    pub fn signal_source(&self) -> Option<&'static AtomicUsize> {
        self.0.signal
    }

    /// The form that checkers poll.
    pub fn interrupt(&self) -> Interrupt {
        self.0.checkers.clone()
    }

    fn children(&self) -> MutexGuard<'_, Vec<Weak<State>>> {
        self.0.children.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
