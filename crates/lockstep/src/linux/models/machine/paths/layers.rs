//! Finds the entry with a name in a directory: the program's own, or else the real machine's.
//!
//! This works like overlayfs, with one difference. Before a call changes, replaces or removes an
//! original, the original is copied and *covered*: it is never visible again. The call then acts on
//! the copy alone, so the kernel checks it and the model of the disk can undo it. A directory's
//! copy is *merged* with the original instead, until the program moves or removes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::rc::Rc;

use nix::libc::PATH_MAX;
use rustix::fs::{Dir, FileType, Mode, OFlags};

use super::mounts::{MountKind, Mounts, Treatment};
use super::owner::Owner;
use super::{PROCESSES, as_path};
use crate::linux::models::handle::{FileKey, key_of};

/// The supervisor would see other entries there than the program does.
const KERNEL_FOLDERS: [&[u8]; 2] = [PROCESSES, b"/sys"];

#[derive(Debug, Clone)]
pub(super) struct Layers {
    pub(super) mounts: Mounts,
    pub(super) owner: Owner,
    /// The visible paths of the covered originals.
    pub(super) covered: BTreeSet<Vec<u8>>,
    /// The contents that the machine provides in place of some originals, by their visible paths.
    pub(super) provided: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The directories that have been found, by their visible paths.
    directories: BTreeMap<Vec<u8>, Rc<Entry>>,
    /// The temporary directories in which the program has used an original file.
    used: BTreeSet<usize>,
}

/// A name in the program's view of the files. Both paths are empty for `/`.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) visible: Vec<u8>,
    pub(super) real: Vec<u8>,
    pub(super) layer: Layer,
    pub(super) kind: Kind,
}

/// Whose an entry is. A number is the index of a mount.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layer {
    /// The real machine's, where the program may change it.
    Shared,
    /// The kernel's. Such an entry is assumed to be a directory.
    Kernel,
    Own,
    /// The real machine's, until the program changes it.
    Original(usize),
    /// A directory of the program's own that also has the entries of its original.
    Merged(usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Directory,
    /// An original directory that the owner of the copies can't enter.
    PrivateDirectory,
    Link,
    Other,
    /// It does not exist, or only the kernel can tell.
    Missing,
}

/// An entry of a listing.
#[derive(Debug)]
pub(crate) struct Listed {
    pub(crate) name: Vec<u8>,
    pub(crate) key: FileKey,
    pub(crate) kind: FileType,
}

impl Layers {
    pub(super) fn new(
        mounts: Mounts,
        owner: Owner,
        covered: BTreeSet<Vec<u8>>,
        provided: BTreeMap<Vec<u8>, Vec<u8>>,
    ) -> Layers {
        let (directories, used) = Default::default();
        Layers { mounts, owner, covered, provided, directories, used }
    }

    pub(super) fn root(&self) -> Rc<Entry> {
        let layer = self.mounts.at(b"").map_or(Layer::Shared, Layer::Merged);
        Rc::new(Entry { visible: Vec::new(), real: Vec::new(), layer, kind: Kind::Directory })
    }

    /// Call it when a directory is copied, moved or removed.
    pub(super) fn forget_directories(&mut self) {
        self.directories.clear();
    }

    pub(super) fn child(&mut self, parent: &Entry, name: &[u8]) -> Rc<Entry> {
        let visible = [&parent.visible, name].join(&b'/');
        if let Some(known) = self.directories.get(&visible) {
            return Rc::clone(known);
        }
        let (real, layer, kind) = self.look_up(parent, name, &visible);
        let kind = match kind {
            Kind::Link if self.provided.contains_key(&visible) && layer != Layer::Own => {
                Kind::Other
            }
            kind => kind,
        };
        let entry = Rc::new(Entry { visible, real, layer, kind });
        if kind == Kind::Directory && layer != Layer::Kernel {
            self.directories.insert(entry.visible.clone(), Rc::clone(&entry));
        }
        entry
    }

    fn look_up(&mut self, parent: &Entry, name: &[u8], visible: &[u8]) -> (Vec<u8>, Layer, Kind) {
        if let Some(index) = self.mounts.at(visible) {
            let mount = &self.mounts.0[index];
            let layer = match mount.kind {
                MountKind::Alias => Layer::Own,
                MountKind::Shared => Layer::Shared,
                _ => Layer::Merged(index),
            };
            return (mount.real.clone(), layer, Kind::Directory);
        }
        if parent.layer == Layer::Kernel || KERNEL_FOLDERS.contains(&visible) {
            return (visible.to_vec(), Layer::Kernel, Kind::Directory);
        }
        let (Layer::Original(index) | Layer::Merged(index)) = parent.layer else {
            let real = [&parent.real, name].join(&b'/');
            // A program can go deeper than any path reaches, and must be able to come back by `..`.
            let kind = match real.len() < PATH_MAX as usize {
                true => Kind::of(&as_path(&real).symlink_metadata()),
                false => Kind::Directory,
            };
            return (real, parent.layer, kind);
        };
        let own = self.mounts.0[index].own_path(visible);
        let is_merged = parent.layer == Layer::Merged(index);
        if is_merged {
            let (found, is_covered) =
                (as_path(&own).symlink_metadata(), self.covered.contains(visible));
            if is_covered || !found.as_ref().is_err_and(|it| it.kind() == ErrorKind::NotFound) {
                let kind = Kind::of(&found);
                let has_original = kind == Kind::Directory
                    && !is_covered
                    && matches!(
                        self.original(index, visible),
                        Ok((Treatment::Copy, Kind::Directory))
                    );
                return (own, if has_original { parent.layer } else { Layer::Own }, kind);
            }
        }
        match self.original(index, visible) {
            Ok((Treatment::Share, _)) => {
                (visible.to_vec(), Layer::Shared, Kind::of(&as_path(visible).symlink_metadata()))
            }
            Ok((Treatment::Copy, kind)) => {
                if kind == Kind::Other && parent.visible == self.mounts.0[index].visible {
                    self.used.insert(index);
                }
                (visible.to_vec(), Layer::Original(index), kind)
            }
            _ if is_merged => (own, Layer::Own, Kind::Missing),
            Ok((Treatment::Hide, _)) => (own, parent.layer, Kind::Missing),
            // The kernel can use the program's own argument, which is faster.
            Err(_) => (visible.to_vec(), parent.layer, Kind::Missing),
        }
    }

    fn original(&self, mount: usize, visible: &[u8]) -> io::Result<(Treatment, Kind)> {
        let (mount, path) = (&self.mounts.0[mount], as_path(visible));
        let metadata =
            if mount.follows_links() { path.metadata() } else { path.symlink_metadata() }?;
        let treatment = mount.treatment(visible, FileType::from_raw_mode(metadata.mode()));
        if treatment == Treatment::Copy && metadata.is_dir() && !self.owner.may_use(path, &metadata)
        {
            return Ok((treatment, Kind::PrivateDirectory));
        }
        Ok((treatment, Kind::of(&Ok(metadata))))
    }

    /// The entries of a directory, without `.` and `..`. A name may occur twice, and then its first
    /// entry counts.
    pub(super) fn list(&self, directory: &Entry) -> Vec<Listed> {
        let mut entries = self.mounted_in(directory);
        let (Layer::Original(index) | Layer::Merged(index)) = directory.layer else {
            entries.extend(read_directory(&directory.real));
            return entries;
        };
        let mount = &self.mounts.0[index];
        if directory.layer == Layer::Merged(index) {
            entries.extend(read_directory(&mount.own_path(&directory.visible)));
        }
        // The real temporary directories differ in every run. But an interpreter finds the modules
        // beside a script by listing them.
        let is_temporary = mount.kind != MountKind::Root && directory.visible == mount.visible;
        if !is_temporary || self.used.contains(&index) {
            entries.extend(read_directory(&directory.visible).into_iter().filter_map(|listed| {
                let visible = [&directory.visible[..], &listed.name].join(&b'/');
                let listed = match mount.follows_links() && listed.kind.is_symlink() {
                    true => Listed::at(&listed.name, &visible)?,
                    false => listed,
                };
                let is_hidden = mount.treatment(&visible, listed.kind) == Treatment::Hide;
                (!is_hidden && !self.covered.contains(&visible)).then_some(listed)
            }));
        }
        entries
    }

    /// The mounts that are entries of a directory.
    pub(super) fn mounted_in(&self, directory: &Entry) -> Vec<Listed> {
        let mounts = self.mounts.0.iter().filter(|mount| mount.kind != MountKind::Shared);
        let entries = mounts.filter_map(|mount| {
            let name = mount.visible.strip_prefix(&directory.visible[..])?.strip_prefix(b"/")?;
            Listed::at(name, &mount.real).filter(|_| !name.contains(&b'/'))
        });
        entries.collect()
    }
}

impl Kind {
    fn of(metadata: &io::Result<Metadata>) -> Kind {
        match metadata {
            Ok(found) if found.is_dir() => Kind::Directory,
            Ok(found) if found.is_symlink() => Kind::Link,
            Ok(_) => Kind::Other,
            Err(_) => Kind::Missing,
        }
    }
}

impl Listed {
    fn at(name: &[u8], real: &[u8]) -> Option<Listed> {
        let metadata = as_path(real).metadata().ok()?;
        let key = key_of(&metadata);
        Some(Listed { name: name.to_vec(), key, kind: FileType::from_raw_mode(metadata.mode()) })
    }
}

/// It is empty if the directory can't be read.
fn read_directory(real: &[u8]) -> Vec<Listed> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    let opened = rustix::fs::open([real, b"/"].concat(), flags, Mode::empty()).and_then(Dir::new);
    let Ok((status, directory)) = opened.and_then(|it| Ok((it.stat()?, it))) else {
        return Vec::new();
    };
    let entries = directory.flatten().filter_map(|entry| match entry.file_name().to_bytes() {
        b"." | b".." => None,
        name if entry.file_type() == FileType::Unknown => {
            Listed::at(name, &[real, name].join(&b'/'))
        }
        name => {
            let key = (status.st_dev, entry.ino());
            Some(Listed { name: name.to_vec(), key, kind: entry.file_type() })
        }
    });
    entries.collect()
}
