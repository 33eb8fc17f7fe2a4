//! The table of all functions that even a stripped Go program has. Its format is `pcHeader` in Go's
//! `runtime/symtab.go`, and that of a function's details is `_func` in `runtime/runtime2.go`.

use std::ops::Range;

use gimli::{EndianSlice, LittleEndian, Reader};

use crate::linux::kernel::arch::INSTRUCTION_ALIGNMENT;
use crate::linux::kernel::elf::{Executable, Section};

/// The first word of the table since Go 1.18, and since Go 1.20.
const MAGIC_NUMBERS: [u32; 2] = [0xffff_fff0, 0xffff_fff1];
/// The fields of the header. Those from `NAMES` on are offsets in the section.
const COUNT: u64 = 8;
const TEXT: u64 = 24;
const NAMES: u64 = 32;
const UNITS: u64 = 40;
const FILES: u64 = 48;
const VALUES: u64 = 56;
/// For each function, in order of address: its offset in the code, and that of its details.
const INDEX: u64 = 64;
/// The fields of a function's details.
const NAME: u64 = 4;
const FILE_VALUES: u64 = 20;
const LINE_VALUES: u64 = 24;
const UNIT: u64 = 32;
const MAX_VALUES_BYTES: u64 = 16 << 10;

pub(super) struct GoTable<'a> {
    executable: &'a Executable,
    section: Section,
    /// The address of the first function.
    pub(super) text: u64,
    count: u64,
    index: u64,
}

impl GoTable<'_> {
    /// `text` is the address of the first function, if the caller knows it.
    pub(super) fn of(executable: &Executable, text: Option<u64>) -> Option<GoTable<'_>> {
        let mut names = [".gopclntab", ".data.rel.ro.gopclntab"].into_iter();
        let section = names.find_map(|name| executable.section_named(name))?;
        executable.u32(section, 0).filter(|magic| MAGIC_NUMBERS.contains(magic))?;
        let field = |offset| executable.u32(section, offset).map(u64::from);
        // Newer versions leave the field empty. Only an external linker puts other code first.
        let is_only_go = || executable.section_named(".init").is_none();
        let text = text.or(field(TEXT).filter(|it| *it != 0)).or_else(|| {
            executable.section_named(".text").filter(|_| is_only_go()).map(|it| it.address)
        })?;
        Some(GoTable { executable, section, text, count: field(COUNT)?, index: field(INDEX)? })
    }

    pub(super) fn functions(&self) -> impl Iterator<Item = (Range<u64>, String)> {
        (0..self.count).map_while(|it| Some((self.start(it)?..self.start(it + 1)?, self.name(it)?)))
    }

    pub(super) fn name_at(&self, address: u64) -> Option<String> {
        self.name(self.find(address)?)
    }

    /// The file and the line of an instruction, unless it is inlined from another file.
    pub(super) fn line_at(&self, address: u64) -> Option<(String, u32)> {
        let function = self.find(address)?;
        let offset = address - self.start(function)?;
        let file = self.value(function, FILE_VALUES, offset)?;
        let line = self.value(function, LINE_VALUES, offset)?;
        let entry = self.word(UNITS)? + 4 * (self.detail(function, UNIT)? + u64::from(file));
        let path = self.executable.string(self.section, self.word(FILES)? + self.word(entry)?)?;
        (file == self.value(function, FILE_VALUES, 0)?).then_some((path, line))
    }

    /// The number of the function that contains an address.
    fn find(&self, address: u64) -> Option<u64> {
        let (mut first, mut end) = (0, self.count);
        while end - first > 1 {
            let middle = first.midpoint(end);
            if self.start(middle)? <= address { first = middle } else { end = middle }
        }
        (self.start(first)?..self.start(end)?).contains(&address).then_some(first)
    }

    fn start(&self, function: u64) -> Option<u64> {
        self.text.checked_add(self.word(self.index + 8 * function)?)
    }

    fn name(&self, function: u64) -> Option<String> {
        self.executable.string(self.section, self.word(NAMES)? + self.detail(function, NAME)?)
    }

    fn detail(&self, function: u64, field: u64) -> Option<u64> {
        self.word(self.index + self.word(self.index + 8 * function + 4)? + field)
    }

    /// The value at an offset in a function. Each entry of a list has a zigzag-encoded change of
    /// the value, and the length of the code for which the new value holds.
    fn value(&self, function: u64, list: u64, offset: u64) -> Option<u32> {
        let start = self.word(VALUES)? + self.detail(function, list).filter(|it| *it != 0)?;
        let length = self.section.size.checked_sub(start)?.min(MAX_VALUES_BYTES);
        let bytes = self.executable.bytes(self.section, start, length as usize)?;
        let mut entries = EndianSlice::new(&bytes, LittleEndian);
        let (mut value, mut end) = (-1, 0);
        while end <= offset {
            let change = i64::from(entries.read_uleb128_u32().ok()?);
            value += (change >> 1) ^ -(change & 1);
            end += u64::from(entries.read_uleb128_u32().ok()?) * INSTRUCTION_ALIGNMENT as u64;
        }
        value.try_into().ok()
    }

    fn word(&self, offset: u64) -> Option<u64> {
        self.executable.u32(self.section, offset).map(u64::from)
    }
}
