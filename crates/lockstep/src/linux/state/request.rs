//! A trapped call from its trap until it returns, and the decisions of its handler.

use std::ops::{Deref, DerefMut};

use super::wait::Wait;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::{Id, Result};
use crate::linux::models::clock::Deadline;

/// A handler sees the same request again whenever the wait that it asked for may be over.
#[derive(Debug)]
pub(crate) struct Request {
    /// The calling thread.
    pub(crate) id: Id,
    call: Call,
    /// Whether a file that it waited for is ready, and no other thread has run since.
    pub(crate) is_ready: bool,
    /// Whether a signal interrupts the call unless it can finish now.
    pub(crate) is_signaled: bool,
    /// The deadline of its first wait, which also holds for any further one.
    pub(crate) deadline: Option<Deadline>,
    /// The number of bytes that it has transferred. However it ends, it returns that number.
    pub(crate) transferred: usize,
    /// Whether the kernel has refused its non-blocking form before.
    pub(crate) has_been_refused: bool,
    /// The process that held the record lock which it waits for, and the epoch in which it did.
    pub(crate) lock_holder: Option<(Id, u64)>,
    pub(crate) memo: Memo,
}

copy_rules!(Request {
    id: same,
    call: nested,
    is_ready: same,
    is_signaled: same,
    deadline: same,
    transferred: same,
    has_been_refused: same,
    lock_holder: same,
    memo: same,
});

/// What a handler has noted for the end of the call.
#[derive(Debug, Clone, Default)]
pub(crate) enum Memo {
    #[default]
    None,
    /// The call returns this, whatever the kernel's result is.
    Result(i64),
    /// The call has a step left after the kernel has executed it.
    Finish(Finish),
}

/// The data for the last step of a call.
#[derive(Debug, Clone, Default)]
pub(crate) struct Finish {
    /// An address, an inode or flags.
    pub(crate) number: u64,
    /// Real paths, or the content of a file.
    pub(crate) bytes: Vec<Vec<u8>>,
}

/// The decision of a handler. An error of the program is the call's result.
pub(crate) type Outcome = Result<Action>;

#[derive(Debug)]
pub(crate) enum Action {
    /// The kernel executes the call.
    Execute,
    /// The same for a call that a pending signal would restart or shorten. No nudge reaches it.
    ExecuteUndisturbed,
    /// The kernel executes the call, and then the table's second handler decides.
    ExecuteAndFinish(Finish),
    Return(i64),
    Wait(Wait),
    /// The turn ends. The call returns 0 in the thread's next turn.
    Yield,
    /// The thread ends.
    Exit,
    /// The process ends.
    ExitProcess,
    /// The process executes another program, if the call succeeds.
    Exec,
}

impl Action {
    /// The kernel executes the call, and the second handler needs no data.
    pub(crate) fn finish() -> Action {
        Action::finish_with(0)
    }

    pub(crate) fn finish_with(number: u64) -> Action {
        Action::ExecuteAndFinish(Finish { number, bytes: Vec::new() })
    }
}

impl From<Wait> for Action {
    fn from(wait: Wait) -> Action {
        Action::Wait(wait)
    }
}

impl Request {
    pub(crate) fn new(id: Id, call: Call) -> Request {
        let (deadline, memo) = (None, Memo::None);
        Request {
            id,
            call,
            is_ready: false,
            is_signaled: false,
            deadline,
            transferred: 0,
            has_been_refused: false,
            lock_holder: None,
            memo,
        }
    }

    pub(crate) fn has_timed_out(&self, now_ns: u64) -> bool {
        self.deadline.is_some_and(|deadline| deadline.ns <= now_ns)
    }

    /// Returns the kernel's result unchanged.
    pub(crate) fn as_executed(&self) -> Outcome {
        Ok(Action::Return(self.result()))
    }
}

impl Deref for Request {
    type Target = Call;

    fn deref(&self) -> &Call {
        &self.call
    }
}

impl DerefMut for Request {
    fn deref_mut(&mut self) -> &mut Call {
        &mut self.call
    }
}
