//! Crashed operations: how many of each action there are, and how many a configuration has used.
//!
//! A crashed operation takes effect once at most, at any time after its beginning. Those with the
//! same action are interchangeable, so that only their number matters.

use rustc_hash::FxHashMap;

use super::automaton::Action;

/// Unused count vectors are dropped once all vectors take this much memory.
const FORGET_FROM_BYTES: usize = 4 << 20;

/// Which crashed operations a configuration has used: the number of a vector of counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Used(u32);

/// The crashed operations of a history, grouped by action, and the interned vectors that count how
/// many are used.
#[derive(Debug)]
pub(super) struct Crashes {
    groups: Vec<Group>,
    group_of: FxHashMap<u32, usize>,
    /// Usage counts by group. Trailing zeros are omitted, so equal counts give equal vectors. The
    /// first is empty.
    vectors: Vec<Box<[u32]>>,
    numbers: FxHashMap<Box<[u32]>, u32>,
    successors: FxHashMap<(u32, usize), u32>,
    forget_from_bytes: usize,
}

/// Crashed operations with the same action.
#[derive(Debug)]
struct Group {
    action: Action,
    /// Their numbers, in the order in which they began.
    operations: Vec<u32>,
}

impl Crashes {
    pub(super) fn new() -> Self {
        let none: Box<[u32]> = Box::default();
        Self {
            groups: Vec::new(),
            group_of: FxHashMap::default(),
            vectors: vec![none.clone()],
            numbers: [(none, 0)].into_iter().collect(),
            successors: FxHashMap::default(),
            forget_from_bytes: FORGET_FROM_BYTES,
        }
    }

    /// Adds the crashed operation with this action and number.
    pub(super) fn add(&mut self, action: Action, operation: u32) {
        let group = *self.group_of.entry(action.number).or_insert_with(|| {
            self.groups.push(Group { action, operations: Vec::new() });
            self.groups.len() - 1
        });
        self.groups[group].operations.push(operation);
    }

    /// Removes the last operation with this action. No current configuration may have used it.
    pub(super) fn remove_last(&mut self, action: Action) {
        self.groups[self.group_of[&action.number]].operations.pop();
    }

    /// Whether every crashed operation names the component of the state that it concerns.
    pub(super) fn all_name_components(&self) -> bool {
        self.groups.iter().all(|group| group.action.component.is_some())
    }

    /// The number of distinct crashed actions.
    pub(super) fn group_count(&self) -> usize {
        self.groups.len()
    }

    pub(super) fn action(&self, group: usize) -> Action {
        self.groups[group].action
    }

    /// Uses one more operation of a group. Returns its number and the new usage, or `None` if all
    /// are used.
    pub(super) fn use_one(&mut self, used: Used, group: usize) -> Option<(u32, Used)> {
        let counts = &self.vectors[used.0 as usize];
        let count = counts.get(group).copied().unwrap_or(0);
        let operation = *self.groups[group].operations.get(count as usize)?;
        if let Some(&after) = self.successors.get(&(used.0, group)) {
            return Some((operation, Used(after)));
        }
        let mut counts = counts.to_vec();
        counts.resize(counts.len().max(group + 1), 0);
        counts[group] += 1;
        let after = self.number(&counts);
        self.successors.insert((used.0, group), after);
        Some((operation, Used(after)))
    }

    /// How many crashed operations were used in all.
    pub(super) fn total(&self, used: Used) -> u32 {
        self.vectors[used.0 as usize].iter().sum()
    }

    /// Whether `a` has used no more operations of any group than `b`.
    pub(super) fn at_most(&self, a: Used, b: Used) -> bool {
        if a == b || a == Used::default() {
            return true;
        }
        let (a, b) = (&self.vectors[a.0 as usize], &self.vectors[b.0 as usize]);
        a.len() <= b.len() && a.iter().zip(b).all(|(a, b)| a <= b)
    }

    /// Drops all count vectors but these, if they take too much memory.
    pub(super) fn forget_all_but<'a>(&mut self, used: impl Iterator<Item = &'a mut Used>) {
        if self.bytes() < self.forget_from_bytes {
            return;
        }
        let old = std::mem::take(&mut self.vectors);
        self.numbers.clear();
        self.successors.clear();
        self.number(&[]);
        for used in used {
            *used = Used(self.number(&old[used.0 as usize]));
        }
        self.forget_from_bytes = FORGET_FROM_BYTES.max(2 * self.bytes());
    }

    /// Approximate memory used by the counts.
    pub(super) fn bytes(&self) -> usize {
        const OVERHEAD_BYTES: usize = 96;
        self.vectors.len() * (OVERHEAD_BYTES + 2 * size_of::<u32>() * self.groups.len())
            + self.successors.len() * 24
    }

    fn number(&mut self, counts: &[u32]) -> u32 {
        if let Some(&number) = self.numbers.get(counts) {
            return number;
        }
        let number = u32::try_from(self.vectors.len())
            .expect("the budget of steps is far below 2^32 configurations");
        self.vectors.push(counts.into());
        self.numbers.insert(counts.into(), number);
        number
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::linear::Effect;

    #[test]
    fn usage_is_compared_by_action() {
        let mut crashes = Crashes::new();
        for number in [7, 9] {
            crashes.add(Action { number, effect: Effect::Changes, component: None }, number * 10);
        }
        let none = Used::default();
        let ((operation, first), (_, second)) =
            (crashes.use_one(none, 0).unwrap(), crashes.use_one(none, 1).unwrap());
        assert_eq!(operation, 70);
        assert!(crashes.at_most(none, first));
        assert!(!crashes.at_most(first, second) && !crashes.at_most(second, first));
        let (_, mut both) = crashes.use_one(first, 1).unwrap();
        assert_eq!(both, crashes.use_one(second, 0).unwrap().1);
        assert!(crashes.at_most(second, both) && crashes.use_one(both, 1).is_none());
        for index in 0..u32::from(u16::MAX) {
            crashes.number(&[1, 2, 3, index]);
        }
        crashes.forget_all_but([&mut both].into_iter());
        assert_eq!((crashes.vectors.len(), &*crashes.vectors[both.0 as usize]), (2, &[1, 1][..]));
    }
}
