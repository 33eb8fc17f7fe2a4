//! All code that depends on the processor. To add one, write another module with the same items.

#[cfg(target_arch = "x86_64")]
mod x86_64;

use std::str::FromStr;

pub(crate) use syscalls::Sysno;
#[cfg(target_arch = "x86_64")]
pub(crate) use x86_64::*;

/// The number of a system call, if this processor has it.
pub(crate) fn call_number(name: &str) -> Option<i64> {
    Sysno::from_str(name).ok().map(|call| call.id().into())
}

pub(crate) fn call_name(number: i64) -> &'static str {
    usize::try_from(number).ok().and_then(Sysno::new).map_or("unknown", |call| call.name())
}
