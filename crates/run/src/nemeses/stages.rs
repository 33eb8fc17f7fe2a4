//! A sequence of stages, each of which lasts until the cluster has made some progress. An attack
//! thus fits any rate of operations, and any system's timeouts.

use std::collections::VecDeque;
use std::time::Duration;

use glomers_node::Time;

/// A stage ends after `max`, or once it has had this many cues after `min`.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub(super) min: Duration,
    pub(super) cues: u64,
    pub(super) max: Duration,
}

impl Wait {
    pub(super) fn fixed(length: Duration) -> Self {
        Self { min: length, cues: 0, max: length }
    }
}

pub(super) struct Stages<S> {
    pub(super) current: Option<S>,
    pub(super) remaining: VecDeque<(S, Wait)>,
    earliest: Time,
    latest: Time,
    missing_cues: u64,
}

impl<S> Stages<S> {
    /// The first stage is due at once.
    pub(super) fn new(stages: impl IntoIterator<Item = (S, Wait)>) -> Self {
        Self {
            current: None,
            remaining: stages.into_iter().collect(),
            earliest: Time::ZERO,
            latest: Time::ZERO,
            missing_cues: 0,
        }
    }

    /// Enters the next stage. `None` after the last.
    pub(super) fn advance(&mut self, now: Time) -> Option<&S> {
        let (stage, Wait { min, cues, max }) = self.remaining.pop_front()?;
        (self.earliest, self.latest, self.missing_cues) = (now + min, now + max, cues);
        Some(self.current.insert(stage))
    }

    /// When the current stage ends.
    pub(super) fn due(&self) -> Time {
        if self.lacks_cues() { self.latest } else { self.earliest }
    }

    pub(super) fn lacks_cues(&self) -> bool {
        self.missing_cues > 0
    }

    pub(super) fn count_cue(&mut self, now: Time) {
        if now >= self.earliest {
            self.missing_cues = self.missing_cues.saturating_sub(1);
        }
    }

    /// Waits for the missing cues at least until this time.
    pub(super) fn extend(&mut self, latest: Time) {
        self.latest = self.latest.max(latest);
    }
}
