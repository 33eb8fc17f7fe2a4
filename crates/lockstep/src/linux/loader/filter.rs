//! The seccomp filter: the trapped calls stop the thread, all others run in the kernel at full
//! speed.

use std::collections::{BTreeMap, BTreeSet};

use nix::libc;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, sock_filter,
};

use super::shortcuts::{AREA_BYTES, AREAS};
use crate::linux::kernel::arch;
use crate::linux::kernel::arch::Bits;
use crate::program::Program;

/// Offsets in `struct seccomp_data`: the number, the instruction set, and the halves of the
/// instruction pointer.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const LOWER_HALF: u32 = 8;
const UPPER_HALF: u32 = 12;

/// The filter as a BPF program, to be installed between fork and exec.
///
/// A call of another instruction set (`int 0x80`, a 32-bit program) kills the process with SIGSYS,
/// which is then reported. Such calls have other numbers, so they could bypass the filter.
pub(crate) fn compile(program: &Program) -> BpfProgram {
    let mut always: BTreeSet<i64> = arch::TRAPPED.iter().map(|&(number, _)| number).collect();
    let mut conditions =
        arch::TRAPPED_WHERE.iter().map(|&(number, _, bits)| (number, bits)).collect::<Vec<_>>();
    if program.network.is_some() {
        always.extend(arch::TRAPPED_WITH_NETWORK.iter().map(|&(number, _)| number));
        let requests =
            arch::NETWORK_REQUESTS.map(|(mask, value)| Bits { argument: 1, mask, value });
        conditions.extend(requests.map(|bits| (arch::IOCTL, bits)));
    }
    if program.has_go_event_loop {
        let (number, _, bits) = arch::TRAPPED_FOR_GO;
        conditions.push((number, bits));
    }
    if program.machine.is_some() {
        always.extend(arch::MACHINE_CALLS.iter().map(|&(number, _)| number));
    }
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = BTreeMap::new();
    for (number, Bits { argument, mask, value }) in conditions {
        let has_value = SeccompCmpOp::MaskedEq(mask);
        let rule = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, has_value, value)
            .and_then(|condition| SeccompRule::new(vec![condition]));
        rules.entry(number).or_default().push(rule.expect("a system call has six arguments"));
    }
    let filter = SeccompFilter::new(
        rules,
        SeccompAction::Allow,
        SeccompAction::Trace(0),
        arch::SECCOMP_ARCHITECTURE,
    );
    let filter =
        filter.and_then(BpfProgram::try_from).expect("a filter of so few rules always compiles");
    [allow_shortcuts(), trap(&always), filter].concat()
}

/// Instructions that trap these calls, and continue after their end for all others. The kernel
/// compiles the filter at each start, so they take one instruction per call where `seccompiler`
/// takes five.
fn trap(numbers: &BTreeSet<i64>) -> BpfProgram {
    let body = [
        load(ARCHITECTURE),
        skip(arch::AUDIT_ARCHITECTURE, 0, 1),
        instruction(libc::BPF_RET | libc::BPF_K, libc::SECCOMP_RET_TRACE, 0, 0),
    ];
    for_calls(&numbers.iter().copied().collect::<Vec<_>>(), &body)
}

/// Instructions that allow the calls made by shortcuts, and continue after their end for all
/// others.
fn allow_shortcuts() -> BpfProgram {
    let body = [
        load(LOWER_HALF),
        instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, !(AREA_BYTES as u32 - 1), 0, 0),
        skip(AREAS[0] as u32, 0, 4),
        load(UPPER_HALF),
        skip((AREAS[0] >> 32) as u32, 1, 0),
        skip((AREAS[1] >> 32) as u32, 0, 1),
        instruction(libc::BPF_RET | libc::BPF_K, libc::SECCOMP_RET_ALLOW, 0, 0),
    ];
    for_calls(&arch::SHORTCUT_CALLS, &body)
}

/// Instructions that run `body` only for these calls. They check the number first, so that the
/// kernel can still cache the verdict on calls that are never trapped.
fn for_calls(numbers: &[i64], body: &[sock_filter]) -> BpfProgram {
    let distance = |count: usize| u8::try_from(count).expect("fewer than 256 calls are trapped");
    let checks = numbers.iter().zip((0..numbers.len()).rev()).map(|(&number, remaining)| {
        let otherwise = if remaining == 0 { body.len() } else { 0 };
        skip(number as u32, distance(remaining), distance(otherwise))
    });
    [load(NUMBER)].into_iter().chain(checks).chain(body.iter().cloned()).collect()
}

fn instruction(code: u32, k: u32, jt: u8, jf: u8) -> sock_filter {
    sock_filter { code: code as u16, jt, jf, k }
}

fn load(offset: u32) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset, 0, 0)
}

/// Skips one number of instructions if the loaded value is equal, and another if it is not.
fn skip(value: u32, if_equal: u8, otherwise: u8) -> sock_filter {
    instruction(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, value, if_equal, otherwise)
}
