//! The sites that are waiting for a thread.

use std::collections::BTreeMap;

use crate::stalls::{Point, Site, StallId};

/// A sampled site is given up once threads have passed it this often without enough hits.
const MAX_MISSES: u32 = 3;

#[derive(Debug, Default)]
pub(crate) struct Arms {
    /// In the order of their ids.
    arms: Vec<Arm>,
    last_id: StallId,
    /// How often the running thread has reached each point in this turn.
    hits: BTreeMap<Point, u32>,
    /// Whether the running thread is the one that reads stdin.
    pub(crate) is_readers_turn: bool,
}

#[derive(Debug)]
pub(crate) struct Arm {
    pub(crate) id: StallId,
    pub(crate) site: Site,
    /// `None` if the caller has planned it.
    pub(crate) sample: Option<Sample>,
    misses: u32,
}

/// When a search armed a site.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sample {
    /// From this time on, no thread can have reached the site unnoticed. 0 if none ever has.
    pub(crate) since_ns: u64,
    /// The number of earlier stalls.
    pub(crate) stalls: u64,
}

impl Arm {
    fn stops(&self, is_reader: bool) -> bool {
        !(is_reader && self.site.is_of_worker)
    }
}

impl Arms {
    pub(crate) fn plan(&mut self, site: Site) -> StallId {
        self.add(site, None)
    }

    /// Arms a site of a search, unless its point is armed already.
    pub(crate) fn sample(&mut self, site: Site, sample: Sample) {
        if !self.has(&site.point) {
            self.add(site, Some(sample));
        }
    }

    fn add(&mut self, site: Site, sample: Option<Sample>) -> StallId {
        self.last_id.0 += 1;
        self.arms.push(Arm { id: self.last_id, site, sample, misses: 0 });
        self.last_id
    }

    pub(crate) fn cancel(&mut self, id: StallId) {
        self.arms.retain(|arm| arm.id != id);
    }

    pub(crate) fn forget_sampled(&mut self, is_match: impl Fn(&Point) -> bool) {
        self.arms.retain(|arm| arm.sample.is_none() || !is_match(&arm.site.point));
    }

    pub(crate) fn all(&self) -> &[Arm] {
        &self.arms
    }

    pub(crate) fn has(&self, point: &Point) -> bool {
        self.arms.iter().any(|arm| arm.site.point == *point)
    }

    /// Whether the running thread can stall at a point.
    pub(crate) fn awaits(&self, point: &Point) -> bool {
        self.arms.iter().any(|arm| arm.site.point == *point && arm.stops(self.is_readers_turn))
    }

    /// The armed addresses in generated code, oldest first.
    pub(crate) fn generated(&self) -> impl Iterator<Item = u64> {
        self.arms.iter().filter_map(|arm| match arm.site.point {
            Point::Generated(address) => Some(address),
            _ => None,
        })
    }

    pub(crate) fn begin_turn(&mut self, is_reader: bool) {
        let was_reader = std::mem::replace(&mut self.is_readers_turn, is_reader);
        if !self.hits.is_empty() {
            let hits = std::mem::take(&mut self.hits);
            self.arms.retain_mut(|arm| {
                let is_missed = arm.stops(was_reader) && hits.contains_key(&arm.site.point);
                arm.misses += u32::from(arm.sample.is_some() && is_missed);
                arm.misses < MAX_MISSES
            });
        }
    }

    /// Counts a hit of a point, and returns its number.
    pub(crate) fn count(&mut self, point: &Point) -> u32 {
        *self.hits.entry(point.clone()).and_modify(|hit| *hit += 1).or_insert(1)
    }

    /// Takes the arm that waits for this hit.
    pub(crate) fn take(&mut self, point: &Point, hit: u32) -> Option<Arm> {
        let index = self.arms.iter().position(|it| {
            it.site.hit == hit && it.site.point == *point && it.stops(self.is_readers_turn)
        })?;
        Some(self.arms.remove(index))
    }
}
