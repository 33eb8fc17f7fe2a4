//! The machine code in a process, and where in it a stopped thread is.
//!
//! - `binary`: the functions of an executable or a library; `go_table`: those of a Go program;
//! - `names`: what the name of a function or a source file says about its origin;
//! - `lines`: source lines, from DWARF; `unwind`: the callers of a function;
//! - `stack_reader`: the source lines of a thread's stack; `python`: those of CPython;
//! - `sites`: the instructions of a function that can safely have a breakpoint.

mod binary;
mod go_table;
mod lines;
mod names;
mod python;
mod sites;
mod stack_reader;
mod unwind;

use std::iter;
use std::ops::Range;
use std::sync::Arc;

pub(crate) use self::binary::Binary;
use self::go_table::GoTable;
pub(crate) use self::names::Origin;
pub(crate) use self::sites::sites;
pub(crate) use self::stack_reader::StackReader;
use self::unwind::Frame;
use super::arch::{Registers, is_supervisors};
use super::elf::Executable;
use super::memory::Memory;
use super::{Tid, procfs};

/// How many functions of a stack are listed, and how many are searched for the program's own.
const LISTED_FRAMES: usize = 9;
const SEARCHED_FRAMES: usize = 32;

/// The executable mappings of a process.
#[derive(Debug, Clone, Default)]
pub(crate) struct Code {
    pub(crate) modules: Vec<Module>,
    /// The mappings that the program can change, as a JIT compiler does.
    pub(crate) generated: Vec<Range<u64>>,
}

/// The code of a binary in a process.
#[derive(Debug, Clone)]
pub(crate) struct Module {
    pub(crate) range: Range<u64>,
    /// How far it is loaded from the address at which it is linked.
    bias: u64,
    pub(crate) binary: Arc<Binary>,
}

impl Code {
    pub(crate) fn of(tid: Tid) -> Code {
        let mut code = Code::default();
        for mapping in procfs::mappings(tid).unwrap_or_default() {
            let is_kernels = mapping.name.starts_with("[v") || mapping.name == "[stack]";
            if !mapping.is_executable || is_kernels || is_supervisors(mapping.range.start) {
                continue;
            }
            let is_fixed =
                mapping.name.starts_with('/') && !mapping.is_writable && !mapping.is_shared;
            let module =
                is_fixed.then(|| Binary::open(&mapping.name)).flatten().and_then(|binary| {
                    let bias = mapping.range.start.wrapping_sub(binary.address_of(mapping.offset)?);
                    Some(Module { range: mapping.range.clone(), bias, binary })
                });
            match module {
                Some(module) => code.modules.push(module),
                None => code.generated.push(mapping.range),
            }
        }
        code
    }

    /// The binary that contains an address, and the address at which that is linked.
    pub(crate) fn resolve(&self, address: u64) -> Option<(&Binary, u64)> {
        let module = self.modules.iter().find(|module| module.range.contains(&address))?;
        Some((&module.binary, address.wrapping_sub(module.bias)))
    }

    pub(crate) fn is_generated(&self, address: u64) -> bool {
        self.generated.iter().any(|range| range.contains(&address))
    }

    /// The language whose interpreter or virtual machine the process runs.
    pub(crate) fn runtime(&self) -> Option<&'static str> {
        self.modules.iter().find_map(|module| module.binary.runtime)
    }

    /// The function in which a thread is, and its callers.
    pub(crate) fn stack(&self, tid: Tid, registers: &Registers) -> Vec<String> {
        let name = |address| match self.resolve(address) {
            Some((binary, linked)) => Some(binary.describe(linked).escape_debug().to_string()),
            None if is_supervisors(address) && address != registers.instruction() => None,
            None => (self.is_generated(address) || is_supervisors(address))
                .then(|| "generated code".to_owned()),
        };
        self.addresses(tid, registers).take(LISTED_FRAMES).map_while(name).collect()
    }

    /// The two innermost of the program's own functions on a thread's stack, with their lines if
    /// known. Without any, those of libraries. A misplaced lock is usually the caller's mistake.
    pub(crate) fn location(&self, tid: Tid, registers: &Registers) -> Option<String> {
        let frames = || {
            self.addresses(tid, registers).take(SEARCHED_FRAMES).map_while(|it| self.resolve(it))
        };
        [Origin::Own, Origin::Library].into_iter().find_map(|origin| {
            let functions = frames().flat_map(|(binary, linked)| binary.locations(linked, origin));
            functions.take(2).reduce(|inner, outer| format!("{inner}, called by {outer}"))
        })
    }

    /// A thread's instruction, and an address inside each calling instruction.
    fn addresses(&self, tid: Tid, registers: &Registers) -> impl Iterator<Item = u64> {
        let caller = move |frame: &Frame| {
            let by_table = |(binary, linked): (&Binary, u64)| {
                binary.frames.as_ref()?.caller(frame, linked, Memory(tid))
            };
            self.resolve(frame.address).and_then(by_table).or_else(|| frame.caller(Memory(tid)))
        };
        iter::successors(Some(Frame::of(registers)), caller).map(|frame| frame.address)
    }
}

impl Module {
    /// Where a linked address is in the process, if this mapping contains it.
    pub(crate) fn loaded(&self, linked: u64) -> Option<u64> {
        Some(linked.wrapping_add(self.bias)).filter(|address| self.range.contains(address))
    }
}

/// Whether a Go function is among the callers of a stopped thread. It is also false if that can't
/// be determined: for C code, position-independent executables, and unknown versions of Go.
pub(crate) fn is_called_by_go_function(function: &str, tid: Tid, registers: &Registers) -> bool {
    let Some(executable) = Executable::of(tid) else { return false };
    let text = executable.section_named(".text").map(|section| section.address);
    let Some(table) = text.and_then(|it| GoTable::of(&executable, Some(it))) else { return false };
    let frames = iter::successors(Some(Frame::of(registers)), |it| it.caller(Memory(tid)));
    let callers = frames.take(LISTED_FRAMES).skip(1);
    callers.map_while(|caller| table.name_at(caller.address)).any(|name| name == function)
}
