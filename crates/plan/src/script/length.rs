//! The time that a fault script needs.

use std::time::Duration;

use super::statement::{Start, Statement};
use crate::Plan;

/// How long operations continue after a statement that has extended the run.
const AFTERMATH: Duration = Duration::from_secs(5);

/// Extends a default time limit so that every statement of the plan's script happens in full.
/// A trigger may occur at any time within the default.
pub fn fit_time_limit(plan: &mut Plan) {
    let default = plan.time_limit;
    let mut time_limit = default;
    // An invalid script is reported when the plan is checked.
    for Statement { start, lasts, .. } in plan.check_script().unwrap_or_default() {
        let end = |start: Duration| start.saturating_add(lasts.unwrap_or_default());
        let needed = match *start {
            Start::At(start) if start < default && end(start) <= default => default,
            Start::At(start) => end(start).saturating_add(AFTERMATH),
            Start::When { after, .. } => end(default.saturating_add(after)),
        };
        time_limit = time_limit.max(needed);
    }
    plan.time_limit = time_limit;
}
