//! Recognizes programs that use a sanitizer, which restricts where their memory may be mapped.

use std::fs;

use crate::linux::kernel::Tid;
use crate::linux::kernel::elf::{DYNAMIC_SYMBOLS, Executable};

/// The ELF section type `SHT_PREINIT_ARRAY`.
const PREINIT_ARRAY: u32 = 16;
/// Larger tables of symbol names are not searched, because that would slow down every start of a
/// large runtime such as Node.js.
const MAX_NAMES_BYTES: u64 = 1 << 20;

/// Whether a freshly loaded program appears to use a sanitizer. A false positive does little harm:
/// the program runs at other addresses.
pub(super) fn is_sanitized(tid: Tid) -> bool {
    Executable::of(tid).and_then(|it| links_sanitizer(&it)) == Some(true) || preloads_sanitizer(tid)
}

/// The address, thread and leak sanitizers start from `.preinit_array`, which hardly anything else
/// uses. The memory sanitizer exports `__msan_init` instead.
fn links_sanitizer(executable: &Executable) -> Option<bool> {
    if executable.section_of_type(PREINIT_ARRAY).is_some() {
        return Some(true);
    }
    let names = executable.linked_to(executable.section_of_type(DYNAMIC_SYMBOLS)?)?;
    let size = Some(names.size).filter(|&size| size <= MAX_NAMES_BYTES)?;
    let names = executable.bytes(names, 0, size as usize)?;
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
