//! What a thread waits for, and how its call ends if that does not happen.
//!
//! A waiting thread stays stopped before its call. The kernel executes the call only once it can't
//! block, so the kernel never measures a timeout.

use std::os::fd::OwnedFd;

use crate::linux::kernel::call::{Call, RESTART_IF_ASKED, RESTART_IF_UNHANDLED};
use crate::linux::kernel::copying::{
    Copyable, Refusal, Saved, Saver, constant, copy_rules, wrapped,
};
use crate::linux::kernel::ptrace::Signals;
use crate::linux::kernel::{Id, Result};
use crate::linux::models::clock::Deadline;
use crate::linux::net::socket::Snapshot;

/// Only a thread that waits before a call can be copied.
pub(crate) const BUSY: &str = "one of its threads is not waiting in a system call";

#[derive(Debug)]
pub(crate) struct Wait {
    pub(crate) event: Event,
    pub(crate) deadline: Option<Deadline>,
    /// The call's result at the deadline. With `None`, its handler decides again.
    pub(crate) timeout_result: Option<i64>,
    /// The kernel's result if a signal handler interrupts the call.
    pub(crate) interrupted_result: i64,
    pub(crate) mask: Option<SignalMask>,
    pub(crate) write_back: Option<WriteBack>,
}

copy_rules!(Wait {
    event: nested,
    deadline: same,
    timeout_result: same,
    interrupted_result: same,
    mask: same,
    write_back: same,
});

/// Writes to the program's memory what the kernel would, after a timeout or an interruption.
pub(crate) type WriteBack = fn(&Call, Ending) -> Result<()>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Timeout,
    Interruption { remaining_ns: u64 },
}

/// The signals that a call blocks while it waits, instead of the thread's own mask.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SignalMask {
    pub(crate) signals: Signals,
    /// Where the mask is in the program's memory.
    pub(crate) address: u64,
}

/// What ends a wait before its deadline.
#[derive(Debug)]
pub(crate) enum Event {
    /// Nothing but a signal.
    Sleep,
    /// Nothing: the thread never waits by itself, so it is made to. Its call is handled afterward.
    Pause,
    /// Nothing: the call has succeeded, and other threads run before it returns.
    Handover,
    /// The caller ends the stall. Like a preempted thread, it handles no signal before that.
    Stall,
    /// A change of the memory that the thread polls. It is stopped in a loop, not in a call.
    Spin(Vec<Watched>),
    /// A wake-up from the queue that the thread is in.
    Futex,
    /// One of these files is ready.
    Files(Vec<Awaited>),
    /// A child has changed its state.
    Child,
    /// One of these signals is pending, even if it is blocked.
    Signal(Signals),
    /// This process, which shares the memory, has executed a program or ended.
    Vfork(Id),
    /// Any other thread has had a turn, which may have released a lock or made room.
    Change,
    /// The thread's sync returns.
    Sync,
    /// The AIO context with this id has a new event.
    Aio(u64),
}

impl Copyable for Event {
    fn save(&self, saver: &mut Saver) -> std::result::Result<Saved<Self>, Refusal> {
        Ok(match *self {
            Event::Sleep => constant(|| Event::Sleep),
            Event::Pause => constant(|| Event::Pause),
            Event::Handover => constant(|| Event::Handover),
            Event::Futex => constant(|| Event::Futex),
            Event::Files(ref files) => wrapped(files.save(saver)?, Event::Files),
            Event::Child => constant(|| Event::Child),
            Event::Signal(signals) => constant(move || Event::Signal(signals)),
            Event::Change => constant(|| Event::Change),
            Event::Sync => constant(|| Event::Sync),
            Event::Aio(ring) => constant(move || Event::Aio(ring)),
            Event::Stall | Event::Spin(_) | Event::Vfork(_) => return Err(Refusal::new(BUSY)),
        })
    }
}

/// A file that a thread waits for.
#[derive(Debug)]
pub(crate) enum Awaited {
    /// A descriptor and its events. It is copied for each poll, since a kept copy would hold the
    /// file open.
    Descriptor(i32, i16),
    /// The descriptor of a simulated connection and its events, none of which it had at the
    /// snapshot. It is polled only after the connection has changed.
    Connection(i32, i16, Snapshot),
    /// A copy and its events: of an `epoll`, which doesn't hold the watched files open, or of a
    /// descriptor that no other thread can close.
    Copy(OwnedFd, i16),
    /// The program's own input, which comes only from the supervisor.
    Input,
}

impl Copyable for Awaited {
    fn save(&self, saver: &mut Saver) -> std::result::Result<Saved<Self>, Refusal> {
        Ok(match *self {
            Awaited::Descriptor(number, events) => {
                constant(move || Awaited::Descriptor(number, events))
            }
            Awaited::Connection(number, events, snapshot) => {
                constant(move || Awaited::Connection(number, events, snapshot))
            }
            Awaited::Copy(ref file, events) => {
                wrapped(file.save(saver)?, move |file| Awaited::Copy(file, events))
            }
            Awaited::Input => constant(|| Awaited::Input),
        })
    }
}

/// Memory that a spinning thread accesses, and its content when the thread was stopped.
#[derive(Debug)]
pub(crate) struct Watched {
    pub(crate) address: u64,
    pub(crate) content: Vec<u8>,
}

impl Wait {
    /// A wait without a deadline, which fails with `EINTR` after a signal handler.
    pub(crate) fn for_event(event: Event) -> Wait {
        Wait {
            event,
            deadline: None,
            timeout_result: None,
            interrupted_result: RESTART_IF_UNHANDLED,
            mask: None,
            write_back: None,
        }
    }

    /// Makes the call return `result` at a deadline.
    pub(crate) fn until(self, deadline: Option<Deadline>, result: i64) -> Wait {
        Wait { deadline, timeout_result: Some(result), ..self }
    }

    /// Makes the call's handler decide again at a deadline.
    pub(crate) fn retried_at(self, deadline: Option<Deadline>) -> Wait {
        Wait { deadline, timeout_result: None, ..self }
    }

    /// Makes the call restart after a handler that has `SA_RESTART`.
    pub(crate) fn restartable(self) -> Wait {
        Wait { interrupted_result: RESTART_IF_ASKED, ..self }
    }

    /// Like `restartable`, unless the wait has a deadline. Linux treats sockets and futexes so.
    pub(crate) fn restartable_without_deadline(self) -> Wait {
        if self.deadline.is_none() { self.restartable() } else { self }
    }

    pub(crate) fn masked(self, mask: Option<SignalMask>) -> Wait {
        Wait { mask, ..self }
    }

    pub(crate) fn writing_back(self, write_back: WriteBack) -> Wait {
        Wait { write_back: Some(write_back), ..self }
    }

    /// Whether the thread was stopped because it never waits by itself.
    pub(crate) fn is_forced(&self) -> bool {
        matches!(self.event, Event::Pause | Event::Handover | Event::Spin(_))
    }
}

impl SignalMask {
    /// Reads a mask whose address may be null.
    pub(crate) fn at(call: &Call, address: u64) -> Result<Option<SignalMask>> {
        let signals = (address != 0).then(|| call.memory.u64(address)).transpose()?;
        Ok(signals.map(|signals| SignalMask { signals, address }))
    }
}
