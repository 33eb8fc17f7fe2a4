//! What the command line adds to a trail from outside its run: the requests of the run without
//! faults, and the lines of the project.

use glomers_trace::rows::Row;
use glomers_world::Frame;

use crate::source::SourceLine;
use crate::step::{Importance, Step};
use crate::trail::Trail;

/// A step has its own line, and that of its caller: many requests pass through one wrapper.
const MAX_LINES: usize = 2;

/// Whether a trail is about writes that only the run without faults has.
pub fn needs_usual_rows(trail: &Trail) -> bool {
    trail.details.excerpt.as_ref().is_some_and(|excerpt| excerpt.writes.has_missing())
}

/// Finds those writes in the rows of that run. They become steps in [`Trail::add_rows`].
pub fn add_usual_rows(trail: &mut Trail, rows: &mut dyn Iterator<Item = Row>) {
    if let Some(excerpt) = &mut trail.details.excerpt {
        excerpt.writes.read_usual(rows);
    }
}

/// Gives each step of a trail the innermost of its frames that `find` has in the project.
pub fn add_source_lines(trail: &mut Trail, find: &mut dyn FnMut(&Frame) -> Option<SourceLine>) {
    for step in &mut trail.steps {
        let mut lines = Vec::new();
        for line in step.frames.iter().filter_map(&mut *find) {
            // A closure or a recursion has several frames on one line.
            if !lines.iter().any(|known: &SourceLine| known.is_at(&line)) {
                lines.push(line);
            }
            if lines.len() == MAX_LINES {
                break;
            }
        }
        step.source = lines;
    }
}

/// The lines of a step, the innermost first.
pub fn source_lines(step: &Step) -> &[SourceLine] {
    &step.source
}

/// Whether a step is needed to understand the failure: a witness, its fault, or its request.
pub fn is_central(step: &Step) -> bool {
    step.is_essential() || step.importance() == Importance::Cause
}

/// Whether a trail has a cause or a default explanation. Its key steps are then more than context.
pub fn is_explained(trail: &Trail) -> bool {
    trail.cause().is_some() || trail.details.has_lead
}

/// Whether a stored trail has steps that its run may no longer yield: the names of requests need
/// the captured traffic, and source lines need the project as it was.
pub fn is_complete(trail: &Trail) -> bool {
    trail.steps.iter().any(|step| step.is_traffic || !step.source.is_empty())
}
