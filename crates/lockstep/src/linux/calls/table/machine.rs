//! The machine's CPUs and memory, and the calls that would change the real machine.

use nix::errno::Errno;

use super::row::Class::{self, Exact, Harmless, Modeled};
use super::row::Refusal::ChangesMachine;
use super::row::{Row, When, absent, limit, row, untrapped};
use crate::linux::calls::machine;
use crate::linux::state::request::Action;

const CPUS: Class =
    Modeled("The machine has a configured number of CPUs. A thread is on the first of its own.");
const CONSTANT: Class = Modeled("Statistics are constant, apart from the times.");

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("getcpu", CPUS, machine::getcpu),
    row("sched_getaffinity", CPUS, machine::get_affinity),
    row("sched_setaffinity", CPUS, machine::set_affinity),
    row("getrusage", CONSTANT, |_, _| Ok(Action::finish())).then(machine::fix_usage),
    row("sysinfo", CONSTANT, machine::sysinfo).when(When::OnMachine),
    row("syslog", Harmless("It fails as it does in a container, or with `dmesg_restrict`."),
        |_, _| Err(Errno::EPERM.into())).uncounted(),
    limit("sethostname setdomainname mount umount2 pivot_root fsopen fspick fsmount move_mount \
           mount_setattr swapon swapoff reboot kexec_load kexec_file_load init_module finit_module \
           delete_module acct iopl ioperm vhangup", ChangesMachine),
    limit("fsconfig open_tree bpf", ChangesMachine).uncounted(),
    // Only code that the kernel itself has inserted may make these calls.
    untrapped("uprobe uretprobe", Exact),
    absent("_sysctl afs_syscall create_module epoll_ctl_old epoll_wait_old get_kernel_syms getpmsg \
            lookup_dcookie nfsservctl putpmsg query_module security tuxcall uselib ustat vserver",
        "They are obsolete or were never implemented.").uncounted(),
];
