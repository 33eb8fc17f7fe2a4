//! The one table of system calls. Every call of x86-64 and arm64 has a row, which says how it
//! compares with Linux, when it is trapped, and by which handler. Calls are listed by name, and a
//! processor that lacks one ignores its row. A newer call fails with `ENOSYS`, as on an older
//! kernel.
//!
//! `row` defines the rows, and each other module has those of one topic.

mod files;
mod ipc;
mod machine;
mod memory;
mod processes;
mod row;
mod sockets;
mod time;
mod transfers;
mod waits;

use std::sync::LazyLock;

use nix::libc;
use seccompiler::BpfProgram;

use self::row::{Row, When};
use super::{net, owners};
use crate::linux::kernel::arch;
use crate::linux::loader::filter::{self, Condition, Trap};
use crate::program::Program;
use crate::stalls::Stalling;

static TOPICS: [&[Row]; 9] = [
    time::ROWS,
    waits::ROWS,
    processes::ROWS,
    memory::ROWS,
    transfers::ROWS,
    ipc::ROWS,
    sockets::ROWS,
    files::ROWS,
    machine::ROWS,
];

static BY_NUMBER: LazyLock<Vec<Option<&'static Row>>> = LazyLock::new(|| {
    let mut table = vec![None; arch::Sysno::last().id() as usize + 1];
    for row in TOPICS.into_iter().flatten() {
        for number in row.names().filter_map(arch::call_number) {
            table[number as usize] = Some(row);
        }
    }
    table
});

static IOCTLS: LazyLock<Vec<Condition>> = LazyLock::new(|| {
    [&net::queries::REQUESTS[..], &owners::REQUESTS, &super::files::CLONES].concat()
});

/// The row of the call with this number.
pub(crate) fn row_of(number: i64) -> Option<&'static Row> {
    *BY_NUMBER.get(usize::try_from(number).ok()?)?
}

/// The filter with which a program starts.
pub(crate) fn filter_for(program: &Program) -> BpfProgram {
    const INPUT: [Condition; 1] = [Condition::equal(2, libc::STDIN_FILENO)];
    const OUTPUT: [Condition; 2] = [Condition::equal(0, 1), Condition::equal(0, 2)];
    let has_network = program.network.is_some();
    let is_tracked = program.disk_scratch.is_some();
    let has_disk = is_tracked || program.machine.is_some();
    compile(|when| match when {
        When::Never => None,
        When::Always => Some(Trap::Always),
        When::If(conditions) => Some(Trap::If(conditions)),
        When::OnMachine => program.machine.as_ref().map(|_| Trap::Always),
        When::OnDisk => has_disk.then_some(Trap::Always),
        When::OnDiskIf(conditions) => has_disk.then_some(Trap::If(conditions)),
        When::TrackedIf(conditions) => is_tracked.then_some(Trap::If(conditions)),
        When::OnNetwork => has_network.then_some(Trap::Always),
        // A write that has filled its pipe can be finished only if its descriptor is known.
        When::Written if has_network || arch::HIDES_FIRST_ARGUMENT => Some(Trap::Always),
        When::Written if program.stalling != Stalling::Nowhere => Some(Trap::Always),
        When::Written if program.logs_calls => Some(Trap::Always),
        When::Written => Some(Trap::Unless(&OUTPUT)),
        When::ForGoInput => program.has_go_event_loop.then_some(Trap::If(&INPUT)),
        When::ForIoctl => Some(Trap::If(&IOCTLS)),
        When::ForBreakpoints(trap) => (program.stalling == Stalling::Anywhere).then_some(trap),
    })
}

/// The filter that a process adds when it redirects its standard output or error.
fn filter_for_output() -> BpfProgram {
    compile(|when| matches!(when, When::Written).then_some(Trap::Always))
}

fn compile(trap_of: impl Fn(When) -> Option<Trap>) -> BpfProgram {
    let trap = |row: &Row| trap_of(row.when).unwrap_or(Trap::Never);
    filter::compile(BY_NUMBER.iter().map(|row| row.map(trap)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use syscalls::{aarch64, x86_64};

    use super::*;

    #[test]
    fn every_call_of_each_processor_has_one_row() {
        let of_x86_64 = (0..1024).filter_map(x86_64::Sysno::new).map(|call| call.name());
        let of_arm64 = (0..1024).filter_map(aarch64::Sysno::new).map(|call| call.name());
        // That is arm64's name for `newfstatat`.
        let mut missing: BTreeSet<_> =
            of_x86_64.chain(of_arm64).filter(|&name| name != "fstatat").collect();
        for name in TOPICS.into_iter().flatten().flat_map(Row::names) {
            assert!(missing.remove(name), "`{name}` is not a system call, or has two rows");
        }
        assert!(missing.is_empty(), "these calls have no row: {missing:?}");
    }

    #[test]
    fn every_number_of_this_processor_leads_to_a_row() {
        for call in (0..1024).filter_map(arch::Sysno::new) {
            assert!(row_of(call.id().into()).is_some(), "{call}");
        }
    }
}
