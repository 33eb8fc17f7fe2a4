//! What programs that were written for earlier versions still call.

use glomers_check::Operation;

use crate::plan::Plan;

/// The entries of a history, one per line. A run's [`Trail`](crate::diagnosis::trail::Trail)
/// explains it.
#[doc(hidden)]
pub fn story(_plan: &Plan, history: &[Operation]) -> String {
    history.iter().map(|entry| entry.to_text_line() + "\n").collect()
}
