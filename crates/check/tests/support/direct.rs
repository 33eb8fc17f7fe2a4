//! Runs a checker without its guard, for histories of completions only, which the checker accepts
//! but [`check`](glomers_check::check) rejects.

use glomers_check::{Checker, History, Verdict};

/// Feeds a history to a checker unchanged.
pub(crate) fn observe(history: &History, checker: impl Checker + 'static) -> Verdict {
    let mut checker = Box::new(checker);
    history.operations().iter().for_each(|operation| checker.observe(operation));
    checker.finish()
}
