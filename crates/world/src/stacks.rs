//! The stacks of the threads that have sent requests or stalled in a run.
//!
//! They are kept apart from the journal: they have the directories of the programs, and a run must
//! be the same with and without them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::iter;
use std::rc::Rc;

use glomers_lockstep::frames::Frame;
use serde::{Deserialize, Serialize};

/// Once a limit is reached, further stacks are left out.
const MAX_TEXT_BYTES: usize = 4 << 20;
const MAX_CALLS: usize = 200_000;
const MAX_RECORDS: usize = 500_000;
/// No more frames are read from a stored stack.
const MAX_DEPTH: usize = 256;

/// Stacks by the number of their record in the journal. They form a tree of calls, so that the
/// outer frames, which most of them share, are stored once.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Stacks {
    frames: Vec<Frame>,
    calls: Vec<Call>,
    /// The index of the innermost call of each record.
    records: BTreeMap<u64, usize>,
}

/// The index of a frame, and that of the call that has led to it.
type Call = (usize, Option<usize>);

/// Collects the stacks of a run. Its clones share them.
#[derive(Debug, Clone, Default)]
pub struct StackRecorder(Rc<RefCell<Interner>>);

#[derive(Debug, Default)]
struct Interner {
    stacks: Stacks,
    frame_indices: BTreeMap<Frame, usize>,
    call_indices: BTreeMap<Call, usize>,
    text_bytes: usize,
}

impl Stacks {
    /// Whether no stack is known.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// The stack for a record of the journal, innermost first. Empty if it is unknown.
    pub fn at(&self, sequence: u64) -> Vec<Frame> {
        let innermost = self.records.get(&sequence).and_then(|&index| self.calls.get(index));
        let calls = iter::successors(innermost, |&&(_, caller)| self.calls.get(caller?));
        calls.take(MAX_DEPTH).map_while(|&(frame, _)| self.frames.get(frame).cloned()).collect()
    }
}

impl StackRecorder {
    /// Removes the stacks, and returns them.
    pub fn take(&self) -> Stacks {
        self.0.take().stacks
    }

    pub(crate) fn add(&self, sequence: u64, frames: &[Frame]) {
        let mut interner = self.0.borrow_mut();
        if interner.is_full() {
            return;
        }
        let mut caller = None;
        for frame in frames.iter().rev() {
            let call = (interner.frame_index(frame), caller);
            caller = Some(interner.call_index(call));
        }
        if let Some(innermost) = caller {
            interner.stacks.records.insert(sequence, innermost);
        }
    }
}

impl Interner {
    fn is_full(&self) -> bool {
        self.text_bytes >= MAX_TEXT_BYTES
            || self.stacks.calls.len() >= MAX_CALLS
            || self.stacks.records.len() >= MAX_RECORDS
    }

    fn frame_index(&mut self, frame: &Frame) -> usize {
        if let Some(&index) = self.frame_indices.get(frame) {
            return index;
        }
        let index = self.stacks.frames.len();
        self.text_bytes += frame.file.len() + frame.function.as_ref().map_or(0, String::len);
        self.frame_indices.insert(frame.clone(), index);
        self.stacks.frames.push(frame.clone());
        index
    }

    fn call_index(&mut self, call: Call) -> usize {
        *self.call_indices.entry(call).or_insert_with(|| {
            self.stacks.calls.push(call);
            self.stacks.calls.len() - 1
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stack(lines: &[u32]) -> Vec<Frame> {
        lines.iter().map(|&line| Frame { file: "a.py".into(), line, function: None }).collect()
    }

    #[test]
    fn stacks_share_their_callers_and_survive_json() {
        let recorder = StackRecorder::default();
        let recorded = [(3, stack(&[1, 8, 9])), (5, stack(&[2, 8, 9])), (6, stack(&[]))];
        recorded.iter().for_each(|(sequence, frames)| recorder.add(*sequence, frames));
        let text = serde_json::to_string(&recorder.take()).unwrap();
        let stacks: Stacks = serde_json::from_str(&text).unwrap();
        assert_eq!(stacks.calls.len(), 4);
        for (sequence, frames) in recorded {
            assert_eq!(stacks.at(sequence), frames);
        }
    }

    #[test]
    fn a_damaged_tree_gives_bounded_stacks() {
        let records = BTreeMap::from([(0, 0), (1, 1), (2, 7)]);
        let stacks = Stacks { frames: stack(&[1]), calls: vec![(0, Some(0)), (9, None)], records };
        assert_eq!([0, 1, 2].map(|sequence| stacks.at(sequence).len()), [MAX_DEPTH, 0, 0]);
    }
}
