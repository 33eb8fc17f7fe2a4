//! Probabilistic concurrency testing, for links.

use glomers_node::Random;
use rustc_hash::FxHashMap;

use super::{Scheduler, Waiting};
use crate::ids::HostIndex;

/// Each link has a priority, and so does the clock. The message on the link with the highest
/// priority arrives next; if the clock's priority is higher still, time passes. At a few change
/// points the top link drops below all others.
///
/// The paper's bound, 1 / (n k^(d-1)) for a bug of depth d among n threads in k steps, is meant for
/// short programs. So a long run is cut into parts of k arrivals, each with its own priorities and
/// change points.
#[derive(Debug)]
pub(super) struct Pct {
    random: Random,
    clock: f64,
    priorities: FxHashMap<(HostIndex, HostIndex), f64>,
    /// The arrivals left in this part, and the values of that count at which a link's priority
    /// drops.
    left: u64,
    changes: [u64; CHANGES],
    lowest: f64,
}

/// Change points per part: the targeted bug depth minus one, so two orderings besides the first.
const CHANGES: usize = 2;

impl Pct {
    pub(super) fn new(random: Random) -> Self {
        Self {
            random,
            clock: 0.0,
            priorities: FxHashMap::default(),
            left: 0,
            changes: [0; CHANGES],
            lowest: 0.0,
        }
    }

    /// Chooses the next part's length, change points and priorities.
    fn begin_part(&mut self) {
        self.left = 8 << self.random.below(7);
        self.changes = [(); CHANGES].map(|()| 1 + self.random.below(self.left));
        self.clock = self.random.f64();
        self.priorities.clear();
        self.lowest = 0.0;
    }

    fn highest(&mut self, waiting: &[Waiting]) -> (f64, usize) {
        let mut highest = (f64::NEG_INFINITY, 0);
        for (index, message) in waiting.iter().enumerate() {
            let link = (message.src, message.dest);
            let priority = *self.priorities.entry(link).or_insert_with(|| self.random.f64());
            // Within a link, the oldest message comes first.
            if priority > highest.0 {
                highest = (priority, index);
            }
        }
        highest
    }
}

impl Scheduler for Pct {
    fn next(&mut self, waiting: &[Waiting]) -> Option<usize> {
        if self.left == 0 {
            self.begin_part();
        }
        let (mut priority, mut index) = self.highest(waiting);
        if self.changes.contains(&self.left) {
            self.lowest -= 1.0;
            self.priorities.insert((waiting[index].src, waiting[index].dest), self.lowest);
            (priority, index) = self.highest(waiting);
        }
        self.left -= 1;
        (priority > self.clock).then_some(index)
    }
}
