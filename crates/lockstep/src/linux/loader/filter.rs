//! The seccomp filter: the trapped calls stop the thread, all others run in the kernel at full
//! speed.

use std::collections::BTreeMap;

use nix::libc;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, sock_filter,
};

use super::shortcuts::{AREA_BYTES, AREAS};
use crate::linux::kernel::arch;
use crate::linux::kernel::arch::Bits;
use crate::program::Program;

/// The filter as a BPF program, to be installed between fork and exec.
///
/// A call of another instruction set (`int 0x80`, a 32-bit program) kills the process with SIGSYS,
/// which is then reported. Such calls have other numbers, so they could bypass the filter.
pub(crate) fn compile(program: &Program) -> BpfProgram {
    let mut rules =
        arch::TRAPPED.iter().map(|&(number, _)| (number, Vec::new())).collect::<BTreeMap<_, _>>();
    let mut conditions =
        arch::TRAPPED_WHERE.iter().map(|&(number, _, bits)| (number, bits)).collect::<Vec<_>>();
    if program.network.is_some() {
        rules.extend(arch::TRAPPED_WITH_NETWORK.iter().map(|&(number, _)| (number, Vec::new())));
        let requests =
            arch::NETWORK_REQUESTS.map(|(mask, value)| Bits { argument: 1, mask, value });
        conditions.extend(requests.map(|bits| (arch::IOCTL, bits)));
    }
    // A condition would restrict a call that is always trapped.
    conditions.retain(|(number, _)| !rules.contains_key(number));
    for (number, Bits { argument, mask, value }) in conditions {
        let has_value = SeccompCmpOp::MaskedEq(mask);
        let rule = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, has_value, value)
            .and_then(|condition| SeccompRule::new(vec![condition]));
        rules.entry(number).or_default().push(rule.expect("a system call has six arguments"));
    }
    if program.machine.is_some() {
        rules.extend(arch::MACHINE_CALLS.iter().map(|&(number, _)| (number, Vec::new())));
    }
    let filter = SeccompFilter::new(
        rules,
        SeccompAction::Allow,
        SeccompAction::Trace(0),
        arch::SECCOMP_ARCHITECTURE,
    );
    let filter =
        filter.and_then(BpfProgram::try_from).expect("a filter of so few rules always compiles");
    [allow_shortcuts(), filter].concat()
}

/// Instructions that allow the calls made by shortcuts, and continue after their end for all
/// others. They check the number first, so that the kernel can still cache the verdict on calls
/// that are never trapped.
fn allow_shortcuts() -> BpfProgram {
    /// Offsets in `struct seccomp_data`: the number, and the halves of the instruction pointer.
    const NUMBER: u32 = 0;
    const LOWER_HALF: u32 = 8;
    const UPPER_HALF: u32 = 12;
    let instruction = |code: u32, k, jt, jf| sock_filter { code: code as u16, jt, jf, k };
    let load = |offset| instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset, 0, 0);
    // Skips one number of instructions if the loaded value is equal, and another if it is not.
    let skip = |value, if_equal, otherwise| {
        instruction(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, value, if_equal, otherwise)
    };
    let check_area = [
        load(LOWER_HALF),
        instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, !(AREA_BYTES as u32 - 1), 0, 0),
        skip(AREAS[0] as u32, 0, 4),
        load(UPPER_HALF),
        skip((AREAS[0] >> 32) as u32, 1, 0),
        skip((AREAS[1] >> 32) as u32, 0, 1),
        instruction(libc::BPF_RET | libc::BPF_K, libc::SECCOMP_RET_ALLOW, 0, 0),
    ];
    let remaining = (0..arch::SHORTCUT_CALLS.len() as u8).rev();
    let check_number =
        arch::SHORTCUT_CALLS.into_iter().zip(remaining).map(|(number, remaining)| {
            skip(number as u32, remaining, if remaining == 0 { check_area.len() as u8 } else { 0 })
        });
    [vec![load(NUMBER)], check_number.collect(), check_area.to_vec()].concat()
}
