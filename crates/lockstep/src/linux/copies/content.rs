//! The data of files and of shared memory. Most of it is the same in many templates, so equal
//! parts are kept once.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

use crate::linux::kernel::Result;
use crate::linux::kernel::memory::Memory;
use crate::linux::models::handle::data_in;

const CHUNK_BYTES: usize = 64 << 10;
static ZEROS: [u8; CHUNK_BYTES] = [0; CHUNK_BYTES];

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Content {
    length: u64,
    /// The chunks that are not all zeros, by their offsets.
    chunks: Vec<(u64, Rc<[u8]>)>,
}

/// The chunks of all contents.
#[derive(Default)]
pub(super) struct Chunks {
    all: BTreeSet<Rc<[u8]>>,
    pub(super) bytes: usize,
}

impl Chunks {
    pub(super) fn of_file(&mut self, file: &File) -> io::Result<Content> {
        let length = file.metadata()?.len();
        let extents = data_in(&[file], &(0..length))?;
        let ends = extents.iter().flat_map(|extent| [extent.start, extent.end - 1]);
        let offsets = BTreeSet::from_iter(ends.map(|at| at - at % CHUNK_BYTES as u64));
        self.collect(length, offsets, |offset, into| file.read_exact_at(into, offset))
    }

    pub(super) fn of_memory(&mut self, memory: Memory, range: &Range<u64>) -> Result<Content> {
        let length = range.end - range.start;
        let offsets = (0..length).step_by(CHUNK_BYTES);
        self.collect(length, offsets, |offset, into| memory.read(range.start + offset, into))
    }

    /// Frees the chunks that no content has any more.
    pub(super) fn free_unused(&mut self) {
        self.all.retain(|chunk| Rc::strong_count(chunk) > 1);
        self.bytes = self.all.iter().map(|chunk| chunk.len()).sum();
    }

    fn collect<E>(
        &mut self,
        length: u64,
        offsets: impl IntoIterator<Item = u64>,
        read: impl Fn(u64, &mut [u8]) -> std::result::Result<(), E>,
    ) -> std::result::Result<Content, E> {
        let (mut chunks, mut buffer) = (Vec::new(), vec![0; CHUNK_BYTES.min(length as usize)]);
        for offset in offsets {
            let bytes = &mut buffer[..CHUNK_BYTES.min((length - offset) as usize)];
            read(offset, bytes)?;
            if !ZEROS.starts_with(bytes) {
                chunks.push((offset, self.share(bytes)));
            }
        }
        Ok(Content { length, chunks })
    }

    fn share(&mut self, bytes: &[u8]) -> Rc<[u8]> {
        self.all.get(bytes).cloned().unwrap_or_else(|| {
            let chunk = Rc::from(bytes);
            self.all.insert(Rc::clone(&chunk));
            self.bytes += bytes.len();
            chunk
        })
    }
}

impl Content {
    /// The file must be empty.
    pub(super) fn write_to_file(&self, file: &File) -> io::Result<()> {
        self.chunks.iter().try_for_each(|(offset, chunk)| file.write_all_at(chunk, *offset))?;
        file.set_len(self.length)
    }

    /// The memory must be all zeros.
    pub(super) fn write_to_memory(&self, memory: Memory, start: u64) -> Result<()> {
        self.chunks.iter().try_for_each(|(offset, chunk)| memory.write(start + offset, chunk))
    }
}
