//! The [stacks](crate::frames) of a program's threads. Without a supervisor there are
//! none.

use super::Process;
use crate::frames::Senders;
#[cfg(supervisor)]
use crate::imp::Tree;

impl Process {
    /// From now on, reads the stack of each thread that sends a request or stalls. The run is the
    /// same, but slower.
    pub fn read_stacks(&mut self) {
        #[cfg(supervisor)]
        self.leave_tape(Tree::read_stacks);
    }

    /// The senders since the last call. Take them together with the socket events and datagrams.
    pub fn take_senders(&mut self) -> Senders {
        #[cfg(supervisor)]
        return self.tree.get_mut().map(Tree::take_senders).unwrap_or_default();
        #[cfg(not(supervisor))]
        Senders::default()
    }
}
