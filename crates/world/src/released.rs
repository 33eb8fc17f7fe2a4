//! Old names from earlier versions, so that programs written for them still compile.

use std::time::Duration;

use glomers_node::Random;

pub use crate::message_event::{MessageEnd as PassageEnd, MessageEvent as Passage};
pub use crate::network::DelayBounds as Patience;
pub use crate::program::StepOutcome as Rest;
pub use crate::violation::{
    ProtocolViolation as Complaint, ProtocolViolations as Complaints, ViolationKind as Fault,
};
use crate::world::stuck::kill_if_spinning_for;
use crate::{DropReason, HostIndex, Latency, ProtocolViolation, World};

impl World {
    /// The old name of [`append_user_record`](Self::append_user_record).
    #[doc(hidden)]
    pub fn note(&mut self, payload: &[u8]) -> u64 {
        self.append_user_record(payload)
    }

    /// The old name of [`protocol_violations`](Self::protocol_violations).
    #[doc(hidden)]
    pub fn complaints(&self) -> &Complaints {
        self.protocol_violations()
    }

    /// Kills a program that has printed nothing since a thread began to spin, however recently.
    #[doc(hidden)]
    pub fn kill_if_spinning(&mut self, host: HostIndex) -> bool {
        kill_if_spinning_for(self, host, Duration::ZERO)
    }
}

impl DropReason {
    /// The old name of [`RemovedHost`](Self::RemovedHost).
    #[doc(hidden)]
    #[expect(non_upper_case_globals, reason = "it was a variant")]
    pub const DepartedHost: Self = Self::RemovedHost;
}

impl ProtocolViolation {
    /// The old form of [`hint`](Self::hint).
    #[doc(hidden)]
    pub fn usual_cause(&self) -> &'static str {
        self.hint().unwrap_or("unknown")
    }
}

impl Latency {
    /// The old name of [`sample`](Self::sample).
    #[doc(hidden)]
    pub fn draw(&self, random: &mut Random) -> Duration {
        self.sample(random)
    }
}
