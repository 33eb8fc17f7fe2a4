//! The auxiliary vector on the stack of a freshly loaded program.

use nix::libc;

use crate::linux::kernel::memory::{read_u64, read_words};
use crate::linux::kernel::sys::{self, Tid};

/// Replaces the random bytes of a freshly loaded program. Returns the address of the vDSO's entry
/// in the auxiliary vector, and the vDSO's address.
pub(crate) fn prepare_stack(
    tid: Tid,
    stack: u64,
    random: [u8; 16],
) -> Result<Option<[u64; 2]>, sys::Fault> {
    let argument_count = read_u64(tid, stack)?;
    let mut address = stack + 8 * (argument_count + 2);
    // The environment ends with a null pointer.
    while read_u64(tid, address)? != 0 {
        address += 8;
    }
    address += 8;
    let mut vdso = None;
    loop {
        let [kind, value] = read_words(tid, address)?;
        match kind {
            libc::AT_NULL => return Ok(vdso),
            libc::AT_SYSINFO_EHDR => vdso = Some([address, value]),
            libc::AT_RANDOM => sys::write_memory(tid, value, &random)?,
            _ => {}
        }
        address += 16;
    }
}
