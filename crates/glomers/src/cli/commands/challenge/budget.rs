//! The one budget of a challenge, for everything but its official tests.
//!
//! It counts [work](glomers_world::World::work), which is the same on every machine. But
//! work misses computation, such as the start of a JVM. So the budget also has a CPU time, and the
//! scarcer of the two counts.

use std::time::Duration;

use glomers_platform::clock::cpu_time;

/// A fast node does this much work in less than [`CPU_TIME`].
const WORK: f64 = 1_000_000.0;
const CPU_TIME: Duration = Duration::from_secs(60);

/// The fraction of the budget at which the search ends, so that a late failure can be shrunk.
pub(super) const END_OF_SEARCH: f64 = 0.7;
/// The fraction at which shrinking ends, so that the conditions of the failure can be tested.
pub(super) const END_OF_SHRINKING: f64 = 0.9;

/// What a challenge has spent. All amounts are fractions of the whole budget.
pub(super) struct Budget {
    is_unlimited: bool,
    work: u64,
    /// The CPU time of this process that does not count.
    exempt: Duration,
}

impl Budget {
    pub(super) fn start(is_unlimited: bool) -> Self {
        Self { is_unlimited, work: 0, exempt: cpu_time() }
    }

    pub(super) fn spent(&self) -> f64 {
        if self.is_unlimited {
            return 0.0;
        }
        let cpu_time = cpu_time().saturating_sub(self.exempt);
        f64::max(self.work as f64 / WORK, cpu_time.div_duration_f64(CPU_TIME))
    }

    /// Adds the work of finished runs. Their CPU time counts by itself.
    pub(super) fn charge(&mut self, work: u64) {
        self.work += work;
    }

    /// How much work may be done until `end` is spent.
    pub(super) fn work_until(&self, end: f64) -> u64 {
        if self.is_unlimited {
            return u64::MAX;
        }
        ((end * WORK) as u64).saturating_sub(self.work)
    }

    /// Executes runs that the task demands. They don't count.
    pub(super) fn exempt<T>(&mut self, runs: impl FnOnce() -> T) -> T {
        let start = cpu_time();
        let result = runs();
        self.exempt += cpu_time().saturating_sub(start);
        result
    }
}

/// How much of `left` a stage of the search may spend: an equal share, or more if the later stages
/// need less. A need is `None` until the stage has had a run.
pub(super) fn allowance(left: f64, later_needs: &[Option<f64>]) -> f64 {
    let equal_share = left.max(0.0) / (later_needs.len() + 1) as f64;
    let reserve = |need: &Option<f64>| need.unwrap_or(equal_share).min(equal_share);
    left - later_needs.iter().map(reserve).sum::<f64>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_gets_an_equal_share_and_what_later_stages_do_not_need() {
        for (later_needs, expected) in [
            (&[][..], 0.75),
            (&[None, None], 0.25),
            (&[Some(9.0), Some(9.0)], 0.25),
            (&[Some(9.0), Some(0.0)], 0.5),
            (&[Some(0.125), Some(0.0)], 0.625),
        ] {
            assert!((allowance(0.75, later_needs) - expected).abs() < 1e-9, "{later_needs:?}");
        }
        assert!(allowance(-0.1, &[None]) <= 0.0);
    }

    #[test]
    fn work_counts_unless_the_budget_is_unlimited() {
        let [mut limited, mut unlimited] = [false, true].map(Budget::start);
        limited.charge(400_000);
        unlimited.charge(400_000);
        assert!(limited.spent() >= 0.4 && unlimited.spent() <= 0.0);
        assert_eq!([0.25, 0.5].map(|end| limited.work_until(end)), [0, 100_000]);
        assert_eq!(unlimited.work_until(0.25), u64::MAX);
    }
}
