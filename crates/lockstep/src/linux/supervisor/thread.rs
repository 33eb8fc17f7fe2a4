//! The supervisor's state of each thread and process.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::time::Duration;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::MachineCall;
use crate::linux::kernel::sys::Tid;
use crate::linux::kernel::{CallError, Id};
use crate::linux::models::spin::SpinDetector;

#[derive(Debug)]
pub(crate) struct Thread {
    /// The kernel's id.
    pub(crate) tid: Tid,
    pub(crate) process: Id,
    pub(crate) state: State,
    /// Its registers at the stop before the call that it waits in.
    pub(crate) registers: Option<Registers>,
    /// Where the kernel writes 0 and wakes one waiter when the thread ends; 0 if unset.
    pub(crate) clear_tid: u64,
    /// What to do when its current call returns.
    pub(crate) after: Option<After>,
    /// Its current call, if that was translated for a private machine.
    pub(crate) changed_call: Option<Box<ChangedCall>>,
    /// The deadline of the wait that the thread has just left, in case the wait is restarted.
    pub(crate) kept: Option<KeptDeadline>,
    /// The emulated call that it waits in.
    pub(crate) held: Option<HeldCall>,
    /// Detects a loop that reads the clock or yields.
    pub(crate) clock_spin: SpinDetector,
    /// Detects a loop that reads the time-stamp counter.
    pub(crate) counter_spin: SpinDetector,
    /// Its last sleep, if it is the monitor of a Go program.
    pub(crate) tick: Option<Tick>,
    /// The number of its trapped calls that a shortcut could have answered, by call site.
    pub(crate) calls_by_site: BTreeMap<u64, u64>,
    /// The number of its polls that have found nothing since it last waited.
    pub(crate) empty_polls: u64,
    /// When it last waited with a deadline that had passed.
    pub(crate) expired_at_ns: Option<u64>,
    /// Whether it has called `exit`, which ends only this thread. Otherwise it ends with its
    /// process.
    pub(crate) is_exiting: bool,
}

impl Thread {
    /// A thread that has been stopped before its first instruction.
    pub(crate) fn new(tid: Tid, process: Id, clear_tid: u64) -> Thread {
        Thread {
            tid,
            process,
            state: State::Ready(Resume::Go),
            registers: None,
            clear_tid,
            after: None,
            changed_call: None,
            kept: None,
            held: None,
            clock_spin: SpinDetector::default(),
            counter_spin: SpinDetector::default(),
            tick: None,
            calls_by_site: BTreeMap::new(),
            empty_polls: 0,
            expired_at_ns: None,
            is_exiting: false,
        }
    }
}

#[derive(Debug)]
pub(crate) struct TracedProcess {
    /// The kernel's id.
    pub(crate) tid: Tid,
    pub(crate) pidfd: OwnedFd,
    pub(crate) parent: Id,
    /// Which address space it has; processes that share one (after `vfork`) have equal numbers.
    pub(crate) memory: u32,
    /// The part of its CPU time that has been added to that of the ended processes.
    pub(crate) recorded_cpu_time: Duration,
    pub(crate) runtime: Runtime,
}

impl TracedProcess {
    pub(crate) fn new(tid: Tid, pidfd: OwnedFd, parent: Id, memory: u32) -> TracedProcess {
        let (recorded_cpu_time, runtime) = (Duration::ZERO, Runtime::Unknown);
        TracedProcess { tid, pidfd, parent, memory, recorded_cpu_time, runtime }
    }
}

/// What a process runs. It is determined only if Go programs are to run as event loops.
#[derive(Debug)]
pub(crate) enum Runtime {
    Unknown,
    Go(GoLoop),
    Other,
}

/// The state of a Go program that runs as an event loop.
#[derive(Debug, Default)]
pub(crate) struct GoLoop {
    /// Its monitor thread, once that has slept.
    pub(crate) monitor: Option<Id>,
    /// The number of short sleeps before the monitor may rest again.
    pub(crate) ticks_due: u32,
    pub(crate) input: GoInput,
}

/// How far an event loop has got with its standard input.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GoInput {
    /// It is non-blocking, so that Go's `os` package registers it with the poller.
    #[default]
    Offered,
    /// It is registered, and blocks again, as the program's own code expects.
    Registered,
    /// It has been read. If the poller read it, it is non-blocking from now on.
    Read,
}

/// A process that has ended, and that its parent has not reaped yet.
#[derive(Debug)]
pub(crate) struct EndedProcess {
    pub(crate) id: Id,
    pub(crate) tid: Tid,
    pub(crate) pidfd: OwnedFd,
}

/// Every thread is stopped, except the one that is running and those in the kernel.
#[derive(Debug)]
pub(crate) enum State {
    /// Waits for its turn.
    Ready(Resume),
    /// Has the turn.
    Running,
    /// Stopped inside a call that waits for something.
    Parked(Park),
    /// Blocked in the kernel, in a call that the supervisor does not intercept.
    InKernel { call_number: i64 },
    /// A first thread that ended before the others of its process: the kernel keeps it until they
    /// have.
    Ended,
}

/// How a ready thread is resumed when it gets the turn.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Resume {
    /// Continue unchanged.
    Go,
    /// Run to the end of the current call.
    FinishCall,
    /// Its call has returned from the kernel.
    CallMade,
    /// Skip the call, and return this result.
    Return(i64),
    /// Its wait for files has timed out.
    TimedOut,
    /// Dispatch the call again. It has not been executed yet.
    Again,
    /// Execute the call again.
    Repeat,
    /// A signal interrupts its call, which has not been made.
    Interrupt,
    /// A signal interrupts its call, which has been made and found nothing.
    InterruptAfterCall,
    /// This signal is delivered.
    Deliver(i32),
}

#[derive(Debug)]
pub(crate) struct Park {
    pub(crate) wait: Wait,
    /// When the wait ends by itself, in virtual nanoseconds.
    pub(crate) deadline_ns: Option<u64>,
    /// The signals that are blocked during the wait, if the call specifies them.
    pub(crate) mask: Option<u64>,
    /// A sequence number, so that threads waiting for the same thing are woken in order of arrival.
    pub(crate) sequence: u64,
    /// The program's turn count when the wait was last checked and found not to be over.
    pub(crate) checked_at_turn: u64,
    /// Whether it is known that no signal is pending for a signalfd. A new signal clears this.
    pub(crate) is_without_signals: bool,
}

/// What a parked thread waits for, in addition to its deadline.
#[derive(Debug)]
pub(crate) enum Wait {
    /// Only the deadline.
    Sleep,
    /// Only the deadline; the thread read the clock too often.
    Pause,
    /// Only the deadline; the thread read the time-stamp counter too often. It is stopped at that
    /// instruction, not in a system call.
    CounterPause,
    /// A wake-up on this word, with a mask that shares a bit with this one.
    Futex { key: FutexKey, mask: u32 },
    /// One of these files to become ready.
    Files(Vec<Awaited>),
    /// A child to end. The call has been made and found none.
    Child,
    /// A signal of this set.
    Signal { set: u64 },
    /// This process, which shares the memory, to execute a program or end.
    Vfork(Id),
    /// A change that may let its call succeed. The call was made without blocking, and refused.
    Refusal,
    /// Its sync to return. No signal interrupts that.
    Sync,
}

/// A file that a thread waits for.
#[derive(Debug)]
pub(crate) enum Awaited {
    /// A descriptor to have one of these events. It is copied for each poll, since a kept copy
    /// would hold the file open.
    Descriptor(i32, i16),
    /// A copy to have one of these events: of an `epoll`, which doesn't hold the watched files
    /// open, or of a descriptor that no other thread can close.
    Copy(OwnedFd, i16),
    /// The program's own input, which comes only from the supervisor.
    Input,
}

/// Identifies a futex word: by address, or by file if processes may map it at different addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FutexKey {
    Private { memory: u32, address: u64 },
    Shared { device: u64, inode: u64, offset: u64 },
}

/// The deadline of a wait that was left for a signal or a ready file, and may have to continue.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeptDeadline {
    pub(crate) number: i64,
    pub(crate) deadline_ns: Option<u64>,
}

/// A blocked call that the supervisor emulates. The kernel must not execute it, so it is dispatched
/// again however its wait ends.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HeldCall {
    /// The number of bytes that it has transferred.
    pub(crate) count: usize,
    pub(crate) deadline_ns: Option<u64>,
    pub(crate) wake: Wake,
}

/// What ended the wait of a held call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wake {
    Ready,
    Timeout,
    Signal,
}

/// A sleep of Go's monitor thread.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tick {
    pub(crate) began_ns: u64,
    pub(crate) length_ns: u64,
    /// The program's turn count when the sleep began.
    pub(crate) turns: u64,
    /// The number of preceding ticks in which no other thread had a turn.
    pub(crate) idle: u32,
    /// The number of consecutive ticks in which the monitor did nothing for another thread.
    pub(crate) useless: u32,
}

/// What to do when a call returns to the program.
#[derive(Debug, Clone, Copy)]
pub(crate) enum After {
    /// Restore the arguments, which were changed for the kernel.
    Restore { original: Saved },
    /// Restore the arguments, and translate the result, which is a thread or process id.
    RestoreAndTranslate { original: Saved },
    /// Restore the arguments, and finish a `wait4`.
    Wait4 { original: Saved },
    /// Restore the arguments, and finish a `waitid`.
    Waitid { original: Saved },
    /// Restore the arguments of a call that was made non-blocking. If it would have blocked, park
    /// the thread.
    Tried { original: Saved, deadline_ns: Option<u64> },
    /// Restore the arguments, and check parked threads for signals. `is_kill` means that some may
    /// have been killed.
    SignalSent { original: Saved, is_kill: bool },
    /// The result is the id of the new thread.
    Cloned { child: Id },
    /// Remove machine-dependent statistics from the resource usage at this address.
    Usage { address: u64 },
    /// A write that was cut short. The result is the number of bytes of all its parts.
    Written(Written),
    /// Restore the arguments. The result is a timer descriptor.
    TimerDescriptor { original: Saved },
    /// The result is a descriptor of a network socket.
    OpenedNetworkSocket,
    /// Finish a call of a program with a simulated network.
    Net(AfterNet),
    /// The result says whether a Unix socket was bound or connected.
    AddressedUnixSocket,
    /// The result is the descriptor of a file whose writes are all durable.
    OpenedWrittenThrough,
    /// The call is about to be repeated. It may be one that blocks in the kernel, and it may
    /// already have written something.
    MakeAgain { is_waiting: bool, written: Option<Written> },
}

/// What to do when a call of a program with a simulated network returns.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AfterNet {
    /// Restore the arguments. The result is a Unix socket that substitutes for a network socket.
    Created { original: Saved },
    /// Restore the arguments. The result is a connection of the listener with this inode.
    Accepted { original: Saved, listener: u64 },
    /// The result says whether a Unix socket was connected.
    ConnectedUnix,
    /// Replace the host name in the structure at this address.
    Uname { address: u64 },
    /// The held call with this number was skipped, and a signal interrupts it.
    Interrupted { number: i64 },
}

/// A write that the supervisor cut short.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Written {
    pub(crate) original: Saved,
    /// How many bytes were written before.
    pub(crate) count: u64,
}

/// A call that was translated for a private machine.
#[derive(Debug)]
pub(crate) struct ChangedCall {
    pub(crate) call: MachineCall,
    pub(crate) original: Saved,
    /// The address and the old content of the memory that holds the new arguments.
    pub(crate) overwritten: Option<(u64, Vec<u8>)>,
    /// The temporary file that it opens in place of the one that it named.
    pub(crate) substitute: Option<PathBuf>,
    /// The virtual time of the file that it asks about, since 1970.
    pub(crate) file_time: Option<Duration>,
}

/// The arguments of a call before they were changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Saved {
    arguments: [u64; 6],
}

impl Saved {
    pub(crate) fn of(registers: &Registers) -> Saved {
        Saved { arguments: std::array::from_fn(|index| registers.argument(index)) }
    }

    pub(crate) fn argument(&self, index: usize) -> u64 {
        self.arguments[index]
    }

    pub(crate) fn restore(&self, registers: &mut Registers) {
        for (index, &value) in self.arguments.iter().enumerate() {
            registers.set_argument(index, value);
        }
    }
}

/// The result of a system call's handler.
pub(crate) type CallResult = Result<Action, CallError>;

/// How to handle a trapped call.
#[derive(Debug)]
pub(crate) enum Action {
    /// Let the kernel execute the call.
    Execute,
    /// Let the kernel execute the call, then handle its result.
    ExecuteThen(After),
    /// Skip the call, and return this result.
    Return(i64),
    /// Park the thread.
    Park { wait: Wait, deadline_ns: Option<u64>, mask: Option<u64> },
    /// End the turn. The call returns 0 in the thread's next turn.
    Yield,
    /// The thread ends.
    Exit,
    /// The process ends.
    ExitProcess,
    /// The process executes another program, if the call succeeds.
    Exec,
}

impl Action {
    pub(crate) fn park(wait: Wait, deadline_ns: Option<u64>) -> Action {
        Action::Park { wait, deadline_ns, mask: None }
    }
}
