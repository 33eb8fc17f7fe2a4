//! Finds out whether a Go function is among the callers of a system call.
//!
//! Go keeps frame pointers, and a table of all functions even in stripped executables. The table's
//! format is `pcHeader` in Go's `runtime/symtab.go`.

use std::iter;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::elf::{Executable, Section};
use crate::linux::kernel::memory::read_words;
use crate::linux::kernel::sys::Tid;

/// The first word of the table since Go 1.18, and since Go 1.20.
const MAGIC_NUMBERS: [u32; 2] = [0xffff_fff0, 0xffff_fff1];
/// Without inlining, Go's standard library has six frames below an API such as `os.File.Read`.
const MAX_FRAMES: usize = 8;

/// Whether a stopped thread was called by the named function. It is also false if that can't be
/// determined: for C code, position-independent executables, and unknown versions of Go.
pub(super) fn is_called_by(function: &str, tid: Tid, registers: &Registers) -> bool {
    let Some(table) = Executable::of(tid).and_then(FunctionTable::read) else { return false };
    // Each frame begins with the previous frame pointer and the return address.
    let frame_at = |address| read_words::<2>(tid, address).ok();
    let frames = iter::successors(frame_at(registers.frame()), |[previous, _]| frame_at(*previous));
    let mut names = frames.take(MAX_FRAMES).map_while(|[_, caller]| table.name_of(caller));
    names.any(|name| table.executable.has_string(table.section, name, function))
}

/// All positions are offsets in `section`.
struct FunctionTable {
    executable: Executable,
    section: Section,
    code: Section,
    count: u64,
    names: u64,
    /// For each function, in order of address: its offset in `code`, and its details' offset from
    /// here.
    index: u64,
}

impl FunctionTable {
    fn read(executable: Executable) -> Option<FunctionTable> {
        let section = executable.section_named(".gopclntab")?;
        let code = executable.section_named(".text")?;
        executable.u32(section, 0).filter(|magic| MAGIC_NUMBERS.contains(magic))?;
        let field = |offset| executable.u32(section, offset).map(u64::from);
        let (count, names, index) = (field(8)?, field(32)?, field(64)?);
        Some(FunctionTable { executable, section, code, count, names, index })
    }

    /// The position of the name of the function that contains an address.
    fn name_of(&self, address: u64) -> Option<u64> {
        let offset = address.checked_sub(self.code.address).filter(|it| *it < self.code.size)?;
        let word = |position| self.executable.u32(self.section, position).map(u64::from);
        let (mut first, mut end) = (0, self.count);
        while end - first > 1 {
            let middle = first.midpoint(end);
            if word(self.index + 8 * middle)? <= offset { first = middle } else { end = middle }
        }
        let details = self.index + word(self.index + 8 * first + 4)?;
        Some(self.names + word(details + 4)?)
    }
}
