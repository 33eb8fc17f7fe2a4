//! Detects a program that polls while it has nothing to do.

use std::time::Duration;

use glomers_node::Time;

/// An idle program that wakes up more often than this per second is polling, which slows the run.
const MAX_WAKEUPS_PER_S: u64 = 2_000;
/// A program counts as idle this long after its last input. Before that, runtimes such as Go's wake
/// up often by themselves, which is not the node's fault.
const HANDLED_AFTER: Duration = Duration::from_millis(10);

/// Counts how often a program wakes up while idle.
#[derive(Debug, Default)]
pub(crate) struct IdleMeter {
    /// When it was last given input, and when it was last stepped.
    last_input: Time,
    stepped: Time,
    /// Its total number of wake-ups at the last step.
    wakeups: u64,
    /// The idle time since the rate was last computed, and the wake-ups in that time.
    lasted: Duration,
    wakeups_in_it: u64,
}

impl IdleMeter {
    pub(crate) fn since(start: Time) -> Self {
        Self { last_input: start, stepped: start, ..Self::default() }
    }

    /// Records a step. Returns the wake-ups per second if they exceed the limit.
    pub(crate) fn observe(&mut self, now: Time, has_input: bool, wakeups: u64) -> Option<u64> {
        if has_input {
            self.last_input = now;
        } else if now.since(self.last_input) > HANDLED_AFTER {
            self.lasted += now.since(self.stepped.max(self.last_input + HANDLED_AFTER));
            self.wakeups_in_it += wakeups - self.wakeups;
        }
        (self.stepped, self.wakeups) = (now, wakeups);
        if self.lasted < Duration::from_secs(1) {
            return None;
        }
        let per_s = (self.wakeups_in_it as f64 / self.lasted.as_secs_f64()) as u64;
        (self.lasted, self.wakeups_in_it) = (Duration::ZERO, 0);
        Some(per_s).filter(|per_s| *per_s > MAX_WAKEUPS_PER_S)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The reported wake-up rate of a program that wakes every `pause_us` for three seconds and
    /// gets input every `input_ms`.
    fn noticed(pause_us: u64, input_ms: u64) -> Option<u64> {
        let mut quiet = IdleMeter::default();
        (1..3_000_000 / pause_us).find_map(|wakeups| {
            let now = Time::ZERO + Duration::from_micros(wakeups * pause_us);
            let has_input = (wakeups * pause_us) % (input_ms * 1_000) < pause_us;
            quiet.observe(now, has_input, wakeups)
        })
    }

    #[test]
    fn only_frequent_idle_wakeups_count_as_polling() {
        let per_s = noticed(100, 5_000).expect("a wake-up every 100 µs is polling");
        assert!((9_900..=10_000).contains(&per_s), "{per_s}");
        assert_eq!(noticed(1_000, 5_000), None);
        assert_eq!(noticed(100, 8), None, "it may be busy with its input");
    }
}
