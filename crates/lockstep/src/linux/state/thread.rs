//! The state of one thread, and of one process.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use super::request::Request;
use super::wait::{BUSY, Event, Wait};
use crate::linux::kernel::arch::{DebugRegisters, Registers};
use crate::linux::kernel::copying::{Copyable, Refusal, Saved, Saver, copy_rules, wrapped};
use crate::linux::kernel::ptrace::{SignalInfo, Signals, Status};
use crate::linux::kernel::{Id, Tid, procfs, sys};
use crate::linux::models::futexes::AddressSpace;
use crate::linux::models::known_loops::KnownLoop;
use crate::linux::models::spin::{Overtime, SpinDetector};

/// The number of a thread's calls that are kept for reports.
const LAST_CALLS: usize = 6;

#[derive(Debug)]
pub(crate) struct Thread {
    pub(crate) tid: Tid,
    pub(crate) process: Id,
    pub(crate) state: State,
    /// The call that it waits in, or that the kernel executes and that needs a last step.
    pub(crate) request: Option<Request>,
    /// Its registers at its last trap, if the kernel got that call and no signal has followed.
    pub(crate) call_entry: Option<Registers>,
    /// The numbers of its last trapped calls, oldest first.
    pub(crate) last_calls: VecDeque<i64>,
    /// Where the kernel writes 0 and wakes one waiter when the thread ends; 0 if unset.
    pub(crate) clear_tid: u64,
    /// Whether it has called `exit`, which ends only this thread.
    pub(crate) is_exiting: bool,
    /// The number of its next call, if that is known to block in the kernel.
    pub(crate) will_block: Option<i64>,
    /// How many signals had been sent in the program when it was last checked for one.
    pub(crate) signals_seen: u64,
    /// Signals for its process that another thread has passed on to it.
    pub(crate) forwarded: Vec<SignalInfo>,
    /// The descriptor of its last `epoll_wait`, whose type need not be checked again.
    pub(crate) epoll: Option<i32>,
    pub(crate) spin: ThreadSpin,
    pub(crate) debug_registers: DebugRegisters,
    /// Its last sleep, if it is the monitor of a Go program.
    pub(crate) tick: Option<Tick>,
    /// The number of its trapped calls that a shortcut could have answered, by call site.
    pub(crate) calls_by_site: BTreeMap<u64, u64>,
    /// When it last waited with a deadline that had passed.
    pub(crate) expired_at_ns: Option<u64>,
    pub(crate) overtime: Overtime,
    /// The CPUs that it has chosen, in ascending order. There is at least one.
    pub(crate) affinity: Option<Vec<usize>>,
}

copy_rules!(Thread {
    tid: tid,
    process: same,
    state: nested,
    request: nested,
    call_entry: same,
    last_calls: same,
    clear_tid: same,
    is_exiting: same,
    will_block: same,
    signals_seen: same,
    forwarded: same,
    epoll: same,
    spin: same,
    debug_registers: same,
    tick: same,
    calls_by_site: same,
    expired_at_ns: same,
    overtime: same,
    affinity: same,
});

/// What a thread has done since it last waited by itself.
#[derive(Debug, Clone, Default)]
pub(crate) struct ThreadSpin {
    /// Its clock reads, yields and empty polls.
    pub(crate) clock: SpinDetector,
    pub(crate) counter: CounterReads,
    /// Its other queries, such as whether a file exists.
    pub(crate) queries: SpinDetector,
    pub(crate) empty_polls: u64,
    /// Whether it has been stopped in a loop without calls.
    pub(crate) has_looped: bool,
    /// How often it has been stopped there since the memory that it polls last changed.
    pub(crate) quiet_stops: u32,
    /// How long it has run since its last trapped call, once the watchdog has noticed that.
    pub(crate) streak: Option<Streak>,
}

/// A thread's reads of the time-stamp counter.
#[derive(Debug, Clone, Default)]
pub(crate) struct CounterReads {
    pub(crate) detector: SpinDetector,
    pub(crate) count: u64,
    /// Whether it was found to compute between two of them.
    pub(crate) is_timing_work: bool,
}

/// A thread's run without a trapped call.
#[derive(Debug, Clone)]
pub(crate) struct Streak {
    /// Since its start, or since its last preemption.
    pub(crate) cpu_time: Duration,
    /// The CPU time of its process when the thread was last resumed.
    pub(crate) resumed_at: Duration,
    pub(crate) preempted_in: Option<PreemptedLoop>,
}

/// The loop in which a thread has been preempted. Nothing is known about one that is not tight.
#[derive(Debug, Clone, Default)]
pub(crate) struct PreemptedLoop {
    pub(crate) known: Option<Arc<KnownLoop>>,
    /// The memory that it accesses.
    pub(crate) memory: Vec<Range<u64>>,
}

/// Every thread is stopped, except the one that is running and those in the kernel.
#[derive(Debug)]
pub(crate) enum State {
    /// Waits for its turn.
    Ready(Resume),
    /// Has the turn.
    Running,
    Parked(Park),
    /// Blocked in the kernel, in a call that the supervisor does not intercept.
    InKernel {
        call_number: i64,
    },
    /// A first thread that ended before the others of its process: the kernel keeps it until they
    /// have.
    Ended,
}

impl Copyable for State {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        let State::Parked(park) = self else { return Err(Refusal::new(BUSY)) };
        Ok(wrapped(park.save(saver)?, State::Parked))
    }
}

/// How a ready thread is resumed when it gets the turn.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Resume {
    /// It continues unchanged.
    Continue,
    /// The handler of its call decides again.
    Dispatch,
    /// Its call returns this result.
    Return(i64),
    /// It is handled as if it had just reported this status.
    Report(Status),
}

#[derive(Debug)]
pub(crate) struct Park {
    pub(crate) wait: Wait,
    /// A sequence number, so that threads with equal deadlines wake in order of arrival.
    pub(crate) sequence: u64,
    /// The program's epoch when the wait was last found not to be over.
    pub(crate) checked_in_epoch: u64,
    /// The signals for which the thread is in the queue of ready threads. It stays parked until its
    /// turn, since another thread may take them first.
    pub(crate) signals: Signals,
    /// Whether it is known that no signal is pending for a signalfd. A new signal clears this.
    pub(crate) is_without_signals: bool,
    /// How often its files have been polled in vain.
    pub(crate) empty_polls: u64,
}

copy_rules!(Park {
    wait: nested,
    sequence: same,
    checked_in_epoch: same,
    signals: same,
    is_without_signals: same,
    empty_polls: same,
});

impl Thread {
    /// A thread that has been stopped before its first instruction.
    pub(crate) fn new(tid: Tid, process: Id, clear_tid: u64) -> Thread {
        Thread {
            tid,
            process,
            state: State::Ready(Resume::Continue),
            request: None,
            call_entry: None,
            last_calls: VecDeque::new(),
            clear_tid,
            is_exiting: false,
            will_block: None,
            epoll: None,
            signals_seen: 0,
            forwarded: Vec::new(),
            spin: ThreadSpin::default(),
            debug_registers: DebugRegisters::default(),
            tick: None,
            calls_by_site: BTreeMap::new(),
            expired_at_ns: None,
            overtime: Overtime::default(),
            affinity: None,
        }
    }

    pub(crate) fn park(&self) -> Option<&Park> {
        if let State::Parked(park) = &self.state { Some(park) } else { None }
    }

    pub(crate) fn park_mut(&mut self) -> Option<&mut Park> {
        if let State::Parked(park) = &mut self.state { Some(park) } else { None }
    }

    /// What it waits for, if it is parked.
    pub(crate) fn event(&self) -> Option<&Event> {
        self.park().map(|park| &park.wait.event)
    }

    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        Some(self.park()?.wait.deadline?.ns)
    }

    pub(crate) fn is_alive(&self) -> bool {
        !matches!(self.state, State::Ended)
    }

    pub(crate) fn record_call(&mut self, number: i64) {
        if self.last_calls.len() == LAST_CALLS {
            self.last_calls.pop_front();
        }
        self.last_calls.push_back(number);
    }
}

#[derive(Debug)]
pub(crate) struct TracedProcess {
    pub(crate) tid: Tid,
    pub(crate) pidfd: OwnedFd,
    pub(crate) space: AddressSpace,
    /// The part of its CPU time that has been added to that of the ended processes.
    pub(crate) recorded_cpu_time: Duration,
    /// Whether it has made no trapped call since its exec.
    pub(crate) is_fresh: bool,
    /// Whether its writes to standard output and error are trapped.
    pub(crate) traps_output: bool,
    /// What it has set with `PR_SET_DUMPABLE`.
    pub(crate) is_dumpable: bool,
    /// Whether it ignored SIGTRAP until a single step made the kernel reset that action.
    pub(crate) has_lost_trap_action: bool,
    pub(crate) runtime: Runtime,
    pub(crate) job: Job,
    /// `None` unless it is a copy whose parent is a copy too.
    pub(crate) stand_in: Option<StandIn>,
}

copy_rules!(TracedProcess {
    tid: tid,
    pidfd: custom(|pidfd, _| {
        let old = procfs::process_of(pidfd).unwrap_or_default();
        Ok(Box::new(move |restorer| Ok(sys::open_pidfd(restorer.tid(old)?)?)))
    }),
    space: same,
    recorded_cpu_time: default,
    is_fresh: same,
    traps_output: same,
    is_dumpable: same,
    has_lost_trap_action: same,
    runtime: same,
    job: same,
    // The template knows the parents.
    stand_in: default,
});

/// The child that the kernel knows in place of a copied process.
///
/// Linux can't make the copy of a child the child of its parent's copy. So that copy creates a
/// child which never runs, and which ends when the copied child does. Signals to the parent, its
/// waits and zombies thus remain the kernel's. Only the status must be replaced.
#[derive(Debug)]
pub(crate) struct StandIn {
    pub(crate) tid: Tid,
    pub(crate) pidfd: OwnedFd,
    pub(crate) parent: Id,
    /// The signal that the copied child gets when its parent ends, or 0.
    pub(crate) death_signal: i32,
}

/// The state of a process under job control.
#[derive(Debug, Clone, Default)]
pub(crate) struct Job {
    pub(crate) is_stopped: bool,
    /// Its threads that would have had a turn since it was stopped.
    pub(crate) held: Vec<Id>,
    /// Its last stop or continuation, until its parent has waited for that.
    pub(crate) unreported: Option<SignalInfo>,
    /// The stop or continuation of a child, for which the supervisor has sent it SIGCHLD.
    pub(crate) signaled_change: Option<SignalInfo>,
}

impl TracedProcess {
    pub(crate) fn new(tid: Tid, pidfd: OwnedFd, space: AddressSpace) -> TracedProcess {
        TracedProcess {
            tid,
            pidfd,
            space,
            recorded_cpu_time: Duration::ZERO,
            is_fresh: false,
            traps_output: false,
            is_dumpable: true,
            has_lost_trap_action: false,
            runtime: Runtime::Unknown,
            job: Job::default(),
            stand_in: None,
        }
    }

    /// The kernel's id by which its parent waits for it.
    pub(crate) fn child_tid(&self) -> Tid {
        self.stand_in.as_ref().map_or(self.tid, |stand_in| stand_in.tid)
    }

    /// The kernel's id of its parent.
    pub(crate) fn parent(&self) -> Option<Tid> {
        procfs::parent(self.child_tid())
    }
}

/// What a process runs. It is determined only if Go programs are to run as event loops.
#[derive(Debug, Clone)]
pub(crate) enum Runtime {
    Unknown,
    Go(GoLoop),
    Other,
}

/// The state of a Go program that runs as an event loop.
#[derive(Debug, Clone, Default)]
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
