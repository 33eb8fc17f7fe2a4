//! Clocks, sleeps and timers.

use super::row::Class::{self, Exact, Modeled};
use super::row::{Row, When, absent, row};
use crate::linux::calls::{clock, timers};

const CPU_TIME: Class = Modeled(
    "A CPU-time clock shows the virtual time since the start. `ITIMER_VIRTUAL` and `ITIMER_PROF` \
     never fire, because computing takes no time.",
);
const OWN_CLOCK: Class =
    Modeled("Any user may set the program's own time of day. Setting a time zone is a limit.");
const SYNCHRONIZED: Class = Modeled("The clock is synchronized. Adjusting it is a limit.");
const TIMER_FILE: Class = Modeled(
    "The file is an eventfd, so `epoll` reports it as writable. These are limits: asking `poll` \
     or `select` whether it is writable, an alarm clock, and a clock jump that would cancel it.",
);

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("clock_gettime", CPU_TIME, clock::clock_gettime),
    row("clock_getres", Exact, clock::cpu_clock_resolution)
        .when(When::If(&clock::CLOCK_OF_TASK)).uncounted(),
    row("gettimeofday", Exact, clock::gettimeofday),
    row("time", Exact, clock::time),
    row("times", CPU_TIME, clock::times),
    row("clock_settime", OWN_CLOCK, clock::clock_settime),
    row("settimeofday", OWN_CLOCK, clock::settimeofday),
    row("adjtimex", SYNCHRONIZED, |t, r| clock::adjtimex(t, r, 0)),
    row("clock_adjtime", SYNCHRONIZED, clock::clock_adjtime),
    row("nanosleep", Exact, clock::nanosleep),
    row("clock_nanosleep", CPU_TIME, clock::clock_nanosleep),
    row("sched_yield", Exact, clock::sched_yield),
    row("alarm", Exact, timers::alarm),
    row("setitimer", CPU_TIME, timers::setitimer),
    row("getitimer", CPU_TIME, timers::getitimer),
    row("timer_create", CPU_TIME, timers::timer_create),
    row("timer_settime", Exact, timers::timer_settime),
    row("timer_gettime", Exact, timers::timer_gettime),
    row("timer_getoverrun", Exact, timers::timer_getoverrun),
    row("timer_delete", Exact, timers::timer_delete),
    row("timerfd_create", TIMER_FILE, timers::timerfd_create).then(timers::created_timerfd),
    row("timerfd_settime", TIMER_FILE, timers::timerfd_settime),
    row("timerfd_gettime", Exact, timers::timerfd_gettime),
    row("eventfd eventfd2", Exact, timers::eventfd).then(timers::created_eventfd),
    absent("clock_gettime64 clock_settime64 clock_adjtime64 clock_getres_time64 \
            clock_nanosleep_time64 timer_gettime64 timer_settime64 timerfd_gettime64 \
            timerfd_settime64 utimensat_time64 pselect6_time64 ppoll_time64 io_pgetevents_time64 \
            recvmmsg_time64 mq_timedsend_time64 mq_timedreceive_time64 semtimedop_time64 \
            rt_sigtimedwait_time64 futex_time64 sched_rr_get_interval_time64",
        "Only 32-bit kernels have them."),
];
