//! A program as a host of a run. Without a supervisor it has no volumes and no budget.

use super::Process;
use crate::internal::host::Hosting;

impl Hosting for Process {
    fn watches_volumes(&self) -> bool {
        #[cfg(supervisor)]
        return self.tree.watches_volumes();
        #[cfg(not(supervisor))]
        false
    }

    fn record_reply(&mut self) {
        #[cfg(supervisor)]
        self.tree.record_reply();
    }
}
