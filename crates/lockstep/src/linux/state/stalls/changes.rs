//! Counts the calls of the [searches](Search) that skip some.

use std::collections::{BTreeMap, BTreeSet};

use crate::stalls::{CENSUS_CALLS, Point, Search};

/// How many equal calls a census lists.
const CENSUS_REPEATS: u32 = 3;

#[derive(Debug, Default)]
pub(crate) struct Changes {
    previous: Option<Point>,
    /// The calls that have counted, each after its predecessor.
    pairs: BTreeSet<(Option<Point>, Point)>,
    latest: BTreeMap<Point, Visit>,
    /// How often the calls of each [`family`] have counted.
    counts: BTreeMap<String, u32>,
    /// The calls of a census that the caller has not taken, each with the number of earlier ones.
    pub(crate) census: Vec<(String, u32)>,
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
    /// Records a call. If the search waits for it, returns since when no thread has
    /// reached its site. Only the first thread of an instant counts, since a replay catches that.
    pub(crate) fn observe(
        &mut self,
        point: &Point,
        hit: u32,
        now_ns: u64,
        search: Search,
    ) -> Option<u64> {
        let family = match (search, point) {
            (Search::Changes { .. }, _) => point.changes_file().then(String::new),
            (Search::Call { skip, .. }, Point::Call(name)) => {
                Some(family(name)).filter(|family| Search::call(family, skip) == search)
            }
            (Search::Census, Point::Call(name)) if self.counts.len() < CENSUS_CALLS => {
                (point.changes_file() || name.ends_with("(socket)")).then(|| family(name))
            }
            _ => None,
        }?;
        let previous = self.previous.replace(point.clone());
        let first = || Visit { at_ns: now_ns, ..Visit::default() };
        let visit = self.latest.entry(point.clone()).or_insert_with(first);
        if visit.at_ns < now_ns {
            *visit = Visit { since_ns: visit.at_ns + 1, ..first() };
        }
        let is_first = hit > visit.highest_hit && (visit.since_ns < now_ns || visit.since_ns == 0);
        visit.highest_hit = visit.highest_hit.max(hit);
        let count = is_first.then(|| self.counts.entry(family.clone()).or_default())?;
        let earlier = std::mem::replace(count, count.saturating_add(1));
        let is_chosen = match search {
            Search::Changes { skip } => {
                self.pairs.insert((previous, point.clone()))
                    && self.pairs.len() == skip as usize + 1
            }
            Search::Call { skip, .. } => earlier == skip,
            _ => {
                self.census.extend((earlier < CENSUS_REPEATS).then_some((family, earlier)));
                false
            }
        };
        is_chosen.then_some(visit.since_ns)
    }
}

/// A call without the hexadecimal numbers in the name of its file, which differ between runs.
fn family(call: &str) -> String {
    let is_separator = |it: char| "()._-".contains(it);
    let parts = call.split_inclusive(is_separator).flat_map(|part| {
        let (word, separator) = part.split_at(part.trim_end_matches(is_separator).len());
        let is_number =
            word.contains('*') && word.chars().all(|it| it == '*' || it.is_ascii_hexdigit());
        [if is_number { "*" } else { word }, separator]
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_call_counts_again_after_a_rare_one() {
        let (write, truncate) = (Point::call("write", "log"), Point::call("ftruncate", "log"));
        let calls = [&write, &write, &write, &write, &truncate, &write, &write];
        let chosen = |skip| {
            let (mut changes, search) = (Changes::default(), Search::Changes { skip });
            (0..7).find_map(|at| Some((at, changes.observe(calls[at], 1, 10 * at as u64, search)?)))
        };
        let expected = [Some((0, 0)), Some((1, 1)), Some((4, 0)), Some((5, 31)), None];
        assert_eq!([0, 1, 2, 3, 4].map(chosen), expected);
    }

    #[test]
    fn each_call_of_a_census_can_be_awaited() {
        let [old, new] = ["log.19", "log.1a"].map(|file| Point::call("write", file));
        let rename = Point::call("rename", "");
        let calls = [&old, &rename, &new, &new, &new, &rename];
        let run = |changes: &mut Changes, search| {
            (0..6).find(|&at| changes.observe(calls[at], 1, 10 * at as u64, search).is_some())
        };
        let mut changes = Changes::default();
        assert_eq!(run(&mut changes, Search::Census), None);
        let searches = changes.census.iter().map(|it| Search::call(&it.0, it.1));
        let stalls = searches.filter_map(|search| run(&mut Changes::default(), search));
        assert_eq!(Vec::from_iter(stalls), [0, 1, 2, 3, 5]);
    }

    #[test]
    fn a_second_thread_of_one_instant_does_not_count() {
        let (mut changes, write) = (Changes::default(), Point::call("write", "log"));
        let chosen =
            [1, 1, 2].map(|hit| changes.observe(&write, hit, 5, Search::Changes { skip: 1 }));
        assert_eq!(chosen, [None, None, Some(0)]);
    }
}
