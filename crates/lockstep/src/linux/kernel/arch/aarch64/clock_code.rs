//! Replacements for the vDSO's functions. They read the clocks from the page that the supervisor
//! shares with the program.
//!
//! Each function counts the read and records its call site in the page. When the granted reads are
//! used up, it makes the system call instead, with the page's address in x9 and its caller in x11.
#![expect(
    unsafe_code,
    reason = "the assembler's labels are statics, and reading between them is unsafe"
)]

use std::arch::global_asm;
use std::slice;

use nix::libc;

use super::{PAGE_ADDRESS, Registers};
use crate::linux::kernel::arch::{
    CALL_SITES, CLOCKS, ClockCode, MICROSECONDS, READS_LEFT, TICKING, TICKS,
};

// The code is never run here: it is data, which is copied into programs.
global_asm!(
    ".pushsection .rodata.glomers_clock_code, \"a\", @progbits",
    ".balign 4",
    ".globl glomers_clock_gettime, glomers_gettimeofday, glomers_system_call, \
     glomers_clock_code_end",
    ".hidden glomers_clock_gettime, glomers_gettimeofday, glomers_system_call, \
     glomers_clock_code_end",
    // int clock_gettime(clockid_t w0, struct timespec *x1)
    "glomers_clock_gettime:",
    "bti c",
    "mov x8, {clock_gettime}",
    "mov x10, {page}",
    "mov x11, x30",
    "cmp w0, {clocks}",
    "b.hs 3f",
    "add x12, x10, w0, uxtw 4",
    "ldp x12, x13, [x12]",
    "tbnz x13, 63, 3f",
    // x16 becomes 1 if the clock ticks, and else 0. The supervisor carries into the seconds.
    "ldr x16, [x10, {ticking}]",
    "lsr x16, x16, x0",
    "and x16, x16, 1",
    "ldr x17, [x10, {ticks}]",
    "madd x13, x16, x17, x13",
    "mov x15, 1000000000 & 0xffff",
    "movk x15, 1000000000 >> 16, lsl 16",
    "cmp x13, x15",
    "b.hs 3f",
    "mov x14, x1",
    "b 2f",
    // int gettimeofday(struct timeval *x0, struct timezone *x1). All its callers count as one call
    // site.
    "glomers_gettimeofday:",
    "bti c",
    "mov x8, {gettimeofday}",
    "mov x10, {page}",
    "adr x11, .",
    "cbz x0, 3f",
    "cbnz x1, 3f",
    "ldr x12, [x10]",
    "ldr x13, [x10, {microseconds}]",
    "mov x14, x0",
    "mov x16, 0",
    // Counts the read, and stores the time in x12 and x13 at the address in x14.
    "2: ldr x15, [x10, {reads_left}]",
    "subs x15, x15, 1",
    "b.lo 3f",
    "str x15, [x10, {reads_left}]",
    "ldr x17, [x10, {ticks}]",
    "add x17, x17, x16",
    "str x17, [x10, {ticks}]",
    "add x15, x10, x15, lsl 4",
    "mov x9, sp",
    "str x11, [x15, {call_sites}]",
    "str x9, [x15, {call_sites} + 8]",
    "stp x12, x13, [x14]",
    "mov x0, 0",
    "ret",
    "3: mov x9, x10",
    "glomers_system_call:",
    "svc 0",
    "mov x9, 0",
    "ret",
    "glomers_clock_code_end:",
    ".popsection",
    page = const PAGE_ADDRESS,
    clocks = const CLOCKS,
    microseconds = const MICROSECONDS * 8,
    reads_left = const READS_LEFT * 8,
    ticking = const TICKING * 8,
    ticks = const TICKS * 8,
    call_sites = const CALL_SITES * 8,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
);

unsafe extern "C" {
    #[link_name = "glomers_clock_gettime"]
    static CLOCK_GETTIME: u8;
    #[link_name = "glomers_gettimeofday"]
    static GETTIMEOFDAY: u8;
    #[link_name = "glomers_system_call"]
    static SYSTEM_CALL: u8;
    #[link_name = "glomers_clock_code_end"]
    static END: u8;
}

impl ClockCode {
    pub(crate) fn new() -> ClockCode {
        let start = &raw const CLOCK_GETTIME;
        let offset = |label: *const u8| (label.addr() - start.addr()) as u64;
        // SAFETY: the assembler puts the code between these two labels, and nothing writes to it.
        let bytes = unsafe { slice::from_raw_parts(start, offset(&raw const END) as usize) };
        ClockCode {
            bytes,
            functions: vec![
                (b"clock_gettime", 0),
                (b"gettimeofday", offset(&raw const GETTIMEOFDAY)),
            ],
            system_call: offset(&raw const SYSTEM_CALL),
        }
    }
}

impl Registers {
    /// The call site of a thread's clock read. For a read through the code above, that is its
    /// caller, as in the page.
    pub(crate) fn call_site(&self) -> (u64, u64) {
        let is_ours = self.general(9) == PAGE_ADDRESS;
        (if is_ours { self.general(11) } else { self.instruction() }, self.stack())
    }
}
