//! `gettid` without a system call.
//!
//! Java's compilers ask for their thread id before each class lookup, thousands of times during
//! startup. They do so through the C library's `syscall` function. That function is patched when it
//! is first seen, so that it answers `gettid` from the page.

use std::fs::File;
use std::os::unix::fs::FileExt;

use crate::linux::kernel::arch::{ClockCode, LOAD_LAST_ARGUMENT, Registers};
use crate::linux::kernel::memory::{mappings, read_bytes};
use crate::linux::kernel::sys;
use crate::linux::kernel::sys::Tid;

/// Patches the function through which a stopped thread asks for its id, so that it answers from the
/// page. Returns false, and changes nothing, if the thread asks in another way.
pub(crate) fn answer_from_page(tid: Tid, registers: &Registers) -> bool {
    let call = registers.call_instruction();
    let address = call - LOAD_LAST_ARGUMENT.len() as u64;
    if read_bytes(tid, address) != Ok(LOAD_LAST_ARGUMENT) {
        return false;
    }
    // If it fails, the program keeps asking the supervisor.
    let _changed = change(tid, call, address);
    true
}

fn change(tid: Tid, call: u64, address: u64) -> Option<()> {
    let mappings = mappings(tid).ok()?;
    let vdso = mappings.iter().find(|mapping| mapping.name == "[vdso]")?;
    let mut image = vec![0; (vdso.end - vdso.start) as usize];
    sys::read_memory(tid, vdso.start, &mut image).ok()?;
    let code = ClockCode::new();
    let start = image.windows(code.bytes.len()).position(|bytes| bytes == code.bytes)?;
    let detour = code.detour(call, vdso.start + start as u64)?;
    // Unlike other ways to access another process's memory, this one can write to read-only pages.
    let memory = File::options().write(true).open(format!("/proc/{tid}/mem")).ok()?;
    memory.write_all_at(&detour, address).ok()
}
