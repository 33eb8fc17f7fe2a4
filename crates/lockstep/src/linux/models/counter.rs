//! The time-stamp counter, which advances by one per virtual nanosecond.
//!
//! Entropy sources such as that of AWS-LC time their own code with it, and abort if the durations
//! don't vary. So each read also advances it by a random step. The clocks are not affected, and
//! catch up when the program waits. AWS-LC can still take seconds of real time for its first random
//! number.

use super::rng::{Rng, Stream};

const LONGEST_STEP: usize = 64;

#[derive(Debug, Clone)]
pub(crate) struct Counter {
    steps: Rng,
    last_value: u64,
}

impl Counter {
    pub(crate) fn new(seed: u64) -> Counter {
        Counter { steps: Rng::new(seed, Stream::Counter), last_value: 0 }
    }

    pub(crate) fn read(&mut self, monotonic_ns: u64) -> u64 {
        let step = 1 + self.steps.below(LONGEST_STEP);
        self.last_value = self.last_value.max(monotonic_ns) + step as u64;
        self.last_value
    }
}
