//! The [log](crate::call_log) of a program's calls. Without a supervisor it is empty.

use super::Process;
use crate::call_log::LoggedCall;

impl Process {
    /// Removes the logged calls, and returns them in order.
    pub fn take_calls(&mut self) -> Vec<LoggedCall> {
        #[cfg(supervisor)]
        return self
            .tree
            .get_mut()
            .map(|tree| std::mem::take(&mut tree.call_log))
            .unwrap_or_default();
        #[cfg(not(supervisor))]
        Vec::new()
    }
}
