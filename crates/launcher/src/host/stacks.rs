//! Reports where a test has failed, in lines for the host's log.

use std::collections::BTreeSet;

use glomers_world::Frame;

use crate::{CaseReport, CaseStatus, FailureStack};

/// The limit of the lines of one execution.
const MAX_BYTES: usize = 256 << 10;
/// The watchers of a log see only the first 64 KiB of a line.
const MAX_LINE_BYTES: usize = 32 << 10;

/// The stacks of the failed attempts. If a case has the same message without a stack, its stack is
/// ambiguous, and is omitted.
pub(super) fn of_cases(cases: &[CaseReport]) -> Vec<FailureStack> {
    let failed = cases.iter().filter(|case| case.status != CaseStatus::Passed);
    let failures = failed.flat_map(|case| case.messages.iter().map(|it| (&case.name, it)));
    let (unlocated, located): (Vec<_>, Vec<_>) = failures.partition(|(_, it)| it.frames.is_empty());
    let unlocated = BTreeSet::from_iter(unlocated.iter().map(|(case, it)| (*case, &it.summary)));

    let mut stacks = Vec::new();
    for (case, message) in located {
        if !unlocated.contains(&(case, &message.summary)) {
            let frames = message.frames.iter().filter(|frame| !is_in_reporter(frame)).cloned();
            stacks.push(FailureStack::new(Some(case), &message.summary, frames.collect()));
        }
    }
    stacks
}

/// The lines of the first stacks.
pub(super) fn to_log(stacks: &[FailureStack]) -> String {
    let mut log = String::new();
    let mut seen = BTreeSet::new();
    for stack in stacks.iter().filter(|stack| seen.insert(*stack)) {
        let line = format!("{stack}\n");
        if line.len() <= MAX_LINE_BYTES && log.len() + line.len() <= MAX_BYTES {
            log += &line;
        }
    }
    log
}

/// Whether a frame is in one of the files that a built-in runner adds.
fn is_in_reporter(frame: &Frame) -> bool {
    let name = frame.file.rsplit('/').next().unwrap_or_default();
    name.starts_with("glomers_") || ["GlomersLauncher.java", "GlomersMarks.java"].contains(&name)
}
