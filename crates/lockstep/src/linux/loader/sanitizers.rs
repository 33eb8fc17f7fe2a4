//! Recognizes programs that use a sanitizer, which restricts where their memory may be mapped.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use crate::linux::kernel::sys::Tid;

/// The ELF section types `SHT_DYNSYM` and `SHT_PREINIT_ARRAY`.
const DYNAMIC_SYMBOLS: u32 = 11;
const PREINIT_ARRAY: u32 = 16;
const SECTION_HEADER_BYTES: usize = 64;
/// Larger tables of symbol names are not searched, because that would slow down every start of a
/// large runtime such as Node.js.
const MAX_NAMES_BYTES: u64 = 1 << 20;

/// Whether a freshly loaded program appears to use a sanitizer. A false positive does little harm:
/// the program runs at other addresses.
pub(super) fn is_sanitized(tid: Tid) -> bool {
    let executable = File::open(format!("/proc/{tid}/exe")).ok();
    executable.and_then(|file| links_sanitizer(&file)) == Some(true) || preloads_sanitizer(tid)
}

/// The address, thread and leak sanitizers start from `.preinit_array`, which hardly anything else
/// uses. The memory sanitizer exports `__msan_init` instead.
fn links_sanitizer(file: &File) -> Option<bool> {
    let read = |offset: u64, length: usize| {
        let mut bytes = vec![0; length];
        file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
    };
    // Elf64_Ehdr: e_shoff and e_shnum.
    let header = read(0, 64)?;
    let count = usize::from(u16::from_le_bytes(field(&header, 60)?));
    let table = read(u64::from_le_bytes(field(&header, 40)?), count * SECTION_HEADER_BYTES)?;
    let sections = || table.chunks_exact(SECTION_HEADER_BYTES);
    // Elf64_Shdr: sh_type, sh_link, sh_offset and sh_size.
    let find = |kind: u32| sections().find(|section| field(section, 4) == Some(kind.to_le_bytes()));
    if find(PREINIT_ARRAY).is_some() {
        return Some(true);
    }
    let names = sections().nth(u32::from_le_bytes(field(find(DYNAMIC_SYMBOLS)?, 40)?) as usize)?;
    let size = Some(u64::from_le_bytes(field(names, 32)?)).filter(|&it| it <= MAX_NAMES_BYTES)?;
    let names = read(u64::from_le_bytes(field(names, 24)?), size as usize)?;
    Some(String::from_utf8_lossy(&names).contains("san_init\0"))
}

/// An interpreter gets the sanitizer of its extension modules through `LD_PRELOAD`.
fn preloads_sanitizer(tid: Tid) -> bool {
    let environment = fs::read(format!("/proc/{tid}/environ")).unwrap_or_default();
    let mut variables = environment.split(|&byte| byte == 0);
    variables.find_map(|variable| variable.strip_prefix(b"LD_PRELOAD=")).is_some_and(|libraries| {
        let libraries = String::from_utf8_lossy(libraries);
        libraries.contains("san.so") || libraries.contains("libclang_rt.")
    })
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}
