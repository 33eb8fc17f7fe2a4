//! The system calls that stop a thread, by meaning. Their numbers depend on the processor.

use nix::libc;

use super::sys::system_v::ObjectKind;

/// A system call that the supervisor intercepts before the kernel executes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Call {
    ClockGettime,
    Gettimeofday,
    Time,
    Times,
    Getrusage,

    Nanosleep,
    ClockNanosleep,
    Pause,
    SignalSuspend,
    SignalTimedWait,
    /// `restart_syscall`, by which the kernel continues a call that a signal interrupted.
    RestartSyscall,

    Read,
    Readv,
    Pread,
    /// Calls that wait until the file of their first argument can be read: `recv`, which has flags
    /// in this argument, and `accept`.
    Receive {
        flags: Option<usize>,
    },
    /// Waits until a POSIX message queue has this event: a message, or room for one.
    UseQueue {
        event: i16,
    },
    Poll,
    Ppoll,
    Select,
    Pselect,
    EpollWait,
    EpollPwait,
    EpollPwait2,
    /// `epoll_ctl` for descriptor 0.
    WatchInput,

    /// Makes one file durable.
    SyncFile,
    /// Makes all files durable.
    SyncAll,
    SyncMemory,
    /// Starts the write-back of a part of a file.
    SyncRange,
    /// Opens the file whose path is in this argument; the flags follow. Trapped only for read-only
    /// opens and for those that make each write durable.
    Open {
        path: usize,
    },

    /// `flock`.
    LockFile,
    /// `fcntl` that waits for a lock.
    LockRange,
    /// `semop` and `semtimedop`.
    UseSemaphores {
        has_timeout: bool,
    },
    /// `msgsnd` and `msgrcv`, which have flags in this argument.
    UseMessages {
        flags: usize,
    },

    Futex,
    Yield,
    Wait4,
    Waitid,

    Alarm,
    Setitimer,
    Getitimer,
    TimerCreate,
    TimerSettime,
    TimerGettime,
    TimerGetoverrun,
    TimerDelete,
    TimerfdCreate,
    TimerfdSettime,
    TimerfdGettime,

    Getrandom,
    Getcpu,
    GetAffinity,
    SetAffinity,
    Socket,
    /// `bind` and `connect`.
    AddressSocket,
    SetSocketOption,
    GetSocketOption,
    /// Makes a file from which signals are read.
    SignalFile,
    /// Fails with `ENOSYS`, as on an old kernel. Every runtime has a fallback.
    Unsupported,

    Clone,
    Clone3,
    Exec,
    Exit,
    ExitGroup,
    SetTidAddress,

    Getpid,
    Gettid,
    Getppid,
    /// Returns the id of a process, and may take one.
    ReturnsId {
        argument: Option<usize>,
    },
    /// Takes ids of threads or processes in these arguments.
    TakesIds {
        arguments: &'static [usize],
    },
    /// Sends a signal to the ids in these arguments.
    Kill {
        arguments: &'static [usize],
    },
}

/// A system call whose arguments or results a private machine changes. Numbers are indexes of
/// arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MachineCall {
    /// Takes paths, and returns nothing about the machine.
    Paths(&'static [usize]),
    Open {
        path: usize,
    },
    /// `bind` and `connect`, whose address may be a path.
    SocketAddress,
    Getcwd,
    /// The buffer and its size follow the path.
    Readlink {
        path: usize,
    },
    /// The first argument is a descriptor, unless it is the path.
    Stat {
        path: Option<usize>,
        buffer: usize,
    },
    Statx,
    Statfs {
        paths: &'static [usize],
    },
    Sysinfo,
    Getrusage,
    Wait4,
    /// Finds or creates a System V object by its key.
    GetObject {
        kind: ObjectKind,
        flags: usize,
    },
    /// Takes the id of a System V object.
    UseObject {
        kind: ObjectKind,
        command: Option<usize>,
    },
}

/// Whether the clock and flags of a sleep or timer specify a time of day.
pub(crate) fn is_until_time_of_day(clock: u64, flags: u64) -> bool {
    matches!(clock as i32, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_ALARM | libc::CLOCK_TAI)
        && flags as i32 & libc::TIMER_ABSTIME != 0
}
