//! The source lines of stalls. The journal describes a stall without directories, and without the
//! lines of an interpreted language.

use glomers_world::Stacks;

use crate::trail::Trail;

/// Gives the step of each stall the stack of its thread.
pub fn add_stall_frames(trail: &mut Trail, stacks: &Stacks) {
    for step in trail.steps.iter_mut().filter(|step| step.is_fault() && step.frames.is_empty()) {
        step.frames = stacks.at(step.sequence);
    }
}
