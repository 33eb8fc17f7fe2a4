//! Detects a thread that spins until the clock advances.
//!
//! Time does not advance while a program computes. A loop such as `while now() < deadline {}` needs
//! time to pass, but a program that reads the clock often because it logs a lot does not. The
//! difference is that a loop reads from the same few call sites. A yield or an unsuccessful poll
//! also counts as a read.

/// The maximum number of call sites in one loop.
const CALL_SITES: usize = 4;
/// How often a thread may read the clock before it is paused.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpinLimits {
    /// The number of consecutive reads from the same few call sites before a pause.
    reads: u32,
    /// Like `reads`, for a thread that has just paused and continues the same loop. The number is
    /// odd, so that a loop with two reads per iteration does not always pause between iterations,
    /// where it would see no time pass.
    reads_after_pause: u32,
    /// The number of consecutive pauses, without a wait in between, after which the spinning is
    /// reported.
    notable_pauses: u32,
}
pub(crate) const SPIN_LIMITS: SpinLimits =
    SpinLimits { reads: 500, reads_after_pause: 51, notable_pauses: 8 };
/// The limits for a program that has not read its input yet. Runtimes calibrate loops at startup
/// (.NET does so ten times) by doubling them until the clock has moved, so each further read may
/// take twice as long as the last.
pub(crate) const SPIN_LIMITS_AT_START: SpinLimits =
    SpinLimits { reads: 45, reads_after_pause: 11, notable_pauses: 100 };
/// The number of reads from any call sites before a pause, for loops with more call sites.
const READS_FROM_ANYWHERE: u32 = 10_000;
/// The first and the longest pause, in nanoseconds. Pauses double, so that a loop that spins for
/// seconds ends soon.
const FIRST_PAUSE_NS: u64 = 10_000;
const LONGEST_PAUSE_NS: u64 = 10_000_000;

/// The instruction pointer and stack pointer of a read.
pub(crate) type CallSite = (u64, u64);

/// Tracks a thread's clock reads since it last waited.
#[derive(Debug, Default)]
pub(crate) struct SpinDetector {
    count: u32,
    /// The most recent distinct call sites, oldest first.
    call_sites: [CallSite; CALL_SITES],
    /// The number of reads since the last new call site.
    loop_count: u32,
    /// How many pauses this loop has caused.
    pauses: u32,
}

/// A pause for a spinning thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pause {
    pub(crate) length_ns: u64,
    /// Whether the thread has been spinning for long enough to report it.
    pub(crate) is_notable: bool,
}

impl SpinDetector {
    /// Counts a read, and returns a pause if one is due.
    pub(crate) fn observe(&mut self, call_site: CallSite, limits: SpinLimits) -> Option<Pause> {
        if !self.call_sites.contains(&call_site) {
            self.call_sites.rotate_left(1);
            self.call_sites[CALL_SITES - 1] = call_site;
            (self.loop_count, self.pauses) = (0, 0);
        }
        self.count += 1;
        self.loop_count += 1;
        if self.loop_count <= self.limit(limits) && self.count <= READS_FROM_ANYWHERE {
            return None;
        }
        (self.count, self.loop_count) = (0, 0);
        let length_ns =
            FIRST_PAUSE_NS.saturating_mul(1 << self.pauses.min(30)).min(LONGEST_PAUSE_NS);
        self.pauses = self.pauses.saturating_add(1);
        Some(Pause { length_ns, is_notable: self.pauses >= limits.notable_pauses })
    }

    /// How many more reads, from any call sites, are certain not to cause a pause.
    pub(crate) fn safe_reads(&self, limits: SpinLimits) -> u32 {
        let left_of_loop = self.limit(limits).saturating_sub(self.loop_count);
        left_of_loop.min(READS_FROM_ANYWHERE - self.count)
    }

    /// The number of reads in a loop after which the thread pauses.
    fn limit(&self, limits: SpinLimits) -> u32 {
        if self.pauses == 0 { limits.reads } else { limits.reads_after_pause }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::linux::models::rng::{Rng, Stream};

    #[test]
    fn the_pauses_of_a_loop_grow() {
        let mut detector = SpinDetector::default();
        let pauses =
            (0..5000).filter_map(|_| detector.observe((1, 2), SPIN_LIMITS)).collect::<Vec<_>>();
        assert_eq!(pauses.first(), Some(&Pause { length_ns: FIRST_PAUSE_NS, is_notable: false }));
        assert_eq!(pauses.last(), Some(&Pause { length_ns: LONGEST_PAUSE_NS, is_notable: true }));
        assert!(pauses.is_sorted_by_key(|pause| pause.length_ns));
    }

    #[test]
    fn reads_from_many_call_sites_cause_no_pause() {
        let mut detector = SpinDetector::default();
        assert!((0..5000).all(|number| detector.observe((1, number % 7), SPIN_LIMITS).is_none()));
    }

    #[test]
    fn safe_reads_cause_no_pause() {
        for seed in 0..50 {
            let mut rng = Rng::new(seed, Stream::Schedule);
            let (mut detector, mut pauses) = (SpinDetector::default(), 0);
            for _ in 0..100 {
                let call_sites = 1 + rng.below(8);
                for _ in 0..detector.safe_reads(SPIN_LIMITS) {
                    assert_eq!(
                        detector.observe((1, rng.below(call_sites) as u64), SPIN_LIMITS),
                        None
                    );
                }
                pauses += u32::from(detector.observe((1, 0), SPIN_LIMITS).is_some());
            }
            assert!(pauses > 0, "some of the loops read from few call sites");
        }
    }

    #[test]
    fn a_wait_ends_a_loop() {
        let mut detector = SpinDetector::default();
        for _ in 0..100 {
            assert!((0..400).all(|_| detector.observe((1, 2), SPIN_LIMITS).is_none()));
            detector = SpinDetector::default();
        }
    }
}
