//! Copies and compares the contents of files.
//!
//! Databases reserve much more space than they write, so all of this skips holes, and the cost of a
//! sync is proportional to the data in the file, not to its length.

use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, lchown};
use std::path::Path;
use std::time::SystemTime;

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, fallocate};
use nix::unistd::{Whence, lseek};

use crate::linux::models::rng::Rng;

/// Files are compared in chunks of this size, which fit into the processor's cache.
const CHUNK_BYTES: u64 = 64 << 10;
/// The unit in which a changed chunk is written.
const BLOCK_BYTES: usize = 4096;
static ZEROS: [u8; CHUNK_BYTES as usize] = [0; CHUNK_BYTES as usize];

/// What an update changed in a copy.
#[derive(Debug)]
pub(super) struct Undo {
    length: u64,
    /// The overwritten blocks, each with its offset.
    blocks: Vec<(u64, Vec<u8>)>,
}

impl Undo {
    /// Restores the content that the copy had before the update.
    pub(super) fn apply(&self, copy: &Path) -> io::Result<()> {
        let copy = open_copy(copy)?;
        for (offset, bytes) in &self.blocks {
            copy.write_all_at(bytes, *offset)?;
        }
        copy.set_len(self.length)
    }
}

/// Makes `copy` equal to the file at `path`, by writing only the blocks that differ.
pub(super) fn update_copy(path: &Path, copy: &Path) -> io::Result<Undo> {
    let (source, target) = (File::open(path)?, open_copy(copy)?);
    let metadata = source.metadata()?;
    let mut undo = Undo { length: target.metadata()?.len(), blocks: Vec::new() };
    let longest = metadata.len().max(undo.length);
    let mut buffers = vec![0; 2 * CHUNK_BYTES.min(longest) as usize];
    let (new, old) = buffers.split_at_mut(CHUNK_BYTES.min(longest) as usize);
    let mut zero_chunks: Vec<Range<u64>> = Vec::new();
    let mut offset = 0;
    while let Some(data) = next_data(&source, &target, offset)? {
        offset = data.start - data.start % CHUNK_BYTES;
        while offset < data.end {
            let length = CHUNK_BYTES.min(longest - offset) as usize;
            let (new, old) = (&mut new[..length], &mut old[..length]);
            read_padded(&source, new, offset)?;
            read_padded(&target, old, offset)?;
            let blocks = new.chunks(BLOCK_BYTES).zip(old.chunks(BLOCK_BYTES));
            for ((new, old), at) in blocks.zip((offset..).step_by(BLOCK_BYTES)) {
                if new != old {
                    undo.blocks.extend((at < undo.length).then(|| (at, old.to_vec())));
                    target.write_all_at(new, at)?;
                }
            }
            if *new == ZEROS {
                match zero_chunks.last_mut() {
                    Some(last) if last.end == offset => last.end += CHUNK_BYTES,
                    _ => zero_chunks.push(offset..offset + CHUNK_BYTES),
                }
            }
            offset += CHUNK_BYTES;
        }
    }
    target.set_len(metadata.len())?;
    // The holes only make later syncs faster.
    let _result = punch_holes(path, &metadata, &target, &zero_chunks);
    Ok(undo)
}

/// Opens a copy for an update. It is created if it is missing.
fn open_copy(copy: &Path) -> io::Result<File> {
    File::options().read(true).write(true).create(true).truncate(false).open(copy)
}

/// The next range at or after `offset` in which one of two files has data.
fn next_data(one: &File, other: &File, offset: u64) -> io::Result<Option<Range<u64>>> {
    let ranges = [data_from(one, offset)?, data_from(other, offset)?];
    Ok(ranges.into_iter().flatten().min_by_key(|range| range.start))
}

fn data_from(file: &File, offset: u64) -> io::Result<Option<Range<u64>>> {
    match lseek(file, offset as i64, Whence::SeekData) {
        Ok(start) => Ok(Some(start as u64..lseek(file, start, Whence::SeekHole)? as u64)),
        // The rest of the file is a hole, or empty.
        Err(Errno::ENXIO) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Fills the buffer from `offset` on, with zeros beyond the end of the file.
fn read_padded(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    let mut filled = 0;
    while filled < buffer.len() {
        match file.read_at(&mut buffer[filled..], offset + filled as u64)? {
            0 => break,
            count => filled += count,
        }
    }
    buffer[filled..].fill(0);
    Ok(())
}

/// Turns ranges of zeros into holes, in a program's file and in its copy. PostgreSQL, for one,
/// reserves its log by writing zeros. The file's content and modification time stay the same.
fn punch_holes(
    path: &Path,
    before: &Metadata,
    copy: &File,
    zeros: &[Range<u64>],
) -> io::Result<()> {
    if zeros.is_empty() {
        return Ok(());
    }
    let file = File::options().write(true).open(path)?;
    let flags = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    for range in zeros {
        for file in [&file, copy] {
            fallocate(file, flags, range.start as i64, (range.end - range.start) as i64)?;
        }
    }
    file.set_modified(before.modified()?)
}

/// Copies a file's content without its holes.
pub(super) fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let (mut source, mut copy) = (File::open(from)?, File::create(to)?);
    let mut offset = 0;
    while let Some(data) = data_from(&source, offset)? {
        source.seek(SeekFrom::Start(data.start))?;
        copy.seek(SeekFrom::Start(data.start))?;
        io::copy(&mut (&source).take(data.end - data.start), &mut copy)?;
        offset = data.end;
    }
    copy.set_len(source.metadata()?.len())
}

/// The owner and permissions of a file. Some servers refuse files that others own or may read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Access {
    user: u32,
    group: u32,
    mode: u32,
    modified: Option<SystemTime>,
}

impl Access {
    pub(super) fn of(metadata: &Metadata) -> Access {
        let modified = metadata.modified().ok();
        Access { user: metadata.uid(), group: metadata.gid(), mode: metadata.mode(), modified }
    }

    pub(super) fn apply(self, path: &Path) -> io::Result<()> {
        self.modified.map_or(Ok(()), |time| File::open(path)?.set_modified(time))?;
        // Only root may change the owner, and only the programs of root can have another one.
        let _result = lchown(path, Some(self.user), Some(self.group));
        fs::set_permissions(path, Permissions::from_mode(self.mode))
    }
}

/// Copies a part of the difference between two files, up to a random byte.
pub(super) fn write_part(from: &Path, to: &Path, rng: &mut Rng) -> io::Result<()> {
    let (source, target) = (File::open(from)?, File::options().read(true).write(true).open(to)?);
    let lengths = [source.metadata()?.len(), target.metadata()?.len()];
    let Some((first, last)) = difference(&source, &target, lengths)? else { return Ok(()) };
    let end = first + rng.below((last - first + 2) as usize) as u64;
    let mut bytes = vec![0; 64 << 10];
    let mut at = first;
    while at < end.min(lengths[0]) {
        let count = bytes.len().min((end.min(lengths[0]) - at) as usize);
        source.read_exact_at(&mut bytes[..count], at)?;
        target.write_all_at(&bytes[..count], at)?;
        at += count as u64;
    }
    if end > last { target.set_len(lengths[0]) } else { Ok(()) }
}

/// The first and the last byte in which two files of these lengths differ.
fn difference(one: &File, other: &File, lengths: [u64; 2]) -> io::Result<Option<(u64, u64)>> {
    let common = lengths[0].min(lengths[1]);
    let mut buffers = [vec![0; 64 << 10], vec![0; 64 << 10]];
    let (mut first, mut last) = (None, None);
    let mut at = 0;
    while at < common {
        let count = buffers[0].len().min((common - at) as usize);
        for (file, buffer) in [one, other].into_iter().zip(&mut buffers) {
            file.read_exact_at(&mut buffer[..count], at)?;
        }
        let [one, other] = &buffers;
        if one[..count] != other[..count] {
            let differs = |index: &usize| one[*index] != other[*index];
            first = first.or((0..count).find(differs).map(|index| at + index as u64));
            last = (0..count).rfind(differs).map(|index| at + index as u64);
        }
        at += count as u64;
    }
    if lengths[0] != lengths[1] {
        first = first.or(Some(common));
        last = Some(lengths[0].max(lengths[1]) - 1);
    }
    Ok(first.zip(last))
}
