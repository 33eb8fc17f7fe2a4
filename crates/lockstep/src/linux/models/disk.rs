//! Models which of a program's files would survive a power loss.
//!
//! A file system stores a file's content and its name separately. Syncing a file makes both
//! durable, as on ext4, XFS and Btrfs. Syncing a directory makes its entries durable: creations,
//! renames and removals. So a file whose name was synced but whose content was not comes back
//! empty.
//!
//! The durable content of each file is kept in a copy. A sync updates the copy when it begins,
//! since it covers only earlier writes. If the power fails before the sync returns, the update is
//! undone.

mod content;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use self::content::{Access, Undo, copy_file, update_copy, write_part};
use super::rng::Rng;

/// The files below one directory.
#[derive(Debug)]
pub(crate) struct Disk {
    root: PathBuf,
    /// A directory with the copies of synced files, each named by its inode.
    copies: PathBuf,
    /// The durable names in each directory.
    names: BTreeMap<FileId, BTreeMap<OsString, Entry>>,
    /// The files that were opened with `O_SYNC` or `O_DSYNC`.
    written_through: Vec<FileId>,
    /// The owner and permissions of each file and directory that has a durable name.
    access: BTreeMap<FileId, Access>,
    /// The syncs of files that have begun and not returned, oldest first.
    pending: Vec<(SyncNumber, FileId, Undo)>,
    /// The most recently created files that were synced, all with the same creation time. That time
    /// is coarse, so they are held open: otherwise a new file could get the same [`FileId`].
    newest: Vec<(FileId, File)>,
}

/// Identifies a sync. Later syncs have higher numbers.
pub(crate) type SyncNumber = u64;

/// Identifies a file for its lifetime, whatever its name. Inodes are reused, hence the creation
/// time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FileId {
    inode: u64,
    created: Option<SystemTime>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Entry {
    Directory(FileId),
    File(FileId),
    Link(PathBuf),
}

impl Disk {
    /// Treats all existing files as durable. `copies` is created, or emptied if it exists. It must
    /// be outside `directory`, on the same file system.
    pub(crate) fn new(directory: &Path, copies: &Path) -> io::Result<Disk> {
        let root = directory.canonicalize()?;
        let mut disk = Disk {
            root,
            copies: copies.to_owned(),
            names: BTreeMap::new(),
            written_through: Vec::new(),
            access: BTreeMap::new(),
            pending: Vec::new(),
            newest: Vec::new(),
        };
        disk.sync_all()?;
        Ok(disk)
    }

    /// Records the beginning of a sync of an open file or directory. Ignores one that is outside
    /// the root, or no longer has a name.
    pub(crate) fn begin_sync(&mut self, file: &File, number: SyncNumber) -> io::Result<()> {
        let Some((path, metadata)) = self.find(file) else { return Ok(()) };
        if metadata.is_file() {
            let id = FileId::of(&metadata);
            self.pending.push((number, id, update_copy(&path, &self.copy_of(id))?));
            self.hold(id, &path)?;
        }
        Ok(())
    }

    /// Records that a sync has returned. It also covers the earlier syncs of the same file.
    pub(crate) fn finish_sync(&mut self, file: &File, number: SyncNumber) -> io::Result<()> {
        let id = FileId::of(&file.metadata()?);
        self.pending.retain(|(other, file, _)| *file != id || *other > number);
        let Some((path, metadata)) = self.find(file) else { return Ok(()) };
        if metadata.is_dir() {
            self.sync_names_in(&path, &metadata)?;
            self.forget_copies()?;
        }
        self.sync_name(&path, &metadata)
    }

    /// Records a sync that takes no time.
    fn sync(&mut self, file: &File) -> io::Result<()> {
        self.begin_sync(file, SyncNumber::MAX)?;
        self.finish_sync(file, SyncNumber::MAX)
    }

    /// Records a sync of all files.
    pub(crate) fn sync_all(&mut self) -> io::Result<()> {
        ignore_missing(fs::remove_dir_all(&self.copies))?;
        fs::create_dir(&self.copies)?;
        self.pending.clear();
        for (path, metadata) in files_below(&self.root)? {
            if metadata.is_file() {
                copy_file(&path, &self.copy_of(FileId::of(&metadata)))?;
            }
        }
        self.sync_all_names()
    }

    /// From now on each write to this file is synced at once.
    pub(crate) fn write_through(&mut self, file: &File) -> io::Result<()> {
        if let Some((_, metadata)) = self.find(file) {
            self.written_through.push(FileId::of(&metadata));
            self.sync(file)?;
        }
        Ok(())
    }

    /// Replaces the directory's contents with their durable state. With `rng`, a random part of the
    /// unsynced data survives too, and may end in the middle of a write.
    pub(crate) fn lose_power(&mut self, mut rng: Option<&mut Rng>) -> io::Result<()> {
        for (_, id, undo) in std::mem::take(&mut self.pending).into_iter().rev() {
            undo.apply(&self.copy_of(id))?;
        }
        let mut present = BTreeMap::new();
        for (path, metadata) in files_below(&self.root)? {
            let id = FileId::of(&metadata);
            if self.written_through.contains(&id) {
                self.sync(&File::open(&path)?)?;
            }
            self.access.insert(id, Access::of(&metadata));
            present.insert(id, path);
        }
        if rng.as_mut().is_some_and(|rng| rng.below(2) == 1) {
            self.sync_all_names()?;
        }
        let held = self.copies.join("held");
        let root = fs::metadata(&self.root)?;
        self.access.insert(FileId::of(&root), Access::of(&root));
        let mut directories = vec![(FileId::of(&root), held.clone())];
        let mut restored = Vec::new();
        while let Some((id, directory)) = directories.pop() {
            fs::create_dir(&directory)?;
            restored.push((id, directory.clone()));
            for (name, entry) in self.names.get(&id).into_iter().flatten() {
                let path = directory.join(name);
                match entry {
                    Entry::Directory(id) => directories.push((*id, path)),
                    Entry::Link(target) => symlink(target, path)?,
                    Entry::File(id) => {
                        let copy = self.copy_of(*id);
                        if copy.exists() {
                            copy_file(&copy, &path)?;
                        } else {
                            File::create(&path)?;
                        }
                        if let (Some(rng), Some(present)) = (&mut rng, present.get(id)) {
                            write_part(present, &path, rng)?;
                        }
                        restored.push((*id, path));
                    }
                }
            }
        }
        // Permissions are set last, since a directory may not be writable.
        for (id, path) in restored.iter().rev() {
            self.access.get(id).map_or(Ok(()), |access| access.apply(path))?;
        }
        fs::remove_dir_all(&self.root)?;
        fs::rename(held, &self.root)
    }

    /// The path and metadata of an open file, if it has a name below the root.
    fn find(&self, file: &File) -> Option<(PathBuf, Metadata)> {
        let path = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok()?;
        let metadata = fs::symlink_metadata(&path).ok()?;
        path.starts_with(&self.root).then_some((path, metadata))
    }

    /// Holds a file open if no synced file is newer.
    fn hold(&mut self, id: FileId, path: &Path) -> io::Result<()> {
        self.newest.retain(|(held, _)| held.created >= id.created);
        let is_newest = |(held, _): &(FileId, File)| held.created == id.created && *held != id;
        if id.created.is_some() && self.newest.iter().all(is_newest) {
            self.newest.push((id, File::open(path)?));
        }
        Ok(())
    }

    fn copy_of(&self, id: FileId) -> PathBuf {
        let created = id.created.and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
        self.copies.join(format!("{}-{}", id.inode, created.unwrap_or_default().as_nanos()))
    }

    /// Makes the entries of a directory durable.
    fn sync_names_in(&mut self, directory: &Path, metadata: &Metadata) -> io::Result<()> {
        let mut names = BTreeMap::new();
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            if let Some(found) = Entry::of(&entry.path(), &metadata)? {
                self.access.insert(FileId::of(&metadata), Access::of(&metadata));
                names.insert(entry.file_name(), found);
            }
        }
        self.names.insert(FileId::of(metadata), names);
        Ok(())
    }

    /// Makes a name durable, with those of the directories that lead to it. A renamed file loses
    /// its old name.
    fn sync_name(&mut self, path: &Path, metadata: &Metadata) -> io::Result<()> {
        let (mut path, mut metadata) = (path, metadata.clone());
        while path != self.root {
            let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { break };
            let Some(entry) = Entry::of(path, &metadata)? else { break };
            self.access.insert(FileId::of(&metadata), Access::of(&metadata));
            metadata = fs::metadata(parent)?;
            let parent_id = FileId::of(&metadata);
            if self.names.get(&parent_id).and_then(|names| names.get(name)) != Some(&entry) {
                let has_one_name =
                    !matches!(entry, Entry::Link(_)) && fs::symlink_metadata(path)?.nlink() == 1;
                if has_one_name || matches!(entry, Entry::Directory(_)) {
                    self.names
                        .values_mut()
                        .for_each(|names| names.retain(|_, other| *other != entry));
                }
                self.names.entry(parent_id).or_default().insert(name.to_owned(), entry);
            }
            path = parent;
        }
        Ok(())
    }

    /// Makes all current names durable.
    fn sync_all_names(&mut self) -> io::Result<()> {
        self.names.clear();
        let root = (self.root.clone(), fs::metadata(&self.root)?);
        for (path, metadata) in files_below(&self.root)?.into_iter().chain([root]) {
            if metadata.is_dir() {
                self.sync_names_in(&path, &metadata)?;
            }
        }
        Ok(())
    }

    /// Removes the copies of files that exist neither on the disk nor for the program.
    fn forget_copies(&self) -> io::Result<()> {
        let durable =
            self.names.values().flat_map(BTreeMap::values).filter_map(|entry| match entry {
                Entry::File(id) => Some(*id),
                _ => None,
            });
        if fs::read_dir(&self.copies)?.count() <= durable.clone().count() {
            return Ok(());
        }
        let present = files_below(&self.root)?;
        let present = present.iter().map(|(_, metadata)| FileId::of(metadata));
        let kept: BTreeSet<PathBuf> = durable.chain(present).map(|id| self.copy_of(id)).collect();
        for entry in fs::read_dir(&self.copies)? {
            let path = entry?.path();
            if !kept.contains(&path) {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }
}

impl FileId {
    fn of(metadata: &Metadata) -> FileId {
        FileId { inode: metadata.ino(), created: metadata.created().ok() }
    }
}

impl Entry {
    /// `None` for a socket, a pipe or a device, which have no meaning after a restart.
    fn of(path: &Path, metadata: &Metadata) -> io::Result<Option<Entry>> {
        Ok(if metadata.is_dir() {
            Some(Entry::Directory(FileId::of(metadata)))
        } else if metadata.is_file() {
            Some(Entry::File(FileId::of(metadata)))
        } else if metadata.is_symlink() {
            Some(Entry::Link(fs::read_link(path)?))
        } else {
            None
        })
    }
}

/// Everything below a directory.
fn files_below(directory: &Path) -> io::Result<Vec<(PathBuf, Metadata)>> {
    let mut files = Vec::new();
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            if metadata.is_dir() {
                directories.push(entry.path());
            }
            files.push((entry.path(), metadata));
        }
    }
    // The order must be the same on every machine, because it determines the random choices.
    files.sort_by(|(one, _), (other, _)| one.cmp(other));
    Ok(files)
}

fn ignore_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

#[cfg(test)]
mod tests;
