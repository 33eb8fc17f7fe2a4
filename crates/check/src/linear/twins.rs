//! Open operations with the same action, in the order of their ends.

use rustc_hash::FxHashMap;

use super::delayed_events::EventNumber;
use super::slots::Slots;

/// Marks the absence of a slot.
const NONE: u32 = u32::MAX;

/// For each action, a linked list of its operations' slots. Inserting an operation that ends first
/// or last takes constant time.
#[derive(Debug, Default)]
pub(super) struct Twins {
    /// By action.
    lists: FxHashMap<u32, List>,
    /// By slot.
    links: Vec<Link>,
}

#[derive(Clone, Copy, Debug)]
struct List {
    first: u32,
    last: u32,
}

#[derive(Clone, Copy, Debug)]
struct Link {
    end: EventNumber,
    before: u32,
    after: u32,
}

impl Twins {
    /// The actions, each with the slots of its operations.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, impl Iterator<Item = u32>)> {
        self.lists.iter().map(|(&action, list)| (action, self.walk(list.first, |link| link.after)))
    }

    /// For each action, the operation that ends first among those not in `slots`.
    pub(super) fn first_outside<'a>(&'a self, slots: &'a Slots) -> impl Iterator<Item = u32> + 'a {
        let is_outside = |slot: &u32| !slots.contains(*slot);
        self.lists
            .values()
            .filter_map(move |list| self.walk(list.first, |link| link.after).find(is_outside))
    }

    /// Whether every operation with this action is in the set.
    pub(super) fn are_all_in(&self, action: u32, slots: &Slots) -> bool {
        let last = self.lists.get(&action).map_or(NONE, |list| list.last);
        self.walk(last, |link| link.before).all(|slot| slots.contains(slot))
    }

    /// Adds an operation.
    pub(super) fn insert(&mut self, action: u32, slot: u32, end: EventNumber) {
        let index = slot as usize;
        if self.links.len() <= index {
            self.links.resize(index + 1, Link { end: 0, before: NONE, after: NONE });
        }
        let list = self.lists.entry(action).or_insert(List { first: NONE, last: NONE });
        let is_first = list.first != NONE && end < self.links[list.first as usize].end;
        let mut before = if is_first { NONE } else { list.last };
        while before != NONE && end < self.links[before as usize].end {
            before = self.links[before as usize].before;
        }
        let after = if before == NONE {
            std::mem::replace(&mut list.first, slot)
        } else {
            std::mem::replace(&mut self.links[before as usize].after, slot)
        };
        if after == NONE {
            list.last = slot;
        } else {
            self.links[after as usize].before = slot;
        }
        self.links[index] = Link { end, before, after };
    }

    /// Removes an operation.
    pub(super) fn remove(&mut self, action: u32, slot: u32) {
        let Link { before, after, .. } = self.links[slot as usize];
        if before == NONE && after == NONE {
            self.lists.remove(&action);
            return;
        }
        let list =
            self.lists.get_mut(&action).expect("the operation was inserted with this action");
        match before {
            NONE => list.first = after,
            _ => self.links[before as usize].after = after,
        }
        match after {
            NONE => list.last = before,
            _ => self.links[after as usize].before = before,
        }
    }

    fn walk(&self, from: u32, next: impl Fn(&Link) -> u32) -> impl Iterator<Item = u32> {
        let slot = |slot: u32| (slot != NONE).then_some(slot);
        std::iter::successors(slot(from), move |&current| slot(next(&self.links[current as usize])))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn twins_are_in_the_order_of_their_ends() {
        let mut twins = Twins::default();
        for (slot, end) in [(0, 30), (1, 40), (5, 20), (2, 35)] {
            twins.insert(7, slot, end);
        }
        twins.insert(8, 3, 10);
        let slots = |twins: &Twins| -> Vec<u32> {
            twins.iter().filter(|(action, _)| *action == 7).flat_map(|(_, slots)| slots).collect()
        };
        assert_eq!(slots(&twins), [5, 0, 2, 1]);
        let mut some = Slots::default();
        some.insert(5);
        let mut first: Vec<u32> = twins.first_outside(&some).collect();
        first.sort_unstable();
        assert_eq!(first, [0, 3]);
        assert!(!twins.are_all_in(7, &some) && twins.are_all_in(9, &some));
        for slot in [5, 1, 2] {
            twins.remove(7, slot);
        }
        assert_eq!(slots(&twins), [0]);
        twins.remove(7, 0);
        assert_eq!((slots(&twins), twins.lists.len()), (vec![], 1));
    }
}
