//! The time that a fault script needs.

use std::time::Duration;

use super::{Start, Statement};
use crate::plan::Plan;

/// How long operations continue after a statement that has extended the run.
const AFTERMATH: Duration = Duration::from_secs(5);

/// Extends a default time limit so that every statement of the plan's script happens in full.
/// A trigger may occur at any time within the default.
pub fn fit_time_limit(plan: &mut Plan) {
    let default = plan.time_limit;
    // An invalid script is reported when the plan is checked.
    for Statement { start, lasts, .. } in super::of_plan(plan).unwrap_or_default() {
        let end = |start: Duration| start.saturating_add(lasts.unwrap_or_default());
        let needed = match start {
            Start::At(start) if start < default && end(start) <= default => default,
            Start::At(start) => end(start).saturating_add(AFTERMATH),
            Start::When { after, .. } => end(default.saturating_add(after)),
        };
        plan.time_limit = plan.time_limit.max(needed);
    }
}
