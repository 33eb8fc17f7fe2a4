//! Replacements for the vDSO's functions. They read the clocks from the page that the supervisor
//! shares with the program.
//!
//! Each function counts the read and records its call site in the page. When the granted reads are
//! used up, it makes the system call instead, with the page's address in r9 and its caller in r8.
//!
//! `gettid` is also answered from the page, if a program calls it through the C library's
//! `syscall`.
#![expect(
    unsafe_code,
    reason = "the assembler's labels are statics, and reading between them is unsafe"
)]

use std::arch::global_asm;
use std::slice;

use nix::libc;

use super::Registers;

/// The page's address in every program. Nothing else lies between the lowest mappable address and
/// the lowest programs.
pub(crate) const PAGE_ADDRESS: u64 = 0x10_0000;

/// The number of clocks in the page. Each has two words, from the start of the page: seconds and
/// nanoseconds. Negative nanoseconds mean that the supervisor must be asked.
pub(crate) const CLOCKS: usize = 12;
/// The word with the microseconds of the time of day.
pub(crate) const MICROSECONDS: usize = 2 * CLOCKS;
/// The word with the number of clock reads left that need no system call.
pub(crate) const READS_LEFT: usize = MICROSECONDS + 1;
/// The word with the id of the thread that has the turn.
pub(crate) const TURN: usize = READS_LEFT + 1;
/// From this word on, each clock read records two words: its caller and the stack pointer. The
/// first read uses the highest slot.
pub(crate) const CALL_SITES: usize = TURN + 1;

/// The last instruction before the system call in the C library's `syscall`: `mov r9, [rsp + 8]`.
pub(crate) const LOAD_LAST_ARGUMENT: [u8; 5] = [0x4c, 0x8b, 0x4c, 0x24, 0x08];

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
     glomers_load_last_argument, glomers_clock_code_end",
    ".hidden glomers_clock_gettime, glomers_gettimeofday, glomers_time, glomers_system_call, \
     glomers_load_last_argument, glomers_clock_code_end",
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
    count_read!(),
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
    // Called in place of LOAD_LAST_ARGUMENT, with the number of the system call in rax. After
    // `gettid` it continues after the system call.
    "glomers_load_last_argument:",
    "cmp eax, {gettid}",
    "je 2f",
    "mov r9, [rsp + 16]",
    "ret",
    "2: pop rcx",
    "mov r11d, {page}",
    "mov eax, [r11 + {turn}]",
    "add rcx, 2",
    "jmp rcx",
    "glomers_clock_code_end:",
    ".popsection",
    page = const PAGE_ADDRESS,
    clocks = const CLOCKS,
    microseconds = const MICROSECONDS * 8,
    reads_left = const READS_LEFT * 8,
    turn = const TURN * 8,
    call_sites = const CALL_SITES * 8,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    time = const libc::SYS_time,
    gettid = const libc::SYS_gettid,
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
    #[link_name = "glomers_load_last_argument"]
    static LOAD: u8;
    #[link_name = "glomers_clock_code_end"]
    static END: u8;
}

/// The position-independent code, and the offsets of its parts.
pub(crate) struct ClockCode {
    pub(crate) bytes: &'static [u8],
    /// The functions, by their names in the C library.
    pub(crate) functions: [(&'static [u8], u64); 3],
    /// An instruction that makes a system call.
    pub(crate) system_call: u64,
    load_last_argument: u64,
}

impl ClockCode {
    pub(crate) fn new() -> ClockCode {
        let start = &raw const CLOCK_GETTIME;
        let offset = |label: *const u8| (label.addr() - start.addr()) as u64;
        // SAFETY: the assembler puts the code between these two labels, and nothing writes to it.
        let bytes = unsafe { slice::from_raw_parts(start, offset(&raw const END) as usize) };
        ClockCode {
            bytes,
            functions: [
                (b"clock_gettime", 0),
                (b"gettimeofday", offset(&raw const GETTIMEOFDAY)),
                (b"time", offset(&raw const TIME)),
            ],
            system_call: offset(&raw const SYSTEM_CALL),
            load_last_argument: offset(&raw const LOAD),
        }
    }

    /// The bytes that replace [`LOAD_LAST_ARGUMENT`] before a system call, so that this code, at
    /// `address`, runs first. `None` if it is too far away.
    pub(crate) fn detour(&self, call: u64, address: u64) -> Option<[u8; 5]> {
        const CALL: u8 = 0xe8;
        let distance = (address + self.load_last_argument).wrapping_sub(call) as i64;
        let [a, b, c, d] = i32::try_from(distance).ok()?.to_le_bytes();
        Some([CALL, a, b, c, d])
    }
}

impl Registers {
    /// The call site of a thread's clock read. For a read through the code above, that is its
    /// caller, as in the page.
    pub(crate) fn call_site(&self) -> (u64, u64) {
        let is_ours = self.0.r9 == PAGE_ADDRESS;
        (if is_ours { self.0.r8 } else { self.instruction() }, self.stack())
    }
}
