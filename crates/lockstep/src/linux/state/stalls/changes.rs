//! Counts the calls of a [search for changes](crate::internal::stalls::Search::Changes).

use std::collections::{BTreeMap, BTreeSet};

use crate::internal::stalls::Point;

#[derive(Debug, Default)]
pub(crate) struct Changes {
    previous: Option<Point>,
    /// The calls that have counted, each after its predecessor.
    pairs: BTreeSet<(Option<Point>, Point)>,
    latest: BTreeMap<Point, Visit>,
}

/// An instant at which threads have reached a point.
#[derive(Debug, Default)]
struct Visit {
    at_ns: u64,
    highest_hit: u32,
    /// Just after the visit before it, or 0.
    since_ns: u64,
}

impl Changes {
    /// Records a call. If it counts and follows `skip` others, returns since when no thread has
    /// reached its site. Only the first thread of an instant counts, since a replay catches that.
    pub(crate) fn observe(
        &mut self,
        point: &Point,
        hit: u32,
        now_ns: u64,
        skip: u32,
    ) -> Option<u64> {
        let previous = self.previous.replace(point.clone());
        let first = || Visit { at_ns: now_ns, ..Visit::default() };
        let visit = self.latest.entry(point.clone()).or_insert_with(first);
        if visit.at_ns < now_ns {
            *visit = Visit { since_ns: visit.at_ns + 1, ..first() };
        }
        let is_first = hit > visit.highest_hit && (visit.since_ns < now_ns || visit.since_ns == 0);
        visit.highest_hit = visit.highest_hit.max(hit);
        let counts = is_first && self.pairs.insert((previous, point.clone()));
        (counts && self.pairs.len() == skip as usize + 1).then_some(visit.since_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_call_counts_again_after_a_rare_one() {
        let (write, truncate) = (Point::call("write", "log"), Point::call("ftruncate", "log"));
        let calls = [&write, &write, &write, &write, &truncate, &write, &write];
        let chosen = |skip| {
            let mut changes = Changes::default();
            (0..7).find_map(|at| Some((at, changes.observe(calls[at], 1, 10 * at as u64, skip)?)))
        };
        let expected = [Some((0, 0)), Some((1, 1)), Some((4, 0)), Some((5, 31)), None];
        assert_eq!([0, 1, 2, 3, 4].map(chosen), expected);
    }

    #[test]
    fn a_second_thread_of_one_instant_does_not_count() {
        let (mut changes, write) = (Changes::default(), Point::call("write", "log"));
        let chosen = [1, 1, 2].map(|hit| changes.observe(&write, hit, 5, 1));
        assert_eq!(chosen, [None, None, Some(0)]);
    }
}
