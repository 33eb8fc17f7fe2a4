//! Replacements for the vDSO's functions. They read the clocks from the page that the supervisor
//! shares with the program.
//!
//! Each function counts the read and records its call site in the page. When the granted reads are
//! used up, it makes the system call instead, with the page's address in r9 and its caller in r8.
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

/// Counts a clock read by the caller in r8. If none is left, jumps to the next label 2. Clobbers
/// only rcx.
macro_rules! count_read {
    () => {
        "
        mov rcx, [r10 + {reads_left}]
        sub rcx, 1
        jb 2f
        mov [r10 + {reads_left}], rcx
        shl rcx, 4
        mov [r10 + rcx + {call_sites}], r8
        mov [r10 + rcx + {call_sites} + 8], rsp
        "
    };
}

// The code is never run here: it is data, which is copied into programs.
global_asm!(
    ".pushsection .rodata.glomers_clock_code, \"a\", @progbits",
    ".globl glomers_clock_gettime, glomers_gettimeofday, glomers_time, glomers_system_call, \
     glomers_clock_code_end",
    ".hidden glomers_clock_gettime, glomers_gettimeofday, glomers_time, glomers_system_call, \
     glomers_clock_code_end",
    // int clock_gettime(clockid_t edi, struct timespec *rsi)
    "glomers_clock_gettime:",
    "mov r10d, {page}",
    "mov r8, [rsp]",
    "cmp edi, {clocks}",
    "jae 2f",
    "mov eax, edi",
    "shl eax, 4",
    "mov rdx, [r10 + rax + 8]",
    "test rdx, rdx",
    "js 2f",
    // r11 becomes -1 if the clock ticks, and else 0. The supervisor carries into the seconds.
    "bt dword ptr [r10 + {ticking}], edi",
    "sbb r11, r11",
    "mov rcx, [r10 + {ticks}]",
    "and rcx, r11",
    "add rdx, rcx",
    "cmp rdx, 1000000000",
    "jae 2f",
    count_read!(),
    "sub [r10 + {ticks}], r11",
    "mov rax, [r10 + rax]",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    "2: mov eax, {clock_gettime}",
    "mov r9, r10",
    "glomers_system_call:",
    "syscall",
    "xor r9d, r9d",
    "ret",
    // int gettimeofday(struct timeval *rdi, struct timezone *rsi). All its callers count as one
    // call site.
    "glomers_gettimeofday:",
    "mov r10d, {page}",
    "lea r8, [rip + glomers_gettimeofday]",
    "test rdi, rdi",
    "je 2f",
    "test rsi, rsi",
    "jne 2f",
    count_read!(),
    "mov rax, [r10]",
    "mov [rdi], rax",
    "mov rax, [r10 + {microseconds}]",
    "mov [rdi + 8], rax",
    "xor eax, eax",
    "ret",
    "2: mov eax, {gettimeofday}",
    "mov r9, r10",
    "syscall",
    "xor r9d, r9d",
    "ret",
    // time_t time(time_t *rdi)
    "glomers_time:",
    "mov r10d, {page}",
    "lea r8, [rip + glomers_time]",
    count_read!(),
    "mov rax, [r10]",
    "test rdi, rdi",
    "je 3f",
    "mov [rdi], rax",
    "3: ret",
    "2: mov eax, {time}",
    "mov r9, r10",
    "syscall",
    "xor r9d, r9d",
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
    time = const libc::SYS_time,
);

unsafe extern "C" {
    #[link_name = "glomers_clock_gettime"]
    static CLOCK_GETTIME: u8;
    #[link_name = "glomers_gettimeofday"]
    static GETTIMEOFDAY: u8;
    #[link_name = "glomers_time"]
    static TIME: u8;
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
                (b"time", offset(&raw const TIME)),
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
        (if is_ours { self.general(8) } else { self.instruction() }, self.stack())
    }
}
