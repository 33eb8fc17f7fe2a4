//! Reads a program's files into memory, and makes its directories equal to what was read.
//!
//! A database has a thousand files, of which a test changes ten. So a file is read only if its key
//! or its change time is new, and written only if it differs. No link is followed. A file is never
//! changed in place, since a template may have mapped it.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::fcntl::AT_FDCWD;
use nix::libc;
use nix::sys::stat::{Mode, SFlag, UtimensatFlags, mknod, utimensat};
use nix::sys::time::TimeSpec;

use super::content::{Chunks, Content};
use crate::linux::kernel::copying::{Refusal, require};
use crate::linux::models::handle::{Attributes, FileKey, Handle, if_found, key_of};
use crate::linux::models::machine::inodes::{nanoseconds, stored_time, timespec};
use crate::linux::state::tree::Tree;

/// Some directories with everything in them, at one moment.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Files {
    pub(crate) roots: Vec<PathBuf>,
    /// In the order of their paths, so each directory precedes its entries.
    entries: Vec<Rc<Entry>>,
}

#[derive(Debug, PartialEq, Eq)]
struct Entry {
    /// Strings compare faster than paths.
    path: OsString,
    data: Data,
    mode: u32,
    owner: (u32, u32),
    /// `None` if it is the real time of the last change, which no program sees.
    modified: Option<i128>,
    attributes: Attributes,
}

#[derive(Debug, PartialEq, Eq)]
enum Data {
    Directory,
    File(Content),
    Link(PathBuf),
    /// A socket or a named pipe, with its type.
    Special(u32),
}

/// The key and the change time of a file. If both are unchanged, so is the file.
type Stamp = (FileKey, i128);

/// What is known about the files that have been read or written.
#[derive(Default)]
pub(crate) struct Folder {
    known: BTreeMap<OsString, (Stamp, Rc<Entry>)>,
    pub(super) chunks: Chunks,
}

impl Files {
    pub(super) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.entries.iter().map(|entry| entry.path.as_ref())
    }

    fn get(&self, path: &OsStr) -> Option<&Rc<Entry>> {
        let index = self.entries.binary_search_by(|entry| entry.path.as_os_str().cmp(path));
        index.ok().map(|index| &self.entries[index])
    }
}

impl Folder {
    /// The files below these directories, which are in one parent, and the key of each.
    pub(crate) fn read(&mut self, roots: &[PathBuf]) -> Result<(Files, Vec<FileKey>), Refusal> {
        let mut found = Vec::new();
        for root in roots {
            found.extend(if_found(root.symlink_metadata())?.map(|it| (root.clone(), it)));
        }
        let mut next = 0;
        while let Some((path, metadata)) = found.get(next) {
            if metadata.is_dir() {
                for entry in fs::read_dir(path)? {
                    let entry = entry?;
                    found.push((entry.path(), entry.metadata()?));
                }
            }
            next += 1;
        }
        found.sort_unstable_by(|one, other| one.0.as_os_str().cmp(other.0.as_os_str()));

        let (now, mut entries, mut keys) = (time_of_changes(roots)?, Vec::new(), Vec::new());
        for (path, metadata) in found {
            let known = self.known.get(path.as_os_str()).filter(|it| it.0 == stamp(&metadata));
            entries.push(match known {
                Some((_, entry)) => Rc::clone(entry),
                None => {
                    let entry = Rc::new(Entry::read(path, &metadata, &mut self.chunks)?);
                    self.remember(&entry, &metadata, now);
                    entry
                }
            });
            keys.push(key_of(&metadata));
        }
        Ok((Files { roots: roots.to_vec(), entries }, keys))
    }

    /// Makes the directories equal to `wanted`, and returns the key of each file.
    pub(crate) fn write(&mut self, wanted: &Files) -> Result<Vec<FileKey>, Refusal> {
        let (present, present_keys) = self.read(&wanted.roots)?;
        for entry in present.entries.iter().filter(|it| it.is_closed_directory()) {
            fs::set_permissions(&entry.path, Permissions::from_mode(libc::S_IRWXU))?;
        }
        let mut kept = BTreeMap::new();
        for (entry, key) in present.entries.iter().zip(present_keys).rev() {
            match (wanted.get(&entry.path), &entry.data) {
                (Some(new), _) if new == entry || new.data == entry.data => {
                    kept.insert(entry.path.as_os_str(), (entry, key));
                    continue;
                }
                (_, Data::Directory) => fs::remove_dir(&entry.path)?,
                _ => fs::remove_file(&entry.path)?,
            }
            self.known.remove(&entry.path);
        }
        for entry in wanted.entries.iter().filter(|it| !kept.contains_key(it.path.as_os_str())) {
            entry.create()?;
        }

        let (mut keys, mut changed) = (Vec::new(), Vec::new());
        // A directory may not be writable, and its time changes with its entries.
        for entry in wanted.entries.iter().rev() {
            match kept.get(entry.path.as_os_str()) {
                Some(&(old, key)) if old == entry && old.data != Data::Directory => keys.push(key),
                old => {
                    let metadata = entry.apply_status(old.map(|(old, _)| &***old))?;
                    keys.push(key_of(&metadata));
                    changed.push((entry, metadata));
                }
            }
        }
        let now = time_of_changes(&wanted.roots)?;
        changed.iter().for_each(|(entry, metadata)| self.remember(entry, metadata, now));
        keys.reverse();
        Ok(keys)
    }

    /// Call it before the files of a program that has run are read.
    pub(super) fn forget_mapped(&mut self, tree: &Tree) {
        let mapped = &tree.storage.mapped_files;
        if !mapped.is_empty() {
            self.known.retain(|_, ((key, _), _)| !mapped.contains(key));
        }
    }

    /// The size of all contents, including those of templates.
    pub(crate) fn bytes(&self) -> usize {
        self.chunks.bytes
    }

    pub(crate) fn free_unused(&mut self) {
        self.chunks.free_unused();
    }

    /// The clock of a file system is coarse, so a file that has changed `now` may change again
    /// without a new stamp.
    fn remember(&mut self, entry: &Rc<Entry>, metadata: &Metadata, now: i128) {
        let stamp @ (_, changed) = stamp(metadata);
        if changed < now {
            self.known.insert(entry.path.clone(), (stamp, Rc::clone(entry)));
        } else {
            self.known.remove(&entry.path);
        }
    }
}

impl Entry {
    fn read(path: PathBuf, metadata: &Metadata, chunks: &mut Chunks) -> Result<Entry, Refusal> {
        require(metadata.is_dir() || metadata.nlink() == 1, "one of its files has a hard link")?;
        let data = match metadata.mode() & libc::S_IFMT {
            libc::S_IFDIR => Data::Directory,
            libc::S_IFREG if metadata.len() == 0 => Data::File(Content::default()),
            libc::S_IFREG => Data::File(chunks.of_file(&File::open(&path)?)?),
            libc::S_IFLNK => Data::Link(fs::read_link(&path)?),
            kind @ (libc::S_IFSOCK | libc::S_IFIFO) => Data::Special(kind),
            _ => return Err(Refusal::new("it has created a device")),
        };
        let attributes = match data {
            Data::Directory | Data::File(_) => Handle::at(&path)?.attributes()?,
            Data::Link(_) | Data::Special(_) => Attributes::new(),
        };
        Ok(Entry {
            path: path.into(),
            data,
            mode: metadata.mode() & !libc::S_IFMT,
            owner: (metadata.uid(), metadata.gid()),
            modified: stored_time(metadata),
            attributes,
        })
    }

    /// Whether only root can change its entries.
    fn is_closed_directory(&self) -> bool {
        self.data == Data::Directory && self.mode & libc::S_IRWXU != libc::S_IRWXU
    }

    fn create(&self) -> io::Result<()> {
        let path = Path::new(&self.path);
        match &self.data {
            Data::Directory => fs::create_dir(path),
            Data::File(content) => content.write_to_file(&File::create_new(path)?),
            Data::Link(target) => symlink(target, path),
            &Data::Special(kind) => {
                Ok(mknod(path, SFlag::from_bits_retain(kind), Mode::empty(), 0)?)
            }
        }
    }

    /// Gives its file all but the data, and returns the new status. `old` is what the file has.
    fn apply_status(&self, old: Option<&Entry>) -> io::Result<Metadata> {
        let path = Path::new(&self.path);
        if old.map_or(&[][..], |old| &old.attributes) != self.attributes {
            Handle::at(path)?.set_attributes(&self.attributes)?;
        }
        if old.is_none_or(|old| (old.owner, old.mode) != (self.owner, self.mode))
            || self.is_closed_directory()
        {
            lchown(path, Some(self.owner.0), Some(self.owner.1))?;
            if !matches!(self.data, Data::Link(_)) {
                fs::set_permissions(path, Permissions::from_mode(self.mode))?;
            }
        }
        let time = self.modified.map(timespec).map_or(TimeSpec::UTIME_NOW, |[seconds, rest]| {
            TimeSpec::new(seconds as i64, rest as i64)
        });
        utimensat(AT_FDCWD, path, &time, &time, UtimensatFlags::NoFollowSymlink)?;
        path.symlink_metadata()
    }
}

fn stamp(metadata: &Metadata) -> Stamp {
    (key_of(metadata), nanoseconds(metadata.ctime(), metadata.ctime_nsec()))
}

/// The time that a change of these directories would get now.
fn time_of_changes(roots: &[PathBuf]) -> io::Result<i128> {
    let parent = roots.first().and_then(|root| root.parent()).ok_or(io::ErrorKind::InvalidInput)?;
    let now = TimeSpec::UTIME_NOW;
    utimensat(AT_FDCWD, parent, &now, &now, UtimensatFlags::FollowSymlink)?;
    Ok(stamp(&parent.metadata()?).1)
}
