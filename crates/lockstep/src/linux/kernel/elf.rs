//! Reads the sections of an executable or a library, a 64-bit little-endian ELF file.
//!
//! Executables can have a hundred megabytes, and are inspected at every start. So only the parts
//! that are asked for are read. Each function returns `None` if the file is malformed.

use std::fs::File;
use std::io::Read;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use flate2::read::ZlibDecoder;

use super::Tid;

const SECTION_HEADER_BYTES: usize = 64;
/// The flag `SHF_COMPRESSED`, and the size of the `Elf64_Chdr` that such a section begins with.
const COMPRESSED: u64 = 0x800;
const COMPRESSION_HEADER_BYTES: usize = 24;
/// The size of an `Elf64_Sym`, and the types of a variable and a function.
const SYMBOL_BYTES: usize = 24;
const VARIABLE: u8 = 1;
const FUNCTION: u8 = 2;
const MAX_STRING_BYTES: u64 = 256;
/// More is never read at once, whatever sizes the file claims.
const MAX_READ_BYTES: usize = 256 << 20;
/// The type and the name of the ELF note with Go's build id, and how far into a file Go's own tools
/// look for it.
const GO_NOTE: &[u8] = b"\x04\0\0\0Go\0\0";
const GO_NOTE_WITHIN_BYTES: u64 = 32 << 10;
/// The section types `SHT_SYMTAB` and `SHT_DYNSYM`.
pub(crate) const SYMBOLS: u32 = 2;
pub(crate) const DYNAMIC_SYMBOLS: u32 = 11;

pub(crate) struct Executable {
    file: File,
    sections: Vec<Section>,
    /// The index of the section that has the names of all sections.
    names: usize,
}

/// The fields of an `Elf64_Shdr`.
#[derive(Clone, Copy)]
pub(crate) struct Section {
    name: u32,
    kind: u32,
    link: u32,
    flags: u64,
    pub(crate) offset: u64,
    pub(crate) address: u64,
    pub(crate) size: u64,
}

impl Executable {
    pub(crate) fn of(tid: Tid) -> Option<Executable> {
        Executable::open(&format!("/proc/{tid}/exe"))
    }

    pub(crate) fn open(path: &str) -> Option<Executable> {
        let file = File::open(path).ok()?;
        // Elf64_Ehdr: e_shoff, e_shnum and e_shstrndx.
        let header = read(&file, 0, 64)?;
        let offset = u64::from_le_bytes(field(&header, 40)?);
        let count = usize::from(u16::from_le_bytes(field(&header, 60)?));
        let names = usize::from(u16::from_le_bytes(field(&header, 62)?));
        let table = read(&file, offset, count * SECTION_HEADER_BYTES)?;
        let sections = table.chunks_exact(SECTION_HEADER_BYTES).map(Section::parse);
        Some(Executable { sections: sections.collect::<Option<_>>()?, file, names })
    }

    /// The first section of a type, such as `SHT_DYNSYM`.
    pub(crate) fn section_of_type(&self, kind: u32) -> Option<Section> {
        self.sections.iter().copied().find(|section| section.kind == kind)
    }

    pub(crate) fn section_named(&self, name: &str) -> Option<Section> {
        let names = *self.sections.get(self.names)?;
        self.sections.iter().copied().find(|it| self.has_string(names, it.name.into(), name))
    }

    /// The section that is linked at an address, and the offset of the address in it.
    pub(crate) fn section_at(&self, address: u64) -> Option<(Section, u64)> {
        self.sections.iter().filter(|section| section.address != 0).find_map(|&section| {
            let offset = address.checked_sub(section.address)?;
            (offset < section.size).then_some((section, offset))
        })
    }

    /// The section that another refers to, such as the names of its symbols.
    pub(crate) fn linked_to(&self, section: Section) -> Option<Section> {
        self.sections.get(section.link as usize).copied()
    }

    /// The addresses and names of the functions that a table of symbols defines.
    pub(crate) fn functions(&self, kind: u32) -> Option<Vec<(Range<u64>, String)>> {
        self.symbols(kind, FUNCTION)
    }

    /// The same for variables.
    pub(crate) fn variables(&self, kind: u32) -> Option<Vec<(Range<u64>, String)>> {
        self.symbols(kind, VARIABLE)
    }

    fn symbols(&self, kind: u32, symbol_type: u8) -> Option<Vec<(Range<u64>, String)>> {
        let table = self.section_of_type(kind)?;
        let names = self.content(self.linked_to(table)?)?;
        let parse = |symbol: &[u8]| {
            let [start, size] = [field(symbol, 8)?, field(symbol, 16)?].map(u64::from_le_bytes);
            let name = names.get(u32::from_le_bytes(field(symbol, 0)?) as usize..)?;
            let name = String::from_utf8_lossy(name.split(|&byte| byte == 0).next()?);
            let is_defined = symbol[4] & 15 == symbol_type && start != 0;
            is_defined.then(|| (start..start.saturating_add(size), name.into_owned()))
        };
        Some(self.content(table)?.chunks_exact(SYMBOL_BYTES).filter_map(parse).collect())
    }

    /// A whole section, decompressed if necessary.
    pub(crate) fn content(&self, section: Section) -> Option<Vec<u8>> {
        let stored = self.bytes(section, 0, section.size as usize)?;
        if section.flags & COMPRESSED == 0 {
            return Some(stored);
        }
        let decoder = ZlibDecoder::new(stored.get(COMPRESSION_HEADER_BYTES..)?);
        let mut content = Vec::new();
        decoder.take(MAX_READ_BYTES as u64).read_to_end(&mut content).ok().map(|_| content)
    }

    /// The zero-terminated string at an offset in a section, or its beginning if it is long.
    pub(crate) fn string(&self, section: Section, offset: u64) -> Option<String> {
        let length = section.size.checked_sub(offset)?.min(MAX_STRING_BYTES);
        let bytes = self.bytes(section, offset, length as usize)?;
        Some(String::from_utf8_lossy(bytes.split(|&byte| byte == 0).next()?).into_owned())
    }

    pub(crate) fn bytes(&self, section: Section, offset: u64, length: usize) -> Option<Vec<u8>> {
        read(&self.file, section.offset.checked_add(offset)?, length)
    }

    pub(crate) fn u32(&self, section: Section, offset: u64) -> Option<u32> {
        field(&self.bytes(section, offset, 4)?, 0).map(u32::from_le_bytes)
    }

    /// Whether a section has exactly this zero-terminated string at an offset.
    fn has_string(&self, section: Section, offset: u64, string: &str) -> bool {
        self.bytes(section, offset, string.len() + 1)
            .is_some_and(|bytes| bytes.strip_suffix(&[0]) == Some(string.as_bytes()))
    }
}

impl Section {
    fn parse(header: &[u8]) -> Option<Section> {
        let word = |offset| field(header, offset).map(u32::from_le_bytes);
        let long = |offset| field(header, offset).map(u64::from_le_bytes);
        Some(Section {
            name: word(0)?,
            kind: word(4)?,
            flags: long(8)?,
            address: long(16)?,
            offset: long(24)?,
            size: long(32)?,
            link: word(40)?,
        })
    }
}

pub(crate) fn is_go_program(tid: Tid) -> bool {
    let mut start = Vec::new();
    File::open(format!("/proc/{tid}/exe"))
        .and_then(|file| file.take(GO_NOTE_WITHIN_BYTES).read_to_end(&mut start))
        .is_ok_and(|_| start.windows(GO_NOTE.len()).any(|bytes| bytes == GO_NOTE))
}

fn read(file: &File, offset: u64, length: usize) -> Option<Vec<u8>> {
    let mut bytes = (length <= MAX_READ_BYTES).then(|| vec![0; length])?;
    file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}
