//! The part of a sweep that one process runs.

use std::iter;
use std::ops::Range;

use serde::{Deserialize, Serialize};

/// Shards take the seeds in turn, so each begins with the likeliest faults, and needs no end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Shard {
    /// Which one, from 1.
    pub number: u64,
    pub count: u64,
}

/// The whole sweep.
impl Default for Shard {
    fn default() -> Self {
        Self { number: 1, count: 1 }
    }
}

impl Shard {
    pub fn new(number: u64, count: u64) -> Result<Self, String> {
        if (1..=count).contains(&number) {
            Ok(Self { number, count })
        } else {
            Err(format!("there is no shard {number} of {count}: they are numbered from 1"))
        }
    }

    /// Its seeds in these ranges.
    pub fn seeds_in(self, ranges: &[Range<u64>]) -> impl Iterator<Item = u64> {
        ranges.iter().flat_map(move |range| {
            let round = self.count_below(range.start).checked_mul(self.count);
            let first = round.and_then(|round| round.checked_add(self.number - 1));
            iter::successors(first, move |seed| seed.checked_add(self.count))
                .take_while(|seed| *seed < range.end)
        })
    }

    /// The number of its seeds in these ranges.
    pub fn count_in(self, ranges: &[Range<u64>]) -> u64 {
        ranges.iter().map(|it| self.count_below(it.end) - self.count_below(it.start)).sum()
    }

    fn count_below(self, end: u64) -> u64 {
        end / self.count + u64::from(end % self.count >= self.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_are_equal_and_cover_all_seeds() {
        for (range, count) in [(0..1000, 7), (5..12, 7), (u64::MAX - 3..u64::MAX, 7), (3..9, 1)] {
            let (ranges, mut all) = ([range.clone()], Vec::new());
            let least = (range.end - range.start) / count;
            for shard in (1..=count).map(|number| Shard { number, count }) {
                let seeds = Vec::from_iter(shard.seeds_in(&ranges));
                assert!(
                    seeds.iter().all(|seed| seed % shard.count + 1 == shard.number),
                    "{shard:?}"
                );
                assert_eq!(shard.count_in(&ranges), seeds.len() as u64);
                assert!((least..=least + 1).contains(&shard.count_in(&ranges)), "{shard:?}");
                all.extend(seeds);
            }
            all.sort_unstable();
            assert_eq!(all, Vec::from_iter(range));
        }
    }

    #[test]
    fn a_shard_skips_gaps_and_needs_no_end() {
        let (shard, ranges) = (Shard { number: 2, count: 3 }, [0..4, 5..u64::MAX]);
        assert_eq!(Vec::from_iter(shard.seeds_in(&ranges).take(3)), [1, 7, 10]);
        assert_eq!(shard.count_in(&ranges), u64::MAX / 3 - 1);
    }
}
