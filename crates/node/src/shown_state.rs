//! The state that a node [shows](crate::Node::show).

use serde::Serialize;

use crate::assertions::report::Report;

/// The state that a node shows, as JSON.
#[derive(Debug, Default)]
pub(crate) struct ShownState {
    current: Vec<u8>,
    reported: Vec<u8>,
}

impl ShownState {
    /// Replaces the state. After an error, the last reported state remains.
    pub(crate) fn set(&mut self, state: &impl Serialize) -> serde_json::Result<()> {
        self.current.clear();
        serde_json::to_writer(&mut self.current, state).inspect_err(|_| self.current.clear())
    }

    /// The state, if it differs from the one that was last taken.
    pub(crate) fn take_change(&mut self) -> Option<Report> {
        if self.current.is_empty() || self.current == self.reported {
            return None;
        }
        std::mem::swap(&mut self.current, &mut self.reported);
        self.current.clear();
        serde_json::from_slice(&self.reported).ok().map(Report::State)
    }
}
