//! Waiting for threads, files and signals, and sending signals.

use nix::libc;

use super::row::Class::{self, Exact, Modeled};
use super::row::{Row, When, absent, row, untrapped};
use crate::linux::calls::{futex, polls, signals};
use crate::linux::loader::filter::{Condition, Trap};
use crate::linux::state::request::Action;

const SIGTRAP: [Condition; 1] = [Condition::equal(0, libc::SIGTRAP)];

const QUEUES: Class = Modeled(
    "The supervisor keeps the queues, oldest waiter first. Requeuing to a priority-inheriting \
     mutex is a limit.",
);
const OWN_PROCESSES: Class = Modeled(
    "The only other processes are `init` and the program's parent, and both ignore every signal.",
);

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("futex", QUEUES, futex::futex),
    untrapped("set_robust_list membarrier", Exact),
    row("poll", Exact, polls::poll),
    row("ppoll", Exact, polls::ppoll).then(polls::write_time_left),
    row("select", Exact, polls::select).then(polls::write_time_left),
    row("pselect6", Exact, polls::pselect).then(polls::write_time_left),
    row("epoll_wait", Exact, |t, r| polls::epoll_wait(t, r, 0)),
    row("epoll_pwait", Exact, |t, r| polls::epoll_wait(t, r, r.argument(4))),
    row("epoll_pwait2", Exact, polls::epoll_pwait2),
    row("epoll_ctl", Exact, polls::watch_input).when(When::ForGoInput),
    untrapped("epoll_create epoll_create1", Exact),
    // These would let a program wait unseen, or learn its real CPU.
    absent("io_uring_setup io_uring_enter io_uring_register", "Docker denies them by default."),
    absent("futex_waitv futex_wait futex_wake futex_requeue", "Linux 5.15 lacks them."),
    absent("rseq", "It is optional, and the C library falls back to `getcpu`."),
    // Signals.
    row("pause", Exact, signals::pause),
    row("rt_sigsuspend", Exact, signals::sigsuspend),
    row("rt_sigtimedwait", Exact, signals::sigtimedwait).then(signals::took_signal),
    row("signalfd signalfd4", Exact, signals::signalfd),
    row("kill tkill rt_sigqueueinfo", OWN_PROCESSES, |t, r| signals::send(t, r, 1))
        .then(signals::sent),
    row("tgkill rt_tgsigqueueinfo", OWN_PROCESSES, |t, r| signals::send(t, r, 2))
        .then(signals::sent),
    row("pidfd_send_signal", Exact, signals::send_by_descriptor).then(signals::sent),
    row("rt_sigaction", Exact, signals::set_trap_action)
        .when(When::ForBreakpoints(Trap::If(&SIGTRAP))),
    row("rt_sigprocmask", Exact, |_, _| Ok(Action::finish())).then(signals::changed_mask)
        .when(When::ForBreakpoints(Trap::Always)),
    untrapped("rt_sigreturn rt_sigpending sigaltstack restart_syscall", Exact),
];
