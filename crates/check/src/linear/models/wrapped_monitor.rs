//! The monitor of a model that wraps another model's actions.

use std::fmt::Debug;

use crate::linear::monitor::{Monitor, Timed};

/// Unwraps actions, and forwards them to the inner model's monitor.
#[derive(Debug)]
pub(super) struct WrappedMonitor<Outer, Inner> {
    pub(super) monitor: Box<dyn Monitor<Inner>>,
    pub(super) unwrap: fn(&Outer) -> &Inner,
    /// An outer action with its inner action replaced.
    pub(super) replace: fn(&Outer, Inner) -> Outer,
}

impl<Outer, Inner> WrappedMonitor<Outer, Inner> {
    fn unwrap_all<'a>(&self, calls: &[Timed<'a, Outer>]) -> Vec<Timed<'a, Inner>> {
        let unwrap = |&Timed { action, begin, end }: &Timed<'a, Outer>| Timed {
            action: (self.unwrap)(action),
            begin,
            end,
        };
        calls.iter().map(unwrap).collect()
    }
}

impl<Outer: Debug, Inner: Debug> Monitor<Outer> for WrappedMonitor<Outer, Inner> {
    fn admits(&mut self, action: &Outer) -> bool {
        self.monitor.admits((self.unwrap)(action))
    }

    fn is_linearizable(&self, calls: &[Timed<'_, Outer>]) -> Option<bool> {
        self.monitor.is_linearizable(&self.unwrap_all(calls))
    }

    fn erase(&self, calls: &[Timed<'_, Outer>], writes: &[&Outer]) -> Option<Vec<Option<Outer>>> {
        let writes: Vec<&Inner> = writes.iter().copied().map(self.unwrap).collect();
        let rest = calls.iter().zip(self.monitor.erase(&self.unwrap_all(calls), &writes)?);
        Some(rest.map(|(call, action)| Some((self.replace)(call.action, action?))).collect())
    }
}
