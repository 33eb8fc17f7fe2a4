//! The ways in which a run under virtual time differs from a run on Linux.

use std::fmt;

use glomers_lockstep::{Impact, Notice};
use glomers_node::{NodeId, Time};
use serde::{Deserialize, Serialize};

use crate::note::{Note, NoteKind};
use crate::stuck_thread::StuckThread;

/// A program has reached a limit of virtual time's model of Linux. That is never its fault.
///
/// It displays as a sentence that can be printed on a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ModelLimit {
    /// The node.
    pub node: NodeId,
    /// When it first happened on this node.
    pub time: Time,
    /// How the run differs from one on Linux.
    pub deviation: Deviation,
    /// What happened, as a clause that calls the node "it".
    pub description: String,
    /// The thread, if it is [blocked](Deviation::BlockedThread).
    pub thread: Option<StuckThread>,
}

/// How a [`ModelLimit`] makes a run differ from one on Linux.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Deviation {
    /// In no way that matters.
    None,
    /// Linux could produce the run, but its seed may produce another one next time.
    Unrepeatable,
    /// A thread was preempted, at a point that depends on CPU time.
    Preemption,
    /// A system call failed or was ignored.
    FailedCall,
    /// The real machine ran out of something, such as disk space, so any later call may fail.
    Exhaustion,
    /// At the end of the run, a thread was blocked in a call that virtual time does not control.
    BlockedThread,
    /// The simulated network did not carry some traffic.
    LostTraffic,
    /// The files may not be those that the host's own disk would have: after a power failure, or
    /// because a replica has changed them.
    WrongFiles,
    /// The program could not be run any further, and was killed.
    Killed,
    /// The program has read a file that an earlier run may have written.
    StaleFiles,
    /// A system call succeeded with a result that Linux may not have returned.
    WrongResult,
}

impl ModelLimit {
    /// A limit that `node` has reached at `time`.
    pub fn new(node: NodeId, time: Time, deviation: Deviation, description: String) -> Self {
        Self { node, time, deviation, description, thread: None }
    }

    /// The note by which the journal and [`World::notes`](crate::World::notes) record the limit.
    pub fn note(&self) -> Note {
        let kind = NoteKind::Lockstep { notice: self.description.clone() };
        Note { node: self.node.clone(), kind }
    }
}

impl fmt::Display for ModelLimit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.note().fmt(formatter)
    }
}

impl Deviation {
    pub(crate) fn of(notice: &Notice) -> Self {
        match (notice.impact(), notice) {
            // The files are right until the power fails, which is a limit of its own.
            (Impact::None | Impact::Durability, _) => Self::None,
            (_, Notice::EarlierState { .. }) => Self::StaleFiles,
            (_, Notice::SharedState { .. }) => Self::WrongFiles,
            (Impact::Correctness, _) => Self::WrongResult,
            (Impact::Repeatability, _) => Self::Unrepeatable,
            (_, Notice::Preempted { .. }) => Self::Preemption,
            (_, Notice::HostDiskFull | Notice::TooManyProcesses) => Self::Exhaustion,
            (_, Notice::LostDatagram | Notice::TooManyConnections) => Self::LostTraffic,
            _ => Self::FailedCall,
        }
    }

    /// Whether it can make two runs with the same seed differ.
    pub fn affects_repeatability(self) -> bool {
        matches!(
            self,
            Self::Unrepeatable
                | Self::Preemption
                | Self::Exhaustion
                | Self::Killed
                | Self::StaleFiles
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_some_notices_can_make_a_seed_differ() {
        let text = String::new;
        for (notice, deviation, affects_repeatability) in [
            (Notice::LookedAtClockWithoutWaiting, Deviation::None, false),
            (Notice::UnknownDisk { reason: text() }, Deviation::None, false),
            (Notice::EarlierState { path: text() }, Deviation::StaleFiles, true),
            (Notice::DataOutside { path: text() }, Deviation::None, false),
            (Notice::Preempted { thread: text() }, Deviation::Preemption, true),
            (Notice::UnsupportedCall { name: text() }, Deviation::FailedCall, false),
            (Notice::RefusedCall { name: text() }, Deviation::FailedCall, false),
            (Notice::Differs { how: text() }, Deviation::FailedCall, false),
            (Notice::WrongResult { how: text() }, Deviation::WrongResult, false),
            (Notice::HostDiskFull, Deviation::Exhaustion, true),
            (Notice::LostDatagram, Deviation::LostTraffic, false),
        ] {
            assert_eq!(Deviation::of(&notice), deviation, "{notice:?}");
            assert_eq!(deviation.affects_repeatability(), affects_repeatability, "{notice:?}");
        }
    }
}
