//! Detects, from its calls alone, a thread that spins until the clock advances.
//!
//! Time does not advance while a program computes. A loop such as `while now() < deadline {}` needs
//! time to pass, but a program that reads the clock often because it logs a lot does not. The
//! difference is that a loop reads from the same few call sites. A yield or an unsuccessful poll
//! also counts as a read. Any other loop of calls is caught by the [`Workload`] of its program.

/// How often a loop with a given number of call sites may read the clock before it is paused.
#[derive(Debug, Clone, Copy)]
struct Rule {
    call_sites: usize,
    /// The number of consecutive reads before each pause. The last number repeats. It is odd, so
    /// that a loop with two reads per iteration does not always pause between iterations, where it
    /// would see no time pass.
    reads: &'static [u32],
}

/// A loop that waits for the clock, or for something else while it checks a deadline.
const WAITING: Rule = Rule { call_sites: 4, reads: &[500, 51] };
/// A loop that allocates, in a runtime whose garbage collector reads the clock.
const WORKING: Rule = Rule { call_sites: MAX_CALL_SITES, reads: &[1000, 251] };
/// Runtimes calibrate a loop by running ever larger batches until the clock has moved, so each
/// further read may take twice as long as the last. Two early pauses end most calibrations.
const CALIBRATING: Rule = Rule { call_sites: 2, reads: &[27, 11, u32::MAX] };
/// Most calibrations occur at startup, where a pause delays no reply.
const STARTING: Rule = Rule { call_sites: 4, reads: &[45, 11] };
const MAX_CALL_SITES: usize = 64;
const MAX_RULES: usize = 3;

/// When a thread is paused.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SpinLimits {
    rules: &'static [Rule],
    /// The number of consecutive pauses, without a wait in between, after which the spinning is
    /// reported.
    notable_pauses: u32,
}

pub(crate) const SPIN_LIMITS: SpinLimits =
    SpinLimits { rules: &[WAITING, WORKING], notable_pauses: 8 };
/// The limits for the clock reads of any thread but the first of its process. An early pause of the
/// first would delay ordinary replies: the compiler in Node.js reads the clock like a calibration.
pub(crate) const BACKGROUND_LIMITS: SpinLimits =
    SpinLimits { rules: &[WAITING, WORKING, CALIBRATING], notable_pauses: 8 };
/// The limits for a program that has not read its input yet.
pub(crate) const STARTUP_LIMITS: SpinLimits =
    SpinLimits { rules: &[STARTING, WORKING], notable_pauses: 100 };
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
#[derive(Debug, Clone, Default)]
pub(crate) struct SpinDetector {
    /// The most recent distinct call sites, latest first.
    call_sites: Vec<CallSite>,
    /// The current loop under each rule.
    loops: [Loop; MAX_RULES],
}

#[derive(Debug, Default, Clone, Copy)]
struct Loop {
    /// The number of reads since the loop began, or since the last pause.
    reads: u32,
    pauses: u32,
}

impl Rule {
    fn limit(&self, current: Loop) -> u32 {
        self.reads[(current.pauses as usize).min(self.reads.len() - 1)]
    }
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
        let age = self.remember(call_site);
        let mut pause = None;
        for (rule, current) in limits.rules.iter().zip(&mut self.loops) {
            if age >= rule.call_sites {
                *current = Loop::default();
            }
            current.reads = current.reads.saturating_add(1);
            if pause.is_none() && current.reads > rule.limit(*current) {
                let length_ns = pause_ns(current.pauses);
                current.pauses = current.pauses.saturating_add(1);
                let is_notable = current.pauses >= limits.notable_pauses;
                pause = Some(Pause { length_ns, is_notable });
            }
        }
        if pause.is_some() {
            self.loops.iter_mut().for_each(|current| current.reads = 0);
        }
        pause
    }

    /// How many more reads, from any call sites, are certain not to cause a pause.
    pub(crate) fn safe_reads(&self, limits: SpinLimits) -> u32 {
        let left = limits.rules.iter().zip(self.loops).map(|(rule, current)| {
            // A new call site begins a new loop, whose limit may be lower.
            rule.limit(current).saturating_sub(current.reads).min(rule.reads[0])
        });
        left.min().unwrap_or(u32::MAX)
    }

    /// Whether the reads so far are those of a loop with few call sites.
    pub(crate) fn is_in_loop(&self) -> bool {
        self.loops[0].pauses > 0 || self.loops[0].reads >= READS_OF_LOOP
    }

    /// Returns how many other call sites were used since this one, or `usize::MAX` if it is new.
    fn remember(&mut self, call_site: CallSite) -> usize {
        if let Some(age) = self.call_sites.iter().position(|&known| known == call_site) {
            self.call_sites[..=age].rotate_right(1);
            return age;
        }
        self.call_sites.truncate(MAX_CALL_SITES - 1);
        self.call_sites.insert(0, call_site);
        usize::MAX
    }
}

/// The work of all threads of a program since it last rested. Threads that keep waking each other,
/// or that keep making calls, would otherwise hold the clock still.
#[derive(Debug, Clone, Default)]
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

/// A thread's consecutive waits whose deadlines had already passed.
///
/// Each takes some time, because many programs loop until the clock is past their deadline, which
/// in real time happens at once. Other programs keep polling until a reply arrives, so the waits
/// grow with the age of the loop.
#[derive(Debug, Clone, Default)]
pub(crate) struct Overtime {
    start_ns: u64,
    end_ns: u64,
}

impl Overtime {
    const SHORTEST_WAIT_NS: u64 = 1_000;
    const LONGEST_WAIT_NS: u64 = 1_000_000;

    /// Adds a wait that begins now, and returns its length. It prolongs a long loop by at most 1%.
    pub(crate) fn extend(&mut self, now_ns: u64) -> u64 {
        if now_ns != self.end_ns {
            self.start_ns = now_ns;
        }
        let age_ns = now_ns - self.start_ns;
        let length_ns = (age_ns / 100).clamp(Self::SHORTEST_WAIT_NS, Self::LONGEST_WAIT_NS);
        self.end_ns = now_ns + length_ns;
        length_ns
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

    /// The number of reads before the first pause of a loop over some call sites.
    fn reads_before_pause(call_sites: u64) -> Option<u64> {
        let (mut detector, limits) = (SpinDetector::default(), BACKGROUND_LIMITS);
        (0..5000).find(|read| detector.observe((1, read % call_sites), limits).is_some())
    }

    #[test]
    fn a_loop_with_more_call_sites_is_paused_later() {
        assert_eq!(reads_before_pause(1), Some(27));
        assert_eq!(reads_before_pause(4), Some(503));
        assert_eq!(reads_before_pause(20), Some(1019));
        assert_eq!(reads_before_pause(100), None);
    }

    #[test]
    fn safe_reads_cause_no_pause() {
        for seed in 0..50 {
            let limits = [SPIN_LIMITS, BACKGROUND_LIMITS, STARTUP_LIMITS][seed as usize % 3];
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
