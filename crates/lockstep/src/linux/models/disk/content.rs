//! The dirty sectors of one file, and its durable length.
//!
//! Each sync and each truncation of the file begins a new epoch, which has that event's sequence
//! number. The first write to a sector in an epoch saves the sector's previous content. So the
//! oldest saved version is the durable one, and a sync that finishes discards the versions of the
//! epochs before it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use super::shadow::Shadow;
use crate::linux::kernel::copying::copy_rules;
use crate::linux::models::handle::{chunks_of, data_in, link_to, read_padded, with_write_access};
use crate::linux::models::rng::Rng;

/// No file is longer than the largest `off_t`.
pub(crate) const WHOLE_FILE: Range<u64> = 0..i64::MAX as u64;
/// The unit that a disk writes atomically.
const SECTOR_BYTES: u64 = 512;
/// The unit that Linux marks as dirty, and so writes again after a failed sync.
const PAGE_BYTES: u64 = 4096;
const ZEROS: [u8; SECTOR_BYTES as usize] = [0; SECTOR_BYTES as usize];
/// The most sectors that are saved: 128 MiB. A file that reaches this must be written back.
pub(super) const MAX_SECTORS: usize = 1 << 18;
/// How many in 16 dirty sectors of a file a torn power failure loses. One of these is chosen for
/// each file, so that a single missing sector is as likely as a single surviving one.
const LOSSES_IN_16: [usize; 6] = [0, 1, 8, 8, 15, 16];

/// What a call may do to the content of a file.
#[derive(Debug, Clone)]
pub(crate) enum Edit {
    /// It writes within this range.
    Write(Range<u64>),
    /// It zeros or cuts off this range, and may set the length.
    Resize(Range<u64>),
    /// It lets the program write through memory from now on.
    Map,
}

/// A length of the file. Only a truncation makes a file shorter, so a later length compares as
/// greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Length {
    /// The epoch of the last truncation.
    truncated_in: u64,
    bytes: u64,
}

/// The previous contents of the dirty sectors, by sector and epoch. `None` is all zeros.
type Versions = BTreeMap<(u64, u64), Option<Box<[u8]>>>;

#[derive(Debug)]
pub(super) struct Content {
    file: File,
    epoch: u64,
    versions: Versions,
    /// The dirty sectors that no sync writes any more, each with the sync that failed.
    failed: BTreeMap<u64, u64>,
    durable: Length,
    /// The length that the program has last set explicitly. Any sync of the file makes it durable.
    resized: Length,
    /// The truncations that are not durable, oldest first: the length before, and the one after.
    truncations: Vec<(u64, Length)>,
    /// The last edit and the length before it, until its outcome has been examined.
    edit: Option<(Edit, u64)>,
    /// `None` unless the file may have a writable mapping.
    shadow: Option<Shadow>,
}

copy_rules!(Content {
    file: nested,
    epoch: same,
    versions: custom(|versions, saver| {
        saver.bytes += versions.len() * ZEROS.len();
        rules::same(versions, saver)
    }),
    failed: same,
    durable: same,
    resized: same,
    truncations: same,
    edit: same,
    shadow: nested,
});

impl Content {
    /// The content of a file that is durable as it is.
    pub(super) fn new(file: File, epoch: u64) -> io::Result<Content> {
        let length = Length { truncated_in: epoch - 1, bytes: file.metadata()?.len() };
        Ok(Content {
            file,
            epoch,
            versions: BTreeMap::new(),
            failed: BTreeMap::new(),
            durable: length,
            resized: length,
            truncations: Vec::new(),
            edit: None,
            shadow: None,
        })
    }

    /// The file's current real path.
    pub(super) fn path(&self) -> io::Result<PathBuf> {
        fs::read_link(link_to(&self.file))
    }

    pub(super) fn is_mapped(&self) -> bool {
        self.shadow.is_some()
    }

    /// Records that its last mapping is gone.
    pub(super) fn unmap(&mut self) -> io::Result<()> {
        self.find_stores(&WHOLE_FILE).map(|()| self.shadow = None)
    }

    pub(super) fn saved_sectors(&self) -> usize {
        self.versions.len()
    }

    /// Makes everything durable that is known to be dirty.
    pub(super) fn make_durable(&mut self) -> io::Result<()> {
        (self.versions, self.failed, self.truncations) = Default::default();
        self.durable = Length { bytes: self.length()?, ..self.resized };
        Ok(())
    }

    pub(super) fn is_removed(&self) -> io::Result<bool> {
        Ok(self.file.metadata()?.nlink() == 0)
    }

    /// Whether a power failure can't change the file before its next edit.
    pub(super) fn is_clean(&self) -> io::Result<bool> {
        let is_saved = !self.versions.is_empty() || !self.truncations.is_empty();
        Ok(!is_saved && !self.is_mapped() && self.length()? == self.durable.bytes)
    }

    /// Saves the sectors that an edit may overwrite.
    pub(super) fn before_edit(
        &mut self,
        edit: Edit,
        sequence: u64,
        scratch: &Path,
    ) -> io::Result<()> {
        let length = self.length()?;
        let (Edit::Write(range) | Edit::Resize(range)) = &edit else {
            if self.shadow.is_none() {
                self.shadow = Some(Shadow::new(&self.file, scratch)?);
            }
            return Ok(());
        };
        let range = aligned(range);
        let existing = range.start..range.end.min(length.next_multiple_of(SECTOR_BYTES));
        self.find_stores(&existing)?;
        let pages = range.start / PAGE_BYTES * PAGE_BYTES..range.end.next_multiple_of(PAGE_BYTES);
        let rewritten = self.failed.range(sectors(&pages)).map(|(&sector, _)| sector);
        for sector in rewritten.collect::<Vec<_>>() {
            self.failed.remove(&sector);
        }
        let is_write = matches!(edit, Edit::Write(_));
        let chunks = if is_write {
            chunks_of(existing).collect()
        } else {
            self.epoch = sequence;
            data_in(&[&self.file], &existing)?
        };
        for chunk in chunks.iter().map(aligned) {
            let bytes = read_padded(&self.file, &chunk)?;
            for (sector, old) in sectors(&chunk).zip(bytes.chunks(ZEROS.len())) {
                // Whether zeros are a hole depends on the real file system.
                if is_write || old != ZEROS {
                    save(&mut self.versions, (sector, self.epoch), old);
                }
            }
        }
        self.edit = Some((edit, length));
        Ok(())
    }

    /// Records how the last edit has changed the length. It may have failed, or written less.
    pub(super) fn after_edit(&mut self) -> io::Result<()> {
        let Some((edit, before)) = self.edit.take() else { return Ok(()) };
        let after = self.length()?;
        match edit {
            Edit::Write(range) if after > before => {
                for sector in sectors(&(range.start.max(before)..after)) {
                    save(&mut self.versions, (sector, self.epoch), &ZEROS);
                }
            }
            Edit::Resize(_) if after > before => self.resized.bytes = after,
            Edit::Resize(_) if after < before => {
                self.resized = Length { truncated_in: self.epoch, bytes: after };
                self.truncations.push((before, self.resized));
                self.epoch += 1;
                self.shadow.as_ref().map_or(Ok(()), |shadow| shadow.truncate(after))?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the length that the sync makes durable: enough to read its range.
    pub(super) fn begin_sync(&mut self, range: &Range<u64>, sequence: u64) -> io::Result<Length> {
        self.find_stores(&aligned(range))?;
        self.epoch = sequence;
        let bytes = self.resized.bytes.max(range.end).min(self.length()?);
        Ok(Length { bytes, ..self.resized })
    }

    /// Syncs may finish in any order.
    pub(super) fn finish_sync(&mut self, range: &Range<u64>, sequence: u64, length: Length) {
        let is_covered = |(_, after): &&(u64, Length)| after.truncated_in < sequence;
        self.commit_truncations(self.truncations.iter().take_while(is_covered).count());
        self.discard_versions(range, sequence);
        self.durable = self.durable.max(length);
    }

    /// A store that repeats the failed data can't be seen, so a mapped file stays dirty.
    pub(super) fn fail_sync(&mut self, range: &Range<u64>, sequence: u64) {
        if !self.is_mapped() {
            for (&(sector, _), _) in self.versions.range(versions_in(range)) {
                self.failed.entry(sector).or_insert(sequence);
            }
        }
    }

    /// Changes the file to its durable content. With `rng`, any of the newer sectors survive too.
    /// Returns whether the content has changed.
    pub(super) fn lose_power(mut self, rng: Option<&mut Rng>) -> io::Result<bool> {
        self.find_stores(&WHOLE_FILE)?;
        if self.versions.len() >= MAX_SECTORS {
            return Err(io::Error::other("a mapped file has more than 128 MiB of unsynced data"));
        }
        if let Some(rng) = rng {
            self.write_back_at_random(rng)?;
        }
        let modified = self.file.metadata()?.modified()?;
        let file = with_write_access(&self.file, |path| File::options().write(true).open(path))?;
        let (mut restored, mut has_changed) = (None, self.length()? != self.durable.bytes);
        for (&(sector, _), old) in self.versions.range(versions_in(&(0..self.durable.bytes))) {
            if restored.replace(sector) != Some(sector) {
                let (old, start) = (old.as_deref().unwrap_or(&ZEROS), sector * SECTOR_BYTES);
                has_changed =
                    has_changed || read_padded(&self.file, &(start..start + SECTOR_BYTES))? != old;
                file.write_all_at(old, start)?;
            }
        }
        file.set_len(self.durable.bytes)?;
        file.set_modified(modified).map(|()| has_changed)
    }

    /// Makes a random part of the dirty state durable.
    fn write_back_at_random(&mut self, rng: &mut Rng) -> io::Result<()> {
        // A truncation is atomic. If it is lost, so is everything after it.
        self.commit_truncations(rng.below(self.truncations.len() + 1));
        let (newest_length, lost_from) = match self.truncations.first() {
            Some(&(before, after)) => (before, after.truncated_in),
            None => (self.length()?, u64::MAX),
        };
        let loss = LOSSES_IN_16[rng.below(LOSSES_IN_16.len())];
        // Some file systems write appended data before the length that covers it.
        let intact_from = [self.durable.bytes / SECTOR_BYTES, u64::MAX][rng.below(2)];
        let dirty: Vec<_> = self.versions.keys().filter(|key| key.1 < lost_from).copied().collect();
        for versions in dirty.chunk_by(|one, other| one.0 == other.0) {
            let is_stale = versions[0].0 < intact_from && rng.below(16) < loss;
            let written = if is_stale { rng.below(versions.len()) } else { versions.len() };
            for key in &versions[..written] {
                self.versions.remove(key);
            }
        }
        let growth = newest_length.saturating_sub(self.durable.bytes);
        let part = rng.below(growth as usize + 1) as u64;
        self.durable.bytes += [0, part, part, growth][rng.below(4)];
        Ok(())
    }

    /// Makes the oldest truncations durable.
    fn commit_truncations(&mut self, count: usize) {
        for (_, after) in self.truncations.drain(..count).collect::<Vec<_>>() {
            self.discard_versions(&(after.bytes..WHOLE_FILE.end), after.truncated_in + 1);
            self.durable = self.durable.max(after);
        }
    }

    /// Makes the sectors of a range durable as they were when an epoch began.
    fn discard_versions(&mut self, range: &Range<u64>, epoch: u64) {
        let has_failed = |sector| self.failed.get(sector).is_some_and(|&failed| failed < epoch);
        let versions = self.versions.range(versions_in(range)).map(|(key, _)| key);
        let older = versions.filter(|(sector, saved_in)| *saved_in < epoch && !has_failed(sector));
        for key in older.copied().collect::<Vec<_>>() {
            self.versions.remove(&key);
        }
    }

    /// Saves the sectors of an aligned range that the program has changed through memory.
    fn find_stores(&mut self, range: &Range<u64>) -> io::Result<()> {
        let Some(shadow) = &self.shadow else { return Ok(()) };
        shadow.update(&self.file, range, SECTOR_BYTES, |offset, old| {
            let key = (offset / SECTOR_BYTES, self.epoch);
            save(&mut self.versions, key, old);
        })
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }
}

fn save(versions: &mut Versions, key: (u64, u64), sector: &[u8]) {
    if versions.len() < MAX_SECTORS {
        versions.entry(key).or_insert_with(|| (sector != ZEROS).then(|| sector.into()));
    }
}

/// The sectors that overlap a range of bytes.
fn sectors(range: &Range<u64>) -> Range<u64> {
    let end = range.end.min(WHOLE_FILE.end);
    if range.start < end { range.start / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES) } else { 0..0 }
}

/// The bytes of those sectors.
fn aligned(range: &Range<u64>) -> Range<u64> {
    let sectors = sectors(range);
    sectors.start * SECTOR_BYTES..sectors.end * SECTOR_BYTES
}

/// The keys of their versions.
fn versions_in(range: &Range<u64>) -> Range<(u64, u64)> {
    let sectors = sectors(range);
    (sectors.start, 0)..(sectors.end, 0)
}
