//! The output of a step, and statistics and notices about a program's behavior.

use std::fmt;

/// What a program printed. The relative order of the two streams is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Output {
    /// Bytes of standard output.
    pub stdout: Vec<u8>,
    /// Bytes of standard error.
    pub stderr: Vec<u8>,
}

impl Output {
    /// Clears both buffers and keeps their capacity.
    pub fn clear(&mut self) {
        self.stdout.clear();
        self.stderr.clear();
    }

    pub(crate) fn append(&mut self, other: &mut Output) {
        self.stdout.append(&mut other.stdout);
        self.stderr.append(&mut other.stderr);
    }
}

/// Statistics of a process since it was started.
///
/// All but `kernel_waits` are deterministic, unless a thread was [preempted](Notice::Preempted).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counters {
    /// Calls of `step`.
    pub steps: u64,
    /// Turns: how often a thread got to run until it waited.
    pub turns: u64,
    /// Turns that followed one of another thread.
    pub switches: u64,
    /// System calls that stopped a thread. Each costs a few microseconds.
    pub traps: u64,
    /// Threads woken at the end of a sleep or timeout, and timers that fired. Thousands per virtual
    /// second indicate a program that polls.
    pub wakeups: u64,
    /// Pauses of threads that kept reading the clock, or yielding, without waiting.
    pub pauses: u64,
    /// Stops of threads in loops without a system call.
    pub loop_stops: u64,
    /// Waits in the kernel that the supervisor did not intercept; see [`Notice::WaitedInKernel`].
    pub kernel_waits: u64,
    /// Threads and processes that were created.
    pub threads: u64,
    /// Syncs that have begun, whether or not they have returned.
    pub syncs: u64,
    /// Processes that SIGSEGV, SIGBUS, SIGILL, SIGFPE or SIGABRT has killed.
    pub crashes: u64,
    /// Bytes printed to standard output.
    pub stdout_bytes: u64,
    /// Bytes printed to standard error.
    pub stderr_bytes: u64,
}

/// Behavior of a program that virtual time does not fully control. Each notice is reported once per
/// process.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Notice {
    /// A thread blocked in a system call that the supervisor does not intercept, such as opening a
    /// named pipe.
    ///
    /// The other threads continued meanwhile. The machine decides when such a wait ends, so the run
    /// may not be reproducible.
    WaitedInKernel {
        /// The number of the call on this processor.
        call_number: i64,
    },
    /// The program opened a network socket, or bound or connected a Unix socket. Data from
    /// unsupervised programs arrives in real time, and virtual time does not wait for it.
    OpenedNetworkSocket,
    /// The program kept reading the clock or yielding instead of waiting, so it was paused to let
    /// time pass.
    LookedAtClockWithoutWaiting,
    /// A process died of SIGSYS: it made a system call of another instruction set, such as `int
    /// 0x80`, or one that its own filter forbids.
    ForeignCall,
    /// The program has too many processes. The supervisor needs a descriptor for each, and has none
    /// left, so new processes are killed as they start.
    TooManyProcesses,
    /// The program has too many simulated connections. The supervisor needs a descriptor for each,
    /// and has none left, so new connections fail.
    TooManyConnections,
    /// The program sent more UDP datagrams at one instant than the [simulated network](crate::net)
    /// holds, so some were lost.
    LostDatagram,
    /// The program used something that the [simulated network](crate::net) does not support, so
    /// the call failed.
    UnsupportedCall {
        /// The system call, and in parentheses what was unsupported about it.
        name: String,
    },
    /// The kernel loaded the program at random addresses, which could not be changed.
    DrawnAddresses,
    /// The durable state of the program's files is no longer known, because one of them could not
    /// be read.
    UnknownDisk {
        /// The error.
        reason: String,
    },
    /// The first process exited while others were running, so those were killed.
    KilledRemainingProcesses {
        /// The number of killed processes.
        count: usize,
    },
    /// A thread ran for long without waiting, and its state never repeated. It was preempted so
    /// that other threads could run and time could pass, at a point that depends on CPU time.
    Preempted {
        /// The thread, with its name and id.
        thread: String,
    },
    /// The program made a call that would change the real machine, so the call failed.
    RefusedCall {
        /// The system call, and in parentheses what it would have changed.
        name: String,
    },
    /// The program saw a file outside its own folders that a replica of it has changed.
    SharedState {
        /// The file.
        path: String,
    },
    /// The program saw a file outside its own folders that it or another run has changed, and that
    /// it did not create.
    EarlierState {
        /// The file.
        path: String,
    },
    /// The real disk that holds the program's files is full, although its machine reports free
    /// space.
    HostDiskFull,
    /// The program wrote or synced a file outside its directory, which a power failure does not
    /// affect. It is reported only with [`Program::keep_synced`](crate::Program::keep_synced) and
    /// a private machine.
    DataOutside {
        /// The file.
        path: String,
    },
    /// The program used something that the simulated disk does not support, so the call failed.
    UnsupportedFileCall {
        /// The system call, and in parentheses what was unsupported about it.
        name: String,
    },
    /// The program had more unsynced changes than the simulated disk tracks, so some became durable
    /// without a sync. Linux does the same when memory is short.
    EarlyWriteBack,
    /// A pipe was full, and smaller than usual, because the system limits the user's pipes.
    SmallPipe,
    /// The program changed its user or a file's owner without being root. That had no effect.
    OneUser,
    /// The program used a file or a directory of the real machine that its user can't read, so its
    /// own copy is empty.
    PrivateFile {
        /// The file or the directory.
        path: String,
    },
    /// A call failed or a thread waited where Linux would have behaved differently.
    Differs {
        /// What the program did and how Linux differs, as a clause that calls the program "it".
        how: String,
    },
    /// A call succeeded with a result that Linux may not have returned.
    WrongResult {
        /// What the program did and how Linux differs, as a clause that calls the program "it".
        how: String,
    },
}

/// What a [`Notice`] may have changed, compared with a run on Linux.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Impact {
    /// Nothing.
    None,
    /// The run is one that Linux could produce, but its seed may produce another one next time.
    Repeatability,
    /// A call failed or a thread was delayed where Linux would not have done so. That can explain a
    /// crash, an error or a timeout, but not a wrong answer.
    Progress,
    /// After a power failure, the program's files may not be those that a disk would have kept.
    Durability,
    /// The program was told something untrue, which can also explain a wrong answer.
    Correctness,
}

impl Notice {
    /// What this may have changed.
    pub fn impact(&self) -> Impact {
        match self {
            Notice::LookedAtClockWithoutWaiting
            | Notice::EarlyWriteBack
            | Notice::OneUser
            | Notice::PrivateFile { .. }
            | Notice::KilledRemainingProcesses { .. } => Impact::None,
            Notice::WaitedInKernel { .. }
            | Notice::OpenedNetworkSocket
            | Notice::DrawnAddresses
            | Notice::SmallPipe
            | Notice::SharedState { .. }
            | Notice::EarlierState { .. } => Impact::Repeatability,
            Notice::ForeignCall
            | Notice::TooManyProcesses
            | Notice::TooManyConnections
            | Notice::LostDatagram
            | Notice::UnsupportedCall { .. }
            | Notice::Preempted { .. }
            | Notice::RefusedCall { .. }
            | Notice::UnsupportedFileCall { .. }
            | Notice::Differs { .. }
            | Notice::HostDiskFull => Impact::Progress,
            Notice::UnknownDisk { .. } | Notice::DataOutside { .. } => Impact::Durability,
            Notice::WrongResult { .. } => Impact::Correctness,
        }
    }
}

/// A thread that makes no progress, and where it is.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StuckThread {
    /// The thread, with its id and name: `thread 5000001 (etcd)`.
    pub name: String,
    /// What it is doing.
    pub activity: Activity,
    /// Its function, followed by as many callers as can be found. A function without a symbol is
    /// a file and an offset: `server+0x11a4`. Control characters are escaped.
    pub stack: Vec<String>,
    /// The names of its last trapped system calls, oldest first.
    pub last_calls: Vec<&'static str>,
}

/// What a [`StuckThread`] is doing.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Activity {
    /// It was running when the last step failed.
    Running,
    /// It runs in a loop without ever waiting. A correct program may do that while it polls.
    Spinning {
        /// The time since which the program has always had such a thread.
        since_ns: u64,
        /// When the program last printed to standard output, if it has.
        printed_ns: Option<u64>,
    },
    /// It is blocked in a system call that the supervisor does not intercept.
    Blocked {
        /// The name of the call.
        call: &'static str,
    },
    /// It is the first thread of a process that a signal such as SIGSTOP has stopped.
    Stopped,
}

impl fmt::Display for Notice {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::WaitedInKernel { call_number } => write!(
                formatter,
                "it blocked in {}, which virtual time does not control, so the run may not be \
                 reproducible",
                call_name(*call_number)
            ),
            Notice::OpenedNetworkSocket => formatter.write_str(
                "it opened a network or Unix socket; nodes can reach each other through it, but \
                 virtual time does not wait for programs outside the run",
            ),
            Notice::LookedAtClockWithoutWaiting => formatter.write_str(
                "it made many clock reads or polls in a row, and was paused to let time pass",
            ),
            Notice::ForeignCall => formatter.write_str(
                "one of its processes died of SIGSYS: it made a 32-bit system call, which virtual \
                 time does not support, or a call that its own filter forbids",
            ),
            Notice::TooManyProcesses => formatter.write_str(
                "it has more processes than can be supervised, so new ones are killed; raise the \
                 limit with `ulimit -n`",
            ),
            Notice::TooManyConnections => formatter.write_str(
                "it has more connections than can be simulated, so new ones fail; raise the limit \
                 with `ulimit -n`",
            ),
            Notice::LostDatagram => formatter.write_str(
                "it sent more UDP datagrams at once than the simulated network holds, so some were \
                 lost",
            ),
            Notice::UnsupportedCall { name } => {
                write!(formatter, "it called {name}, which the simulated network does not support")
            }
            Notice::DrawnAddresses => formatter.write_str(
                "its memory addresses are randomized, so the run may not be reproducible; if this \
                 is a container, start it with `--security-opt seccomp=unconfined`",
            ),
            Notice::UnknownDisk { reason } => write!(
                formatter,
                "its synced data could not be tracked, so a kill will not discard unsynced writes: \
                 {reason}"
            ),
            Notice::Preempted { thread } => write!(
                formatter,
                "{thread} ran for long without waiting and was preempted, so the seed may not \
                 repeat"
            ),
            Notice::RefusedCall { name } => write!(
                formatter,
                "it called {name}, which was refused because it would change the real machine"
            ),
            Notice::EarlierState { path } => write!(
                formatter,
                "it read {path}, which is outside its directory and which runs change, so the run \
                 may depend on earlier runs"
            ),
            Notice::SharedState { path } => write!(
                formatter,
                "it read {path}, which is outside its directory and which another node has \
                 changed, so the nodes shared data without the network"
            ),
            Notice::DataOutside { path } => write!(
                formatter,
                "it wrote {path}, which is outside its directory, so a power failure can't affect \
                 that file; keep its files in its working directory"
            ),
            Notice::UnsupportedFileCall { name } => {
                write!(formatter, "it called {name}, which the simulated disk does not support")
            }
            Notice::EarlyWriteBack => formatter.write_str(
                "it had more than 256 files, 128 names or 128 MiB without a sync, so some were \
                 written back early, and a power failure may not reveal a missing sync",
            ),
            Notice::Differs { how } | Notice::WrongResult { how } => formatter.write_str(how),
            Notice::OneUser => formatter.write_str(
                "it changed its user or a file's owner, which has no effect because it does not \
                 run as root",
            ),
            Notice::PrivateFile { path } => write!(
                formatter,
                "its own {path} started empty, because its user can't read the real machine's; to \
                 use that, run the host as root"
            ),
            Notice::SmallPipe => formatter.write_str(
                "it filled a pipe that the system had made smaller than usual, so the seed may not \
                 repeat; run fewer jobs, or raise fs.pipe-user-pages-soft",
            ),
            Notice::HostDiskFull => formatter.write_str(
                "the real disk that holds its files is full; free some space, or set TMPDIR to a \
                 directory on another disk",
            ),
            Notice::KilledRemainingProcesses { count } => {
                write!(
                    formatter,
                    "its main process exited, so its remaining processes ({count}) were killed"
                )
            }
        }
    }
}

/// Describes a system call for a sentence.
pub(crate) fn call_name(number: i64) -> String {
    #[cfg(supervisor)]
    if let Some(call) = usize::try_from(number).ok().and_then(syscalls::Sysno::new) {
        return format!("the system call `{call}`");
    }
    format!("system call {number}")
}
