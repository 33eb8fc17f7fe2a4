//! Installs shortcuts: code in a program that answers a system call without stopping the thread.
//!
//! Each program gets two small areas for the code, since a jump spans at most 2 GiB: one near its
//! libraries, and one near an image that is linked at a fixed address. Both lie where the kernel
//! would map nothing else, so all other addresses stay the same. The areas are private memory,
//! which `fork` copies together with the patched call sites.

use std::os::unix::fs::FileExt;

use nix::libc;

use crate::linux::kernel::arch::{
    ORDINARY_LAYOUT, PAGE_ADDRESS, PRELUDE_BYTES, Prelude, SANITIZED_LAYOUT, SLOT_BYTES, Sysno,
};
use crate::linux::kernel::call::Call;
use crate::linux::kernel::injection::Injector;
use crate::linux::kernel::{Result, optional};

/// The size and alignment of an area.
pub(super) const AREA_BYTES: u64 = 32 << 10;
/// The addresses of the areas. Their lower halves are equal, which the seccomp filter relies on.
pub(super) const AREAS: [u64; 2] =
    [PAGE_ADDRESS + AREA_BYTES, ORDINARY_LAYOUT.stack_end + PAGE_ADDRESS + AREA_BYTES];
/// The start of an area's first slot, which distinguishes the area from the program's own memory.
const MARK: [u8; 8] = *b"lockstep";

/// Whether an address belongs to the shared page, a shortcut or the vDSO. A thread must not be
/// preempted in that code, since the next thread would change the page.
pub(crate) fn is_supervisors(address: u64) -> bool {
    let length = PAGE_ADDRESS + 2 * AREA_BYTES;
    let starts = [0, ORDINARY_LAYOUT.stack_end, SANITIZED_LAYOUT.stack_end];
    starts.into_iter().any(|start| (start..start + length).contains(&address))
}

/// Maps the areas into a freshly loaded program that has the shared page. Without an area, the
/// program's calls are trapped as usual.
pub(super) fn map_areas(injector: &mut Injector, stack: u64) -> Result<()> {
    let memory = injector.memory.open()?;
    // In the ordinary layout, the upper area replaces a part of the reserved memory.
    let is_ordinary = (ORDINARY_LAYOUT.loader..ORDINARY_LAYOUT.stack_end).contains(&stack);
    let upper = is_ordinary.then_some((AREAS[1], libc::MAP_FIXED));
    for (area, placement) in [(AREAS[0], libc::MAP_FIXED_NOREPLACE)].into_iter().chain(upper) {
        let protection = (libc::PROT_READ | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | placement) as u64;
        let mapped = injector.call(Sysno::mmap, &[area, AREA_BYTES, protection, flags, u64::MAX]);
        if optional(mapped)? == Some(area) {
            let _unmarked_is_unused = memory.write_all_at(&MARK, area);
        }
    }
    Ok(())
}

/// Patches the site of a call. Returns `None`, and leaves the site unchanged, if its instructions
/// are not recognized or no slot is within reach.
pub(crate) fn install(call: &Call) -> Option<()> {
    let (memory, site) = (call.memory, call.position().call_instruction());
    let before = memory.bytes(site.checked_sub(PRELUDE_BYTES as u64)?).ok()?;
    let prelude = Prelude::find(&before, site, call.number())?;
    let area = AREAS.into_iter().min_by_key(|area| area.abs_diff(site))?;
    (memory.bytes(area) == Ok(MARK)).then_some(())?;
    let mut slots = (area..area + AREA_BYTES).step_by(SLOT_BYTES);
    let slot = slots.find(|&slot| memory.u64(slot) == Ok(0))?;
    let (contents, jump) = prelude.divert_to(slot)?;
    let memory = memory.open().ok()?;
    memory.write_all_at(&contents, slot).ok()?;
    memory.write_all_at(&jump, prelude.address).ok()
}
