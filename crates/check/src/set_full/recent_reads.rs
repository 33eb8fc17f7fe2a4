//! Finds the latest-invoked read among those that missed an element.

use std::rc::Rc;

use crate::Operation;

/// The reads that matter for absences, in completion order.
///
/// An element that several consecutive reads missed is updated only when it is seen again, and then
/// only the latest-invoked of those reads matters. A read that both began and ended before another
/// is never that read and is dropped, so the size is bounded by the number of overlapping reads.
#[derive(Debug, Default)]
pub(super) struct RecentReads {
    /// How many reads have ended.
    count: u64,
    /// Each read's number in completion order, and its invocation. The later it ended, the earlier
    /// it began.
    undominated: Vec<(u64, Rc<Operation>)>,
}

impl RecentReads {
    /// How many reads have ended.
    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// Records a completed read.
    pub(super) fn push(&mut self, beginning: Rc<Operation>) {
        while self.undominated.last().is_some_and(|(_, earlier)| earlier.index < beginning.index) {
            self.undominated.pop();
        }
        self.undominated.push((self.count, beginning));
        self.count += 1;
    }

    /// The latest-invoked read among those numbered `number` or higher in completion order.
    pub(super) fn last_begun_since(&self, number: u64) -> Option<&Rc<Operation>> {
        let index = self.undominated.partition_point(|(ended, _)| *ended < number);
        self.undominated.get(index).map(|(_, beginning)| beginning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_invoked_read_is_found_in_any_suffix() {
        let begun = [3_u64, 9, 5, 1, 7, 2];
        let mut reads = RecentReads::default();
        for index in begun {
            reads.push(Rc::new(Operation::invoke(0, "read", ()).at(index, 0)));
        }
        for start in 0..=begun.len() {
            let expected = begun[start..].iter().copied().max();
            assert_eq!(reads.last_begun_since(start as u64).map(|read| read.index), expected);
        }
    }
}
