//! Models which of a program's data would survive a power failure. `docs/src/disks.md` states the
//! model, which follows `fsync(2)`, `open(2)`, `msync(2)` and the kernel's default `vm` settings.
//! It samples one state per failure, whereas ALICE (OSDI 2014) enumerates them for a weaker model.
//!
//! The real files play the part of the page cache: they always have the newest data. Before a call
//! changes them, the model saves what the call overwrites. A sync discards the saved state that it
//! covers, and a power failure restores the rest.
//!
//! - `content`: the dirty sectors and the length of one file; `shadow`: finds those of a mapping;
//! - `journal`: the changes of names and extended attributes; `rollback`: undoes them;
//! - `survey`: describes what a power failure has lost.

mod content;
mod journal;
mod rollback;
mod shadow;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io, mem};

use self::content::{Content, Length, MAX_SECTORS};
pub(crate) use self::content::{Edit, WHOLE_FILE};
use self::journal::Journal;
use self::survey::Survey;
use super::handle::{FileKey, Handle, if_found, key_of};
use super::rng::Rng;
use crate::linux::kernel::copying::{Restorer, copy_rules};
use crate::losses::Loss;

/// Linux's defaults for `vm.dirty_writeback_centisecs` and `vm.dirty_expire_centisecs`.
const WRITE_BACK_INTERVAL_NS: u64 = 5_000_000_000;
const EXPIRY_NS: u64 = 30_000_000_000;
/// Each dirty file takes a descriptor. Beyond this number the oldest one is written back early, as
/// Linux does when memory is short.
const MAX_DIRTY_FILES: usize = 256;
/// `munmap` is not trapped. Instead, the mappings are listed after this many new mapped files.
const MAPS_PER_LISTING: usize = 16;

/// What a power failure has done.
#[derive(Debug)]
pub(crate) struct PowerFailure {
    /// The old and the new key of each removed file that is back.
    pub(crate) recreated: Vec<(FileKey, FileKey)>,
    pub(crate) losses: Vec<Loss>,
}

/// The files below some directories.
#[derive(Debug)]
pub(crate) struct Disk {
    roots: Vec<PathBuf>,
    /// A directory for the model's own files.
    scratch: PathBuf,
    /// The files that are dirty or mapped. All others are durable as they are.
    files: BTreeMap<FileKey, DirtyFile>,
    journal: Journal,
    /// The file of the last edit, until its outcome has been examined.
    edited: Option<FileKey>,
    /// Orders all changes and syncs.
    sequence: u64,
    now_ns: u64,
    /// How many files were mapped when the mappings were last listed.
    listed_maps: usize,
    /// Whether data has become durable because the model was full.
    has_overflowed: bool,
}

copy_rules!(Disk {
    roots: same,
    scratch: same,
    files: nested_by_key,
    journal: nested,
    edited: optional_key,
    sequence: same,
    now_ns: same,
    listed_maps: same,
    has_overflowed: same,
});

#[derive(Debug)]
struct DirtyFile {
    content: Content,
    /// When it became dirty, as a time and as a sequence number.
    since: (u64, u64),
}

copy_rules!(DirtyFile { content: nested, since: same });

/// What a sync covers.
#[derive(Debug, Clone)]
pub(crate) enum Scope {
    /// Ranges of files or directories, with their names and attributes. Each has a path that leads
    /// to it when the sync begins.
    Ranges(Vec<(FileKey, Range<u64>, PathBuf)>),
    All,
}

/// A sync that has begun. It covers only the changes before it, and only once it has finished.
#[derive(Debug)]
pub(crate) struct Flush {
    sequence: u64,
    scope: Scope,
    /// Each range of a dirty file, and the length that it makes durable.
    ranges: Vec<(FileKey, Range<u64>, Length)>,
    /// The directories that lead to its files.
    ancestors: Vec<FileKey>,
}

copy_rules!(Flush {
    sequence: same,
    scope: translated(|old, restorer| match old {
        Scope::Ranges(ranges) => Ok(Scope::Ranges(with_new_keys(ranges, restorer))),
        Scope::All => Ok(Scope::All),
    }),
    ranges: translated(|old, restorer| Ok(with_new_keys(old, restorer))),
    ancestors: keys,
});

impl Disk {
    /// Treats all existing files as durable. `scratch` is created, or emptied if it exists. It must
    /// be outside `directories`, on the same file system.
    pub(crate) fn new(directories: &[&Path], scratch: &Path) -> io::Result<Disk> {
        if_found(fs::remove_dir_all(scratch))?;
        fs::create_dir(scratch)?;
        Ok(Disk {
            roots: directories.iter().map(|it| it.canonicalize()).collect::<Result<_, _>>()?,
            scratch: scratch.to_owned(),
            files: BTreeMap::new(),
            journal: Journal::default(),
            edited: None,
            sequence: 0,
            now_ns: 0,
            listed_maps: 0,
            has_overflowed: false,
        })
    }

    /// Call it before a call changes the content of a file. Returns the file's real path if it is
    /// a regular file that is not on this disk.
    pub(crate) fn before_edit(&mut self, path: &Path, edit: Edit) -> io::Result<Option<PathBuf>> {
        let sequence = self.next_sequence()?;
        // The program's own call fails too, or is not about a regular file.
        let Some(metadata) = path.metadata().ok().filter(fs::Metadata::is_file) else {
            return Ok(None);
        };
        let key = key_of(&metadata);
        if !self.files.contains_key(&key) {
            let handle = Handle::follow(path)?;
            let real = handle.path()?;
            if !self.contains(&real) {
                return Ok((metadata.nlink() > 0).then_some(real));
            }
            self.limit_dirty_files()?;
            let content = Content::new(handle.open()?, sequence)?;
            self.files.insert(key, DirtyFile { content, since: (self.now_ns, sequence) });
        }
        let file = self.files.get_mut(&key).expect("the file is dirty");
        file.content.before_edit(edit, sequence, &self.scratch)?;
        self.edited = Some(key);
        Ok(None)
    }

    /// Call it before a call adds, removes or replaces these names, all in one atomic step.
    pub(crate) fn before_naming(&mut self, paths: &[&Path]) -> io::Result<()> {
        let time = (self.next_sequence()?, self.now_ns);
        self.journal.before_naming(&self.roots, paths, time)
    }

    /// Call it before a call changes the extended attributes of a file.
    pub(crate) fn before_attribute(&mut self, path: &Path) -> io::Result<()> {
        let time = (self.next_sequence()?, self.now_ns);
        self.journal.before_attribute(&self.roots, path, time)
    }

    /// Whether a real path is on this disk.
    pub(crate) fn contains(&self, path: &Path) -> bool {
        self.roots.iter().any(|root| path.starts_with(root))
    }

    /// The file that has this inode number, if it has a writable mapping.
    pub(crate) fn mapped_file(&self, inode: u64) -> Option<FileKey> {
        self.mapped().find(|key| key.1 == inode)
    }

    /// Whether to call [`keep_mapped`](Self::keep_mapped) before the next file is mapped.
    pub(crate) fn needs_mappings(&self) -> bool {
        self.mapped().count() >= self.listed_maps + MAPS_PER_LISTING
    }

    /// Makes all files ordinary again, except those with these inode numbers.
    pub(crate) fn keep_mapped(&mut self, inodes: &BTreeSet<u64>) -> io::Result<()> {
        self.examine_last_call()?;
        let mut unmapped: Vec<FileKey> =
            self.mapped().filter(|key| !inodes.contains(&key.1)).collect();
        unmapped.sort_by_key(|key| self.files[key].since);
        for key in unmapped {
            let content = &mut self.files.get_mut(&key).expect("the file was mapped").content;
            content.unmap()?;
            if content.is_clean()? {
                self.files.remove(&key);
            }
            self.limit_dirty_data()?;
        }
        self.listed_maps = self.mapped().count();
        Ok(())
    }

    /// Whether data or names have become durable because the model was full.
    pub(crate) fn has_overflowed(&self) -> bool {
        self.has_overflowed || self.journal.has_overflowed
    }

    pub(crate) fn begin_sync(&mut self, scope: Scope) -> io::Result<Flush> {
        let sequence = self.next_sequence()?;
        let mut ancestors = Vec::new();
        let covered: Vec<_> = match &scope {
            Scope::Ranges(ranges) => {
                ancestors.extend(ranges.iter().flat_map(|(.., path)| self.ancestors(path)));
                ranges.iter().map(|(key, range, _)| (*key, range.clone())).collect()
            }
            Scope::All => self.files.keys().map(|&key| (key, WHOLE_FILE)).collect(),
        };
        let mut ranges = Vec::new();
        for (key, range) in covered {
            if let Some(file) = self.files.get_mut(&key) {
                let length = file.content.begin_sync(&range, sequence)?;
                ranges.push((key, range, length));
                self.limit_dirty_data()?;
            }
        }
        Ok(Flush { sequence, scope, ranges, ancestors })
    }

    pub(crate) fn finish_sync(&mut self, flush: Flush) -> io::Result<()> {
        self.examine_last_call()?;
        for (key, range, length) in flush.ranges {
            let Some(file) = self.files.get_mut(&key) else { continue };
            file.content.finish_sync(&range, flush.sequence, length);
            if file.content.is_clean()? {
                self.files.remove(&key);
            }
        }
        match flush.scope {
            Scope::Ranges(ranges) => {
                for (key, ..) in ranges {
                    self.journal.commit(key, &flush.ancestors, flush.sequence);
                }
            }
            Scope::All => self.journal.commit_before(flush.sequence),
        }
        Ok(())
    }

    /// Records a sync that fails. Linux then marks the data as clean, so no later sync writes it.
    pub(crate) fn fail_sync(&mut self, key: FileKey, range: &Range<u64>) -> io::Result<()> {
        let sequence = self.next_sequence()?;
        if let Some(file) = self.files.get_mut(&key) {
            file.content.fail_sync(range, sequence);
        }
        Ok(())
    }

    /// Lets time pass, and writes back what has expired meanwhile.
    pub(crate) fn advance(&mut self, now_ns: u64) -> io::Result<()> {
        let last_pass_ns = now_ns - now_ns % WRITE_BACK_INTERVAL_NS;
        let is_due = mem::replace(&mut self.now_ns, now_ns) < last_pass_ns;
        let Some(expired_ns) = last_pass_ns.checked_sub(EXPIRY_NS).filter(|_| is_due) else {
            return Ok(());
        };
        self.examine_last_call()?;
        self.journal.commit_until(expired_ns);
        let expired = self.files.iter().filter(|(_, file)| file.since.0 <= expired_ns);
        let expired: Vec<FileKey> = expired.map(|(&key, _)| key).collect();
        expired.into_iter().try_for_each(|key| self.write_back(key))
    }

    /// Changes the files to their durable state. With `rng`, a random part of the rest survives
    /// too. `name` describes a real path, or omits it from the losses.
    pub(crate) fn lose_power(
        mut self,
        mut rng: Option<&mut Rng>,
        name: impl Fn(&Path) -> Option<String>,
    ) -> io::Result<PowerFailure> {
        self.examine_last_call()?;
        // Inode numbers differ from run to run, so they must not determine the random choices.
        let mut files: Vec<DirtyFile> = mem::take(&mut self.files).into_values().collect();
        files.sort_by_key(|file| file.since);
        let mut survey = Survey::default();
        for file in files {
            survey.revert(&file.content.path()?, || file.content.lose_power(rng.as_deref_mut()))?;
        }
        let lost = self.journal.into_lost(rng);
        survey.add_changes(&lost)?;
        let recreated = rollback::undo(&lost, &self.scratch)?;
        Ok(PowerFailure { recreated, losses: survey.into_losses(name) })
    }

    /// Begins an event of the model.
    fn next_sequence(&mut self) -> io::Result<u64> {
        self.examine_last_call()?;
        // The number in between is for what follows the event immediately.
        self.sequence += 2;
        Ok(self.sequence)
    }

    /// Finds out what the last announced call has done. Only one thread runs at a time, so that
    /// call has been executed by the next event, and need not be stopped again when it returns.
    fn examine_last_call(&mut self) -> io::Result<()> {
        if let Some(file) = self.edited.take().and_then(|key| self.files.get_mut(&key)) {
            file.content.after_edit()?;
            self.limit_dirty_data()?;
        }
        self.journal.after_naming()
    }

    fn mapped(&self) -> impl Iterator<Item = FileKey> {
        self.files.iter().filter(|(_, file)| file.content.is_mapped()).map(|(&key, _)| key)
    }

    /// The directories of this disk above a file, if a change of their names may be pending.
    fn ancestors(&self, path: &Path) -> Vec<FileKey> {
        let real =
            Some(path).filter(|_| !self.journal.is_empty()).and_then(|it| it.canonicalize().ok());
        let above = real.iter().flat_map(|real| real.ancestors().skip(1));
        let on_disk = above.take_while(|directory| self.contains(directory));
        on_disk.filter_map(|directory| Some(key_of(&directory.metadata().ok()?))).collect()
    }

    /// Makes room for another dirty file.
    fn limit_dirty_files(&mut self) -> io::Result<()> {
        for _ in MAX_DIRTY_FILES..=self.files.len() - self.mapped().count() {
            let unmapped = self.files.iter().filter(|(_, file)| !file.content.is_mapped());
            let Some((&key, oldest)) = unmapped.min_by_key(|(_, file)| file.since) else { break };
            self.has_overflowed |= !oldest.content.is_removed()?;
            self.write_back(key)?;
        }
        Ok(())
    }

    /// Writes back the files with the most saved sectors, until the rest are within the limit.
    fn limit_dirty_data(&mut self) -> io::Result<()> {
        while self.files.values().map(|it| it.content.saved_sectors()).sum::<usize>() >= MAX_SECTORS
        {
            let largest =
                self.files.values_mut().max_by_key(|it| (it.content.saved_sectors(), it.since));
            largest.expect("a file has these sectors").content.make_durable()?;
            self.has_overflowed = true;
        }
        Ok(())
    }

    /// Makes the content of a file durable, but not its name.
    fn write_back(&mut self, key: FileKey) -> io::Result<()> {
        let sequence = self.next_sequence()?;
        let file = self.files.get_mut(&key).expect("the file is dirty");
        let length = file.content.begin_sync(&WHOLE_FILE, sequence)?;
        file.content.finish_sync(&WHOLE_FILE, sequence, length);
        file.since = (self.now_ns, sequence);
        if file.content.is_clean()? || file.content.is_removed()? && !self.journal.involves(key) {
            self.files.remove(&key);
        }
        Ok(())
    }
}

fn with_new_keys<T: Clone>(
    ranges: &[(FileKey, Range<u64>, T)],
    restorer: &mut Restorer,
) -> Vec<(FileKey, Range<u64>, T)> {
    ranges.iter().cloned().map(|(key, range, rest)| (restorer.key(key), range, rest)).collect()
}

#[cfg(test)]
mod tests;
