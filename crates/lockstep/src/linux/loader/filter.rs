//! The seccomp filter: the trapped calls stop the thread, all others run in the kernel at full
//! speed.
//!
//! The kernel compiles the filter at each start, so it takes one instruction per range of numbers
//! where the compiler of `seccompiler` takes five per call. It tests the call's number first, which
//! lets the kernel cache the verdict on calls that are never trapped.

use nix::libc::{
    self, BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W,
    SECCOMP_RET_ALLOW as ALLOW, SECCOMP_RET_TRACE as TRACE,
};
use seccompiler::{BpfProgram, sock_filter};

use crate::linux::kernel::Result;
use crate::linux::kernel::arch::{self, AREA_BYTES, Sysno};
use crate::linux::kernel::injection::Injector;

/// Offsets in `struct seccomp_data`: the number, the instruction set, the halves of the
/// instruction pointer, and the lower half of the first argument.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const LOWER_HALF: u32 = 8;
const UPPER_HALF: u32 = 12;
const ARGUMENTS: u32 = 16;
/// The verdict on an unknown call, such as a newer one or one of x32.
const UNKNOWN: u32 = libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32;

/// When a call is trapped.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Trap {
    Never,
    Always,
    /// If its arguments match one of these conditions.
    If(&'static [Condition]),
    /// If its arguments match none of these conditions.
    Unless(&'static [Condition]),
}

/// The value of some bits of an argument whose type is `int`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Condition {
    argument: u32,
    mask: u32,
    value: u32,
}

impl Condition {
    pub(crate) const fn equal(argument: u32, value: i32) -> Condition {
        Condition::masked(argument, u32::MAX, value as u32)
    }

    pub(crate) const fn masked(argument: u32, mask: u32, value: u32) -> Condition {
        Condition { argument, mask, value }
    }
}

/// Compiles a filter from the trap of each number, counting from 0. `None` is an unknown call.
///
/// A call of another instruction set (`int 0x80`, a 32-bit program) kills the process with SIGSYS,
/// which is then reported. Such calls have other numbers, so they could bypass the filter.
pub(crate) fn compile(traps: impl IntoIterator<Item = Option<Trap>>) -> BpfProgram {
    let mut program = vec![
        load(ARCHITECTURE),
        skip(arch::AUDIT_ARCHITECTURE, 1, 0),
        verdict(libc::SECCOMP_RET_KILL_PROCESS),
        load(NUMBER),
    ];
    program.extend(allow_shortcuts());
    let mut verdicts = Vec::new();
    for (number, trap) in (0..).zip(traps) {
        match trap {
            Some(Trap::If(cases)) => program.extend(test(number, cases, TRACE, ALLOW)),
            Some(Trap::Unless(cases)) => program.extend(test(number, cases, ALLOW, TRACE)),
            _ => {}
        }
        verdicts.push(match trap {
            None => UNKNOWN,
            Some(Trap::Never) => ALLOW,
            Some(_) => TRACE,
        });
    }
    program.extend(by_number(&verdicts));
    program
}

/// Instructions that return the verdict whose index is the loaded number.
fn by_number(verdicts: &[u32]) -> BpfProgram {
    const ENDINGS: [u32; 3] = [UNKNOWN, ALLOW, TRACE];
    let ranges: Vec<_> = verdicts.chunk_by(u32::eq).collect();
    let mut end = 0;
    let checks = ranges.iter().zip((0..ranges.len()).rev()).map(|(range, remaining)| {
        end += range.len() as u32;
        let ending = ENDINGS.iter().take_while(|&&ending| ending != range[0]).count();
        instruction(BPF_JMP | BPF_JGE | BPF_K, end, 0, distance(remaining + ending))
    });
    checks.chain(ENDINGS.map(verdict)).collect()
}

/// Adds a filter to all threads of a process, and to its future children.
pub(crate) fn install(injector: &mut Injector, filter: &BpfProgram) -> Result<()> {
    const HEADER_BYTES: usize = 16;
    // `struct sock_fprog`, followed by the instructions.
    let data = |address: u64| {
        let header = [filter.len() as u64, address + HEADER_BYTES as u64].map(u64::to_ne_bytes);
        let encode = |it: &sock_filter| {
            let ([a, b], [c, d, e, f]) = (it.code.to_ne_bytes(), it.k.to_ne_bytes());
            [a, b, it.jt, it.jf, c, d, e, f]
        };
        header.into_iter().chain(filter.iter().map(encode)).flatten().collect()
    };
    injector.with_data(HEADER_BYTES + size_of_val(&filter[..]), data, |injector, address| {
        let (mode, flags) = (libc::SECCOMP_SET_MODE_FILTER, libc::SECCOMP_FILTER_FLAG_TSYNC);
        injector.call(Sysno::seccomp, &[mode.into(), flags, address]).map(drop)
    })
}

/// Instructions that decide about one call by its arguments.
fn test(number: i64, conditions: &[Condition], if_any: u32, otherwise: u32) -> BpfProgram {
    let tests = conditions.iter().flat_map(|&Condition { argument, mask, value }| {
        [load(ARGUMENTS + 8 * argument), and(mask), skip(value, 0, 1), verdict(if_any)]
    });
    for_calls(&[number], &tests.chain([verdict(otherwise)]).collect::<Vec<_>>())
}

/// Instructions that allow the calls made by shortcuts.
fn allow_shortcuts() -> BpfProgram {
    let tests = arch::SHORTCUT_AREAS.into_iter().flat_map(|area| {
        [
            load(LOWER_HALF),
            and(!(AREA_BYTES as u32 - 1)),
            skip(area as u32, 0, 3),
            load(UPPER_HALF),
            skip((area >> 32) as u32, 0, 1),
            verdict(ALLOW),
        ]
    });
    let body: Vec<_> = tests.chain([load(NUMBER)]).collect();
    for_calls(&arch::SHORTCUT_CALLS, &body)
}

/// Instructions that run `body` only for these calls. They begin and end with the number loaded.
fn for_calls(numbers: &[i64], body: &[sock_filter]) -> BpfProgram {
    let checks = numbers.iter().zip((0..numbers.len()).rev()).map(|(&number, remaining)| {
        let otherwise = if remaining == 0 { body.len() } else { 0 };
        skip(number as u32, distance(remaining), distance(otherwise))
    });
    checks.chain(body.iter().filter(|_| !numbers.is_empty()).cloned()).collect()
}

fn distance(instructions: usize) -> u8 {
    u8::try_from(instructions).expect("a filter has fewer than 256 ranges")
}

fn instruction(code: u32, k: u32, jt: u8, jf: u8) -> sock_filter {
    sock_filter { code: code as u16, jt, jf, k }
}

fn load(offset: u32) -> sock_filter {
    instruction(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0)
}

fn and(mask: u32) -> sock_filter {
    instruction(BPF_ALU | BPF_AND | BPF_K, mask, 0, 0)
}

fn verdict(action: u32) -> sock_filter {
    instruction(BPF_RET | BPF_K, action, 0, 0)
}

/// Skips one number of instructions if the loaded value is equal, and another if it is not.
fn skip(value: u32, if_equal: u8, otherwise: u8) -> sock_filter {
    instruction(BPF_JMP | BPF_JEQ | BPF_K, value, if_equal, otherwise)
}
