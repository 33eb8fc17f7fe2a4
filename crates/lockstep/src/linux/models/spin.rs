//! Detects, from its calls alone, a thread that spins until the clock advances.
//!
//! Time does not advance while a program computes. A loop such as `while now() < deadline {}` needs
//! time to pass, but a program that reads the clock often because it logs a lot does not. The
//! difference is that a loop reads from the same few call sites. A yield or an unsuccessful poll
//! also counts as a read. Any other loop of calls is caught by the [`Workload`] of its program.

/// The maximum number of call sites in one loop.
const CALL_SITES: usize = 4;

/// How often a thread may read the clock before it is paused.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpinLimits {
    /// The number of consecutive reads from the same few call sites before each pause. The last
    /// number repeats. It is odd, so that a loop with two reads per iteration does not always pause
    /// between iterations, where it would see no time pass.
    reads: &'static [u32],
    /// The number of consecutive pauses, without a wait in between, after which the spinning is
    /// reported.
    notable_pauses: u32,
}

pub(crate) const SPIN_LIMITS: SpinLimits = SpinLimits { reads: &[500, 51], notable_pauses: 8 };
/// Runtimes calibrate a loop by running ever larger batches until the clock has moved, so each
/// further read may take twice as long as the last. Two early pauses end most calibrations.
pub(crate) const CLOCK_LIMITS: SpinLimits =
    SpinLimits { reads: &[27, 11, 500, 51], notable_pauses: 10 };
/// The limits for a program that has not read its input yet. Most calibrations occur at startup.
pub(crate) const CLOCK_LIMITS_AT_START: SpinLimits =
    SpinLimits { reads: &[45, 11], notable_pauses: 100 };
/// The number of reads from any call sites before a pause, for loops with more call sites.
const READS_FROM_ANYWHERE: u32 = 10_000;
/// A thread that has read the clock this often from the same call sites may be waiting for it.
const READS_OF_LOOP: u32 = 8;
/// The first and the longest pause, in nanoseconds. Pauses double, so that a loop that spins for
/// seconds ends soon.
const FIRST_PAUSE_NS: u64 = 10_000;
const LONGEST_PAUSE_NS: u64 = 10_000_000;
/// The work of a program before its first pause, and between later ones, in trapped calls.
const WORK_BEFORE_PAUSE: u32 = 20_000;
const WORK_BETWEEN_PAUSES: u32 = 1_000;
/// The first pause for work is as long as this pause of a loop.
const FIRST_WORK_PAUSE: u32 = 7;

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
        let length_ns = pause_ns(self.pauses);
        self.pauses = self.pauses.saturating_add(1);
        Some(Pause { length_ns, is_notable: self.pauses >= limits.notable_pauses })
    }

    /// How many more reads, from any call sites, are certain not to cause a pause.
    pub(crate) fn safe_reads(&self, limits: SpinLimits) -> u32 {
        let left_of_loop = self.limit(limits).saturating_sub(self.loop_count);
        // A new call site begins a new loop, whose limit may be lower.
        left_of_loop.min(limits.reads[0]).min(READS_FROM_ANYWHERE - self.count)
    }

    /// The number of reads in a loop after which the thread pauses.
    fn limit(&self, limits: SpinLimits) -> u32 {
        limits.reads[(self.pauses as usize).min(limits.reads.len() - 1)]
    }

    /// Whether the reads so far are those of a loop.
    pub(crate) fn is_in_loop(&self) -> bool {
        self.pauses > 0 || self.loop_count >= READS_OF_LOOP
    }
}

/// The work of all threads of a program since it last rested. Threads that keep waking each other,
/// or that keep making calls, would otherwise hold the clock still.
#[derive(Debug, Default)]
pub(crate) struct Workload {
    work: u32,
    pauses: u32,
}

impl Workload {
    /// Adds the cost of some trapped calls, and returns a pause if one is due.
    pub(crate) fn add(&mut self, calls: u32) -> Option<Pause> {
        self.work += calls;
        if self.work < WORK_BEFORE_PAUSE {
            return None;
        }
        self.work = WORK_BEFORE_PAUSE - WORK_BETWEEN_PAUSES;
        self.pauses = self.pauses.saturating_add(1);
        let length_ns = pause_ns(self.pauses.saturating_add(FIRST_WORK_PAUSE - 1));
        Some(Pause { length_ns, is_notable: false })
    }
}

fn pause_ns(earlier_pauses: u32) -> u64 {
    (FIRST_PAUSE_NS << earlier_pauses.min(30)).min(LONGEST_PAUSE_NS)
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
            let limits = [SPIN_LIMITS, CLOCK_LIMITS, CLOCK_LIMITS_AT_START][seed as usize % 3];
            let mut rng = Rng::new(seed, Stream::Schedule);
            let (mut detector, mut pauses) = (SpinDetector::default(), 0);
            for _ in 0..100 {
                let call_sites = 1 + rng.below(8);
                for _ in 0..detector.safe_reads(limits) {
                    assert_eq!(detector.observe((1, rng.below(call_sites) as u64), limits), None);
                }
                pauses += u32::from(detector.observe((1, 0), limits).is_some());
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
