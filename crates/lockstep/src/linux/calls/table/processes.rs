//! Threads and processes, their ids and their privileges.

use nix::errno::Errno;

use super::row::Class::{self, Exact, Harmless, Modeled};
use super::row::Refusal::Unsupported;
use super::row::{Row, When, absent, limit, row, untrapped};
use crate::linux::calls::paths::{AT, PATH};
use crate::linux::calls::{exec, privileges, processes};
use crate::linux::state::request::Action;

const NO_NAMESPACES: Class = Modeled(
    "`CLONE_UNTRACED` is ignored, since only a tracer can notice it. A new namespace is a limit, \
     except for a user namespace.",
);
const EXEC: Class = Modeled(
    "No program gains privileges. These are limits: a set-user-ID or set-group-ID program that \
     would gain them, and an exec while the process holds a shared robust mutex.",
);
const NO_USAGE: Class = Modeled("A child has used no resources.");
const NOT_OF_USER: Class = Modeled("Setting the priority of all processes of a user is a limit.");
const USERS: Class = Modeled(
    "On a host that has one user because the supervisor is not root, a change has no effect.",
);
const CAPABILITIES: Class =
    Modeled("As in a container, root lacks the capabilities that can change the machine.");
const OPTIONS: Class = Modeled(
    "The supervisor stores `PR_SET_DUMPABLE`, so that it keeps its access. `PR_SET_NO_NEW_PRIVS` \
     is set from the start. `PR_SET_PTRACER` fails for a process id, as it does without Yama.",
);

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("clone", NO_NAMESPACES, |t, r| {
        privileges::refuse_namespaces(t, r, r.argument(0))?;
        processes::clone(t, r)
    }),
    row("clone3", NO_NAMESPACES, |t, r| {
        privileges::refuse_namespaces(t, r, r.memory.u64(r.argument(0))?)?;
        processes::clone3(t, r)
    }),
    row("fork vfork", Exact, |_, _| Ok(Action::finish())),
    row("execve", EXEC, |t, r| exec::exec(t, r, PATH)),
    row("execveat", EXEC, |t, r| exec::exec(t, r, AT)),
    row("exit", Exact, |_, _| Ok(Action::Exit)),
    row("exit_group", Exact, |_, _| Ok(Action::ExitProcess)),
    row("wait4", NO_USAGE, processes::wait4).then(processes::waited4),
    row("waitid", NO_USAGE, processes::waitid).then(processes::waited_id),
    // Ids.
    row("set_tid_address", Exact, processes::set_tid_address).then(processes::return_id),
    row("getpid", Exact, |t, r| Ok(Action::Return(t.tasks.thread(r.id).process.into()))),
    row("gettid", Exact, |_, r| Ok(Action::Return(r.id.into()))),
    row("getppid", Exact, processes::getppid).then(processes::return_parent),
    row("getpgrp setsid", Exact, |_, _| Ok(Action::finish())).then(processes::return_id),
    row("getpgid getsid", Exact, processes::getpgid).then(processes::return_id),
    row("setpgid", Exact, processes::setpgid),
    row("getpriority setpriority", NOT_OF_USER, |t, r| processes::priority(t, r, 0)),
    row("ioprio_get ioprio_set", NOT_OF_USER, |t, r| processes::priority(t, r, 1)),
    row("kcmp", Exact, |t, r| processes::translate(t, r, &[0, 1])),
    row("pidfd_open prlimit64 get_robust_list process_vm_readv process_vm_writev", Exact,
        |t, r| processes::translate(t, r, &[0])),
    row("sched_setscheduler sched_getscheduler sched_setparam sched_getparam sched_setattr \
         sched_getattr sched_rr_get_interval",
        Harmless("The seed chooses the next thread, whatever its priority, as several CPUs could."),
        |t, r| processes::translate(t, r, &[0])),
    untrapped("sched_get_priority_max sched_get_priority_min getrlimit setrlimit personality \
               arch_prctl modify_ldt set_thread_area get_thread_area pidfd_getfd process_madvise \
               process_mrelease", Exact),
    // A thread has only one tracer, and the counters would measure the real CPU.
    limit("ptrace", Unsupported(Errno::EPERM)).uncounted(),
    limit("perf_event_open", Unsupported(Errno::EACCES)).uncounted(),
    // Privileges.
    untrapped("getuid geteuid getresuid getgid getegid getresgid getgroups setfsuid setfsgid \
               lsm_get_self_attr lsm_set_self_attr lsm_list_modules", Exact),
    row("setuid setreuid setresuid setgid setregid setresgid setgroups", USERS,
        |_, _| Ok(Action::finish())).then(privileges::changed_user).when(When::OnMachine)
        .uncounted(),
    row("capget capset", CAPABILITIES, privileges::capabilities)
        .then(privileges::used_capabilities).uncounted(),
    row("prctl", OPTIONS, processes::dumpable).when(When::If(&processes::DUMPABLE_REQUESTS)),
    row("chroot", Modeled("Any root but `/` is a limit."), privileges::chroot)
        .then(privileges::changed_root).when(When::OnDisk).uncounted(),
    row("unshare", NO_NAMESPACES, |t, r| {
        privileges::refuse_namespaces(t, r, r.argument(0)).map(|()| Action::Execute)
    }).uncounted(),
    limit("setns", Unsupported(Errno::EPERM)).uncounted(),
    untrapped("seccomp", Harmless(
        "The program's filter also judges the calls that the supervisor substitutes. If it kills \
         a process, that is recorded as a limit.")),
    absent("landlock_create_ruleset landlock_add_rule landlock_restrict_self",
        "Linux 5.12 lacks them, and their users first ask for the version.").uncounted(),
    // All hosts would share the real user's keys.
    absent("add_key request_key keyctl", "Docker denies them by default.").uncounted(),
];
