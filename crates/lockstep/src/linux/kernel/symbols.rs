//! The names of the functions on a stopped thread's stack.

use std::iter;

use super::Tid;
use super::arch::Registers;
use super::elf::{DYNAMIC_SYMBOLS, Executable, SYMBOLS, Section, field};
use super::memory::Memory;
use super::procfs::{self, Mapping};

const MAX_FRAMES: usize = 8;
/// The size of an `Elf64_Sym`, and the type of a function.
const SYMBOL_BYTES: usize = 24;
const FUNCTION: u8 = 2;
/// The first word of Go's table of functions since Go 1.18, and since Go 1.20.
const GO_MAGIC_NUMBERS: [u32; 2] = [0xffff_fff0, 0xffff_fff1];

/// The function in which a thread is, and its callers as far as frame pointers lead to code.
pub(crate) fn stack(tid: Tid, registers: &Registers) -> Vec<String> {
    let mappings = procfs::mappings(tid).unwrap_or_default();
    let name = |address: u64| {
        let is_code = |it: &&Mapping| it.is_executable && it.range.contains(&address);
        Some(describe(mappings.iter().find(is_code)?, address).escape_debug().to_string())
    };
    iter::once(registers.instruction()).chain(callers(tid, registers)).map_while(name).collect()
}

/// Whether a Go function is among the callers of a stopped thread. It is also false if that can't
/// be determined: for C code, position-independent executables, and unknown versions of Go.
pub(crate) fn is_called_by_go_function(function: &str, tid: Tid, registers: &Registers) -> bool {
    let Some(executable) = Executable::of(tid) else { return false };
    let Some(table) = GoTable::of(&executable) else { return false };
    callers(tid, registers).map_while(|caller| table.name_of(caller)).any(|name| name == function)
}

/// An address inside each calling instruction, innermost first.
fn callers(tid: Tid, registers: &Registers) -> impl Iterator<Item = u64> {
    let frame_at = move |address| Memory(tid).words::<2>(address).ok();
    let frames = iter::successors(frame_at(registers.frame()), move |[next, _]| frame_at(*next));
    frames.take(MAX_FRAMES).map(|[_, caller]| caller.wrapping_sub(1))
}

fn describe(mapping: &Mapping, address: u64) -> String {
    let position = address - mapping.range.start + mapping.offset;
    let Some(executable) = Executable::open(&mapping.name) else {
        return "generated code".to_owned();
    };
    let linked = executable.address_of(position).unwrap_or(position);
    let symbol = |kind| symbol_at(&executable, kind, linked);
    let name = symbol(SYMBOLS)
        .or_else(|| GoTable::of(&executable)?.name_of(linked))
        .or_else(|| symbol(DYNAMIC_SYMBOLS));
    match name {
        // The alternate form omits the hash.
        Some(name) => format!("{:#}", rustc_demangle::demangle(&name)),
        None => format!("{}+{linked:#x}", mapping.name.rsplit('/').next().unwrap_or_default()),
    }
}

/// The name of the function at an address, from a table of symbols.
fn symbol_at(executable: &Executable, kind: u32, address: u64) -> Option<String> {
    let table = executable.section_of_type(kind)?;
    let symbols = executable.bytes(table, 0, table.size as usize)?;
    let name = symbols.chunks_exact(SYMBOL_BYTES).find_map(|symbol| {
        let [start, size] = [field(symbol, 8)?, field(symbol, 16)?].map(u64::from_le_bytes);
        let is_match = symbol[4] & 15 == FUNCTION && address.checked_sub(start)? < size;
        field(symbol, 0).map(u32::from_le_bytes).filter(|_| is_match)
    })?;
    executable.string(executable.linked_to(table)?, name.into())
}

/// The table of all functions that even a stripped Go program has. Its format is `pcHeader` in
/// Go's `runtime/symtab.go`. All positions are offsets in `section`.
struct GoTable<'a> {
    executable: &'a Executable,
    section: Section,
    code: Section,
    count: u64,
    names: u64,
    /// For each function, in order of address: its offset in `code`, and its details' offset from
    /// here.
    index: u64,
}

impl GoTable<'_> {
    fn of(executable: &Executable) -> Option<GoTable<'_>> {
        let section = executable.section_named(".gopclntab")?;
        let code = executable.section_named(".text")?;
        executable.u32(section, 0).filter(|magic| GO_MAGIC_NUMBERS.contains(magic))?;
        let field = |offset| executable.u32(section, offset).map(u64::from);
        let (count, names, index) = (field(8)?, field(32)?, field(64)?);
        Some(GoTable { executable, section, code, count, names, index })
    }

    /// The name of the function that contains an address.
    fn name_of(&self, address: u64) -> Option<String> {
        let offset = address.checked_sub(self.code.address).filter(|it| *it < self.code.size)?;
        let word = |position| self.executable.u32(self.section, position).map(u64::from);
        let (mut first, mut end) = (0, self.count);
        while end - first > 1 {
            let middle = first.midpoint(end);
            if word(self.index + 8 * middle)? <= offset { first = middle } else { end = middle }
        }
        let details = self.index + word(self.index + 8 * first + 4)?;
        self.executable.string(self.section, self.names + word(details + 4)?)
    }
}
