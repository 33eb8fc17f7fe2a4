//! The constraints that monotonic atomic view and read atomic put on the commit order.

use super::resolved::{INITIAL, Resolved};

/// Adds the demands of monotonic atomic view.
///
/// When a transaction reads a key several times, each read's writer must come before the next
/// read's writer. If it read from another transaction that also wrote the key, that one need only
/// precede the writer of the key's next read: the rest follows by transitivity. Keys are compared
/// from the smaller side, which makes this `O(n^1.5)`.
pub(super) fn monotonic_atomic_view(resolved: &Resolved, order: &mut Vec<(u32, u32)>) {
    let mut reads = Reads::default();
    for vertex in resolved.vertices() {
        reads.take(resolved.reads(vertex));
        let of_one_key =
            reads.by_key.windows(2).filter(|pair| pair[0].0 == pair[1].0 && pair[0].2 != pair[1].2);
        order.extend(of_one_key.map(|pair| (pair[0].2, pair[1].2)));
        for &(writer, first) in &reads.writers {
            reads.common_keys(resolved.writes(writer), |range| {
                let after = range.iter().find(|&&(_, position, _)| position > first);
                order.extend(after.filter(|read| read.2 != writer).map(|read| (writer, read.2)));
            });
        }
    }
}

/// Adds the demands of read atomic.
///
/// Among the reader's predecessors in its session, only the last that wrote a key need come before
/// the writer of the value read: the others precede that one.
pub(super) fn read_atomic(resolved: &Resolved, order: &mut Vec<(u32, u32)>) {
    let mut reads = Reads::default();
    let mut last_in_session = vec![(u32::MAX, INITIAL); resolved.key_count];
    for vertex in resolved.vertices() {
        let (session, _) = resolved.positions[vertex as usize];
        reads.take(resolved.reads(vertex));
        for &(writer, _) in &reads.writers {
            reads.common_keys(resolved.writes(writer), |range| {
                order.extend(
                    range.iter().filter(|read| read.2 != writer).map(|read| (writer, read.2)),
                );
            });
        }
        // If two reads of one key differ, each writer must come before the other.
        let differing =
            reads.by_key.windows(2).filter(|pair| pair[0].0 == pair[1].0 && pair[0].2 != pair[1].2);
        order.extend(differing.flat_map(|pair| [(pair[0].2, pair[1].2), (pair[1].2, pair[0].2)]));
        for &(key, writer) in resolved.reads(vertex) {
            let (owner, last) = last_in_session[key as usize];
            if owner == session && last != writer {
                order.push((last, writer));
            }
        }
        for &key in resolved.writes(vertex) {
            last_in_session[key as usize] = (session, vertex);
        }
    }
}

/// The reads of one transaction, arranged for the search.
#[derive(Default)]
struct Reads {
    /// Key, position, writer; sorted.
    by_key: Vec<(u32, u32, u32)>,
    /// Every writer with the position of the first read from it. The initial state, which comes
    /// first anyway, is left out.
    writers: Vec<(u32, u32)>,
    /// Each key's index in `by_key`.
    keys: Vec<(u32, u32)>,
}

impl Reads {
    fn take(&mut self, reads: &[(u32, u32)]) {
        self.by_key.clear();
        self.by_key
            .extend((0..).zip(reads).map(|(position, &(key, writer))| (key, position, writer)));
        self.by_key.sort_unstable();
        self.writers.clear();
        self.writers.extend(
            (0..)
                .zip(reads)
                .filter(|(_, read)| read.1 != INITIAL)
                .map(|(position, read)| (read.1, position)),
        );
        self.writers.sort_unstable();
        self.writers.dedup_by_key(|writer| writer.0);
        self.keys.clear();
        self.keys.extend((0..).zip(&self.by_key).map(|(position, read)| (read.0, position)));
        self.keys.dedup_by_key(|key| key.0);
    }

    /// Calls `visit` with the reads of each key in `written`, walking the shorter of the two lists.
    fn common_keys(&self, written: &[u32], mut visit: impl FnMut(&[(u32, u32, u32)])) {
        let range = |position: usize| {
            let end = self.keys.get(position + 1).map_or(self.by_key.len(), |next| next.1 as usize);
            &self.by_key[self.keys[position].1 as usize..end]
        };
        if written.len() <= self.keys.len() {
            for key in written {
                if let Ok(position) = self.keys.binary_search_by_key(key, |entry| entry.0) {
                    visit(range(position));
                }
            }
        } else {
            for (position, (key, _)) in self.keys.iter().enumerate() {
                if written.binary_search(key).is_ok() {
                    visit(range(position));
                }
            }
        }
    }
}
