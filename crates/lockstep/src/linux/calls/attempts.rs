//! Calls that wait for a file lock, a System V semaphore or a message, and that have a non-blocking
//! form.
//!
//! Each is made in that form. If it would have blocked, the thread stays stopped, and the call is
//! retried after another thread has had a turn.

use nix::libc;

use crate::error::StepError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_timespec, write_below_stack};
use crate::linux::kernel::{Id, sys};
use crate::linux::supervisor::thread::{
    Action, After, CallResult, Park, Resume, Saved, State, Wait,
};
use crate::linux::supervisor::tree::Tree;

/// `struct sembuf`: the number of a semaphore, the operation, and flags, of two bytes each.
const OPERATION_BYTES: usize = 6;
/// Calls with more operations are left to the kernel.
const MAX_OPERATIONS: u64 = 16;

impl Tree {
    pub(crate) fn lock_file(&mut self, id: Id, registers: &mut Registers) -> CallResult {
        self.try_with_flag(id, registers, 1, libc::LOCK_NB)
    }

    /// A lock on part of a file; only the blocking calls are trapped. Deadlocks are not detected:
    /// their threads wait forever.
    pub(crate) fn lock_range(&mut self, id: Id, registers: &mut Registers) -> CallResult {
        let command = match registers.argument(1) as i32 {
            libc::F_OFD_SETLKW => libc::F_OFD_SETLK,
            _ => libc::F_SETLK,
        };
        self.try_with(id, registers, 1, command as u64, None)
    }

    pub(crate) fn use_messages(
        &mut self,
        id: Id,
        registers: &mut Registers,
        flags: usize,
    ) -> CallResult {
        self.try_with_flag(id, registers, flags, libc::IPC_NOWAIT)
    }

    /// The operations may be in read-only memory, so a modified copy goes below the program's
    /// stack.
    pub(crate) fn use_semaphores(
        &mut self,
        id: Id,
        registers: &mut Registers,
        has_timeout: bool,
    ) -> CallResult {
        let tid = self.thread(id).tid;
        let deadline_ns = match registers.argument(3) {
            timeout if has_timeout && timeout != 0 => {
                let deadline_ns = self.now_ns.saturating_add(read_timespec(tid, timeout)?);
                Some(self.until(id, deadline_ns))
            }
            _ => None,
        };
        let count = registers.argument(2);
        if !(1..=MAX_OPERATIONS).contains(&count) {
            return Ok(Action::Execute);
        }
        let mut operations = vec![0; count as usize * OPERATION_BYTES];
        sys::read_memory(tid, registers.argument(1), &mut operations)?;
        for operation in operations.chunks_exact_mut(OPERATION_BYTES) {
            let flags = i16::from_ne_bytes([operation[4], operation[5]]);
            if flags & libc::IPC_NOWAIT as i16 != 0 {
                // We couldn't tell which of the operations was refused.
                return Ok(Action::Execute);
            }
            operation[4..].copy_from_slice(&(flags | libc::IPC_NOWAIT as i16).to_ne_bytes());
        }
        let Ok(address) = write_below_stack(tid, registers, &operations) else {
            return Ok(Action::Execute);
        };
        self.try_with(id, registers, 1, address, deadline_ns)
    }

    fn try_with_flag(
        &mut self,
        id: Id,
        registers: &mut Registers,
        argument: usize,
        flag: i32,
    ) -> CallResult {
        let flags = registers.argument(argument);
        if flags & flag as u64 != 0 {
            return Ok(Action::Execute);
        }
        self.try_with(id, registers, argument, flags | flag as u64, None)
    }

    /// Makes the call with one argument replaced, so that it does not block.
    fn try_with(
        &mut self,
        id: Id,
        registers: &mut Registers,
        argument: usize,
        value: u64,
        deadline_ns: Option<u64>,
    ) -> CallResult {
        let original = Saved::of(registers);
        registers.set_argument(argument, value);
        registers.store(self.thread(id).tid)?;
        Ok(Action::ExecuteThen(After::Tried { original, deadline_ns }))
    }

    /// Retries the refused calls for which something may have changed, until one succeeds.
    pub(crate) fn try_refused(&mut self) -> Result<bool, StepError> {
        let turn = self.turn;
        let refused = self.threads.iter().filter_map(|(&id, thread)| match &thread.state {
            State::Parked(Park { wait: Wait::Refusal, checked_at_turn, .. })
                if *checked_at_turn < turn =>
            {
                Some(id)
            }
            _ => None,
        });
        let mut refused = refused.collect::<Vec<_>>();
        while !refused.is_empty() {
            let id = refused.remove(self.schedule.below(refused.len()));
            let Some(State::Parked(park)) = self.threads.get(&id).map(|thread| &thread.state)
            else {
                continue;
            };
            self.keep_deadline(id, park.deadline_ns);
            self.run(id, Resume::Repeat)?;
            if self.turn != turn {
                break;
            }
        }
        Ok(self.turn != turn || !self.ready.is_empty())
    }
}
