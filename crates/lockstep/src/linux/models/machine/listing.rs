//! The order of directory entries, which the seed determines.
//!
//! As on ext4, entries are sorted by a hash of their names, and a position in a directory is such a
//! hash. So a listing continues correctly although entries are added or removed meanwhile.

use crate::linux::models::rng::{Rng, Stream};

/// The position after all entries. Every file system accepts it as an offset.
pub(crate) const END: u64 = i32::MAX as u64;
/// The size of `struct linux_dirent64` without its name.
const HEADER_BYTES: usize = 19;

#[derive(Debug, Clone)]
pub(crate) struct Order {
    key: u64,
}

#[derive(Debug, Clone)]
pub(crate) struct DirectoryEntry {
    pub(crate) name: Vec<u8>,
    pub(crate) inode: u64,
    /// A constant such as `DT_REG`.
    pub(crate) kind: u8,
}

impl Order {
    pub(super) fn new(seed: u64) -> Order {
        Order { key: Rng::new(seed, Stream::Listings).next() }
    }

    /// Encodes the entries from a position on, as `getdents64` does, and returns the next position.
    /// `None` if the first entry needs more than `capacity` bytes.
    pub(crate) fn encode(
        &self,
        entries: Vec<DirectoryEntry>,
        from: u64,
        capacity: usize,
    ) -> Option<(Vec<u8>, u64)> {
        let positioned = entries.into_iter().map(|entry| (self.position(&entry.name), entry));
        let mut entries: Vec<_> = positioned.filter(|&(position, _)| position >= from).collect();
        entries.sort_by(|one, other| (one.0, &one.1.name).cmp(&(other.0, &other.1.name)));
        entries.dedup_by(|one, other| one.1.name == other.1.name);
        // Entries with equal hashes can't be told apart by a position, so they stay together.
        let mut groups = entries.chunk_by(|one, other| one.0 == other.0).peekable();
        let mut bytes = Vec::new();
        while let Some(group) = groups.next() {
            let next = groups.peek().map_or(END, |next| next[0].0);
            let records: Vec<_> = group.iter().flat_map(|(_, entry)| record(entry, next)).collect();
            if bytes.len() + records.len() > capacity {
                return (!bytes.is_empty()).then_some((bytes, group[0].0));
            }
            bytes.extend(records);
        }
        Some((bytes, END))
    }

    fn position(&self, name: &[u8]) -> u64 {
        match name {
            b"." => 0,
            b".." => 1,
            _ => {
                let mix = |hash: u64, &byte: &u8| {
                    let product = (hash ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                    product ^ product >> 32
                };
                2 + name.iter().fold(self.key, mix) % (END - 2)
            }
        }
    }
}

fn record(entry: &DirectoryEntry, next: u64) -> Vec<u8> {
    let length = (HEADER_BYTES + entry.name.len() + 1).next_multiple_of(8);
    let (inode, next, size) =
        (entry.inode.to_ne_bytes(), next.to_ne_bytes(), (length as u16).to_ne_bytes());
    let mut bytes = [&inode[..], &next, &size, &[entry.kind], &entry.name].concat();
    bytes.resize(length, 0);
    bytes
}
