//! The [stacks](crate::internal::frames) of a program's threads. Without a supervisor there are
//! none.

use super::Process;
use crate::internal::frames::{ReadsStacks, Senders};

impl ReadsStacks for Process {
    fn read_stacks(&mut self) {
        #[cfg(supervisor)]
        self.tree.read_stacks();
    }

    fn take_senders(&mut self) -> Senders {
        #[cfg(supervisor)]
        return self.tree.take_senders();
        #[cfg(not(supervisor))]
        Senders::default()
    }
}
