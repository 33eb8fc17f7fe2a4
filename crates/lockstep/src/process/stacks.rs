//! The [stacks](crate::frames) of a program's threads. Without a supervisor there are
//! none.

use super::Process;
use crate::frames::Senders;

impl Process {
    /// From now on, reads the stack of each thread that sends a request or stalls. The run is the
    /// same, but slower.
    pub fn read_stacks(&mut self) {
        #[cfg(supervisor)]
        self.tree.read_stacks();
    }

    /// The senders since the last call. Take them together with the socket events and datagrams.
    pub fn take_senders(&mut self) -> Senders {
        #[cfg(supervisor)]
        return self.tree.take_senders();
        #[cfg(not(supervisor))]
        Senders::default()
    }
}
