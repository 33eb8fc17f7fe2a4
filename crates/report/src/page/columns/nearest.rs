//! Chooses the messages and operations to keep if not all fit: those nearest in time to the ones
//! that the verdict names.

use rustc_hash::FxHashSet;

use super::Columns;

/// The times of the events that the verdict refers to, in nanoseconds, sorted.
#[derive(Debug, Default)]
pub(crate) struct Moments(Vec<u64>);

impl Moments {
    /// The distance from a time to the nearest moment.
    pub(crate) fn distance_ns(&self, time_ns: u64) -> u64 {
        let after = self.0.partition_point(|moment| *moment < time_ns);
        let near = self.0[after.saturating_sub(1)..].iter().take(2);
        near.map(|moment| moment.abs_diff(time_ns)).min().unwrap_or_default()
    }
}

impl Columns {
    /// The start and end times of these messages (by number) and operations (by history index). If
    /// there are none, the end of the run.
    pub(crate) fn moments(&self, messages: &[u64], operations: &[u64]) -> Moments {
        let messages: FxHashSet<u64> = messages.iter().copied().collect();
        let operations: FxHashSet<u64> = operations.iter().copied().collect();
        let named = self.messages.iter().filter(|message| {
            message.message_number().is_some_and(|number| messages.contains(&number))
        });
        let bars = self.operations.iter().filter(|bar| {
            operations.contains(&bar.index.into()) || operations.contains(&bar.end_index.into())
        });
        let mut times: Vec<u64> =
            named.flat_map(|message| [message.sent_ns, message.end_ns]).collect();
        times.extend(bars.flat_map(|bar| [bar.start_ns, bar.end_ns]));
        // A message or operation that has not ended has 0 as its end time.
        times.retain(|time_ns| *time_ns > 0);
        if times.is_empty() {
            times.push(self.end_ns);
        }
        times.sort_unstable();
        times.dedup();
        Moments(times)
    }

    /// The numbers of messages and operations.
    pub(crate) fn counts(&self) -> [usize; 2] {
        [self.messages.len(), self.operations.len()]
    }

    /// The number of messages that were omitted because the journal has too many.
    pub(crate) fn omitted_messages(&self) -> u64 {
        self.omitted.messages
    }

    /// The number of each message, and when it was sent.
    pub(crate) fn sendings(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.messages
            .iter()
            .filter_map(|message| Some((message.message_number()?, message.sent_ns)))
    }

    /// When each operation began.
    pub(crate) fn beginnings(&self) -> impl Iterator<Item = u64> + '_ {
        self.operations.iter().map(|bar| bar.start_ns)
    }

    /// Keeps a share of the messages and of the operations, and the states of those periods.
    pub(crate) fn keep_nearest(&mut self, share: f64, moments: &Moments) {
        let count = |all: usize| ((all as f64 * share) as usize).min(all);
        let message_count = count(self.messages.len());
        let limit_ns =
            limit(self.messages.iter().map(|message| message.sent_ns), message_count, moments);
        let mut kept: Vec<(u64, u64)> = Vec::new();
        let mut is_open = false;
        self.messages.retain(|message| {
            let stays = moments.distance_ns(message.sent_ns) <= limit_ns;
            match kept.last_mut().filter(|_| is_open) {
                Some(range) if stays => range.1 = message.sent_ns,
                _ if stays => kept.push((message.sent_ns, message.sent_ns)),
                _ => {}
            }
            is_open = stays;
            stays
        });
        self.kept = kept;
        self.states.keep(|time_ns| moments.distance_ns(time_ns) <= limit_ns);
        let bar_count = count(self.operations.len());
        let limit_ns = limit(self.operations.iter().map(|bar| bar.start_ns), bar_count, moments);
        self.operations.retain(|bar| moments.distance_ns(bar.start_ns) <= limit_ns);
    }
}

/// The distance from the moments within which about `count` of these times lie.
pub(crate) fn limit(times_ns: impl Iterator<Item = u64>, count: usize, moments: &Moments) -> u64 {
    let mut distances: Vec<u64> = times_ns.map(|time_ns| moments.distance_ns(time_ns)).collect();
    match count {
        0 => 0,
        _ if count >= distances.len() => u64::MAX,
        _ => *distances.select_nth_unstable(count - 1).1,
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Bar, DELIVERED, Message};
    use super::*;

    /// Messages that are sent at these times and arrive 5 ns later, each with an operation.
    fn columns(times_ns: &[u64]) -> Columns {
        let mut columns = Columns { end_ns: 1000, ..Columns::default() };
        for (number, &time_ns) in (0..).zip(times_ns) {
            columns.messages.push(Message {
                number,
                sent_ns: time_ns,
                end_ns: time_ns + 5,
                sent_order: number as u32,
                end_order: number as u32,
                bytes: 0,
                kind: 0,
                src: 0,
                dest: 0,
                fate: DELIVERED,
            });
            columns.operations.push(Bar {
                start_ns: time_ns,
                end_ns: time_ns + 5,
                index: 2 * number as u32,
                end_index: 2 * number as u32 + 1,
                process: 0,
                function: 0,
                outcome: 1,
            });
        }
        columns
    }

    #[test]
    fn the_nearest_events_are_kept_and_their_ranges_recorded() {
        let mut columns = columns(&[100, 200, 300, 400, 500, 600, 700, 800, 900]);
        // Message 2, and the operation that ends with entry 15.
        let moments = columns.moments(&[2], &[15]);
        columns.keep_nearest(0.7, &moments);
        let kept: Vec<u64> = columns.sendings().map(|(_, time_ns)| time_ns).collect();
        assert_eq!(kept, [200, 300, 400, 700, 800, 900]);
        assert_eq!(columns.kept, [(200, 400), (700, 900)]);
        assert_eq!(columns.counts(), [6, 6]);
    }

    #[test]
    fn without_references_the_end_of_the_run_is_kept() {
        let mut columns = columns(&[100, 200, 300, 400]);
        let moments = columns.moments(&[], &[77]);
        columns.keep_nearest(0.5, &moments);
        assert_eq!(columns.kept, [(300, 400)]);
    }
}
