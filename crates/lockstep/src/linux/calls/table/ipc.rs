//! File locks, System V objects and POSIX message queues.

use nix::libc;

use super::row::Class::{self, Exact, Modeled};
use super::row::{Row, When, row, untrapped};
use crate::linux::calls::{attempts, queues};
use crate::linux::kernel::sys::system_v::ObjectKind::{Memory, Queue, Semaphores};

const RETRIED: Class = Modeled("A waiter tries again later, so a new caller may overtake it.");
const PRIVATE: Class = Modeled("Keys and names belong to the private machine.");
const STATUS: Class = Modeled(
    "The times in a status are those of the real clock. Counting the waiters of a semaphore is a \
     limit if its set has any.",
);
const NOTIFIED: Class = Modeled("With a simulated network, `SIGEV_THREAD` is a limit.");

#[rustfmt::skip]
pub(super) const ROWS: &[Row] = &[
    row("flock", RETRIED, attempts::flock).then(attempts::tried),
    row("fcntl", RETRIED, attempts::fcntl).then(attempts::controlled)
        .when(When::If(&attempts::COMMANDS)),
    row("semop", RETRIED, |t, r| attempts::semop(t, r, 0)).then(attempts::tried),
    row("semtimedop", RETRIED, |t, r| attempts::semop(t, r, r.argument(3))).then(attempts::tried),
    row("msgsnd", RETRIED, |t, r| attempts::use_messages(t, r, 3)).then(attempts::tried),
    row("msgrcv", RETRIED, |t, r| attempts::use_messages(t, r, 4)).then(attempts::tried),
    row("shmget", PRIVATE, |t, r| attempts::get(t, r, Memory, 2))
        .then(|t, r, _| attempts::created(t, r, Memory)).when(When::OnMachine),
    row("semget", PRIVATE, |t, r| attempts::get(t, r, Semaphores, 2))
        .then(|t, r, _| attempts::created(t, r, Semaphores)).when(When::OnMachine),
    row("msgget", PRIVATE, |t, r| attempts::get(t, r, Queue, 1))
        .then(|t, r, _| attempts::created(t, r, Queue)).when(When::OnMachine),
    row("shmat", Exact, |t, r| attempts::control(t, r, Memory)).when(When::OnMachine),
    untrapped("shmdt mq_getsetattr", Exact),
    row("shmctl", STATUS, |t, r| attempts::control(t, r, Memory))
        .then(|t, r, _| attempts::commanded(t, r, Memory, 1)),
    row("semctl", STATUS, |t, r| attempts::control(t, r, Semaphores))
        .then(|t, r, _| attempts::commanded(t, r, Semaphores, 2)),
    row("msgctl", STATUS, |t, r| attempts::control(t, r, Queue))
        .then(|t, r, _| attempts::commanded(t, r, Queue, 1)),
    row("mq_open mq_unlink", PRIVATE, queues::name).when(When::OnMachine),
    row("mq_timedreceive", RETRIED, |t, r| queues::transfer(t, r, libc::POLLIN))
        .then(|t, r, _| queues::tried(t, r, libc::POLLIN)),
    row("mq_timedsend", RETRIED, |t, r| queues::transfer(t, r, libc::POLLOUT))
        .then(|t, r, _| queues::tried(t, r, libc::POLLOUT)),
    row("mq_notify", NOTIFIED, queues::notify).uncounted(),
];
