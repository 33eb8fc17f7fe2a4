//! The source lines that have led a thread to where it is.
//!
//! A wrong line is worse than none. So a stack ends at the first function that does work which was
//! queued elsewhere, such as an event loop, at the first one whose line can't be read, and at the
//! first one whose caller is not certain. Only code that has no source is skipped.

use std::fs;
use std::os::unix::fs::MetadataExt;

use super::Code;
use super::names::PYTHON;
use super::python::Interpreter;
use crate::frames::Frame;
use crate::linux::kernel::Tid;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::Memory;

/// How many calls of a stack are read. Those of an ORM alone may be several dozen.
const MAX_CALLS: usize = 256;

/// Reads the stacks of the threads in one process.
#[derive(Debug)]
pub(crate) struct StackReader {
    code: Code,
    python: Option<Interpreter>,
}

impl StackReader {
    /// `None` if the process has no lines, or only those of a virtual machine or of the supervisor.
    pub(crate) fn of(tid: Tid) -> Option<StackReader> {
        let file = |path: &str| fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
        if file(&format!("/proc/{tid}/exe")) == file("/proc/self/exe") {
            return None;
        }
        let code = Code::of(tid);
        let python = match code.modules.iter().find(|module| module.binary.runtime.is_some()) {
            Some(module) if module.binary.runtime == Some(PYTHON) => {
                Some(Interpreter::of(&module.binary, module.bias, Memory(tid))?)
            }
            None if code.modules.iter().any(|module| module.binary.has_lines()) => None,
            _ => return None,
        };
        Some(StackReader { code, python })
    }

    /// The frames of a stopped thread, innermost first.
    pub(crate) fn frames(&mut self, tid: Tid, registers: &Registers) -> Option<Vec<Frame>> {
        let Some(python) = &mut self.python else {
            return Some(self.native_frames(tid, registers));
        };
        let stack = python.stack(Memory(tid), registers.thread_pointer(tid).ok()?, MAX_CALLS)?;
        // An event loop in C, such as uvloop, has no frame that would show where a callback ends.
        let is_certain = stack.is_of_task || !self.is_in_event_loop(tid, registers);
        is_certain.then_some(stack.frames)
    }

    fn native_frames(&mut self, tid: Tid, registers: &Registers) -> Vec<Frame> {
        let mut frames = Vec::new();
        for address in self.addresses(tid, registers) {
            let Some((binary, linked)) = self.code.resolve(address) else { break };
            let calls = binary.calls(linked);
            frames.extend_from_slice(&calls.frames);
            if calls.ends_stack {
                break;
            }
        }
        frames.truncate(MAX_CALLS);
        frames
    }

    fn is_in_event_loop(&mut self, tid: Tid, registers: &Registers) -> bool {
        let addresses = self.addresses(tid, registers);
        let calls = addresses.into_iter().map_while(|address| self.code.resolve(address));
        // A greenlet has frames of its own, but shares the machine's stack with its event loop.
        let mut own_calls = calls.take_while(|(binary, _)| !binary.name.starts_with("_greenlet."));
        own_calls.any(|(binary, linked)| binary.dispatches_at(linked))
    }

    /// A thread's instruction, and an address in each call that is certain.
    fn addresses(&mut self, tid: Tid, registers: &Registers) -> Vec<u64> {
        let addresses = certain_addresses(&self.code, tid, registers);
        let is_known = |&it: &u64| self.code.resolve(it).is_some() || self.code.is_generated(it);
        if addresses.last().is_none_or(is_known) {
            return addresses;
        }
        // The process may have loaded another library.
        self.code = Code::of(tid);
        certain_addresses(&self.code, tid, registers)
    }
}

fn certain_addresses(code: &Code, tid: Tid, registers: &Registers) -> Vec<u64> {
    let mut addresses = Vec::new();
    for address in code.addresses(tid, registers).take(MAX_CALLS) {
        addresses.push(address);
        if !code.resolve(address).is_some_and(|(binary, linked)| binary.can_unwind(linked)) {
            break;
        }
    }
    addresses
}
