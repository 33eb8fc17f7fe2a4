//! The stacks of a program's threads. Reading them changes nothing in the program.

use std::collections::BTreeMap;

use super::tasks::Tasks;
use crate::frames::{Frame, Senders};
use crate::linux::kernel::Id;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::code::StackReader;
use crate::linux::models::futexes::AddressSpace;

#[derive(Debug, Default)]
pub(crate) struct Stacks {
    /// `None` for a process without useful stacks.
    readers: BTreeMap<AddressSpace, Option<StackReader>>,
    pub(super) senders: Senders,
    /// The stack that a thread has announced for its next write, if that is to this descriptor.
    pub(super) announced: Option<((Id, i32), Vec<Frame>)>,
}

impl Stacks {
    pub(super) fn read(&mut self, tasks: &Tasks, id: Id, registers: &Registers) -> Vec<Frame> {
        let space = tasks.process(id).space;
        let tid = tasks.thread(id).tid;
        if !self.readers.contains_key(&space) {
            self.readers.retain(|space, _| tasks.processes.values().any(|it| it.space == *space));
        }
        let reader = self.readers.entry(space).or_insert_with(|| StackReader::of(tid));
        reader.as_mut().and_then(|reader| reader.frames(tid, registers)).unwrap_or_default()
    }
}
