//! The table of all functions that even a stripped Go program has. Its format is `pcHeader` in Go's
//! `runtime/symtab.go`, and that of a function's details is `_func` in `runtime/runtime2.go`.

use std::ops::Range;

use gimli::{EndianSlice, LittleEndian, Reader};

use super::lines::Line;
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
const LIST_COUNT: u64 = 28;
const UNIT: u64 = 32;
/// The highest byte of this word is the number of its data.
const DATA_COUNT: u64 = 40;
/// Since Go 1.20, the offsets of further lists of values begin here. Those of its data follow.
const LISTS: u64 = 44;
/// The list with the index of the inlined call at each instruction, and the data with those calls.
const INLINED_CALL_VALUES: u64 = LISTS + 4 * 2;
const INLINED_CALLS: u64 = 3;
/// The size of an `inlinedCall`, and its fields.
const INLINED_CALL_BYTES: u64 = 16;
const CALLEE_NAME: u64 = 4;
const CALLER_OFFSET: u64 = 8;
const CALLEE_LINE: u64 = 12;
/// The offset of data that a function does not have.
const NO_DATA: u64 = u32::MAX as u64;
/// How many words of `moduledata` are candidates for `gofunc`, and how many functions test each.
const MODULE_WORDS: usize = 80;
const SAMPLED_FUNCTIONS: usize = 16;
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
        let file = |offset| self.value(function, FILE_VALUES, offset);
        self.source(function, offset).filter(|_| file(offset) == file(0))
    }

    /// The line of an instruction, and those at which its function was inlined, innermost first.
    /// `data` is the result of [`Self::function_data`].
    pub(super) fn lines_at(&self, address: u64, data: u64) -> Option<Vec<Line>> {
        let function = self.find(address)?;
        let mut offset = address - self.start(function)?;
        let has_list = self.detail(function, LIST_COUNT)? > (INLINED_CALL_VALUES - LISTS) / 4;

        let mut lines = Vec::new();
        let mut inner_index = u32::MAX;
        while has_list && let Some(index) = self.value(function, INLINED_CALL_VALUES, offset) {
            // Each call is listed after the one that contains it.
            if index >= inner_index {
                return None;
            }
            let (name, caller_offset) = self.inlined_call(function, index, data)?;
            lines.push(Line { function: name, source: Some(self.source(function, offset)?) });
            (offset, inner_index) = (caller_offset, index);
        }
        let source = Some(self.source(function, offset)?);
        lines.push(Line { function: self.name(function)?, source });
        Some(lines)
    }

    /// The file and the line at an offset in a function.
    fn source(&self, function: u64, offset: u64) -> Option<(String, u32)> {
        let file = self.value(function, FILE_VALUES, offset)?;
        let line = self.value(function, LINE_VALUES, offset)?;
        let entry = self.word(UNITS)? + 4 * (self.detail(function, UNIT)? + u64::from(file));
        let path = self.executable.string(self.section, self.word(FILES)? + self.word(entry)?)?;
        Some((path, line))
    }

    /// The name of an inlined function, and an offset in `function` that has the line of its call.
    fn inlined_call(&self, function: u64, index: u32, data: u64) -> Option<(String, u64)> {
        let calls = data.checked_add(self.inlined_calls(function)?)?;
        let (section, calls) = self.executable.section_at(calls)?;
        let call = calls + INLINED_CALL_BYTES * u64::from(index);
        let word = |field| self.executable.u32(section, call + field).map(u64::from);

        // Other data would hardly have a line, the start of a name and a part of the function.
        word(CALLEE_LINE).filter(|line| *line > 0)?;
        let name = self.word(NAMES)? + word(CALLEE_NAME)?;
        let follows_name = self.executable.bytes(self.section, name.checked_sub(1)?, 1)? == [0];
        let offset = word(CALLER_OFFSET)?;
        let is_inside = self.start(function)? + offset < self.start(function + 1)?;
        let name = self.executable.string(self.section, name).filter(|it| it.contains('.'))?;
        (follows_name && is_inside).then_some((name, offset))
    }

    /// The offset of a function's inlined calls in the data of all functions, if it has any.
    fn inlined_calls(&self, function: u64) -> Option<u64> {
        self.detail(function, DATA_COUNT).filter(|word| word >> 24 > INLINED_CALLS)?;
        let field = LISTS + 4 * (self.detail(function, LIST_COUNT)? + INLINED_CALLS);
        self.detail(function, field).filter(|offset| *offset != NO_DATA)
    }

    /// The address of the data of all functions. `None` before Go 1.20.
    ///
    /// It is the field `gofunc` of `moduledata`, whose position depends on the version of Go. So
    /// this looks for the word from which the offsets of several functions lead to inlined calls.
    pub(super) fn function_data(&self) -> Option<u64> {
        self.executable.u32(self.section, 0).filter(|magic| *magic == MAGIC_NUMBERS[1])?;
        let functions = (0..self.count).take_while(|it| self.start(*it).is_some());
        let with_calls = functions.filter(|it| self.inlined_calls(*it).is_some());
        let sample = Vec::from_iter(with_calls.take(SAMPLED_FUNCTIONS));
        let leads_to_calls =
            |data: &u64| sample.iter().all(|it| self.inlined_call(*it, 0, *data).is_some());
        self.module()?.into_iter().find(leads_to_calls)
    }

    /// The first words of `moduledata`, which begins with the addresses of this table and of its
    /// names.
    fn module(&self) -> Option<Vec<u64>> {
        let mut names = [".go.module", ".noptrdata"].into_iter();
        let section = names.find_map(|name| self.executable.section_named(name))?;
        let content = self.executable.content(section)?;
        let words = content.as_chunks().0;
        let start = [0, self.word(NAMES)?].map(|it| self.section.address.wrapping_add(it));
        let module = words.windows(2).position(|it| it == start.map(u64::to_le_bytes))?;
        Some(words[module..].iter().take(MODULE_WORDS).copied().map(u64::from_le_bytes).collect())
    }

    /// The number of the function that contains an address.
    pub(super) fn find(&self, address: u64) -> Option<u64> {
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
