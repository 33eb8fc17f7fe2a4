//! Models which of a program's files would survive a power loss.
//!
//! A file system stores a file's content and its name separately. Syncing a file makes both
//! durable, as on ext4, XFS and Btrfs. Syncing a directory makes its entries durable: creations,
//! renames and removals. So a file whose name was synced but whose content was not comes back
//! empty. Each sync of a file takes a copy of it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};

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
}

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
        };
        disk.sync_all()?;
        Ok(disk)
    }

    /// Records the sync of an open file or directory. Ignores one that is outside the root, or no
    /// longer has a name.
    pub(crate) fn sync(&mut self, file: &File) -> io::Result<()> {
        let Some(path) = self.path_of(file) else { return Ok(()) };
        self.sync_path(&path)
    }

    /// Records a sync of all files.
    pub(crate) fn sync_all(&mut self) -> io::Result<()> {
        ignore_missing(fs::remove_dir_all(&self.copies))?;
        fs::create_dir(&self.copies)?;
        self.names.clear();
        for (path, metadata) in files_below(&self.root)? {
            self.sync_content(&path, &metadata)?;
        }
        self.sync_all_names()
    }

    /// Records a sync of the file at this path, if it exists and is below the root.
    pub(crate) fn sync_path(&mut self, path: &Path) -> io::Result<()> {
        let metadata = match fs::symlink_metadata(path) {
            Ok(metadata) if path.starts_with(&self.root) => metadata,
            _ => return Ok(()),
        };
        if metadata.is_dir() {
            self.names.insert(FileId::of(&metadata), names_in(path)?);
            self.forget_copies()?;
        } else {
            self.sync_content(path, &metadata)?;
        }
        self.sync_name(path, &metadata)
    }

    /// From now on each write to this file is synced at once.
    pub(crate) fn write_through(&mut self, file: &File) -> io::Result<()> {
        if self.path_of(file).is_some() {
            self.written_through.push(FileId::of(&file.metadata()?));
            self.sync(file)?;
        }
        Ok(())
    }

    /// Replaces the directory's contents with their durable state. With `rng`, a random part of the
    /// unsynced data survives too, and may end in the middle of a write.
    pub(crate) fn lose_power(&mut self, mut rng: Option<&mut Rng>) -> io::Result<()> {
        let mut present = BTreeMap::new();
        for (path, metadata) in files_below(&self.root)? {
            let id = FileId::of(&metadata);
            if self.written_through.contains(&id) {
                self.sync_path(&path)?;
            }
            present.insert(id, path);
        }
        if rng.as_mut().is_some_and(|rng| rng.below(2) == 1) {
            self.sync_all_names()?;
        }
        let held = self.copies.join("held");
        let root = fs::metadata(&self.root)?;
        present.insert(FileId::of(&root), self.root.clone());
        let mut directories = vec![(FileId::of(&root), held.clone())];
        let mut permissions = Vec::new();
        while let Some((id, directory)) = directories.pop() {
            fs::create_dir(&directory)?;
            if let Some(present) = present.get(&id) {
                permissions.push((directory.clone(), fs::metadata(present)?.permissions()));
            }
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
                    }
                }
            }
        }
        // Some programs refuse a directory that others may read. Permissions are set last, since a
        // directory may not be writable.
        for (directory, permissions) in permissions.into_iter().rev() {
            fs::set_permissions(directory, permissions)?;
        }
        fs::remove_dir_all(&self.root)?;
        fs::rename(held, &self.root)
    }

    /// The path of an open file, if it is below the directory.
    fn path_of(&self, file: &File) -> Option<PathBuf> {
        use std::os::fd::AsRawFd;
        let path = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok()?;
        path.starts_with(&self.root).then_some(path)
    }

    fn copy_of(&self, id: FileId) -> PathBuf {
        let created = id.created.and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
        self.copies.join(format!("{}-{}", id.inode, created.unwrap_or_default().as_nanos()))
    }

    fn sync_content(&self, path: &Path, metadata: &Metadata) -> io::Result<()> {
        if metadata.is_file() {
            copy_file(path, &self.copy_of(FileId::of(metadata)))
        } else {
            Ok(())
        }
    }

    /// Makes a name durable, with those of the directories that lead to it. A renamed file loses
    /// its old name.
    fn sync_name(&mut self, path: &Path, metadata: &Metadata) -> io::Result<()> {
        let (mut path, mut metadata) = (path, metadata.clone());
        while path != self.root {
            let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { break };
            let Some(entry) = Entry::of(path, &metadata)? else { break };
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
        self.names =
            BTreeMap::from([(FileId::of(&fs::metadata(&self.root)?), names_in(&self.root)?)]);
        for (path, metadata) in files_below(&self.root)? {
            if metadata.is_dir() {
                self.names.insert(FileId::of(&metadata), names_in(&path)?);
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
        let mut kept: Vec<PathBuf> = durable.map(|id| self.copy_of(id)).collect();
        let count = fs::read_dir(&self.copies)?.count();
        if count > kept.len() {
            kept.extend(
                files_below(&self.root)?
                    .iter()
                    .map(|(_, metadata)| self.copy_of(FileId::of(metadata))),
            );
            for entry in fs::read_dir(&self.copies)? {
                let path = entry?.path();
                if !kept.contains(&path) {
                    fs::remove_file(path)?;
                }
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

fn names_in(directory: &Path) -> io::Result<BTreeMap<OsString, Entry>> {
    let mut names = BTreeMap::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if let Some(found) = Entry::of(&entry.path(), &entry.metadata()?)? {
            names.insert(entry.file_name(), found);
        }
    }
    Ok(names)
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

/// Copies a file without its holes: databases reserve much more than they write.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut source = File::open(from)?;
    ignore_missing(fs::remove_file(to))?;
    let mut copy = File::create_new(to)?;
    let metadata = source.metadata()?;
    copy.set_len(metadata.len())?;
    let mut end = 0;
    loop {
        let start = match lseek(&source, end, Whence::SeekData) {
            Ok(start) => start,
            // The rest of the file is a hole, or empty.
            Err(Errno::ENXIO) => break,
            Err(error) => return Err(error.into()),
        };
        end = lseek(&source, start, Whence::SeekHole)?;
        source.seek(SeekFrom::Start(start as u64))?;
        copy.seek(SeekFrom::Start(start as u64))?;
        io::copy(&mut (&source).take((end - start) as u64), &mut copy)?;
    }
    copy.set_permissions(metadata.permissions())
}

/// Copies a part of the difference between two files, up to a random byte.
fn write_part(from: &Path, to: &Path, rng: &mut Rng) -> io::Result<()> {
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

fn ignore_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

#[cfg(test)]
mod tests;
