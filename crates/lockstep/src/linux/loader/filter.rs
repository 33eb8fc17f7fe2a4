//! The seccomp filter: the trapped calls stop the thread, all others run in the kernel at full
//! speed.

use std::collections::BTreeMap;

use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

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
    filter.and_then(BpfProgram::try_from).expect("a filter of so few rules always compiles")
}
