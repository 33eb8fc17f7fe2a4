//! The one table of trapped system calls. A call that is missing here runs in the kernel at full
//! speed. Calls are listed by name, and a processor that lacks one ignores its row.

use std::sync::LazyLock;

use nix::libc;
use seccompiler::BpfProgram;

use super::buffers::Layout::{Addressed, Buffer, Message, Vector};
use super::lookup::PathArgument;
use super::paths::{AT, PATH, at, path};
use super::{
    aio, attempts, clock, directories, exec, files, futex, machine, mappings, net, open, owners,
    paths, polls, processes, reads, signals, sockets, status, syncs, timers, writes,
};
use crate::internal::stalls::Stalling;
use crate::linux::kernel::arch;
use crate::linux::kernel::sys::system_v::ObjectKind::{Memory, Queue, Semaphores};
use crate::linux::loader::filter::{self, Condition, Trap};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;
use crate::program::Program;

type Handler = fn(&mut Tree, &mut Request) -> Outcome;
type Finisher = fn(&mut Tree, &mut Request, &Finish) -> Outcome;

pub(crate) struct Row {
    /// The names of the calls, separated by spaces.
    names: &'static str,
    when: When,
    pub(crate) handler: Handler,
    /// Decides after the kernel has executed the call, if the handler has asked for that.
    pub(crate) finisher: Finisher,
}

/// For which programs and arguments a call is trapped.
#[derive(Clone, Copy)]
enum When {
    Always,
    If(&'static [Condition]),
    OnMachine,
    /// On a private machine, or if the durable state of the files is tracked.
    OnDisk,
    /// Like `If`, but only if that state is tracked.
    TrackedIf(&'static [Condition]),
    OnNetwork,
    /// Without a network or stalls, writes to the supervisor's own pipes need not be trapped.
    Written,
    ForGoInput,
    ForIoctl,
    /// Only if the program can have breakpoints.
    ForBreakpoints(Trap),
}

const fn row(names: &'static str, handler: Handler) -> Row {
    Row { names, when: When::Always, handler, finisher: |_, request, _| request.as_executed() }
}

/// A call that changes a part of the files with these paths.
macro_rules! change {
    ($names:literal, $paths:expr, $part:ident, $finisher:expr) => {
        row($names, |t, r| paths::change(t, r, &$paths, paths::Part::$part))
            .then($finisher)
            .when(When::OnDisk)
    };
}

impl Row {
    const fn when(self, when: When) -> Row {
        Row { when, ..self }
    }

    const fn then(self, finisher: Finisher) -> Row {
        Row { finisher, ..self }
    }
}

const OUTPUT: [Condition; 2] = [Condition::equal(0, 1), Condition::equal(0, 2)];
const ONTO_OUTPUT: [Condition; 2] = [Condition::equal(1, 1), Condition::equal(1, 2)];
const SIGTRAP: [Condition; 1] = [Condition::equal(0, libc::SIGTRAP)];
const DESCRIPTOR: PathArgument = PathArgument { directory: Some(0), path: None };

#[rustfmt::skip]
static ROWS: &[Row] = &[
    // Clocks and sleeps.
    row("clock_gettime", clock::clock_gettime),
    row("gettimeofday", clock::gettimeofday),
    row("time", clock::time),
    row("times", clock::times),
    row("clock_settime", clock::clock_settime),
    row("settimeofday", clock::settimeofday),
    row("adjtimex", |t, r| clock::adjtimex(t, r, 0)),
    row("clock_adjtime", |t, r| clock::adjtimex(t, r, 1)),
    row("nanosleep", clock::nanosleep),
    row("clock_nanosleep", clock::clock_nanosleep),
    row("sched_yield", clock::sched_yield),
    // Timers.
    row("alarm", timers::alarm),
    row("setitimer", timers::setitimer),
    row("getitimer", timers::getitimer),
    row("timer_create", timers::timer_create),
    row("timer_settime", timers::timer_settime),
    row("timer_gettime", timers::timer_gettime),
    row("timer_getoverrun", timers::timer_getoverrun),
    row("timer_delete", timers::timer_delete),
    row("timerfd_create", timers::timerfd_create).then(timers::created_timerfd),
    row("timerfd_settime", timers::timerfd_settime),
    row("timerfd_gettime", timers::timerfd_gettime),
    row("eventfd eventfd2", timers::eventfd).then(timers::created_eventfd),
    // Waiting for threads and files.
    row("futex", futex::futex),
    row("poll", polls::poll),
    row("ppoll", polls::ppoll).then(polls::write_time_left),
    row("select", polls::select).then(polls::write_time_left),
    row("pselect6", polls::pselect).then(polls::write_time_left),
    row("epoll_wait", |t, r| polls::epoll_wait(t, r, 0)),
    row("epoll_pwait", |t, r| polls::epoll_wait(t, r, r.argument(4))),
    row("epoll_pwait2", polls::epoll_pwait2),
    row("epoll_ctl", polls::watch_input).when(When::ForGoInput),
    // These would let a program wait unseen. Old kernels lack them, so programs have a fallback.
    row("io_uring_setup futex_waitv futex_wait futex_wake futex_requeue rseq", machine::lack),
    // Signals.
    row("pause", signals::pause),
    row("rt_sigsuspend", signals::sigsuspend),
    row("rt_sigtimedwait", signals::sigtimedwait).then(signals::took_signal),
    row("signalfd signalfd4", signals::signalfd),
    row("kill tkill rt_sigqueueinfo", |t, r| signals::send(t, r, 1)).then(signals::sent),
    row("tgkill rt_tgsigqueueinfo", |t, r| signals::send(t, r, 2)).then(signals::sent),
    row("pidfd_send_signal", signals::send_by_descriptor).then(signals::sent),
    row("rt_sigaction", signals::set_trap_action).when(When::ForBreakpoints(Trap::If(&SIGTRAP))),
    row("rt_sigprocmask", |_, _| Ok(Action::finish())).then(signals::changed_mask)
        .when(When::ForBreakpoints(Trap::Always)),
    // Threads and processes.
    row("clone", processes::clone),
    row("clone3", processes::clone3),
    row("fork vfork", |_, _| Ok(Action::finish())),
    row("execve", |t, r| exec::exec(t, r, PATH)),
    row("execveat", |t, r| exec::exec(t, r, AT)),
    row("exit", |_, _| Ok(Action::Exit)),
    row("exit_group", |_, _| Ok(Action::ExitProcess)),
    row("wait4", processes::wait4).then(processes::waited4),
    row("waitid", processes::waitid).then(processes::waited_id),
    row("set_tid_address", processes::set_tid_address).then(processes::return_id),
    row("getpid", |t, r| Ok(Action::Return(t.tasks.thread(r.id).process.into()))),
    row("gettid", |_, r| Ok(Action::Return(r.id.into()))),
    row("getppid", processes::getppid).then(processes::return_parent),
    row("getpgrp setsid", |_, _| Ok(Action::finish())).then(processes::return_id),
    row("getpgid getsid", processes::getpgid).then(processes::return_id),
    row("setpgid", processes::setpgid),
    row("getpriority setpriority", |t, r| processes::priority(t, r, 0)),
    row("ioprio_get ioprio_set", |t, r| processes::priority(t, r, 1)),
    row("kcmp", |t, r| processes::translate(t, r, &[0, 1])),
    row("pidfd_open prlimit64 get_robust_list process_vm_readv process_vm_writev \
         sched_setscheduler sched_getscheduler sched_setparam sched_getparam sched_setattr \
         sched_getattr sched_rr_get_interval", |t, r| processes::translate(t, r, &[0])),
    row("prctl", processes::dumpable).when(When::If(&processes::DUMPABLE_REQUESTS)),
    // Reading and writing.
    row("read", |t, r| reads::read(t, r, Buffer)).then(reads::read_signals),
    row("readv", |t, r| reads::read(t, r, Vector)).then(reads::read_signals),
    row("pread64", reads::pread),
    row("recvfrom", |t, r| reads::receive(t, r, Addressed)),
    row("recvmsg", |t, r| reads::receive(t, r, Message)),
    row("recvmmsg", reads::receive_many),
    row("getrandom", reads::getrandom),
    row("mq_timedreceive", |t, r| reads::use_queue(t, r, libc::POLLIN)),
    row("mq_timedsend", |t, r| reads::use_queue(t, r, libc::POLLOUT)),
    row("write", |t, r| writes::write(t, r, Buffer)).then(files::written).when(When::Written),
    row("writev pwritev2", |t, r| writes::write(t, r, Vector)).then(files::written)
        .when(When::Written),
    row("pwrite64", |t, r| files::write_at(t, r, Buffer)).then(files::written).when(When::OnDisk),
    row("pwritev", |t, r| files::write_at(t, r, Vector)).then(files::written).when(When::OnDisk),
    row("sendto", |t, r| writes::write(t, r, Addressed)),
    row("sendmsg", |t, r| writes::write(t, r, Message)),
    row("sendmmsg", net::send_many).when(When::OnNetwork),
    row("sendfile", writes::sendfile).then(files::written),
    row("splice", |t, r| writes::splice(t, r, 2, 5)).then(files::written),
    row("tee", |t, r| writes::splice(t, r, 1, 3)),
    row("copy_file_range", files::copy_file_range).then(files::written).when(When::OnDisk),
    row("ftruncate", files::ftruncate).when(When::OnDisk),
    row("fallocate", files::fallocate).when(When::OnDisk),
    row("dup2 dup3", |t, r| writes::redirect_output(t, r, filter_for_output))
        .when(When::If(&ONTO_OUTPUT)),
    // Locks and System V objects.
    row("flock", attempts::flock).then(attempts::tried),
    row("fcntl", attempts::fcntl).then(attempts::controlled).when(When::If(&attempts::COMMANDS)),
    row("semop", |t, r| attempts::semop(t, r, 0)).then(attempts::tried),
    row("semtimedop", |t, r| attempts::semop(t, r, r.argument(3))).then(attempts::tried),
    row("msgsnd", |t, r| attempts::use_messages(t, r, 3)).then(attempts::tried),
    row("msgrcv", |t, r| attempts::use_messages(t, r, 4)).then(attempts::tried),
    row("mq_open mq_unlink", attempts::name_queue).when(When::OnMachine),
    row("shmget", |t, r| attempts::get(t, r, Memory, 2))
        .then(|t, r, _| attempts::created(t, r, Memory)).when(When::OnMachine),
    row("semget", |t, r| attempts::get(t, r, Semaphores, 2))
        .then(|t, r, _| attempts::created(t, r, Semaphores)).when(When::OnMachine),
    row("msgget", |t, r| attempts::get(t, r, Queue, 1))
        .then(|t, r, _| attempts::created(t, r, Queue)).when(When::OnMachine),
    row("shmat", |t, r| attempts::control(t, r, Memory)).when(When::OnMachine),
    row("shmctl", |t, r| attempts::control(t, r, Memory))
        .then(|t, r, _| attempts::commanded(t, r, Memory, 1)),
    row("semctl", |t, r| attempts::control(t, r, Semaphores))
        .then(|t, r, _| attempts::commanded(t, r, Semaphores, 2)),
    row("msgctl", |t, r| attempts::control(t, r, Queue))
        .then(|t, r, _| attempts::commanded(t, r, Queue, 1)),
    // Sockets.
    row("socket", sockets::socket).then(sockets::created),
    row("bind", sockets::bind).then(sockets::bound),
    row("connect", sockets::connect).then(sockets::connected),
    row("accept accept4", sockets::accept).then(net::setup::accepted),
    row("setsockopt", sockets::set_option),
    row("getsockopt", sockets::get_option).then(sockets::got_credentials),
    row("getsockname", |t, r| sockets::name(t, r, net::queries::local_address))
        .then(sockets::named),
    row("getpeername", |t, r| sockets::name(t, r, net::queries::peer_address))
        .then(sockets::named),
    row("listen", net::setup::listen).when(When::OnNetwork),
    row("shutdown", net::setup::shut_down).when(When::OnNetwork),
    row("ioctl", ioctl).then(owners::got_id).when(When::ForIoctl),
    row("uname", |_, _| Ok(Action::finish())).then(net::queries::uname).when(When::OnNetwork),
    // Files.
    row("open", |t, r| open::open(t, r, PATH, r.int(1))).then(open::opened),
    row("openat", |t, r| open::open(t, r, AT, r.int(2))).then(open::opened),
    row("openat2", open::openat2).then(open::opened),
    row("creat", open::creat).then(open::opened),
    row("fsync fdatasync", syncs::sync_file),
    row("sync syncfs", syncs::sync_all),
    row("sync_file_range", syncs::sync_range),
    row("mmap", mappings::mmap).when(When::TrackedIf(&mappings::SHARED_FILE)),
    row("mprotect pkey_mprotect", mappings::mprotect).when(When::TrackedIf(&mappings::WRITABLE)),
    row("msync", mappings::msync),
    row("io_setup", aio::set_up).then(aio::mapped_ring),
    row("io_destroy", aio::destroy),
    row("io_submit", aio::submit),
    row("io_getevents io_pgetevents", aio::get_events),
    row("getdents64", directories::list).when(When::OnMachine),
    row("getcwd", paths::getcwd).when(When::OnMachine),
    row("readlink", |t, r| paths::readlink(t, r, PATH)).then(paths::read_link)
        .when(When::OnMachine),
    row("readlinkat", |t, r| paths::readlink(t, r, AT)).then(paths::read_link)
        .when(When::OnMachine),
    row("access chdir getxattr lgetxattr listxattr llistxattr", |t, r| paths::look_up(t, r, PATH))
        .when(When::OnMachine),
    row("faccessat faccessat2", |t, r| paths::look_up(t, r, AT)).when(When::OnMachine),
    row("inotify_add_watch", |t, r| paths::look_up(t, r, path(1))).when(When::OnMachine),
    row("stat lstat", |t, r| status::stat(t, r, PATH, 1)).then(status::fix_stat)
        .when(When::OnMachine),
    row("fstat", |t, r| status::stat(t, r, DESCRIPTOR, 1)).then(status::fix_stat)
        .when(When::OnMachine),
    row("newfstatat", |t, r| status::stat(t, r, AT, 2)).then(status::fix_stat)
        .when(When::OnMachine),
    row("statx", |t, r| status::stat(t, r, AT, 4)).then(status::fix_statx).when(When::OnMachine),
    row("statfs", |t, r| status::statfs(t, r, PATH)).then(status::fix_statfs).when(When::OnMachine),
    row("fstatfs", |t, r| status::statfs(t, r, DESCRIPTOR)).then(status::fix_statfs)
        .when(When::OnMachine),
    change!("mkdir mknod", [PATH], Name, paths::created),
    change!("mkdirat mknodat", [AT], Name, paths::created),
    row("rmdir unlink", |t, r| paths::unlink(t, r, PATH)).then(paths::renamed).when(When::OnDisk),
    row("unlinkat", |t, r| paths::unlink(t, r, AT)).then(paths::renamed).when(When::OnDisk),
    change!("rename", [PATH, path(1)], Name, paths::renamed),
    change!("renameat renameat2", [AT, at(2, 3)], Name, paths::renamed),
    change!("truncate", [PATH], Length, paths::truncated),
    change!("setxattr lsetxattr removexattr lremovexattr", [PATH], Attribute, paths::changed),
    change!("fsetxattr fremovexattr", [DESCRIPTOR], Attribute, paths::changed),
    change!("setxattrat removexattrat", [AT], Attribute, paths::changed),
    change!("chmod chown lchown", [PATH], Status, paths::changed),
    change!("fchmodat fchmodat2 fchownat", [AT], Status, paths::changed),
    change!("fchmod fchown", [DESCRIPTOR], Status, paths::changed),
    change!("utime utimes", [PATH], Status, |t, r, f| paths::set_times(t, r, f, 1)),
    change!("futimesat utimensat", [AT], Status, |t, r, f| paths::set_times(t, r, f, 2)),
    row("link", |t, r| paths::link(t, r, PATH, path(1))).then(paths::renamed).when(When::OnDisk),
    row("linkat", |t, r| paths::link(t, r, AT, at(2, 3))).then(paths::renamed).when(When::OnDisk),
    row("symlink", |t, r| paths::symlink(t, r, path(1))).then(paths::created).when(When::OnDisk),
    row("symlinkat", |t, r| paths::symlink(t, r, at(1, 2))).then(paths::created).when(When::OnDisk),
    // The machine.
    row("getcpu", machine::getcpu),
    row("sched_getaffinity", machine::get_affinity),
    row("sched_setaffinity", |_, _| Ok(Action::Return(0))),
    row("getrusage", |_, _| Ok(Action::finish())).then(machine::fix_usage),
    row("sysinfo", machine::sysinfo).when(When::OnMachine),
    row("sethostname setdomainname mount umount2 pivot_root fsopen fspick fsmount move_mount \
         mount_setattr swapon swapoff reboot kexec_load kexec_file_load init_module finit_module \
         delete_module acct iopl ioperm vhangup", |t, r| Err(machine::refuse(t, r.name()))),
];

static IOCTLS: LazyLock<Vec<Condition>> =
    LazyLock::new(|| [&net::queries::REQUESTS[..], &owners::REQUESTS, &files::CLONES].concat());

fn ioctl(tree: &mut Tree, request: &mut Request) -> Outcome {
    files::refuse_clone(request)?;
    owners::ioctl(tree, request)
}

/// The row of the call with this number.
pub(crate) fn row_of(number: i64) -> Option<&'static Row> {
    *BY_NUMBER.get(usize::try_from(number).ok()?)?
}

static BY_NUMBER: LazyLock<Vec<Option<&'static Row>>> = LazyLock::new(|| {
    let mut table = vec![None; arch::Sysno::last().id() as usize + 1];
    for row in ROWS {
        for number in row.names.split(' ').filter_map(arch::call_number) {
            table[number as usize] = Some(row);
        }
    }
    table
});

/// The filter with which a program starts.
pub(crate) fn filter_for(program: &Program) -> BpfProgram {
    const INPUT: [Condition; 1] = [Condition::equal(2, libc::STDIN_FILENO)];
    let has_network = program.network.is_some();
    let is_tracked = program.disk_scratch.is_some();
    compile(|when| match when {
        When::Always => Some(Trap::Always),
        When::If(conditions) => Some(Trap::If(conditions)),
        When::OnMachine => program.machine.as_ref().map(|_| Trap::Always),
        When::OnDisk => (is_tracked || program.machine.is_some()).then_some(Trap::Always),
        When::TrackedIf(conditions) => is_tracked.then_some(Trap::If(conditions)),
        When::OnNetwork => has_network.then_some(Trap::Always),
        // A write that has filled its pipe can be finished only if its descriptor is known.
        When::Written if has_network || arch::HIDES_FIRST_ARGUMENT => Some(Trap::Always),
        When::Written if program.stalling != Stalling::Nowhere => Some(Trap::Always),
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
    let rows = (0..).zip(BY_NUMBER.iter());
    filter::compile(rows.filter_map(|(number, row)| Some((number, trap_of((*row)?.when)?))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_a_call_and_has_one_row() {
        let names: Vec<_> = ROWS.iter().flat_map(|row| row.names.split(' ')).collect();
        let mut unknown: Vec<_> =
            names.iter().copied().filter(|it| arch::call_number(it).is_none()).collect();
        unknown.sort_unstable();
        assert_eq!(unknown.join(" "), arch::MISSING_CALLS);
        assert_eq!(BY_NUMBER.iter().flatten().count(), names.len() - unknown.len());
    }
}
