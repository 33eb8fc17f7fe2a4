//! Imitates a container's seccomp filter.

use std::collections::BTreeMap;

use nix::libc;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, TargetArch,
};

/// Denies this thread and its descendants those system calls of supervision that Docker's default
/// profile denies. With the capability SYS_PTRACE a container may copy descriptors.
#[expect(unsafe_code, reason = "no safe function asks for a personality")]
pub(crate) fn enter_container(has_capability: bool) {
    let flag = libc::ADDR_NO_RANDOMIZE as u64;
    let has_flag = SeccompCmpOp::MaskedEq(flag);
    let condition = SeccompCondition::new(0, SeccompCmpArgLen::Dword, has_flag, flag);
    let rule = condition
        .and_then(|condition| SeccompRule::new(vec![condition]))
        .expect("a call has six arguments");
    let mut rules = BTreeMap::from([(libc::SYS_personality, vec![rule])]);
    if !has_capability {
        rules.extend([libc::SYS_pidfd_getfd, libc::SYS_kcmp].map(|number| (number, Vec::new())));
    }
    let refused = SeccompAction::Errno(libc::EPERM as u32);
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, refused, TargetArch::x86_64);
    let filter = filter.and_then(BpfProgram::try_from).expect("so small a filter compiles");
    seccompiler::apply_filter(&filter).expect("a thread may restrict itself");
    // SAFETY: the call takes a number.
    assert_eq!(unsafe { libc::personality(flag) }, -1);
}
