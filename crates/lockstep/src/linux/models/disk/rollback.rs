//! Undoes changes of names and extended attributes in the real directory.
//!
//! A file that loses its name here is moved to a scratch directory, because undoing an earlier
//! change may give it another one. A file that the program has removed is recreated there first.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};

use nix::fcntl::{AT_FDCWD, AtFlags};
use nix::sys::stat::{Mode, SFlag, mknod};
use nix::unistd::linkat;

use super::journal::{Change, Name};
use crate::linux::models::handle::{FileKey, Handle, copy_data, if_found};

struct Rollback<'a> {
    scratch: &'a Path,
    /// The number of names that have been used in the scratch directory.
    scratch_names: u64,
    /// The replacements of removed files.
    recreated: BTreeMap<FileKey, Handle>,
}

/// `changes` are oldest first. `scratch` is an empty directory, which is removed. Returns the key
/// of each recreated file, and that of its replacement.
pub(super) fn undo(changes: &[Change], scratch: &Path) -> io::Result<Vec<(FileKey, FileKey)>> {
    let mut rollback = Rollback { scratch, scratch_names: 0, recreated: BTreeMap::new() };
    changes.iter().rev().try_for_each(|change| rollback.undo(change))?;
    // What can't be removed, such as a read-only directory, only takes space.
    let _result = fs::remove_dir_all(scratch);
    Ok(rollback.recreated.iter().map(|(&removed, copy)| (removed, copy.key)).collect())
}

impl Rollback<'_> {
    fn undo(&mut self, change: &Change) -> io::Result<()> {
        if let Some((file, attributes)) = &change.attributes {
            self.current(file).set_attributes(attributes)?;
        }
        for name in &change.names {
            if_found(fs::rename(self.path_of(name), self.scratch_path()))?;
        }
        for name in &change.names {
            let Some(before) = &name.before else { continue };
            if self.current(before).metadata()?.nlink() == 0 {
                let replacement = recreate(before, &self.scratch_path())?;
                self.recreated.insert(before.key, replacement);
            }
            let (file, path) = (self.current(before), self.path_of(name));
            if file.metadata()?.is_dir() {
                fs::rename(file.path()?, path)?;
            } else {
                linkat(AT_FDCWD, &file.link(), AT_FDCWD, &path, AtFlags::AT_SYMLINK_FOLLOW)?;
            }
        }
        Ok(())
    }

    /// A file, or its replacement.
    fn current<'a>(&'a self, file: &'a Handle) -> &'a Handle {
        self.recreated.get(&file.key).unwrap_or(file)
    }

    fn path_of(&self, name: &Name) -> PathBuf {
        self.current(&name.directory).link().join(&name.name)
    }

    fn scratch_path(&mut self) -> PathBuf {
        self.scratch_names += 1;
        self.scratch.join(self.scratch_names.to_string())
    }
}

/// Makes a copy of a removed file. Some servers refuse files that others own or may read.
fn recreate(removed: &Handle, path: &Path) -> io::Result<Handle> {
    let metadata = removed.metadata()?;
    if metadata.is_file() {
        copy_data(&removed.open()?, &File::create_new(path)?)?;
    } else if metadata.is_dir() {
        fs::create_dir(path)?;
    } else if metadata.is_symlink() {
        symlink(removed.target()?, path)?;
    } else {
        let kind = SFlag::from_bits_truncate(metadata.mode()) & SFlag::S_IFMT;
        mknod(path, kind, Mode::empty(), metadata.rdev())?;
    }
    let copy = Handle::at(path)?;
    // Only root may change the owner, and only the programs of root can have another one.
    let _result = lchown(path, Some(metadata.uid()), Some(metadata.gid()));
    if metadata.is_file() || metadata.is_dir() {
        copy.set_attributes(&removed.attributes()?)?;
    }
    if !metadata.is_symlink() {
        fs::set_permissions(path, metadata.permissions())?;
    }
    Ok(copy)
}
