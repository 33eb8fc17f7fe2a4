//! Finds the instructions of a function at which a stall can reveal a race.
//!
//! A breakpoint in data, or in the middle of an instruction, would corrupt the program. So a
//! function has no sites unless it decodes without a contradiction.

use crate::linux::kernel::arch::{Control, Outline, outlines};

/// The reachable instructions that call a function or may access shared memory. `code` is a whole
/// function, which begins at `start`.
pub(crate) fn sites(code: &[u8], start: u64) -> Vec<Outline> {
    let (mut all, mut end) = (Vec::new(), start + code.len() as u64);
    for outline in outlines(code, start) {
        if outline.range.start >= end {
            break;
        }
        // Constants may follow the code.
        end = outline.data.filter(|it| (start + 1..end).contains(it)).unwrap_or(end);
        all.push(outline);
    }
    all.retain(|outline| outline.range.start < end);
    // Shortcuts rewrite the code around system calls.
    let has_system_call = all.iter().any(|outline| outline.control == Control::SystemCall);
    if has_system_call || all.last().is_none_or(|last| last.range.end != end) {
        return Vec::new();
    }
    let Some(reachable) = reachable(&all) else { return Vec::new() };
    let reached = all.into_iter().zip(reachable).filter_map(|(it, is)| is.then_some(it));
    reached.filter(|it| it.access.is_some() || it.control == Control::Call).collect()
}

/// Whether each instruction may be executed. `None` if a jump leads into the middle of one.
fn reachable(all: &[Outline]) -> Option<Vec<bool>> {
    let range = all.first()?.range.start..all.last()?.range.end;
    let (mut reached, mut pending) = (vec![false; all.len()], vec![0]);
    let mut has_table = false;
    while let Some(index) = pending.pop() {
        if index == all.len() || std::mem::replace(&mut reached[index], true) {
            continue;
        }
        let control = all[index].control;
        if let Control::Branch(target) | Control::Jump(target) = control
            && range.contains(&target)
        {
            pending.push(all.binary_search_by_key(&target, |it| it.range.start).ok()?);
        }
        match control {
            // A `switch` may continue anywhere.
            Control::IndirectJump if !std::mem::replace(&mut has_table, true) => {
                pending.extend(0..all.len());
            }
            Control::IndirectJump | Control::Jump(_) | Control::Return | Control::Trap => {}
            _ => pending.push(index + 1),
        }
    }
    Some(reached)
}
