//! Decides how many runs may share the machine in real time. Runs mostly wait, so one CPU serves
//! many, unless their nodes are busy. The evidence is the contention for the CPUs: how many other
//! threads a thread shares its CPU with.

use std::time::Duration;

/// The time between two measurements of the contention.
pub(super) const INTERVAL: Duration = Duration::from_millis(200);

/// From this contention on, threads wait for milliseconds, and no run starts. Other programs alone
/// rarely cause it, and should not make the runs take turns.
pub(super) const CROWDED: f64 = 2.0;
/// From this contention on, the nodes may fall behind.
const OVERLOADED: f64 = 3.0;
/// This many measurements in a row outlast the start of a cluster, but not a request's timeout.
const SUSTAINED: u32 = 10;

pub(super) struct Throttle {
    max_runs: usize,
    /// How many measurements in a row have shown an overload.
    overloads: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Advice {
    StartOne,
    Wait,
    /// Abandon all but this many runs.
    Keep(usize),
}

impl Throttle {
    pub(super) fn new(max_runs: usize) -> Self {
        Self { max_runs, overloads: 0 }
    }

    /// From now on, a run starts only when no other is running.
    pub(super) fn take_turns(&mut self) {
        self.max_runs = 1;
    }

    /// Call it once per [`INTERVAL`].
    pub(super) fn advise(&mut self, running: usize, contention: f64) -> Advice {
        let is_overloaded = running > 1 && contention >= OVERLOADED;
        self.overloads = if is_overloaded { self.overloads + 1 } else { 0 };

        // The limit never rises again, so no run is abandoned over and over.
        if self.overloads == SUSTAINED {
            (self.max_runs, self.overloads) = (self.max_runs.min(running / 2), 0);
            return Advice::Keep(self.max_runs);
        }
        let has_room = running < self.max_runs && contention < CROWDED;
        if running == 0 || has_room { Advice::StartOne } else { Advice::Wait }
    }
}

#[cfg(test)]
mod tests {
    use super::Advice::{Keep, StartOne, Wait};
    use super::*;

    #[test]
    fn runs_start_while_the_cpus_have_room() {
        let mut throttle = Throttle::new(3);
        let advice = [(0, 9.0), (1, 9.0), (1, 1.0), (2, 0.0), (3, 0.0)]
            .map(|(running, contention)| throttle.advise(running, contention));
        assert_eq!(advice, [StartOne, Wait, StartOne, StartOne, Wait]);
    }

    #[test]
    fn only_a_sustained_overload_halves_the_runs_for_good() {
        let mut throttle = Throttle::new(8);
        let mut overload = |running, times| {
            throttle.advise(running, 0.0);
            Vec::from_iter((0..times).map(|_| throttle.advise(running, 9.0))).pop()
        };
        assert_eq!(overload(6, SUSTAINED - 1), Some(Wait));
        assert_eq!(overload(6, SUSTAINED - 1), Some(Wait));
        assert_eq!(overload(1, SUSTAINED), Some(Wait));
        assert_eq!(overload(6, SUSTAINED), Some(Keep(3)));
        assert_eq!([3, 2].map(|running| throttle.advise(running, 0.0)), [Wait, StartOne]);
    }
}
