//! Installs shortcuts: code in a program that answers a system call without stopping the thread.
//!
//! Each program gets two small areas for the code, since a jump spans at most 2 GiB: one near its
//! libraries, and one near an image that is linked at a fixed address. Both lie where the kernel
//! would map nothing else, so all other addresses stay the same. The areas are private memory,
//! which `fork` copies together with the patched call sites.

use std::fs::File;
use std::os::unix::fs::FileExt;

use nix::libc;

use super::addresses::{RESERVED_FROM, has_ordinary_layout};
use crate::linux::kernel::arch::{PAGE_ADDRESS, PRELUDE_BYTES, Prelude, Registers, SLOT_BYTES};
use crate::linux::kernel::memory::read_bytes;
use crate::linux::kernel::sys::{Gone, Tid};

/// The size and alignment of an area.
pub(super) const AREA_BYTES: u64 = 32 << 10;
/// The addresses of the areas. Their lower halves are equal, which the seccomp filter relies on.
pub(super) const AREAS: [u64; 2] =
    [PAGE_ADDRESS + AREA_BYTES, RESERVED_FROM + PAGE_ADDRESS + AREA_BYTES];
/// The start of an area's first slot, which distinguishes the area from the program's own memory.
const MARK: [u8; 8] = *b"lockstep";

/// Maps the areas into a freshly loaded program that has the shared page. `call` makes a system
/// call in the program. Without an area, the program's calls are trapped as usual.
pub(super) fn map_areas(
    tid: Tid,
    stack: u64,
    call: impl Fn(libc::c_long, [u64; 6]) -> Result<i64, Gone>,
) -> Result<(), Gone> {
    let Some(memory) = open_memory(tid) else { return Ok(()) };
    // The upper area replaces a part of the reserved memory.
    let upper = has_ordinary_layout(stack).then_some((AREAS[1], libc::MAP_FIXED));
    for (area, placement) in [(AREAS[0], libc::MAP_FIXED_NOREPLACE)].into_iter().chain(upper) {
        let protection = (libc::PROT_READ | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | placement) as u64;
        if call(libc::SYS_mmap, [area, AREA_BYTES, protection, flags, u64::MAX, 0])? == area as i64
        {
            let _unmarked_is_unused = memory.write_all_at(&MARK, area);
        }
    }
    Ok(())
}

/// Patches the site of a stopped thread's call. Returns `None`, and leaves the site unchanged, if
/// its instructions are not recognized or no slot is within reach.
pub(crate) fn install(tid: Tid, registers: &Registers) -> Option<()> {
    let call = registers.call_instruction();
    let before = read_bytes(tid, call.checked_sub(PRELUDE_BYTES as u64)?).ok()?;
    let prelude = Prelude::find(&before, call, registers.call_number())?;
    let area = AREAS.into_iter().min_by_key(|area| area.abs_diff(call))?;
    (read_bytes(tid, area) == Ok(MARK)).then_some(())?;
    let mut slots = (area..area + AREA_BYTES).step_by(SLOT_BYTES);
    let slot = slots.find(|&slot| read_bytes(tid, slot) == Ok([0; 8]))?;
    let (contents, jump) = prelude.divert_to(slot)?;
    let memory = open_memory(tid)?;
    memory.write_all_at(&contents, slot).ok()?;
    memory.write_all_at(&jump, prelude.address).ok()
}

/// Unlike other ways to access another process's memory, this one can write to read-only pages.
fn open_memory(tid: Tid) -> Option<File> {
    File::options().write(true).open(format!("/proc/{tid}/mem")).ok()
}
